"""A node whose disk hangs says so, stays controllable, is replaced, and rejoins when the disk recovers."""

import re
import select
import subprocess
import time
import urllib.request
from collections.abc import Iterator

import pytest

import cluster
from harness import REDIS, Group, Server, Workspace, poll, time_limit
from proxies import PlainClient, start_proxy
from sick_disk import SYNCS, SickDisks
from tiers import long

pytestmark = pytest.mark.ours

EVERYSEC = 'save ""\nrepl-diskless-sync-delay 0\nappendonly yes\nshutdown-timeout 1\n'
ALWAYS = EVERYSEC + "appendfsync always\n"


@pytest.fixture
def disks(space: Workspace) -> Iterator[SickDisks]:
    with SickDisks(space) as all_disks:
        yield all_disks


def wait_info(node: Server, **fields: object) -> None:
    poll(lambda: fields.items() <= node.info().items(), 40, f"{node.name} reports {fields}", 0.05)


def wait_disk(node: Server, milliseconds: int) -> None:
    poll(lambda: node.info()["write_wait_disk_ms"] >= milliseconds, 40, f"{node.name} waits for its disk", 0.05)


def has_reply(client: PlainClient) -> bool:
    return bool(select.select([client.socket], [], [], 0)[0])


def check_rejoins(disks: SickDisks, node: Server, primary: Server, key: str = "n") -> None:
    value = poll(lambda: primary.client().incr(key), 20, "the new primary accepts writes")
    disks.heal(node)
    wait_info(node, master_port=primary.port, master_link_status="up", write_wait_disk_ms=0)
    poll(lambda: node.cli(stdin=f"READONLY\nGET {key}\n").split()[-1] == str(value), 20, "the node has caught up")


def test_a_standalone_node_holds_writes_and_serves_reads(space: Workspace, disks: SickDisks) -> None:
    node = space.node("node", ALWAYS + "logfile server.log\n", http=True)
    with PlainClient(node.port) as first, PlainClient(node.port) as second, PlainClient(node.port) as reader:
        assert first("SET clean 1") == "OK"
        disks.hang_at(node, lambda: first.send("SET first 1"))
        wait_info(node, write_obstacle="hung_disk")
        second.send("SET clean 2")
        wait_info(node, blocked_clients=1)
        assert (reader("PING"), reader("GET clean")) == ("PONG", "1")
        assert "not responding" in reader("CONFIG REWRITE")
        assert reader("PUBLISH __sentinel__:hello text") == 0
        assert reader("PING").startswith("MISCONF")
        reader("SUBSCRIBE __sentinel__:hello")
        assert reader.read()[2] == "slow-writes"
        url = f"http://127.0.0.1:{node.http_port}/metrics"
        poll(lambda: b'holdfast_writes_refused{reason="disk"} 1' in urllib.request.urlopen(url).read(), 20, "the metric")
        assert not has_reply(first) and not has_reply(second)
        disks.heal(node)
        assert (first.read(), second.read()) == ("OK", "OK")
    wait_info(node, write_obstacle="none", write_slow_for_ms=0)
    poll(lambda: "responding again" in (node.folder / "server.log").read_text().partition("is not responding")[2], 20, "the log")


def test_everysec_holds_writes_only_if_the_write_itself_blocks(space: Workspace, disks: SickDisks) -> None:
    node = space.node("node", EVERYSEC + "logfile server.log\n")
    with PlainClient(node.port) as client:
        disks.hang(node, SYNCS)
        assert client("INCR n") == 1
        wait_disk(node, 500)
        assert client("INCR n") == 2
        disks.hang(node)
        assert client("INCR n") == 3
        wait_info(node, write_obstacle="hung_disk")
        assert client("GET n") == "3"
        disks.heal(node)
        assert client("INCR n") == 4


def test_a_stopped_process_waits_for_the_cpu_and_a_slow_command_does_not(space: Workspace) -> None:
    node = space.node("node", 'save ""\n')

    def sleep_is_no_wait() -> bool:
        node.cli("DEBUG", "SLEEP", 1)
        time.sleep(0.2)  # for the next sample
        return node.info()["write_wait_cpu_ms"] < 500

    def stop_is_a_wait() -> bool:
        node.pause()
        time.sleep(1)
        node.resume()
        time.sleep(0.2)
        return node.info()["write_wait_cpu_ms"] >= 500

    poll(sleep_is_no_wait, 20, "a slow command is not reported")
    poll(stop_is_a_wait, 20, "a stop is reported")


