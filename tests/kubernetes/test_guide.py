"""Runs the commands of docs/operating/kubernetes.md as typed, in one shell, with checks in between."""

import json
import pathlib
import re
from collections.abc import Callable

import pytest
import yaml

from control_plane import REDIS_IMAGE, api
from guides import blocks, section
from harness import ROOT
from namespace import Namespace

PAGE = "docs/operating/kubernetes.md"
RESTRICTED = {"runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
              "seccompProfile": {"type": "RuntimeDefault"}}


def commands(heading):
    return [block.text for block in blocks(PAGE) if block.number in section(PAGE, heading)]


def example(language):
    return re.search(rf"^```{language}\n(.*?)^```", (ROOT / PAGE).read_text(), re.M | re.S)[1]


def expect(command, output):
    return f'test "$({command})" = "{output}"'


def eventually(condition: str) -> str:
    return f"for _ in {{1..180}}; do {condition} && break; sleep 1; done; {condition}"


def install_with(values: str) -> str:
    """Also defines the guide's functions."""
    functions = re.findall(r"^\w+\(\).*", commands("Connect")[0] + commands("Upgrade")[0], re.M)
    return "\n".join([f"{commands('Install')[0].strip()} --set {values}", *functions])


@pytest.fixture
def shell(namespace, tmp_path):
    namespace.provide_volumes("shop-holdfast")
    return namespace.shell(tmp_path)


def add_pod(namespace, name, spec):
    for container in spec["containers"] + spec.get("initContainers", []):
        container["securityContext"] = RESTRICTED
    api(f"{namespace.path}/pods", "POST", {"metadata": {"name": name}, "spec": spec})


def test_the_life_of_a_release(shell):
    backup, restore = commands("Back up and restore")
    grow, (shrink,) = re.search(r"To grow, run `(.*?)`", (ROOT / PAGE).read_text())[1], commands("Scale")
    add_password, remove_password = commands("Rotate the password")
    replicas = "cli info replication | grep -c state=online"
    shell(
        *commands("Install"), *commands("Connect"), "first=$password", expect("cli config get strict-mode | tail -n 1", "yes"),
        *commands("Upgrade"), expect("cli config get maxmemory-policy | tail -n 1", "volatile-lru"),
        grow, expect(replicas, 4),
        shrink, "kubectl wait --for=delete pod/shop-holdfast-{3,4} --timeout=90s", expect(replicas, 2),
        add_password, expect("password=$new cli ping", "PONG"), expect("password=$first cli ping", "PONG"), remove_password,
        backup, "cli set greeting changed", restore, expect("cli get greeting", "hello"),
    )


def test_the_holdfast_command_works_in_a_pod(shell: Callable[..., None]) -> None:
    holdfast = "kubectl exec shop-holdfast-0 -- holdfast"
    shell(*commands("Install"), f"{holdfast} status --wait --timeout 120", f"{holdfast} switchover",
          f"{holdfast} status --wait --timeout 120", f"{holdfast} doctor")


def test_rotating_the_password_in_a_shared_secret(shell: Callable[..., None], namespace: Namespace) -> None:
    namespace.add_secret("shared", {"password": "first"})
    add, remove = commands("Rotate the password in your own Secret")
    an_application_logs_in = expect("password=$(kubectl get secret shared -o 'jsonpath={.data.password}' | base64 -d) cli ping", "PONG")
    shell(
        install_with("auth.existingSecret=shared"), "password=first new=second",
        *(f"{line}\n{an_application_logs_in}" for line in add.splitlines()), expect("cli ping", "PONG"),
        remove, "kubectl annotate pods --all refresh=now", eventually("[[ $(cli ping 2>&1) = *WRONGPASS* ]]"), an_application_logs_in,
    )


