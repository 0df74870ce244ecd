"""The site state survives every way of saving, loading and replicating a dataset, and other servers ignore it."""

import json
import pathlib
import shutil
import subprocess
import tarfile

import pytest

import tiers
from deployments import Refused
from harness import REDIS_SERVER, ROOT, Server, Workspace, poll
from newer_servers import newer_server
from releases import PREVIOUS, needs_previous
from site_files import FORMATS, assert_merged, assert_version_2_merged, wait_snapshot, write_apart, write_shared
from site_state import term_ends
from sites import AOF, CACHE, NODE, RDB, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours

ARCHIVES = sorted((ROOT / "tests/integration/released/sites").glob("*.tar.xz"))
QUICK = "site-start-timeout 100\n"
LARGE = 10_000  # elements, which a snapshot writes in several pieces


def state_of(node: Server) -> tuple:
    info = node.info("sites")
    return info["site_dataset"], info["site_metadata_keys"]


def start_with_shared_data(sites: Sites) -> list[Site]:
    write_shared(sites.start()[0])
    sites.wait_settled()
    return sites.all


def unpack(space: Workspace, archive: pathlib.Path, form: str) -> None:
    with tarfile.open(archive) as files:
        files.extractall(space.folder)
    shutil.copytree(space.folder / form, space.folder, dirs_exist_ok=True)


def other_server(name: str) -> object:
    return REDIS_SERVER if name == "redis" else newer_server(name)


@pytest.mark.parametrize("form, command", [
    ("rdb", "BGSAVE"), ("commands", "BGREWRITEAOF"), tiers.long("aof", "PING"), tiers.long("rdb", "DEBUG RELOAD"),
    tiers.long("rdb", "SAVE"), tiers.long("aof", "BGREWRITEAOF"), tiers.long("aof", "DEBUG LOADAOF"), tiers.long("aof", "DEBUG RELOAD"),
])
@pytest.mark.quick
def test_unsent_writes_merge_after_a_load(space: Workspace, form: str, command: str) -> None:
    with Sites(space, FORMATS[form] + QUICK) as sites:
        paris, virginia = start_with_shared_data(sites)
        with sites.partition(paris):
            write_apart(paris, virginia, LARGE)
            before = state_of(paris.primary)
            paris(*command.split())
            wait_snapshot(paris.primary)
            if not command.startswith("DEBUG"):
                paris.kill()
                paris.start()
            assert state_of(paris.primary) == before
        sites.wait_converged()
        assert_merged(virginia, LARGE)


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name)
@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.quick
def test_stored_files_load_and_merge(space: Workspace, archive: pathlib.Path, form: str) -> None:
    unpack(space, archive, form)
    with Sites(space, FORMATS[form]) as sites:
        with sites.partition(sites.all[0]):  # Term ends settle once the sites are linked.
            for site in sites:
                loaded = term_ends(site.start().primary)
                assert len(loaded) >= 2  # This start adds a third.
                assert loaded[:2] == json.loads((site.primary.folder / "term-ends.json").read_text())
        sites.wait_linked()
        sites.wait_converged()
        for site in sites:
            assert_merged(site)
            if not archive.name.startswith("format-1"):
                assert_version_2_merged(site)


@pytest.mark.parametrize("peer", ["current", pytest.param("previous", marks=needs_previous)])
def test_a_site_that_starts_from_files_of_merge_version_1_merges_them_with_its_new_writes(space: Workspace, peer: str) -> None:
    unpack(space, next(path for path in ARCHIVES if "4bb40f73" in path.name), "aof")  # That is 0.5.0.
    with Sites(space, AOF + QUICK) as sites:
        paris, virginia = sites
        with sites.partition(paris):
            paris.start()
            virginia.start(kind=f"{PREVIOUS}/holdfast-node" if peer == "previous" else None)
            pipeline(paris.entry, [("DEL", "hash"), ("INCR", "counter"), ("RPUSH", "list", "e")])
            virginia("SET", "deleted", "again")
            paris.kill()
            paris.start()
        sites.wait_settled()
        reads = [("HKEYS", "hash"), ("MGET", "counter", "deleted"), ("LRANGE", "list", 0, -1)]
        for site in sites:
            assert pipeline(site.entry, reads) == [["new"], ["116", "again"], ["B", "d", "e"]]
            assert site.info()["site_syncs"] == 0


def test_an_aof_that_is_created_from_an_rdb_file_has_the_site_state(space: Workspace) -> None:
    unpack(space, ARCHIVES[-1], "rdb")
    with Sites(space, FORMATS["commands"]) as sites:
        for site in sites:
            site.start().kill()
            (site.primary.folder / "dump.rdb").unlink()
        _, virginia = sites.start()
        sites.wait_converged()
        assert_merged(virginia)


