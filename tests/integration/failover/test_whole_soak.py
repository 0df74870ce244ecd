"""One long-lived deployment of support/whole_group.py goes through all events with no violation and no leak. `-s` prints the figures.

A restart hides a leak, so the run has two phases. The first repeats all events, and shows the growth of the proxies, which never
restart, and of the state that outlives a process. The second repeats only the events that restart nothing, and the crash of the
third machine. The other two machines keep their processes throughout that phase.

HOLDFAST_WHOLE_SECONDS  The duration for each deployment. Without it the test is skipped. Every event runs, even if that takes longer.
HOLDFAST_EVENT_SEED     The seed for the order of the events and their choices.
HOLDFAST_DOWN_AFTER     down-after-milliseconds (1000). The faults last longer in proportion.
"""

import contextlib
import os
import pathlib
import random
import re
import statistics
import time
import traceback
from collections.abc import Iterator

import pytest

import hosts
from deployments import Setup
from event_run import explain, happen
from fault_group import DOWN_AFTER_MS
from faults import start_all
from harness import Workspace, poll
from ledger import Ledger
from operational_events import EVENTS
from whole_group import FILLER_VALUE, WHOLE

pytestmark = pytest.mark.ours
SECONDS = float(os.environ.get("HOLDFAST_WHOLE_SECONDS", "0"))
SEED = int(os.environ.get("HOLDFAST_EVENT_SEED", "1"))
FIRST_PHASE = 0.6  # of the duration
SECOND_PHASE_EVENTS = re.compile("pause_|cut_|join_halves_|slow_syncs_|full_disk_|fail_over_on_command|restore_online|switch_the_aof_"
                                 "|kill_the_third_machine")
TOLERANCES = {"files": 2, "resident KB": 2048, "allocated KB": 512}
SHIM_TABLE_KB = 1536

Usage = dict[tuple[str, str], int]  # by process and by key of TOLERANCES


def resident_kb(smaps: str) -> int:
    """Returns a process's anonymous memory, without the table that tests/support/disk_shim maps for some threads and never frees.

    The kernel merges those tables with their neighbors, but not with the heap or with a node's own mappings, which have the flag `nr`."""
    mappings = re.findall(r"(?ms)^([0-9a-f]+-[^\n]*).*?^Anonymous: *(\d+).*?^VmFlags:([^\n]*)", smaps)
    return sum(int(size) if "[heap]" in title or "nr" in flags.split() else int(size) % SHIM_TABLE_KB for title, size, flags in mappings)


