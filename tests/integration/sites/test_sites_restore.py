"""Site syncs, restores and restarts from backups replace a site's data as a whole, or leave it alone."""

import os
import shutil

import pytest

import tiers
from deployments import Refused
from harness import Workspace, poll
from site_files import wait_snapshot
from sites import AOF, CACHE, NODE, RDB, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours

PERSISTENCE = {"rdb": RDB, "aof": AOF, "cache": CACHE}
LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return 1 end)"
STALL = 600_000_000  # microseconds for each key, which outlast any test


def start_diverged(sites: Sites, keys: int = 100) -> list[Site]:
    """Starts two sites whose keys begin with their names. The first has founded the dataset."""
    paris, virginia = sites
    for site, count in ((paris, keys), (virginia, 50)):
        site.configured = False
        site.start().wait_whole()
        site("MSET", *(word for number in range(count) for word in (f"{site}:{number}", 1)))
        poll(lambda: call(site.primary, "SAVE"), 30, "no other snapshot is running")
        site.configure()
    sites.wait_state("diverged")
    return sites.all


def key_counts(site: Site) -> tuple[int, int]:
    return poll(lambda: (len(site("KEYS", "paris:*")), len(site("KEYS", "virginia:*"))), 30, f"{site} serves data")


def back_up(site: Site) -> None:
    poll(lambda: call(site.primary, "SAVE"), 30, "no other snapshot is running")
    shutil.copy(site.primary.folder / "dump.rdb", site.primary.folder / "backup.rdb")


def start_from_backup(site: Site) -> None:
    site.kill()
    shutil.rmtree(site.primary.folder / "appendonlydir", ignore_errors=True)
    shutil.copy(site.primary.folder / "backup.rdb", site.primary.folder / "dump.rdb")
    site.start()


def delete_after_backup(sites: Sites) -> list[Site]:
    """Leaves the second site with a stale backup, which has the key `deleted`."""
    paris, virginia = sites.start()
    paris("SET", "deleted", 1)
    assert paris("SITE", "WAIT", 0) == 1
    back_up(virginia)
    paris("DEL", "deleted")
    sites.wait_settled()
    return sites.all


@pytest.mark.parametrize("victim, stage, persistence", [
    ("donor", "transfer", "aof"), ("receiver", "saving", "aof"), tiers.long("receiver", "saving", "rdb"),
    *(tiers.long("receiver", stage, persistence) for stage in ("transfer", "keeping", "loading") for persistence in ("rdb", "aof")),
])
def test_a_kill_during_a_sync_leaves_the_old_data(space: Workspace, victim: str, stage: str, persistence: str) -> None:
    with Sites(space, PERSISTENCE[persistence] + ("kept-data-max-files 0\n" if stage == "saving" else "")) as sites:
        paris, virginia = start_diverged(sites, 2000)
        folder = virginia.primary.folder
        pipeline(paris.primary, [("SET", f"filler:{number}", os.urandom(20_000)) for number in range(100)])
        with sites.load(paris):
            if stage == "transfer":
                paris("CONFIG", "SET", "rdb-key-save-delay", 10_000)
            else:
                virginia("CONFIG", "SET", *(("key-load-delay", 10_000) if stage == "loading" else ("rdb-key-save-delay", STALL)))
            virginia("SITE", "JOIN", "paris")
            reached = {"transfer": lambda: any(file.stat().st_size for file in folder.glob("temp-site-*")),
                       "keeping": lambda: "Keeping the old dataset started" in virginia.primary.log(),
                       "loading": lambda: virginia.primary.info("persistence").get("loading_loaded_bytes"),
                       "saving": lambda: "the dataset is now" in virginia.primary.log()}
            poll(reached[stage], 30, f"the sync is at the stage {stage}")
            with pytest.raises(Refused, match="LOADING"):
                virginia("GET", "virginia:0")
            killed = paris if victim == "donor" else virginia
            killed.kill()
            killed.start()
            assert key_counts(virginia) == (0, 50)
            assert not list(folder.glob("temp-site-*"))
            paris("CONFIG", "SET", "rdb-key-save-delay", 0)
            sites.wait_state("diverged")
            virginia("SITE", "JOIN", "paris")
            sites.wait_linked()
        sites.wait_converged()
        assert key_counts(virginia) == (2000, 0)


