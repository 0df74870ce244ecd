"""Sites move between 0.5.0 and this release, and use merge version 2 only while every node has it."""

import itertools
import pathlib

import pytest

import tiers
from harness import Server, Workspace, poll
from releases import PREVIOUS, needs_previous
from site_files import FORMATS, assert_merged, wait_snapshot, write_apart, write_shared
from sites import Site, Sites, call, pipeline

pytestmark = [pytest.mark.ours, pytest.mark.ci, needs_previous]

OLD = f"{PREVIOUS}/holdfast-node"
QUICK = "site-start-timeout 100\n"


def nodes_of(sites: Sites) -> list[Server]:
    return [node for site in sites for node in site.running()]


def restart(site: Site, node: Server, program: str | None = None) -> None:
    assert node.stop() == 0
    site.start_node(site.nodes.index(node), kind=program)
    site.wait_whole()


def restart_with_unmerged_writes(sites: Sites, site: Site, node: Server, program: str | None = None) -> None:
    paris, virginia = sites
    pipeline(paris.entry, [("DEL", "hash", "list", "zset", "json"), ("SELECT", 15), ("DEL", "set", "queue")])
    write_shared(paris)
    assert paris("SITE", "WAIT", 60_000) == 1
    with sites.partition(paris):
        write_apart(paris, virginia)
        restart(site, node, program)
    sites.wait_linked()
    for each in sites:
        assert each("SITE", "WAIT", 60_000) == 1
    for each in sites:
        assert_merged(each)


def assert_stays_at_version_1(sites: Sites) -> None:
    """Needs a load, which keeps the rounds going. The sites would agree on version 2 within one of them."""
    last = sites.all[0].info()["site_round"] + 5

    def has_passed() -> bool:
        infos = {node.name: node.info("sites") for node in nodes_of(sites)}
        assert all(info.get("site_merge_version", 1) == 1 for info in infos.values()), infos
        return all(info["site_round"] >= last for info in infos.values())

    poll(has_passed, 60, "five rounds have passed", 0.05)


def site_syncs(sites: Sites) -> dict[Server, int]:
    """Leaves out the processes without any, so that only a new site sync adds an entry."""
    return {node: count for node in nodes_of(sites) if (count := node.info("sites")["site_syncs"])}


def elements_after_a_concurrent_del(sites: Sites) -> list[str]:
    paris, virginia = sites
    paris("RPUSH", "inbox", "seen")
    sites.wait_settled()
    with sites.partition(paris):
        virginia("RPUSH", "inbox", "unseen")
        paris("DEL", "inbox")
    sites.wait_settled()
    return paris("LRANGE", "inbox", 0, -1)


@pytest.mark.parametrize("shape, form, last", [("pair", "aof", "replica"), tiers.long("pair", "rdb", "primary"),
                                               tiers.long("joined", "aof", "replica"), tiers.long("strict", "aof", "primary")])
