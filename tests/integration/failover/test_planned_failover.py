"""SENTINEL FAILOVER of a living primary: nothing acknowledged is lost, and writers hardly notice.

2,000 writes/s from 8 connections that stay open; 3 sentinels, 2 replicas, down-after 1000 ms; one failover after the other.
The time limit for the longest stall of any writer is 50 ms at the median and 150 ms at most. HOLDFAST_PLANNED_ROUNDS
sets the number of rounds; with 10 and more, redis-sentinel over redis-server is measured beside it.
"""

import os
import random
import statistics

import pytest

import harness
from bench_rows import record
from harness import HOLDFAST, REDIS, TIME_LIMITS, Group, Workspace, poll, time_limit
from planned_load import Load
from replicas import replication

ROUNDS = int(os.environ.get("HOLDFAST_PLANNED_ROUNDS", "3" if TIME_LIMITS else "2"))
MEDIAN_MS, MOST_MS = 50, 150
NODE_CONF = 'save ""\nrepl-diskless-sync-delay 0\n'


def wait_in_step(group, primary):
    def in_step():
        return all(
            (mine := replication(node))["role"] == "slave" and mine["master_port"] == primary.port
            and mine["master_link_status"] == "up" and mine["master_failover_state"] == "no-failover"
            for node in group.nodes if node is not primary and node.running()
        )

    poll(in_step, 60, "all replicas follow the new primary", 0.05)


def measure(sentinel_kind, node_kind, rounds, words=()):
    """(standstills in ms, acknowledged, lost)"""
    choose = random.Random(7)
    with Workspace(sentinel_kind) as space:
        group = Group(space, down_after_ms=1000, kind=sentinel_kind, node_kind=node_kind)
        load = Load(group)
        primary, standstills = group.primary, []
        try:
            poll(lambda: load.count() >= 500, 10, "the writers write")
            for _ in range(rounds):
                load.take_outage()
                before = load.count()
                answer = choose.choice(group.sentinels).cli("SENTINEL", "FAILOVER", group.name, *words)
                assert answer.strip() == "OK", answer
                primary = group.wait_new_primary(primary, 60)
                wait_in_step(group, primary)
                poll(lambda: load.count() >= before + 1000, 30, "the writers go on")
                standstills.append(load.take_outage() * 1000)
                group.primary = primary
                group.wait_settled(60)
        finally:
            load.stop()
        acknowledged, lost = load.count(), load.missing(primary)
        times = (round(f(standstills), 1) for f in (statistics.median, max))
        record(f"{sentinel_kind} over {node_kind}", rounds, *times, acknowledged, lost)
        return standstills, acknowledged, lost


def figures(name, standstills, acknowledged, lost):
    ordered = sorted(standstills)
    return (
        f"{name:32s} standstill ms: median {statistics.median(ordered):6.1f}  most {ordered[-1]:6.1f}  "
        f"acknowledged {acknowledged}  lost {lost}  all {' '.join(f'{x:.0f}' for x in standstills)}"
    )


@pytest.mark.ours
@pytest.mark.quick
def test_nothing_is_lost_and_writers_hardly_stand_still(capsys):
    found = measure(HOLDFAST, HOLDFAST, ROUNDS)
    with capsys.disabled():
        print()
        print(figures("Holdfast", *found))
        if ROUNDS >= 10 and harness.SLOW == 1:
            print(figures("redis-sentinel, redis-server", *measure(REDIS, REDIS, 2)))
    standstills, _, lost = found
    assert lost == 0
    if ROUNDS >= 10:
        time_limit(statistics.median(standstills) <= MEDIAN_MS)
        time_limit(max(standstills) <= MOST_MS)
    time_limit(statistics.median(standstills) <= MOST_MS)  # of a few rounds one may have met a busy machine


@pytest.mark.ours
def test_redis_nodes_hand_over_as_well(capsys):
    """Redis 7.0 waits for the acknowledgement that its replicas send each second, so its writers stand still longer."""
    found = measure(HOLDFAST, REDIS, ROUNDS)
    with capsys.disabled():
        print()
        print(figures("Holdfast over redis-server", *found))
    standstills, _, lost = found
    assert lost == 0
    time_limit(max(standstills) <= 3000 * harness.SLOW)


def events(group):
    return "\n".join(sentinel.log() for sentinel in group.sentinels)


def outcomes(group, sentinel):
    """(trigger, result) of each record in the history."""
    words = sentinel.cli("SENTINEL", "FAILOVER-HISTORY", group.name).split("\n")
    named = [[words[i + 1] for i, word in enumerate(words) if word == field] for field in ("trigger", "result")]
    return list(zip(*named))


