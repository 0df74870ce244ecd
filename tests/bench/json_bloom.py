"""Memory, CPU time and snapshots of JSON documents and Bloom filters. The peers' packages have neither type, so only Holdfast runs."""

import contextlib
import dataclasses
import pathlib
import random
import statistics
import tempfile
import time
from collections.abc import Iterator

import syncing
from bench import MILLION, Bench
from clients import load, load_anew
from figures import Figures
from json_documents import ARRAY, KINDS, MAP, ORDER, SESSION, Kind
from memory_kinds import SETTLING_SECONDS, memory_of
from persistence import save
from saving import SHARED_CORES
from servers import OURS, Failure, Make, Server

GROUP = "json-bloom"
TEXT_BYTES, SAVED_BYTES, WRITE_RATE, BUSY_KEYS = 40 * MILLION, 100 * MILLION, 10_000, 1000
SET, GET, SET_PATH, GET_PATH = OPERATIONS = "JSON.SET", "JSON.GET", "JSON.SET at a path", "JSON.GET at a path"
FILTER_WORKS = {
    "BF.ADD of a new item": "BF.ADD filter item:{seq}",
    "BF.EXISTS of a present item": "BF.EXISTS filter item:{key}",
    "BF.EXISTS of a missing item": "BF.EXISTS filter other:{key}",
}
SAVED_ARRAY, SAVED_OBJECT, SAVED_FILTER = SAVES = [f"BGSAVE of a 100 MB {what}" for what in ("array", "object", "filter")]
PIPELINED = {"connections": 4, "pipeline": 32}
BITS_PER_ITEM = 11.03  # in the first layer of a filter with an error rate of 0.01


@dataclasses.dataclass
class Lines:
    place: str  # for a template of bench_load
    mean_bytes: float

    @staticmethod
    def write(file: pathlib.Path, lines: list[str]) -> "Lines":
        file.write_text("\n".join(lines), encoding="utf-8")
        return Lines(f"{{line:{file}}}", statistics.fmean(len(line.encode()) for line in lines))

    def count_for(self, total_bytes: int) -> int:
        return max(1, round(total_bytes / self.mean_bytes))


def work_of(kind: Kind, operation: str) -> str:
    return f"{kind.title}: {operation}"


def record_cpu(bench: Bench, server: Server, work: str, command: str, piece: int = 0, **options: int) -> None:
    figures = load_anew(server, command, **PIPELINED | options)
    if figures["nulls"]:
        raise Failure(f"{figures['nulls']} requests of {work} missed")
    bench.record(work, server.make, figures["noise"], piece, cpu_us=figures["server_cpu_us"])