def test_a_replica_stops_reading_the_stream_before_its_memory_fills(space: Workspace, disks: SickDisks) -> None:
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\n')
    replica = space.node("replica", ALWAYS + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_info(replica, master_link_status="up", aof_rewrite_in_progress=0, aof_rewrite_scheduled=0)
    client = primary.client()
    disks.hang_at(replica, lambda: client.incr("n"))
    for _ in range(66):
        client.set("large", b"x" * 2**20)
    poll(lambda: replica.info()["master_repl_offset"] > 2**26 + 2**10, 20, "the replica has queued 64 MB")
    wait_disk(replica, max(2000, replica.info()["write_wait_disk_ms"] + 500))
    offset = replica.info()["master_repl_offset"]
    client.set("large", "")
    wait_disk(replica, replica.info()["write_wait_disk_ms"] + 500)
    assert replica.info()["master_repl_offset"] == offset
    check_rejoins(disks, replica, primary)


def test_a_full_sync_waits_for_the_disk_without_blocking_the_node(space: Workspace, disks: SickDisks) -> None:
    primary, node = space.node("primary", EVERYSEC), space.node("node", ALWAYS)
    with PlainClient(node.port) as client:
        disks.hang_at(node, lambda: client.send("INCR n"))
        assert node.cli("REPLICAOF", *primary.address).strip() == "OK"
        wait_info(node, master_sync_in_progress=1)
        assert client.is_closed()
    wait_disk(node, node.info()["write_wait_disk_ms"] + 500)
    check_rejoins(disks, node, primary)


@pytest.mark.parametrize("strict", [True, False], ids=["strict", "plain"])
def test_clients_of_the_proxy_notice_only_a_pause(space: Workspace, disks: SickDisks, strict: bool) -> None:
    group = Group(space, node_conf=ALWAYS + "logfile server.log\nio-threads 2\nmaxmemory 100mb\n", strict=strict, down_after_ms=1000)
    proxy, old = start_proxy(space, group, "proxy-hold-time 120000\n"), group.primary
    with PlainClient(proxy.port) as early, PlainClient(proxy.port) as late:
        assert (early("INCR n"), late("INCR n")) == (1, 2)
        began = time.monotonic()
        disks.hang_at(old, lambda: early.send("INCR n"))
        wait_disk(old, 2000)
        assert (late("INCR n"), early.read()) == (4, 3)
        print(f"the pause took {time.monotonic() - began:.2f} s")
        time_limit(time.monotonic() - began <= 5)
    new = group.wait_new_primary(old)
    wait_info(old, role="slave")
    wait_disk(old, old.info()["write_wait_disk_ms"] + 500)
    check_rejoins(disks, old, new)
    poll(lambda: f"replicaof 127.0.0.1 {new.port}" in (old.folder / "primary.conf").read_text(), 20, "the role is saved")
    if strict:
        wait_info(new, strict_voters=3)


def group_of_saved_voters(space: Workspace) -> Group:
    group = Group(space, node_conf=ALWAYS, strict=True, down_after_ms=3000)
    assert group.primary.client().incr("n") == 1
    for node in group.nodes:
        poll(lambda n=node: n.client().get("n") == "1", 20, "the voter has the write")
    return group


@pytest.mark.parametrize("idle", [False, True], ids=["writing", "idle"])
def test_a_hung_voter_does_not_block_a_failover(space: Workspace, disks: SickDisks, idle: bool) -> None:
    group = group_of_saved_voters(space)
    old, hung, healthy = group.nodes
    if idle:
        state, versions = hung.folder / f"node-{hung.port}.state", set()
        poll(lambda: versions.add(state.stat().st_mtime_ns) or len(versions) > 3, 40, "the idle voter probes its disk", 0.05)
        disks.hang(hung)
    else:
        disks.hang_at(hung, lambda: old.client().incr("n"))
    wait_info(old, strict_voters=2)
    old.kill()
    assert group.wait_new_primary(old) is healthy
    wait_info(hung, master_port=healthy.port)
    check_rejoins(disks, hung, healthy)
    assert int(healthy.client().get("n")) >= (2 if idle else 3)


@pytest.mark.long
@pytest.mark.parametrize("remedy", ["disk", "primary", "accept-loss"])
@pytest.mark.parametrize("noticed", [True, False], ids=["noticed", "unnoticed"])
def test_the_status_explains_a_failover_that_waits_for_a_disk(space: Workspace, disks: SickDisks, noticed: bool, remedy: str) -> None:
    group = group_of_saved_voters(space)
    old, hung, healthy = group.nodes
    if noticed:
        disks.hang(hung, SYNCS)
        old.client().incr("n")
    old.kill()
    disks.hang(hung)
    cause = "is not responding" if noticed else "(is not responding|is connected but silent, so its disk may hang)"
    command = f"SENTINEL FAILOVER {group.name} TO 127.0.0.1 {healthy.port} ACCEPT-LOSS"
    advice = re.compile(rf":{hung.port} {cause}\.\nThe group recovers by itself when the missing nodes .* are back .*: {command}", re.S)
    for sentinel in group.sentinels:
        argv = [space.binary("sentinel"), "--status", f"127.0.0.1:{sentinel.port}"]
        poll(lambda a=argv: advice.search(subprocess.run(a, capture_output=True, text=True, check=False).stdout),
             40, "the status names the disk and the remedies", 0.2)
    serving = [healthy]
    if remedy == "disk":
        disks.heal(hung)
        serving.append(hung)
    elif remedy == "primary":
        serving.append(space.node("primary", ALWAYS + "strict-mode yes\n", port=old.port))
    else:
        poll(lambda: group.sentinels[0].cli(*command.split()).startswith("OK"), 40, "the sentinel accepts the command", 0.5)
    new = poll(lambda: next((n for n in serving if n.info()["strict_state"] in ("on", "alone")), None), 60, "a primary serves", 0.1)
    assert poll(lambda: new.client().get("n"), 20, "the data is committed") == ("2" if noticed else "1")
    poll(lambda: new.client().incr("n"), 20, "the primary accepts writes")


@pytest.mark.parametrize("ban", ["user default on nopass ~* &* +@all -failover", long('rename-command FAILOVER ""')],
                         ids=["acl", "renamed"])
def test_a_primary_that_may_not_hand_over_is_replaced(space: Workspace, disks: SickDisks, ban: str) -> None:
    group = Group(space, node_conf=f"{ALWAYS}{ban}\n", down_after_ms=3000)
    proxy, old = start_proxy(space, group, "proxy-hold-time 120000\n"), group.primary
    with PlainClient(proxy.port) as client:
        assert client("INCR n") == 1
        began = time.monotonic()
        disks.hang_at(old, lambda: client.send("INCR n"))
        assert (client.read(), client("INCR n")) == (2, 3)
        print(f"the pause took {time.monotonic() - began:.2f} s")
        time_limit(time.monotonic() - began <= 5)
    check_rejoins(disks, old, group.wait_new_primary(old))


@pytest.mark.parametrize("sentinels", ["redis", long("off")])
def test_sentinels_replace_the_primary_without_sick_timeout(space: Workspace, disks: SickDisks, sentinels: str) -> None:
    group = Group(space, node_conf=ALWAYS, kind=REDIS if sentinels == "redis" else space.kind, node_kind=space.kind,
                  extra="sentinel sick-timeout myprimary 0\n" if sentinels == "off" else "", down_after_ms=1000)
    with PlainClient(group.primary.port) as client:
        assert client("SET acknowledged 1") == "OK"
        disks.hang_at(group.primary, lambda: client.send("INCR n"))
        if sentinels == "off":  # The operator has to ask.
            wait_disk(group.primary, 2000)
            assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name).strip() == "OK"
        new = group.wait_new_primary(group.primary, 60)
        assert client.is_closed()
    check_rejoins(disks, group.primary, new)
    assert new.client().get("acknowledged") == "1"


@pytest.mark.parametrize("manual", [False, long(True)])
def test_a_cluster_replaces_the_primary(space: Workspace, disks: SickDisks, manual: bool) -> None:
    nodes = cluster.Cluster(space, conf=ALWAYS, timeout=60000 if manual else 2000).create()
    old = nodes.primaries()[0]
    new = nodes.replicas_of(old)[0]
    with PlainClient(old.port) as executed, PlainClient(old.port) as held:
        key = poll(lambda: next((key for key in "abcdef" if executed("SET", key, 10) == "OK"), None), 20, "a write")
        disks.hang_at(old, lambda: executed.send(f"INCR {key}"))
        wait_info(old, write_obstacle="hung_disk")
        held.send(f"INCR {key}")
        if manual:
            assert new.cli("CLUSTER", "FAILOVER").strip() == "OK"
        wait_info(new, role="master")
        assert executed.is_closed()
        assert held.read().startswith(("MOVED", "CLUSTERDOWN"))
    poll(lambda: new.client().get(key) == "11", 20, "the successor has the executed writes")
    check_rejoins(disks, old, new, key)
    nodes.wait_ok()
