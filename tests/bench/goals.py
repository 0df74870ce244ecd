"""The goals that the figures are held against: each gives what was measured in words, and whether it is enough."""

import statistics
from collections.abc import Iterator

import archive_costs
import deployed
import json_bloom
import site_costs
from aof_works import EVERYSEC, READS, WRITES, WRITES_BENCHMARK, WRITES_DISTANT, WRITES_JOURNALED, WRITES_SHARED
from caching import MANY, ONE
from failover import RECOMMENDED
from figures import Figures
from headlines import synchronous_share
from memory_kinds import KINDS, LISTS, SORTED_SETS, STRINGS
from saving import ON_BOTH_CORES
from servers import FLOOR, OURS, PEERS, REDIS
from stalls import IDLE, WRITES as WRITES_ALONE
from threads import BACKLOG_WORKS, MAIN_THREAD_WORKS
from tls_works import GET, GET_PIPELINED, HANDSHAKES, IDLE as IDLE_TLS
from works import INCR, SCRIPT_WORKS

OLD_REDIS = "Redis 7.0"
PLAIN = ["SET", "GET"]
PIPELINED = [f"{work}, pipeline 32" for work in PLAIN]
# Server CPU for a request, of redis-server's, at most.
TYPES = {"ZRANK in 1M, pipeline 32": 0.35} | {
    f"{work}, pipeline 32": 0.67
    for work in ("LPUSH", "HSET", "SADD", "XADD", "LRANGE of 100", "ZRANGE of 100", "MGET of 100", "ZADD to 1M")
}
# The primary's CPU time in a deployment, of the faster peer's, at most: by traffic, and by what follows it in the work's name.
DEPLOYED = {
    deployed.SETS.name: {"": 0.75, RECOMMENDED: 0.3}, deployed.GETS.name: {"": 0.8, RECOMMENDED: 0.2},
    deployed.PIPELINED.name: {"": 0.4, RECOMMENDED: 0.55},
}  # fmt: skip
# The same for the proxy's CPU time when the clients saturate it.
PROXY = {deployed.SETS: 0.5, deployed.GETS: 0.7, deployed.PIPELINED: 0.22}
Judged = tuple[str, str, bool | None]


