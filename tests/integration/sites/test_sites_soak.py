"""Three sites of the recommended deployment, 80 ms apart in each direction, converge after kills and partitions.

HOLDFAST_SITES_MINUTES sets the duration, and HOLDFAST_SITES_SEED the order of the faults. Each fault occurs at least once.
"""

import contextlib
import os
import random
import time
from collections.abc import Iterator

import pytest

import hosts
from event_run import save_logs
from harness import Workspace, poll
from regions import NAMES, Application, Region, SiteAccess
from wide_area import WideArea

pytestmark = [pytest.mark.ours, pytest.mark.long]
DELAY = 0.08


def kill_primary(region: Region) -> Iterator[None]:
    old = region.wait_primary()
    old.kill()
    region.wait_successor(old)
    yield
    old.start()


def restart_primary(region: Region) -> Iterator[None]:
    with region.without_fast_down():
        primary = region.wait_primary()
        primary.kill()
        primary.start()
        yield


def replace_replica(region: Region) -> Iterator[None]:
    replica = region.replicas()[0]
    replica.kill()
    yield
    replica.remove("appendonlydir", "dump.rdb")
    replica.start()


def isolate_primary_from_its_group(region: Region) -> Iterator[None]:
    old = region.wait_primary()
    old.host.unplug()
    region.wait_successor(old)
    yield
    old.host.plug()


def planned_failover(region: Region) -> Iterator[None]:
    region.fail_over(region.replicas()[0])
    yield


def kill_proxies(region: Region) -> Iterator[None]:
    proxies, region.proxies = region.proxies[1:], region.proxies[:1]
    for proxy in proxies:
        proxy.process.kill()
    yield
    for proxy in proxies:
        region.start_proxy(proxy.host)


def lose_group(region: Region) -> Iterator[None]:
    """Under `appendfsync everysec`, a crash of all voters would need an operator's ACCEPT-LOSS, so they shut down instead."""
    for member in reversed(region.members):
        member.kill() if region.synced else member.stop()
    yield
    for member in region.members:
        member.start()


FAULTS = [kill_primary, restart_primary, replace_replica, isolate_primary_from_its_group, planned_failover, kill_proxies, lose_group]


def draw_partition(rng: random.Random) -> set[tuple[int, int]]:
    a, b, c = rng.sample(range(3), 3)
    one_link, one_site = {(a, b), (b, a)}, {(a, b), (b, a), (a, c), (c, a)}
    return rng.choice([set(), set(), {(a, b)}, one_link, one_site, one_site, one_site | {(b, c), (c, b)}])


def wait_linked(regions: list[Region]) -> None:
    for region in regions:
        region.wait_whole()
    poll(lambda: all(region.wait_primary().info("sites")["site_links_up"] == "2" for region in regions), 120, "all sites are linked", 0.2)


def count_syncs(regions: list[Region]) -> dict[int, int]:
    return {node.process.pid: int(poll(lambda: node.info("sites"), 60, f"{node} replies")["site_syncs"])
            for region in regions for node in region.nodes}


def check(regions: list[Region], applications: list[Application]) -> None:
    nodes, began = [node for region in regions for node in region.nodes], time.monotonic()
    poll(lambda: all(node.info("sites")["site_metadata_bytes"] == "0" for node in nodes), 120, "no metadata is left", 0.2)
    settled = time.monotonic() - began
    poll(lambda: len({node.call("DEBUG", "DIGEST") for node in nodes}) == 1, 60, "all nodes have the same digest", 2)
    primary, applied = regions[0].wait_primary(), 0
    for one in applications:
        numbers = set(map(int, primary.insist("SMEMBERS", f"numbers:{one.region}")))
        assert not one.acknowledged - numbers, f"acknowledged writes of {one.region} are lost"
        assert not numbers - one.acknowledged - one.unanswered, f"refused writes of {one.region} were applied"
        assert not one.deleted.intersection(primary.insist("KEYS", "own:*")), "deleted keys have returned"
        applied += len(numbers)
    assert primary.pipeline([("GET", "counter"), ("HGET", "counters", "all"), ("ZSCORE", "scores", "all")]) == [str(applied)] * 3
    assert not [complaint for region in regions for complaint in region.complaints()]
    print(f"{applied} transactions count once, and the metadata was gone after {settled:.1f} s."
          f" Client errors: {[dict(one.errors) for one in applications]}", flush=True)


def test_three_regions_converge() -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    rng = random.Random(os.environ.get("HOLDFAST_SITES_SEED", "1"))
    with contextlib.ExitStack() as ends:
        spaces = [ends.enter_context(Workspace()) for _ in NAMES]
        access, network = SiteAccess(spaces[0]), ends.enter_context(contextlib.closing(WideArea(DELAY)))
        regions = [Region(number, space, ends, access, network) for number, space in enumerate(spaces)]
        for region in regions:
            ends.callback(save_logs, region, f"sites-{region}")
            region.create()
        wait_linked(regions)
        syncs = count_syncs(regions)
        applications = [Application(region, random.Random(rng.random())) for region in regions]
        for application in applications:
            application.start()
            ends.callback(application.done.set)
        end = time.monotonic() + 60 * float(os.environ.get("HOLDFAST_SITES_MINUTES", "1"))
        while time.monotonic() < end:
            for fault in rng.sample(FAULTS, len(FAULTS)):
                region, network.lost = rng.choice(regions), draw_partition(rng)
                print(f"{time.strftime('%X')} {fault.__name__} in {region}, without the routes {sorted(network.lost)}", flush=True)
                time.sleep(rng.uniform(0, 4))
                with contextlib.contextmanager(fault)(region):
                    time.sleep(rng.uniform(1, 14))
                network.lost = set()
                wait_linked(regions)
                assert all(count == syncs.get(pid, 0) for pid, count in count_syncs(regions).items()), "a site needed a sync"
            with contextlib.ExitStack() as pause:
                for application in applications:
                    pause.enter_context(application.writing)
                check(regions, applications)
