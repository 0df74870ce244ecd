"""Wrong clocks, wrong names and bad timing do a site no lasting harm."""

import contextlib
import shutil

import pytest

from deployments import Refused
from differential import Bare
from harness import Workspace, poll
from sites import Site, Sites, call
from wrong_clock import WrongClock

pytestmark = pytest.mark.ours

PATIENT = "site-start-timeout 600000\n"
DAY = 86400


def assert_writes_wait_for_a_sync(sites: Sites, site: Site) -> None:
    """Sends a write to a site whose relays are cut, and then mends them. Its peer has set `key` to 1."""
    poll(lambda: "127.0.0.1" in site.info()["site_peer0"]["reason"], 60, "the primary has dialed its peer")
    with contextlib.closing(Bare(site.primary.port)) as client:
        client.send("INCR", "key")
        poll(lambda: "flags=b" in call(site.primary, "CLIENT", "LIST"), 20, "the write waits")
    for relay in sites.relays(site):
        relay.mend()
    sites.wait_linked()
    assert poll(lambda: call(site.primary, "GET", "key"), 20, "the site serves data") == "1"


def test_naming_a_node_with_data_does_not_delay_its_clients(space: Workspace) -> None:
    with Sites(space, PATIENT) as sites:
        paris, _ = sites
        paris.configured = False
        paris.start()
        paris("SET", "key", 1)
        paris.configure()
        assert paris("INCR", "key") == 2


