"""Groups that are joined by name (docs/operating/joining.md), through the events of a container platform."""

import contextlib
import subprocess

import pytest
import redis

from harness import poll
from joined_group import NAME, Balancer, JoinedGroup

pytestmark = pytest.mark.ours
long = pytest.mark.long
MODES = [pytest.param(False, id="plain"), pytest.param(True, id="strict")]
LONG_STRICT = [MODES[0], pytest.param(True, id="strict", marks=long)]
KEYS = [f"key{i}" for i in range(100)]


def wait_missing(member, text):
    poll(lambda: text in member.state().get("join-missing", ""), 20, f"{member.name} reports that {text}")


def assert_serves_nothing(member):
    with member.node.client() as client, pytest.raises(redis.BusyLoadingError):
        client.set("early", 1)


def others(group, member):
    return [other for other in group.running() if other is not member]


@pytest.mark.parametrize("first", ["node", pytest.param("sentinel", marks=long)])
@pytest.mark.quick
def test_the_first_election_waits_for_all_members(space, first):
    group = JoinedGroup(space, down_after_ms=1000)
    a, b, c = group.members
    a.start()
    wait_missing(a, "1 of 3 sentinels have replied")
    b.start()
    c.start([first])
    if first == "sentinel":
        wait_missing(a, "the first election needs all")
        assert a.named() is None
        assert_serves_nothing(a)
    c.start(["sentinel" if first == "node" else "node"])
    primary = group.wait_settled()
    group.write(primary, KEYS)
    assert a.state()["quorum"] == 2
    with a.sentinel.client() as client, pytest.raises(redis.ResponseError, match="group-name"):
        client.sentinel_remove(NAME)
    primary.kill()
    assert group.wait_primary() is not primary
    group.assert_has(KEYS)


def test_an_operator_starts_a_group_whose_last_member_never_appears(space):
    group = JoinedGroup(space, down_after_ms=1000)
    a, b = (member.start() for member in group.members[:2])
    wait_missing(a, "2 of 3 nodes are ready, and the first election needs all")
    assert a.named() is None
    assert_serves_nothing(b)
    with a.sentinel.client() as client:
        poll(lambda: client.execute_command("SENTINEL", "FAILOVER", NAME, "TO", *b.node.address), 10, "the order is accepted")
    assert group.wait_settled() is b


@long
def test_a_majority_starts_a_cache(space):
    group = JoinedGroup(space, cache=True, down_after_ms=1000)
    for member in group.members[:2]:
        member.start()
    group.write(group.wait_settled(), KEYS, replicas=1)
    group.members[2].start()
    group.wait_settled()
    group.assert_has(KEYS)


@pytest.mark.parametrize("dns", [pytest.param(False, id="same address"), pytest.param(True, id="new address", marks=long)])
@pytest.mark.parametrize("strict", LONG_STRICT)
@pytest.mark.quick
def test_the_primary_returns_without_its_volume(space, dns, strict):
    group = JoinedGroup(space, dns=dns, strict=strict, down_after_ms=3000)
    old = group.start()
    group.write(old, KEYS)
    old.kill(lose_volume=True)
    old.start(["node"])
    acknowledged = list(KEYS)
    with old.node.client() as client, contextlib.suppress(redis.RedisError):
        client.set("early", 1)  # refused, unless the node has caught up and been confirmed already
        acknowledged.append("early")
    old.start(["sentinel"])
    group.write(group.wait_settled(), ["after"])
    group.assert_has(acknowledged + ["after"])


@pytest.mark.parametrize("regenerate", [pytest.param(True, id="new configs"), pytest.param(False, id="kept configs", marks=long)])
@pytest.mark.parametrize("strict", MODES)
def test_all_members_restart_at_new_addresses(space, regenerate, strict):
    group = JoinedGroup(space, dns=True, regenerate=regenerate, strict=strict, down_after_ms=60000)
    primary = group.start()
    group_id = primary.replication()["group_id"]
    group.write(primary, KEYS)
    for member in group.members if strict else []:  # A voter survives a crash only once its first AOF is complete.
        poll(lambda member=member: any("\nstrict: " in state.read_text() for state in member.volume.rglob("node-*.state")), 20,
             "the voter state is saved")
    for member in group.members:
        member.kill()
    primary = group.start()
    assert primary.replication()["group_id"] == group_id
    group.write(primary, ["after"])
    group.assert_has(KEYS + ["after"])


@long
@pytest.mark.parametrize("strict", MODES)
def test_one_volume_survives(space, strict):
    group = JoinedGroup(space, dns=True, strict=strict, down_after_ms=1000)
    primary = group.start()
    group.write(primary, KEYS)
    survivor = others(group, primary)[0]
    survivor.node.stop()
    for member in group.members:
        member.kill(lose_volume=member is not survivor)
    empty = [member.start() for member in group.members if member is not survivor]
    wait_missing(empty[0], "the first election needs all")
    survivor.start()
    if strict:  # acknowledged writes may have been on the lost volumes only
        with survivor.sentinel.client() as client:
            order = ("SENTINEL", "FAILOVER", NAME, "TO", *survivor.node.address, "ACCEPT-LOSS")
            poll(lambda: client.execute_command(*order), 20, "the order is accepted")
    group.wait_settled()
    group.assert_has(KEYS)


