"""The chart's optional parts, on a real cluster."""

import base64
import contextlib
import http.client
import os
import pathlib
import signal
import ssl

import pytest
import redis
import yaml

from control_plane import api, process_id
from harness import Failure, poll
from namespace import Namespace
from release import CHART, NODE, SENTINEL, Refused, Release
from witnesses import Witnesses


def survives_a_handover(release):
    witnesses = Witnesses(release)
    try:
        witnesses.start_writing()
        release.delete(release.primary())
        witnesses.judge(pause=1, seamless=True)
    finally:
        witnesses.stop()


def test_tls_with_client_certificates(namespace, tmp_path):
    certificates = namespace.add_certificate(tmp_path)
    release = Release(namespace, {"tls": {"existingSecret": "tls", "authClients": True}})
    anonymous, release.tls = (ssl.create_default_context(cafile=certificates.authority) for _ in range(2))
    anonymous.check_hostname = release.tls.check_hostname = False
    release.tls.load_cert_chain(*certificates.client_files()[1:])
    release.apply()
    survives_a_handover(release)
    for release.tls in (anonymous, None):
        for address in (release.service(), release.address(0)):
            with pytest.raises(OSError):
                release.connect(address, NODE)


@pytest.mark.alone
def test_sentinel_clients_verify_the_primary_and_a_failover_needs_no_dns(namespace: Namespace, tmp_path: pathlib.Path) -> None:
    authority = str(namespace.add_certificate(tmp_path).authority)
    release = Release(namespace, {"strictMode": True, "tls": {"existingSecret": "tls", "announceHostnames": True}})
    release.tls = ssl.create_default_context(cafile=authority)
    release.tls.check_hostname = False
    release.helm(CHART, release.values, "--wait")
    options = {"ssl": True, "ssl_ca_certs": authority, "password": release.password, "socket_timeout": 5}
    sentinels = redis.Sentinel([(release.service("-sentinels"), SENTINEL)], sentinel_kwargs={**options, "ssl_check_hostname": False})
    client = sentinels.master_for(release.group, **options, ssl_check_hostname=True)
    poll(lambda: client.set("count", 1), 60, "the client accepts the primary's certificate", 0.2)
    with poll(lambda: release.connect(release.service(), NODE, timeout=60), 60, "the Service has endpoints") as proxied:
        os.kill(process_id("coredns"), signal.SIGSTOP)
        try:
            release.delete(release.primary())
            assert proxied("INCR", "count") == 2
        finally:
            os.kill(process_id("coredns"), signal.SIGCONT)
    poll(lambda: client.get("count") == b"2", 60, "the client accepts the new primary's certificate", 0.2)


def test_users_from_a_secret(namespace: Namespace) -> None:
    namespace.add_secret("users", {"users.acl": "user app on >private ~app:* +@all -@admin\n"})
    release = Release(namespace, {"auth": {"usersSecret": "users"}})
    release.apply()
    release.wait_whole()
    with poll(lambda: release.connect(release.service(), NODE, timeout=60), 60, "the Service has endpoints") as client:
        client("AUTH", "app", "private")
        assert client("INCR", "app:count") == 1
        release.delete(release.primary())
        assert client("INCR", "app:count") == 2
        with pytest.raises(Refused, match="NOPERM"):
            client("GET", "other")
    with pytest.raises(Refused, match="WRONGPASS"):
        release.connect(release.service(), NODE, password="private")


def test_one_pod_keeps_its_data_and_can_grow(namespace: Namespace) -> None:
    release = Release(namespace, {"replicas": 1})

    def add(element: str) -> list[str]:
        with release.connect(release.service(), NODE) as client:
            client("SADD", "events", element)
            return sorted(client("SMEMBERS", "events"))

    release.apply()
    release.wait_whole()
    poll(lambda: add("installed"), 60, "the Service leads to the node", 0.2)
    assert list(namespace.pods) == ["holdfast-0"]
    release.delete(0)
    assert poll(lambda: add("restarted"), 60, "the node is back", 0.2) == ["installed", "restarted"]
    release.apply(replicas=3)
    release.wait_rolled_out(150)
    release.wait_whole()
    assert poll(lambda: add("scaled"), 60, "the Service leads to the proxies", 0.2) == ["installed", "restarted", "scaled"]
    with pytest.raises(Failure, match="cannot shrink to one pod"):
        release.apply(replicas=1)


