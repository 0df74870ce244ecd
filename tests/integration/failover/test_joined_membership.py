"""Who belongs to a joined group: copies, followers, lost members, and a classic group that is being converted."""

import concurrent.futures
import contextlib
import itertools
import re
import shutil
import threading

import pytest
import redis

from harness import ROOT, Workspace, free_port, poll
from hosts import Namespace, available
from joined_group import NAME, JoinedGroup, Member

pytestmark = pytest.mark.ours
long = pytest.mark.long
each_mode = pytest.mark.parametrize("strict", [pytest.param(False, id="plain"), pytest.param(True, id="strict", marks=long)])
KEYS = ["a", "b"]


def ask(member: Member, *arguments: object) -> object:
    with member.sentinel.client() as client:
        return client.execute_command("SENTINEL", *arguments)


def known_replicas(member: Member) -> list[dict]:
    with member.sentinel.client() as client:
        return client.sentinel_slaves(NAME)


def edit(member: Member, role: str, pattern: str, replacement: str = "", more: str = "") -> None:
    conf = member.volume / f"{role}.conf"
    conf.write_text(re.sub(pattern, replacement, conf.read_text(), flags=re.M) + more)


def group_lines(group: JoinedGroup) -> str:
    return "".join(re.findall(r"(?m)^group-.*\n", group.conf("node")))


def replicas_of(group: JoinedGroup, primary: Member) -> list[Member]:
    return [member for member in group.members if member is not primary]


def clone(original: Member, copy: Member) -> None:
    """Copies the volume with its rewritten config files, and gives these the group-members of the copy's group."""
    ask(original, "FLUSHCONFIG")
    poll(lambda: shutil.copytree(original.volume, copy.volume, dirs_exist_ok=True), 10, "the volume is copied")
    for state in list(copy.volume.glob("node-*.state")):
        state.rename(copy.volume / f"node-{copy.ports['node']}.state")
    for role in copy.ports:
        edit(copy, role, r"^(group-\w+|dir|port|bind\S*) .*\n", more=group_lines(copy.group))


@each_mode
def test_copied_volumes_form_a_separate_group(space: Workspace, strict: bool) -> None:
    production = JoinedGroup(space, strict=strict, down_after_ms=1000)
    primary = production.start()
    production.write(primary, KEYS)
    staging = JoinedGroup(space, strict=strict, regenerate=False, label="copy", down_after_ms=1000)
    for original, copy in zip(production.members, staging.members):
        poll(lambda o=original: not strict or any("\nstrict: " in state.read_text() for state in o.volume.glob("node-*.state")), 20,
             "the voter state is saved")
        clone(original, copy)
    production.write(primary, ["production"])
    replicas_of(production, primary)[0].kill()  # a vacancy must not let a copy in either
    staging.write(staging.start(), ["staging"])
    staging.assert_has(KEYS + ["staging"])
    production.assert_has(KEYS + ["production"])
    assert production.wait_primary().replication()["connected_slaves"] == 1


