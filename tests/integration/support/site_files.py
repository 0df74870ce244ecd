"""Files of two sites that were stopped during a partition, and the data that they must have once they are linked again.

`site_files.py ARCHIVE` stores such files, as the programs in HOLDFAST_BIN write them. Each format of the site state needs an
archive in released/sites. Beside the files of each node, term-ends.json lists the term ends that they contain.
"""

import json
import sys
import tarfile
import time

from harness import Workspace, poll, rewrites_done
from site_state import term_ends
from sites import AOF, RDB, Site, Sites, pipeline
from wrong_clock import WrongClock

FORMATS = {"rdb": RDB, "aof": AOF, "commands": AOF + "aof-use-rdb-preamble no\n"}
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


def wait_snapshot(site: Site) -> None:
    node = site.primary
    poll(lambda: rewrites_done(node) and not node.info("persistence")["rdb_bgsave_in_progress"], 30, "the snapshot is written")


def main(path: str) -> None:
    with tarfile.open(path, "w:xz") as archive:
        for name, conf in FORMATS.items():
            with Workspace() as space, Sites(space, conf + "site-start-timeout 100\n") as sites:
                clock = WrongClock(space)
                clock.set_ahead(WRITTEN_AT - int(time.time()))
                paris, virginia = sites.start(env=clock.env)
                write_shared(paris)
                sites.wait_settled()
                with sites.partition(paris):
                    write_apart(paris, virginia)
                    for site in [*sites] * 2:  # Each restart ends a term that has unsettled writes.
                        site.primary.stop()
                        site.start(env=clock.env)
                        poll(lambda: site("GET", "counter"), 30, "the next term has begun")
                    if name != "rdb":
                        paris("BGREWRITEAOF")  # The other site has its writes in an incremental file.
                        wait_snapshot(paris)
                    for site in sites:
                        (site.primary.folder / "term-ends.json").write_text(json.dumps(term_ends(site.primary)))
                        site.primary.stop()
                        for data in "dump.rdb" if name == "rdb" else "appendonlydir", "term-ends.json":
                            archive.add(site.primary.folder / data, f"{name}/{site.primary.name}/{data}")


if __name__ == "__main__":
    main(sys.argv[1])