def growth(samples: list[Usage]) -> Iterator[str]:
    """Prints the figures, and reports each that stays above its earlier level throughout the last quarter of the samples.

    A primary's connections and the buffers of a recent event come and go, but a leak also raises the minimum."""
    for process, measure in samples[0]:
        values = [sample[process, measure] for sample in samples]
        quarters = [values[len(values) * i // 4:len(values) * (i + 1) // 4] for i in range(4)]
        minimums, medians = list(map(min, quarters)), list(map(statistics.median_high, quarters))
        print(f"  {process:10} {measure:13} by quarter: minimum {minimums}, median {medians}; peak {max(values)}")
        if minimums[3] > max(medians[:2]) + TOLERANCES[measure]:
            yield f"The {measure} of {process} grew from {max(medians[:2])} to at least {minimums[3]}."


class Soak:
    def __init__(self, space: Workspace, ends: contextlib.ExitStack, setup: Setup) -> None:
        self.group = setup.deploy(space, ends)
        self.ledger = Ledger(self.group)
        ends.callback(self.ledger.stop)
        self.random = random.Random(f"{SEED} {setup}")
        self.past: list[str] = []
        self.violations: list[str] = []

    def run(self, names: list[str], until: float) -> list[Usage]:
        """Runs each event at least once, and returns the usage after each."""
        samples: list[Usage] = []
        while True:
            for name in self.random.sample(names, len(names)):
                if len(samples) >= len(names) and time.monotonic() > until:
                    return samples
                self.run_event(name, self.random.randrange(10_000))
                samples.append(poll(self.usage, 60, "all processes report their usage"))
                print("  usage:", *samples[-1].values(), flush=True)

    def run_event(self, name: str, seed: int) -> None:
        self.past.append(f"{name}:{seed}")
        try:
            happen(self.group, self.ledger, name, seed)
        except Exception as error:  # The test will fail, but the rest of a long run can still find other faults.
            self.violations.append(explain(self.group, self.past, error))
            print(self.violations[-1], traceback.format_exc(), sep="\n", flush=True)
            self.recover()

    def recover(self) -> None:
        """Undoes the faults of an event that has failed, and continues with the data that is there."""
        group = self.group
        while group.guests:
            if process := group.guests.pop().process:
                process.kill()
        group.heal()
        group.dns_is_current = True
        group.publish(group.members)
        for member in group.members:
            member.disk()
            member.process.resume()
        start_all(group)
        group.set_timeout(DOWN_AFTER_MS)
        group.wait_whole(150)
        self.ledger.start_over()

    def usage(self) -> Usage:
        self.group.fill()  # The event may have emptied the cache.
        self.group.wait_replicated()
        usage = {}
        for process in (one.process for one in self.group.members + self.group.proxies):
            directory = pathlib.Path(f"/proc/{process.pid}")
            # Some threads have their own descriptor table.
            usage[process.name, "files"] = len({(path.name, os.readlink(path)) for path in directory.glob("task/*/fd/*")})
            usage[process.name, "resident KB"] = resident_kb((directory / "smaps").read_text())
        for node in self.group.nodes:
            # In a full cache, a leak would displace keys and leave the total unchanged.
            info = node.info("default")
            fillers = int(re.search(r"expires=(\d+)", info.get("db0", "expires=0"))[1])
            usage[node.name, "allocated KB"] = (int(info["used_memory"]) - fillers * len(FILLER_VALUE)) // 1024
        return usage

    def survivors(self) -> list[int]:
        return [member.process.pid for machine in self.group.machines[:2] for member in machine.members]


@pytest.mark.long
@pytest.mark.parametrize("setup", WHOLE.values(), ids=str)
def test_all_events_cause_no_violation_and_no_growth(space: Workspace, setup: Setup) -> None:
    if reason := hosts.available() if SECONDS else "HOLDFAST_WHOLE_SECONDS is not set":
        pytest.skip(reason)
    names = [name for name, event in EVENTS.items() if event.applies_to(setup)]
    with contextlib.ExitStack() as ends:
        soak = Soak(space, ends, setup)
        start = time.monotonic()
        first = soak.run(names, start + FIRST_PHASE * SECONDS)
        survivors = soak.survivors()
        second = soak.run(list(filter(SECOND_PHASE_EVENTS.match, names)), start + SECONDS)
        ledger, leaks = soak.ledger, []
        print(f"{setup}, down after {DOWN_AFTER_MS} ms: {time.monotonic() - start:.0f} s, {len(soak.past)} events of {len(names)} kinds,"
              f" {len(soak.violations)} violations, {ledger.acknowledged} acknowledged writes, {ledger.lost} lost as allowed,"
              f" {ledger.disturbed} errors and disconnections")
        for title, samples in (("all kinds", first), ("the kinds that restart only the third machine", second)):
            print(f"{len(samples)} events of {title}:")
            leaks += growth(samples)
        assert not soak.violations + leaks, "\n".join(soak.violations + leaks)
        assert soak.survivors() == survivors, "a restart in the second phase may have hidden a leak"


def test_a_slow_leak_counts_as_growth_but_a_peak_does_not() -> None:
    samples = [{("leaking", "files"): 20 + i // 10, ("busy", "files"): 20 + i % 2 * i} for i in range(100)]
    assert list(growth(samples)) == ["The files of leaking grew from 23 to at least 27."]
