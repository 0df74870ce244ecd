"""Sites join a dataset, diverge, lose their data, are cloned and retire."""

import contextlib
import shutil

import pytest
from deployments import Refused
from differential import Bare
from harness import Workspace, patience, poll, time_limit
from sites import CACHE, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours


def start_unconfigured(sites: Sites) -> list[Site]:
    for site in sites:
        site.configured = False
        site.start().wait_whole()
    return sites.all


def syncs(*sites: Site) -> list[int]:
    return [site.info()["site_syncs"] for site in sites]


@pytest.mark.parametrize("shape, empty_first", [
    ("pair", False), ("node", True), *(pytest.param("recommended", first, marks=pytest.mark.long) for first in (False, True))])
@pytest.mark.quick
def test_an_empty_site_syncs_from_a_running_group(space: Workspace, shape: str, empty_first: bool) -> None:
    with Sites(space, paris="node", virginia=shape) as sites:
        empty, running = start_unconfigured(sites)
        running("SET", "old", "value")
        with sites.load(running) as load:
            for site in (empty, running) if empty_first else (running, empty):
                site.configure()
            sites.wait_linked()
            load.wait_writes()
        sites.wait_settled()
        assert (empty("GET", "old"), syncs(empty, running), load.errors) == ("value", [1, 0], [])
        load.assert_counted(empty)


