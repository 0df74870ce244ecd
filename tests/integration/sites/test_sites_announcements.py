"""A site's primary tells its replicas the time, without moving an idle stream more often than Redis does."""

import pytest

from harness import Workspace, poll
from proxies import PlainClient
from replicas import offset
from sites import Site, Sites

pytestmark = pytest.mark.ours

NO_PINGS = "repl-ping-replica-period 3600\nrepl-timeout 7200\n"
ANNOUNCEMENT = "\0HFT\3"


def wait_heartbeats(site: Site) -> None:
    """Waits for five packets from the peer, which sends a probe and an acknowledgement every second while it is idle."""
    for _ in range(5):
        received = site.info()["site_input_bytes"]
        poll(lambda: site.info()["site_input_bytes"] > received, 30, "a packet arrives")


@pytest.mark.timing  # A peer that gets no CPU time looks silent, which the primary announces to its replicas.
def test_an_idle_replica_that_stops_before_its_primary_needs_no_full_sync(space: Workspace) -> None:
    with Sites(space, NO_PINGS, paris="pair", virginia="node") as sites:
        paris, _ = sites.start()
        primary, replica = paris.nodes
        paris("SET", "key", 1)
        sites.wait_settled()

        def is_idle() -> bool:
            acknowledged = primary.info("replication")["slave0"]["offset"]
            wait_heartbeats(paris)
            return offset(primary) == acknowledged

        poll(is_idle, 30, "the offset stays where it is")
        replica.stop()
        wait_heartbeats(paris)
        primary.stop()
        paris.start().wait_whole()
        assert paris.primary.info("stats")["sync_full"] == 0


def test_the_time_follows_a_sync_and_each_ping(space: Workspace) -> None:
    with Sites(space, NO_PINGS, paris="pair", virginia="node") as sites:
        paris, _ = sites.start()
        assert paris("SITE", "WAIT", 0) == 1
        with PlainClient(paris.primary.port) as replica:

            def read_announcement() -> None:
                poll(lambda: replica.read()[-1].startswith(ANNOUNCEMENT), 30, "the primary announces the time")

            assert replica("PSYNC", paris.primary.info("replication")["master_replid"], offset(paris.primary) + 1) == "CONTINUE"
            read_announcement()
            paris("CONFIG", "SET", "repl-ping-replica-period", 1)
            for _ in range(2):
                read_announcement()