def test_a_member_refuses_another_name(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        paris("SET", "key", 1)
        with pytest.raises(Refused, match="belongs to site paris"):
            paris("CONFIG", "SET", "site-name", "virginia")
        paris("INCR", "key")
        poll(lambda: virginia("GET", "key") == "2", 20, "the sites are still linked")


def test_clients_wait_between_two_attempts_to_sync(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 0\n") as sites:
        paris, virginia = sites.start()
        paris("MSET", "key", 1, "other", 1)
        paris("CONFIG", "SET", "rdb-key-save-delay", 600_000_000)
        virginia.kill(lose_files=True)
        virginia.start()
        poll(lambda: virginia.peer(paris).get("state") == "syncing", 20, "the sync begins")
        virginia("CONFIG", "SET", *PATIENT.split())
        with contextlib.closing(Bare(virginia.entry.port)) as client, sites.partition(paris):
            poll(lambda: virginia.peer(paris)["state"] == "connecting", 20, "the sync is interrupted")
            client.send("SET", "early", 1)
            poll(lambda: "flags=b" in virginia("CLIENT", "LIST"), 20, "the write waits")
            paris("CONFIG", "SET", "rdb-key-save-delay", 0)
        sites.wait_linked()
        assert virginia("GET", "key") == "1"


@pytest.mark.long
def test_a_pause_that_interrupts_a_sync_does_not_use_up_the_wait(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 9000\n") as sites:
        paris, virginia = sites.start()
        paris("MSET", "key", 1, "other", 1)
        paris("CONFIG", "SET", "rdb-key-save-delay", 600_000_000)
        virginia.kill(lose_files=True)
        virginia.start()
        poll(lambda: paris.peer(virginia)["state"] == "donating", 20, "the sync begins")
        virginia("CLIENT", "PAUSE", 600_000, "WRITE")
        poll(lambda: paris.peer(virginia)["state"] == "connecting", 30, "the donor gives up")
        paris("CONFIG", "SET", "rdb-key-save-delay", 0)
        with sites.partition(paris):
            virginia("CLIENT", "UNPAUSE")
            assert_writes_wait_for_a_sync(sites, virginia)


@pytest.mark.parametrize("files", ["empty", "old"])
def test_clients_still_wait_for_a_sync_after_a_handover(space: Workspace, files: str) -> None:
    with Sites(space, PATIENT, paris="node", virginia="pair") as sites:
        paris, virginia = sites.start()
        poll(lambda: virginia("SAVE"), 20, "no other snapshot is running")
        path = virginia.primary.folder / "dump.rdb"
        backup = path.read_bytes()
        paris("SET", "key", 1)
        sites.wait_settled()
        virginia.kill(lose_files=True)
        if files == "old":
            path.parent.mkdir()
            path.write_bytes(backup)
        with sites.partition(paris):
            virginia.start().wait_whole()
            virginia("FAILOVER")
            poll(lambda: virginia.primary is virginia.nodes[1], 20, "the replica has taken over")
            assert_writes_wait_for_a_sync(sites, virginia)


@pytest.mark.long
def test_a_strict_group_that_restarts_from_old_volumes_syncs(space: Workspace) -> None:
    with Sites(space, PATIENT, through_proxies=False, paris="node", virginia="recommended") as sites:
        paris, virginia = sites.start()
        assert virginia("SITE", "WAIT", 0) == 1
        virginia.kill()
        folders = [server.folder for server in virginia.nodes + virginia.sentinels]
        for folder in folders:
            shutil.copytree(folder, folder.with_suffix(".old"))
        virginia.start()
        paris("SET", "key", 1)
        sites.wait_settled()
        virginia.kill(lose_files=True)
        for folder in folders:
            folder.with_suffix(".old").rename(folder)
        with sites.partition(paris):
            # Sentinels with regenerated files would rebuild the membership record, after which clients wait anyway.
            for index, old in enumerate(virginia.sentinels):
                virginia.start_node(index)
                virginia.sentinels[index] = space.sentinel(old.name, (old.folder / f"{old.name}.conf").read_text(), port=old.port)
            virginia.wait_whole()
            assert_writes_wait_for_a_sync(sites, virginia)


def test_a_site_recovers_from_a_jump_of_its_clock(space: Workspace) -> None:
    clock = WrongClock(space)
    with Sites(space, "site-max-clock-skew 500\n") as sites:
        paris, virginia = sites
        paris.start()
        virginia.start(env=clock.env)
        sites.wait_linked()
        virginia("SET", "session", 1, "EX", 3600)
        clock.set_ahead(DAY)
        paris.primary.wait_log("clock is ahead")
        virginia("INCR", "counter")
        assert virginia("SITE", "WAIT", 100) == 0
        clock.set_ahead(0)
        poll(lambda: paris("GET", "counter") == "1", 20, "the write arrives")
        virginia("SET", "brief", 1, "PX", 1)
        poll(lambda: virginia("MGET", "session", "brief") == ["1", None], 20, "keys expire at the right time")


def test_a_failover_to_a_fast_clock_leaves_no_writes_from_the_future(space: Workspace) -> None:
    clock = WrongClock(space)
    with Sites(space, PATIENT + "site-max-clock-skew 500\nrepl-ping-replica-period 3600\n", paris="node", virginia="pair") as sites:
        paris, virginia = sites.start()
        virginia("SET", "session", 1, "EX", 3600)
        sites.wait_settled()
        virginia.nodes[1].kill()
        clock.set_ahead(DAY)
        with sites.partition(paris):
            successor = virginia.start_node(1, env=clock.env)
            virginia.wait_whole()
            poll(lambda: virginia.primary.info("replication")["slave0"]["state"] == "online", 30, "the replica gets the stream")
            assert virginia("SITE", "WAIT", 1) == 0  # The step that ends this wait has announced the time.
            virginia("FAILOVER")
            poll(lambda: virginia.primary is successor, 20, "the replica has taken over")
            assert virginia("INCR", "counter") == 1
        paris.primary.wait_log("clock is ahead")
        clock.set_ahead(0)
        poll(lambda: paris("GET", "counter") == "1", 20, "the write arrives")
        virginia("SET", "brief", 1, "PX", 1)
        poll(lambda: virginia("MGET", "session", "brief") == ["1", None], 20, "keys expire at the right time")


def test_a_restore_removes_a_wrong_time_that_all_sites_have_adopted(space: Workspace) -> None:
    clock = WrongClock(space)
    with Sites(space) as sites:
        clock.set_ahead(DAY)
        paris, virginia = sites.start(env=clock.env)
        paris("SET", "key", 1)
        clock.set_ahead(0)
        poll(lambda: "writes from the future" in paris.peer(virginia)["reason"], 20, "INFO reports the wrong time")
        poll(lambda: paris("SAVE"), 20, "no other snapshot is running")
        (paris.primary.folder / "dump.rdb").rename(paris.primary.folder / "backup.rdb")
        paris("DATASET", "RESTORE", "backup.rdb", "DETACH")
        sites.wait_state("diverged")
        virginia("SITE", "JOIN", "paris")
        sites.wait_linked()
        virginia("SET", "brief", 1, "PX", 1)
        poll(lambda: virginia("MGET", "key", "brief") == ["1", None], 20, "keys expire again")
