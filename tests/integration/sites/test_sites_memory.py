"""Sites with the chart's maxmemory stay below their container's memory limit when a partition heals.

The kernel enforces that limit where the tests can create memory cgroups of version 1. Elsewhere, they only check the peaks.
"""

import contextlib
import itertools
from collections.abc import Iterator

import pytest

from harness import Workspace, poll
from hosts import available
from memory_limit import Containers, peak_resident
from sites import Site, Sites, call

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.long, pytest.mark.skipif(bool(available()), reason=available() or "")]

MB = 1 << 20
LIMIT_MB = 128
CHART = "maxmemory 55%\n"
SHAPES = pytest.mark.parametrize("shape", ["pair", "recommended"])


@pytest.fixture
def containers(space: Workspace) -> Iterator[Containers]:
    with contextlib.closing(Containers(space, LIMIT_MB)) as made:
        yield made


def start(sites: Sites, containers: Containers) -> Sites:
    """Turns off handovers of sick primaries, because these merges can starve one on a busy test machine."""
    sites.start(prefix=containers.prefix)
    for site in sites:
        for sentinel in site.sentinels:
            call(sentinel, "SENTINEL", "SET", site.name, "sick-timeout", 0)
    return sites


def write(site: Site, prefix: str, count: int, size: int) -> None:
    site("MSET", *itertools.chain.from_iterable((f"{prefix}:{i:06}", "x" * size) for i in range(count)))


def batches_up_to_the_metadata_limit(site: Site) -> Iterator[int]:
    for batch in range(1000):
        if (info := site.info())["site_metadata_bytes"] >= info["site_metadata_limit"] * 0.98:
            return
        yield batch
    pytest.fail(f"the metadata of {site} does not reach its limit: {site.info()}")


def wait_healed(sites: Sites) -> None:
    """Waits longer than wait_settled() alone, because a busy test machine needs minutes to merge this much."""
    poll(lambda: not any(site.info()["site_metadata_keys"] for site in sites), 300, "the sites have merged all writes", 0.5)
    sites.wait_settled()


def assert_within_limit(sites: Sites) -> None:
    peaks = {node.name: peak_resident(node) // MB for site in sites for node in site.nodes}
    print("Peak resident memory in MB:", peaks)
    assert max(peaks.values()) < LIMIT_MB, peaks


@SHAPES
def test_merges_wait_if_the_data_of_all_sites_does_not_fit(space: Workspace, containers: Containers, shape: str) -> None:
    with Sites(space, CHART, paris=shape, virginia="node", tokyo="node") as sites:
        paris, virginia, _ = start(sites, containers)
        with sites.partition(paris), sites.partition(virginia):
            for site, batch in itertools.product(sites, range(60)):
                write(site, f"{site}:{batch}", 100, 8000)
        poll(lambda: paris.primary.info("memory")["used_memory"] > 100 * MB, 60, "the merges have exceeded maxmemory")
        assert paris("SITE", "WAIT", 5000) == 0
        assert_within_limit(sites)
        assert "check its memory" in str(paris.info())
        containers.resize(4 * LIMIT_MB)
        sites.wait_settled()
        assert paris("DBSIZE") == 18_000


@SHAPES
def test_full_caches_heal_from_the_metadata_limit_during_a_snapshot(space: Workspace, containers: Containers, shape: str) -> None:
    with Sites(space, CHART + "maxmemory-policy allkeys-lru\nsite-limit-action refuse\n", paris=shape, virginia="node", tokyo="node") as sites:
        paris, virginia, _ = start(sites, containers)
        for batch in range(400):
            write(paris, f"old:{batch}", 500, 300)
        sites.wait_settled()
        with sites.partition(paris), sites.partition(virginia):
            for site in sites:
                for batch in batches_up_to_the_metadata_limit(site):
                    write(site, f"{site}:{batch}", 500, 300)
        call(paris.primary, "BGSAVE", "SCHEDULE")
        wait_healed(sites)
        assert_within_limit(sites)
        assert paris("DBSIZE") > 50_000


def test_a_large_list_that_was_created_in_a_partition_travels_in_parts(space: Workspace, containers: Containers) -> None:
    with Sites(space, CHART, paris="node", virginia="pair") as sites:
        paris, virginia = start(sites, containers)
        with sites.partition(paris):
            for batch in range(100):
                paris("RPUSH", "queue", *(f"{batch}:{i:04000}" for i in range(100)))
        sites.wait_settled()
        assert virginia("LLEN", "queue") == 10_000
        assert_within_limit(sites)


# Each script changes a batch of elements. KEYS[1] is the name of the site.
CHANGES = {
    "added": "redis.call('SADD', KEYS[1], unpack(ARGV))",
    "removed": "redis.call('SREM', KEYS[1], unpack(ARGV))",
    "removed_long": "for _, member in ipairs(ARGV) do redis.call('SREM', KEYS[1], member .. ('x'):rep(200)) end",
    "cancelled": "for _, field in ipairs(ARGV) do redis.call('HINCRBY', KEYS[1], field, 1) end",
    "rebuilt_everywhere": "for _, member in ipairs(ARGV) do redis.call('SADD', 'shared', KEYS[1]:sub(1, 1) .. member) end",
}
# What is both created and removed in a partition is pruned, so these changes need elements from before it. Each has a script that
# creates a batch, and a lower bound for the bytes that the change of one element counts toward the limit.
EXISTING = {
    "removed": (CHANGES["added"], 90),
    "removed_long": (CHANGES["removed_long"].replace("SREM", "SADD"), 400),
    "cancelled": (CHANGES["cancelled"], 90),
}


def run_batch(site: Site, script: str, batch: int) -> None:
    site("EVAL", script, 1, site.name, *(f"m{batch * 500 + i:x}" for i in range(500)))


@pytest.mark.parametrize("shapes", ["recommended node", "pair node node"])
@pytest.mark.parametrize("change", CHANGES)
def test_nearly_full_sites_heal_with_all_metadata_in_one_collection(space: Workspace, containers: Containers, shapes: str,
                                                                    change: str) -> None:
    with Sites(space, CHART, **dict(zip(["paris", "virginia", "tokyo"], shapes.split()))) as sites:
        paris, virginia, *_ = start(sites, containers)
        if change in EXISTING:
            create, metadata = EXISTING[change]
            for site in sites:
                for batch in range(site.info()["site_metadata_limit"] // metadata // 500):
                    run_batch(site, create, batch)
            sites.wait_settled()
        freed = paris("MEMORY", "USAGE", paris.name) or 0  # The sites must still be nearly full after the change.
        batches = itertools.count()
        while paris.primary.info("memory")["used_memory"] - freed < 0.48 * LIMIT_MB * MB:
            write(paris, f"old:{next(batches)}", 20, 8000)
        sites.wait_settled()
        with sites.partition(paris), sites.partition(virginia):
            for site in sites:
                site("DEL", "shared")
            for site in sites:
                for batch in batches_up_to_the_metadata_limit(site):
                    run_batch(site, CHANGES[change], batch)
                if change == "cancelled":
                    site("DEL", site.name)
            members = sum(site("SCARD", site.name) + site("SCARD", "shared") for site in sites)
            for info in (site.info() for site in sites):
                assert info["site_metadata_bytes"] > 0.9 * info["site_metadata_limit"], "the metadata has been pruned"
        wait_healed(sites)
        assert virginia("SCARD", "shared") + sum(virginia("SCARD", site.name) for site in sites) == members
        assert_within_limit(sites)
