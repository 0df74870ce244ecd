"""The chart's optional parts, on a real cluster."""

import ssl

import pytest

from certificates import Certificates
from control_plane import api
from harness import Failure, poll
from release import NODE, Refused, Release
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
    certificates = Certificates(tmp_path)
    authority, certificate, key = certificates.client_files("server")
    namespace.add_secret("tls", {"ca.crt": authority.read_text(), "tls.crt": certificate.read_text(), "tls.key": key.read_text()})
    release = Release(namespace, {"tls": {"existingSecret": "tls", "authClients": True}})
    anonymous, release.tls = (ssl.create_default_context(cafile=authority) for _ in range(2))
    anonymous.check_hostname = release.tls.check_hostname = False
    release.tls.load_cert_chain(*certificates.client_files()[1:])
    release.apply()
    survives_a_handover(release)
    for release.tls in (anonymous, None):
        for address in (release.service(), release.address(0)):
            with pytest.raises(OSError):
                release.connect(address, NODE)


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
    release.apply(groupName=release.group)


def test_the_cluster_accepts_the_optional_objects(namespace):
    release = Release(namespace, {"networkPolicy": {"enabled": True, "monitoring": [{"namespaceSelector": {}}]},
                                  "monitoring": {"dashboard": True}})
    release.apply()
    assert len(api(f"/apis/networking.k8s.io/v1/namespaces/{namespace.name}/networkpolicies/holdfast")["spec"]["ingress"]) == 2
    assert "holdfast.json" in api(f"{namespace.path}/configmaps/holdfast-dashboard")["data"]


def test_members_that_require_separate_machines_do_not_share_one(namespace):
    release = Release(namespace, {"members": {"requireSeparateMachines": True}})
    release.apply()

    def scheduled():
        return sorted(condition["status"] for pod in release.members().values() for condition in pod["status"].get("conditions", [])
                      if condition["type"] == "PodScheduled")

    poll(lambda: scheduled() == ["False", "False", "True"] and release.containers(0) | release.containers(1) | release.containers(2),
         60, "one member runs, and the others wait for a machine", 0.2)
