"""Near the memory limit, a script or transaction happens completely or not at all, on every node and in the archive.

HOLDFAST_UNITS is the number of random units for each degree of filling, and HOLDFAST_UNITS_SEED selects them.
"""

import contextlib
import itertools
import os
import random
from collections.abc import Iterator

import pytest

from archive import Archiver, digest_of
from harness import Workspace, poll
from hosts import available
from memory_limit import Containers
from proxies import PlainClient
from sites import Site, Sites
from tiers import long

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.skipif(bool(available()), reason=available() or "")]

MB = 1 << 20
LIMIT_MB = 96
MAXMEMORY = LIMIT_MB * MB * 3 // 4
JOBS, ACCOUNTS = 3000, 20_000
# Each kind of work has the command of one step, and the query that counts its steps.
WORK = {
    "counters": (f"'INCRBY', 'account:' .. i % {ACCOUNTS}, 1",
                 f"local n = 0 for i = 0, {ACCOUNTS - 1} do n = n + (redis.call('GET', 'account:' .. i) or 0) end return n"),
    "fields": (f"'HINCRBY', 'fields', i % {ACCOUNTS}, 1",
               "local n = 0 for _, value in ipairs(redis.call('HVALS', 'fields')) do n = n + value end return n"),
    "scores": ("'ZINCRBY', 'scores', 1, i % 1000",
               "local n = 0 for i = 0, 999 do n = n + (redis.call('ZSCORE', 'scores', i) or 0) end return n"),
    "jobs": ("'RPUSH', 'jobs', redis.call('LPOP', 'jobs')", "return tonumber(redis.call('LINDEX', 'jobs', 0):match('%d+'))"),
}
# This runs the commands in its arguments, and then exceeds script-memory-limit.
TOO_LARGE = ("for _, line in ipairs(ARGV) do local words = {} for word in line:gmatch('%S+') do words[#words + 1] = word end "
             "redis.pcall(unpack(words)) end return #('x'):rep(2e7)")
ReplyError = PlainClient.ReplyError


@pytest.fixture
def containers(space: Workspace) -> Iterator[Containers]:
    with contextlib.closing(Containers(space, LIMIT_MB)) as made:
        yield made


def script(kind: str, *more: str) -> str:
    return (f"redis.call('INCR', 'begun') redis.call('PUBLISH', 'units', 'begun') for i = 1, ARGV[1] do redis.call({WORK[kind][0]}) end "
            f"{' '.join(more)} return redis.call('INCR', 'ended')")


def steps_done(client: PlainClient, kind: str) -> int:
    return client("EVAL_RO", WORK[kind][1], 0)


def add_jobs(client: PlainClient) -> None:
    for first in range(0, JOBS, 100):
        client("RPUSH", "jobs", *(f"{first + i} {os.urandom(2500).hex()}" for i in range(100)))


def fill(client: PlainClient, share: float) -> None:
    while int(client("INFO memory").partition("used_memory:")[2].split()[0]) < MAXMEMORY * share:
        pairs = ((f"filler:{os.urandom(8).hex()}", os.urandom(2000)) for _ in range(200))
        if isinstance(client("MSET", *itertools.chain.from_iterable(pairs)), ReplyError):
            return


def run_transaction(client: PlainClient, commands: list) -> object:
    commands = ["MULTI", "INCR begun", "PUBLISH units begun", *commands, "INCR ended", "EXEC"]
    for first in range(0, len(commands), 500):
        client.send(*commands[first:first + 500])
        replies = [client.read() for _ in commands[first:first + 500]]
    return replies[-1]


def run_random_unit(client: PlainClient, dice: random.Random, kind: str) -> tuple[object, int]:
    """Returns the reply and the number of steps. Some units end with something else that may not fit."""
    steps = int(10 ** dice.uniform(1, 4 if kind == "jobs" else 5.2))
    if kind == "counters" and dice.random() < 0.6:
        steps = min(steps, 30_000)
        last = dice.choice(["PING", "LRANGE jobs 0 -1", "SORT jobs ALPHA"])
        return run_transaction(client, [*(f"INCRBY account:{i % ACCOUNTS} 1" for i in range(steps)), last]), steps
    last = dice.choice(["", "", "redis.pcall('LRANGE', 'jobs', 0, -1)", "local t = {} for i = 1, 4e4 do t[i] = ('x'):rep(999) .. i end",
                        "for i = 1, 200 do redis.call('SETRANGE', 'big:' .. i, 2e5, 'x') end for i = 1, 200 do redis.call('DEL', 'big:' .. i) end"])
    return client("EVAL", script(kind, last), 0, steps), steps


