"""The cost of persistence in short: a snapshot under writes, the restart from it, and writes with the AOF."""

import functools
import time

import machine
import syncing
from aof_works import NO_REWRITE, SLOW_DISK
from bench import Bench, wait_until
from clients import load, load_anew, pinging
from loading import LOADED
from saving import SHARED_CORES, copied_by_child, peak_of
from servers import Failure, Server
from stalls import FILL, WRITE
from works import SET

SNAPSHOT_KEYS, AOF_KEYS = 2_000_000, 100_000
BGSAVE, RESTART = "BGSAVE under writes", "RDB file at startup"
AOF_WORKS = {
    "`appendfsync everysec`": {"appendfsync": "everysec"},
    "`appendfsync always`": {"appendfsync": "always"},
    "`always`, 1 ms more per fsync": {"appendfsync": "always", "environment": SLOW_DISK},
}


def snapshot(bench: Bench) -> None:
    keys = bench.size(SNAPSHOT_KEYS, SNAPSHOT_KEYS // 2, 2_000)
    for make in bench.in_turn(floor=False):
        with bench.attempt(BGSAVE, make), Server(make, **SHARED_CORES) as server:
            load(server, FILL, requests=keys, pipeline=32)
            with syncing.Writing(server, keys, WRITE):
                figures = save(bench, server)
            bench.record(BGSAVE, make, **figures)
            server.pause()
            files = {"dir": server.folder.name, "dbfilename": "dump.rdb"}
            with bench.attempt(RESTART, make), Server(make, patience=60, **files, **SHARED_CORES) as restarted:
                found = LOADED.search(restarted.log_text())
                if not found or restarted.call("DBSIZE") != keys:
                    raise Failure(f"{make.name} did not load its snapshot:\n{restarted.log_text()[-2000:]}")
                bench.record(RESTART, make, 0, load_seconds=float(found[1]))


def save(bench: Bench, server: Server) -> dict[str, float]:
    """Runs BGSAVE while the caller keeps writing, and returns the noise and the metrics for Bench.record."""
    time.sleep(bench.size(0.5, 0.5, 0))
    before = machine.resident_bytes(server.pid)
    with peak_of(server) as peak, pinging(server) as stalls:
        time.sleep(bench.size(0.1, 0.1, 0))  # until the first ping
        begin = time.monotonic()
        server.call("BGSAVE")
        wait_until(lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0", "the snapshot is saved")
        seconds = time.monotonic() - begin
    if server.info("persistence")["rdb_last_bgsave_status"] != "ok":
        raise Failure(f"{server.make.name} did not save:\n{server.log_text()[-2000:]}")
    extra = peak[0] - before + copied_by_child(server)
    return {"noise": stalls["noise"], "extra_mb": extra / 2**20, "max_ms": stalls["longest_ms"], "save_seconds": seconds}


def durability(bench: Bench) -> None:
    keys = min(AOF_KEYS, bench.keys())

    def fill(server: Server) -> None:
        load(server, "SET key:{seq} {value}", requests=keys, pipeline=32)

    def measure(work: str, server: Server, piece: int) -> None:
        """An undivided turn is long enough to include an fsync of `everysec`."""
        length = bench.length(1.1 / bench.split, 50)
        bench.record_load(work, server, piece, load_anew(server, SET.command, keys=keys, connections=50, **length))

    for work, options in AOF_WORKS.items():
        with bench.paused_servers(fill, appendonly="yes", **options, **NO_REWRITE) as servers:
            bench.take_turns(work, servers, functools.partial(measure, work), pieces=bench.split)
