"""Writes docs/benchmarks.md from the samples and rows in results.json. Nothing is measured here."""

import json
import re
import statistics
import textwrap

import goals
import measuring_tests
from machine import NoiseWatch
from servers import FLOOR, OURS, REDIS, VALKEY
from works import GROUPS

# Metric: heading, format. The order is that of the columns. Other metrics serve goals only.
METRICS = {
    "cpu_us": ("server CPU, µs/request", "{:.2f}"),
    "per_second": ("1000 requests/s", "k"),
    "p50_us": ("p50, µs", "{:.0f}"),
    "p99_us": ("p99, µs", "{:.0f}"),
    "p999_us": ("p99.9, µs", "{:.0f}"),
    "bytes_per_key": ("resident bytes/key", "{:.0f}"),
    "bytes_each": ("resident bytes/connection", "{:.0f}"),
    "count": ("connections", "{:.0f}"),
    "max_ms": ("longest stall, ms", "{:.1f}"),
    "p999_ms": ("PING p99.9, ms", "{:.2f}"),
    "work_seconds": ("duration, s", "{:.1f}"),
    "load_seconds": ("load time, s", "{:.1f}"),
    "start_cpu_seconds": ("CPU time, s", "{:.1f}"),
    "save_seconds": ("duration, s", "{:.1f}"),
    "of_throughput": ("relative throughput", "{:.2f}"),
    "extra_mb": ("extra memory, MB", "{:.0f}"),
    "sync_seconds": ("link up after, s", "{:.1f}"),
    "caught_up_seconds": ("in sync after, s", "{:.1f}"),
    "sync_extra_mb": ("primary's extra memory, MB", "{:.0f}"),
    "writes_per_second": ("1000 writes/s", "k"),
    "of_file_off": ("throughput relative to no AOF", "{:.2f}"),
    "of_live_data": ("resident memory relative to a fresh server", "{:.2f}"),
}
INTRODUCTION = """# Benchmarks

This page compares Holdfast with {peers}. **The figures do not come from one release.** Each section names the
development build and the date of its measurement. Many sections have only one or two rounds, so treat small differences as noise.

`tests/bench/run` takes the measurements and generates this page. [Its README](../tests/bench/README.md) explains how to run it, and
[results.json](benchmarks/results.json) contains all samples.
"""
METHOD = """## Method
A cell such as 5.87/7.17 **0.83** shows the medians for Holdfast/Redis{by_valkey}, and then the median ratio of Holdfast to Redis within a
round. `~` marks rows where other processes or virtual machines used more than {noise:.0f}% of the two cores.

- The server runs on core 0 and the load generator on core 1, over loopback TCP. The servers hold the same data and take turns.
- Persistence is off unless it is being measured. All other options have their defaults.
- The load is closed-loop, and the warm-up is discarded. In a pipeline, latency runs from sending the whole batch to each reply.
- Server CPU is the user and system time of all threads.
- The **floor** is a minimal server that makes only the necessary system calls.
- A **stall** is the longest reply time of a PING that is sent every 0.5 ms.
- Time during which the hypervisor paused a core is excluded, except in the redis-benchmark rows.
"""
# The results that open the page, besides failover and strict mode: label, group, work and metric.
HEADLINES = (
    ("SET, 1000 requests/s", "string", "SET", "per_second"),
    ("SET in pipelines of 32, 1000 requests/s", "string", "SET, pipeline 32", "per_second"),
    ("SET with `appendfsync always` and 1 ms added per fsync, 1000 requests/s", "aof", "`always`, 50 clients writing", "per_second"),
    ("Bytes per key with a 16-byte name and value", "memory", "2M keys of 16 + 16 B", "bytes_per_key"),
    ("Extra memory for BGSAVE of 10M keys, MB", "save", "BGSAVE of 10M keys of 16 + 100 B under random writes", "extra_mb"),
    ("Longest stall during BGSAVE, ms", "stalls", "BGSAVE, under these writes", "max_ms"),
)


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
    return [f"## {name}", *textwrap.wrap(f"{method} Commit {group['commit']}, {group['date'][:10]}{more}.", 130, break_on_hyphens=False)]


def section(name, group):
    figures = Figures({name: group})
    small = "" if group["scale"] == "full" else f", **{group['scale']} run with small sizes, indicative only**"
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


def headline_rows(results):
    """Yields a label, its group, and the figures of Holdfast and Redis. A figure that was not measured is None."""

    def measured(group, first, second, column):
        return next((row[column] for row in results.get(group, {}).get("rows", ()) if row[:2] == [first, second]), None)

    for group, label in (("failover", "Write outage after `kill -9`"), ("cluster-failover", "Write outage in a cluster")):
        beyond_timeout = [measured(group, "kill-1000", make, 2) for make in (OURS, REDIS)]
        yield f"{label}, including a timeout of 1 s, ms", group, [None if ms is None else 1000 + ms for ms in beyond_timeout]
    for label, group, work, metric in HEADLINES:
        figures = Figures({group: results[group]} if group in results else {})
        medians = [figures.median(work, make, metric) for make in (OURS, REDIS)]
        yield label, group, [None if median is None else number(metric, median) for median in medians]
    for load in ("1 client", "50 clients, pipeline 32"):
        rates = [measured("strict", load, mode, 3) for mode in ("strict", "redis-server, WAIT")]
        yield f"SET in strict mode against Redis with WAIT, {load}, 1000 requests/s", "strict", rates


def summary_lines(results):
    rows = [
        f"| [{label}](#{group}) | {ours} | {theirs} |"
        for label, group, (ours, theirs) in headline_rows(results) if ours is not None and theirs is not None
    ]  # fmt: skip
    return ["## Summary", "", "| Median | Holdfast | Redis |", "|---|---|---|", *rows, ""] if rows else []


def peers(results):
    """The names and versions of the servers that Holdfast was compared with."""
    names = {REDIS: "Redis", VALKEY: "Valkey"}
    found = {
        f"{names[make]} {re.search(r'v=([0-9.]+)', version)[1]}"
        for group in results.values() for make, version in group.get("versions", {}).items() if make in names
    }  # fmt: skip
    return " and ".join(sorted(found)) or "Redis"


def write(results, folder):
    """Writes the page under `folder`; returns (goal, measured, met) for each goal."""
    of_servers = {name: group for name, group in results.items() if name not in measuring_tests.GROUPS}
    valkey = any(VALKEY in group["versions"] for group in of_servers.values())
    judged = list(goals.goals(Figures(of_servers)))
    lines = INTRODUCTION.format(peers=peers(results)).split("\n")
    lines += summary_lines(results)
    lines += METHOD.format(by_valkey="/Valkey" if valkey else "", noise=100 * NoiseWatch.LIMIT).split("\n")
    for name, group in results.items():
        lines += (section_of_tests if name in measuring_tests.GROUPS else section)(name, group)
    lines += machine_lines(results)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "benchmarks.md").write_text("\n".join(lines).rstrip("\n") + "\n")
    return judged
