"""Sentinels of both makes in one quorum, data nodes of both makes: they fail over and agree, whoever leads.

HOLDFAST_MIXED_FAILOVERS (2) is the number of failovers for each composition, all by kill -9. In each third of them, the
last always, our sentinels stand still from the kill on, so that Redis's leads: until it has been elected where it has a
majority without ours, else until it is a candidate (with a quorum of 1) and waits for their votes.
"""

import os
import re
import time

import pytest

from bench_rows import record
from harness import REDIS, SLOW, Group, poll

FAILOVERS = int(os.environ.get("HOLDFAST_MIXED_FAILOVERS", "2"))
# Below some 1,200 ms a redis-sentinel takes a new primary for down before it has connected to it: among its kind as here.
DOWN_AFTER_MS = 1500
NODE_CONF = 'save ""\nrepl-diskless-sync-delay 0\n'


def count(server, event):
    return len(re.findall(re.escape(event) + " ", server.log()))


class MixedGroup(Group):
    """Three data nodes of both makes; `ours` of the three sentinels are ours."""

    def __init__(self, space, ours):
        self.space, self.name, self.strict = space, "myprimary", False
        kinds = [None, REDIS, None] if ours == 1 else [REDIS, None, REDIS]
        self.primary = space.node("node0", NODE_CONF, kind=kinds[0])
        follow = NODE_CONF + f"replicaof 127.0.0.1 {self.primary.port}\n"
        self.nodes = [self.primary] + [space.node(f"node{i}", follow, kind=kinds[i]) for i in (1, 2)]
        self.node_kinds = dict(zip([n.port for n in self.nodes], kinds))
        conf = (
            f"sentinel monitor {self.name} 127.0.0.1 {self.primary.port} {1 if ours == 2 else 2}\n"
            f"sentinel down-after-milliseconds {self.name} {DOWN_AFTER_MS}\nsentinel failover-timeout {self.name} 5000\n"
        )
        self.ours = [space.sentinel(f"ours{i}", conf) for i in range(ours)]
        self.real = [space.sentinel(f"redis{i}", conf, kind=REDIS) for i in range(3 - ours)]
        self.sentinels = self.ours + self.real
        self.wait_settled()

    def wait_settled(self, seconds=60):
        super().wait_settled(seconds)
        # One that was stopped for long may watch without acting for a while.
        poll(lambda: all(s.info("sentinel")["sentinel_tilt"] == 0 for s in self.sentinels), 40, "nobody in TILT")

    def counts(self, event):
        return [count(sentinel, event) for sentinel in self.sentinels]

    def views(self):
        """(address, config epoch) by each sentinel."""
        found = []
        for sentinel in self.sentinels:
            with sentinel.client() as client:
                epoch = client.sentinel_master(self.name)["config-epoch"]
            found.append((self.address_by(sentinel), epoch))
        return found

    def restart(self, node):
        """The killed node, on its port and conf file; like a supervisor would."""
        again = self.space.node(node.name, port=node.port, kind=self.node_kinds[node.port])
        self.nodes[self.nodes.index(node)] = again
        return again


def kill_the_primary(group, stop_ours):
    """Returns the seconds until every sentinel named another node, and that node agreed."""
    old = group.primary
    began_by_real = [s.log().count("+elected-leader" if len(group.real) == 2 else "+try-failover") for s in group.real]
    if stop_ours:
        for sentinel in group.ours:
            sentinel.pause()
    began = time.monotonic()
    old.kill()
    try:
        if stop_ours:
            event = "+elected-leader" if len(group.real) == 2 else "+try-failover"
            poll(lambda: [s.log().count(event) for s in group.real] != began_by_real, 60, f"{event} by redis-sentinel")
    finally:
        for sentinel in group.ours:
            sentinel.resume()
    group.primary = group.wait_new_primary(old, 30)
    return time.monotonic() - began


def one_failover(group, stop_ours):
    old, (_, epoch) = group.primary, group.views()[0]
    switches, led = group.counts("+switch-master"), group.counts("+promoted-slave")
    seconds = kill_the_primary(group, stop_ours)
    new = group.primary
    with new.client() as client:
        client.set("written after", old.port)
    rejoined = group.restart(old)
    for node in group.nodes:
        if node is not new:
            poll(lambda: node.info("replication").get("master_port") == new.port, 30 * SLOW, f"{node.name} follows")
    group.wait_settled()
    assert rejoined.cli("GET", "written after").strip() == str(old.port)
    views = group.views()
    assert len(set(views)) == 1 and views[0][0] == new.address and views[0][1] > epoch, views
    switched = [now - before for now, before in zip(group.counts("+switch-master"), switches)]
    assert switched == [1] * 3, f"switched {switched} times, by {[s.name for s in group.sentinels]}"
    leaders = [now - before for now, before in zip(group.counts("+promoted-slave"), led)]
    assert sum(leaders) == 1, leaders
    return seconds, group.sentinels[leaders.index(1)] in group.ours


@pytest.mark.parametrize("ours", [1, 2], ids=["two-of-redis", "two-of-ours"])
def test_failovers_by_a_mixed_quorum(space, ours, capsys):
    group = MixedGroup(space, ours)
    lines, led_by_ours, took = [], [], {True: [], False: []}
    turn = 0
    # On a busy machine either may be the quicker one: some more for a side that has not led yet.
    while turn < FAILOVERS or (turn < FAILOVERS + 4 and FAILOVERS > 1 and len(set(led_by_ours)) == 1):
        stop_ours = turn % 3 == 2 or turn == FAILOVERS - 1 if turn < FAILOVERS else led_by_ours[0]
        turn += 1
        seconds, by_ours = one_failover(group, stop_ours)
        led_by_ours.append(by_ours)
        took[by_ours].append(round(seconds * 1000))
        lines.append(f"{seconds * 1000:.0f}{'' if by_ours else ' (R)'}")
    assert set(led_by_ours) == {False, True} or FAILOVERS < 2, "one side never led"
    with capsys.disabled():
        print(f"\nmixed quorum, {ours} of ours: {turn} failovers, {led_by_ours.count(True)} led by ours; "
              f"ms to agreement: {', '.join(lines)}")
    ranges = [f"{min(times)} to {max(times)}" if times else "" for times in (took[True], took[False])]
    record(ours, turn, len(took[True]), *ranges)
