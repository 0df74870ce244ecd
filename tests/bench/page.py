"""Writes docs/benchmarks.md, its charts and the figures in README.md from the results. Nothing is measured here."""

import pathlib
import re
import statistics
import textwrap
from collections.abc import Iterator

import charts
import deployed
import failover
import json_bloom
import json_documents
import machine
import memory_kinds
import persistence
import replicated
import site_costs
import threads
import works
from figures import METRICS, number
from headlines import HEADLINES, MAKES, Headline, deployment_conclusion, synchronous_share
from results import NAMES, Results, figures_of, names_of, require_one_run, with_peers
from servers import FLOOR, OURS, PEERS, Failure
from tables import cell, table

README_PART = re.compile(r"(<!-- tests/bench/run writes this part\. -->\n).*?(<!-- End of the generated part\. -->\n)", re.S)
# Group, work and metric.
FURTHER = [
    *(("string", work.title, "cpu_us") for work in works.STRING_WORKS if work is not works.GET_ALONE),
    *(("main-thread", work, "cpu_us") for work in threads.MAIN_THREAD_WORKS),
    ("snapshot", persistence.RESTART, "load_seconds"),
]
# Work and metric.
DEPLOYMENT_DETAILS = [
    (deployed.ALONE.title, "cpu_us"),
    *((traffic.title, metric) for metric in ("p50_us", "p99_us", "proxy_us", "wakeups") for traffic in deployed.TRAFFIC),
]
# Label, group, work and metric.
README_ROWS = [
    ("Primary's CPU time per SET, with 2 replicas and an AOF", deployed.GROUP, deployed.SETS.title, "cpu_us"),
    ("The same with pipelines of 16", deployed.GROUP, deployed.PIPELINED.title, "cpu_us"),
    ("Latency of a single client's SET", deployed.GROUP, deployed.ALONE.title, "p50_us"),
    ("Time without writes if the primary falls silent, with a timeout of 1 s", "failover", failover.SILENT, "outage_ms"),
    ("The same after `kill -9`", "failover", failover.KILLED, "outage_ms"),
    ("Bytes per key, 16-byte name and value", "memory", memory_kinds.STRINGS.title, "bytes_per_key"),
    (f"Extra memory for BGSAVE of {persistence.SNAPSHOT_KEYS // 10**6} million keys under writes", "snapshot", persistence.BGSAVE, "extra_mb"),
]


def paragraph(text: str, first: str = "") -> str:
    """Keeps each link on one line, which deploy/package/pages relies on."""
    joined = re.sub(r"\[[^]]*\]\(", lambda link: link[0].replace(" ", "\0"), text)
    lines = textwrap.fill(joined, 130, initial_indent=first, subsequent_indent=" " * len(first), break_on_hyphens=False, break_long_words=False)
    return lines.replace("\0", " ")


def provenance(results: Results) -> str:
    if not results:
        return "The figures have not been measured yet."
    run = next(iter(results.values()))
    rounds = sorted({group["rounds"] for group in results.values()})
    count = f"{rounds[0]}" if len(rounds) == 1 else f"{rounds[0]} to {rounds[-1]}"
    warning = "" if run["scale"] == "full" else f" **This was a {run['scale']} run with small sizes, so do not rely on them.**"
    return (
        f"The figures are medians of {count} {'round' if count == '1' else 'rounds'}, all measured at commit {run['commit']} on one "
        f"machine with {run['machine']['cores']} cores.{warning}"
    )


def introduction(results: Results, names: dict[str, str]) -> Iterator[str]:
    yield "# Benchmarks"
    yield paragraph(
        f"This page compares Holdfast with {' and '.join(names[peer] for peer in PEERS)}. {provenance(results)} A bar shows the median, "
        "and its whisker the range of the rounds. An arrow shows whether higher or lower is better. "
        "The [last table](#where-holdfast-is-behind) lists every result in which a peer does better."
    )


def section(headline: Headline, results: Results, names: dict[str, str]) -> Iterator[str]:
    yield f"## {headline.heading}\n{paragraph(headline.text)}"
    yield f"![Bar charts: {headline.heading}](benchmarks/{headline.anchor}.svg)"
    if conclusion := headline.conclusion(figures_of(results, headline.group), names):
        yield paragraph(conclusion)


