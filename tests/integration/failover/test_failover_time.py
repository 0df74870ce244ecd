"""How long writers stand still when the primary dies or hangs: ours, and redis-sentinel beside it in the same run.

3 sentinels, 2 replicas. The figure is from the fault (kill -9, SIGSTOP) to the first accepted write through discovery,
less down-after; with the crash fast path it is from the kill itself. Normally each case runs one failover, which only has to
work. With HOLDFAST_TIME_LIMITS it runs a few and compares them with Redis's. HOLDFAST_FAILOVER_ROUNDS then sets their number,
adds more cases and applies the full goal: a median of at most 60 ms and a maximum of 200 ms (from the kill, on the fast path).
A hang may take one PING period longer, because down-after counts from the first unanswered PING, as it does in Redis.
"""

import os
import statistics
from dataclasses import dataclass

import pytest

import harness
from bench_rows import record
from failover_probe import FailoverProbe
from harness import HOLDFAST, REDIS, TIME_LIMITS, Group, Workspace, time_limit

GOAL_MEDIAN_MS, GOAL_MAX_MS = 60, 200
ASKED_ROUNDS = int(os.environ.get("HOLDFAST_FAILOVER_ROUNDS", "0"))
REDIS_ROUNDS = int(os.environ.get("HOLDFAST_FAILOVER_REDIS_ROUNDS", "2"))  # enough to show the difference


@dataclass
class Case:
    fault: str
    down_after_ms: int
    fast: bool
    rounds: int  # when time limits apply and no number is asked for

    def __str__(self):
        return f"{self.fault}-{self.down_after_ms}{'-fast' if self.fast else ''}"


CASES = [
    Case("kill", 1000, False, 4),
    Case("stop", 500, False, 3),
    Case("kill", 5000, True, 3),
]
if ASKED_ROUNDS:
    CASES += [
        Case("kill", 500, False, 0),
        Case("kill", 5000, False, 0),
        Case("stop", 1000, False, 0),
        Case("stop", 5000, False, 0),
    ]


def one_round(kind, case):
    extra = "sentinel fast-down myprimary yes\n" if case.fast else ""
    with Workspace(kind) as space:
        group = Group(space, down_after_ms=case.down_after_ms, extra=extra)
        with group.primary.client() as client:
            client.set("before", "the fault")
            assert client.wait(2, 5000) == 2
        probe = FailoverProbe([s.address for s in group.sentinels], group.name, group.primary.address)
        probe.mark()
        if case.fault == "kill":
            group.primary.kill()
        else:
            group.primary.pause()
        seconds, address = probe.wait(30 * harness.SLOW)
        chosen = group.wait_new_primary(group.primary)
        assert chosen.address == address, "the write was accepted by a node that is not the new primary"
        with chosen.client() as client:
            assert client.get("before") == "the fault" and client.get("probe") == "written"
        return seconds * 1000 - (0 if case.fast else case.down_after_ms)


def figures(kind, case, samples):
    ordered = sorted(samples)
    since = "the kill" if case.fast else "down-after"
    return (
        f"{kind:9s} {case!s:14s} ms past {since}: median {statistics.median(ordered):6.0f}  min {ordered[0]:6.0f}  "
        f"max {ordered[-1]:6.0f}  all {' '.join(f'{x:.0f}' for x in samples)}"
    )


@pytest.mark.parametrize("case", CASES, ids=str)
def test_failover_time(kind, case, capsys):
    if kind == REDIS and case.fast:
        pytest.skip("ours alone has it")
    rounds = {kind: ASKED_ROUNDS or (case.rounds if TIME_LIMITS else 1)}
    if kind == HOLDFAST and TIME_LIMITS and not case.fast and (ASKED_ROUNDS or case.down_after_ms == 1000):
        rounds[REDIS] = REDIS_ROUNDS
    samples = {k: [] for k in rounds if rounds[k] > 0}
    for turn in range(max(rounds.values())):
        for k in samples:  # in turns, so that a busy moment of the machine hits both
            if turn < rounds[k]:
                samples[k].append(one_round(k, case))
    with capsys.disabled():
        print()
        for k in samples:
            print(figures(k, case, samples[k]))
            record(str(case), k, *(round(f(samples[k])) for f in (statistics.median, min, max)), len(samples[k]))
    if kind == REDIS:
        return
    ours = samples[HOLDFAST]
    until_next_ping_ms = case.down_after_ms / 10 if case.fault == "stop" else 0
    if ASKED_ROUNDS:
        time_limit(max(ours) <= GOAL_MAX_MS + until_next_ping_ms)
        time_limit(case.fast or statistics.median(ours) <= GOAL_MEDIAN_MS + until_next_ping_ms)
    else:
        time_limit(statistics.median(ours) <= GOAL_MAX_MS)  # of a few rounds one may have met a busy machine
    if REDIS in samples:
        time_limit(statistics.median(ours) < statistics.median(samples[REDIS]))
