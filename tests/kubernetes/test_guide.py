"""Runs the commands of docs/operating/kubernetes.md as typed, in one shell, with checks in between."""

import json
import re
import subprocess

import pytest
import yaml

from control_plane import KUBECONFIG, REDIS_IMAGE, api
from guides import blocks, section
from harness import ROOT

PAGE = "docs/operating/kubernetes.md"
RESTRICTED = {"runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
              "seccompProfile": {"type": "RuntimeDefault"}}


def commands(heading):
    return [block.text for block in blocks(PAGE) if block.number in section(PAGE, heading)]


def example(language):
    return re.search(rf"^```{language}\n(.*?)^```", (ROOT / PAGE).read_text(), re.M | re.S)[1]


def expect(command, output):
    return f'test "$({command})" = "{output}"'


@pytest.fixture
def shell(namespace, tmp_path):
    """Runs the lines in a directory that has deploy/, with the test's namespace as the default."""
    namespace.provide_volumes("shop-holdfast")
    config = json.loads(KUBECONFIG.read_text())
    config["contexts"][0]["context"]["namespace"] = namespace.name
    (tmp_path / "kubeconfig").write_text(json.dumps(config))
    (tmp_path / "deploy").symlink_to(ROOT / "deploy")

    def run(*lines):
        script = "\n".join([f"export KUBECONFIG={tmp_path}/kubeconfig", *lines])
        subprocess.run(["bash", "-euxo", "pipefail", "-c", script], cwd=tmp_path, check=True, timeout=1500)

    return run


def add_pod(namespace, name, spec):
    for container in spec["containers"] + spec.get("initContainers", []):
        container["securityContext"] = RESTRICTED
    api(f"{namespace.path}/pods", "POST", {"metadata": {"name": name}, "spec": spec})


def test_the_life_of_a_release(shell):
    backup, restore = commands("Back up and restore")
    grow, shrink = commands("Scale")
    add_password, remove_password = commands("Rotate the password")
    replicas = "cli info replication | grep -c state=online"
    shell(
        *commands("Install"), *commands("Connect"), "first=$password",
        *commands("Upgrade"), expect("cli config get maxmemory-policy | tail -n 1", "volatile-lru"),
        grow, expect(replicas, 4),
        shrink, "kubectl wait --for=delete pod/shop-holdfast-{3,4} --timeout=90s", expect(replicas, 2),
        add_password, expect("password=$new cli ping", "PONG"), expect("password=$first cli ping", "PONG"), remove_password,
        backup, "cli set greeting changed", restore, expect("cli get greeting", "hello"),
    )


def test_a_proxy_in_the_applications_pod(shell, namespace):
    spec = yaml.safe_load(example("yaml").replace(".default", f".{namespace.name}"))
    add_pod(namespace, "app", {**spec, "containers": [{"name": "app", "image": REDIS_IMAGE, "command": ["redis-server", "--port", "7000"]}]})
    shell(
        *commands("Install"), *commands("Connect"), "kubectl wait --for=condition=Ready pod/app --timeout=180s",
        expect('kubectl exec app -c app -- redis-cli --no-auth-warning -a "$password" get greeting', "hello"),
    )


def test_moving_from_another_chart(shell, namespace):
    namespace.add_secret("old-redis", {"redis-password": "old-password"})
    add_pod(namespace, "old-redis-node-0", {"volumes": [{"name": "data", "emptyDir": {}}], "containers": [{
        "name": "redis", "image": REDIS_IMAGE, "command": ["redis-server", "--dir", "/data", "--requirepass", "old-password"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}], "readinessProbe": {"tcpSocket": {"port": 6379}, "periodSeconds": 1}}]})
    (install,) = commands("Install")
    shell(
        f"{install.strip()} --values - <<END\n{example('conf')}END",
        "kubectl wait --for=condition=Ready pod/old-redis-node-0 --timeout=180s",
        "kubectl exec old-redis-node-0 -- redis-cli -a old-password set cart full",
        re.search(r"^cli\(\).*", commands("Connect")[0], re.M)[0],
        *commands("Move from Bitnami's chart"), commands("Back up and restore")[1], expect("cli get cart", "full"),
        expect("cli -h shop-holdfast-sentinels -p 26379 sentinel get-master-addr-by-name mymaster | tail -n 1", 6379),
    )