def only_holdfast(name: str, results: Results) -> str:
    cpu = "".join(f" Its CPU is {group['machine']['cpu']}." for group in results.values())
    return f"so this section shows only Holdfast, and `tests/bench/run --update {name}` measures it separately. {provenance(results)}{cpu}"


def json_and_bloom(measured: Results) -> Iterator[str]:
    results = {name: group for name, group in measured.items() if name == json_bloom.GROUP}
    figures = figures_of(results, json_bloom.GROUP)

    def cells(work: str, *metrics: str) -> list[str]:
        return [cell(figures.spread(work, OURS, metric)) for metric in metrics]

    yield "## JSON and Bloom filters\n" + paragraph(
        "The peers' packages do not include [these types](operating/json-and-bloom.md), " + only_holdfast(json_bloom.GROUP, results)
    )
    if not results:
        return
    yield paragraph(
        f"A fresh server stores {json_bloom.TEXT_BYTES // 10**6} MB of [generated documents](../tests/bench/json_documents.py) of each "
        "kind. Memory includes the 16-byte keys, and is relative to the compact text. Irregular documents have random member names. "
        f"The commands' columns give the CPU time per request, for four clients that use up to {json_bloom.BUSY_KEYS:,} keys with "
        "pipelines of 32 requests or 1 MB."
    )
    memory, saving = ("used_of_text", "resident_of_text"), ("max_ms", "extra_mb", "extra_percent", "save_seconds")
    rows = [
        [kind.title, *cells(kind.title, *memory),
         *(figures.spread(json_bloom.work_of(kind, operation), OURS, "cpu_us").brief("µs") for operation in json_bloom.OPERATIONS)]
        for kind in json_documents.KINDS
    ]  # fmt: skip
    yield table(["", *map(METRICS.get, memory), *json_bloom.OPERATIONS], rows)
    yield "The filter has a capacity of a million items and an error rate of 0.01."
    yield table(["", METRICS["cpu_us"]], [[work, *cells(work, "cpu_us")] for work in json_bloom.FILTER_WORKS])
    yield f"During each snapshot, the value receives {json_bloom.WRITE_RATE:,} writes per second at random positions."
    yield table(["", *map(METRICS.get, saving)], [[work, *cells(work, *saving)] for work in json_bloom.SAVES])
    yield from failures(results)


def active_active(measured: Results) -> Iterator[str]:
    results = {name: group for name, group in measured.items() if name == site_costs.GROUP}
    figures = figures_of(results, site_costs.GROUP)
    yield "## Active-active replication\n" + paragraph(
        "Redis and Valkey have no [sites](operating/active-active.md), " + only_holdfast(site_costs.GROUP, results)
    )
    if not results:
        return
    yield paragraph(
        f"At one of two empty sites, 50 clients write 64-byte values to {site_costs.KEYS:,} random keys. The table gives each primary's CPU "
        "time per request in µs, including the later removal of the metadata. The AOF uses `appendfsync everysec`. The sender has one "
        "core, and the receiver and the replicas share the other with the load."
    )
    rows = [
        [f"{work.title}, {kind}", *(cell(figures.spread(site_costs.title(kind, work, role), OURS, "cpu_us")) for role in site_costs.ROLES),
         cell(site_costs.cost_ratio(figures, kind, work))]
        for kind, work in site_costs.COSTS
    ]  # fmt: skip
    yield table(["", *site_costs.ROLES, f"{site_costs.SENDER} / {site_costs.ALONE}"], rows)
    yield paragraph(
        "The sender handles each key three more times: it stores the key's metadata in a second table, reads both tables again to build "
        "a packet, and scans the metadata until it can be removed. The AOF and each replica also receive four commands instead of one, "
        "because a SET and its metadata form a transaction."
    )
    yield paragraph(
        "Visibility is the time from sending RPUSH at one site until BLPOP returns at the other, while ten clients offer "
        f"{site_costs.WRITE_RATE:,} SETs per second in pipelines of 10. The sites are on loopback, so add your network's one-way delay. "
        "During the partition, one site writes new keys with 16-byte names."
    )
    rows = [[work, METRICS[metric], cell(figures.spread(work, OURS, metric))] for work, metric, _ in site_costs.RESULTS]
    yield table(["", "", "median (range of the rounds)"], rows)
    yield from failures(results)


