"""What strict mode and the proxy cost. The primary has one core, and everything else shares the other with the load."""

import contextlib
import dataclasses

from bench import Bench
from clients import load, load_anew
from replicated import ReplicatedGroup
from servers import Server
from works import GET, SET

KEYS = 100_000
DOWN_AFTER_MS = 30_000  # The load must not cause a failover.
ALONE, MANY, PIPELINED = "1 client", "50 clients", "50 clients, pipeline 32"
SHAPES = {
    ALONE: {"connections": 1, "pipeline": 1},
    MANY: {"connections": 50, "pipeline": 1},
    PIPELINED: {"connections": 50, "pipeline": 32},
}
ASYNCHRONOUS, SYNCHRONOUS = "asynchronous replication", "synchronous replication"
DIRECT, PROXIED = "direct", "through the proxy"


def title(command: str, shape: str, way: str) -> str:
    return f"{command}, {shape}, {way}"


@dataclasses.dataclass(frozen=True)
class Target:
    way: str
    group: ReplicatedGroup
    front: Server  # where the clients connect
    options: dict[str, str] = dataclasses.field(default_factory=dict)  # of bench_load


def ready_group(bench: Bench, group: ReplicatedGroup, sentinels: bool) -> ReplicatedGroup:
    if sentinels:
        group.start_sentinels(DOWN_AFTER_MS)
    group.wait_until_settled()
    load(group.primary, "SET key:{seq} {value}", requests=min(KEYS, bench.keys()), pipeline=32)
    group.wait_for_replicas()
    return group


def take_turns(bench: Bench, targets: list[Target], command: str) -> None:
    """The idle groups keep running, because their sentinels and leases would notice a pause."""
    for shape, options in SHAPES.items():
        for piece in range(bench.size(2, 2, 1) * bench.split):
            for target in targets[::-1] if (bench.round + piece) % 2 else targets:
                work, group = title(command.split()[0], shape, target.way), target.group
                if not bench.selects(work):
                    continue
                with bench.attempt(work, group.make):
                    figures = load_anew(
                        target.front, command, others=[node for node in group.nodes if node is not target.front],
                        keys=min(KEYS, bench.keys()), **options, **bench.length(0.3 / bench.split, **options), **target.options,
                    )  # fmt: skip
                    group.wait_for_replicas()
                    bench.record_load(work, target.front, piece, figures)


def strict(bench: Bench) -> None:
    """For the peers, synchronous means a WAIT after each pipeline."""
    with contextlib.ExitStack() as stack:
        targets = []
        for make in bench.in_turn(floor=False):
            with bench.attempt("starting a group", make):
                plain = ready_group(bench, ReplicatedGroup(stack, make, 1), sentinels=False)
                targets.append(Target(ASYNCHRONOUS, plain, plain.primary))
                if make.is_holdfast:
                    group = ready_group(bench, ReplicatedGroup(stack, make, 1, strict=True), sentinels=True)
                    targets.append(Target(SYNCHRONOUS, group, group.primary))
                else:
                    targets.append(Target(SYNCHRONOUS, plain, plain.primary, {"last": "WAIT 1 0"}))
        take_turns(bench, targets, SET.command)


def proxy(bench: Bench) -> None:
    with contextlib.ExitStack() as stack:
        targets = []
        for make in bench.makes:
            if make.is_holdfast:
                with bench.attempt("starting a group with a proxy", make):
                    group = ready_group(bench, ReplicatedGroup(stack, make, 1), sentinels=True)
                    targets += [Target(DIRECT, group, group.primary), Target(PROXIED, group, group.start_proxy())]
        for work in (GET, SET):
            take_turns(bench, targets, work.command)