@pytest.mark.ours
@pytest.mark.parametrize("node_kind", [HOLDFAST, REDIS])
def test_the_replica_named_becomes_the_primary(space, node_kind):
    group = Group(space, node_kind=node_kind, down_after_ms=5000)
    sentinel, chosen = group.sentinels[1], group.nodes[2]
    ask = ("SENTINEL", "FAILOVER", group.name)
    assert sentinel.cli(*ask, "TO", "127.0.0.1", "1").startswith("ERR No such replica with that address")
    assert sentinel.cli(*ask, "TO", "127.0.0.1", "x").startswith("ERR Invalid port")
    assert sentinel.cli(*ask, "NOW").startswith("ERR syntax error")
    assert sentinel.cli(*ask, "TO", "127.0.0.1", chosen.port, "COORDINATED").strip() == "OK"
    assert group.wait_new_primary(group.primary) is chosen
    wait_in_step(group, chosen)
    log = sentinel.log()
    assert "+failover-state-send-failover slave" in log and "+failover-state-send-slaveof-noone" not in log
    poll(lambda: outcomes(group, sentinel) == [("coordinated", "success")], 10, "the record is complete")
    for node in group.nodes:  # the roles outlive a restart
        following = f"replicaof 127.0.0.1 {chosen.port}"
        conf = node.folder / f"{node.name}.conf"
        poll(lambda: (following in conf.read_text()) == (node is not chosen), 10, f"the role in the file of {node.name}")


@pytest.mark.ours
def test_a_primary_that_cannot_hand_over(space):
    """COORDINATED: nothing changes, and an event says why. Otherwise the replica is promoted without the primary."""
    group = Group(space, node_kind=REDIS, down_after_ms=5000, node_conf=NODE_CONF + 'rename-command FAILOVER ""\n')
    sentinel = group.sentinels[0]
    assert sentinel.cli("SENTINEL", "FAILOVER", group.name, "COORDINATED").strip() == "OK"
    sentinel.wait_log(r"-failover-abort-coordinated master myprimary 127.0.0.1 \d+ ERR unknown command")
    assert group.address_by(sentinel) == group.primary.address
    with group.primary.client() as client:
        assert client.set("still", "writable")
    assert sentinel.cli("SENTINEL", "FAILOVER", group.name).strip() == "OK"
    wait_in_step(group, group.wait_new_primary(group.primary))
    assert "-failover-state-send-failover slave" in events(group)
    expected = [("coordinated", "not_coordinated"), ("forced", "success")]
    poll(lambda: sorted(outcomes(group, sentinel)) == expected, 10, "the records are complete")


@pytest.mark.ours
def test_the_others_find_out_what_a_dead_leader_did(space):
    """The leader dies between the hand-over and its announcement: the two left make it the configuration. Where their votes
    split that takes another election, after the 10 s that one may last."""
    group = Group(space, down_after_ms=2000)
    leader = group.sentinels[0]
    assert leader.cli("SENTINEL", "SIMULATE-FAILURE", "crash-after-promotion").strip() == "OK"
    leader.cli("SENTINEL", "FAILOVER", group.name, "COORDINATED")
    assert leader.wait_exit() == 99
    new = group.wait_new_primary(group.primary, 40)
    wait_in_step(group, new)
    with new.client() as client:
        assert client.set("taken", "over")
    space.sentinel(leader.name, port=leader.port)
    poll(lambda: group.address_by(leader) == new.address, 10, "the leader is back, and of one mind with the others")


@pytest.mark.ours
@pytest.mark.parametrize("victim", ["primary", "target"])
def test_a_node_dies_in_the_middle(space, victim):
    """The target hangs, so the primary waits for it; then one of the two is killed."""
    group = Group(space, down_after_ms=2000)
    with group.primary.client() as client:
        client.set("before", "the hand-over")
        assert client.wait(2, 5000) == 2
    target, other = group.nodes[1], group.nodes[2]
    target.pause()
    assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name, "TO", "127.0.0.1", target.port, "COORDINATED").strip() == "OK"
    poll(lambda: replication(group.primary)["master_failover_state"] == "waiting-for-sync", 15, "it waits", 0.005)
    if victim == "primary":
        group.primary.kill()
        target.resume()
        new = group.wait_new_primary(group.primary, 20)
        assert new in (target, other)
        wait_in_step(group, new)
    else:
        target.kill()
        new = group.primary
        poll(lambda: replication(new)["master_failover_state"] == "no-failover", 15, "it is over")
        poll(lambda: "-failover-abort-coordinated" in events(group), 15, "the event")
        assert group.address_by(group.sentinels[0]) == new.address
    with new.client() as client:
        assert client.get("before") == "the hand-over" and client.set("after", "it")
