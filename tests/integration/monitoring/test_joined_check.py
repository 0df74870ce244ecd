"""/joinedz tells a container platform when it may stop the next member of a joined group."""

import concurrent.futures
import json
import signal
import threading
import time
import types
import urllib.error
import urllib.request

import pytest

from harness import SLOW, free_port, patience, poll, time_limit
from joined_group import NAME, JoinedGroup
from proxies import PlainClient, start_proxy

pytestmark = pytest.mark.ours
PATIENT = 600_000  # down-after-milliseconds that no test waits for
MODES = [pytest.param(False, id="plain"), pytest.param(True, id="strict")]


class ProbedGroup(JoinedGroup):
    def __init__(self, space, strict=False):
        super().__init__(space, dns=True, strict=strict, down_after_ms=PATIENT)
        self.http_ports = {"node": free_port(), "sentinel": free_port()}
        self.dns_is_stale = False

    def publish(self):
        if not self.dns_is_stale:
            super().publish()

    def reason(self, member, role, path="/joinedz"):
        """Returns why the check fails, or None if it passes."""
        try:
            with urllib.request.urlopen(f"http://{member.host}:{self.http_ports[role]}{path}", timeout=patience(5)):
                return None
        except urllib.error.HTTPError as error:
            assert error.code == 503
            return json.load(error)["reason"]

    def wait_joined(self, member, roles=("node", "sentinel")):
        for role in roles:
            poll(lambda role=role: self.reason(member, role) is None, 40, f"the {role} of {member.name} has joined")


@pytest.mark.parametrize("strict", MODES)
def test_a_member_joins_once_it_has_a_role_and_stays_while_the_primary_is_absent(space, strict):
    group = ProbedGroup(space, strict)
    first = group.members[0].start()
    poll(lambda: group.reason(first, "node") == "this node has not been given a role yet", 10, "the node waits")
    assert first.replication()["role"] == "master"
    poll(lambda: group.reason(first, "sentinel") == "the group has no primary yet", 10, "the sentinel waits")
    for member in group.members[1:]:
        member.start()
    group.wait_settled()
    for member in group.members:
        group.wait_joined(member)
    group.wait_primary().kill()
    for member in group.running():
        poll(lambda member=member: group.reason(member, "node", "/readyz"), 10, "the replica has lost its link")
        assert group.reason(member, "node") is None and group.reason(member, "sentinel") is None


def test_a_replica_that_only_a_minority_of_the_sentinels_reaches_has_not_joined(space):
    group = ProbedGroup(space)
    primary = group.start()
    replica, other = (member for member in group.members if member is not primary)
    replica.node.stop()
    primary.sentinel.kill()
    other.sentinel.kill()
    conf = replica.volume / "node.conf"
    conf.write_text(group.conf("node") + f"replicaof {primary.host} {primary.node.port}\n")
    group.regenerate = False
    replica.start(["node"])
    poll(lambda: "and 2 are needed" in (group.reason(replica, "node") or ""), 20, "the replica waits for the sentinels")
    assert group.reason(replica, "node", "/readyz") is None
    other.start(["sentinel"])
    group.wait_joined(replica, ["node"])


def test_a_node_that_cannot_save_does_not_fail_the_check_of_another_member(space):
    group = ProbedGroup(space)
    primary = group.start()
    failing = next(member for member in group.members if member is not primary)
    (failing.volume / "dump.rdb").unlink(missing_ok=True)
    (failing.volume / "dump.rdb").mkdir()
    with failing.node.client() as node, primary.sentinel.client() as sentinel:
        node.config_set("save", "3600 1")
        poll(node.bgsave, 20, "the save begins")
        poll(lambda: node.info()["rdb_last_bgsave_status"] == "err", 20, "the save has failed")

        def has_failed_pings_for(milliseconds):
            return any(replica["last-ok-ping-reply"] > milliseconds for replica in sentinel.sentinel_slaves(NAME))

        poll(lambda: has_failed_pings_for(2500), 20, "the node replies MISCONF", 0.1)
        for client in node.client_list("normal"):
            if client["addr"].startswith(f"{primary.host}:"):
                node.client_kill(client["addr"])  # as a failover does to all sentinels but its leader
        poll(lambda: has_failed_pings_for(5000), 20, "it does so on the new connection too", 0.1)
    group.wait_joined(primary)
    failing.kill()  # It would refuse to shut down.