@pytest.mark.parametrize("tls", [False, True], ids=["remote", "volume-tls"])
def test_undoing_a_flush_from_the_continuous_backup(shell: Callable[..., None], namespace: Namespace, tmp_path: pathlib.Path, tls: bool) -> None:
    namespace.add_certificate(tmp_path)
    for claim in ("backups", "shop-holdfast-archive"):
        namespace.provide_volume(claim)
    api(f"{namespace.path}/persistentvolumeclaims", "POST", {
        "metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
    (tmp_path / "rclone.conf").write_text("[store]\ntype = alias\nremote = /data/bucket\n")  # The bed reaches no object store.
    to_remote, restore = commands("Continuous backup")
    listing = "kubectl exec deploy/shop-holdfast-archive -- holdfast backup list --json"
    shell(
        install_with("auth.password=first" + (",tls.existingSecret=tls,tls.authClients=true" if tls else "")), "password=first",
        *(commands("TLS") if tls else []), eventually("cli set greeting hello"),
        "upgrade --set backup.to=/archive,backup.existingClaim=backups" if tls else to_remote,
        eventually(f"{listing} | grep -q first"), "kubectl rollout restart deploy/shop-holdfast-archive",
        "kubectl rollout status deploy/shop-holdfast-archive --timeout=120s",
        "cli flushall", "cli set later kept", eventually(f"{listing} | grep -q '\"time\"'"),
        restore, expect("cli get greeting", "hello"), expect("cli get later", "kept"),
        "kubectl exec deploy/shop-holdfast-archive -- holdfast doctor",
    )


def test_enlarging_the_volumes(shell: Callable[..., None], namespace: Namespace) -> None:
    """Kubernetes accepts the larger claims, but the bed has no driver that would act on them."""
    api("/apis/storage.k8s.io/v1/storageclasses", "POST",
        {"metadata": {"name": namespace.name}, "provisioner": "kubernetes.io/no-provisioner", "allowVolumeExpansion": True})
    pods = "kubectl get pods -o 'jsonpath={.items[*].metadata.uid}'"
    shell(
        install_with(f"global.storageClass={namespace.name},persistence.size=8192Mi"), *commands("Connect"), f"pods=$({pods})",
        "upgrade", *(f"[[ $(upgrade --set persistence.{value} 2>&1) = *cascade=orphan* ]]" for value in ("size=16Gi", "annotations.a=b")),
        *commands("Enlarge the volumes"),
        "kubectl delete statefulset shop-holdfast --cascade=orphan", "upgrade --set persistence.annotations.a=b,persistence.labels.c=d", "upgrade",
        expect("kubectl get statefulset,pvc -o 'jsonpath={..requests.storage}'", "16Gi 16Gi 16Gi 16Gi"),
        expect(pods, "$pods"), expect("cli get greeting", "hello"),
        "kubectl delete statefulset shop-holdfast --cascade=orphan", *commands("Roll back"),
        expect("kubectl get statefulset,pvc -o 'jsonpath={..requests.storage}'", "8Gi 16Gi 16Gi 16Gi"), expect(pods, "$pods"),
    )


def test_repairing_a_member(shell: Callable[..., None]) -> None:
    """An init container keeps a member down until the node's memory limit is raised. It stands in for a node that runs out of memory."""
    gate = {"name": "gate", "image": yaml.safe_load(example("yaml"))["initContainers"][0]["image"], "securityContext": RESTRICTED,
            "command": ["sh", "-c", "test ! -e /data/large || test $LIMIT -gt 1073741824"],
            "volumeMounts": [{"name": "data", "mountPath": "/data"}],
            "env": [{"name": "LIMIT", "valueFrom": {"resourceFieldRef": {"containerName": "node", "resource": "limits.memory"}}}]}
    (repair,) = commands("Repair a member")
    *first, resume = repair.splitlines()
    others = "kubectl get pods shop-holdfast-{1,2} -o 'jsonpath={.items[*].metadata.uid}'"
    ready = "[[ $(kubectl get statefulset shop-holdfast -o 'jsonpath={.status.readyReplicas}') = 2 ]]"
    limits = "kubectl get pods shop-holdfast-{0,1,2} -o 'jsonpath={.items[*].spec.containers[0].resources.limits.memory}'"
    shell(
        install_with(f"auth.password=first --set-json 'members.extraInitContainers={json.dumps([gate])}'"), "password=first",
        eventually("cli set greeting hello"), f"others=$({others})",
        "kubectl exec shop-holdfast-0 -- sh -c ': >/data/large'", "kubectl delete pod shop-holdfast-0", eventually(ready),
        "[[ $(upgrade --set node.resources.limits.memory=2Gi 2>&1) = *'while shop-holdfast-0 is not ready'* ]]",
        "helm upgrade shop deploy/helm --reuse-values --set auth.secondPassword=second",  # This restarts no member.
        *first, expect(others, "$others"), expect(limits, "2Gi 1Gi 1Gi"),
        resume, "kubectl rollout status statefulset shop-holdfast --timeout=180s", expect(limits, "2Gi 2Gi 2Gi"),
        expect("cli get greeting", "hello"),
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
