"""Client libraries in cluster mode go on writing while primaries change and slots move, and every acknowledged write is kept.

The one exception is redis-server's: it may answer a moment before it sends a write to its replica, so its kill may take the last write
of each client.

A primary is killed, hands over on CLUSTER FAILOVER, or is told to end, in turn; in between slots are resharded and rebalanced.
HOLDFAST_CLUSTER_FAILOVERS is how many failovers there are (3).
"""

import collections
import json
import os
import pathlib
import re
import sys

import pytest

import tiers
from cluster import Cluster, info, node_id
from harness import HOLDFAST, REDIS, poll
from node_scripts import node_script

HERE = pathlib.Path(__file__).resolve().parent
FAILOVERS = int(os.environ.get("HOLDFAST_CLUSTER_FAILOVERS", "3"))
TIMEOUT_MS = 3000  # longer than a busy machine lets a process wait: redis-cli ends a reshard at the first CLUSTERDOWN
OURS, MIXED = (HOLDFAST,) * 6, (HOLDFAST, REDIS) * 3

# What each library leaves to the application when a node has gone.
EXPECTED_ERRORS = {
    "redis-py": "Connection|Error #|cluster is down|TTL exhausted|cannot pickle",
    "ioredis": "Too many Cluster redirections|Connection is closed",
    "node-redis": "Socket closed|ECONNRE|CLUSTERDOWN|client is closed|Disconnects client|timed out after #ms waiting to be sent",
}
LIBRARIES = [*EXPECTED_ERRORS, "ioredis-resp2", "node-redis-resp2"]


class Writer:
    """One of the libraries at work, in a process of its own."""

    def __init__(self, space, library, nodes):
        self.library = library
        name = library.removesuffix("-resp2")
        self._expected = EXPECTED_ERRORS[name]
        if name == "redis-py":
            argv = [sys.executable, HERE / "cluster_writer.py"]
        else:
            argv = [*node_script("redis", "cluster_writer.js", resp2=name != library), name, library]
        self._events = []  # how many writes each lane had made after it, and what it was
        self._process = space.run(library, [*argv, *(node.port for node in nodes)])

    def lines(self):
        return [json.loads(line) for line in re.findall(r"^{.*}$", self._process.log(), re.M)]  # a library may complain there

    def acknowledged(self):
        lines = self.lines()
        return lines[-1]["acknowledged"] if lines else [0]

    def errors(self):
        """Those that no node that goes away explains."""
        found = collections.Counter()
        for line in self.lines():
            found.update(line["errors"])
        return {text: count for text, count in found.items() if not re.search(self._expected, text)}

    def stop(self):
        self._process.stop()

    def note(self, event):
        """What has happened during the writes since the last call."""
        self._events.append((self.acknowledged(), event))

    def event_of(self, lane, number):
        return next((event for counts, event in self._events if number < counts[lane]), "the end")

    def missing(self, cluster):
        """The acknowledged writes that the cluster does not have: how many of each lane, by what happened when they were made."""
        lost = collections.Counter()
        with cluster.client() as client:
            for lane, count in enumerate(self.acknowledged()):
                for begin in range(0, count, 1000):
                    numbers = range(begin, min(begin + 1000, count))
                    with client.pipeline() as pipe:
                        for number in numbers:
                            pipe.get(f"{self.library}:{lane}:{number}")
                        gone = [number for value, number in zip(pipe.execute(), numbers) if value != str(number)]
                    lost.update((self.event_of(lane, number), lane) for number in gone)
        return lost


def wait_for_more(writers, count=20):
    """Until each lane has written that much more: none hangs."""
    goals = [(writer, min(writer.acknowledged()) + count) for writer in writers]
    for writer, goal in goals:
        poll(lambda: min(writer.acknowledged()) >= goal, 60, f"{writer.library} writes", 0.05)


def kill(victim, heir):
    victim.kill()


def hand_over(victim, heir):
    assert heir.cli("CLUSTER", "FAILOVER") == "OK\n"


def end(victim, heir):
    assert victim.stop() == 0


MANNERS = [kill, hand_over, end]


def fail_over(cluster, turn):
    """Lets the replica of another primary than last time take over, and returns how and from which kind of node, once all is as before."""
    manner = MANNERS[turn % 3]
    victim = cluster.primaries()[turn // 3 % 3]
    (heir,) = cluster.replicas_of(victim)
    manner(victim, heir)
    poll(lambda: info(heir)["role"] == "master", 30, "the replica takes over")
    if not victim.running():
        cluster.restart(victim)
    cluster.wait_ok(60)
    return manner.__name__, victim.kind


def move_slots(cluster, writers, command, *arguments):
    said = cluster.manage(command, f"127.0.0.1:{cluster.nodes[0].port}", *arguments, seconds=120)
    assert "Moving" in said and "ERR" not in said, said[-2000:]
    cluster.wait_ok()
    for writer in writers:
        writer.note(command)


@pytest.mark.parametrize("kinds", [OURS, tiers.long(MIXED)], ids=["ours", "mixed"])
def test_libraries_go_on_writing(space, kind, kinds, capsys):
    cluster = Cluster(space, kinds if kind == HOLDFAST else (REDIS,) * 6, timeout=TIMEOUT_MS).create()
    writers = [Writer(space, library, cluster.nodes) for library in LIBRARIES]
    wait_for_more(writers)
    longest = {(library, manner.__name__): 0 for library in LIBRARIES for manner in MANNERS}
    for turn in range(FAILOVERS):
        seen = {writer: len(writer.lines()) for writer in writers}
        manner, victim = fail_over(cluster, turn)
        wait_for_more(writers)
        for writer, before in seen.items():
            writer.note(f"{manner} {victim}, turn {turn}")
            of = (writer.library, manner)
            longest[of] = max([longest[of], *(line["longest"] for line in writer.lines()[before:])])
        if turn == FAILOVERS // 3:
            source, target = cluster.primaries()[:2]
            move_slots(cluster, writers, "reshard", "--cluster-from", node_id(source), "--cluster-to", node_id(target),
                       "--cluster-slots", 400, "--cluster-yes")
        if turn == FAILOVERS * 2 // 3:
            move_slots(cluster, writers, "rebalance")
    wait_for_more(writers)
    for writer in writers:
        writer.stop()
    lost = {writer.library: writer.missing(cluster) for writer in writers}
    with capsys.disabled():
        print()
        for writer in writers:
            pauses = ", ".join(f"{manner.__name__} {longest[writer.library, manner.__name__]}" for manner in MANNERS)
            print(f"{writer.library}: {FAILOVERS} failovers, {sum(writer.acknowledged())} writes, "
                  f"lost: {dict(lost[writer.library]) or 0}; the longest in ms: {pauses}")
    assert not {writer.library: writer.errors() for writer in writers if writer.errors()}
    for writes in lost.values():
        assert all(event.startswith(f"kill {REDIS},") and count == 1 for (event, _), count in writes.items()), lost


def test_libraries_leave_a_primary_that_stays_down(space, kind):
    """This leaves out redis-py, whose version 4.3 waits for the old address."""
    cluster = Cluster(space, (kind,) * 6, timeout=TIMEOUT_MS).create()
    writers = [Writer(space, library, cluster.nodes) for library in LIBRARIES if library != "redis-py"]
    wait_for_more(writers)
    cluster.primaries()[0].kill()
    wait_for_more(writers, 100)  # Each lane has keys in the dead primary's slots among these.
    assert not {writer.library: writer.errors() for writer in writers if writer.errors()}
