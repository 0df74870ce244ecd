"""The results that open the page: what each chart shows, and the text that explains it.

The text says how a result was measured. Any figure in it is computed from the samples, and it never says who wins.
"""

import dataclasses
from collections.abc import Callable, Iterable

import deployed
import failover
import memory_kinds as kinds
import persistence
import replication_costs as costs
import syncing
import threads
import works
from charts import Bar, Panel
from figures import Figures, Spread
from servers import OURS, PEERS, REDIS, VALKEY

MAKES = (OURS, *PEERS)


@dataclasses.dataclass(frozen=True)
class Headline:
    heading: str
    group: str
    rows: list[list[Panel]]
    text: str
    conclusion: Callable[[Figures, dict[str, str]], str] = lambda figures, names: ""

    @property
    def anchor(self) -> str:
        return self.heading.lower().replace("/", "").replace(" ", "-")


def of_all(work: str, metric: str, title: str = "") -> Panel:
    return Panel(title or work, metric, tuple(Bar(work, make) for make in MAKES))


def throughputs(measured: Iterable[works.Work]) -> list[Panel]:
    return [of_all(work.title, "per_second") for work in measured]


def deployment_cost(traffic: deployed.Traffic, metric: str) -> Panel:
    ours = (Bar(traffic.title + mode, OURS, mode) for mode in (failover.RECOMMENDED, failover.PLAIN))
    return Panel(traffic.title, metric, (*ours, *(Bar(traffic.title, peer) for peer in PEERS)))


def deployment_conclusion(figures: Figures, _: dict[str, str]) -> str:
    primary, proxy = (figures.spread(deployed.SETS.title + failover.RECOMMENDED, OURS, metric) for metric in ("cpu_us", "proxy_us"))
    if not primary or not proxy:
        return ""
    return f"In the recommended deployment with one proxy, a SET costs the primary {primary.brief('µs')} and the proxy {proxy.brief('µs')}."


def outage(fault: str, metric: str = "outage_ms") -> Panel:
    ours = (Bar(fault + mode, OURS, mode) for mode in reversed(failover.MODES))
    return Panel(fault, metric, (*ours, *(Bar(fault, peer) for peer in PEERS)))


def metric_of(shape: str) -> str:
    return "p50_us" if shape == costs.ALONE else "per_second"


def strict_cost(shape: str) -> Panel:
    plain, waiting = (costs.title("SET", shape, way) for way in (costs.ASYNCHRONOUS, costs.SYNCHRONOUS))
    bars = (bar for make in MAKES for bar in (Bar(plain, make), Bar(waiting, make, ", strict" if make == OURS else ", WAIT")))
    return Panel(shape, metric_of(shape), tuple(bars))


def proxy_cost(command: str, shape: str) -> Panel:
    direct, proxied = (costs.title(command, shape, way) for way in (costs.DIRECT, costs.PROXIED))
    return Panel(f"{command}, {shape}", metric_of(shape), (Bar(direct, OURS), Bar(proxied, OURS, ", proxy")))


def synchronous_share(figures: Figures, make: str, shape: str = costs.PIPELINED) -> Spread:
    """Throughput in strict mode or with WAIT, relative to asynchronous replication."""
    waiting, plain = (costs.title("SET", shape, way) for way in (costs.SYNCHRONOUS, costs.ASYNCHRONOUS))
    return figures.ratio(waiting, make, make, "per_second", against_work=plain)


def strict_conclusion(figures: Figures, _: dict[str, str]) -> str:
    alone, pipelined = (synchronous_share(figures, OURS, shape) for shape in (costs.ALONE, costs.PIPELINED))
    if not alone or not pipelined:
        return ""
    return (
        f"Strict mode reaches {alone.median:.0%} of the default mode's throughput with one client, and {pipelined.median:.0%} with "
        "50 pipelining clients."
    )


