"""What a request costs in a whole deployment: a primary with two replicas, an AOF and three sentinels.

The primary has one core, and everything else shares the other with the load.
"""

import contextlib
import dataclasses
import itertools
import os
import pathlib

from aof_works import NO_REWRITE
from bench import Bench
from clients import load, load_anew
from failover import PLAIN, RECOMMENDED, start_group
from recommended import RecommendedGroup
from replicated import ReplicatedGroup
from replication_costs import DOWN_AFTER_MS
from servers import Failure, Server
from works import GET, SET

GROUP = "deployed"
KEYS = 200_000
OPTIONS = {"appendonly": "yes", "appendfsync": "everysec", **NO_REWRITE}
TURN_SECONDS = 0.25
SUSTAINED = 0.85  # of the fixed rate. The number of random arrivals in a turn varies by a few percent.


@dataclasses.dataclass(frozen=True)
class Traffic:
    name: str
    command: str
    pipeline: int = 1
    connections: int = 50
    rate: int = 0  # requests per second; 0 means as fast as the replies come

    @property
    def title(self) -> str:
        return f"{self.name} at {self.rate:,}/s" if self.rate else self.name


SATURATED = SETS, GETS, PIPELINED = Traffic("SET", SET.command), Traffic("GET", GET.command), Traffic("SET, pipeline 16", SET.command, 16)
FIXED_RATE = tuple(dataclasses.replace(traffic, rate=rate) for traffic, rate in zip(SATURATED, (10_000, 10_000, 80_000)))
ALONE = Traffic("SET, 1 client", SET.command, connections=1)
TRAFFIC = (*SATURATED, *FIXED_RATE, ALONE)


@dataclasses.dataclass(frozen=True)
class Deployment:
    group: ReplicatedGroup
    proxy: Server | None

    def work(self, traffic: Traffic) -> str:
        return traffic.title + (RECOMMENDED if self.proxy else PLAIN)

    def finish_writing(self) -> None:
        """Keeps this turn's replication and disk writes out of the next turn, which is another deployment's."""
        self.group.wait_for_replicas()
        for node in self.group.nodes:
            for path in pathlib.Path(node.folder.name).glob("appendonlydir/*.aof"):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # A full sync ends with a rewrite.
                    os.fsync(file.fileno())


def start(bench: Bench, stack: contextlib.ExitStack) -> list[Deployment]:
    """The groups start together, because that is mostly waiting."""
    groups, deployments = [], []
    for make in bench.in_turn(floor=False):
        for mode in (PLAIN, RECOMMENDED) if make.is_holdfast else (PLAIN,):
            with bench.attempt("starting a group", make):
                group = start_group(bench, stack, make, mode, **OPTIONS)
                group.start_sentinels(DOWN_AFTER_MS)
                groups.append(group)
    for group in groups:
        with bench.attempt("filling a group", group.make):
            group.wait_until_settled()
            load(group.primary, "SET key:{seq} {value}", requests=min(KEYS, bench.keys()), pipeline=32)
            deployment = Deployment(group, group.start_archiver_and_proxy() if isinstance(group, RecommendedGroup) else None)
            deployment.finish_writing()
            deployments.append(deployment)
    return deployments


def measure(bench: Bench, deployment: Deployment, traffic: Traffic, piece: int) -> None:
    group, proxy, work = deployment.group, deployment.proxy, deployment.work(traffic)
    front, shape = proxy or group.primary, {"connections": traffic.connections, "pipeline": traffic.pipeline}
    figures = load_anew(
        front, traffic.command, others=[server for server in group.servers() if server is not front],
        watch=group.primary.pid, keys=min(KEYS, bench.keys()), random_rate=traffic.rate, **shape,
        **bench.length(TURN_SECONDS / bench.split, **shape),
    )  # fmt: skip
    deployment.finish_writing()
    if figures["nulls"]:
        raise Failure(f"{group.make.name}: {figures['nulls']} reads of {work} missed")
    primary, requests = figures["watched"][0], figures["requests"]
    metrics = {"cpu_us": primary["cpu_us"] / requests, "wakeups": 100 * primary["wakeups"] / requests}
    if proxy:
        metrics["proxy_us"] = figures["server_cpu_us"]
    if not traffic.rate:
        metrics["per_second"] = figures["requests_per_second"]
    elif bench.scale != "smoke" and figures["requests_per_second"] < SUSTAINED * traffic.rate:
        bench.note(f"In a turn of round {bench.round + 1}, {group.make.name} did not sustain the rate of {work}.")
    bench.record(work, group.make, figures["noise"], piece, **metrics, p50_us=figures["p50_us"], p99_us=figures["p99_us"])


def deployed(bench: Bench) -> None:
    """The idle groups keep running, because their sentinels and leases would notice a pause."""
    with contextlib.ExitStack() as stack:
        deployments = start(bench, stack)
        for piece, traffic in itertools.product(range(bench.size(3, 2, 1) * bench.split), TRAFFIC):
            for deployment in deployments[::-1] if piece % 2 else deployments:
                if not bench.selects(deployment.work(traffic)):
                    continue
                with bench.attempt(deployment.work(traffic), deployment.group.make):
                    measure(bench, deployment, traffic, piece)
