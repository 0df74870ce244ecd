"""What active-active replication costs. The sending primary has one core, and everything else shares the other with the load."""

import concurrent.futures
import contextlib
import itertools
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

import machine
from bench import MILLION, Bench, wait_until
from clients import load
from figures import METRICS, Figures, Spread
from replicated import NODE_OPTIONS
from servers import OURS, Connection, Failure, Make, Server
from works import SET, SET_PIPELINED, Work

GROUP = "sites"
KEYS, WRITE_RATE, LINK_BYTES_PER_SECOND = 100_000, 50_000, 125 * MILLION
SINGLE, DURABLE = "single node", "AOF and a replica"
ROLES = ALONE, SENDER, RECEIVER = "without sites", "sender", "receiver"
COSTS = list(itertools.product((SINGLE, DURABLE), (SET, SET_PIPELINED)))
VISIBILITY, HEALING, METADATA = "Remote visibility under load", "Healing a million keys at 1 Gbit/s", "Metadata during a partition"
SETTLING = {setup: f"From the last write until no metadata is left, {setup}" for setup in (SINGLE, DURABLE)}
# Work, metric and the goal's upper bound, if there is one.
RESULTS = [
    (VISIBILITY, "writes_per_second", None), (VISIBILITY, "p50_us", None), (VISIBILITY, "p99_us", 5000),
    (HEALING, "work_seconds", 20), (METADATA, "bytes_per_key", None), *((work, "work_seconds", 15) for work in SETTLING.values()),
]  # fmt: skip


def title(setup: str, work: Work, role: str) -> str:
    return f"{work.title}, {setup}, {role}"


def start_primary(stack: contextlib.ExitStack, make: Make, setup: str, role: str) -> Server:
    options = NODE_OPTIONS | {"appendonly": "yes" if setup == DURABLE else "no", "auto_aof_rewrite_percentage": 0}
    if role != ALONE:
        options["site_name"] = role
    primary = stack.enter_context(Server(make, cores=[machine.LOAD_CORE if role == RECEIVER else machine.SERVER_CORE], **options))
    if setup == DURABLE:
        stack.enter_context(Server(make, cores=[machine.LOAD_CORE], replicaof=f"127.0.0.1 {primary.port}", **options))
    return primary


class SitePair:
    def __init__(self, stack: contextlib.ExitStack, make: Make, setup: str) -> None:
        self.sender, self.receiver = self.both = [start_primary(stack, make, setup, role) for role in (SENDER, RECEIVER)]
        self.connect(self.sender.port)

    def connect(self, senders_port: int) -> None:
        self.sender.call("CONFIG", "SET", "site-peer", f"{RECEIVER} 127.0.0.1:{self.receiver.port}")
        self.receiver.call("CONFIG", "SET", "site-peer", f"{SENDER} 127.0.0.1:{senders_port}")

    def wait_for(self, field: str, value: int) -> None:
        wait_until(lambda: all(site.info("sites")[field] == str(value) for site in self.both), f"{field} is {value}")


def measure_cpu(bench: Bench, make: Make, setup: str) -> None:
    """Counts the sites' CPU time until the metadata is gone. Each work has its own servers, so that they wait for that together."""
    requests = {SET: bench.size(60_000, 20_000, 100), SET_PIPELINED: bench.size(320_000, 64_000, 3200)}
    with contextlib.ExitStack() as stack:
        pairs = {work: SitePair(stack, make, setup) for work in requests}
        primaries = {work: [start_primary(stack, make, setup, ALONE), *pair.both] for work, pair in pairs.items()}
        for pair in pairs.values():
            pair.wait_for("site_links_up", 1)
        servers = list(itertools.chain(*primaries.values()))
        if setup == DURABLE:
            wait_until(lambda: all("state=online" in each.info("replication").get("slave0", "") for each in servers), "the replicas are online")
        before = {server: machine.cpu_seconds(server.pid) for server in servers}
        for work, (alone, sender, _) in primaries.items():
            options = {"keys": KEYS, "requests": requests[work], "pipeline": work.pipeline}
            bench.record(title(setup, work, ALONE), make, 0, cpu_us=load(alone, work.command, **options)["server_cpu_us"])
            load(sender, work.command, **options)
        begin = time.monotonic()
        for pair in reversed(pairs.values()):
            pair.wait_for("site_metadata_keys", 0)
        bench.record(SETTLING[setup], make, 0, work_seconds=time.monotonic() - begin)
        for work, count in requests.items():
            for role, server in zip((SENDER, RECEIVER), pairs[work].both):
                bench.record(title(setup, work, role), make, 0, cpu_us=(machine.cpu_seconds(server.pid) - before[server]) * 1e6 / count)


