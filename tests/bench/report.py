"""Writes docs/benchmarks.md from the samples and rows in results.json. Nothing is measured here."""

import json
import statistics
import textwrap

import goals
import measuring_tests
from machine import NoiseWatch
from servers import FLOOR, OURS, REDIS, VALKEY
from works import GROUPS

# Metric: heading, format. The order is that of the columns. Other metrics serve goals only.
METRICS = {
    "cpu_us": ("server CPU, µs a request", "{:.2f}"),
    "per_second": ("thousand a second", "k"),
    "p50_us": ("p50, µs", "{:.0f}"),
    "p99_us": ("p99, µs", "{:.0f}"),
    "p999_us": ("p99.9, µs", "{:.0f}"),
    "bytes_per_key": ("resident bytes a key", "{:.0f}"),
    "bytes_each": ("resident bytes a connection", "{:.0f}"),
    "count": ("connections", "{:.0f}"),
    "max_ms": ("longest stall, ms", "{:.1f}"),
    "p999_ms": ("p99.9 of the pings, ms", "{:.2f}"),
    "work_seconds": ("seconds of the work", "{:.1f}"),
    "load_seconds": ("seconds to load", "{:.1f}"),
    "start_cpu_seconds": ("CPU seconds since the start", "{:.1f}"),
    "save_seconds": ("seconds", "{:.1f}"),
    "of_throughput": ("throughput, of that without it", "{:.2f}"),
    "extra_mb": ("extra memory, MB", "{:.0f}"),
    "sync_seconds": ("seconds until the replica follows", "{:.1f}"),
    "caught_up_seconds": ("has caught up", "{:.1f}"),
    "sync_extra_mb": ("the primary's extra memory, MB", "{:.0f}"),
    "writes_per_second": ("thousand writes a second", "k"),
    "of_file_off": ("throughput, of that with the file off", "{:.2f}"),
    "of_live_data": ("resident memory, of a fresh server's", "{:.2f}"),
}
INTRODUCTION = """# Benchmarks

Holdfast beside Debian's redis-server{valkey} and redis-sentinel. `tests/bench/run` measures, and writes this page; nothing else may run
meanwhile. A section is a group: name groups to measure only these anew.

```
tests/bench/run                 # the servers: from string to aof, one and a half hours; --quick: in small, 15 minutes
tests/bench/run string save     # some groups; the other sections keep their figures
tests/bench/run failover        # the sentinels' groups run only when they are named; client-failover needs `npm ci` in tests/interop
tests/bench/run report          # no measurement: writes the page again, tells how each goal is met
```

A cell is Holdfast/redis-server{by_valkey} and **their ratio**: medians of the rounds, and of the ratios within a round. `~`: other
processes, or the machine's other guests, took more than {noise:.0f} % of the two cores in some round. All samples are in
[results.json](benchmarks/results.json).

## Method
- The server with all its threads and children runs on core 0, the load on core 1 (or both on both, where it says so), over loopback TCP.
  Servers hold the same data; those that are not measured are stopped. They come in turn within a round.
- Server CPU is user and system time of all threads over exactly the measured requests.
- The floor is a server that only does the system calls, and under `always` the writes and syncs of a log: what lies above it is what a
  server does itself.
- Load is closed-loop; latency in a pipeline is from the write of all of it to each reply. Warm-up is discarded.
- A stall is the longest time to the reply of a ping, sent every 0.5 ms.
- Time in which the machine's host stopped a processor is in no figure (`tests/bench/standstill.h`). Only redis-benchmark cannot leave it
  out, and shows a worse p99 for the server that makes more of the machine.
- Snapshots are off, and so is the append-only file but where it is measured; all else is each server's default.
"""
# Compares builds of Holdfast with each other, which tests/bench/run does not.
LONE_REQUEST = """## A lone request
One client without a pipeline on the server's own core, 1M keys: `bench_load --connections=1 --server=PID 'GET key:{key}'
'SET key:{key} {value}'`, medians of 60 turns with each build. With none of the following a request takes 2.35 µs of CPU above the
floor's 8.5. With 50 clients only the last one shows (0.2 of 1.1 µs).

|  | saves, µs | in use |
|---|---|---|
| one `epoll_wait` for the request instead of two | 0.26 | always |
| the request's way compiled by a profile | 0.32 | in the packages of `deploy/package/guided` |
| on top of that, the hot functions side by side | 0.0 | no |
| the program's text in pages of 2 MB | 0.08, within the noise | no |
| the data in pages of 2 MB | 0.36 | no: memory would be taken in steps of 2 MB. `MALLOC_CONF=thp:always` with `disable-thp no` |
"""