@pytest.mark.parametrize("way", tiers.cases(["stream", "full-sync", "swapdb"], fast=["stream"]))
def test_the_aof_of_a_sub_replica_can_replace_the_primary(space: Workspace, way: str) -> None:
    with Sites(space, AOF + QUICK + "repl-backlog-size 16kb\n") as sites:
        paris, virginia = start_with_shared_data(sites)
        conf = NODE + AOF + "site-name paris\n" + ("repl-diskless-load swapdb\n" if way == "swapdb" else "")
        middle = space.node("middle", conf + f"replicaof 127.0.0.1 {paris.primary.port}\n")
        last = space.node("last", conf + f"replicaof 127.0.0.1 {middle.port}\n")
        poll(lambda: last.info("replication")["master_link_status"] == "up", 30, "the sub-replica has synced")
        with sites.partition(paris):
            if way != "stream":
                middle.pause()
                paris("CLIENT", "KILL", "TYPE", "replica")
            write_apart(paris, virginia, LARGE)
            middle.resume()
            poll(lambda: call(last, "DEBUG", "DIGEST") == paris("DEBUG", "DIGEST"), 30, "the sub-replica has the writes")
            assert paris.primary.info("stats")["sync_full"] == (1 if way == "stream" else 2)
            assert ("Swapping active DB" in middle.log()) == (way == "swapdb")
            assert state_of(last) == state_of(paris.primary)
            last.stop()
            middle.kill()
            paris.kill(lose_files=True)
            shutil.copytree(last.folder / "appendonlydir", paris.primary.folder / "appendonlydir")
            paris.start()
        sites.wait_converged()
        assert_merged(virginia, LARGE)


@pytest.mark.parametrize("form", tiers.cases(FORMATS, fast=["rdb"]))
def test_an_expired_key_survives_a_restart_until_it_is_extended(space: Workspace, form: str) -> None:
    with Sites(space, FORMATS[form] + QUICK) as sites:
        paris, virginia = start_with_shared_data(sites)
        with sites.partition(paris):
            paris("PEXPIRE", "counter", 50)
            poll(lambda: paris("GET", "counter") is None, 10, "the key expires")
            if form != "rdb":
                paris("BGREWRITEAOF")
                wait_snapshot(paris.primary)
            paris.primary.stop()
            paris.start()
            assert paris("GET", "counter") is None
            virginia("EXPIRE", "counter", 3600)
        poll(lambda: paris("GET", "counter") == "10", 30, "the extension revives the key")


@pytest.mark.long
def test_an_upgraded_replica_gets_the_site_state_by_a_full_sync(space: Workspace) -> None:
    program = other_server("redis")
    with Sites(space) as sites:
        paris, _ = sites.start()
        conf = NODE + RDB + f"replicaof 127.0.0.1 {paris.primary.port}\n"
        with sites.load():
            old = space.node("replica", conf, argv0=program)
            poll(lambda: call(old, "GET", "load:counter"), 30, "the replica has synced")
            old.stop()
            new = space.node("replica", conf + "site-name paris\n", port=old.port)
            new.wait_log("needs a full sync to get the site state")
            poll(lambda: state_of(new)[0] == state_of(paris.primary)[0], 30, "the replica has the site state")


