"""What continuous backup costs and loses. The primary has one core, and everything else shares the other with the load."""

import concurrent.futures
import contextlib
import os
import pathlib
import time
import types
from collections.abc import Iterator

import machine
from archive import Archiver, next_second
from bench import MILLION, Bench, wait_until
from clients import load
from figures import METRICS, Figures
from harness import Workspace
from replicated import NODE_OPTIONS
from s3_server import S3Server
from servers import OURS, Failure, Make, Server

GROUP = "archive"
WRITE_RATE = 50_000
STORES = DIRECTORY, BUCKET = "directory", "S3 bucket"
REPLICAS = {"replica without persistence": {}, "replica with an AOF": {"appendonly": "yes"}}
ARCHIVER, INTO_NODE, INTO_FILE = "archiver", "restore into a node", "restore into an RDB file"
LOSS = "most writes that only the hosts have"
# Work, metric and the goal's upper bound.
BOUNDS = [(LOSS, "work_seconds", 15), (ARCHIVER, "peak_mb", 64), (INTO_NODE, "work_seconds", 30), (INTO_FILE, "work_seconds", 30)]


def title(store: str, work: str) -> str:
    return f"{store}: {work}"


def cpu_seconds_with_children(pid: int) -> float:
    """Includes each rclone that has ended."""
    children = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
    return machine.cpu_seconds(pid) + sum(map(int, children)) / os.sysconf("SC_CLK_TCK")


def measure_archiving(bench: Bench, store: str, primary: Server, replicas: dict[str, Server], archiver: Archiver) -> None:
    """The writes are as many as an hour has at 1,000 per second. A loss of all hosts costs most just before an upload ends."""
    writes = bench.size(3_600_000, 1_200_000, 5_000)
    pids = {ARCHIVER: archiver.process.pid} | {name: replica.pid for name, replica in replicas.items()}
    before, stored, loss = {name: cpu_seconds_with_children(pid) for name, pid in pids.items()}, time.time(), 0.0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writing = pool.submit(load, primary, "SET key:{key} {value}", keys=bench.keys(), requests=writes, rate=WRITE_RATE, pipeline=4)
        while True:
            newest = archiver.metric("newest_timestamp_seconds")
            loss, stored = max(loss, time.time() - stored), max(stored, newest)
            if not concurrent.futures.wait([writing], 0.25).not_done:
                break
    rate = writing.result()["requests_per_second"]
    if rate < 0.95 * WRITE_RATE:
        bench.note(f"The load did not sustain {WRITE_RATE:,} writes per second in round {bench.round + 1}.")
    for name, pid in pids.items():
        memory = {"peak_mb": archiver.peak_memory() / MILLION} if name == ARCHIVER else {}
        bench.record(title(store, name), primary.make, 0, cpu_us=(cpu_seconds_with_children(pid) - before[name]) / writes * 1e6, **memory)
    bench.record(title(store, LOSS), primary.make, 0, work_seconds=loss, writes_per_second=rate)


def measure_restores(bench: Bench, store: str, make: Make, archiver: Archiver, digest: str) -> None:
    with Server(make, cores=machine.BOTH_CORES, enable_debug_command="yes") as target:
        cores = os.sched_getaffinity(0)
        os.sched_setaffinity(0, machine.BOTH_CORES)
        try:
            for work, where in ((INTO_NODE, ["--into", f"127.0.0.1:{target.port}"]), (INTO_FILE, ["--output", "restored.rdb"])):
                begin = time.monotonic()
                archiver.backup("restore", "--at", "latest", "--yes", *where)
                bench.record(title(store, work), make, 0, work_seconds=time.monotonic() - begin)
        finally:
            os.sched_setaffinity(0, cores)
        if target.call("DEBUG", "DIGEST") != digest:
            raise Failure("the restored data differs from the primary's")


def measure(bench: Bench, store: str, make: Make) -> None:
    with Workspace() as space:
        with contextlib.ExitStack() as stack:
            primary = stack.enter_context(Server(make, enable_debug_command="yes", repl_backlog_size="64mb", **NODE_OPTIONS))
            bench.fill(primary)
            following = {"cores": (machine.LOAD_CORE,), "replicaof": f"127.0.0.1 {primary.port}"}
            replicas = {name: stack.enter_context(Server(make, **following, **options)) for name, options in REPLICAS.items()}
            source = types.SimpleNamespace(endpoints=[("127.0.0.1", primary.port)])
            archiver = Archiver(space, nodes=[source], s3=S3Server(space) if store == BUCKET else None).start()
            for replica in replicas.values():
                wait_until(lambda: replica.info("replication")["master_link_status"] == "up", "the replica is in sync")
            archiver.wait_archived(1)
            measure_archiving(bench, store, primary, replicas, archiver)
            digest = primary.call("DEBUG", "DIGEST")
            archiver.finish(next_second())
        measure_restores(bench, store, make, archiver, digest)


def archive_costs(bench: Bench) -> None:
    for make in (make for make in bench.makes if make.name == OURS):
        for store in STORES:
            with bench.attempt(f"archiving to a {store}", make):
                measure(bench, store, make)


def goals(figures: Figures) -> Iterator[tuple[str, str, bool]]:
    for store in STORES:
        for work, name, bound in BOUNDS:
            if spread := figures.spread(title(store, work), OURS, name):
                yield f"{title(store, work)}: {METRICS[name].name} at most {bound} {METRICS[name].unit}", spread.brief(), spread.median <= bound
        for replica in REPLICAS:
            if ratio := figures.ratio(title(store, ARCHIVER), OURS, OURS, "cpu_us", title(store, replica)):
                yield f"{title(store, ARCHIVER)}: CPU time at most 0.25 of that of a {replica}", ratio.brief(), ratio.median <= 0.25
