"""What the clients of the read port notice when their replica's disk fails."""

import contextlib

import pytest

from harness import Workspace, poll
from proxies import PlainClient
from read_site import ReadSite
from sick_disk import SickDisks

pytestmark = pytest.mark.ours


def durable_site(space: Workspace, ends: contextlib.ExitStack) -> ReadSite:
    site = ReadSite(space, ends, replicas=1, conf="appendonly yes\nappendfsync always\n")

    def has_aof() -> bool:
        info = site.replicas[0].info("persistence")
        return info["aof_enabled"] and not info["aof_rewrite_in_progress"] and not info["aof_rewrite_scheduled"]

    poll(has_aof, 60, "the replica has written its AOF")
    return site


def test_readers_and_subscribers_leave_a_replica_whose_disk_hangs(space: Workspace) -> None:
    with SickDisks(space) as disks, contextlib.ExitStack() as ends:
        site = durable_site(space, ends)
        replica, reader, subscriber = site.replicas[0], site.client(), site.client()
        for client in (reader, subscriber):
            site.wait_served(client, replica)
        subscriber("SUBSCRIBE news")
        disks.hang_at(replica, lambda: site.primary.cli("SET", "k", "new"))
        for message in ("missed", "next"):
            site.primary.cli("PUBLISH", "news", message)
            assert reader("GET k") == "new"
            assert subscriber.read() == ["message", "news", message]
        disks.heal(replica)
        site.wait_served(reader, replica)


def test_ping_succeeds_on_a_replica_whose_disk_is_full(space: Workspace) -> None:
    with SickDisks(space) as disks, contextlib.ExitStack() as ends:
        site = durable_site(space, ends)
        replica, reader = site.replicas[0], site.client()
        site.wait_served(reader, replica)
        disks.fill(replica)
        site.primary.cli("SET", "k", "new")
        direct = ends.enter_context(PlainClient(replica.port))
        poll(lambda: direct("PING").startswith("MISCONF"), 30, "the replica has noticed")
        assert [reader("PING"), reader("GET k")] == ["PONG", "new"]
