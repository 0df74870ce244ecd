"""The metrics, and the statistics of a group's samples."""

import dataclasses
import statistics
from typing import Any


@dataclasses.dataclass(frozen=True)
class Metric:
    name: str
    unit: str
    higher_is_better: bool = False

    def __str__(self) -> str:
        return f"{self.name}, {self.unit}" if self.unit else self.name

    def is_worse(self, value: float, other: float) -> bool:
        return value < other if self.higher_is_better else value > other


# The metrics that tables show. Samples have others, which serve the goals or explain a result.
METRICS = {
    "per_second": Metric("requests per second", "", higher_is_better=True),
    "cpu_us": Metric("CPU time per request", "µs"),
    "main_us": Metric("main thread's CPU time", "µs"),
    "proxy_us": Metric("proxy's CPU time", "µs"),
    "wakeups": Metric("wakeups per 100 requests", ""),
    "p50_us": Metric("median latency", "µs"),
    "p99_us": Metric("p99 latency", "µs"),
    "p999_us": Metric("p99.9 latency", "µs"),
    "failovers": Metric("failovers", ""),
    "outage_ms": Metric("time without writes", "ms"),
    "bytes_per_key": Metric("bytes per key", ""),
    "bytes_each": Metric("bytes per connection", ""),
    "count": Metric("connections", "", higher_is_better=True),
    "max_ms": Metric("longest stall", "ms"),
    "p999_ms": Metric("p99.9 latency of PING", "ms"),
    "work_seconds": Metric("duration", "s"),
    "load_seconds": Metric("load time", "s"),
    "start_cpu_seconds": Metric("CPU time", "s"),
    "save_seconds": Metric("duration", "s"),
    "of_throughput": Metric("relative throughput", "", higher_is_better=True),
    "extra_mb": Metric("extra memory", "MB"),
    "peak_mb": Metric("peak memory", "MB"),
    "extra_percent": Metric("extra memory", "% of the value's"),
    "used_of_text": Metric("used memory / text", ""),
    "resident_of_text": Metric("resident memory / text", ""),
    "sync_seconds": Metric("time until the link is up", "s"),
    "caught_up_seconds": Metric("time until in sync", "s"),
    "sync_extra_mb": Metric("primary's extra memory", "MB"),
    "writes_per_second": Metric("writes per second", "", higher_is_better=True),
    "of_file_off": Metric("throughput relative to no AOF", "", higher_is_better=True),
    "of_live_data": Metric("memory relative to a fresh server", ""),
}
NOT_MEASURED = "not measured"


def number(value: float) -> str:
    """Three significant digits, and at most two decimals."""
    value = float(f"{value:.3g}")
    return f"{value:,.{0 if abs(value) >= 100 else 1 if abs(value) >= 10 else 2}f}"


@dataclasses.dataclass(frozen=True)
class Spread:
    """One value for each round. It is false if there is none."""

    rounds: dict[int, float]

    def __bool__(self) -> bool:
        return bool(self.rounds)

    @property
    def median(self) -> float:
        return statistics.median(self.rounds.values())

    @property
    def low(self) -> float:
        return min(self.rounds.values())

    @property
    def high(self) -> float:
        return max(self.rounds.values())

    def brief(self, unit: str = "") -> str:
        return f"{number(self.median)} {unit}".strip() if self else NOT_MEASURED

    def __str__(self) -> str:
        return f"{number(self.median)} ({number(self.low)}–{number(self.high)})" if self else NOT_MEASURED


def by_round(pieces: dict[tuple[int, int], float]) -> Spread:
    """A round's value is the median of its pieces."""
    rounds: dict[int, list[float]] = {}
    for (round_number, _), value in pieces.items():
        rounds.setdefault(round_number, []).append(value)
    return Spread({round_number: statistics.median(values) for round_number, values in rounds.items()})


class Figures:
    def __init__(self, samples: list[dict[str, Any]]) -> None:
        self.samples = samples

    def _pieces(self, work: str, make: str, metric: str) -> dict[tuple[int, int], float]:
        return {(s["round"], s["piece"]): s[metric] for s in self.samples if (s["work"], s["make"]) == (work, make) and metric in s}

    def works(self, metric: str | None = None) -> list[str]:
        return list(dict.fromkeys(s["work"] for s in self.samples if metric is None or metric in s))

    def values(self, work: str, make: str | None, metric: str) -> list[float]:
        """The values of all pieces, of one make or of all."""
        return [s[metric] for s in self.samples if s["work"] == work and make in (None, s["make"]) and metric in s]

    def spread(self, work: str, make: str, metric: str) -> Spread:
        return by_round(self._pieces(work, make, metric))

    def median(self, work: str, make: str, metric: str) -> float | None:
        spread = self.spread(work, make, metric)
        return spread.median if spread else None

    def ratio(self, work: str, make: str, against: str, metric: str, against_work: str = "", against_metric: str = "") -> Spread:
        """The ratio within each round: piece by piece where the two took turns, and otherwise of the round's values."""
        ours, theirs = self._pieces(work, make, metric), self._pieces(against_work or work, against, against_metric or metric)
        if ours.keys() != theirs.keys():
            ours, theirs = ({(index, 0): value for index, value in by_round(pieces).rounds.items()} for pieces in (ours, theirs))
        return by_round({piece: value / theirs[piece] for piece, value in ours.items() if theirs.get(piece)})
