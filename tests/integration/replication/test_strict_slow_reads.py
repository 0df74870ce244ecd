"""A slow read on a voter delays neither the primary's writes nor a failover, and costs no acknowledged write."""

import contextlib
import socket

import pytest
from failing_group import FailingGroup
from harness import Group, Server, Workspace, free_port, poll
from proxies import PlainClient, start_proxy
from read_site import wait_states

pytestmark = pytest.mark.ours

ENDLESS = ["EVAL_RO", "redis.log(redis.LOG_WARNING, 'the read has begun') while true do end", 0]
NEVER_BUSY = "busy-reply-threshold 0\n"
FILL_SET = ["EVAL", "for i = 1, 100000 do redis.call('SADD', 's', 'm' .. i) end", 0]
READS = 10_000
SERIES = b"SINTERCARD 2 s s\r\n" * READS  # Each takes a few milliseconds.


def make_group(space: Workspace, conf: str) -> FailingGroup:
    group = FailingGroup(space, True, node_conf=f'save ""\nappendonly yes\n{conf}')
    group.wait_whole()
    return group


def begin_reads(nodes: list[Server], ends: contextlib.ExitStack) -> list[PlainClient]:
    readers = [ends.enter_context(PlainClient(node.port)) for node in nodes]
    for node, reader in zip(nodes, readers):
        reader.send(ENDLESS)
        poll(lambda node=node: "the read has begun" in node.log(), 30, "the read has begun")
    return readers


@pytest.mark.quick
def test_writes_commit_during_reads_on_both_replicas_and_survive_a_failover(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, NEVER_BUSY)
    readers = begin_reads(group.replicas(), ends)
    with PlainClient(group.primary.port) as writer:
        assert [writer("INCR n") for _ in range(100)] == list(range(1, 101))
        assert [writer("MULTI"), writer("SET", "large", "v" * 3_000_000), writer("INCR n"), writer("EXEC")][-1] == ["OK", 101]
    assert group.primary.info("replication")["strict_voters"] == 3
    group.kill()
    assert all("This read was interrupted" in reader.read() for reader in readers)
    poll(lambda: group.primary.cli("INCR", "n") == "102\n", 30, "the new primary has every write")
    assert group.primary.cli("STRLEN", "large") == "3000000\n" and group.primary.info("replication")["strict_loss_epoch"] == 0


def test_the_next_request_sees_what_was_acknowledged_during_a_busy_script(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, "busy-reply-threshold 1\n")
    replica = group.replicas()[0]
    [reader] = begin_reads([replica], ends)
    reader.send("GET n")
    with PlainClient(group.primary.port) as writer:
        assert [writer("SET n 1"), writer("WAIT 2 0")] == ["OK", 2]
    assert replica.cli("SCRIPT", "KILL") == "OK\n"
    assert "SCRIPT KILL" in reader.read() and reader.read() == "1"


def test_a_voter_that_is_killed_during_a_read_loses_its_vote(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, NEVER_BUSY)
    replica = group.replicas()[0]
    voter = replica.info("replication")["strict_copy"]
    begin_reads([replica], ends)
    with PlainClient(group.primary.port) as writer:
        assert [writer("SET n 1"), writer("WAIT 2 0")] == ["OK", 2]
    replica.kill()
    group.recover()
    assert voter not in [node.info("replication")["strict_copy"] for node in group.nodes]
    assert [node.cli("GET", "n") for node in group.nodes] == ["1\n"] * 3


def test_a_voter_that_syncs_each_write_acknowledges_nothing_ahead(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, f"{NEVER_BUSY}appendfsync always\n")
    [reader] = begin_reads(group.replicas()[:1], ends)
    with PlainClient(group.primary.port) as writer:
        assert [writer("SET n 1"), writer("WAIT 2 300")] == ["OK", 1]
    group.primary.kill()
    assert "This read was interrupted" in reader.read()


def test_keys_is_interrupted_too(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, "")
    with PlainClient(group.primary.port) as writer:
        assert writer("EVAL", "for i = 1, 10000 do redis.call('SET', i .. string.rep('a', 2000), 1) end", 0) is None
        assert writer("WAIT 2 0") == 2
    reader = ends.enter_context(PlainClient(group.replicas()[0].port))
    assert reader("DBSIZE") == 10000
    reader.send(["KEYS", "*" + "?" * 1000 + "b"])
    group.kill()
    assert "This read was interrupted" in reader.read()


def finished_reads(node: Server) -> int:
    return node.info("commandstats").get("cmdstat_sintercard", {"calls": 0})["calls"]


def test_a_long_series_of_short_reads_delays_neither_writes_nor_a_failover(space: Workspace, ends: contextlib.ExitStack) -> None:
    group = make_group(space, "")
    replicas = group.replicas()
    with PlainClient(group.primary.port) as writer:
        assert writer(*FILL_SET) is None and writer("WAIT 2 0") == 2
        for replica in replicas:
            ends.enter_context(PlainClient(replica.port)).socket.sendall(SERIES)
        assert [writer("INCR n") for _ in range(20)] == list(range(1, 21))
    assert group.primary.info("replication")["strict_voters"] == 3
    group.kill()
    poll(lambda: group.primary.cli("INCR", "n") == "21\n", 30, "the new primary has every write")
    assert all(0 < finished_reads(replica) < READS for replica in replicas)


def test_the_read_port_takes_turns_with_writes_on_a_primary(space: Workspace, ends: contextlib.ExitStack) -> None:
    group, port = Group(space, strict=True, node_conf="appendonly yes\nrepl-diskless-sync-delay 0\n"), free_port()
    for replica in group.nodes[1:]:
        replica.kill()
    poll(lambda: group.primary.info("replication")["strict_state"] == "alone", 30, "only the primary can serve reads")
    start_proxy(space, group, f"proxy-read-port {port}\n")
    with PlainClient(group.primary.port) as writer:
        assert writer(*FILL_SET) is None
        ends.enter_context(PlainClient(port)).socket.sendall(SERIES)
        poll(lambda: finished_reads(group.primary) > 0, 30, "the reads have begun")
        assert [writer("INCR n") for _ in range(20)] == list(range(1, 21))
    assert finished_reads(group.primary) < READS


@pytest.mark.parametrize("proxied", [False, True], ids=["direct", "read port"])
def test_reads_that_wait_for_their_turn_get_it(space: Workspace, ends: contextlib.ExitStack, proxied: bool) -> None:
    group = Group(space, replicas=1, strict=True, node_conf="repl-diskless-sync-delay 0\n")
    replica = group.nodes[1]
    port = free_port() if proxied else replica.port
    if proxied:
        wait_states(start_proxy(space, group, f"proxy-read-port {port}\n"), in_sync=1, primary=1)
    with PlainClient(group.primary.port) as writer:
        assert writer(*FILL_SET) is None and writer("WAIT 1 0") == 1
    busy, other = (ends.enter_context(PlainClient(port)) for _ in range(2))
    busy.socket.sendall(SERIES)
    poll(lambda: finished_reads(replica) > 0, 30, "the reads have begun")
    other.send(*["SINTERCARD 2 s s"] * 20)
    other.socket.shutdown(socket.SHUT_WR)
    assert [other.read() for _ in range(20)] == [100_000] * 20 and other.is_closed()
    assert finished_reads(replica) < READS