def proxy_conclusion(figures: Figures, _: dict[str, str]) -> str:
    direct, proxied = (figures.median(costs.title("GET", costs.ALONE, way), OURS, "p50_us") for way in (costs.DIRECT, costs.PROXIED))
    cpu = figures.spread(costs.title("GET", costs.MANY, costs.PROXIED), OURS, "cpu_us")
    if not (direct and proxied and cpu):
        return ""
    return f"A single GET takes {proxied:.0f} µs instead of {direct:.0f} µs. With 50 clients, the proxy uses {cpu.brief('µs')} of CPU time per GET."


def ceiling(figures: Figures, names: dict[str, str]) -> str:
    times = {make: [figures.median(work, make, "main_us") for work in threads.BACKLOG_WORKS] for make in (OURS, REDIS)}
    limits = {make: [f"{1 / microseconds:.2f}" for microseconds in pair if microseconds] for make, pair in times.items()}
    projection = ""
    if all(len(pair) == 2 for pair in limits.values()):
        projection = (
            f"With enough cores, the times with a backlog would limit Holdfast to {limits[OURS][0]} million SETs per second, or {limits[OURS][1]} "
            f"million with pipelines of 10, and {names[REDIS]} to {limits[REDIS][0]} and {limits[REDIS][1]} million. "
            "**This is a projection, not measured throughput.** "
        )
    return projection + (
        "Two cores cannot show how a server scales. On a machine with more, `tests/bench/run threads proxies` measures the real "
        "throughput of all three servers by the number of I/O threads, and that of a strict group by the number of proxies."
    )


