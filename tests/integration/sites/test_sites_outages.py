"""What sites prune, free and evict while a peer is absent, what its return restores, and when writes are relayed."""

import os
from collections.abc import Callable
from typing import NamedTuple

import pytest

from harness import Workspace, poll
from site_files import EVICTING, evict, wait_outage
from sites import AOF, Site, Sites, call, pipeline
from wrong_clock import WrongClock

pytestmark = pytest.mark.ours

STEPS = 2000
LAST = STEPS - 1
GROWTH = 8 * STEPS  # bytes; a step would leave at least 30 without pruning


class Workload(NamedTuple):
    before: tuple  # creates data that both sites have, and that the steps remove
    step: Callable[[int], list[tuple]]
    read: tuple
    result: object


WORKLOADS = {
    "ZADD and ZREMRANGEBYSCORE": Workload(
        ("ZADD", "window", -1, "old"), lambda i: [("ZADD", "window", i, i), ("ZREMRANGEBYSCORE", "window", "-inf", i - 2)],
        ("ZRANGE", "window", 0, -1), [f"{LAST - 1}", f"{LAST}"]),
    "ZADD NX and ZPOPMIN": Workload(
        ("ZADD", "due", -1, "old"), lambda i: [("ZADD", "due", "NX", i, i), ("ZPOPMIN", "due")], ("ZRANGE", "due", 0, -1), [f"{LAST}"]),
    "LPUSH and RPOP": Workload(
        ("LPUSH", "queue", "old"), lambda i: [("LPUSH", "queue", i), ("RPOP", "queue")], ("LRANGE", "queue", 0, -1), [f"{LAST}"]),
    "LPUSH and LTRIM": Workload(
        ("LPUSH", "recent", "old"), lambda i: [("LPUSH", "recent", i), ("LTRIM", "recent", 0, 1)],
        ("LRANGE", "recent", 0, -1), [f"{LAST}", f"{LAST - 1}"]),
    "SADD and SPOP": Workload(
        ("SADD", "pool", "old"), lambda i: [("SPOP", "pool"), ("SADD", "pool", i)], ("SMEMBERS", "pool"), [f"{LAST}"]),
    "HSET and HDEL": Workload(
        ("HSET", "jobs", -1, "old"), lambda i: [("HSET", "jobs", i, 1), ("HDEL", "jobs", i - 1)], ("HKEYS", "jobs"), [f"{LAST}"]),
    "HSET and HGETDEL": Workload(
        ("HSET", "codes", -1, "old"), lambda i: [("HSET", "codes", i, 1), ("HGETDEL", "codes", "FIELDS", 1, i - 1)],
        ("HKEYS", "codes"), [f"{LAST}"]),
    "INCR and PEXPIRE": Workload(
        ("SET", "rate:0", 5), lambda i: [("INCR", f"rate:{i}"), ("PEXPIRE", f"rate:{i}", 1)],
        ("EXISTS", *(f"rate:{i}" for i in range(STEPS))), 0),
    "HINCRBY and DEL": Workload(
        ("HSET", "stats", "old", 5), lambda i: [("DEL", "stats"), ("HINCRBY", "stats", i, 2), ("HINCRBY", "stats", "all", 3)],
        ("HMGET", "stats", "old", LAST - 1, LAST, "all"), [None, None, "2", "3"]),
    "SET with an expiry": Workload(
        ("SET", "page:0", "old"), lambda i: [("SET", f"page:{i}", 1, "PX", 1)], ("EXISTS", *(f"page:{i}" for i in range(STEPS))), 0),
    "RENAME and DEL": Workload(
        ("RPUSH", "batch", "old"), lambda i: [("RPUSH", "batch", i), ("RENAME", "batch", f"batch:{i}"), ("DEL", f"batch:{i}")],
        ("KEYS", "batch*"), []),
    "ZUNIONSTORE and DEL": Workload(
        ("ZADD", "union:0", 1, "old"), lambda i: [("ZUNIONSTORE", f"union:{i}", 2, "window", "due"), ("DEL", f"union:{i}")],
        ("KEYS", "union:*"), []),
}


def metadata_bytes(site: Site) -> list[int]:
    return [node.info("sites")["site_metadata_bytes"] for node in site.nodes]


