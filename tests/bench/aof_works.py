"""What the append-only file costs: every fsync takes 1 ms longer, for each make by the same shim (slow_fsync.cc)."""

import functools

import machine
from clients import load, redis_benchmark
from saving import ON_BOTH_CORES, SHARED_CORES
from servers import BIN, FLOOR, Server

WRITES = "`always`, 50 clients writing"
WRITES_SHARED = f"{WRITES}, {ON_BOTH_CORES}"
WRITES_JOURNALED = f"{WRITES}, on an ext4 with a journal"
WRITES_DISTANT = f"{WRITES} from 100 µs away"
WRITES_BENCHMARK = f"{WRITES}, redis-benchmark"
WRITES_FAST = f"{WRITES}, fsync as it is"
READS = "`always`, GETs of 160 clients beside 40 writing"
EVERYSEC = "SET, 50 clients, `everysec`"

SET, GET = "SET key:{key} {value}", "GET key:{key}"
SLOW_DISK = {"LD_PRELOAD": str(BIN / "libbench_slow_fsync.so"), "BENCH_FSYNC_DELAY_US": "1000"}
NO_REWRITE = {"auto_aof_rewrite_percentage": "0"}  # else it starts when the preloaded file reaches 64 MB, beside the load
KEPT = ("p50_us", "p99_us", "p999_us", "max_us", "server_busy", "load_busy")


def aof(bench):
    always(bench, WRITES, more=(from_afar, by_redis_benchmark, reads_beside_writes))
    always(bench, WRITES_SHARED, **SHARED_CORES)
    with machine.journaled_disk() as folder:
        if folder is None:
            bench.note(f"not measured: {WRITES_JOURNALED} (mounting needs root)")
        else:
            always(bench, WRITES_JOURNALED, folder=folder)
    benchmark = functools.partial(by_redis_benchmark, work=f"{WRITES_FAST}, redis-benchmark")
    always(bench, WRITES_FAST, more=(benchmark,), environment=None)
    everysec(bench)


def always(bench, writes, more=(), environment=SLOW_DISK, **place):
    """50 clients writing, and then `more` loads on the same servers."""
    timing = {"seconds": bench.size(2, 1, 0.3), "warmup": bench.size(0.4, 0.3, 0.1), "keys": bench.keys()}

    def turn(server, piece):
        record(bench, writes, server, piece, load(server, SET, connections=50, seed=piece + 1, **timing))
        for measure in more:
            measure(bench, server, piece, timing)

    def fill(server):
        if server.make.name != FLOOR:
            load(server, "SET key:{seq} {value}", requests=bench.keys(), pipeline=32, connections=200)

    options = {"environment": environment, "appendonly": "yes", "appendfsync": "always", **place, **NO_REWRITE}
    with bench.paused_servers(fill, floor=True, **options) as servers:
        bench.take_turns(writes, servers, turn)


def from_afar(bench, server, piece, timing):
    """Each client's next request comes 100 µs after its reply, as over a network, not at once."""
    figures = load(server, SET, connections=50, think_us=100, seed=piece + 1, **timing)
    record(bench, WRITES_DISTANT, server, piece, figures)


def by_redis_benchmark(bench, server, piece, timing, work=WRITES_BENCHMARK):
    if server.make.name == FLOOR:  # it knows no CONFIG GET, with which redis-benchmark begins
        return
    figures = redis_benchmark(server, "set", connections=50, requests=bench.size(40_000, 20_000, 3_000), keys=timing["keys"])
    record(bench, work, server, piece, figures, ("p50_us", "p99_us"))


def reads_beside_writes(bench, server, piece, timing):
    """One load for both: two processes would take turns on their core at each reply, and limit the server that answers
    soonest."""
    if server.make.name == FLOOR:
        return
    figures = load(server, GET, SET, connections="160,40", seed=piece + 1, **timing)
    reading, writing = ({**figures, **group} for group in figures["groups"])
    record(bench, READS, server, piece, reading)
    record(bench, READS.replace("GETs of 160 clients beside 40 writing", "SETs of those 40"), server, piece, writing)


def record(bench, work, server, piece, figures, names=KEPT):
    kept = {name: figures[name] for name in names}
    bench.record(work, server.make, figures["noise"], piece, per_second=figures["requests_per_second"], **kept)


def everysec(bench):
    """Both servers of a make hold the same data. Two seconds of the same server differ by a tenth, so a sample is the
    ratio of two sums, over short turns of both."""
    timing = {"seconds": bench.size(0.6, 0.5, 0.2), "warmup": bench.size(0.15, 0.1, 0.05), "keys": bench.keys()}
    for make in bench.in_turn(floor=False):
        logging = {"appendonly": "yes", "appendfsync": "everysec", **NO_REWRITE}
        with Server(make) as off, Server(make, **logging) as on:
            for server in (off, on):
                load(server, "SET key:{seq} {value}", requests=bench.keys(), pipeline=32)
                server.pause()
            for piece in range(bench.size(12, 3, 1)):
                done, noise = {off: 0, on: 0}, 0
                for turn in range(bench.size(6, 4, 2)):
                    for server in (off, on) if turn % 2 else (on, off):
                        server.resume()
                        figures = load(server, SET, connections=50, seed=turn + 1, **timing)
                        server.pause()
                        done[server] += figures["requests_per_second"]
                        noise = max(noise, figures["noise"])
                bench.record(EVERYSEC, make, noise, piece, of_file_off=done[on] / done[off])