def measure_visibility(bench: Bench, pair: SitePair) -> None:
    shape, delays = {"connections": 10, "pipeline": 10}, []
    with concurrent.futures.ThreadPoolExecutor() as pool, Connection(pair.sender.port) as writer, Connection(pair.receiver.port) as reader:
        writing = pool.submit(load, pair.sender, SET.command, others=[pair.receiver], keys=KEYS, rate=WRITE_RATE, **shape, **bench.length(2.5, **shape))
        while not writing.done() or len(delays) < 2:
            reader.send("BLPOP", "probe", 0)
            time.sleep(0.002)
            begin = time.monotonic()
            writer.send("RPUSH", "probe", "x")
            reader.read()
            delays.append((time.monotonic() - begin) * 1e6)
            writer.read()
    figures, percentiles = writing.result(), statistics.quantiles(delays, n=100, method="inclusive")
    bench.record(VISIBILITY, pair.sender.make, figures["noise"], writes_per_second=figures["requests_per_second"],
                 p50_us=percentiles[49], p99_us=percentiles[98])  # fmt: skip


def measure_healing(bench: Bench, pair: SitePair) -> None:
    sender, receiver = pair.both
    pair.wait_for("site_metadata_keys", 0)
    for site in pair.both:
        site.call("CONFIG", "SET", "site-peer", "")
    pair.wait_for("site_links_up", 0)
    load(sender, "SET new:{seq} {value}", requests=bench.keys(), pipeline=32)
    bench.record(METADATA, sender.make, 0, bytes_per_key=int(sender.info("sites")["site_metadata_bytes"]) / bench.keys())

    keys, syncs = sender.call("DBSIZE"), receiver.info("sites")["site_syncs"]
    relay = [sys.executable, machine.ROOT / "tests/support/link_emulator.py", f"--to={sender.port}", f"--bytes-per-second={LINK_BYTES_PER_SECOND}"]
    with subprocess.Popen(relay, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        pair.connect(int(process.stdout.readline()))
        begin = time.monotonic()
        wait_until(lambda: receiver.call("DBSIZE") == keys, "the receiver has all keys")
        seconds = time.monotonic() - begin
    if receiver.info("sites")["site_syncs"] != syncs:
        raise Failure("the receiver synced instead of merging")
    bench.record(HEALING, sender.make, 0, work_seconds=seconds)


def site_costs(bench: Bench) -> None:
    for make in (make for make in bench.in_turn() if make.is_holdfast):
        for setup in (SINGLE, DURABLE):
            with bench.attempt(f"CPU time, {setup}", make):
                measure_cpu(bench, make, setup)
        with bench.attempt("visibility and healing", make), contextlib.ExitStack() as stack:
            pair = SitePair(stack, make, SINGLE)
            pair.wait_for("site_links_up", 1)
            measure_visibility(bench, pair)
            measure_healing(bench, pair)


def cost_ratio(figures: Figures, setup: str, work: Work) -> Spread:
    return figures.ratio(title(setup, work, SENDER), OURS, OURS, "cpu_us", title(setup, work, ALONE))


def goals(figures: Figures) -> Iterator[tuple[str, str, bool]]:
    for setup, work in COSTS:
        bound = 1.5 if work is SET else 5
        if ratio := cost_ratio(figures, setup, work):
            yield f"{title(setup, work, SENDER)}: at most {bound} times the CPU time {ALONE}", ratio.brief(), ratio.median <= bound
    for work, name, bound in RESULTS:
        if bound and (spread := figures.spread(work, OURS, name)):
            yield f"{work}: {METRICS[name].name} at most {bound} {METRICS[name].unit}", spread.brief(), spread.median <= bound
