"""What a background save costs the clients that go on writing: stalls, throughput, memory, and how long it takes."""

import contextlib
import dataclasses
import pathlib
import threading
import time

import machine
from clients import load, load_anew, pinging
from servers import Failure, Server

KEYS = "BGSAVE of {millions:g}M keys of 16 + 100 B under random writes"
ON_BOTH_CORES = "server and load on both cores"
SHARED_CORES = {"cores": machine.BOTH_CORES, "load_cores": machine.BOTH_CORES}
SHARED = f"{KEYS}, {ON_BOTH_CORES}"
VALUES = "BGSAVE of a sorted set and a hash of {millions:g}M each under random writes"
WRITERS = {"connections": 50}
PATIENCE = 300


@contextlib.contextmanager
def peak_of(server):
    """Yields a list whose only element becomes the most resident memory seen meanwhile."""
    peak, done = [machine.resident_bytes(server.pid)], threading.Event()

    def watch():
        while not done.wait(0.02):
            peak[0] = max(peak[0], machine.resident_bytes(server.pid))

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield peak
    finally:
        done.set()
        watcher.join()


def copied_by_child(server: Server) -> int:
    """The bytes that copy-on-write cost in the last fork, which the resident size of the parent does not show."""
    return 0 if server.make.is_holdfast else int(server.info("persistence")["rdb_last_cow_size"])


@dataclasses.dataclass
class Turn:
    """What clients met in a few seconds of one server: those that write, and one that pings."""

    load: dict
    stalls: dict

    @staticmethod
    def of(server, commands, options, first=()):
        """`first`: a command for the server before anything is written."""
        with pinging(server) as stalls:
            if first:
                server.call(*first)
            figures = load_anew(server, *commands, **WRITERS | options)
        return Turn(figures, stalls)


def per_second(turns):
    return sum(turn.load["requests_per_second"] for turn in turns) / len(turns)


def longest(turns):
    return max(turn.stalls["max_ms"] for turn in turns)


def save_in_turns(server, twin, commands, options):
    """A save of the server, while its twin, with the same data and load and no save, has as many turns: the machine's
    speed drifts, and a longer time has longer pauses of the machine. Returns the turns of both, and how long it took."""
    during, without, took, first = [], [], 0, ("BGSAVE",)
    saves = True
    while saves:
        server.resume()
        begin = time.time()
        during.append(Turn.of(server, commands, options, first))
        saves, first = server.info("persistence")["rdb_bgsave_in_progress"] == "1", ()
        took += (time.time() if saves else saved_at(server)) - begin
        server.pause()
        if took > PATIENCE:
            raise Failure(f"{server.make.name} has not saved in {PATIENCE} s")
        twin.resume()
        without.append(Turn.of(twin, commands, options))
        twin.pause()
    return during, without, took


def saved_at(server):
    """When the file got its name."""
    dump = pathlib.Path(server.folder.name, "dump.rdb")
    if not dump.exists():
        raise Failure(f"{server.make.name} did not save:\n{server.log_text()[-2000:]}")
    return dump.stat().st_ctime


def measure(bench, server, twin, work, commands, **options):
    options["seconds"] = bench.size(2, 1, 0.3)
    twin.pause()
    # One of the others, which take long and differ little.
    for piece in range(bench.size(3, 1, 1) if server.make.is_holdfast else 1):
        server.resume()
        resident_before = server.resident(bench.size(1.5, 1.5, 0.2))
        with peak_of(server) as peak:
            during, without, took = save_in_turns(server, twin, commands, options)
        server.resume()
        if server.info("persistence")["rdb_last_bgsave_status"] != "ok":
            raise Failure(f"{server.make.name} did not save:\n{server.log_text()[-2000:]}")
        extra = peak[0] - resident_before + copied_by_child(server)
        bench.record(
            work, server.make, max(turn.stalls["noise"] for turn in during), piece, stall_ms=longest(during),
            quiet_ms=longest(without), save_seconds=took,
            # The save ended within the last turn.
            of_throughput=per_second(during[:-1] or during) / per_second(without), extra_mb=extra / 2**20,
            extra_bound_mb=max(64, 0.03 * resident_before / 2**20), resident_mb=resident_before / 2**20,
        )  # fmt: skip
        print_stalls("during", during)
        print_stalls("without", without)


def print_stalls(name, turns):
    stolen = sorted((stall["ms"] for turn in turns for stall in turn.stalls["stolen"]), reverse=True)
    worst = sorted((stall for turn in turns for stall in turn.stalls["worst"]), key=lambda stall: -stall["ms"])
    print(f"             longest {name}, ms: {', '.join(map(described, worst[:5]))}"
          f"; the host's {len(stolen)}: {' '.join(f'{ms:.1f}' for ms in stolen[:5])}"
          f"; processors stood still for {sum(turn.stalls['standstill_ms'] for turn in turns):.0f}", flush=True)  # fmt: skip


def described(stall):
    waited = f", waited {stall['waited_ms']:.1f}" if stall["waited_ms"] else ""
    return f"{stall['ms']:.2f}{waited}"


def fill(servers, commands, requests):
    for server in servers:
        for command in commands:
            load(server, command, requests=requests, pipeline=32)


def saving(bench):
    keys = bench.size(10_000_000, 2_000_000, 20_000)
    for work, place in ((KEYS, {}), (SHARED, SHARED_CORES)):
        for make in bench.in_turn(floor=False):
            with Server(make, **place) as server, Server(make, **place) as twin:
                fill((server, twin), ["SET key:{seq} {value:100}"], keys)
                measure(bench, server, twin, work.format(millions=keys / 1e6), ["SET key:{key} {value:100}"], keys=keys)
    members = bench.size(5_000_000, 1_000_000, 10_000)
    for make in bench.in_turn(floor=False):
        with Server(make) as server, Server(make) as twin:
            fill((server, twin), ["ZADD sorted {rand:1000000} member:{seq}", "HSET hash field:{seq} {value:32}"], members)
            commands = ["ZADD sorted {rand:1000000} member:{key}", "HSET hash field:{key} {value:32}"]
            measure(bench, server, twin, VALUES.format(millions=members / 1e6), commands, keys=members)