@pytest.mark.parametrize("persistence", tiers.cases(["rdb", "aof"], fast=["aof"]))
def test_the_adopted_state_reaches_the_disk_and_the_replica(space: Workspace, persistence: str) -> None:
    with Sites(space, PERSISTENCE[persistence], paris="node", virginia="pair") as sites:
        paris, virginia = start_diverged(sites)
        for site in sites:
            site("FUNCTION", "LOAD", LIBRARY.format(site))
        virginia("CONFIG", "SET", "maxmemory", 1)
        virginia("SITE", "JOIN", "paris")
        sites.wait_linked()
        sites.wait_converged()
        virginia.wait_whole()
        assert [library[1] for library in virginia("FUNCTION", "LIST")] == ["virginia"]
        assert virginia.primary.info("replication")["master_replid"] != paris.primary.info("replication")["master_replid"]
        shutil.copy(next(virginia.primary.folder.glob("kept-data/*site-*")), space.subfolder("kept") / "dump.rdb")
        assert call(space.node("kept", NODE + CACHE), "DBSIZE") == 50
        with sites.partition(paris):
            primary, replica = virginia.nodes
            primary.kill()
            call(replica, "REPLICAOF", "NO", "ONE")
            for node in (replica, virginia.start_node()):
                call(node, "CONFIG", "SET", "site-start-timeout", 1)
                poll(lambda: call(node, "SET", "key", 1), 30, "the node accepts writes")
                assert node.info("sites")["site_dataset"] == paris.info()["site_dataset"]