@each_mode
@pytest.mark.quick
def test_a_restarted_follower_keeps_its_data_from_a_copy_until_it_gets_replicaof(space: Workspace, strict: bool) -> None:
    production = JoinedGroup(space, strict=strict, down_after_ms=5000)
    primary = production.start()
    follower = Member(JoinedGroup(space, regenerate=False, label="follower"), 0, free_port(), free_port())
    (follower.volume / "node.conf").write_text(
        production.conf("node").replace(group_lines(production), f"replicaof 127.0.0.1 {primary.node.port}\n"))
    follower.start(["node"])
    production.write(primary, KEYS)
    poll(lambda: follower.node.info("keyspace"), 20, "the follower has the keys")
    follower.node.stop()
    for member in production.members:
        member.sentinel.stop()
    for member in production.members:
        member.node.stop()

    # With a host name in place of the address, the same volumes have other entries, as a copy does.
    production.regenerate = False
    for member, role in itertools.product(production.members, ("node", "sentinel")):
        edit(member, role, r"^group-.*\n", more=group_lines(production).replace("127.0.0.1", "localhost"))
    with production.start().node.client() as client:
        client.flushall()
    production.assert_has([])
    # The copy may have elected any member, and its sentinels learn of a follower only from the primary.
    if production.wait_primary() is not primary:
        poll(lambda: ask(primary, "FAILOVER", NAME, "TO", *primary.node.address), 20, "the failover is accepted")
        poll(lambda: production.wait_settled() is primary, 40, "the follower's source is the primary of the copy")
    follower.start(["node"])
    follower.node.wait_log("keeps its data and does not sync.* a failover. To sync anyway, send it REPLICAOF")
    with follower.node.client() as client:
        def closed_connections() -> int:
            info = client.info()
            return info["total_connections_received"] - info["connected_clients"]

        # The primary reports the follower to its three sentinels. Each closes two connections whenever it rejects a node.
        enough = closed_connections() + 12
        poll(lambda: closed_connections() >= enough or not client.info("keyspace"), 60, "the copy's sentinels have seen the follower")
        assert client.info("keyspace")["db0"]["keys"] == len(KEYS)
        client.execute_command("REPLICAOF", *production.wait_primary().node.address)
    poll(lambda: follower.replication()["master_link_status"] == "up" and not follower.node.info("keyspace"), 20, "the follower syncs")


class SentinelListedGroup(JoinedGroup):
    """Only the sentinels have group-members."""

    def conf(self, role: str) -> str:
        text = super().conf(role)
        return re.sub(r"(?m)^group-members .*\n", "", text) if role == "node" else text


def test_nodes_without_group_members_inherit_it_from_their_sentinels(space: Workspace) -> None:
    production, staging = (SentinelListedGroup(space, label=label) for label in ("member", "copy"))
    production.write(production.start(), KEYS)

    def entries(member: Member) -> list[str]:
        return re.findall(r"(?m)^inherited-entries .*", (member.volume / f"node-{member.ports['node']}.state").read_text())

    for original, copy in zip(production.members, staging.members):
        poll(lambda o=original: entries(o), 20, "the node has saved its sentinels' entries")
        clone(original, copy)
    staging.write(staging.start(), ["staging"])
    poll(lambda: all(entries(copy) != entries(production.members[0]) for copy in staging.members), 20, "the copies have new entries")
    staging.assert_has(KEYS + ["staging"])
    production.assert_has(KEYS)


@long
def test_a_node_that_is_taken_for_a_copy_joins_with_the_sentinels_list(space: Workspace) -> None:
    group = JoinedGroup(space, dns=True, regenerate=False)
    primary = group.start()
    member = replicas_of(group, primary)[0]
    member.sentinel.stop()
    member.node.stop()
    edit(member, "node", r"^group-members .*", "group-members other.test")
    member.start(["node"])
    primary.sentinel.wait_log(rf"\+join-wait .* {member.host}:\d+ seems to belong to a copy")
    member.node.stop()
    edit(member, "node", r"^group-.*\n", more=group_lines(group))
    member.start(["node"])
    poll(lambda: member.replication().get("master_link_status") == "up", 30, "the node follows the primary")


@long
def test_an_unlisted_clone_joins_only_once_it_is_listed(space: Workspace) -> None:
    group = JoinedGroup(space, dns=True, regenerate=False, strict=True, down_after_ms=1000)
    primary = group.start()
    original, copy = replicas_of(group, primary)[0], Member(group, 3, *group.shared_ports)
    clone(original, copy)
    edit(copy, "sentinel", r"^sentinel myid .*\n")
    copy.start()
    poll(lambda: "complete without this sentinel" in copy.state()["join-missing"], 20, "the clone knows that it is not a member")
    original.kill()
    poll(lambda: "2 usable" in ask(primary, "CKQUORUM", NAME), 20, "the original counts as down")
    assert copy.named() is None and primary.replication()["connected_slaves"] == 1
    group.members.append(copy)
    group.publish()
    group.wait_settled()


