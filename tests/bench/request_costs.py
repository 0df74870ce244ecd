"""The rows of tests/bench/costs, and how each is counted."""

import contextlib
import functools
import pathlib
from collections.abc import Callable

import callgrind
import machine
from callgrind import LAUNCHER, Counter, Counts
from clients import load
from deployed import OPTIONS
from recommended import node_options
from replicated import ReplicatedGroup
from servers import Failure, Make, Server
from works import GET, RATE_LIMITER, SET, TEN_FIELDS, Work

KEYS = 500  # Every row uses many keys, because the random hash seed makes some lookups longer than others.
ROUNDS, ROUND_TRIPS = 4, 400
PATIENCE_SECONDS = 120
DOWN_AFTER_MS = 60_000  # A primary under Callgrind is slow, and must not be replaced for that.
CORES = (min(machine.ALL_CORES),)
TEN_MEMBERS = "".join(f" {{rand:1000000}} member:{number}" for number in range(10))

# A setup starts its servers, and returns those that are counted by their roles. The client connects to the last one.
Setup = Callable[[contextlib.ExitStack, Make], dict[str, Server]]
# The costs per request, by row and role.
Costs = dict[tuple[str, str], Counts]


def single(stack: contextlib.ExitStack, make: Make) -> dict[str, Server]:
    return {"node": stack.enter_context(Server(make, PATIENCE_SECONDS, cores=CORES, load_cores=CORES, launcher=LAUNCHER))}


def replicated(stack: contextlib.ExitStack, make: Make, strict: bool = False, **options: str) -> dict[str, Server]:
    place = {"launcher": LAUNCHER, "patience": PATIENCE_SECONDS, "load_cores": CORES}
    group = ReplicatedGroup(stack, make, 2, strict, CORES, CORES, **place, **(options | OPTIONS))
    if strict:
        group.start_sentinels(DOWN_AFTER_MS)
    group.wait_until_settled()
    servers = {"primary": group.primary} | ({"proxy": group.start_proxy(**place)} if strict else {})
    # Sentinels take no part in a request, but their monitoring traffic would add to the counts for as long as a round takes.
    for sentinel in group.sentinels:
        sentinel.pause()
    return servers


def recommended(stack: contextlib.ExitStack, make: Make) -> dict[str, Server]:
    # I/O threads would make the counts vary.
    return replicated(stack, make, strict=True, **node_options("io-threads"))


ROWS: dict[Setup, list[Work]] = {
    single: [
        Work("get", GET.command),
        Work("set", SET.command),
        Work("get-pipelined", GET.command, 16),
        Work("set-pipelined", SET.command, 16),
        Work("hset", "HSET hash:{key} field:{rand:10} {value}", 16, prepare=(("HSET hash:{seq}" + TEN_FIELDS, KEYS),)),
        Work("lpush", "LPUSH list:{key} {value}", 16),
        Work("lrange", "LRANGE long:{key} 0 19", prepare=(("RPUSH long:{seq}" + " {value}" * 20, KEYS),)),
        Work("zadd", "ZADD sorted:{key} {rand:1000000} member:{rand:10}", 16, prepare=(("ZADD sorted:{seq}" + TEN_MEMBERS, KEYS),)),
        Work("xadd", "XADD stream:{key} MAXLEN ~ 1000 1-* field {value}", 16),
        Work("script", "1 calls:{key} 3600000 1000000", 16, script=RATE_LIMITER.script),
    ],
    replicated: [Work("replicated-set", SET.command), Work("replicated-set-pipelined", SET.command, 16)],
    recommended: [
        Work("recommended-get", GET.command),
        Work("recommended-set", SET.command),
        Work("recommended-set-pipelined", SET.command, 16),
    ],
}


def cheapest_round(counters: dict[str, Counter], send: Callable[..., dict], rounds: int) -> dict[str, Counts]:
    """Timers and heartbeats only add to a round, so the lowest counts are closest to those of the load alone."""
    files = []
    for index in range(1 + rounds):  # The first round also has all that came before it.
        if send(seed=2 + index)["nulls"]:
            raise Failure("Some reads did not find their keys.")
        files.append({role: counter.end_round() for role, counter in counters.items()})
    counts = {role: [callgrind.read(written[role]) for written in files[1:]] for role in counters}
    return {role: Counts(*map(min, zip(*counts[role]))) for role in counters}


def measure(make: Make, setup: Setup, works: list[Work], generator: pathlib.Path, rounds: int) -> Costs:
    """There is only one connection, because chance would decide how many requests of several clients share a turn of the event loop."""
    costs: Costs = {}
    with contextlib.ExitStack() as stack:
        servers = setup(stack, make)
        *_, front = servers.values()
        counters = {role: Counter(server) for role, server in servers.items()}
        send = functools.partial(load, front, generator=generator, connections=1, keys=KEYS)
        send("SET key:{seq} {value}", requests=KEYS, pipeline=32)
        connecting = cheapest_round(counters, functools.partial(send, "PING", requests=1), rounds)
        for work in works:
            for template, requests in work.prepare:
                send(template, requests=requests, pipeline=32)
            command = f"EVALSHA {front.call('SCRIPT', 'LOAD', work.script)} {work.command}" if work.script else work.command
            requests = ROUND_TRIPS if work.pipeline == 1 else ROUND_TRIPS // 2 * work.pipeline
            send_round = functools.partial(send, command, requests=requests, pipeline=work.pipeline)
            for role, counts in cheapest_round(counters, send_round, rounds).items():
                costs[work.title, role] = Counts(*((count - fixed) / requests for count, fixed in zip(counts, connecting[role])))
    return costs