class Figures:
    """The samples of all groups, by work, make and metric."""

    def __init__(self, results):
        self.results = results
        self.samples = [sample for group in results.values() for sample in group["samples"]]

    def values(self, work, make, metric):
        return [
            s["value"] for s in self.samples
            if s["work"] == work and s["metric"] == metric and make in (None, s["make"])
        ]  # fmt: skip

    def median(self, work, make, metric):
        values = self.values(work, make, metric)
        return statistics.median(values) if values else None

    def ratio(self, work, make, against, metric):
        """The median of the ratios within each round and piece, where two makes were measured one after the other; or of
        the medians of each round, where one has more pieces than the other."""
        rounds = {}
        for s in self.samples:
            if s["work"] == work and s["metric"] == metric and s["make"] in (make, against):
                makes = rounds.setdefault(s["round"], {make: {}, against: {}})
                makes[s["make"]][s.get("piece", 0)] = s["value"]
        ratios = []
        for makes in rounds.values():
            ours, theirs = makes[make], makes[against]
            if ours.keys() == theirs.keys():
                ratios += [ours[piece] / theirs[piece] for piece in ours if theirs[piece]]
            elif ours and theirs and statistics.median(theirs.values()):
                ratios.append(statistics.median(ours.values()) / statistics.median(theirs.values()))
        return statistics.median(ratios) if ratios else None

    def works(self, metric):
        return list(dict.fromkeys(s["work"] for s in self.samples if s["metric"] == metric))

    def noisy(self, work, make):
        return any(s["noise"] > NoiseWatch.LIMIT for s in self.samples if s["work"] == work and s["make"] == make)


def encode(results):
    """JSON with a line for each sample or row, so that a change can be read."""
    groups = []
    for name, group in results.items():
        key = "samples" if "samples" in group else "rows"
        about = json.dumps({field: value for field, value in group.items() if field != key}, indent=1)
        lines = ",\n".join("  " + json.dumps(line) for line in group[key])
        groups.append(f'{json.dumps(name)}: {about[:-2]},\n "{key}": [\n{lines}\n ]\n}}')
    return "{\n" + ",\n".join(groups) + "\n}\n"


def number(metric, value):
    form = METRICS[metric][1]
    if form == "k":
        return f"{value / 1000:.3g}" if value < 1e6 else f"{value / 1000:.0f}"
    return form.format(value)


def cell(figures, work, metric, makes):
    """Ours and the others' medians, and the ratio to redis-server's."""
    shown = {make: figures.median(work, make, metric) for make in makes}
    if all(value is None for value in shown.values()):
        return ""
    text = "/".join("–" if value is None else number(metric, value) for value in shown.values())
    ratio = figures.ratio(work, OURS, REDIS, metric) if REDIS in makes else None
    noisy = any(figures.noisy(work, make) for make in makes)
    return text + (f" **{ratio:.2f}**" if ratio is not None else "") + (" ~" if noisy else "")


def tables_of(figures):
    """Which works share a table, and its metrics: works whose metrics are part of one another's."""
    tables = []
    for work in dict.fromkeys(s["work"] for s in figures.samples):
        metrics = {metric for metric in METRICS if work in figures.works(metric)}
        for works, shared in tables:
            if metrics <= shared or metrics >= shared:
                works.append(work)
                shared |= metrics
                break
        else:
            tables.append(([work], metrics))
    return tables


