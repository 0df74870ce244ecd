"""The recommended group recovers from power cuts and crashes of several members without an operator, and says what it lost.

HOLDFAST_RECOVERY_ROUNDS  The number of random faults in the long test; 20 by default.
"""

import calendar
import contextlib
import http.client
import os
import random
import re
import shutil
import time
from collections.abc import Iterator

import pytest

import hosts
from fault_group import Machine
from harness import Workspace, poll
from shipped_group import NumberingWriter, ShippedGroup
from tiers import long

pytestmark = pytest.mark.ours

LOSS = re.compile(r"Writes since (\d+-\d+-\d+ \d+:\d+:\d+) UTC may have been lost")


@contextlib.contextmanager
def written_group(space: Workspace, node_conf: str = "", sentinel_conf: str = "") -> Iterator[tuple[ShippedGroup, NumberingWriter]]:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, node_conf=node_conf, sentinel_conf=sentinel_conf, powered=True)
        writer = NumberingWriter(group)
        ends.callback(writer.stop)
        poll(lambda: len(writer.acknowledged) > 30, 60, "the writer has begun")
        yield group, writer


def wait_loaded(machines: list[Machine]) -> float:
    """Returns the Unix time by which the nodes had loaded their data."""
    for machine in machines:
        with machine.node.host:
            machine.node.process.wait_ready()
    return time.time()


def reported_since(group: ShippedGroup, machine: Machine) -> int | None:
    found = LOSS.search(group.status(machine))
    return found and calendar.timegm(time.strptime(found[1], "%Y-%m-%d %H:%M:%S"))


def survive(group: ShippedGroup, writer: NumberingWriter, rng: random.Random, count: int, cuts_power: bool) -> tuple[float, int]:
    """Returns the seconds from the last load to the next write, and the number of acknowledged writes that were lost."""
    machines = rng.sample(group.machines, count)
    if cuts_power:
        safe = group.cut_power(machines, rng).union(*(node.written() for node in group.nodes if node.process.running()))
        time.sleep(rng.uniform(0, 2))
        group.boot(machines)
    else:
        for machine in machines:
            machine.node.process.pause()
        for machine in machines:
            machine.node.kill()
        safe = set(writer.acknowledged)
        time.sleep(rng.uniform(0, 2))
        for machine in machines:
            machine.node.start()
    loaded = wait_loaded(machines)
    pause = writer.wait_write(loaded) - loaded
    group.wait_whole()
    lost = writer.take_lost()
    assert not lost.keys() & safe, "these writes were on a disk"
    if lost:
        assert cuts_power and count > 1
        assert all(connection < writer.last[1] for _, connection in lost.values()), "the proxy must disconnect such a client"
        first = min(at for at, _ in lost.values())
        for machine in group.machines:
            poll(lambda m=machine: writer.began - 60 < (reported_since(group, m) or 0) <= first, 20, "the status reports the loss", 0.2)
    return pause, len(lost)


@pytest.mark.parametrize("count", [long(2), 3])
def test_killed_nodes_keep_their_votes_and_lose_nothing(space: Workspace, count: int) -> None:
    with written_group(space) as (group, writer):
        survive(group, writer, random.Random(count), count, cuts_power=False)


@pytest.mark.parametrize("count", [long(2), 3])
def test_a_power_cut_loses_only_unsynced_writes_and_is_reported(space: Workspace, count: int) -> None:
    with written_group(space) as (group, writer):
        survive(group, writer, random.Random(count), count, cuts_power=True)
        if count < 3:
            return  # A primary that survives may continue without an election.
        for sentinel in group.sentinels:
            sentinel.process.wait_log(r"\+possible-loss master g ")
        with sentinel.host, contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9369, timeout=20)) as connection:
            connection.request("GET", "/metrics")
            metrics = connection.getresponse().read().decode()
        recovered = float(re.search(r"^holdfast_strict_possible_loss_timestamp_seconds\S* (\S+)", metrics, re.M)[1])
        assert reported_since(group, group.machines[0]) < recovered <= time.time()


def test_with_appendfsync_always_a_power_cut_loses_nothing(space: Workspace) -> None:
    with written_group(space, node_conf="appendfsync always\n") as (group, writer):
        assert survive(group, writer, random.Random(1), 3, cuts_power=True)[1] == 0
        assert reported_since(group, group.machines[0]) is None


def test_a_majority_recovers_after_the_timeout_and_later_data_is_kept(space: Workspace) -> None:
    with written_group(space) as (group, writer):
        late = group.machine_of(group.wait_primary())
        others = [machine for machine in group.machines if machine is not late]
        for machine in others:  # Only the primary syncs the following writes.
            with machine.node.client() as client:
                client.config_set("appendfsync", "always")
                poll(lambda m=machine: "\nstrict: " in (m.node.folder / "node-6379.state").read_text(), 30, "the AOF is synced")
                client.config_set("appendfsync", "no")
        writer.wait_write(time.time() + 2.5)
        group.cut_power(group.machines)
        only_there = late.node.written() - set().union(*(machine.node.written("*.aof*") for machine in others))  # and their journals
        acknowledged = set(writer.acknowledged)
        group.boot(others)
        waiting = "The group recovers by itself when the other voters are back, or in "
        status = poll(lambda: waiting in (text := group.status(others[0])) and text, 30, "the status says what will happen", 0.2)
        assert status.startswith("g is down.") and "0.0.0.0" not in status and "ACCEPT-LOSS" in status
        for machine in others:
            assert group.sentinel_call(machine.sentinel, "SET", "g", "newest-data-timeout", 1000) == "OK"
        writer.wait_write(time.time())
        group.boot([late])
        group.wait_whole()
        assert only_there and writer.take_lost().keys() >= only_there & acknowledged
        assert any((late.node.folder / "kept-data").rglob("*")), "the writes that only this node had are kept"