def method(results: Results) -> Iterator[str]:
    points = [
        "Every round starts fresh servers, which hold the same data and take short turns. A round's value is the median of its turns.",
        "Unless a section says otherwise, the server runs on one core and the load generator on another, over loopback TCP. "
        "Persistence is off. Replicas have no output buffer limit and sync without delay, and other options have their defaults.",
        "Each client waits for its replies before it sends again, and the warm-up is discarded. Where the load generator saturates its core first, throughput "
        "understates the differences between the servers.",
        "CPU time is the user and system time of all threads. Throughput, latency and stalls exclude the time during which the "
        "hypervisor paused a core.",
        f"The sentinels' `failover-timeout` is {replicated.FAILOVER_TIMEOUT_MS}, so that a split election is repeated sooner than by default.",
    ]
    yield "## Method\n" + paragraph(
        "`tests/bench/run` [takes all measurements](../tests/bench/README.md) and writes this page. "
        "[results.json](benchmarks/results.json) contains every sample."
    )
    yield "\n".join(paragraph(point, "- ") for point in points)
    if results:
        yield paragraph(setup(results))
    yield from failures(results)


def failures(results: Results) -> Iterator[str]:
    for group, measured in results.items():
        failed = dict.fromkeys(f"{failure['work']} ({NAMES.get(failure['make'], 'all servers')})" for failure in measured["failures"])
        if failed:
            yield paragraph(f"Some measurements of the group `{group}` failed, so their results have fewer rounds: {'; '.join(failed)}.")


def setup(results: Results) -> str:
    run = next(iter(results.values()))
    host, versions = run["machine"], run["versions"]
    peers = " and ".join(f"{NAMES[peer]} {re.findall(r'v=([0-9.]+)', versions[peer])[0]}" for peer in PEERS if peer in versions)
    noise = [sample["noise"] for group in results.values() for sample in group["samples"] if "per_second" in sample] or [0]
    return (
        f"The machine has {host['cores']} cores ({host['cpu']}) and {host['memory_gb']} GB of memory, and runs Linux {host['kernel']}. "
        f"On {run['date'][:10]}, it ran the `release` build of Holdfast {versions[OURS].rpartition('holdfast=')[2]} beside {peers}. "
        f"Other processes and the hypervisor took {statistics.mean(noise):.1%} of the two cores on average."
    )


def further(results: Results, names: dict[str, str]) -> Iterator[str]:
    makes = (*MAKES, FLOOR)
    rows = [
        [f"{work}: {METRICS[metric]}", *(cell(figures_of(results, group).spread(work, make, metric)) for make in makes)]
        for group, work, metric in FURTHER
    ]
    shares = (cell(synchronous_share(figures_of(results, "strict"), make)) for make in makes)
    rows.append(["Strict mode or WAIT, pipeline 32: relative throughput", *shares])
    yield "## Further results\n" + paragraph(
        "Each cell gives the median and the range of the rounds. The floor is a minimal server that stores nothing and makes one `recv` "
        "and one `send` per client and turn. It is not a lower bound: Holdfast can batch its sends with io_uring, and the rounds vary. "
        "The RDB file is the one from [Snapshots](#snapshots)."
    )
    yield table(["", *(names[make] for make in makes)], rows)


def deployment_details(results: Results, names: dict[str, str]) -> Iterator[str]:
    figures = figures_of(results, deployed.GROUP)
    yield "## The deployment in detail\n" + paragraph(
        "These results belong to [the first section](#a-whole-deployment). A wakeup is a voluntary context switch of any of the "
        "primary's threads. A turn is shorter than the second between two fsync calls, so it includes little of their cost. "
        "[Durable writes](#durable-writes) includes all of it. The last table of the page leaves out the wakeups."
    )
    if not figures.samples:
        return
    columns = [(OURS, failover.RECOMMENDED), (OURS, failover.PLAIN), *((peer, failover.PLAIN) for peer in PEERS)]
    rows = [
        [f"{work}: {METRICS[metric]}", *(cell(figures.spread(work + mode, make, metric)) for make, mode in columns)]
        for work, metric in DEPLOYMENT_DETAILS
    ]
    yield table(["", *(names[make] + mode for make, mode in columns)], rows)
    yield from map(paragraph, results[deployed.GROUP]["notes"])