def goals(group: str, figures: Figures, names: dict[str, str]) -> Iterator[Judged]:
    """Yields (goal, measured, met) for what one group measured. A margin over redis-server refers to OLD_REDIS, so `met` is
    None if another version ran."""

    def ratio(goal, work, metric, bound, against=REDIS, more=False):
        if spread := figures.ratio(work, OURS, against, metric):
            applies = bound == 1 or against != REDIS or names[REDIS] == OLD_REDIS
            yield goal, f"{spread.median:.2f}", (spread.median >= bound if more else spread.median <= bound) if applies else None

    if group == deployed.GROUP:  # Its works have the same names as those of a single node.
        yield from deployment(figures, names)
        return
    yield from beside_current_peers(figures, names)
    for work in PLAIN:
        yield from ratio(f"{work}: server CPU at most 1.05 of the floor's", work, "cpu_us", 1.05, against=FLOOR)
        yield from ratio(f"{work}: server CPU below redis-server's", work, "cpu_us", 1.0)
        yield from ratio(f"{work}: throughput not below redis-server's", work, "per_second", 1.0, more=True)
        yield from ratio(f"{work}: p99 not above redis-server's", work, "p99_us", 1.0)
    for work in PIPELINED:
        yield from ratio(f"{work}: server CPU at most 0.45 of redis-server's", work, "cpu_us", 0.45)
        yield from ratio(f"{work}: throughput at least 1.7 of redis-server's", work, "per_second", 1.7, more=True)
        yield from ratio(f"{work}: p99 not above redis-server's", work, "p99_us", 1.0)
    for work, bound in TYPES.items():
        yield from ratio(f"{work}: server CPU at most {bound:.2f} of redis-server's", work, "cpu_us", bound)
    for work in SCRIPT_WORKS:
        yield from ratio(f"{work.title}: server CPU at most 0.60 of redis-server's", work.title, "cpu_us", 0.6)
    for work, bound in ((GET, 0.85), (GET_PIPELINED, 0.5)):
        yield from ratio(f"{work}: server CPU at most {bound:.2f} of redis-server's", work, "cpu_us", bound)
    yield from ratio(f"{HANDSHAKES}: p99 at most 0.3 of redis-server's", HANDSHAKES, "p99_us", 0.3)
    yield from ratio(f"2,000 {IDLE_TLS}: at most 0.5 of redis-server's memory", f"2,000 {IDLE_TLS}", "bytes_each", 0.5)
    for work, bound in (("sorted set of 2M members of 16 B", 0.55), ("2M keys of 16 + 16 B", 0.52), ("2M keys of 16 + 16 B with a TTL", 0.50)):
        yield from ratio(f"{work}: at most {bound:.2f} of redis-server's memory", work, "bytes_per_key", bound)
    for work, bound in ((ONE, 0.5), (MANY, 0.1)):
        yield from ratio(f"{work}: at most {bound:.1f} of redis-server's memory", work, "bytes_per_key", bound)
    for work in figures.works("load_seconds"):
        bound = 0.5 if work.startswith("RDB") else 0.6
        yield from ratio(f"{work}: at most {bound:.2f} of redis-server's time to load", work, "load_seconds", bound)
    for work in (WRITES, WRITES_BENCHMARK, WRITES_DISTANT, WRITES_SHARED, WRITES_JOURNALED):
        yield from ratio(f"{work}: throughput at least 1.6 of redis-server's", work, "per_second", 1.6, more=True)
    yield from ratio(f"{READS}: throughput at least 1.9 of redis-server's", READS, "per_second", 1.9, more=True)
    yield from ratio(f"{READS}: p99 at most 0.5 of redis-server's", READS, "p99_us", 0.5)
    yield from bounded(figures)
    yield from json_bloom.goals(figures)
    yield from site_costs.goals(figures)
    yield from archive_costs.goals(figures)
    yield from stalls(figures)
    yield from saves(figures, ratio)
    yield from syncs(figures, ratio)
    for work in figures.works("bytes_each"):
        yield from ratio(f"{work}: memory not above redis-server's", work, "bytes_each", 1.0)
    for work in figures.works("count"):
        yield from ratio(f"{work}: not fewer than redis-server's", work, "count", 1.0, more=True)


def of_better_peer(figures: Figures, names: dict[str, str], work: str, metric: str, what: str, bound: float, **against: str) -> Iterator[Judged]:
    """`against` is for Figures.ratio."""
    ratios = [spread.median for peer in PEERS if names[peer] != OLD_REDIS and (spread := figures.ratio(work, OURS, peer, metric, **against))]
    if ratios:
        yield f"{work}: {what} at most {bound} of the better peer's", f"{max(ratios):.2f}", max(ratios) <= bound


def deployment(figures: Figures, names: dict[str, str]) -> Iterator[Judged]:
    for traffic in deployed.TRAFFIC:
        for mode, bound in DEPLOYED.get(traffic.name, {}).items():
            yield from of_better_peer(figures, names, traffic.title + mode, "cpu_us", "the primary's CPU", bound, against_work=traffic.title)
    for traffic, bound in PROXY.items():
        against = {"against_work": traffic.title, "against_metric": "cpu_us"}
        yield from of_better_peer(figures, names, traffic.title + RECOMMENDED, "proxy_us", "the proxy's CPU", bound, **against)


def beside_current_peers(figures: Figures, names: dict[str, str]) -> Iterator[Judged]:
    margins = [(work, "cpu_us", 0.4, "server CPU") for work in (*PIPELINED, INCR.title)]
    margins += [(kind.title, "bytes_per_key", 0.75, "memory") for kind in (STRINGS, LISTS, SORTED_SETS)]
    for work, metric, bound, what in margins:
        yield from of_better_peer(figures, names, work, metric, what, bound)
    for work, pipeline in (MAIN_THREAD_WORKS | BACKLOG_WORKS).items():
        if pipeline == 1 and names[REDIS] != OLD_REDIS and (spread := figures.ratio(work, OURS, REDIS, "main_us")):
            yield f"{work}: at most 0.6 of Redis's time on the main thread", f"{spread.median:.2f}", spread.median <= 0.6
    for work, bound in zip(MAIN_THREAD_WORKS, (1.0, 0.5)):
        if spread := figures.spread(work, OURS, "main_us"):
            yield f"{work}: at most {bound} µs on the main thread", f"{spread.median:.2f}", spread.median <= bound
    if share := synchronous_share(figures, OURS):
        yield "strict mode, pipeline 32: at least 0.8 of plain mode's throughput", f"{share.median:.2f}", share.median >= 0.8


