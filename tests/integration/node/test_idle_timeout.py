"""The time that a client waits for the node does not count toward `timeout`."""

import re

import pytest

from harness import Workspace, poll
from proxies import PlainClient
from proxy_site import Site
from sick_disk import SickDisks

pytestmark = pytest.mark.ours


def wait_for_timeout(port: int) -> None:
    """Returns once the node has checked all earlier clients after their timeout."""
    for _ in range(2):
        with PlainClient(port) as idle:
            assert idle.is_closed()


def test_a_woken_client_is_not_idle(space: Workspace) -> None:
    node = space.node("node")
    with PlainClient(node.port) as worker, PlainClient(node.port) as admin:
        worker_id = worker("CLIENT ID")

        def times() -> dict[str, int]:
            return {name: int(value) for name, value in re.findall(r" (age|idle)=(\d+)", admin("CLIENT", "LIST", "ID", worker_id))}

        worker.send("BLPOP jobs 0")
        poll(lambda: node.info("clients")["blocked_clients"] == 1 and times()["idle"] >= 2, 30, "the worker has waited")
        admin("RPUSH jobs job")
        assert worker.read() == ["jobs", "job"]
        woken = times()
        assert woken["idle"] <= woken["age"] - 2


def test_a_job_that_waits_for_the_disk_reaches_its_worker(space: Workspace, request: pytest.FixtureRequest) -> None:
    with SickDisks(space) as disks:
        site = Site(space, request, "appendonly yes\nappendfsync always\n", replicas=0)
        worker = site.client("RPUSH jobs job")
        disks.disks[site.primary.folder].hang_aof()
        worker.send("LPOP jobs")
        poll(lambda: "cmdstat_lpop" in site.primary.info("commandstats"), 30, "the job has left the queue")
        assert site.direct("CONFIG SET timeout 1") == "OK"
        wait_for_timeout(site.primary.port)
        disks.heal(site.primary)
        assert worker.read() == "job"


def test_a_write_that_waits_for_a_replica_does_not_time_out(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0)
    writer = site.client("CONFIG SET min-replicas-to-write 1")
    writer.send("CONFIG SET timeout 1", "INCR n")
    assert writer.read() == "OK"
    wait_for_timeout(site.primary.port)
    site.add_replica()
    assert writer.read() == 1