@pytest.mark.ci
@pytest.mark.parametrize("shares", [(0.9,), long((0.8, 0.9, 0.95, 0.99))], ids=["once", "filling"])
def test_random_units_are_whole_or_absent_everywhere(space: Workspace, containers: Containers, shares: tuple) -> None:
    dice = random.Random(int(os.environ.get("HOLDFAST_UNITS_SEED", "1")))
    group = Site(space, "g", "recommended", "appendfsync everysec\nmaxmemory 75%\n")
    group.configured, group.down_after_ms = False, 60_000
    group.start(prefix=containers.prefix).wait_whole()
    primary, archiver = group.primary, Archiver(space, group.nodes, group="g").start()
    expected, whole, undone = dict.fromkeys(WORK, 0), 0, 0
    with PlainClient(group.proxy.wait_ready().port) as client, PlainClient(group.proxy.port) as listener:
        listener("SUBSCRIBE units")
        add_jobs(client)
        for share in shares:
            fill(client, share)
            for _ in range(int(os.environ.get("HOLDFAST_UNITS", "12"))):
                kind = dice.choice(list(WORK))
                reply, steps = run_random_unit(client, dice, kind)
                if isinstance(reply, ReplyError):
                    assert reply.startswith(("OOM", "EXECABORT")) or reply.endswith("changed nothing."), reply
                    undone += 1
                else:
                    whole += 1
                    expected[kind] = (expected[kind] + steps) % JOBS if kind == "jobs" else expected[kind] + steps
                assert client("MGET begun ended") == [str(whole) if whole else None] * 2
                assert (steps_done(client, kind), client("LLEN jobs")) == (expected[kind], JOBS)
        client("PUBLISH units end")
        assert [listener.read()[2] for _ in range(whole + 1)] == ["begun"] * whole + ["end"]
    print(f"{whole} units were whole, and {undone} absent")
    assert whole and undone
    assert all(node.running() for node in group.nodes) and group.primary is primary
    poll(lambda: len({digest_of(node) for node in group.nodes}) == 1, 60, "all nodes have the same data")
    archiver.settle(primary)


def test_a_node_without_any_copy_undoes_a_script_as_often_as_it_is_retried(space: Workspace, containers: Containers) -> None:
    node = space.node("node", 'save ""\nenable-debug-command yes\n', prefix=containers.prefix)
    endless = "for i = 1, 1e9 do redis.call('SET', 'key:' .. i, ('x'):rep(1000)) end"
    with PlainClient(node.port) as client:
        add_jobs(client)
        before = client("DEBUG DIGEST")
        for _ in range(3):
            assert client("EVAL", script("jobs", endless), 0, 100).startswith("OOM")
        assert client("DEBUG DIGEST") == before
        assert client("EVAL", script("jobs"), 0, 100) == 1


def test_a_full_node_runs_a_script_that_deletes_all_of_its_small_keys(space: Workspace, containers: Containers) -> None:
    node = space.node("node", 'save ""\nenable-debug-command yes\nmaxmemory 75%\n', prefix=containers.prefix)
    with PlainClient(node.port) as client:
        assert client("DEBUG POPULATE 330000 key 170") == "OK"
        assert client("EVAL", "for i = 0, 329999 do redis.call('DEL', 'key:' .. i) end return redis.call('DBSIZE')", 0) == 0


def test_a_site_undoes_its_metadata_too(space: Workspace) -> None:
    writes = ["INCR n", "HSET hash a 1 b 2", "HINCRBY hash c 5", "SADD set a", "SREM set b", "RPUSH list a", "LPOP list", "DEL gone",
              "LTRIM long 50 -50", "RENAME long other", "EXPIRE n 1000", "ZADD scores 1 a"]
    with Sites(space, "script-memory-limit 8mb\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        with PlainClient(paris.primary.port) as client:
            for command in ("SET gone 1", "SADD set b", "RPUSH list x y", ("RPUSH", "long", *range(5000))):
                client.send(command)
                client.read()
            with sites.partition(paris):
                virginia("INCRBY", "n", 10)
                for _ in range(2):
                    before = client("DEBUG DIGEST"), paris.info()["site_metadata_keys"]
                    assert client("EVAL", TOO_LARGE, 0, *writes).endswith("changed nothing.")
                    assert run_transaction(client, [*writes, ("EVAL", TOO_LARGE, 0)]).startswith("EXECABORT")
                    assert run_transaction(client, [*writes, "EXPIRE n 2000 GT"]).startswith("EXECABORT")
                    assert client("DEBUG DIGEST") == before[0] and paris.info()["site_metadata_keys"] <= before[1]
                    assert not isinstance(run_transaction(client, writes), ReplyError)
        sites.wait_settled()
        assert [virginia("GET", "n"), virginia("HGET", "hash", "c"), virginia("LLEN", "other")] == ["12", "10", 4901]


def test_a_call_that_a_site_refuses_undoes_its_unit(space: Workspace) -> None:
    refused = ["EXPIRE fields 100 GT", "XADD log * a b", "SETBIT bits 1 1", "HSETEX fields EX 100 FIELDS 1 a 1", "BITFIELD bits SET u8 0 1",
               "APPEND large x"]
    with Sites(space, "") as sites:
        paris, _ = sites.start()
        paris("RPUSH", "jobs", "job")
        paris("SET", "large", "x" * (MB + 1))
        with PlainClient(paris.primary.port) as client:
            for command in refused:
                reply = client("EVAL", "redis.call('LPOP', 'jobs') redis.call(unpack(ARGV))", 0, *command.split())
                assert "not supported with active-active" in reply and client("LLEN jobs") == 1, command
            for command in refused[3:]:
                assert run_transaction(client, ["LPOP jobs", command]).startswith("EXECABORT") and client("LLEN jobs") == 1, command
            assert client("EVAL", "redis.pcall('XADD', 'log', '*', 'a', 'b') return redis.call('LPOP', 'jobs')", 0) == "job"


def test_a_script_that_catches_its_memory_error_is_undone(space: Workspace) -> None:
    with PlainClient(space.node("node", "script-memory-limit 8mb\n").port) as client:
        client("RPUSH jobs job")
        reply = client("EVAL", "redis.call('LPOP', 'jobs') return pcall(string.rep, 'x', 2e7) and 'done' or 'bad job'", 0)
        assert reply.endswith("'script-memory-limit'. This command changed nothing.")
        assert client("EVAL", "return redis.call('LPOP', 'jobs')", 0) == "job"
