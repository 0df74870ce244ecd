"""Faults of machines and lines, with a client on every machine and a reader at every node, whose history is checked.

HOLDFAST_FAULT_SECONDS has each group go through all faults in random order, at least once and for so long, HOLDFAST_FAULT_SEED
in another one.
"""

import contextlib
import os
import random
import time

import pytest

import history
from differential import Bare
from fault_group import FaultGroup
from fault_run import judge, run, wait_served
from faults import FAULTS, PERIOD, others_of
from harness import poll
from hosts import available

SECONDS = float(os.environ.get("HOLDFAST_FAULT_SECONDS", "0"))
SEED = int(os.environ.get("HOLDFAST_FAULT_SEED", "1"))
MEMORY = 'save ""\nstrict-mode yes\n'
LOG = MEMORY + "appendonly yes\n"
GROUPS = {  # nodes, their conf, and the faults of a short run
    "three nodes in memory": (3, MEMORY, ["cut off the primary with a minority of the sentinels", "kill the primary"]),
    "two nodes with a log": (2, LOG, ["kill a replica and the primary behind it"]),
    "three nodes with a log": (3, LOG, []),
    "three nodes that sync each write": (3, LOG + "appendfsync always\n", []),
}

pytestmark = pytest.mark.skipif(available() is not None, reason=str(available()))


def test_without_strict_mode_a_cut_loses_writes_and_the_checker_sees_it(space):
    """A primary that is cut off answers on, while the others have a new one."""
    with contextlib.ExitStack() as ends:
        group = FaultGroup(space, ends)
        clients = group.clients()
        wait_served(clients)
        primary = poll(group.primary, 30, "all agree on a primary")
        machine = group.machine_of(primary)
        inside = clients[group.machines.index(machine)]
        group.connect_only(machine.members, others_of(group, *machine.members))
        cut = time.monotonic()
        outside = [client for client in clients if client is not inside]
        successor = poll(lambda: {client.last[1] for client in outside} - {primary.host.address}, 60, "there is a successor").pop()
        poll(lambda: inside.answered(cut) > 50 and min(client.answered(cut) for client in outside) > 50, 60, "both take writes")
        with outside[0].host:
            result = judge("a cut", clients, cut, lambda: Bare(6379, 30, successor))
        print(result, history.report(result.breaches), sep="\n")
        assert result.lost > 0


def chosen_faults(names, rng):
    """Names, and for how long each lasts."""
    if not SECONDS:
        yield from ((name, 2 * PERIOD) for name in names)
        return
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        yield from ((name, rng.uniform(0.2, 8) * PERIOD) for name in rng.sample(list(FAULTS), len(FAULTS)))


@pytest.mark.ours
@pytest.mark.parametrize("members", [name for name, (_, _, short) in GROUPS.items() if short or SECONDS])
def test_strict_mode_loses_nothing(space, members):
    data, conf, short = GROUPS[members]
    rng = random.Random(f"{SEED} {members}")
    with contextlib.ExitStack() as ends:
        group = FaultGroup(space, ends, data, conf, layers=SECONDS > 0)
        for name, seconds in chosen_faults(short, rng):
            result = run(group, FAULTS[name], seconds)
            print(result, flush=True)
            assert not result.breaches, history.report(result.breaches)
            assert result.read > 0
