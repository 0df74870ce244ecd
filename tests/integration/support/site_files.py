"""Files of two sites that were stopped during a partition, and the data that they must have once they are linked again.

`site_files.py ARCHIVE` stores such files, as the programs in HOLDFAST_BIN write them. Each format of the site state needs an
archive in released/sites. Beside the files of each node, term-ends.json lists the term ends that they contain.
"""

import contextlib
import json
import sys
import tarfile
import time

from deployments import Refused
from harness import Server, Workspace, poll, rewrites_done
from site_state import term_ends
from sites import AOF, RDB, Site, Sites, pipeline
from wrong_clock import WrongClock

FORMATS = {"rdb": RDB, "aof": AOF, "commands": AOF + "aof-use-rdb-preamble no\n"}
EVICTING = "maxmemory 8mb\nmaxmemory-policy volatile-lru\n"
FAR_FUTURE = 32_000_000_000
WRITTEN_AT = 1_704_067_200  # This is long ago, because a site delays writes from its future.


def write_shared(site: Site) -> None:
    pipeline(site.entry, [("MSET", "deleted", 1, "counter", 10, "expiring", 1), ("HSET", "hash", "old", 1, "removed", 1),
                          ("RPUSH", "list", "a", "b", "c"), ("ZADD", "zset", 1, "member")])


def write_apart(paris: Site, virginia: Site, size: int = 3) -> None:
    """Makes concurrent writes that only merge correctly if both sites keep their metadata and list positions."""
    pipeline(paris.entry, [("DEL", "deleted"), ("INCRBY", "counter", 5), ("EXPIREAT", "expiring", FAR_FUTURE), ("HDEL", "hash", "removed"),
                           ("LPOP", "list"), ("RPUSH", "list", "d"), ("ZINCRBY", "zset", 0.5, "member"), ("JSON.SET", "json", "$", "[1]"),
                           ("SELECT", 15), ("SADD", "set", *range(size)), ("RPUSH", "queue", *range(size))])
    pipeline(virginia.entry, [("INCRBY", "counter", 100), ("HSET", "hash", "new", 1), ("LSET", "list", 1, "B"), ("RPOP", "list"),
                              ("ZINCRBY", "zset", 2, "member")])


def assert_merged(site: Site, size: int = 3) -> None:
    reads = [("MGET", "deleted", "counter"), ("EXPIRETIME", "expiring"), ("HMGET", "hash", "old", "removed", "new"), ("LRANGE", "list", 0, -1),
             ("ZSCORE", "zset", "member"), ("JSON.GET", "json"), ("SELECT", 15), ("SCARD", "set"), ("LLEN", "queue")]
    assert pipeline(site.entry, reads) == [[None, "115"], FAR_FUTURE, ["1", None, "1"], ["B", "d"], "3.5", "[1]", "OK", size, size]


def evict(site: Site, keys: list[str]) -> None:
    """Fills a site that has the EVICTING options until it has evicted these keys, and deletes the filling again."""
    filling = [f"filling:{i}" for i in range(100)]
    for key in filling:
        with contextlib.suppress(Refused):  # The site is full once it has evicted all keys with a TTL.
            site("SET", key, "x" * 200_000)
    poll(lambda: not site("EXISTS", *keys), 30, "the keys are evicted")
    site("DEL", *filling)


def wait_outage(site: Site) -> None:
    """Waits until a partitioned site has begun to prune. Only then does it free an expired key."""
    expired = site.primary.info("stats")["expired_keys"]
    site("SET", "outage", 1, "PX", 1)
    poll(lambda: site.primary.info("stats")["expired_keys"] > expired, 30, "the outage has begun")


def write_version_2(sites: Sites) -> None:
    """Leaves evictions, a restoration, ended puts and a pruned element unsettled, and the site link cut."""
    paris, virginia = sites
    pipeline(paris.entry, [("HSET", "session", "user", 1), ("SET", "evicted", 1), ("EXPIRE", "session", 3600), ("EXPIRE", "evicted", 3600)])
    virginia("CONFIG", "SET", "maxmemory", "15mb")
    sites.wait_settled()
    paris.relays["virginia"][0].flowing.clear()  # Paris receives nothing, but still sends.
    virginia("EXPIREAT", "session", FAR_FUTURE)
    evict(paris, ["session", "evicted"])
    paris("SADD", "ended", "removed", "kept")
    poll(lambda: virginia("EXISTS", "ended"), 30, "the evictions have arrived")
    for relay in sites.relays(paris):
        relay.cut()
    wait_outage(paris)
    virginia("SADD", "ended", "unseen")
    pipeline(paris.entry, [("DEL", "ended"), ("SADD", "ended", "kept", "pruned"), ("SREM", "ended", "pruned")])
    size = paris.info()["site_metadata_bytes"]
    poll(lambda: paris.info()["site_metadata_bytes"] < size, 30, "the element is pruned")
    assert paris("EXISTS", "session") == 0


def assert_version_2_merged(site: Site) -> None:
    reads = [("HGET", "session", "user"), ("EXPIRETIME", "session"), ("EXISTS", "evicted"), ("SORT_RO", "ended", "ALPHA")]
    assert pipeline(site.entry, reads) == ["1", FAR_FUTURE, 0, ["kept", "unseen"]]


def wait_snapshot(node: Server) -> None:
    poll(lambda: rewrites_done(node) and not node.info("persistence")["rdb_bgsave_in_progress"], 30, "the snapshot is written")


def main(path: str) -> None:
    with tarfile.open(path, "w:xz") as archive:
        for name, conf in FORMATS.items():
            with Workspace() as space, Sites(space, conf + EVICTING + "site-start-timeout 100\n") as sites:
                clock = WrongClock(space)
                clock.set_ahead(WRITTEN_AT - int(time.time()))
                paris, virginia = sites.start(env=clock.env)
                write_shared(paris)
                write_version_2(sites)
                with sites.partition(paris):
                    write_apart(paris, virginia)
                    for site in [*sites] * 2:  # Each restart ends a term that has unsettled writes.
                        site.primary.stop()
                        site.start(env=clock.env)
                        poll(lambda: site("GET", "counter"), 30, "the next term has begun")
                    if name != "rdb":
                        paris("BGREWRITEAOF")  # The other site has its writes in an incremental file.
                        wait_snapshot(paris.primary)
                    for site in sites:
                        (site.primary.folder / "term-ends.json").write_text(json.dumps(term_ends(site.primary)))
                        site.primary.stop()
                        for data in "dump.rdb" if name == "rdb" else "appendonlydir", "term-ends.json":
                            archive.add(site.primary.folder / data, f"{name}/{site.primary.name}/{data}")


if __name__ == "__main__":
    main(sys.argv[1])