def test_a_full_disk_on_the_node_with_the_newest_data_does_not_stop_the_recovery(space: Workspace) -> None:
    with written_group(space) as (group, writer):
        newest = group.wait_primary()
        writer.wait_write(time.time() + 2.5)
        lengths = {path: path.stat().st_size for node in group.replicas() for path in node.folder.glob("appendonlydir/*.incr.aof")}
        writer.wait_write(time.time() + 2.5)
        group.cut_power(group.machines, settled=True)
        for path, length in lengths.items():
            os.truncate(path, min(length, path.stat().st_size))
        safe = newest.written()
        newest.disk("write ENOSPC *.state*")
        group.boot(group.machines)
        writer.wait_write(time.time())
        newest.disk()
        assert safe and not writer.take_lost().keys() & safe


def test_a_node_that_returns_empty_from_a_power_cut_is_not_waited_for(space: Workspace) -> None:
    with written_group(space) as (group, writer):
        wiped = group.replicas()[0]
        writer.wait_write(time.time() + 2.5)
        group.cut_power(group.machines)
        shutil.rmtree(wiped.folder / "appendonlydir")
        safe = set().union(*(node.written() for node in group.nodes))
        group.boot(group.machines)
        writer.wait_write(time.time())
        assert safe and not writer.take_lost().keys() & safe


def test_a_node_that_has_copied_the_unconfirmed_primary_is_not_waited_for(space: Workspace) -> None:
    """Only a node without state-dir does that, because it finds `replicaof` in its rewritten config file."""
    with written_group(space, node_conf='state-dir ""\n') as (group, writer):
        primary = group.machine_of(group.wait_primary())
        wiped, late = (machine for machine in group.machines if machine is not primary)
        writer.wait_write(time.time() + 2.5)
        group.cut_power(group.machines, settled=True)
        shutil.rmtree(wiped.node.folder / "appendonlydir")
        group.boot([primary, wiped])
        poll(lambda: wiped.node.info()["master_link_status"] == "up", 60, "the empty node has synced")
        group.boot([late])
        writer.wait_write(time.time())


def test_restarted_sentinels_give_advice_if_only_one_node_is_back(space: Workspace) -> None:
    with written_group(space) as (group, writer):
        writer.wait_write(time.time() + 2.5)
        survivor = group.machine_of(group.replicas()[0])
        group.cut_power(group.machines, settled=True)
        for machine in group.machines:
            machine.node.host.plug()
            machine.sentinel.start()
        survivor.node.start()
        advice = poll(lambda: re.search(r"SENTINEL FAILOVER \S+ TO [\d.]+ \d+ ACCEPT-LOSS", group.status(survivor)), 60, "the status has advice", 0.2)
        with survivor.sentinel.client() as client:
            assert client.execute_command(*advice[0].split())
        writer.wait_write(time.time())


def test_restarted_sentinels_promote_the_last_voter_although_most_nodes_are_down(space: Workspace) -> None:
    with written_group(space) as (group, writer):
        primary = group.machine_of(group.wait_primary())
        lost, survivor = (machine for machine in group.machines if machine is not primary)
        group.cut_power([lost])
        poll(lambda: primary.node.info()["strict_voters"] == 2, 30, "the lost replica is no voter")
        for member in (primary.sentinel, survivor.sentinel, primary.node):
            member.kill()
        for machine in (primary, survivor):
            machine.sentinel.start()
        writer.wait_write(time.time())
        assert not writer.take_lost()


@pytest.mark.long
def test_random_power_cuts_and_kills_need_no_operator(space: Workspace) -> None:
    seed = random.SystemRandom().randrange(2**32)
    rng, pauses = random.Random(seed), []
    with written_group(space) as (group, writer):
        for number in range(int(os.environ.get("HOLDFAST_RECOVERY_ROUNDS", "20"))):
            count, cuts_power = rng.randint(1, 3), rng.random() < 0.6
            time.sleep(rng.uniform(0, 1))
            pause, lost = survive(group, writer, rng, count, cuts_power)
            pauses.append(pause)
            print(f"seed {seed}, round {number}: {'power cut' if cuts_power else 'kill'} of {count}; "
                  f"writes resumed {pause:.2f} s after the load; {lost} lost", flush=True)
    print(f"writes resumed after {sorted(pauses)[len(pauses) // 2]:.2f} s at the median, and {max(pauses):.2f} s at most")