def stalls_each_time(work, stall, quiet):
    """Each longest stall against that of the same load without it, at nearly the same time. The machine's own pauses are
    in both, and either may have the longest by chance: the median decides, as elsewhere."""
    times = list(zip(stall, quiet))
    over = statistics.median(during - without for during, without in times)
    goal = f"{work}: longest stall at most 2 ms over that of the same load without it, in the median"
    shown = ", ".join(f"{during:.1f} to {without:.1f}" for during, without in times)
    return goal, f"{over:+.1f} ms ({shown})", over <= 2


def saves(figures, ratio):
    for work in figures.works("stall_ms"):
        stall, quiet = (figures.values(work, "holdfast", metric) for metric in ("stall_ms", "quiet_ms"))
        if not stall:
            continue
        yield stalls_each_time(work, stall, quiet)
        extra, bound, kept = (figures.median(work, "holdfast", name) for name in ("extra_mb", "extra_bound_mb", "of_throughput"))
        yield f"{work}: at most {bound:.0f} MB of memory more", f"{extra:.0f} MB", extra <= bound
        if work.endswith(ON_BOTH_CORES):  # who runs where is the kernel's choice there, and differs from run to run
            goal = f"{work}: throughput meanwhile, of that without it, at least twice redis-server's"
            yield from ratio(goal, work, "of_throughput", 2.0, more=True)
        else:
            yield f"{work}: at least 0.85 of the throughput without it", f"{kept:.2f}", kept >= 0.85
        yield from ratio(f"{work}: time not above redis-server's", work, "save_seconds", 1.0)


def syncs(figures, ratio):
    for work in figures.works("sync_seconds"):
        yield from ratio(f"{work}: at most 0.70 of redis-server's time", work, "sync_seconds", 0.7)
        extra, stall, quiet = (figures.values(work, "holdfast", f"sync_{name}") for name in ("extra_mb", "stall_ms", "quiet_ms"))
        if not stall:
            continue
        yield f"{work}: at most 96 MB of the primary's memory more", f"{max(extra):.0f} MB", max(extra) <= 96
        yield stalls_each_time(work, stall, quiet)


def bounded(figures):
    """Goals with a bound of their own rather than a ratio."""
    for work in figures.works("bytes_per_key"):
        value = figures.median(work, "holdfast", "bytes_per_key")
        if work.startswith("10M") and value is not None:
            yield f"{work}: at most 155 bytes a key", f"{value:.0f}", value <= 155
    for kind in KINDS:
        value = figures.median(kind.title, "holdfast", "bytes_per_key")
        if value is not None and kind.goal:
            yield f"{kind.title}: at most {kind.goal} bytes a key", f"{value:.0f}", round(value) <= kind.goal
    for work in figures.works("extra_mb"):
        value = figures.median(work, "holdfast", "extra_mb")
        if "EVALs" in work and value is not None:
            yield f"{work}: at most 16 MB of memory more", f"{value:.1f} MB", value <= 16
    value = figures.median(EVERYSEC, "holdfast", "of_file_off")
    if value is not None:
        yield f"{EVERYSEC}: throughput at least 0.95 of that with the file off", f"{value:.2f}", value >= 0.95
    for work in figures.works("of_live_data"):
        value = figures.median(work, "holdfast", "of_live_data")
        if value is not None:
            yield f"{work}: resident memory at most 1.4 of the live data's", f"{value:.2f}", value <= 1.4


def stalls(figures):
    """The worst round counts, against the machine's worst without background work in the same run."""
    quiet = figures.values(IDLE, None, "max_ms") + figures.values(WRITES_ALONE, None, "max_ms")
    for work in figures.works("max_ms"):
        longest = figures.values(work, "holdfast", "max_ms")
        if work not in (IDLE, WRITES_ALONE) and longest and quiet:
            goal = f"{work}: longest stall at most 2 ms over that without background work ({max(quiet):.1f} ms)"
            yield goal, f"{max(longest):.1f} ms", max(longest) <= max(quiet) + 2