@long
def test_a_primary_that_is_no_longer_listed_is_still_demoted(space: Workspace) -> None:
    group = JoinedGroup(space, dns=True, down_after_ms=1000)
    old = group.start()
    group.members.remove(old)
    group.members.append(Member(group, 3, *group.shared_ports))
    group.members[-1].start()
    poll(lambda: old.named() is None, 60, "the excluded sentinel names no primary")
    old.node.pause()
    group.wait_settled()
    old.node.resume()
    poll(lambda: old.replication()["role"] == "slave", 30, "the former primary is demoted")


@long
@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_a_member_may_leave_the_default_port(space: Workspace) -> None:
    with contextlib.closing(Namespace()) as network, network:
        group = JoinedGroup(space, dns=True, regenerate=False, strict=True, down_after_ms=1000)
        group.shared_ports = (6379, group.shared_ports[1])
        for member in group.members:
            member.ports["node"] = 6379
        moved = replicas_of(group, group.start())[0]
        poll(lambda: f"{moved.host}:6379" in moved.replication()["group_members"], 20, "the node knows that it is a member")
        moved.node.stop()
        moved.ports["node"] = 6380
        moved.start(["node"])
        poll(lambda: ask(moved, "FAILOVER", NAME, "TO", *moved.node.address), 30, "the node is a candidate")
        poll(lambda: group.wait_settled() is moved, 30, "it is the primary")


@long
@pytest.mark.parametrize("mode", ["plain", "strict"])
def test_a_grown_group_survives_the_restart_of_a_sentinel_with_the_old_list(space: Workspace, mode: str) -> None:
    group = JoinedGroup(space, strict=mode == "strict", regenerate=False, down_after_ms=1000)
    old = group.start()
    group.size = 5
    for member in group.add(2):
        member.start()
    group.wait_settled()
    new = group.members[-1]
    poll(lambda: ask(old, "FAILOVER", NAME, "TO", *new.node.address), 20, "the failover is accepted")
    poll(lambda: all(member.state()["port"] == new.node.port for member in group.members), 20, "a new member is the primary")
    for member in group.members:
        member.sentinel.stop()
    for member in group.members[:3]:
        member.start(["sentinel"])
    poll(lambda: all(member.state()["port"] == new.node.port for member in group.members[:3]), 20, "the old members find the primary")
    for member in group.members[3:]:
        member.start(["sentinel"])
    poll(lambda: all(member.state()["num-other-sentinels"] == 4 for member in group.members), 20, "all sentinels are peers")
    assert group.wait_settled() is new


@long
def test_outside_sentinels_do_not_keep_a_group_from_its_nodes(space: Workspace) -> None:
    group = JoinedGroup(space, regenerate=False, down_after_ms=5000)
    primary = group.start()
    for name in ("first", "second"):
        space.sentinel(name, f"sentinel monitor {NAME} 127.0.0.1 {primary.node.port} 9\n")
    poll(lambda: all(str(member.replication()["group_sentinels"]).count(NAME) == 5 for member in group.members), 30,
         "five sentinels watch each node")
    for member in group.members:
        member.sentinel.stop()
    for member in group.members:
        member.start(["sentinel"])
    assert group.wait_primary() is primary


def test_a_listed_twin_does_not_stand_in_for_its_original(space: Workspace) -> None:
    group = JoinedGroup(space, regenerate=False, down_after_ms=1000)
    primary = group.start()
    original, copy = replicas_of(group, primary)
    copy.kill(lose_volume=True)
    clone(original, copy)
    copy.start(["sentinel"])
    for member in (original, copy):
        member.sentinel.wait_log(r"\+duplicate-myid")
    # This event comes once the reports have expired that the copy gave before it found its original.
    copy.sentinel.wait_log(r"\+join-wait .* has the same ID")
    original.sentinel.kill()
    primary.sentinel.wait_log(rf"\+sdown sentinel \w+ 127.0.0.1 {original.sentinel.port}")
    with pytest.raises(redis.ResponseError, match="has the same ID"):
        ask(copy, "CKQUORUM", NAME)
    assert "+sentinel-address-switch" not in primary.sentinel.log()
    copy.sentinel.stop()
    edit(copy, "sentinel", r"^sentinel myid .*\n")
    copy.start()
    original.start(["sentinel"])
    group.wait_settled()


