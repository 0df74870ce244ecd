"""Sites with the chart's maxmemory stay below their container's memory limit when a partition heals."""

import itertools

import pytest

from harness import Workspace, poll
from hosts import available
from memory_limit import limited, peak_resident
from sites import Site, Sites

pytestmark = [pytest.mark.ours, pytest.mark.long, pytest.mark.skipif(bool(available()), reason=available() or "")]

MB = 1 << 20
LIMIT_MB = 128
CHART = "maxmemory 55%\n"


def write(site: Site, prefix: str, count: int, size: int) -> None:
    site("MSET", *itertools.chain.from_iterable((f"{prefix}:{i:06}", "x" * size) for i in range(count)))


def assert_within_limit(sites: Sites) -> None:
    peaks = {node.name: peak_resident(node) // MB for site in sites for node in site.nodes}
    assert max(peaks.values()) < LIMIT_MB, peaks


def test_merges_wait_if_the_data_of_all_sites_does_not_fit(space: Workspace) -> None:
    with Sites(space, CHART, paris="pair", virginia="node", tokyo="node") as sites:
        paris, virginia, _ = sites.start(prefix=limited(space, LIMIT_MB))
        with sites.partition(paris), sites.partition(virginia):
            for site, batch in itertools.product(sites, range(60)):
                write(site, f"{site}:{batch}", 100, 8000)
        poll(lambda: paris.primary.info("memory")["used_memory"] > 100 * MB, 60, "the merges have exceeded maxmemory")
        assert paris("SITE", "WAIT", 5000) == 0
        assert_within_limit(sites)
        assert "check its memory" in str(paris.info())
        limited(space, 4 * LIMIT_MB)
        sites.wait_settled()
        assert paris("DBSIZE") == 18_000


def test_full_caches_heal_from_the_metadata_limit_during_a_snapshot(space: Workspace) -> None:
    with Sites(space, CHART + "maxmemory-policy allkeys-lru\n", paris="pair", virginia="node", tokyo="node") as sites:
        paris, virginia, _ = sites.start(prefix=limited(space, LIMIT_MB))
        for batch in range(400):
            write(paris, f"old:{batch}", 500, 300)
        sites.wait_settled()
        with sites.partition(paris), sites.partition(virginia):
            for site in sites:
                batches = itertools.count()
                while (info := site.info())["site_metadata_bytes"] < info["site_metadata_limit"] * 0.98:
                    write(site, f"{site}:{next(batches)}", 500, 300)
        paris("BGSAVE")
        sites.wait_settled()
        assert_within_limit(sites)
        assert paris("DBSIZE") > 50_000


def test_a_large_list_that_was_created_in_a_partition_travels_in_parts(space: Workspace) -> None:
    with Sites(space, CHART, paris="node", virginia="pair") as sites:
        paris, virginia = sites.start(prefix=limited(space, LIMIT_MB))
        with sites.partition(paris):
            for batch in range(100):
                paris("RPUSH", "queue", *(f"{batch}:{i:04000}" for i in range(100)))
        sites.wait_settled()
        assert virginia("LLEN", "queue") == 10_000
        assert_within_limit(sites)
