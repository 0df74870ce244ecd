"""Markdown tables: a group's figures beside the peers', or beside those of another build."""

from collections.abc import Iterator, Sequence

from figures import METRICS, Figures, Spread
from servers import OTHER, OURS

TOLERANCE = 0.03
# What a comparison of two builds leaves out: a faster server can wake up more often, and the tails vary too much.
NOT_COMPARED = ("wakeups", "p99_us", "p999_us", "p999_ms")


def table(heads: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    def line(cells: Sequence[object]) -> str:
        return "| " + " | ".join(map(str, cells)) + " |"

    return "\n".join([line(heads), "|---" * len(heads) + "|", *map(line, rows)])


def cell(spread: Spread) -> str:
    return str(spread) if spread else ""


def measured(figures: Figures) -> Iterator[tuple[str, str]]:
    return ((work, metric) for work in figures.works() for metric in METRICS if figures.values(work, None, metric))


def beside_peers(figures: Figures, names: dict[str, str]) -> str:
    makes = [make for make in names if any(sample["make"] == make for sample in figures.samples)]
    rows = [[work, METRICS[metric], *(cell(figures.spread(work, make, metric)) for make in makes)] for work, metric in measured(figures)]
    return table(["Median (range of the rounds)", "", *(names[make] for make in makes)], rows)


def verdict(ratio: Spread, metric: str) -> str:
    """Says whether a ratio to the other build is worse than the tolerance allows."""
    limit = 1 - TOLERANCE if METRICS[metric].higher_is_better else 1 + TOLERANCE
    if not ratio or not METRICS[metric].is_worse(ratio.median, limit):
        return ""
    return f"WORSE in {sum(METRICS[metric].is_worse(value, limit) for value in ratio.rounds.values())} of {len(ratio.rounds)} rounds"


def beside_other_build(figures: Figures) -> tuple[str, bool]:
    """Returns the table, and whether this build is worse in any row."""
    rows = []
    for work, metric in measured(figures):
        follows_from_throughput = metric == "p50_us" and figures.values(work, None, "per_second")
        if metric not in NOT_COMPARED and not follows_from_throughput:
            ratio = figures.ratio(work, OURS, OTHER, metric)
            medians = (figures.spread(work, make, metric).brief() for make in (OURS, OTHER))
            rows.append([work, METRICS[metric], *medians, cell(ratio), verdict(ratio, metric)])
    heads = ["", "", "This build", "Other build", "Ratio (range of the rounds)", f"Beyond {TOLERANCE:.0%}"]
    return table(heads, rows), any(row[-1] for row in rows)