@pytest.mark.parametrize("case", ["strict", *(pytest.param(case, marks=long) for case in ("plain", "redis", "named", "restarted"))])
def test_a_follower_is_moved_to_the_new_primary_and_never_promoted(space: Workspace, case: str) -> None:
    group = JoinedGroup(space, strict=case == "strict", regenerate=False, down_after_ms=1000)
    old = group.start()
    host = "127.0.0.1" if case == "plain" else "localhost"
    conf = f"replica-priority 1\nreplicaof {host} {old.node.port}\n"
    conf += {"strict": "strict-mode yes\n", "named": f"group-name {NAME}\n"}.get(case, "")
    follower = space.node("follower", conf=conf, kind="redis" if case == "redis" else None)
    poll(lambda: follower.info("replication")["master_link_status"] == "up", 20, "the follower is in sync")
    poll(lambda: all(member.state()["num-slaves"] == 3 for member in group.members), 20, "the sentinels know the follower")
    poll(lambda: all(replica["master-link-status"] == "ok" for member in group.members for replica in known_replicas(member)), 20,
         "the sentinels have seen the follower in sync")
    with pytest.raises(redis.ResponseError, match="not in group-members"):
        ask(old, "FAILOVER", NAME, "TO", "127.0.0.1", follower.port)
    if group.strict:
        assert follower.info("replication")["strict_copy"] not in old.replication()["strict_record"]
    restarted = replicas_of(group, old) if case == "restarted" else []
    for member in restarted:
        member.sentinel.stop()
    old.kill()
    for member in restarted:
        member.start(["sentinel"])
    new = group.wait_primary()
    group.write(new, KEYS, replicas=1)
    with follower.client() as client:
        poll(lambda: client.exists(*KEYS) == len(KEYS), 30, "the follower has the new primary's writes")
        if case == "plain":
            end = f"+failover-end master {NAME} 127.0.0.1 {new.node.port}"
            poll(lambda: any(end in member.sentinel.log() for member in group.running()), 20, "the leader has reconfigured all replicas")
            client.execute_command("REPLICAOF", "NO", "ONE")
            new.sentinel.wait_log("does not follow the group", 30)
            assert client.info("replication")["role"] == "master"


@pytest.mark.parametrize("case", ["plain", *(pytest.param(case, marks=long) for case in ("strict", "restarted", "resized"))])
def test_the_last_survivor_can_be_promoted(space: Workspace, case: str) -> None:
    group = JoinedGroup(space, strict=case == "strict", down_after_ms=1000)
    primary = group.start()
    group.write(primary, KEYS)
    survivor = replicas_of(group, primary)[0]
    lost = replicas_of(group, survivor)
    for member in lost:
        member.kill(lose_volume=True)
    if case in ("restarted", "resized"):
        survivor.sentinel.stop()
        group.size = 1 if case == "resized" else 3
        survivor.start(["sentinel"])
    for member in lost if case != "resized" else []:
        ask(survivor, "FORGET", NAME, *member.sentinel.address)
    order = ["FAILOVER", NAME, "TO", *survivor.node.address] + ["ACCEPT-LOSS"] * group.strict
    poll(lambda: survivor.named() == survivor.node.address or ask(survivor, *order), 20, "the failover is accepted")
    assert group.wait_primary() is survivor
    group.size = 3
    for member in lost:
        member.start()
    group.wait_settled()
    group.assert_has(KEYS)
    assert survivor.state()["quorum"] == 2


def write_until(group: JoinedGroup, done: threading.Event) -> set[str]:
    """Returns the acknowledged elements. It asks the sentinels in turn, so it would also write to a second primary."""
    acknowledged = set()
    for number, member in enumerate(itertools.cycle(group.members)):
        if done.wait(0.01):
            break
        with contextlib.suppress(redis.RedisError):
            if address := member.named():
                with redis.Redis(*address, socket_timeout=20) as client:
                    client.sadd("written", number)
                acknowledged.add(str(number))
    return acknowledged