def measure_commands(bench: Bench, server: Server, kind: Kind, lines: Lines, keys: int) -> None:
    if server.call("JSON.TYPE", server.call("RANDOMKEY"), kind.path) != ["integer"]:
        raise Failure(f"the {kind.name} documents have no integer at {kind.path}")
    whole = {"requests": max(1, keys // 2), "pipeline": min(32, lines.count_for(MILLION))}
    part = {"requests": bench.size(100_000, 100_000, 100)}
    for piece in range(bench.size(3, 2, 1)):
        for operation, command, options in (
            (SET, f"JSON.SET key:{{key}} $ {lines.place}", whole),
            (GET, "JSON.GET key:{key}", whole),
            (SET_PATH, f"JSON.SET key:{{key}} {kind.path} 1{{rand:100}}", part),
            (GET_PATH, f"JSON.GET key:{{key}} {kind.path}", part),
        ):
            record_cpu(bench, server, work_of(kind, operation), command, piece, keys=min(keys, BUSY_KEYS), **options)


def measure_documents(bench: Bench, make: Make, documents: dict[Kind, Lines]) -> None:
    """Each kind has a fresh server. Their memory settles at the same time, and then they run one by one."""
    keys = {kind: lines.count_for(bench.size(TEXT_BYTES, TEXT_BYTES, 100_000)) for kind, lines in documents.items()}
    with contextlib.ExitStack() as stack:
        servers = {kind: stack.enter_context(Server(make)) for kind in documents}
        time.sleep(bench.size(1.5, 1.5, 0))
        empty = {kind: memory_of(server) for kind, server in servers.items()}
        for kind, lines in documents.items():
            load(servers[kind], f"JSON.SET key:{{seq}} $ {lines.place}", requests=keys[kind], connections=1, pipeline=lines.count_for(16_000))
        time.sleep(bench.size(SETTLING_SECONDS, SETTLING_SECONDS, 0))
        for kind, server in servers.items():
            resident, used = ((new - old) / (keys[kind] * documents[kind].mean_bytes) for new, old in zip(memory_of(server), empty[kind]))
            bench.record(kind.title, make, 0, used_of_text=used, resident_of_text=resident)
            server.pause()
        for kind, server in servers.items():
            with bench.attempt(kind.title, make), server.resumed():
                measure_commands(bench, server, kind, documents[kind], keys[kind])


def measure_filter(bench: Bench, make: Make) -> None:
    with Server(make) as server:
        server.call("BF.RESERVE", "filter", 0.01, bench.keys())
        for work, command in FILTER_WORKS.items():
            record_cpu(bench, server, work, command, keys=bench.keys(), requests=bench.keys())


def measure_saves(bench: Bench, make: Make, sessions: Lines, directory: pathlib.Path) -> None:
    size = bench.size(SAVED_BYTES, SAVED_BYTES, 100_000)
    count = sessions.count_for(size)
    # The numbers in a template have leading zeros, which an index must not have.
    paths = Lines.write(directory / "paths", [f"$[{index}].visits" for index in random.Random(0).sample(range(count), count // 5)])
    for work, create, fill, write in (
        (SAVED_ARRAY, "JSON.SET large $ []", f"JSON.ARRAPPEND large $ {sessions.place}", f"JSON.NUMINCRBY large {paths.place} 1"),
        (SAVED_OBJECT, "JSON.SET large $ {}", f"JSON.SET large $.u{{seq}} {sessions.place}", "JSON.NUMINCRBY large $.u{key}.visits 1"),
        (SAVED_FILTER, f"BF.RESERVE large 0.01 {int(8 * size / BITS_PER_ITEM)}", "BF.MADD large" + " {seq}" * 4, "BF.ADD large {key}{key}"),
    ):
        with bench.attempt(work, make), Server(make, **SHARED_CORES) as server:
            server.call(*create.split())
            load(server, fill, requests=count, **PIPELINED)
            value_mb = server.call("MEMORY", "USAGE", "large", "SAMPLES", 0) / 2**20
            with syncing.Writing(server, count, write, rate=WRITE_RATE, seconds=bench.size(2, 2, 0.1)):
                figures = save(bench, server)
            bench.record(work, make, **figures, extra_percent=100 * figures["extra_mb"] / value_mb)


def json_bloom(bench: Bench) -> None:
    bench.prepared = bench.prepared or {kind: kind.texts(bench.documents, bench.size(MILLION, MILLION, 5)) for kind in KINDS}
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        directory = pathlib.Path(name)
        documents = {kind: Lines.write(directory / kind.name, texts) for kind, texts in bench.prepared.items()}
        for make in (make for make in bench.in_turn() if make.is_holdfast):
            measure_documents(bench, make, documents)
            measure_filter(bench, make)
            measure_saves(bench, make, documents[SESSION], directory)


def goals(figures: Figures) -> Iterator[tuple[str, str, bool]]:
    """The limits for an order are half of the faster module's CPU time on the machine that docs/benchmarks.md describes."""
    limits = [(kind.title, "used_of_text", kind.memory_goal, "of the text in memory") for kind in KINDS if kind.memory_goal]
    limits += [(work_of(ORDER, operation), "cpu_us", limit, "µs of CPU time") for operation, limit in ((SET, 14), (GET, 6))]
    for work in SAVES:
        limits += [(work, "max_ms", 5, "ms for the longest stall"), (work, "extra_percent", 10, "percent more memory")]
    for work, metric, limit, what in limits:
        if spread := figures.spread(work, OURS, metric):
            yield f"{work}: at most {limit} {what}", f"{spread.median:.3g}", spread.median <= limit
    for kind in (ARRAY, MAP):
        for operation in (SET_PATH, GET_PATH):
            if ratio := figures.ratio(work_of(kind, operation), OURS, OURS, "cpu_us", work_of(SESSION, operation)):
                yield f"{work_of(kind, operation)}: at most 3 times the CPU time in 200 B", f"{ratio.median:.2f}", ratio.median <= 3