def table(figures, works, metrics, makes):
    """One row for each work. The floor stands beside the first metric."""
    columns = [metric for metric in METRICS if metric in metrics]
    first = columns[0]
    floor = any(figures.values(work, FLOOR, first) for work in works)
    heads = ["", *(METRICS[metric][0] for metric in columns)]
    if floor:
        heads.insert(2, "floor")
    lines = ["| " + " | ".join(heads) + " |", "|---" * len(heads) + "|"]
    for work in works:
        cells = [work, *(cell(figures, work, metric, makes) for metric in columns)]
        if floor:
            lowest = figures.median(work, FLOOR, first)
            cells.insert(2, "" if lowest is None else number(first, lowest))
        lines.append("| " + " | ".join(cells) + " |")
    return lines


def opening(name, method, group, more=""):
    return [f"## {name}", *textwrap.wrap(f"{method} Commit {group['commit']}, {group['date'][:10]}{more}.", 130)]


def section(name, group):
    figures = Figures({name: group})
    small = "" if group["scale"] == "full" else f", **{group['scale']}: small sizes and short runs, a look rather than a claim**"
    nice = f", at niceness {group['niceness']}" if group["niceness"] else ""
    rounds = "1 round" if group["rounds"] == 1 else f"{group['rounds']} rounds"
    lines = opening(name, GROUPS[name][1], group, f", {rounds}{small}{nice}")
    makes = [make for make in (OURS, REDIS, VALKEY) if make in group["versions"]]
    for works, metrics in tables_of(figures):
        lines += ["", *table(figures, works, metrics, makes)]
    if group["notes"]:
        lines += ["", *(f"- {note}" for note in group["notes"])]
    return lines + [""]


def section_of_tests(name, group):
    about = measuring_tests.GROUPS[name]
    lines = [*opening(name, about.method, group), ""]
    lines += ["| " + " | ".join(about.columns) + " |", "|---" * len(about.columns) + "|"]
    lines += ["| " + " | ".join(str(value) for value in row) + " |" for row in group["rows"]]
    return lines + [""]


def machine_lines(results):
    machines, servers = {}, {}
    for group in results.values():
        m = group["machine"]
        name = f"{m['cores']} cores of {m['cpu']}, {m['memory_gb']} GB, file limit {m['file_limit']}"
        machines.setdefault(name, {})[m["kernel"]] = None
        servers |= {version: None for make, version in group.get("versions", {}).items() if make in (REDIS, VALKEY)}
    lines = [f"- {name}; Linux {', '.join(kernels)}" for name, kernels in machines.items()]
    return ["## Machine and versions", "", *lines, *(f"- {version}" for version in servers), ""]


def goal_lines(judged):
    missed = [(goal, measured) for goal, measured, met in judged if not met]
    if not judged:
        return []
    if not missed:
        return [f"All {len(judged)} goals of [goals.py](../tests/bench/goals.py) are met.", ""]
    lines = [f"{len(judged) - len(missed)} of the {len(judged)} goals of [goals.py](../tests/bench/goals.py) are met. Missed:", ""]
    return lines + ["| goal | measured |", "|---|---|", *(f"| {goal} | {measured} |" for goal, measured in missed), ""]


def write(results, folder):
    """Writes the page under `folder`; returns (goal, measured, met) for each goal."""
    of_servers = {name: group for name, group in results.items() if name not in measuring_tests.GROUPS}
    valkey = any(VALKEY in group["versions"] for group in of_servers.values())
    judged = list(goals.goals(Figures(of_servers)))
    lines = INTRODUCTION.format(
        valkey=", Valkey's server" if valkey else "", by_valkey="/valkey-server" if valkey else "", noise=100 * NoiseWatch.LIMIT
    ).split("\n")
    lines += goal_lines(judged)
    for name, group in results.items():
        lines += (section_of_tests if name in measuring_tests.GROUPS else section)(name, group)
    lines += LONE_REQUEST.split("\n")
    lines += machine_lines(results)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "benchmarks.md").write_text("\n".join(lines).rstrip("\n") + "\n")
    return judged
