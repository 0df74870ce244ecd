"""FLUSHDB and FLUSHALL at a site, which are whole and need no metadata for each key."""

import pytest

from deployments import Refused
from harness import Workspace, poll
from releases import PREVIOUS, needs_previous
from sites import AOF, Site, Sites, call, pipeline
from tiers import long

pytestmark = pytest.mark.ours

KEYS = 5000


def fill(site: Site, database: int, count: int = KEYS, prefix: str = "key") -> None:
    pipeline(site.entry, [("SELECT", database), ("MSET", *(f"{prefix}:{number // 2}" for number in range(2 * count)))])


def size(site: Site, database: int) -> int:
    return pipeline(site.primary, [("SELECT", database), ("DBSIZE",)])[1]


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


def test_a_flush_during_an_outage_is_whole_and_takes_no_metadata(space: Workspace) -> None:
    with Sites(space, AOF + "site-start-timeout 100\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        fill(paris, 0)
        pipeline(paris.entry, [("RPUSH", "list", "a", "b"), ("HSET", "cart", "old", 1), ("EXPIRE", "cart", 9000)])
        sites.wait_settled()
        syncs = [site.info()["site_syncs"] for site in sites]
        call(paris.primary, "CONFIG", "SET", "site-metadata-limit", "100kb")
        with sites.partition(paris):
            pipeline(virginia.entry, [("HSET", "cart", "new", 1), ("RPUSH", "list", "unseen")])
            requests = [("SET", "recent", 1), ("FLUSHALL",), ("FLUSHDB",), ("DBSIZE",), ("RPUSH", "list", "c", "d"), ("WAIT", 1, 0)]
            assert pipeline(paris.entry, requests) == ["OK", "OK", "OK", 0, 2, 1]
            assert [node.info("sites")["site_metadata_keys"] for node in paris.nodes] == [2, 2]
            paris.primary.stop()
            paris.start_node()
        sites.wait_settled()
        assert sorted(virginia("KEYS", "*")) == ["cart", "list"]
        assert (paris("HKEYS", "cart"), paris("LRANGE", "list", 0, -1)) == (["new"], ["unseen", "c", "d"])
        assert paris("TTL", "cart") > 0
        assert [site.info()["site_syncs"] for site in sites] == [0, syncs[1]]


@needs_previous
def test_a_flush_that_needs_metadata_for_each_key_is_whole_or_refused(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        paris.start()
        virginia.start(kind=f"{PREVIOUS}/holdfast-node")
        sites.wait_linked()
        fill(paris, 0)
        sites.wait_settled()
        paris("CONFIG", "SET", "site-metadata-limit", "100kb")
        with pytest.raises(Refused, match="^OOM The flush was not executed"):
            paris("FLUSHDB")
        assert size(paris, 0) == KEYS
        paris("CONFIG", "SET", "site-metadata-limit", "10mb")
        paris("SITE", "WAIT", 0)
        assert pipeline(paris.entry, [("FLUSHDB",), ("DBSIZE",)]) == ["OK", 0]
        sites.wait_settled()
        assert size(virginia, 0) == 0


@needs_previous
@pytest.mark.parametrize("old", ["peer", "replica"])
def test_a_flush_reaches_the_nodes_of_the_previous_release(space: Workspace, old: str) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = sites
        previous = {"kind": f"{PREVIOUS}/holdfast-node"}
        paris.start_node(0)
        replica = paris.start_node(1, **(previous if old == "replica" else {}))
        virginia.start(**(previous if old == "peer" else {}))
        fill(paris, 0, 100)
        sites.wait_settled()
        assert pipeline(paris.entry, [("FLUSHALL",), ("SET", "new", 1)]) == ["OK", "OK"]
        sites.wait_settled()
        assert virginia("KEYS", "*") == ["new"]
        assert "drops the state" not in replica.log()
