"""Lists across sites. An element's position is invisible, so the tests prove it by changing that element at another site."""

import contextlib
import random
import shutil
import time

import pytest

import tiers
from deployments import Refused, decoded
from differential import Bare
from harness import Workspace, patience, poll, rewrites_done, time_limit
from sites import AOF, RDB, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours
KEYS = ("a", "b", "c")
OLD_QUEUE = [("RPUSH", "queue", *(f"old{number}" for number in range(50)))]


def elements(site: Site, key: str = "queue") -> list[str]:
    return site("LRANGE", key, 0, -1)


def random_write(draw: random.Random) -> tuple:
    key, other = draw.choices(KEYS, k=2)
    end, other_end = draw.choices(("LEFT", "RIGHT"), k=2)
    values = [draw.choice(("", "v", "x" * 200)) + str(draw.randrange(9)) for _ in range(draw.randint(1, 8))]
    if draw.random() < 0.03:
        return draw.choice([("DEL", key), ("RENAME", key, other), ("COPY", key, other, "REPLACE"), ("SORT", key, "ALPHA", "STORE", other)])
    return draw.choice([
        ("LPUSH", key, *values), ("RPUSH", key, *values), (f"{end[0]}PUSHX", key, *values),
        (f"{end[0]}POP", key), (f"{end[0]}POP", key, draw.randrange(3)), (f"B{end[0]}POP", key, other, 0.001),
        ("LMPOP", 2, key, other, end, "COUNT", 2), ("BLMPOP", 0.001, 2, key, other, end),
        ("LMOVE", key, other, end, other_end), ("BLMOVE", key, other, end, other_end, 0.001),
        ("RPOPLPUSH", key, other), ("BRPOPLPUSH", key, other, 0.001),
        ("LSET", key, draw.randint(-20, 20), values[0]), ("LREM", key, draw.randint(-2, 2), values[0]),
        ("LTRIM", key, draw.randrange(2), -draw.randint(1, 2)),
    ])  # fmt: skip


def random_writes(draw: random.Random, count: int) -> list[tuple]:
    commands = [random_write(draw) for _ in range(count)]
    return [("MULTI",), *commands, ("EXEC",)] if draw.random() < 0.3 else commands


def replies(port: int, commands: list[tuple]) -> list:
    """Returns the raw replies, including errors."""
    with contextlib.closing(Bare(port, patience(30))) as connection:
        connection.send_all(commands)
        return [connection.read() for _ in commands]


def start_with_old_lists(sites: Sites, commands: list[tuple]) -> list[Site]:
    """The first site runs the commands before the dataset is founded."""
    first, second = sites
    first.configured = False
    first.start().wait_whole()
    pipeline(first.primary, commands)
    first.configure()
    second.start()
    sites.wait_settled()
    return [first, second]


def full_syncs(sites: Sites) -> list[tuple[int, int]]:
    return [(site.primary.info("stats")["sync_full"], site.info()["site_syncs"]) for site in sites]


def interleave(sites: Sites) -> None:
    """Leaves a queue with old elements and with both sites' pushes, from which some in the middle are removed."""
    paris, virginia = sites
    with sites.partition(paris):
        for number in range(40):
            paris("LPUSH" if number % 2 else "RPUSH", "queue", f"paris{number}")
            if number % 19 == 1:
                virginia("LPUSH" if number % 2 else "RPUSH", "queue", f"virginia{number}")
        virginia("LREM", "queue", 1, "old20")
    sites.wait_settled()


def assert_same_positions(sites: Sites) -> None:
    paris, virginia = sites
    sites.wait_linked()
    before = elements(paris)
    assert len(before) > 10
    for site, removed in ((paris, before[1::3]), (virginia, before[2::3])):
        pipeline(site.entry, [("LREM", "queue", 1, value) for value in removed])
    sites.wait_settled()
    assert elements(virginia) == before[::3]


@pytest.mark.quick
def test_sites_that_take_turns_behave_like_one_server(space: Workspace) -> None:
    draw, alone = random.Random(1), space.node("alone")
    old = [("RPUSH", key, *range(60)) for key in KEYS]
    pipeline(alone, old)
    with Sites(space, "list-max-listpack-size 5\n", paris="pair", virginia="pair") as sites:
        start_with_old_lists(sites, old)
        syncs = full_syncs(sites)
        for turn in range(40):
            site = sites.all[turn % 2]
            commands = [*random_writes(draw, 25), *(("LRANGE", key, 0, -1) for key in KEYS), ("SET", "turn", turn)]
            assert replies(site.primary.port, commands) == replies(alone.port, commands)
            sites.wait_converged()
        assert full_syncs(sites) == syncs


@pytest.mark.parametrize("seed", [1, *map(tiers.long, range(2, 8))])
def test_random_concurrent_writes_converge(space: Workspace, seed: int) -> None:
    draw = random.Random(seed)
    with Sites(space, paris="pair", virginia="node", tokyo="node") as sites:
        sites.start()
        sites.wait_settled()
        syncs = full_syncs(sites)
        for isolated in sites:
            with sites.partition(isolated):
                for site in draw.choices(sites.all, k=30):
                    other_type = [("SET", "c", 1)] if draw.random() < 0.1 else []
                    replies(site.primary.port, [*random_writes(draw, 10), *other_type, ("PEXPIRE", "c", 5)])
            sites.wait_settled()
        assert full_syncs(sites) == syncs


