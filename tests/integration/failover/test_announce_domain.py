"""With announce-domain, clients get host names, while sentinels and proxies work without DNS."""

import subprocess
import types

import pytest

from harness import BIN, Workspace, poll
from joined_group import NAME, JoinedGroup
from proxies import PlainClient, start_proxy

pytestmark = pytest.mark.ours
HOST = "127-0-0-1.pods.invalid"


class NamedGroup(JoinedGroup):
    def conf(self, role: str) -> str:
        return super().conf(role) + ("announce-domain pods.invalid\n" if role == "sentinel" else "")


def test_only_clients_get_names(space: Workspace) -> None:
    group = NamedGroup(space, down_after_ms=1000)
    assert group.members[0].start().state()["ip"] == "0.0.0.0"
    for member in group.members[1:]:
        member.start()
    for member in group.members:
        poll(lambda m=member: m.named() and m.state()["num-slaves"] == m.state()["num-other-sentinels"] == 2, 60, "the group has formed")
    old = poll(lambda: next((m for m in group.members if m.replication().get("connected_slaves") == 2), None), 60, "a primary has replicas")
    group.write(old, ["key"])
    witness = next(member for member in group.members if member is not old)

    with witness.sentinel.client() as client:
        assert witness.named()[0] == witness.state()["ip"] == client.sentinel_masters()[NAME]["ip"] == HOST
        assert {peer["ip"] for peer in client.sentinel_sentinels(NAME)} == {HOST}
        poll(lambda: {(each["ip"], each["master-host"]) for each in client.sentinel_slaves(NAME)} == {(HOST, HOST)}, 30, "replicas have names")
        peer_name = poll(lambda: next((each["name"] for each in client.client_list() if "-cmd" in each["name"]), None), 30, "a peer connects")
    for name, host in ((peer_name, "127.0.0.1"), ("sentinel-client", HOST)):
        with witness.sentinel.client(client_name=name) as client:
            assert client.sentinel_get_master_addr_by_name(NAME)[0] == host

    proxy = start_proxy(space, types.SimpleNamespace(name=NAME, sentinels=[member.sentinel for member in group.members]))
    with PlainClient(witness.sentinel.port) as subscriber:
        assert subscriber("SUBSCRIBE", "+switch-master")
        old.node.kill()
        poll(lambda: witness.state()["port"] != old.node.port, 60, "the group has failed over")
        name, old_host, _, new_host, _ = subscriber.read()[2].split()
    assert (name, old_host, new_host) == (NAME, HOST, HOST)
    with proxy.client() as client:
        poll(lambda: client.get("key") == "1", 60, "the proxy has found the new primary")


@pytest.mark.parametrize("domain", ["*.example.com", ".example.com", "10.0.0.1"])
def test_the_domain_must_be_a_dns_name(domain: str) -> None:
    done = subprocess.run([BIN / "holdfast-sentinel", "--print-config"], env={"HOLDFAST_SENTINEL_ANNOUNCE_DOMAIN": domain},
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "must be a DNS name" in done.stdout + done.stderr