@pytest.mark.parametrize("strict", MODES)
def test_a_rolling_update_without_volumes_disturbs_no_client_of_the_proxy(space, strict):
    """Only /joinedz paces it, each member returns at an address that DNS does not have yet, and the primary goes each time."""
    group = ProbedGroup(space, strict)
    group.start()
    for member in group.members:
        group.wait_joined(member)
    seed = "proxy-sentinel {} {}\n".format(*group.members[0].sentinel.address)
    proxy = start_proxy(space, types.SimpleNamespace(name=NAME, sentinels=[]), seed)
    done = threading.Event()

    def count():
        with PlainClient(proxy.port) as client:
            expected = 0
            while not done.wait(0.005):
                expected += 1
                assert client("INCR counter") == expected
            assert client("INCR counter") == expected + 1

    with concurrent.futures.ThreadPoolExecutor() as pool:
        counting = pool.submit(count)
        try:
            for _ in range(4):
                leaving = next(member for member in group.members if member.replication()["role_state"] == "primary")
                group.dns_is_stale = True
                leaving.node.stop()
                assert "Handover before shutdown: a replica has taken over" in leaving.node.log().rsplit("User requested shutdown")[-1]
                leaving.kill(lose_volume=True)
                group.wait_joined(leaving.start(), ["node"])
                if strict:
                    copy = leaving.replication()["strict_copy"]
                    assert any(str(copy) in str(member.replication().get("strict_record")) for member in group.members)
                group.wait_joined(leaving, ["sentinel"])
                group.dns_is_stale = False
                group.publish()
        finally:
            done.set()
        counting.result()


@pytest.mark.parametrize("strict", MODES)
def test_a_rolling_update_without_volumes_changes_the_mode(space, strict):
    group = ProbedGroup(space, not strict)
    group.down_after_ms = int(2000 * SLOW)  # The last voter cannot hand over, so it needs an ordinary failover.
    primary = group.start()
    group.write(primary, ["key"])
    group.strict = strict
    for member in sorted(group.members, key=lambda member: member is primary):
        member.node.stop()
        member.kill(lose_volume=True)
        group.wait_joined(member.start())
    group.write(group.wait_settled(), ["later"])
    group.assert_has(["key", "later"])


def test_the_replicas_and_the_proxy_follow_a_primary_that_returns_at_a_new_address(space):
    group = ProbedGroup(space)
    primary = group.start()
    proxy = start_proxy(space, types.SimpleNamespace(name=NAME, sentinels=[]), "proxy-sentinel {} {}\n".format(*primary.sentinel.address))
    group.write(primary, ["key"])
    primary.kill()
    group.wait_joined(primary.start())
    joined = time.monotonic()
    assert group.wait_settled() is primary
    time_limit(time.monotonic() - joined < 4 * SLOW)
    assert proxy.cli("INCR", "key").strip() == "2"


def test_a_successor_that_is_stopped_right_after_its_promotion_hands_over_too(space):
    """Scaling down stops several members together."""
    group = ProbedGroup(space)
    old = group.start()
    for member in group.members:
        group.wait_joined(member)
    group.write(old, ["key"])
    rest = [member for member in group.members if member is not old]
    old.node.signal(signal.SIGTERM)
    successor = poll(lambda: next((m for m in rest if m.replication()["role"] == "master"), None), 20, "a replica takes over", 0.001)
    successor.node.signal(signal.SIGTERM)
    assert old.node.wait_exit(20) == successor.node.wait_exit(20) == 0
    last = next(member for member in rest if member is not successor)
    poll(lambda: last.replication()["role_state"] == "primary", 20, "the last node is the primary")
    assert last.node.client().get("key") == "1"
