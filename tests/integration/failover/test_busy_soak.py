"""Heavy but legitimate work on a saturated machine causes no failover. `-s` prints the shortest down-after that held.

The recommended deployment and a plain one with the isolation guard run side by side. An additional sentinel monitors each
primary with several shorter timeouts, under an ACL that lets it change nothing. A timeout holds if that sentinel never
reports +sdown, which is stricter than a failover, for which a quorum must agree.

HOLDFAST_SOAK_SECONDS     The duration. Without it the test is skipped, because it would starve the tests beside it.
HOLDFAST_SOAK_DOWN_AFTER  down-after-milliseconds of the groups (1000).
HOLDFAST_SOAK_SATURATED   Set it if the machine is saturated already. The test then aims at a third of a core.
"""

import collections
import contextlib
import itertools
import os
import pathlib
import random
import shutil
import sys
import time
from collections.abc import Callable, Iterable

import pytest

import hosts
from harness import Process, Workspace, poll
from proxies import PlainClient
from shipped_group import CountingWriter, ShippedGroup

pytestmark = [pytest.mark.ours, pytest.mark.long]
SECONDS = int(os.environ.get("HOLDFAST_SOAK_SECONDS", "0"))
DOWN_AFTER_MS = int(os.environ.get("HOLDFAST_SOAK_DOWN_AFTER", "1000"))
SATURATED = bool(os.environ.get("HOLDFAST_SOAK_SATURATED"))
OBSERVED_MS = (200, 300, 500, 750)
ELEMENTS = 300_000
LONGEST_REST = 15  # seconds

OBSERVER = "user observer on >observer allchannels +ping +info +role +subscribe +client|setname +slaveof|pulse\n"
SPIN = """local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
local deadline = now() + ARGV[1]
while now() < deadline do for i = 1, 10000 do end end
return redis.call('INCR', KEYS[1])"""