@pytest.mark.quick
def test_a_partition_keeps_all_pushes_and_may_pop_an_element_twice(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = start_with_old_lists(sites, [("RPUSH", "queue", "first", "second", "third"), ("RPUSH", "drained", "job")])
        with sites.load(), sites.partition(paris):
            assert paris("LPOP", "queue") == virginia("LPOP", "queue") == "first"
            paris("LPUSH", "queue", "p1", "p2")
            paris("LSET", "queue", -1, "changed")
            virginia("RPUSH", "queue", "v1", "v2")
            paris("LPUSH", "drained", "paris")
            virginia("LTRIM", "drained", 1, 0)
            virginia("RPUSH", "drained", "virginia")
        sites.wait_settled()
        assert elements(paris) == ["p2", "p1", "second", "changed", "v1", "v2"]
        assert elements(paris, "drained") == ["paris", "virginia"]
        with pytest.raises(Refused, match="site"):
            paris("LINSERT", "queue", "BEFORE", "second", "x")


def test_a_remote_push_serves_blocked_clients_and_their_pops_travel_back(space: Workspace) -> None:
    with Sites(space, paris="node", virginia="pair") as sites, contextlib.ExitStack() as stack:
        paris, virginia = sites.start()
        workers = []
        for command in (("BRPOP", "queue", 0), ("BLMOVE", "queue", "busy", "RIGHT", "LEFT", 0), ("BLMPOP", 0, 1, "queue", "RIGHT")):
            workers.append(stack.enter_context(contextlib.closing(Bare(virginia.primary.port, patience(30)))))
            workers[-1].send_all([("LLEN", "queue"), command])
            workers[-1].read()
            poll(lambda: virginia.primary.info("clients")["blocked_clients"] == len(workers), 20, "the worker is blocked")
        paris("LPUSH", "queue", "a", "b", "c", "d")
        assert [decoded(worker.read()) for worker in workers] == [["queue", "a"], "b", ["queue", ["c"]]]
        sites.wait_settled()
        assert (elements(paris), elements(paris, "busy")) == (["d"], ["b"])


@pytest.mark.parametrize("source", tiers.cases(["rdb", "aof", "rewritten aof"], fast=["rdb", "aof"]))
def test_positions_survive_a_restart(space: Workspace, source: str) -> None:
    with Sites(space, RDB if source == "rdb" else AOF) as sites:
        paris, _ = start_with_old_lists(sites, OLD_QUEUE)
        interleave(sites)
        with sites.partition(paris):
            if source == "rewritten aof":
                paris("BGREWRITEAOF")
                poll(lambda: rewrites_done(paris.primary), 20, "the AOF is rewritten")
            paris("LMOVE", "queue", "queue", "LEFT", "RIGHT")
            before = elements(paris)
            paris.primary.stop() if source == "rdb" else paris.kill()
            paris.start()
        assert elements(paris) == before
        sites.wait_settled()
        assert_same_positions(sites)
        assert paris.info()["site_syncs"] == 0


def test_a_promoted_replica_has_the_positions(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, _ = start_with_old_lists(sites, OLD_QUEUE)
        interleave(sites)
        paris.nodes[0].kill()
        call(paris.nodes[1], "REPLICAOF", "NO", "ONE")
        assert_same_positions(sites)
        assert paris.info()["site_syncs"] == 0


def test_redis_gets_the_same_list_from_the_aof(space: Workspace) -> None:
    with Sites(space, AOF) as sites:
        paris, _ = start_with_old_lists(sites, OLD_QUEUE)
        interleave(sites)
        merged = elements(paris)
        paris.primary.stop()
    copy = shutil.copytree(paris.primary.folder / "appendonlydir", space.folder / "redis/appendonlydir")
    assert any(b"LINSERT" in file.read_bytes() for file in copy.iterdir())
    assert call(space.node("redis", AOF, kind="redis"), "LRANGE", "queue", 0, -1) == merged


@pytest.mark.parametrize("count", [20_000, tiers.long(100_000)])
def test_healing_interleaved_pushes_and_many_pops_takes_linear_work(space: Workspace, count: int) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = start_with_old_lists(sites, [("RPUSH", "queue", *range(3 * count))])
        primaries = [site.primary for site in sites]
        with sites.partition(paris):
            paris("LPOP", "queue", count)
            virginia("RPOP", "queue", count)
            for first in range(0, count, 100):
                for site, primary in zip(sites, primaries):
                    call(primary, "RPUSH", "queue", *(f"{site}{number}" for number in range(first, first + 100)))
            offset, syncs, begin = paris.primary.info("replication")["master_repl_offset"], full_syncs(sites), time.monotonic()
        sites.wait_settled()
        time_limit(time.monotonic() - begin < 10)
        assert paris.primary.info("replication")["master_repl_offset"] - offset < 400 * count
        assert full_syncs(sites) == syncs
        merged = elements(paris)
        assert len(merged) == 3 * count and merged[:count] == [str(number) for number in range(count, 2 * count)]
        for site in sites:
            assert [value for value in merged if value.startswith(site.name)] == [f"{site}{number}" for number in range(count)]
