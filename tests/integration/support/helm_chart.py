"""Renders the Helm chart, and has the sets of values with which the tests do that."""

import json
import subprocess

import yaml

from conda_forge import HELM, kubernetes_programs
from harness import ROOT

CHART = ROOT / "deploy/helm"
PASSWORD = {"auth": {"password": "secret"}}
BACKUP = {"backup": {"to": "/archive", "existingClaim": "backups"}}
RECOMMENDED = yaml.safe_load((CHART / "values-recommended.yaml").read_text())
RECOMMENDED["monitoring"]["auth"]["password"] = "scraper"  # Rendering cannot generate it.
EVERYTHING = {
    **BACKUP, "serviceAccount": {"create": True},
    "replicas": 5, "retiring": 2, "strictMode": True, "downAfterMilliseconds": 1_000_000, "groupName": "mymaster",
    "redisVersion": "8.0.1",
    "image": {"tag": "1.0", "pullSecrets": ["registry"]},
    "auth": {"existingSecret": "own", "existingSecretKey": "redis-password"},
    "tls": {"existingSecret": "certificate", "authClients": True, "peerNames": ["shop.example.com", ".sites.example.com"]},
    "persistence": {"storageClass": "fast"},
    "node": {"config": 'appendfsync always\r\nsave ""\r\n'},
    "sentinel": {"config": "sentinel parallel-syncs mymaster 2\nsentinel busy-timeout mymaster 0\nsentinel sick-timeout mymaster 0"},
    "members": {"requireSeparateMachines": True, "labels": {"team": "a"}, "annotations": {"a": "b"}, "priorityClassName": "high",
                "tolerations": [{"operator": "Exists"}], "nodeSelector": {"disk": "ssd"}},
    "proxy": {"config": "maxclients 100", "imageTag": "0.9", "receipts": False},
    "replicaReads": {"preferSameZone": True},
    "networkPolicy": {"enabled": True, "monitoring": [{"namespaceSelector": {}}]},
    "monitoring": {"podMonitor": True, "alerts": True, "dashboard": True, "labels": {"release": "prometheus"},
                   "auth": {"enabled": True, "existingSecret": "scraper", "existingSecretKey": "token"}},
}
LEAST = {"auth": {"enabled": False}, "persistence": {"enabled": False}, "node": {"resources": None}, "replicaReads": {"enabled": False}}


def helm(*arguments, values, chart=CHART):
    """Adds the password that rendering requires, unless the values say anything about `auth`."""
    values = {**PASSWORD, **values}
    version = [] if arguments[0] == "install" else ["--kube-version", "1.30.0"]
    return subprocess.run([kubernetes_programs(HELM) / "helm", *arguments, chart, *version, "--values", "-"],
                          input=json.dumps(values), capture_output=True, text=True, check=False)


def render(values, chart=CHART, release="shop"):
    """Returns the objects by kind and name."""
    done = helm("template", release, values=values, chart=chart)
    assert done.returncode == 0 and not done.stderr, done.stderr
    documents = [each for each in yaml.safe_load_all(done.stdout) if each]
    objects = {(each["kind"], each["metadata"]["name"]): each for each in documents}
    assert len(objects) == len(documents), "two objects have the same name"
    return objects


def pod_templates(objects):
    return [objects[key]["spec"]["template"] for key in (("StatefulSet", "shop-holdfast"), ("Deployment", "shop-holdfast-proxy"))]


def containers_of(objects: dict) -> dict[str, dict]:
    return {each["name"]: each for pod in pod_templates(objects) for each in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])}