def test_a_replica_behind_a_server_without_sites_requests_only_one_full_sync(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, _ = sites.start()
        middle = space.node("middle", NODE + CACHE + f"replica-priority 0\nreplicaof 127.0.0.1 {paris.primary.port}\n", argv0=REDIS_SERVER)
        last = space.node("last", NODE + CACHE + f"site-name paris\nreplicaof 127.0.0.1 {middle.port}\n")
        with sites.load(paris):
            poll(lambda: middle.info("stats")["sync_full"] == 2, 30, "the replica requests a full sync")
            for number in "123":
                paris("SET", "key", number)
                poll(lambda: call(last, "GET", "key") == number, 30, "the replica follows")
        assert middle.info("stats")["sync_full"] == 2
        assert state_of(last) == ("", 0)


def test_a_replica_drops_its_site_state_at_a_write_without_a_state_record(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, _ = start_with_shared_data(sites)
        primary, replica = paris.nodes
        other = space.node("other", NODE + CACHE + f"replicaof 127.0.0.1 {replica.port}\n", argv0=REDIS_SERVER)
        poll(lambda: other.info("replication")["master_link_status"] == "up", 30, "Redis has synced")
        primary.kill()
        poll(lambda: replica.info("replication")["master_link_status"] == "down", 30, "the stream has ended")
        poll(lambda: len({node.info("replication")["master_repl_offset"] for node in (replica, other)}) == 1, 30, "Redis has caught up")
        call(other, "REPLICAOF", "NO", "ONE")
        call(replica, "REPLICAOF", "127.0.0.1", other.port)
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 30, "the replica follows Redis")
        assert state_of(replica)[0]
        call(other, "SET", "key", 1)
        replica.wait_log("drops the state of site paris")
        assert state_of(replica) == ("", 0)


def test_clients_cannot_change_the_site_state(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, _ = sites.start()
        before, reset = state_of(paris.primary), "\0HFT\2" + "\0" * 8
        assert paris("PING", reset) == reset
        assert paris("EVAL", "return redis.call('PING', ARGV[1])", 0, reset) == reset
        with pytest.raises(Refused, match="takes no options at a site"):
            paris("DEBUG", "RELOAD", "NOSAVE")
        with pytest.raises(Refused, match="inside a transaction"):
            pipeline(paris.primary, [("MULTI",), ("DEBUG", "RELOAD"), ("EXEC",)])
        assert state_of(paris.primary) == before


@pytest.mark.parametrize("form", FORMATS)
def test_a_backup_that_leaves_its_site_is_an_ordinary_server(space: Workspace, form: str) -> None:
    unpack(space, ARCHIVES[-1], form)
    node = space.node("paris0", FORMATS[form] + "site-leave yes\n")
    assert call(node, "GET", "counter") == "15"
    keys = call(node, "DBSIZE")
    pipeline(node, [("XADD", "stream", "*", "a", 1), ("PEXPIRE", "counter", 1)])
    poll(lambda: call(node, "DBSIZE") == keys, 10, "the expired key is removed")
    node.stop()
    assert state_of(space.node("paris0", FORMATS[form] + "site-name paris\n")) == ("", 0)


def test_an_ordinary_server_restores_only_the_keys_of_a_site(space: Workspace) -> None:
    unpack(space, ARCHIVES[-1], "rdb")
    node = space.node("node", RDB)
    shutil.copy(space.folder / "paris0/dump.rdb", node.folder / "backup.rdb")
    with pytest.raises(Refused, match="DETACH is only for sites"):
        call(node, "DATASET", "RESTORE", "backup.rdb", "DETACH")
    assert call(node, "DATASET", "RESTORE", "backup.rdb") == "OK"
    assert call(node, "GET", "counter") == "15"
    assert b"-site" not in (node.folder / "dump.rdb").read_bytes()


@pytest.mark.parametrize("form, file", [("rdb", "dump.rdb"), ("commands", "appendonlydir/*.base.aof")])
def test_malformed_metadata_stops_the_load(space: Workspace, form: str, file: str) -> None:
    unpack(space, ARCHIVES[-1], form)
    path = next((space.folder / "paris0").glob(file))

    def check() -> str:
        return subprocess.run([space.binary("node"), "--check-rdb", path], capture_output=True, text=True, check=False).stdout

    assert form != "rdb" or "site paris, dataset" in check() and "RDB looks OK" in check()
    path.write_bytes(path.read_bytes().replace(b"\0\0\7deleted", b"\7\0\7deleted"))
    assert form != "rdb" or "is malformed" in check()
    node = space.node("paris0", FORMATS[form] + "site-name paris\n", wait=False)
    assert node.wait_exit() == 1 and "is malformed" in node.log()


@pytest.mark.parametrize("server, form", [(server, form) if form == "aof" and server != "redis" else tiers.long(server, form)
                                          for server in ("redis", "redis=8.8.0", "valkey=9.1.0") for form in FORMATS])
def test_another_server_loads_the_files_and_its_writes_end_the_site_state(space: Workspace, server: str, form: str) -> None:
    program = other_server(server)
    with Sites(space, FORMATS[form]) as sites:
        paris, _ = sites.start()
        with sites.partition(paris):
            write_shared(paris)
            paris("BGSAVE" if form == "rdb" else "BGREWRITEAOF")
            wait_snapshot(paris.primary)
            if form != "rdb":
                paris("LPOP", "list")
            digest = paris("DEBUG", "DIGEST")
            paris.kill()
            other = space.node("paris0", NODE + FORMATS[form], argv0=program, port=paris.primary.port)
            assert call(other, "DEBUG", "DIGEST") == digest
            call(other, "INCR", "counter")
            other.stop()
            assert state_of(paris.start_node()) == ("", 0)


@pytest.mark.long
@pytest.mark.parametrize("form", FORMATS)
def test_a_retired_site_that_was_rolled_back_is_diverged(space: Workspace, form: str) -> None:
    program = other_server("redis")
    with Sites(space, FORMATS[form]) as sites:
        paris, virginia = start_with_shared_data(sites)
        with sites.load(paris) as load:
            assert virginia("SITE", "WAIT", 0) == 1
            virginia.configure(False)
            paris("SITE", "FORGET", "virginia")
            virginia.primary.stop()
            assert call(virginia.start_node(argv0=program), "INCR", "counter") == 11
            virginia.primary.stop()
            virginia.start().configure()
            sites.wait_state("diverged")
        assert (paris("GET", "counter"), virginia("GET", "counter")) == ("10", "11")
        load.assert_counted(paris)