class Soaked:
    """One group with its writer, its observer and the kinds of work that it must survive."""

    def __init__(self, ends: contextlib.ExitStack, name: str) -> None:
        self.name, self.random, self.scripts = name, random.Random(name), 0
        self.space = ends.enter_context(Workspace())
        guard = f"isolated-primary-timeout {DOWN_AFTER_MS}\n" if name == "plain" else ""
        self.group = ShippedGroup(self.space, ends, name == "recommended", OBSERVER + guard,
                                  f"sentinel down-after-milliseconds g {DOWN_AFTER_MS}\n")
        self.primary = poll(self.group.primary, 60, "all agree on a primary")
        self.switches_at_start = self.switches()
        self.client = ends.enter_context(self.group.proxy_client())
        self.problems: list[str] = []
        for start in range(0, ELEMENTS, 1000):
            self.run("MSET", *(word for i in range(start, start + 1000) for word in (f"key:{i}", i)))
            self.run("SADD", "large", *(f"member:{i}" for i in range(start, start + 1000)))
        with self.group.client_host:
            self.observer = self.space.sentinel("observer", "".join(
                f"sentinel monitor after{ms} {self.primary.host.address} 6379 99\nsentinel down-after-milliseconds after{ms} {ms}\n"
                f"sentinel auth-user after{ms} observer\nsentinel auth-pass after{ms} observer\n" for ms in OBSERVED_MS))
        for ms in OBSERVED_MS:
            self.observer.wait_log(rf"\+slave .* @ after{ms} ")
        self.downs: dict[int, collections.Counter[str]] = {ms: collections.Counter() for ms in OBSERVED_MS}
        self.pauses: dict[str, float] = {}
        self.writer = CountingWriter(self.group.proxy_client(), interval=0.05)
        ends.callback(self.writer.stop)

    def switches(self) -> int:
        return max(sentinel.process.log().count("+switch-master") for sentinel in self.group.sentinels)

    def run(self, *words: object) -> object:
        reply = self.client(*words)
        if isinstance(reply, PlainClient.ReplyError):
            self.problems.append(f"{time.strftime('%X')}: {words[0]}: {reply}")
        return reply

    def keys(self) -> None:
        self.client.send(*["KEYS *999"] * 20)
        assert [len(self.client.read()) for _ in range(20)] == [ELEMENTS // 1000] * 20

    def slow_script(self) -> None:
        reply = self.run("EVAL", SPIN, 1, "scripts", self.random.uniform(1.2, 3))
        if isinstance(reply, int):
            self.scripts += 1
            assert reply == self.scripts

    def large_deletion(self) -> None:
        self.run("COPY large doomed")
        self.run("DEL doomed")

    def save(self) -> None:
        with self.primary.client(60) as client:
            def idle() -> bool:
                info = client.info("persistence")
                return not (info["rdb_bgsave_in_progress"] or info["aof_rewrite_in_progress"])

            poll(idle, 300, "no save is running", 0.5)
            poll(self.random.choice([client.bgsave, client.bgrewriteaof]), 300, "a save starts", 0.5)
            poll(idle, 300, "the save ends", 0.5)

    def full_sync(self) -> None:
        before = self.full_syncs()
        replica = self.random.choice([node for node in self.group.nodes if node is not self.primary])
        conf = (replica.folder / f"{replica.name}.conf").read_text()
        replica.process.kill()
        shutil.rmtree(replica.folder)
        replica.start(conf, wait=False)
        poll(lambda: self.full_syncs() > before and not self.group.trouble(), 300, "the emptied replica is in sync", 0.5)

    def full_syncs(self) -> int:
        with self.primary.client(60) as client:
            return client.info("stats")["sync_full"]

    def fsync_spike(self) -> None:
        self.primary.disk(f"sync,syncdir delay * us={self.random.randrange(300_000, 1_000_000)}")
        time.sleep(1.2)  # the length of the spike
        self.primary.disk()

    def save_on_slow_disk(self) -> None:
        self.primary.disk("sync,syncdir delay * us=150000")  # too little for a handover
        self.save()
        self.primary.disk()

    def note_effects(self, during: str) -> None:
        self.writer.wait_writes(1)
        pause, self.writer.longest_pause = self.writer.longest_pause, 0
        self.pauses[during] = max(self.pauses.get(during, 0), round(pause, 2))
        log = self.observer.log()
        for ms, downs in self.downs.items():
            if new := log.count(f"+sdown master after{ms} ") - downs.total():
                downs[during] += new

    def report(self) -> None:
        held = list(itertools.takewhile(lambda ms: not self.downs[ms], reversed(OBSERVED_MS)))
        print(f"\n{self.name}: {self.switches() - self.switches_at_start} failovers at {DOWN_AFTER_MS} ms, {self.writer.count} writes, "
              f"errors {(self.problems + self.writer.problems)[:5]}")
        print(f"  longest pauses in seconds: {self.pauses}")
        for ms, downs in self.downs.items():
            print(f"  +sdown at {ms} ms: {dict(downs) or 'never'}")
        print(f"  shortest observed down-after that held: {min(held, default='none')}")

    def check(self) -> None:
        self.writer.stop()
        assert not self.problems + self.writer.problems
        for node in self.group.nodes:
            with node.client() as client:
                poll(lambda client=client: client.get("counter") == str(self.writer.count), 60, f"{node} has every write")


WORK: list[Callable[[Soaked], None]] = [
    Soaked.keys, Soaked.slow_script, Soaked.large_deletion, Soaked.save, Soaked.full_sync, Soaked.fsync_spike,
    Soaked.save_on_slow_disk]


def cpu_seconds(processes: Iterable[Process]) -> float:
    """Returns the CPU time of this test, of its children that have ended, and of these processes."""
    stats = [pathlib.Path(f"/proc/{each.pid}/stat").read_text().rpartition(")")[2].split() for each in processes if each.running()]
    return sum(os.times()[:4]) + sum(int(stat[11]) + int(stat[12]) for stat in stats) / os.sysconf("SC_CLK_TCK")


def saturate(space: Workspace, ends: contextlib.ExitStack) -> None:
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100000))"
    for i in range(2 * len(os.sched_getaffinity(0))):
        ends.callback(space.run(f"spinner{i}", [sys.executable, "-c", spin]).kill)


def test_heavy_work_causes_no_failover(space: Workspace) -> None:
    if reason := hosts.available() if SECONDS else "HOLDFAST_SOAK_SECONDS is not set":
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        groups = [Soaked(ends, name) for name in ("recommended", "plain")]
        for group in groups:
            ends.callback(group.report)
        if not SATURATED:
            saturate(space, ends)

        def used() -> float:
            return cpu_seconds(process for group in groups for process in group.space.processes)

        start, used_before, rounds = time.monotonic(), used(), 0
        while time.monotonic() < start + SECONDS:
            for work, group in itertools.product(WORK, groups):
                work(group)
                if SATURATED:
                    time.sleep(min(LONGEST_REST, max(0, start + 3 * (used() - used_before) - time.monotonic())))
                for each in groups:
                    each.note_effects(work.__name__ if each is group else "idle")
                    assert each.switches() == each.switches_at_start, f"{each.name} failed over during {work.__name__} of {group.name}"
            rounds += 1
        elapsed = time.monotonic() - start
        print(f"\n{rounds} rounds in {elapsed:.0f} s, with {(used() - used_before) / elapsed:.2f} cores")
        for group in groups:
            group.check()
