"""What a fault costs in strict mode and in plain mode: the rows of `tests/bench/run strict-failover`, if HOLDFAST_STRICT_ROUNDS says
how many rounds to measure. Without it one short round of strict mode shows that it can be measured, and that nothing is lost.
"""

import contextlib
import os
import statistics

import pytest

from bench_rows import record
from fault_group import FaultGroup
from fault_run import run
from faults import FAULTS
from harness import Group, Workspace, poll
from hosts import available
from planned_load import Load
from replicas import PLAIN

pytestmark = pytest.mark.ours
MEASURES = "HOLDFAST_STRICT_ROUNDS" in os.environ
ROUNDS = int(os.environ.get("HOLDFAST_STRICT_ROUNDS", "1"))
DOWN_AFTER_MS, CUT_SECONDS = 1000, 20


def kill_primary(group):
    old = group.primary
    old.kill()
    group.primary = group.wait_new_primary(old, 60)
    again = group.space.node(old.name, "", "--replicaof", "127.0.0.1", group.primary.port, port=old.port)
    group.nodes[group.nodes.index(old)] = again


def order_failover(group):
    answer = group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name)
    assert answer.strip() == "OK", answer
    group.primary = group.wait_new_primary(group.primary, 60)


def standstills(fault, strict):
    """(the longest of any writer in each round in ms, answered writes, lost ones)"""
    with Workspace() as space:
        group = Group(space, down_after_ms=DOWN_AFTER_MS, node_conf=PLAIN + "shutdown-timeout 0\n", strict=strict)
        load, found = Load(group), []

        def all_write():
            before = [writer.acknowledged for writer in load.writers]
            poll(lambda: all(w.acknowledged > n + 50 for w, n in zip(load.writers, before)), 30, "the writers write")

        try:
            for _ in range(ROUNDS):
                group.wait_settled(60)
                all_write()
                load.take_outage()
                fault(group)
                all_write()
                found.append(load.take_outage() * 1000)
        finally:
            load.stop()
        return found, load.count(), load.missing(group.primary)


def cut(strict):
    with Workspace() as space, contextlib.ExitStack() as ends:
        group = FaultGroup(space, ends, conf='save ""\n' + ("strict-mode yes\n" if strict else ""))
        inside = group.machines.index(group.machine_of(group.primary()))
        result = run(group, FAULTS["cut off the primary with a minority of the sentinels"], CUT_SECONDS)
    return [seconds * 1000 for client, seconds in enumerate(result.outages) if client != inside], result.pushed, result.lost


def test_what_a_fault_costs():
    faults = [("kill -9", ROUNDS, DOWN_AFTER_MS, lambda strict: standstills(kill_primary, strict))]
    if MEASURES:
        faults.append(("SENTINEL FAILOVER", ROUNDS, 0, lambda strict: standstills(order_failover, strict)))
    if MEASURES and available() is None:
        faults.append((f"a partition of {CUT_SECONDS} s", 1, DOWN_AFTER_MS, cut))
    for name, rounds, waited, measure in faults:
        for strict in (False, True) if MEASURES else (True,):
            times, answered, lost = measure(strict)
            assert answered > 0 and not (strict and lost)
            mode = "strict" if strict else "plain"
            record(name, mode, rounds, round(statistics.median(times) - waited), round(max(times) - waited), answered, lost)