def test_a_sync_waits_for_a_running_snapshot(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = start_diverged(sites)
        pipeline(paris.primary, [("CONFIG", "SET", "rdb-key-save-delay", STALL), ("BGSAVE",), ("CONFIG", "SET", "rdb-key-save-delay", 0)])
        virginia("SITE", "JOIN", "paris")
        poll(lambda: paris.peer(virginia)["state"] == "donating", 30, "the donor has the request")
        assert paris("BGSAVE", "CANCEL") == "Background saving cancelled"
        sites.wait_linked()
        assert key_counts(virginia) == (100, 0)


@pytest.mark.long
def test_a_sync_is_received_in_memory_if_its_file_cannot_be_created(space: Workspace) -> None:
    with Sites(space) as sites:
        _, virginia = start_diverged(sites)
        (virginia.primary.folder / f"temp-site-{virginia.primary.pid}.rdb").mkdir()
        virginia("SITE", "JOIN", "paris")
        sites.wait_linked()
        assert key_counts(virginia) == (100, 0) and "received in memory" in virginia.primary.log()


@pytest.mark.long
@pytest.mark.parametrize("victim", [0, 1], ids=["donor", "receiver"])
def test_a_shutdown_during_a_transfer_saves_the_old_data(space: Workspace, victim: int) -> None:
    with Sites(space) as sites:
        paris, virginia = start_diverged(sites)
        site = sites.all[victim]
        site("SET", "unsaved", 1)
        paris("CONFIG", "SET", "rdb-key-save-delay", STALL)
        virginia("SITE", "JOIN", "paris")
        paris.primary.wait_log("Background RDB transfer started")
        paris("CONFIG", "SET", "rdb-key-save-delay", 0)
        assert site.primary.stop() == 0
        assert site.start()("GET", "unsaved") == "1"
        assert key_counts(virginia) == (0, 50)
        wait_snapshot(paris.primary)


def test_a_sync_that_cannot_keep_the_old_data_changes_nothing(space: Workspace) -> None:
    with Sites(space) as sites:
        _, virginia = start_diverged(sites)
        (virginia.primary.folder / "kept-data").touch()
        virginia("SITE", "JOIN", "paris")
        virginia.primary.wait_log("Site sync of .* failed: .* cannot be kept")
        sites.wait_state("diverged")
        assert key_counts(virginia) == (0, 50) and virginia.info()["site_syncs"] == 0


@pytest.mark.long
def test_a_slow_receiver_costs_the_donor_little_memory_and_does_not_block_its_saves(space: Workspace) -> None:
    with Sites(space, "rdbcompression no\n") as sites:
        paris, virginia = start_diverged(sites)
        pipeline(paris.primary, [("SETRANGE", f"filler:{number}", 50_000, "x") for number in range(2000)])
        samples = [paris.primary.info("memory")["used_memory"]]
        flowing = virginia.relays["paris"][0].flowing
        flowing.clear()
        virginia("SITE", "JOIN", "paris")

        def written() -> bool:
            samples.append(paris.primary.info("memory")["used_memory"])
            if len(samples) % 50 == 0:  # Lets one read through, because a silent link would time out during a slow snapshot.
                flowing.set()
                flowing.clear()
            return "Background RDB transfer terminated with success" in paris.primary.log()

        poll(written, 120, "the snapshot has spilled to disk")
        flowing.set()
        sites.wait_linked()
        sites.wait_converged()
        assert max(samples) - samples[0] < 25 << 20


@pytest.mark.parametrize("shape, conf", [("node", RDB), tiers.long("pair", RDB), tiers.long("node", CACHE), tiers.long("strict", AOF),
                                         tiers.long("joined", AOF)], ids=["node", "pair", "cache", "strict", "joined"])
def test_a_backup_reaches_all_sites_by_detach_and_join(space: Workspace, shape: str, conf: str) -> None:
    with Sites(space, conf, paris=shape, virginia=shape, tokyo="node") as sites:
        paris, *others = sites.start()
        paris("RPUSH", "cart", "apples", "pears")
        back_up(paris)
        paris("RPUSH", "cart", "mistake")
        dataset = paris.info()["site_dataset"]
        with sites.load() as load:
            with pytest.raises(Refused, match="DATASET RESTORE <file> DETACH here, and then SITE JOIN paris at every other site"):
                call(paris.primary, "DATASET", "RESTORE", "backup.rdb")
            with pytest.raises(Refused, match="cannot be loaded"):
                call(paris.primary, "DATASET", "RESTORE", f"{paris.primary.name}.conf", "DETACH")
            assert paris("SITE", "WAIT", 0) == 1 and not load.errors
            assert call(paris.primary, "DATASET", "RESTORE", "backup.rdb", "DETACH") == "OK"
            for site in others:
                sites.wait_state("diverged", paris, site)
                assert site("LLEN", "cart") == 3
                call(site.primary, "SITE", "JOIN", "paris")
                sites.wait_linked(paris, site)
            load.wait_writes()
        assert others[0]("LPOP", "cart") == "apples"
        sites.wait_settled()
        for site in sites:
            assert site("LRANGE", "cart", 0, -1) == ["pears"] and site.info()["site_dataset"] != dataset
            assert site.primary.info("persistence")["kept_data_files"] == (conf != CACHE)


@pytest.mark.parametrize("persistence", tiers.cases(PERSISTENCE, fast=["rdb"]))
def test_a_site_that_starts_from_its_backup_syncs(space: Workspace, persistence: str) -> None:
    with Sites(space, PERSISTENCE[persistence] + "site-start-timeout 60000\n") as sites:
        paris, virginia = delete_after_backup(sites)
        with sites.load() as load:
            start_from_backup(virginia)
            sites.wait_linked()
            load.wait_writes()
        sites.wait_converged()
        assert virginia.info()["site_syncs"] == 1 and paris("GET", "deleted") is None


def test_a_cache_syncs_if_its_file_is_from_before_the_peer_joined(space: Workspace) -> None:
    with Sites(space, CACHE + "site-start-timeout 60000\nsite-limit-action refuse\n") as sites:
        paris, virginia = delete_after_backup(sites)
        virginia("SITE", "FORGET", "paris")
        sites.wait_state("diverged")
        paris("SITE", "JOIN", "virginia")
        sites.wait_linked()
        assert paris("SITE", "WAIT", 0) == 1
        start_from_backup(virginia)
        sites.wait_linked()
        assert virginia.info()["site_syncs"] == 1 and virginia("GET", "deleted") is None


@pytest.mark.parametrize("stale", [tiers.long(False), True], ids=["clean", "stale"])
def test_all_sites_restart_from_rdb_files(space: Workspace, stale: bool) -> None:
    with Sites(space, "site-start-timeout 60000\n", paris="node", virginia="node", tokyo="node") as sites:
        paris, _, tokyo = sites.start()
        with sites.load() as load:
            assert tokyo("SITE", "WAIT", 0) == 1
            tokyo("BGSAVE")
            wait_snapshot(tokyo.primary)
            paris("SET", "late", 1)
            for site in sites:
                assert site("SITE", "WAIT", 0) == 1
            for site in sites:
                site.kill() if stale and site is tokyo else site.primary.stop()
            sites.start()
            load.wait_writes()
        sites.wait_settled()
        assert [site.info()["site_syncs"] for site in sites] == [0, 0, stale] and tokyo("GET", "late") == "1"
        if not stale:
            load.assert_counted(paris)


@pytest.mark.parametrize("persistence", tiers.cases(["rdb", "aof"], fast=["aof"]))
def test_a_stale_site_keeps_the_writes_that_it_accepted_before_a_restart(space: Workspace, persistence: str) -> None:
    with Sites(space, PERSISTENCE[persistence] + "site-start-timeout 100\n") as sites:
        paris, virginia = delete_after_backup(sites)
        with sites.load(paris):
            with sites.partition(virginia):
                start_from_backup(virginia)
                virginia("SET", "unshared", 1)
                virginia.kill() if persistence == "aof" else virginia.primary.stop()
                virginia.start()
            sites.wait_state("diverged")
        assert virginia("MGET", "unshared", "deleted") == ["1", "1"]
        assert paris("MGET", "unshared", "deleted") == [None, None]


def test_a_site_that_has_lost_its_files_gives_no_backup_until_it_has_synced(space: Workspace) -> None:
    backup = space.folder / "backup.rdb"
    with Sites(space, AOF) as sites:
        paris, virginia = sites.start()
        assert "finished with success" in virginia.primary.cli("--rdb", backup)
        paris("SET", "shared-key", 1)
        sites.wait_settled()
        with sites.partition(virginia):
            virginia.kill(lose_files=True)
            virginia.start()
            assert "LOADING This node has no data, and its site" in virginia.primary.cli("--rdb", backup)
        sites.wait_settled()
        assert "finished with success" in virginia.primary.cli("--rdb", backup)
        assert b"shared-key" in backup.read_bytes()