def test_the_sentinels_wait_for_a_primary_that_is_late(space):
    group = JoinedGroup(space, dns=True, down_after_ms=1000)
    late = group.start()
    group.write(late, KEYS)
    early = others(group, late)
    for member in early:
        member.kill()
    group.write(late, ["only here"], replicas=0)
    late.sentinel.kill()
    late.node.stop()
    for member in early:
        member.start()
    early[0].sentinel.wait_log(r"\+data-wait")
    assert early[0].named() is None
    late.start()
    assert group.wait_settled() is late
    group.assert_has(KEYS + ["only here"])


@long
def test_the_last_primary_resumes_while_a_replica_is_absent(space):
    group = JoinedGroup(space, dns=True, down_after_ms=1000)
    primary = group.start()
    group.write(primary, KEYS)
    replica = others(group, primary)[0]
    for member in group.members:
        member.kill()
    primary.start()
    replica.start()
    group.wait_primary()
    group.assert_has(KEYS)


@long
def test_restarted_sentinels_leave_a_serving_primary_alone(space):
    group = JoinedGroup(space, down_after_ms=1000)
    primary = group.start()
    epoch = primary.state()["config-epoch"]
    with primary.node.client(single_connection_client=True) as client:
        connection = client.client_id()
        for member in group.members:
            member.sentinel.kill()
        for member in group.members:
            member.start(["sentinel"])
        assert group.wait_settled() is primary
        assert (primary.state()["config-epoch"], client.client_id()) == (epoch, connection)


@pytest.mark.parametrize("strict", LONG_STRICT)
def test_a_group_grows_and_shrinks(space, strict):
    group = JoinedGroup(space, dns=True, strict=strict, down_after_ms=1000)
    group.write(group.start(), KEYS)
    original = list(group.members)
    group.size = 5
    added = [member.start() for member in group.add(2)]
    primary = group.wait_settled()
    poll(lambda: all(member.state()["quorum"] == 3 for member in group.members), 10, "the quorum is a majority of five")
    for member in added:
        member.kill(lose_volume=True)
    primary = group.wait_settled()
    assert [member.state()["quorum"] for member in original] == [2, 2, 2]
    primary.kill()
    assert group.wait_primary() is not primary
    group.assert_has(KEYS)


def test_members_meet_through_a_load_balancer_while_dns_has_none_of_their_addresses(space):
    group = JoinedGroup(space, dns=True, down_after_ms=1000)
    group.dns_works = False
    with contextlib.closing(Balancer(group)) as group.balancer:
        group.write(group.start(), KEYS)
        for member in group.members:
            member.kill()
        group.start()
        group.assert_has(KEYS)
    for member in group.members:
        with member.sentinel.client() as client:
            peers = {(peer["ip"], peer["port"]) for peer in client.sentinel_sentinels(NAME)}
        assert peers == {other.sentinel.address for other in others(group, member)}


def test_a_dns_outage_stops_neither_a_failover_nor_a_member_with_its_files(space):
    group = JoinedGroup(space, dns=True, regenerate=False, down_after_ms=1000)
    old = group.start()
    group.write(old, KEYS)
    poll(lambda: (old.volume / "sentinel.conf").read_text().count("known-sentinel") == 2, 10, "the peers are saved")
    group.dns_works = False
    old.kill()
    assert group.wait_primary() is not old
    old.start()
    primary = group.wait_settled()
    # Without files, a member can find the others only through DNS.
    fresh = others(group, primary)[0]
    fresh.kill(lose_volume=True)
    fresh.start()
    wait_missing(fresh, "DNS has no address for members.test")
    assert_serves_nothing(fresh)
    group.dns_works = True
    group.publish()
    group.wait_settled()
    group.assert_has(KEYS)


@long
@pytest.mark.parametrize("strict", MODES)
def test_a_member_with_another_groups_volume_adopts_the_majoritys_id(space, strict):
    group = JoinedGroup(space, strict=strict, down_after_ms=1000)
    group.write(group.start(), ["earlier group"])
    stray = group.wait_primary()
    rest = others(group, stray)
    for member in group.members:
        member.kill()
    kept = stray.volume.rename(space.folder / "kept")
    for member in rest:
        member.kill(lose_volume=True)
    group.write(group.start(), KEYS)
    stray.kill(lose_volume=True)
    group_id = group.wait_primary().replication()["group_id"]
    kept.rename(space.folder / stray.name)
    group.regenerate = False
    stray.start()
    assert group.wait_settled().replication()["group_id"] == group_id
    group.assert_has(KEYS)
    assert any((stray.volume / "kept-data").iterdir())


@pytest.mark.parametrize(
    "conf, complaint",
    [
        ("group-name shop\n", "group-name and group-members must be set together"),
        ("group-name shop\ngroup-members 127.0.0.1:1:0\n", "is not a member"),
        ("group-name shop\ngroup-members 127.0.0.1:0\n", "is only a load balancer"),
        ("sentinel monitor shop 0.0.0.0 0 majority\n", "Set group-name"),
    ],
)
@pytest.mark.quick
def test_an_incomplete_configuration_is_refused(space, conf, complaint):
    path = space.folder / "sentinel.conf"
    path.write_text(conf)
    done = subprocess.run([space.binary("sentinel"), "--check-config", path], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and complaint in done.stdout
