"""What a primary in strict mode acknowledges, and what a voter still vouches for after a crash. The test plays the sentinels."""

import os
import re

import pytest
import redis
from harness import Workspace, poll
from line import Line
from strict_orders import CONF, Group, ask, order, refuses, strict

pytestmark = pytest.mark.ours
ALWAYS = CONF + "appendonly yes\nappendfsync always\n"
UNANSWERED = (redis.exceptions.ConnectionError, redis.exceptions.ResponseError)


def serving(group):
    """Elects the first node, and returns it once it acknowledges writes."""
    primary = group.elect()
    poll(lambda: ask(primary, "SET", "key", "1") == "OK", 20, "the primary acknowledges writes")
    return primary


def restart(space, node):
    return space.node(node.name, "", port=node.port)


def saved_state(node):
    return (node.folder / f"node-{node.port}.state").read_text()


def last_increment(node):
    return max(node.folder.glob("appendonlydir/*.incr.aof"))


@pytest.mark.parametrize("conf", [CONF, ALWAYS], ids=["memory", "always"])
@pytest.mark.quick
def test_a_replaced_primary_acknowledges_no_write_that_changes_nothing(space, conf):
    group = Group(space, conf=conf)
    old = serving(group)
    assert ask(old, "DEL", "session") == 0
    group.elect(group.nodes[1:], voters=[strict(node)["copy"] for node in group.nodes])
    with pytest.raises(UNANSWERED):
        ask(old, "DEL", "session")


def test_an_aborted_transaction_does_not_wait_for_the_voters(space: Workspace) -> None:
    """A sentinel needs this reply, so that it can repeat its transaction without the disabled command."""
    group = Group(space, conf=CONF + 'rename-command CONFIG ""\n')
    primary = serving(group)
    for replica in group.nodes[1:]:
        replica.pause()
    with pytest.raises(UNANSWERED):
        ask(primary, "SET", "key", "2")
    with primary.client() as client, pytest.raises(redis.exceptions.ResponseError, match="unknown command"):
        client.pipeline().config_rewrite().execute()


@pytest.mark.quick
def test_wait_counts_no_replica_of_a_minority(space):
    group = Group(space, 5)
    old = serving(group)
    assert ask(old, "WAIT", 1, 20_000) >= 2
    group.elect(group.nodes[2:], voters=[strict(node)["copy"] for node in group.nodes])
    assert ask(old, "WAIT", 1, 300) == 0


def test_a_popped_job_is_delivered_when_the_last_replica_goes_silent(space):
    group = Group(space, 2, CONF + "appendonly yes\n")
    primary = serving(group)
    ask(primary, "RPUSH", "jobs", "job")
    group.nodes[1].pause()
    with primary.client() as client:
        connection = client.connection_pool.get_connection("RPOP")
        connection.send_command("RPOP", "jobs")
        poll(lambda: group.save_records() > 0, 20, "the primary removes the replica from the record", 0.01)
        assert connection.read_response() == "job"


def test_migrate_waits_until_its_key_is_committed(space):
    group = Group(space)
    primary, target = serving(group), space.node("target")
    with primary.client() as client:
        pipeline = client.pipeline(transaction=False)
        assert pipeline.set("key", "2").migrate("127.0.0.1", target.port, "key", 0, 20_000, copy=True).execute()
        for replica in group.nodes[1:]:
            replica.pause()
        with pytest.raises(UNANSWERED):
            pipeline.set("key", "3").migrate("127.0.0.1", target.port, "key", 0, 20_000, replace=True).execute()
    assert ask(target, "GET", "key") == "2"


def test_a_large_value_is_acknowledged_over_a_slow_link(space):
    group = Group(space, 2)
    primary = serving(group)
    with Line(primary.port) as line:
        order(group.nodes[1], "127.0.0.1", line.port, group.epoch)
        poll(lambda: line.carried > 0 and ask(primary, "SET", "key", "2") == "OK", 20, "the replica uses the slow link")
        line.limit(1_000_000)
        assert ask(primary, "SET", "large", "x" * 3_500_000, timeout=60) == "OK"


def test_a_replica_that_cannot_apply_a_command_loses_its_vote_and_resyncs(space):
    group = Group(space, 2)
    primary, replica = serving(group), group.nodes[1]
    ask(replica, "CONFIG", "SET", "proto-max-bulk-len", "1mb")
    voter = strict(replica)["copy"]
    with pytest.raises(UNANSWERED):
        ask(primary, "SETRANGE", "key", 2_000_000, "x")
    assert strict(replica)["copy"] != voter
    poll(lambda: group.save_records() and ask(replica, "STRLEN", "key") == 2_000_001, 30, "a full sync repairs the replica")


def test_a_voter_restarts_in_the_epoch_whose_marker_it_has_acknowledged(space):
    group = Group(space, 2, ALWAYS)
    serving(group)
    poll(lambda: all("strict: " in saved_state(node) for node in group.nodes), 20, "both voters have saved their state")
    primary = group.elect()
    assert ask(primary, "WAIT", 1, 20_000) == 1
    for node in reversed(group.nodes):
        node.pause()
    for node in group.nodes:
        node.kill()
    for node in group.nodes:
        assert strict(restart(space, node))["position"].startswith("2:")


@pytest.mark.parametrize("preamble", ["yes", "no"])
@pytest.mark.quick
def test_the_only_voter_survives_a_torn_write(space, preamble):
    group = Group(space, 1, CONF + f"appendonly yes\naof-use-rdb-preamble {preamble}\n")
    primary = serving(group)
    voter = strict(primary)["copy"]
    ask(primary, "BGREWRITEAOF")
    poll(lambda: primary.info("persistence")["aof_rewrites"] == 1 and "2.base" in str(list(primary.folder.glob("*/*"))), 20,
         "the AOF is rewritten")  # fmt: skip
    primary.kill()
    # The crash leaves an empty incremental file, or a turn with one complete command and a part of the next.
    with last_increment(primary).open("ab" if preamble == "yes" else "wb") as aof:
        if preamble == "yes":
            aof.write(b"#AT:+1000\r\n*2\r\n$3\r\nDEL\r\n$3\r\nkey\r\n*3\r\n$3\r\nSET\r\n$5\r\nlar")
    restart(space, primary).kill()  # a second crash, before the sentinels have confirmed it
    group.nodes = [restart(space, primary)]
    assert strict(group.nodes[0])["copy"] == voter
    again = group.elect()
    assert poll(lambda: not refuses(again, "GET", "key") and ask(again, "GET", "key"), 20, "it serves again") == "1"


@pytest.mark.parametrize("end", ["kill", "stop"])
def test_a_voter_whose_aof_has_lost_its_end_is_a_new_voter(space, end):
    group = Group(space, 1, ALWAYS)
    primary = serving(group)
    voter, size = strict(primary)["copy"], last_increment(primary).stat().st_size
    ask(primary, "SET", "key", "2")
    offset = primary.info("replication")["master_repl_offset"]
    if end == "kill":
        # A marker may have followed the write before INFO, so a later write must pass that offset.
        ask(primary, "SET", "key", "3")
        poll(lambda: int(re.search(r"strict: synced (\d+)", saved_state(primary))[1]) >= offset, 20, "the offset is saved")
    getattr(primary, end)()
    os.truncate(last_increment(primary), size)
    again = restart(space, primary)
    assert strict(again)["copy"] != voter
    assert "starts as a new voter" in again.log()
