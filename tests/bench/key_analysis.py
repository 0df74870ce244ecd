"""`holdfast memory` beside `redis-cli --memkeys`: how long each takes, and how long it delays a client."""

import json
import pathlib
import subprocess
import time

import machine
from bench import Bench
from clients import load, pinging
from servers import OURS, Failure, Server

# Each template fills an equal share of the keys.
TYPICAL = ("SET session:{seq} {value:100} EX 100000", "HSET user:{seq}:cart item {value:20}", "SET views/products/{seq} {value:30}",
           "SET celery-task-meta-{seq} {value:50}")


def fill_typical(server: Server, keys: int) -> None:
    for template in TYPICAL:
        load(server, template, requests=keys // len(TYPICAL), pipeline=32)
    load(server, "SADD members member:{seq}", requests=keys // 10, pipeline=32)


def fill_distinct(server: Server, keys: int) -> None:
    """Spells each key's number in letters, so that no two keys have the same prefix."""
    script = "for i = ARGV[1], ARGV[2] do redis.call('SET', (tostring(i):gsub('.', LETTERS)) .. 'name:' .. i, 'value') end"
    table = ", ".join(f"['{digit}'] = '{letter}'" for digit, letter in zip("0123456789", "ghijklmnop"))
    for first in range(0, keys, 100_000):
        server.call("EVAL", f"local LETTERS = {{{table}}} {script}", 0, first, min(first + 100_000, keys) - 1)


def timed(bench: Bench, work: str, server: Server, command: list[str | pathlib.Path]) -> str:
    with pinging(server) as figures:
        begin = time.monotonic()
        done = subprocess.run(command, capture_output=True, text=True, check=False, preexec_fn=machine.pinned_to(server.load_cores))
        seconds = time.monotonic() - begin
    if done.returncode != 0:
        raise Failure(f"{work}: {done.stderr.strip()}")
    bench.record(work, server.make, figures["noise"], work_seconds=seconds, max_ms=figures["longest_ms"], p999_ms=figures["p999_ms"])
    return done.stdout


def analyze(bench: Bench, title: str, server: Server) -> None:
    command = [server.make.binary.with_name("holdfast"), "memory", "--json"]
    server.call("SAVE")
    sources = {"": ["--node", f"127.0.0.1:{server.port}", "--config", "/dev/null"], " --rdb": ["--rdb", f"{server.folder.name}/dump.rdb"]}
    for option, source in sources.items():
        report = json.loads(timed(bench, f"{title}: `holdfast memory{option}`", server, [*command, *source]))
        if report["keys"] != server.call("DBSIZE"):
            raise Failure(f"holdfast memory{option} has counted {report['keys']:,} keys")


def key_analysis(bench: Bench) -> None:
    keys = bench.size(10_000_000, 1_000_000, 4_000)
    for kind, fill in (("typical keys", fill_typical), ("keys with distinct prefixes", fill_distinct)):
        title = f"{keys / 1e6:g}M {kind}"
        for make in bench.in_turn(floor=False):
            if make.name != OURS and fill is not fill_typical:
                continue
            with bench.attempt(title, make), Server(make) as server:
                fill(server, keys)
                if make.name == OURS:
                    analyze(bench, title, server)
                if fill is fill_typical:  # Prefixes make no difference to redis-cli.
                    timed(bench, f"{title}: `redis-cli --memkeys`", server, ["redis-cli", "-h", "127.0.0.1", "-p", str(server.port), "--memkeys"])