@pytest.mark.parametrize("strict", [pytest.param(False, id="plain"), pytest.param(True, id="strict", marks=pytest.mark.ci)])
@pytest.mark.parametrize("fails_over", [False, pytest.param(True, marks=long)])
def test_a_classic_group_is_converted_without_losing_a_write(space: Workspace, strict: bool, fails_over: bool) -> None:
    group = JoinedGroup(space, strict=strict, regenerate=False, down_after_ms=5000)
    lines, first = group_lines(group), group.members[0]
    for member in group.members:
        address = f"127.0.0.1 {first.ports['node']}"
        classic = {"node": "" if member is first else f"replicaof {address}\n", "sentinel": f"sentinel monitor {NAME} {address} 2\n"}
        for role, line in classic.items():
            (member.volume / f"{role}.conf").write_text(group.conf(role).replace(lines, line))
    group_id = group.start().replication()["group_id"]
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write_until, group, done)
        try:
            for member in group.members:
                member.sentinel.stop()
                edit(member, "sentinel", r"^(sentinel monitor .*) 2$", r"\1 majority", lines)
                member.start(["sentinel"])
                primary = group.wait_settled()
                if fails_over:
                    poll(lambda m=member: ask(m, "FAILOVER", NAME), 20, "the failover is accepted")
                    poll(lambda old=primary: group.wait_settled() is not old, 30, "another node is the primary")
            primary = group.wait_primary()
            for member in replicas_of(group, primary) + [primary]:
                member.node.stop()
                edit(member, "node", r"^replicaof .*\n", more=lines)
                member.start(["node"])
                if group.wait_settled() is primary and fails_over:
                    poll(lambda m=member: ask(m, "FAILOVER", NAME, "TO", *m.node.address), 20, "the failover is accepted")
                    poll(lambda m=member: group.wait_settled() is m, 30, "the converted node is the primary")
                    assert not strict or all(each.replication()["strict_votes"] == 1 for each in group.members)
        finally:
            done.set()
    acknowledged, primary = writer.result(), group.wait_settled()
    assert primary.replication()["group_id"] == group_id
    with primary.node.client() as client:
        assert acknowledged and acknowledged <= client.smembers("written")


def test_a_refusal_of_sentinel_member_is_logged_and_the_documented_permission_ends_it(space: Workspace) -> None:
    page = (ROOT / "docs/reference/sentinel.md").read_text().replace("\\", "")
    classic, joined = re.findall(r"`(&__sentinel__:hello .*?)`. A joined group also needs `(.*?)`", page)[0]
    group = JoinedGroup(space, regenerate=False)
    login = f"user peer on >secret {classic}\nsentinel sentinel-user peer\nsentinel sentinel-pass secret\n"
    for member in group.members:
        (member.volume / "sentinel.conf").write_text(group.conf("sentinel") + login)
        member.start()
    first, second, _ = group.members
    warning = f"{second.host}:{second.sentinel.port} refuses SENTINEL MEMBER with NOPERM"
    poll(lambda: warning in first.sentinel.log(), 30, "the sentinel logs the refusal")
    poll(lambda: "+join-wait" in first.sentinel.log(), 30, "the sentinel keeps waiting")
    assert first.named() is None

    for member in group.members:
        with member.sentinel.client() as client:
            client.execute_command("ACL", "SETUSER", "peer", joined)
    group.wait_settled()
    assert first.sentinel.log().count(warning) == 1


def test_the_first_primary_is_not_a_node_with_priority_0(space: Workspace) -> None:
    group = JoinedGroup(space, regenerate=False)
    for member, priority in zip(group.members, (0, 0, 100)):
        (member.volume / "node.conf").write_text(group.conf("node") + f"replica-priority {priority}\n")
    assert group.start() is group.members[2]