def test_two_persistent_sites_with_data_diverge_until_one_joins(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = start_unconfigured(sites)
        with sites.load() as load:
            for site in sites:
                site("SET", "owner", site.name)
                site.configure()
            sites.wait_state("diverged")
            load.wait_writes()
        for site, writer in zip(sites, load.writers):
            assert site("MGET", "owner", "load:counter") == [site.name, str(writer.acknowledged)]
            site.primary.wait_log("diverged: run SITE JOIN")
        assert virginia("SITE", "JOIN", "paris") == "OK"
        sites.wait_linked()
        assert (virginia("GET", "owner"), syncs(paris, virginia)) == ("paris", [0, 1])


def test_a_clone_never_links_and_leaves_production_alone(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        before = syncs(*sites)
        with sites.load() as load, virginia.client() as client:
            [caller] = [row["id"] for row in client.client_list() if "s" in row["flags"]]
            paris("SAVE")
            shutil.copy(paris.primary.folder / "dump.rdb", space.subfolder("clone"))
            for path in paris.primary.folder.glob("*.state"):
                shutil.copy(path, space.subfolder("clone"))
            clone = space.node("clone", (paris.primary.folder / "paris0.conf").read_text() + "site-start-timeout 0\n")
            assert clone.info("sites")["site_dataset"] == paris.info()["site_dataset"]
            call(clone, "FLUSHALL")
            call(clone, "SET", "cloned", 1)
            clone.wait_log("has not connected to this node")
            assert virginia("SITE", "WAIT", 0) == 1
            assert caller in [row["id"] for row in client.client_list()]
        sites.wait_settled()
        load.assert_counted(virginia)
        assert (virginia("EXISTS", "cloned"), syncs(*sites)) == (0, before)
        assert (call(clone, "KEYS", "*"), clone.info("sites")["site_peer0"]["state"]) == (["cloned"], "connecting")


def test_a_site_that_restarts_empty_syncs_and_empties_no_peer(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        assert pipeline(paris.primary, [("SET", "old", "value"), ("SITE", "WAIT", 0)]) == ["OK", 1]
        before = syncs(virginia)
        with sites.load(virginia) as load:
            paris.kill(lose_files=True)
            paris.start()
            sites.wait_linked()
        sites.wait_settled()
        assert (paris("GET", "old"), syncs(paris, virginia), load.errors) == ("value", [1, *before], [])
        load.assert_counted(paris)


def test_caches_that_all_restart_empty_link_unattended(space: Workspace) -> None:
    with Sites(space, CACHE + "site-start-timeout 0\n", paris="node", tokyo="node", virginia="node") as sites:
        paris, tokyo, virginia = sites.start()
        with sites.load() as load:
            with sites.partition(paris):
                for site in sites:
                    site.kill()
                for site in sites:
                    site.start()("SET", f"early:{site}", 1)
                tokyo("MSET", *range(100))
            sites.wait_linked()
            load.wait_writes()
        sites.wait_settled()
        assert (virginia("KEYS", "early:*"), syncs(*sites)) == (["early:tokyo"], [1, 0, 1])


def test_sites_that_forget_each_other_diverge(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        before = syncs(*sites)
        with sites.load() as load:
            with sites.partition(paris):
                for site, other in (paris, virginia), (virginia, paris):
                    assert site("SITE", "FORGET", other.name) == "OK"
                    site("SET", "owner", site.name)
            sites.wait_state("diverged")
            load.wait_writes()
        assert ([site("GET", "owner") for site in sites], syncs(*sites), load.errors) == (["paris", "virginia"], before, [])


@pytest.mark.quick
def test_a_site_retires_without_losing_a_write(space: Workspace) -> None:
    with Sites(space, paris="node", tokyo="pair", virginia="node") as sites:
        paris, tokyo, virginia = sites.start()
        with sites.load() as load:
            load.writers[1].done.set()
            load.writers[1].join()
            assert tokyo("SITE", "WAIT", 0) == 1
            call(tokyo.primary, "CONFIG", "SET", "site-name", "", "site-peer", "")
            poll(lambda: not any(node.info("sites")["site_dataset"] for node in tokyo.nodes), 20, "the site state is dropped")
            assert tokyo("FLUSHALL") == "OK"
            for site in paris, virginia:
                site("CONFIG", "SET", "site-peer", *(line for line in site.peer_lines() if not line.startswith("tokyo")))
            poll(lambda: paris.peer(tokyo)["state"] == "unconfigured", 20, "the peer is removed")
            assert (paris.peer(tokyo)["member"], paris("SITE", "WAIT", 500)) == (1, 0)
            assert paris("SITE", "FORGET", "tokyo") == "OK"
            assert virginia("SITE", "WAIT", 0) == 1
        sites.wait_settled(paris, virginia)
        load.assert_counted(virginia)
        assert not load.errors and not virginia.peer(tokyo)


@pytest.mark.parametrize("cause", ["forgotten", "detached", "never linked"])
def test_site_wait_fails_while_a_configured_peer_is_no_member(space: Workspace, cause: str) -> None:
    with Sites(space, "site-start-timeout 100\n") as sites:
        paris, virginia = sites
        if cause == "never linked":
            for site in sites:
                site.configured = False
                site.start()("SET", site.name, 1)
                site.configure()
        elif cause == "forgotten":
            sites.start()
            paris("SITE", "FORGET", "virginia")
        else:
            sites.start()
            paris("SAVE")
            paris("DATASET", "RESTORE", "dump.rdb", "DETACH")
        sites.wait_state("diverged")
        paris("SET", "last", 1)
        with contextlib.closing(Bare(paris.primary.port, patience(60))) as client:
            client.send("SITE", "WAIT", 0)
            poll(lambda: not paris.info()["site_metadata_keys"], 60, "the rounds have advanced without the peer", 0.05)
            assert paris("SITE", "WAIT", 1000) == 0
            virginia("SITE", "JOIN", "paris")
            assert (client.read(), virginia("GET", "last")) == ((":", b"1"), "1")


def test_only_a_successful_config_set_leaves_the_dataset(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        with pytest.raises(Refused, match="Unable to listen"):
            paris("CONFIG", "SET", "site-name", "", "port", virginia.primary.port)
        assert pipeline(paris.primary, [("SET", "key", 1), ("SITE", "WAIT", 0)]) == ["OK", 1]
        assert pipeline(paris.primary, [("CONFIG", "SET", "site-name", ""), ("DEL", "key"), ("SET", "own", 1)]) == ["OK", 1, "OK"]
        paris.primary.wait_log("no longer belongs to site paris")
        paris.configure()
        sites.wait_state("diverged")
        assert virginia("KEYS", "*") == ["key"]


def test_site_wait_ends_with_a_timeout_an_unblock_or_a_change_of_role(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, _ = sites.start()
        with sites.partition(paris), contextlib.closing(Bare(paris.primary.port)) as client:
            assert client.call("SITE", "WAIT", 10) == (":", b"0")
            unblock = "CLIENT", "UNBLOCK", client.call("CLIENT", "ID")[1]
            demote = "REPLICAOF", "127.0.0.1", paris.relays["virginia"][0].port
            for command, reply in (unblock, b"0"), ((*unblock, "ERROR"), b"UNBLOCKED"), (demote, b"UNBLOCKED"):
                client.send("SITE", "WAIT", 2**63 - 1)
                poll(lambda: paris.primary.info("clients")["blocked_clients"] == 1, 20, "the client waits")
                paris(*command)
                assert client.read()[1].startswith(reply)
            assert client.call("SITE", "WAIT", 0) == ("-", b"ERR this node is a replica")


@pytest.mark.long
def test_site_wait_continues_through_a_failover_behind_the_proxy(space: Workspace) -> None:
    with Sites(space, paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        former = paris.primary
        with contextlib.closing(Bare(paris.proxy.port, 120)) as client:
            with sites.partition(paris):
                client.call("SET", "key", 1)
                client.send("SITE", "WAIT", 0)
                poll(lambda: former.info("clients")["blocked_clients"] == 1, 20, "the client waits")
                poll(lambda: call(paris.sentinels[0], "SENTINEL", "FAILOVER", "paris"), 30, "a failover begins")
                poll(lambda: paris.primary is not former, 60, "a replica has taken over")
            assert client.read() == (":", b"1")
        assert virginia("GET", "key") == "1"


@pytest.mark.parametrize("conf", ["", "io-threads 2\nappendonly yes\nappendfsync always\n"], ids=["cache", "threads_and_gate"])
def test_a_clean_shutdown_delivers_the_last_writes(space: Workspace, conf: str) -> None:
    with Sites(space, CACHE + conf) as sites:
        paris, virginia = sites.start()
        fill = "for i = 1, 30 do redis.call('SET', 'last:' .. i, string.rep('x', 100000)) end"
        with sites.load(virginia), contextlib.closing(Bare(paris.primary.port)) as client:
            client.send_all([("EVAL", fill, 0), ("SHUTDOWN",)])
            assert paris.primary.wait_exit() == 0
        assert len(virginia("KEYS", "last:*")) == 30
        time_limit("may be missing" not in paris.primary.log())


def test_a_silent_peer_delays_a_shutdown_only_until_its_timeout(space: Workspace) -> None:
    with Sites(space, "shutdown-timeout 1\n") as sites:
        paris, virginia = sites.start()
        virginia.primary.pause()
        paris("SET", "key", 1)
        assert paris.primary.stop() == 0
        assert "may be missing the last writes" in paris.primary.log()


def test_the_site_link_returns_after_an_aborted_shutdown(space: Workspace) -> None:
    with Sites(space, "shutdown-timeout 600\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        primary, replica = paris.nodes
        with sites.load(virginia) as load, contextlib.closing(Bare(primary.port)) as client:
            replica.pause()
            client.send_all([("SET", "key", 1), ("SHUTDOWN",)])
            primary.wait_log("Waiting for replicas")
            assert call(primary, "SHUTDOWN", "ABORT") == "OK"
            replica.resume()
        sites.wait_settled()
        load.assert_counted(paris)
