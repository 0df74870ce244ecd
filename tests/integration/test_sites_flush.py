"""FLUSHDB and FLUSHALL at a site, which delete keys in slices."""

import contextlib
from collections.abc import Iterator

import pytest

from deployments import Refused, decoded
from differential import Bare
from harness import Workspace, free_port, patience, poll
from sites import Site, Sites, call, pipeline
from tiers import long

pytestmark = pytest.mark.ours

KEYS = 5000


def fill(site: Site, database: int, count: int = KEYS, prefix: str = "key") -> None:
    pipeline(site.entry, [("SELECT", database), ("MSET", *(f"{prefix}:{number // 2}" for number in range(2 * count)))])


def size(site: Site, database: int) -> int:
    return pipeline(site.primary, [("SELECT", database), ("DBSIZE",)])[1]


def set_limit(site: Site, limit: str) -> None:
    call(site.primary, "CONFIG", "SET", "site-metadata-limit", limit)


@contextlib.contextmanager
def flush_at_the_limit(sites: Sites) -> Iterator[Bare]:
    """Yields the caller of a flush at the first site, which a partition has stopped halfway."""
    paris, _ = sites.start()
    fill(paris, 0)
    sites.wait_settled()
    set_limit(paris, "100kb")
    with sites.partition(paris), contextlib.closing(Bare(paris.entry.port, patience(60))) as client:
        client.send("FLUSHDB", "ASYNC")
        poll(lambda: paris.info()["site_metadata_bytes"] >= 100 << 10, 20, "the flush reaches the limit")
        assert 0 < size(paris, 0) < KEYS
        yield client


@pytest.mark.parametrize("shape", ["pair", "recommended", long("classic")])
def test_a_flush_deletes_this_sites_keys_everywhere(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start()
        syncs = [site.info()["site_syncs"] for site in sites]
        with sites.load() as load:
            for database in (1, 2, 15):
                fill(virginia, database)
            poll(lambda: [size(paris, database) for database in (1, 2, 15)] == [KEYS] * 3, 20, "the keys arrive")
            requests = [("SELECT", 1), ("FLUSHDB",), ("DBSIZE",), ("SET", "key", 1), ("FLUSHDB", "ASYNC"), ("DBSIZE",)]
            assert pipeline(paris.entry, requests) == ["OK", "OK", 0, "OK", "OK", 0]
            poll(lambda: size(virginia, 1) == 0, 20, "the deletions arrive")
            with sites.partition(paris):
                fill(virginia, 2, 3, "unseen")
                assert pipeline(paris.entry, [("SELECT", 2), ("FLUSHDB",), ("DBSIZE",)]) == ["OK", "OK", 0]
        sites.wait_converged()
        assert load.errors == []
        load.assert_counted(paris)
        assert [size(virginia, database) for database in (1, 2, 15)] == [0, 3, KEYS]
        assert paris("FLUSHALL") == "OK"
        sites.wait_settled()
        assert virginia.primary.info("keyspace") == {}
        assert [site.info()["site_syncs"] for site in sites] == syncs


def test_a_flush_continues_without_its_caller(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        with flush_at_the_limit(sites):
            (caller,) = (line for line in paris("CLIENT", "LIST").splitlines() if "cmd=flushdb" in line)
            assert paris("CLIENT", "KILL", "ID", caller.split()[0].removeprefix("id=")) == 1
            set_limit(paris, "1gb")
        poll(lambda: size(virginia, 0) == 0, 20, "all keys are deleted")


def test_a_flush_fails_when_its_node_becomes_a_replica(space: Workspace) -> None:
    with Sites(space) as sites, flush_at_the_limit(sites) as client:
        paris, _ = sites
        paris("REPLICAOF", "127.0.0.1", free_port())
        with pytest.raises(Refused, match="READONLY"):
            decoded(client.read())
        assert size(paris, 0) > 0


@pytest.mark.long
def test_a_flush_fails_at_the_limit_once_the_rounds_stall(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        with flush_at_the_limit(sites) as client, pytest.raises(Refused, match="^OOM .*SITE FORGET virginia"):
            decoded(client.read())
        sites.wait_settled()
        assert paris("FLUSHDB") == "OK"
        poll(lambda: size(virginia, 0) == 0, 20, "all keys are deleted")


@pytest.mark.long
def test_the_proxy_continues_a_flush_after_a_failover(space: Workspace) -> None:
    with Sites(space, paris="recommended", virginia="node") as sites:
        paris, virginia = sites
        with flush_at_the_limit(sites) as client:
            paris.primary.kill()
            assert decoded(client.read()) == "OK"
        sites.wait_settled()
        assert size(virginia, 0) == 0