def compared() -> dict[tuple[str, str, str, str], str]:
    """The group, work, Holdfast's mode and metric of each result that has bars or cells for the peers, and the anchor of its section."""
    charted = {
        (headline.group, bar.work, panel.metric): headline.anchor
        for headline in HEADLINES for row in headline.rows for panel in row for bar in panel.bars if bar.make in PEERS
    }  # fmt: skip
    # Wakeups only explain the CPU time: a server that keeps up with its clients sleeps more often.
    details = [(deployed.GROUP, work, metric) for work, metric in DEPLOYMENT_DETAILS if metric != "wakeups"]
    anchors = charted | dict.fromkeys(details, "the-deployment-in-detail") | dict.fromkeys(FURTHER, "further-results")
    return {(group, work, mode, metric): anchor for mode in failover.MODES for (group, work, metric), anchor in anchors.items()}


def losses(results: Results, names: dict[str, str]) -> Iterator[str]:
    rows, count = [], 0
    for (group, work, mode, name), anchor in compared().items():
        figures, metric = figures_of(results, group), METRICS[name]
        ours = figures.spread(work + mode, OURS, name)
        peers = {peer: spread for peer in PEERS if (spread := figures.spread(work, peer, name))}
        if not ours or not peers:
            continue
        count += 1
        best = (max if metric.higher_is_better else min)(peers, key=lambda peer: peers[peer].median)
        theirs = peers[best]
        if metric.is_worse(ours.median, theirs.median) and number(ours.median) != number(theirs.median):
            lost = [metric.is_worse(value, theirs.rounds[index]) for index, value in ours.rounds.items() if index in theirs.rounds]
            title = f"Deployment, {work}{mode}" if group == deployed.GROUP else work + mode
            rows.append([f"[{title}](#{anchor}): {metric}", ours.brief(), f"{theirs.brief()} ({names[best]})", f"{sum(lost)} of {len(lost)}"])
    summary = paragraph(
        f"A peer has a better median than Holdfast in {len(rows) or 'none'} of the {count} comparisons on this page. The rows that say "
        '"strict" or "recommended" compare with peers that reply before a replica has the write, have no backup, and whose clients '
        "connect directly."
    )
    yield f"## Where Holdfast is behind\n{summary if count else 'Nothing has been compared yet.'}"
    if rows:
        yield table(["", "Holdfast", "Best peer", "Rounds lost"], rows)


def readme_part(results: Results, names: dict[str, str]) -> str:
    rows = []
    for label, group, work, metric in README_ROWS:
        figures, unit = figures_of(results, group), METRICS[metric].unit
        recommended = figures.spread(work + failover.RECOMMENDED, OURS, metric).brief(unit) if group in (deployed.GROUP, "failover") else ""
        rows.append([label, recommended, *(figures.spread(work, make, metric).brief(unit) for make in MAKES)])
    heading = ["Measurement", names[OURS] + failover.RECOMMENDED, *(names[make] for make in MAKES)]
    conclusion = deployment_conclusion(figures_of(results, deployed.GROUP), names)
    text = paragraph(f"{provenance(results)} {conclusion}".rstrip())
    return f"\n{table(heading, rows)}\n\n{text}\n"


def write(measured: Results, root: pathlib.Path) -> None:
    """Writes the files below `root`. The rest of README.md is taken from the project's."""
    results = with_peers(measured)
    require_one_run(list(results.values()))
    names, folder = names_of(results), root / "docs/benchmarks"
    folder.mkdir(parents=True, exist_ok=True)
    blocks = list(introduction(results, names))
    for headline in HEADLINES:
        charts.draw(headline.rows, figures_of(results, headline.group), names, folder / f"{headline.anchor}.svg")
        blocks += section(headline, results, names)
    blocks += [*json_and_bloom(measured), *active_active(measured), *method(results)]
    blocks += [*deployment_details(results, names), *further(results, names), *losses(results, names)]
    (root / "docs/benchmarks.md").write_text("\n\n".join(blocks) + "\n", encoding="utf-8")
    readme, found = README_PART.subn(
        lambda part: part[1] + readme_part(results, names) + part[2], (machine.ROOT / "README.md").read_text(encoding="utf-8")
    )  # fmt: skip
    if not found:
        raise Failure("README.md lacks the comments that mark its figures. Restore them, and run `tests/bench/run report`.")
    (root / "README.md").write_text(readme, encoding="utf-8")