HEADLINES = [
    Headline(
        "A whole deployment", deployed.GROUP,
        [[deployment_cost(traffic, metric) for traffic in row]
         for row, metric in ((deployed.SATURATED, "cpu_us"), (deployed.SATURATED, "per_second"), (deployed.FIXED_RATE, "cpu_us"))],
        "A primary has two replicas and three sentinels, and every node has an AOF with `appendfsync everysec`. The recommended "
        "deployment uses [the samples](../configs/recommended), without passwords, HTTP and joining by name. It is in strict mode, its "
        "clients connect through one proxy, and an archiver stores every write in a directory. Several proxies "
        "[cost the primary more](../tests/bench/README.md#trunks), because fewer requests share a packet. Fifty clients use "
        f"{deployed.KEYS:,} keys with 64-byte values. In the first two rows, they send as fast as the replies come. In the third, they "
        "send at random times, at a fixed average rate. The CPU time is that of the primary, which has its own core. The replicas, the "
        "sentinels, the proxy and the archiver share the other core with the load generator, which limits the throughput and adds to "
        "the latency. "
        "[A table below](#the-deployment-in-detail) has the latencies and the proxy's CPU time.",
        deployment_conclusion,
    ),
    Headline(
        "Failover", "failover",
        [[outage(failover.KILLED), outage(failover.SILENT), outage(failover.HUNG_DISK)],
         [outage(failover.SLOW_SCRIPT), outage(failover.SLOW_SCRIPT, "failovers")]],
        "The total time from the fault until a primary accepts a write, including the `down-after-milliseconds` of "
        f"{failover.DOWN_AFTER_MS}. That timeout starts at the primary's last reply, so the total can be shorter. Each group has two "
        "replicas and three sentinels of the same product. The primary is killed with SIGKILL, or silenced with SIGSTOP so that its connections "
        "stay open. The client polls the sentinels every 2 ms, or just waits on its connection to the proxy. A client library adds its "
        "own timeouts.",
        lambda figures, names: (
            "All three products have that timeout and a quorum of 2. Holdfast also has its built-in `busy-timeout` of 15 s and "
            "`sick-timeout` of 3 s, which the peers do not have. Only [the recommended deployment](#a-whole-deployment) has the proxy, and "
            "`fast-down`, which does not wait for a crashed primary. For the hung disk, all nodes have `appendfsync always`, "
            "and the primary's fsync calls never return. Holdfast waits for the slow script on purpose: a failover can let "
            "writes continue sooner, but discards whatever the script writes."
        ),
    ),
    Headline(
        "Throughput", "string", [throughputs([works.SET, works.GET]), throughputs([works.SET_PIPELINED, works.GET_PIPELINED, works.INCR])],
        "One core serves 50 clients, with a million keys and 64-byte values. [Further results](#further-results) gives the CPU time "
        "of these requests.",
    ),
    Headline(
        "Latency", "string",
        [[of_all(work.title, metric, title) for metric in ("p50_us", "p99_us", "p999_us")]
         for work, title in ((works.GET_ALONE, "1 client"), (works.GET, "50 clients"))],
        "The round trip of a GET for one client, and for 50 clients that keep the server saturated.",
    ),
    Headline(
        "Other commands", "commands", [throughputs(works.COMMAND_WORKS[first : first + 3]) for first in (0, 3, 6)],
        "Collections, a script and large values, again with 50 clients.",
    ),
    Headline(
        "I/O threads", "main-thread",
        [[Panel(work, "main_us", (Bar(work, OURS), Bar(work, REDIS), Bar(work, VALKEY, ", at most"))) for work in row]
         for row in (threads.MAIN_THREAD_WORKS, threads.BACKLOG_WORKS)],
        "All three servers execute commands on one thread, so the CPU time that a request leaves on that thread bounds their throughput. "
        f"Here {threads.CLIENTS} clients write. In the first row, nothing is pinned to a core, and the main thread wakes up for a few "
        "requests at a time. In the second, it shares a core with a busy loop, so requests queue up as they do at a server's limit. "
        "Valkey's main thread spins while it waits, so its figures are only upper bounds.",
        ceiling,
    ),
    Headline(
        "Memory", "memory",
        [[of_all(kind.title, "bytes_per_key") for kind in row] for row in (
            (kinds.STRINGS, kinds.HASHES, kinds.SETS), (kinds.LISTS, kinds.SORTED_SETS, kinds.EXPIRING), (kinds.SESSIONS, kinds.COMPRESSED),
        )],
        f"The growth of resident memory for [typical application data](../tests/bench/memory_kinds.py): {kinds.KEYS:,} small keys, "
        f"{kinds.SESSIONS.keys:,} JSON values or {kinds.EXPIRING.keys:,} large hashes. The figures vary with the number of keys, because "
        "hash tables grow in steps. [Compression](operating/tuning.md#compress-values) is an option of Holdfast, so the peers store those "
        "values as they are.",
    ),
    Headline(
        "Snapshots", "snapshot", [[of_all(persistence.BGSAVE, metric) for metric in ("extra_mb", "max_ms", "save_seconds")]],
        f"BGSAVE of {persistence.SNAPSHOT_KEYS:,} keys with 100-byte values during {syncing.RATE:,} writes per second, on two cores. "
        "Extra memory includes the pages that a forked child copies. The stall is the longest reply time of a PING that is sent every "
        "0.5 ms.",
    ),
    Headline(
        "Durable writes", "durability", [[of_all(work, "per_second") for work in persistence.AOF_WORKS]],
        "SETs of 50 clients with the AOF enabled. The first two results depend on this machine's disk. The third adds a delay to every "
        "fsync, to resemble network storage.",
    ),
    Headline(
        "Strict mode", "strict", [[strict_cost(shape) for shape in costs.SHAPES]],
        "SETs on a primary with one replica, in the default asynchronous mode and in [strict mode](operating/strict-mode.md). The "
        "closest that the peers offer is `WAIT 1 0` after each pipeline, which guarantees less. The replica shares its core with the "
        "load generator, so waiting for it costs more than on separate machines, but there is no network delay.",
        strict_conclusion,
    ),
    Headline(
        "Proxy", "proxy", [[proxy_cost(command, shape) for shape in costs.SHAPES] for command in ("GET", "SET")],
        "Requests to a primary with one replica, directly and through the [proxy](operating/proxy.md). The proxy shares one core with "
        "the load generator and the replica, so its CPU time lowers the throughput.",
        proxy_conclusion,
    ),
]  # fmt: skip