def assert_results(site: Site) -> None:
    for node in site.nodes:
        assert {name: call(node, *each.read) for name, each in WORKLOADS.items()} == {name: each.result for name, each in WORKLOADS.items()}


@pytest.mark.ci
def test_the_metadata_stays_level_during_an_outage(space: Workspace) -> None:
    with Sites(space, AOF + "appendfsync everysec\nsite-metadata-limit 2mb\nsite-start-timeout 100\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        syncs = virginia.info()["site_syncs"]
        pipeline(paris.entry, [each.before for each in WORKLOADS.values()])
        sites.wait_settled()
        with sites.partition(paris):
            wait_outage(paris)
            # With this limit, a site remembers 1,310 deletions of strings. These use them up.
            pipeline(paris.entry, [command for i in range(1310) for command in (("SET", f"released-lock:{i}", 1), ("DEL", f"released-lock:{i}"))])
            for name, workload in WORKLOADS.items():
                level = max(metadata_bytes(paris)) + GROWTH
                pipeline(paris.entry, [command for i in range(STEPS) for command in workload.step(i)])
                sites.wait_converged(paris)
                poll(lambda: max(metadata_bytes(paris)) < level, 30, f"the metadata of {name} is pruned", 0.05)
            assert_results(paris)
            assert paris("KEYS", "page:*") == ["page:0"]  # The peer knows only this one, and may have extended it.
            for node in paris.nodes:
                assert node.stop() == 0
            paris.start().wait_whole()
            assert_results(paris)
            assert max(metadata_bytes(paris)) < level
        sites.wait_settled()
        for site in sites:
            assert_results(site)
            assert site("KEYS", "page:*") == site("KEYS", "rate:*") == []
        assert (paris.info()["site_syncs"], virginia.info()["site_syncs"]) == (0, syncs)


def test_two_survivors_prune_what_they_have_confirmed_to_each_other(space: Workspace) -> None:
    with Sites(space, AOF + "appendfsync everysec\n", paris="pair", virginia="node", tokyo="node") as sites:
        paris, virginia, tokyo = sites.start()
        sites.wait_settled()

        def is_pruned() -> bool:
            return max(metadata_bytes(paris) + metadata_bytes(virginia)) < GROWTH

        with sites.partition(tokyo):
            with sites.partition(paris, virginia):  # Otherwise one would free the other's expired key.
                wait_outage(paris)
                wait_outage(virginia)
            sites.wait_linked(paris, virginia)
            pipeline(paris.entry, [("HINCRBY", f"job:{i}", "attempts", 1) for i in range(STEPS)])
            sites.wait_converged(paris, virginia)
            assert not is_pruned()
            virginia("DEL", *(f"job:{i}" for i in range(STEPS)))
            poll(is_pruned, 30, "the metadata is pruned", 0.05)
        sites.wait_settled()
        assert tokyo("KEYS", "*") == []


class Kind(NamedTuple):
    """The commands for a key of one type, without the key."""

    create: tuple
    write: tuple
    read: tuple
    created: object
    written: object


KINDS = {
    "string": Kind(("SET", "a"), ("APPEND", "b"), ("GET",), "a", "ab"),
    "counter": Kind(("INCRBY", 5), ("INCR",), ("GET",), "5", "6"),
    "json": Kind(("JSON.SET", "$", "[1]"), ("JSON.ARRAPPEND", "$", 2), ("JSON.GET",), "[1]", "[1,2]"),
    "hash": Kind(("HSET", "a", 1, "b", 2), ("HSET", "c", 3), ("HMGET", "a", "b", "c"), ["1", "2", None], ["1", "2", "3"]),
    "counters": Kind(("HSET", "a", 1, "b", 2), ("HINCRBY", "b", 3), ("HMGET", "a", "b"), ["1", "2"], ["1", "5"]),
    "set": Kind(("SADD", "a", "b"), ("SADD", "c"), ("SMISMEMBER", "a", "b", "c"), [1, 1, 0], [1, 1, 1]),
    "zset": Kind(("ZADD", 1, "a", 2, "b"), ("ZADD", 3, "c"), ("ZMSCORE", "a", "b", "c"), ["1", "2", None], ["1", "2", "3"]),
    "list": Kind(("RPUSH", "a", "b"), ("RPUSH", "c"), ("LRANGE", 0, -1), ["a", "b"], ["a", "b", "c"]),
}
EXPIRY, EXTENDED = 31_000_000_000, 32_000_000_000


def keys_for(*uses: str) -> list[str]:
    return [f"{use}:{name}" for use in uses for name in KINDS]


def run_on_keys(site: Site, use: str, command: Callable[[Kind], tuple]) -> None:
    pipeline(site.entry, [(command(kind)[0], f"{use}:{name}", *command(kind)[1:]) for name, kind in KINDS.items()])


def assert_whole(sites: Sites, use: str, value: Callable[[Kind], object], expiry: int) -> None:
    for node in (node for site in sites for node in site.nodes):
        for name, kind in KINDS.items():
            key = f"{use}:{name}"
            assert pipeline(node, [(kind.read[0], key, *kind.read[1:]), ("EXPIRETIME", key)]) == [value(kind), expiry], (node.name, key)


def test_a_concurrent_write_or_refresh_cancels_an_eviction(space: Workspace) -> None:
    with Sites(space, EVICTING, paris="pair", virginia="pair") as sites:
        paris, virginia = sites.start()
        for use in "written", "refreshed", "idle":
            run_on_keys(paris, use, lambda kind: kind.create)
            run_on_keys(paris, use, lambda _: ("EXPIREAT", EXPIRY))
        sites.wait_settled()
        with sites.partition(paris):
            run_on_keys(virginia, "written", lambda kind: kind.write)
            run_on_keys(virginia, "refreshed", lambda _: ("EXPIREAT", EXTENDED))
            evict(paris, keys_for("written", "refreshed", "idle"))
        sites.wait_settled()
        assert_whole(sites, "written", lambda kind: kind.written, EXPIRY)
        assert_whole(sites, "refreshed", lambda kind: kind.created, EXTENDED)
        assert virginia("EXISTS", *keys_for("idle")) == 0


def test_a_freed_key_returns_if_the_absent_site_has_extended_it(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="pair") as sites:
        clock = WrongClock(space)
        paris, virginia = sites.start(env=clock.env)
        for use in "refreshed", "idle":
            run_on_keys(paris, use, lambda kind: kind.create)
            run_on_keys(paris, use, lambda _: ("EXPIRE", 3600))
        sites.wait_settled()
        with sites.partition(paris):
            run_on_keys(virginia, "refreshed", lambda _: ("EXPIREAT", EXTENDED))
            clock.set_ahead(7200)
            poll(lambda: not any(call(node, "DBSIZE") for node in paris.nodes), 30, "the expired keys are freed")
        sites.wait_settled()
        assert_whole(sites, "refreshed", lambda kind: kind.created, EXTENDED)
        assert virginia("EXISTS", *keys_for("idle")) == 0


def test_three_sites_relay_writes_only_while_a_site_link_is_missing(space: Workspace) -> None:
    size = 200_000
    with Sites(space, paris="node", virginia="node", tokyo="node") as sites:
        paris, _, tokyo = sites.start()

        def copies_sent() -> list[int]:
            before = [site.info()["site_output_bytes"] for site in sites]
            paris("SET", "large", os.urandom(size // 2).hex())
            sites.wait_settled()
            return [(site.info()["site_output_bytes"] - sent) // size for site, sent in zip(sites, before)]

        # Sites still relay during their first rounds, and while a busy machine delays a site link.
        poll(lambda: copies_sent() == [2, 0, 0], 60, "a write crosses to each site once")
        for relay in sites.relays(paris, tokyo):
            relay.flowing.clear()
        paris("SET", "in transit", 1)
        sites.wait_converged(*sites.all[:2])
        with sites.partition(paris, tokyo):
            paris("SET", "later", 2)
            tokyo("SET", "reply", 3)
            sites.wait_converged()
            assert tokyo("MGET", "in transit", "later", "reply") == ["1", "2", "3"]
        poll(lambda: copies_sent() == [2, 0, 0], 60, "the relaying has ended")
