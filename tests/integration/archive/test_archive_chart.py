"""With backup.to, the chart runs an archiver. tests/kubernetes/test_guide.py restores from it on a cluster."""

import pathlib
import re
import subprocess

import pytest

from certificates import Certificates
from harness import BIN
from helm_chart import EVERYTHING, LEAST, RECOMMENDED, helm, pod_templates, render

pytestmark = pytest.mark.ours
NAME = "shop-holdfast-archive"
REMOTE = {"to": "store:backups/my shop", "rcloneSecret": "rclone"}
DIRECTORY = {"to": "/archive", "existingClaim": "backups"}


def archiver(objects: dict) -> dict:
    return objects["Deployment", NAME]["spec"]["template"]


def volumes_by_path(pod: dict) -> dict[str, dict]:
    volumes = {each["name"]: each for each in pod["spec"]["volumes"]}
    return {mount["mountPath"]: volumes[mount["name"]] for mount in pod["spec"]["containers"][0]["volumeMounts"]}


@pytest.mark.parametrize("values, backup", [(RECOMMENDED, REMOTE), (EVERYTHING, DIRECTORY), (LEAST, DIRECTORY | {"keepDays": 0})],
                         ids=["recommended", "everything", "least"])
def test_the_archiver_accepts_its_config_file_and_stores_a_trial_file(values: dict, backup: dict, tmp_path: pathlib.Path) -> None:
    values = values | {"backup": backup}
    assert helm("lint", "--strict", values=values).returncode == 0
    objects = render(values)
    authority, certificate, key = (path.read_text() for path in Certificates(tmp_path).client_files("server"))
    contents = {"config": objects["ConfigMap", NAME]["data"], "auth": {"passwords": "one\ntwo"}, "http": {"password": "scraper"},
                "tls": {"ca.crt": authority, "tls.crt": certificate, "tls.key": key},
                "rclone": {"rclone.conf": "[store]\ntype = alias\nremote = /tmp\n"}}
    assert contents["config"].keys() == {"archive.conf"}
    assert f"\narchive-keep-days {backup.get('keepDays', 7)}\n" in contents["config"]["archive.conf"]

    def moved(text: str) -> str:
        return re.sub(r'(?<![^ "])/(?=etc/|data|archive|tmp)', f"{tmp_path}/", text)

    for path, volume in volumes_by_path(archiver(objects)).items():
        pathlib.Path(moved(path)).mkdir(parents=True)
        for name, text in contents.get(volume["name"], {}).items():
            pathlib.Path(moved(path), name).write_text(moved(text))
    program, *arguments = map(moved, archiver(objects)["spec"]["containers"][0]["command"])
    done = subprocess.run([BIN / program, *arguments, "--check-config"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_one_archiver_keeps_its_spool_on_a_volume_and_receives_no_clients() -> None:
    objects = render({"backup": DIRECTORY, "persistence": {"size": "4Gi", "storageClass": "fast"}})
    spec, volumes = objects["Deployment", NAME]["spec"], volumes_by_path(archiver(objects))
    assert (spec["replicas"], spec["strategy"]) == (1, {"type": "Recreate"})
    assert [volumes[path]["persistentVolumeClaim"]["claimName"] for path in ("/data", "/archive")] == [NAME, "backups"]
    claim = objects["PersistentVolumeClaim", NAME]["spec"]
    assert (claim["storageClassName"], claim["resources"]["requests"]["storage"]) == ("fast", "4Gi")
    assert f"archive-spool-limit {3 << 30}\n" in objects["ConfigMap", NAME]["data"]["archive.conf"]
    labels = archiver(objects)["metadata"]["labels"].items()
    assert not any(each["spec"]["selector"].items() <= labels for (kind, _), each in objects.items() if kind == "Service")

    objects = render({"backup": REMOTE, "persistence": {"enabled": False}})
    assert "emptyDir" in volumes_by_path(archiver(objects))["/data"] and ("PersistentVolumeClaim", NAME) not in objects


def test_the_archiver_is_probed_scraped_and_admitted() -> None:
    objects = render(EVERYTHING | {"backup": REMOTE})
    (container,) = archiver(objects)["spec"]["containers"]
    (port,) = container["ports"]
    assert container["livenessProbe"]["httpGet"] == container["readinessProbe"]["httpGet"] == {"path": "/health", "port": port["containerPort"]}
    monitor, (clients, scrapers) = objects["PodMonitor", "shop-holdfast"]["spec"], objects["NetworkPolicy", "shop-holdfast"]["spec"]["ingress"]
    assert port["name"] in [each["port"] for each in monitor["podMetricsEndpoints"]] and {"port": port["containerPort"]} in scrapers["ports"]
    for selector in (monitor["selector"], clients["from"][0]["podSelector"]):
        assert selector["matchLabels"].items() <= archiver(objects)["metadata"]["labels"].items()


def test_only_the_archiver_has_the_cloud_identity_and_the_secret() -> None:
    objects = render({"backup": REMOTE | {"serviceAccount": {"create": True, "annotations": {"role": "backup"}}}, "serviceAccount": {"name": "all"}})
    assert objects["ServiceAccount", NAME]["metadata"]["annotations"] == {"role": "backup"}
    assert [pod["spec"]["serviceAccountName"] for pod in (archiver(objects), *pod_templates(objects))] == [NAME, "all", "all"]
    assert "rclone" not in str(pod_templates(objects))
    assert archiver(render({"backup": REMOTE, "serviceAccount": {"name": "all"}}))["spec"]["serviceAccountName"] == "all"


def test_a_change_of_the_backup_restarts_only_the_archiver() -> None:
    before, after = render({"backup": REMOTE}), render({"backup": REMOTE | {"keepDays": 30}})
    assert pod_templates(render({})) == pod_templates(before) == pod_templates(after) and archiver(before) != archiver(after)


@pytest.mark.parametrize("backup, named", [
    ({"to": "backups/shop"}, "backup.to"),
    ({"to": "store:a\nport 1", "rcloneSecret": "rclone"}, "backup.to"),
    ({"to": "store:backups"}, "backup.rcloneSecret"),
    ({"to": "/archive"}, "backup.existingClaim"),
    (DIRECTORY | {"to": "/data/archive"}, "needs for itself"),
    (DIRECTORY | {"keepDays": -1}, "backup.keepDays"),
    (DIRECTORY | {"config": "dir /tmp"}, "backup.config must not set dir"),
    (REMOTE | {"serviceAccount": {"annotations": {"a": "b"}}}, "backup.serviceAccount.create"),
])
def test_a_bad_value_is_refused_by_name(backup: dict, named: str) -> None:
    done = helm("template", "shop", values={"backup": backup})
    assert done.returncode != 0 and named in done.stderr.replace("/", "."), done.stderr