def test_sites_change_to_version_2_after_the_last_node_is_upgraded(space: Workspace, shape: str, form: str, last: str) -> None:
    with Sites(space, FORMATS[form] + QUICK, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start(kind=OLD)
        syncs = site_syncs(sites)
        group = [paris.primary, *paris.replicas] if last == "replica" else [*paris.replicas, paris.primary]
        with sites.load() as load:
            for site, node in [(virginia, virginia.primary), *((paris, node) for node in group)]:
                assert_stays_at_version_1(sites)
                restart_with_unmerged_writes(sites, site, node)
            sites.wait_merge_version(2)
        sites.wait_settled()
        load.assert_counted(paris)
        assert elements_after_a_concurrent_del(sites) == ["unseen"]
        assert site_syncs(sites).items() <= syncs.items()


def test_a_restart_of_the_primary_does_not_overlook_its_old_replica(space: Workspace) -> None:
    with Sites(space, FORMATS["aof"], paris="pair", virginia="node") as sites:
        paris, virginia = sites.start(kind=OLD)
        primary, replica = paris.nodes
        with sites.load():
            restart(virginia, virginia.primary)
            restart(paris, primary)
            sites.wait_linked()
            assert_stays_at_version_1(sites)
        sites.wait_settled()
        assert replica.info("sites")["site_dataset"] == paris.info()["site_dataset"]


@pytest.mark.long
def test_sites_return_to_version_1_for_an_old_replica_that_was_down(space: Workspace) -> None:
    with Sites(space, FORMATS["aof"], paris="pair", virginia="node") as sites:
        paris, virginia = sites.start(kind=OLD)
        primary, replica = paris.nodes
        with sites.load() as load:
            assert replica.stop() == 0
            restart(virginia, virginia.primary)
            restart(paris, primary)
            sites.wait_merge_version(2)
            paris.start_node(1, kind=OLD)
            poll(lambda: all(site.info()["site_merge_version"] == 1 for site in sites), 60, "the sites are back at version 1")
            paris.wait_whole()
        sites.wait_settled()
        load.assert_counted(paris)
        assert paris.nodes[1].info("sites")["site_dataset"] == paris.info()["site_dataset"]


@pytest.mark.parametrize("form", tiers.cases(FORMATS, ci=["aof"]))
def test_a_rollback_of_mixed_sites_needs_no_preparation(space: Workspace, form: str) -> None:
    with Sites(space, FORMATS[form] + QUICK, paris="pair", virginia="node") as sites:
        paris, _ = sites.start(kind=OLD)
        syncs = site_syncs(sites)
        with sites.load() as load:
            for node in reversed(paris.nodes):
                restart(paris, node)
            sites.wait_linked()
            assert_stays_at_version_1(sites)
            for node in list(paris.nodes):
                restart_with_unmerged_writes(sites, paris, node, OLD)
        sites.wait_settled()
        load.assert_counted(paris)
        assert site_syncs(sites).items() <= syncs.items()


def create_keys_until_version_1(sites: Sites) -> None:
    """The last of these keys still have metadata when the caller saves the files."""
    numbers = itertools.count()

    def has_returned() -> bool:
        sites.all[0]("SET", f"created:{next(numbers)}", "value")
        return all(node.info("sites")["site_merge_version"] == 1 for node in nodes_of(sites))

    poll(has_returned, 60, "merge version 1 is in use", 0.02)


@pytest.mark.parametrize("form", tiers.cases(FORMATS, ci=["aof", "rdb"]))
def test_a_prepared_rollback_from_version_2(space: Workspace, form: str) -> None:
    with Sites(space, FORMATS[form] + QUICK, paris="pair", virginia="node") as sites:
        paris, _ = sites.start()
        syncs = site_syncs(sites)
        sites.wait_merge_version(2)
        with sites.load() as load:
            for node in nodes_of(sites):
                call(node, "CONFIG", "SET", "site-merge-version", 1)
            create_keys_until_version_1(sites)
            for node in nodes_of(sites):
                call(node, "BGSAVE" if form == "rdb" else "BGREWRITEAOF")
                wait_snapshot(node)
            for site in sites:
                for node in [*site.replicas, site.primary]:
                    restart_with_unmerged_writes(sites, site, node, OLD)
        sites.wait_settled()
        load.assert_counted(paris)
        assert site_syncs(sites).items() <= syncs.items()


def data_files(node: Server) -> dict[pathlib.Path, bytes]:
    return {path: path.read_bytes() for path in [*node.folder.glob("*.rdb"), *node.folder.glob("appendonlydir/*")]}


@pytest.mark.parametrize("form, rewrites, advice", [
    ("rdb", False, "needs a newer version"), ("aof", False, "load it with the server that wrote it"),
    tiers.long("aof", True, "needs a newer version"), tiers.long("commands", True, "load it with the server that wrote it"),
], ids=["rdb", "incremental", "aof", "commands"])
def test_the_previous_release_refuses_files_of_version_2(space: Workspace, form: str, rewrites: bool, advice: str) -> None:
    with Sites(space, FORMATS[form] + QUICK, paris="pair", virginia="node") as sites:
        paris, virginia = sites
        paris.conf += "site-merge-version 1\n"  # The first files have format 1, as after an upgrade.
        sites.start()
        for node in paris.nodes:
            wait_snapshot(node)
            call(node, "CONFIG", "SET", "site-merge-version", 2)
        paris.conf = virginia.conf
        syncs = site_syncs(sites)
        sites.wait_merge_version(2)
        write_shared(paris)
        sites.wait_settled()
        with sites.partition(paris):
            write_apart(paris, virginia)
            sites.wait_converged(paris)
            for index, node in reversed(list(enumerate(paris.nodes))):
                if rewrites:
                    call(node, "BGREWRITEAOF")
                    wait_snapshot(node)
                assert node.stop() == 0
                files = data_files(node)
                old = paris.start_node(index, kind=OLD, wait=False)
                old.wait_log(advice)
                if index == 0 or "newer version" in advice:
                    assert old.wait_exit() == 1
                    assert data_files(old) == files
                else:  # A replica takes a failed command for damage, so it sets its files aside and tries to sync.
                    old.wait_log("Failed trying to load the MASTER synchronization DB.*needs a newer version")
                    old.kill()
                    assert set(files.values()) <= {path.read_bytes() for path in old.folder.rglob("*") if path.is_file()}
            paris.start()
        sites.wait_settled()
        assert_merged(virginia)
        assert site_syncs(sites).items() <= syncs.items()
