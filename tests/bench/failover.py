"""The total time without writes when a primary is killed, falls silent, has a hung disk or runs a slow script, with each make's own sentinels.

The groups for two faults start together, because that is mostly waiting. Their primaries then fail one after the other.
"""

import concurrent.futures
import contextlib
import itertools
import random
import select
import time
from collections.abc import Callable
from typing import Any

import machine
from bench import Bench
from recommended import RecommendedGroup
from replicated import NAME, ReplicatedGroup
from servers import OTHER, Connection, Failure, Make, ReplyError, Server
from sick_disk import SYNCS

DOWN_AFTER_MS = 1000
PATIENCE = 60
KILLED, SILENT = "Primary killed", "Primary silent"
SCRIPT_SECONDS = 3
HUNG_DISK, SLOW_SCRIPT = "Disk hung", f"Script of {SCRIPT_SECONDS} s"
# The peers' TIME does not advance in a script until it has run for 5 s. Redis 7.0 has no os.clock(), but there TIME does advance.
SCRIPT = """
local found, now = pcall(function() return os.clock end)
if not found then now = function() local time = redis.call('time') return time[1] + time[2] / 1e6 end end
local start = now()
while now() < start + ARGV[1] do end
"""
# What follows the fault in the name of a work.
MODES = PLAIN, STRICT, RECOMMENDED = "", ", strict", ", recommended"


def failover(bench: Bench) -> None:
    measure_faults(bench, KILLED, SILENT)
    measure_faults(bench, HUNG_DISK, SLOW_SCRIPT)


def start_group(bench: Bench, stack: contextlib.ExitStack, make: Make, mode: str, **options: Any) -> ReplicatedGroup:
    if mode == RECOMMENDED:
        return RecommendedGroup(stack, make, **options)
    return ReplicatedGroup(stack, make, 2, mode == STRICT, **options)


def measure_faults(bench: Bench, *faults: str) -> None:
    with contextlib.ExitStack() as stack:
        started = []
        for fault, make in itertools.product(faults, bench.in_turn(floor=False)):
            for mode in MODES if make.is_holdfast else (PLAIN,):
                with bench.attempt(fault + mode, make):
                    ends = stack.enter_context(contextlib.ExitStack())
                    place = {"cores": machine.BOTH_CORES, "other_cores": machine.BOTH_CORES, "durable": fault == HUNG_DISK}
                    started.append((fault, mode, start_group(bench, ends, make, mode, **place)))
        watched = []
        for fault, mode, group in started:
            with bench.attempt(fault + mode, group.make):
                group.start_sentinels(DOWN_AFTER_MS)
                watched.append((fault, mode, group))
        ready = []
        for fault, mode, group in watched:
            with bench.attempt(fault + mode, group.make):
                group.wait_until_settled()
                ready.append((fault, mode, group, group.start_archiver_and_proxy() if isinstance(group, RecommendedGroup) else None))
        # A smoke run measures nothing, so its faults may overlap.
        with concurrent.futures.ThreadPoolExecutor(bench.size(1, 1, 10)) as pool:
            list(pool.map(lambda case: measure(bench, *case), ready))


def detects_hung_disks(sentinel: Server) -> bool:
    """A Holdfast sentinel that does not know this setting would wait forever, because the primary still replies to PING."""
    with contextlib.suppress(ReplyError):
        return sentinel.call("SENTINEL", "SET", NAME, "sick-timeout", "default") == "OK"
    return False


def measure(bench: Bench, fault: str, mode: str, group: ReplicatedGroup, proxy: Server | None) -> None:
    with bench.attempt(fault + mode, group.make), group.stack as stack:
        if fault == HUNG_DISK and group.make.name == OTHER and not detects_hung_disks(group.sentinels[0]):
            bench.note("The other build does not detect a hung disk, so that fault was left out for it.")
            return
        # The fault must not be in step with the sentinels' timers.
        time.sleep(random.uniform(0, bench.size(1, 1, 0)))
        group.wait_until_settled()
        with Connection(group.primary.port) as connection:
            connection.call("SET", "before", "the fault")
            if connection.call("WAIT", 2, PATIENCE * 1000) != 2:
                raise Failure("the replicas did not acknowledge a write")
        write = through_proxy(stack, proxy) if proxy else through_sentinels(stack, group, fault)
        other = stack.enter_context(Connection((proxy or group.primary).port, PATIENCE))
        other.call("PING")
        begin = time.monotonic()
        if fault == KILLED:
            group.primary.kill()
        elif fault == SILENT:
            group.primary.pause()
        elif fault == HUNG_DISK:
            group.disks[group.primary].hang(SYNCS)
        else:
            other.send("EVAL", SCRIPT, 0, bench.size(SCRIPT_SECONDS, SCRIPT_SECONDS, 0.05))
        time.sleep(0.01)  # A signal takes a moment to stop all threads, and the write must not overtake the fault.
        connection = write()
        seconds = time.monotonic() - begin
        if connection.call("GET", "before") != "the fault":
            raise Failure("the new primary lacks a replicated write")
        replaced = any(sentinel.primary_port() != group.primary.port for sentinel in group.sentinels)
        bench.record(fault + mode, group.make, 0, outage_ms=1000 * seconds, **({"failovers": replaced} if fault == SLOW_SCRIPT else {}))


def through_proxy(stack: contextlib.ExitStack, proxy: Server) -> Callable[[], Connection]:
    """Returns a function that writes on a connection that is already open, and returns that connection."""
    connection = stack.enter_context(Connection(proxy.port, PATIENCE))
    connection.call("SET", "probe", "before")

    def write() -> Connection:
        connection.call("SET", "probe", "after")
        return connection

    return write


def through_sentinels(stack: contextlib.ExitStack, group: ReplicatedGroup, fault: str) -> Callable[[], Connection]:
    """Returns a function that asks the sentinels in turn until a primary accepts a write, and returns the connection to it."""
    sentinels = [stack.enter_context(Connection(sentinel.port)) for sentinel in group.sentinels]
    old = stack.enter_context(Connection(group.primary.port, PATIENCE))

    def write() -> Connection:
        if fault in (HUNG_DISK, SLOW_SCRIPT):
            old.send("SET", "probe", "after")
        deadline = time.monotonic() + PATIENCE
        for sentinel in itertools.cycle(sentinels):
            port = int(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1])
            if port != group.primary.port:
                with contextlib.suppress(ReplyError, ConnectionError), contextlib.ExitStack() as attempt:
                    connection = attempt.enter_context(Connection(port, PATIENCE))
                    connection.call("SET", "probe", "after")
                    stack.push(attempt.pop_all())
                    return connection
            elif fault == SLOW_SCRIPT and select.select([old.socket], [], [], 0)[0]:
                with contextlib.suppress(ReplyError, ConnectionError):
                    old.read()
                    return old
            if time.monotonic() > deadline:
                break
            time.sleep(0.002)
        raise Failure(f"no write was accepted within {PATIENCE} s of the fault")

    return write