def test_the_read_service_keeps_a_client_whose_replica_is_deleted(namespace):
    release = Release(namespace, {"replicaReads": {"enabled": True}})
    release.apply()
    release.wait_whole()
    with release.node(release.primary()) as primary:
        primary("SET", "key", "value")
    with poll(lambda: release.connect(release.service("-read"), NODE, timeout=30), 60, "the Service has endpoints") as reader:
        poll(lambda: reader.info()["role"] == "slave" and reader("GET", "key") == "value", 60, "a replica serves the client")
        with pytest.raises(Refused, match="READONLY"):
            reader("SET", "key", "other")
        connection = reader("CLIENT", "INFO")
        release.delete(next(member for member in range(release.size) if f"laddr={release.address(member)}:" in connection))
        assert reader("GET", "key") == "value"


def test_an_upgrade_that_would_split_the_group_is_refused(namespace):
    release = Release(namespace, {})
    release.apply()
    for named, change in {"auth.enabled": {"auth": {"enabled": False, "password": ""}}, "groupName": {"groupName": "other"},
                          "tls.existingSecret": {"tls": {"existingSecret": "tls"}}}.items():
        with pytest.raises(Failure, match=f"change of {named}"):
            release.apply(**change)
    with pytest.raises(Failure, match="own Secret"):
        release.apply(auth={"existingSecret": "holdfast", "password": ""})
    release.apply(groupName=release.group)


def test_an_upgrade_replaces_a_last_member_that_cannot_start(namespace: Namespace) -> None:
    """Kubernetes begins with that member, so the upgrade stops no working one while it is down."""
    release = Release(namespace, {})
    release.apply()
    release.wait_whole()
    release.apply(node={"extraEnv": [{"name": "HOLDFAST_MAXMEMORY", "value": "typo"}]})
    poll(release.restarts, 90, "the last member fails", 0.2)
    release.apply(node={"extraEnv": []})
    release.wait_rolled_out(150)
    release.wait_whole()


def test_the_cluster_accepts_the_optional_objects(namespace):
    tuned = {"startupProbe": {"enabled": True}, "livenessProbe": {"periodSeconds": 30}, "extraEnv": [{"name": "TZ", "value": "UTC"}]}
    spread = {"topologySpreadConstraints": [{"topologyKey": "rack", "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}]}
    release = Release(namespace, {"networkPolicy": {"enabled": True, "monitoring": [{"namespaceSelector": {}}]},
                                  "monitoring": {"dashboard": True}, "service": {"type": "NodePort"}, "serviceAccount": {"create": True},
                                  "commonLabels": {"team": "a"}, "node": tuned, "sentinel": tuned, "proxy": tuned | spread, "members": spread})
    release.apply()
    assert api(f"{namespace.path}/services/holdfast")["spec"]["ports"][0]["nodePort"]
    poll(lambda: [pod["spec"]["serviceAccountName"] for pod in namespace.pods.values()] == ["holdfast"] * 5, 60, "all pods are admitted")
    assert len(api(f"/apis/networking.k8s.io/v1/namespaces/{namespace.name}/networkpolicies/holdfast")["spec"]["ingress"]) == 2
    assert "holdfast.json" in api(f"{namespace.path}/configmaps/holdfast-dashboard")["data"]
    release.wait_whole()
    release.apply(service={"type": "LoadBalancer"})
    assert api(f"{namespace.path}/services/holdfast")["spec"]["sessionAffinity"] == "None"


def test_members_that_require_separate_machines_do_not_share_one(namespace):
    release = Release(namespace, {"members": {"requireSeparateMachines": True}})
    release.apply()

    def scheduled():
        return sorted(condition["status"] for pod in release.members().values() for condition in pod["status"].get("conditions", [])
                      if condition["type"] == "PodScheduled")

    poll(lambda: scheduled() == ["False", "False", "True"] and release.containers(0) | release.containers(1) | release.containers(2),
         60, "one member runs, and the others wait for a machine", 0.2)


def test_the_recommended_release_generates_an_http_password_and_keeps_it(namespace: Namespace) -> None:
    def generated() -> str:
        return base64.b64decode(api(f"{namespace.path}/secrets/holdfast-http")["data"]["password"]).decode()

    def status(address: str, port: int, password: str) -> int:
        with contextlib.closing(http.client.HTTPConnection(address, port, timeout=30)) as connection:
            connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {password}"})
            return connection.getresponse().status

    release = Release(namespace, yaml.safe_load((CHART / "values-recommended.yaml").read_text()))
    release.helm(CHART, release.values, "--wait")
    password = generated()
    release.apply()
    assert generated() == password
    targets = [(pod["status"]["podIP"], port["containerPort"]) for pod in namespace.pods.values()
               for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])
               for port in container["ports"] if port["name"].endswith("-http")]
    assert [(status(*target, password), status(*target, release.password)) for target in targets] == [(200, 401)] * 8
