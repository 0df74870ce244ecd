"""Throughput, latency and CPU time of single commands, on servers that hold the same data and take turns."""

import dataclasses
import functools

from bench import MILLION, Bench
from clients import load, load_anew
from servers import FLOOR, Failure, Server


@dataclasses.dataclass(frozen=True)
class Work:
    title: str
    command: str
    pipeline: int = 1
    connections: int = 50
    keys: int = MILLION  # {key} is below this
    prepare: tuple[tuple[str, int], ...] = ()  # templates, and how many requests of each come first
    floor: bool = False
    script: str = ""  # runs by EVALSHA; `command` is then the rest of that


SET = Work("SET", "SET key:{key} {value}", floor=True)
GET = Work("GET", "GET key:{key}", floor=True)
GET_ALONE = Work("GET, 1 client", GET.command, connections=1)
SET_PIPELINED = Work("SET, pipeline 32", SET.command, 32, floor=True)
GET_PIPELINED = Work("GET, pipeline 32", GET.command, 32, floor=True)
INCR = Work("INCR, pipeline 32", "INCR counter:{key}", 32, keys=100_000, prepare=(("INCR counter:{seq}", 100_000),))
STRING_WORKS = [SET, GET, GET_ALONE, SET_PIPELINED, GET_PIPELINED, INCR]

RATE_LIMITER = Work("EVALSHA of a rate limiter, pipeline 32", "1 calls:{rand:100000} 60000 1000000", 32, script="""
    local count = redis.call('INCR', KEYS[1])
    if redis.call('PTTL', KEYS[1]) < 0 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
    return {count <= tonumber(ARGV[2]) and 1 or 0, redis.call('PTTL', KEYS[1])}""")  # fmt: skip
SCRIPT_WORKS = [
    Work("EVALSHA of one GET, pipeline 32", "1 key:{key}", 32, script="return redis.call('GET', KEYS[1])"),
    RATE_LIMITER,
    Work("EVALSHA that computes", "0", script="""
        local primes, found = {}, 0
        for i = 2, 2000 do
          local prime = true
          for j = 1, found do
            if primes[j] * primes[j] > i then break end
            if i % primes[j] == 0 then prime = false break end
          end
          if prime then found = found + 1 primes[found] = i end
        end
        return found"""),
]  # fmt: skip

TEN_FIELDS = "".join(f" field:{number} {{value}}" for number in range(10))
LONG_LIST = (("RPUSH long {value}", 100),)
LARGE_VALUES = (("SET large:{seq} {value:65536}", 1000),)
LARGE_SORTED_SET = (("ZADD sorted {rand:1000000} member:{seq}", MILLION),)

COMMAND_WORKS = [
    Work("HSET, pipeline 32", "HSET hash:{key} field:{rand:10} {value}", 32, keys=100_000,
         prepare=(("HSET hash:{seq}" + TEN_FIELDS, 100_000),)),
    Work("LPUSH, pipeline 32", "LPUSH list:{rand:1000} {value}", 32),
    Work("XADD, pipeline 32", "XADD stream:{rand:1000} MAXLEN ~ 1000 * field {value}", 32),
    Work("ZADD to 1M, pipeline 32", "ZADD sorted {rand:1000000} member:{key}", 32, prepare=LARGE_SORTED_SET),
    dataclasses.replace(RATE_LIMITER, title="Lua rate limiter, pipeline 32"),
    Work("MGET of 100", "MGET" + " key:{key}" * 100),
    Work("LRANGE of 100", "LRANGE long 0 99", prepare=LONG_LIST),
    Work("SET of 64 KB", "SET large:{key} {value:65536}", keys=1000, prepare=LARGE_VALUES),
    Work("GET of 64 KB", "GET large:{key}", keys=1000, prepare=LARGE_VALUES),
]  # fmt: skip

TYPE_WORKS = [
    Work("MSET of 10", "MSET" + " key:{key} {value}" * 10),
    Work("MGET of 100, pipeline 32", "MGET" + " key:{key}" * 100, 32),
    Work("LRANGE of 100, pipeline 32", "LRANGE long 0 99", 32, prepare=LONG_LIST),
    Work("SADD, pipeline 32", "SADD set:{rand:1000} member:{rand:1000}", 32),
    Work("ZRANK in 1M, pipeline 32", "ZRANK sorted member:{key}", 32, prepare=LARGE_SORTED_SET),
    Work("ZRANGE of 100, pipeline 32", "ZRANGE ranking 0 99", 32, prepare=(("ZADD ranking {seq} member:{seq}", 1000),)),
]


def run_works(bench: Bench, works: list[Work], seconds: float) -> None:
    """`seconds` is the length of a turn. It must be many times the latency of the slowest work."""
    options = {"maxclients": max(work.connections for work in works) + 100}
    with bench.paused_servers(bench.fill, floor=any(work.floor for work in works), **options) as servers:
        for work in works:
            taking_part = [server for server in servers if work.floor or server.make.name != FLOOR]
            measure = functools.partial(measure_work, bench, work, seconds / bench.split)
            bench.take_turns(work.title, taking_part, measure, pieces=bench.size(3, 2, 1) * bench.split)


def measure_work(bench: Bench, work: Work, seconds: float, server: Server, piece: int) -> None:
    for template, requests in work.prepare if piece == 0 else ():
        load(server, template, requests=min(requests, bench.keys()), pipeline=32)
    command = f"EVALSHA {server.call('SCRIPT', 'LOAD', work.script)} {work.command}" if work.script else work.command
    shape = {"connections": work.connections, "pipeline": work.pipeline}
    figures = load_anew(server, command, keys=min(work.keys, bench.keys()), **shape, **bench.length(seconds, **shape))
    if figures["nulls"]:
        raise Failure(f"{server.make.name}: {figures['nulls']} reads of {work.title} missed")
    bench.record_load(work.title, server, piece, figures)


def string(bench: Bench) -> None:
    run_works(bench, STRING_WORKS, 0.33)


def commands(bench: Bench) -> None:
    run_works(bench, COMMAND_WORKS, 0.25)


def types(bench: Bench) -> None:
    run_works(bench, TYPE_WORKS, 1)


def scripts(bench: Bench) -> None:
    run_works(bench, SCRIPT_WORKS, 1)
    evals = bench.keys()
    for make in bench.in_turn(floor=False):
        with Server(make) as server:
            load(server, "EVAL return'{rand:1000}' 0", requests=1000, pipeline=32)
            before = server.resident()
            load(server, "EVAL return'{seq}' 0", requests=evals, pipeline=32)
            extra = (server.resident() - before) / 2**20
            bench.record(f"{evals / MILLION:g}M EVALs of different text", make, 0, extra_mb=extra)


def clients(bench: Bench) -> None:
    for count in (500, 10_000):
        run_works(bench, [dataclasses.replace(work, title=f"{work.title}, {count:,} clients", connections=count) for work in (SET, GET)], 1)
