"""A site that is behind says so, a mistake at one site cannot damage another, and caches relink unattended."""

import contextlib
import shutil

import pytest

import tiers
from deployments import Refused, decoded
from differential import Bare
from harness import Server, Workspace, patience, poll
from prometheus_server import fetch
from releases import PREVIOUS, needs_previous
from sites import AOF, CACHE, RDB, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours
LRU = "maxmemory-policy allkeys-lru\n"
MB = 1 << 20


def wait_check(server: Server, path: str, status: int) -> None:
    poll(lambda: fetch(server.http_port, path)[0] == status, 60, f"{path} of {server.name} returns {status}", 0.05)


def fill(site: Site, prefix: str, count: int, size: int = 1000) -> None:
    for first in range(0, count, 500):
        pipeline(site.entry, [("SET", f"{prefix}:{key}", "v" * size) for key in range(first, first + 500)])


def wait_reason(site: Site, peer: Site, text: str) -> None:
    poll(lambda: text in site.peer(peer).get("reason", ""), 60, f"{site} says {text}", 0.05)


def test_no_node_of_a_returning_site_serves_before_it_has_caught_up(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 600000\n", paris="node", virginia="classic") as sites, contextlib.ExitStack() as stack:
        paris, virginia = sites.start(http=True)
        paris("SET", "session", "valid")
        sites.wait_settled()
        for node in virginia.nodes:
            call(node, "SAVE")
        with sites.partition(paris):
            virginia.kill()
            paris("DEL", "session")
            virginia.start(http=True).wait_whole()
            servers = [*virginia.nodes, virginia.proxy]
            for server in servers:
                wait_check(server, "/caught-up", 503)
            for node in virginia.nodes:
                wait_check(node, "/readyz", 503)
                wait_check(node, "/joinedz", 200)
            wait_check(virginia.proxy, "/readyz", 200)
            wait_check(virginia.primary, "/primary", 200)
            assert 'holdfast_site_caught_up{site_name="virginia"} 0' in fetch(virginia.primary.http_port, "/metrics")[1]
            poll(lambda: "is behind" in call(virginia.sentinels[0], "SENTINEL", "API", "status"), 60, "the status says so", 0.1)
            clients = [stack.enter_context(contextlib.closing(Bare(server.port, patience(60)))) for server in servers]
            for client in clients:
                client.send("GET", "session")
        assert [decoded(client.read()) for client in clients] == [None] * 4
        for server in servers:
            wait_check(server, "/caught-up", 200)


def test_a_caches_crash_neither_waits_for_a_lost_peer_nor_disconnects_a_reader(space: Workspace) -> None:
    with Sites(space, CACHE + "site-start-timeout 600000\n", paris="classic", virginia="node") as sites:
        paris, virginia = sites.start()
        paris("SET", "key", 1)
        sites.wait_settled()
        virginia.kill()
        with contextlib.closing(Bare(paris.proxy.port, patience(60))) as client:
            assert decoded(client.call("GET", "key")) == "1"
            primary = paris.primary
            primary.pause()
            client.send("GET", "key")
            assert decoded(client.read()) == "1"
            primary.kill()


def test_a_small_cache_does_not_link_with_a_site_that_never_evicts(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 100\n") as sites:
        paris, virginia = sites
        virginia.conf += f"{LRU}maxmemory 8mb\n"
        paris.start()("SET", "key", 1)
        virginia.start()
        wait_reason(paris, virginia, "site virginia evicts any key above 8388608 bytes but site paris never evicts")
        wait_reason(virginia, paris, "maxmemory-policy")
        assert virginia("DBSIZE") == 0
        virginia("CONFIG", "SET", "maxmemory-policy", "noeviction")
        sites.wait_settled()


@pytest.mark.parametrize("persistence", [RDB, CACHE], ids=["persistent", "cache"])
def test_a_mistaken_maxmemory_deletes_nothing_at_the_peer_even_once_it_is_corrected(space: Workspace, persistence: str) -> None:
    with Sites(space, f"{persistence}{LRU}maxmemory 64mb\n") as sites:
        paris, virginia = sites.start()
        fill(paris, "key", 10_000)
        sites.wait_settled()
        virginia("CONFIG", "SET", "maxmemory", 6 * MB)
        virginia.primary.wait_log("would evict keys that site paris must keep")
        wait_reason(paris, virginia, "maxmemory")
        virginia("CONFIG", "SET", "maxmemory", 56 * MB)
        sites.wait_settled()
        paris("CONFIG", "SET", "maxmemory", 512 * MB)
        assert paris("SITE", "WAIT", 0) == 1
        assert [site("DBSIZE") for site in sites] == [10_000, 10_000]


@pytest.mark.parametrize("name", ["", "virgina"], ids=["missing", "misspelt"])
@pytest.mark.parametrize("persistence", [RDB, AOF], ids=["rdb", "aof"])
def test_a_start_without_the_right_name_keeps_the_site_state(space: Workspace, persistence: str, name: str) -> None:
    with Sites(space, persistence) as sites:
        paris, virginia = sites.start()
        with sites.partition(paris):
            virginia("INCR", "counter")
            virginia.primary.stop()
        virginia.configured = False
        node = virginia.start_node(0, *(("--site-name", name) if name else ()), http=True)
        with pytest.raises(Refused, match="MISCONF .* Set site-name to virginia"):
            virginia("INCR", "counter")
        wait_check(node, "/readyz", 503)
        assert (virginia("GET", "counter"), node.info("default")["site_missing_name"]) == ("1", "virginia")
        assert node.info("replication")["write_obstacle"] == "site_name"
        poll(lambda: 'holdfast_writes_refused{reason="site_name"} 1\n' in fetch(node.http_port, "/metrics")[1], 20, "the metrics show the refusal")
        node.stop()
        virginia.configured = True
        virginia.start()
        paris("INCR", "counter")
        sites.wait_settled()
        assert (paris("GET", "counter"), virginia.info()["site_syncs"]) == ("2", 0)


def test_a_promoted_replica_without_the_name_waits_until_it_is_told_to_leave(space: Workspace) -> None:
    with Sites(space, CACHE, paris="pair", virginia="node") as sites:
        paris, _ = sites.start()
        paris.nodes[1].stop()
        paris.configured = False
        replica = paris.start_node(1)
        paris.wait_whole()
        call(replica, "REPLICAOF", "NO", "ONE")
        with pytest.raises(Refused, match="site-leave"):
            call(replica, "EVAL", "return redis.call('SET', 'key', 1)", 0)
        assert replica.info("sites")["site_dataset"]
        assert pipeline(replica, [("CONFIG", "SET", "site-leave", "yes"), ("XADD", "stream", "1-1", "a", 1)]) == ["OK", "1-1"]
        assert not replica.info("sites")["site_dataset"]


def test_caches_relink_and_keep_the_invalidations_of_both_sides(space: Workspace) -> None:
    with Sites(space, CACHE + "site-metadata-limit 100kb\n") as sites:
        paris, virginia = sites.start()
        paris("MSET", "paris", "old", "virginia", "old")
        sites.wait_settled()
        with sites.partition(paris):
            for site, other in (paris, virginia), (virginia, paris):
                site("DEL", site.name)
                fill(site, site.name, 5000, 1)
                poll(lambda: site.peer(other)["member"] == 0, 60, f"{site} has forgotten its peer")
        sites.wait_settled()
        assert virginia("MGET", "paris", "virginia") == [None, None]
        assert len(virginia("KEYS", "paris:*")) > 4000


def test_no_event_at_the_losing_cache_empties_the_other_and_its_nodes_pass_on_what_was_changed(space: Workspace) -> None:
    def switch_to(index: int) -> None:
        call(virginia.primary, "FAILOVER")
        poll(lambda: virginia.primary is virginia.nodes[index], 60, "the replica has taken over", 0.05)
        virginia.wait_whole()

    sessions, deleted = [f"session:{index}" for index in range(100)], ["linked", "streamed", "handed over", "synced"]
    with Sites(space, CACHE + "site-metadata-limit 1mb\nsite-start-timeout 100\n", paris="node", virginia="pair") as sites:
        paris, virginia = sites.start()
        pipeline(paris.entry, [("SET", key, "old", "EX", 3000) for key in sessions + deleted])
        sites.wait_settled()
        with sites.partition(paris):
            virginia("DEL", "linked")
            for site, other in (paris, virginia), (virginia, paris):
                fill(site, f"{site.name}:{'long' * 100}", 3000, 1)
                poll(lambda: site.peer(other)["member"] == 0, 60, f"{site} has forgotten its peer")
            pipeline(virginia.entry, [("DEL", "streamed"), *(("EXPIRE", key, 6000) for key in sessions)])
            switch_to(1)
            virginia("DEL", "handed over")
            virginia.nodes[0].kill()
            shutil.rmtree(virginia.nodes[0].folder)
            virginia.start_node(0, "--replicaof", "127.0.0.1", virginia.ports[1])
            virginia.wait_whole()
            assert pipeline(virginia.entry, [("DEL", "synced"), ("WAIT", 1, 0)]) == [1, 1]
            virginia.nodes[1].kill()
            call(virginia.nodes[0], "REPLICAOF", "NO", "ONE")
        sites.wait_settled()
        assert (paris("EXISTS", *sessions), paris("EXISTS", *deleted)) == (len(sessions), 0)
        assert "does not know all keys" not in virginia.primary.log()


@pytest.mark.parametrize("has_file", [True, False], ids=["with-a-file", "empty"])
def test_a_restart_of_the_losing_cache_does_not_empty_the_other(space: Workspace, has_file: bool) -> None:
    with Sites(space, CACHE + "site-start-timeout 100\n") as sites:
        paris, virginia = sites.start()
        paris("MSET", "untouched", "old", "deleted", "old")
        sites.wait_settled()
        with sites.partition(paris):
            virginia("DEL", "deleted")
            for site, other in (paris, virginia), (virginia, paris):
                site("SITE", "FORGET", other.name)
            poll(lambda: not virginia.info()["site_metadata_keys"], 60, "the deletion has settled", 0.05)
            if has_file:
                virginia("SAVE")
            virginia.kill(lose_files=not has_file)
            virginia.start()
        sites.wait_settled()
        assert paris("MGET", "untouched", "deleted") == ["old", "old"]
        assert ("does not know all keys" in virginia.primary.log()) == has_file


@pytest.mark.parametrize("history", ["empty", "old file", "failover"])
def test_a_returning_peer_does_not_undo_the_writes_of_a_restarted_cache(space: Workspace, history: str) -> None:
    with Sites(space, CACHE + "site-start-timeout 100\n", paris="node", virginia="pair" if history == "failover" else "node") as sites:
        paris, virginia = sites.start()
        virginia("SAVE")
        pipeline(paris.entry, [("MSET", "untouched", "old", "price", "old", "session", "old"), ("HSET", "user", "token", "old"),
                               ("MSET", "token", "old", "lease", "old", "profile", "old"),
                               ("RPUSH", "queue", "job"), ("SELECT", 1), ("SET", "page", "old")])
        sites.wait_settled()
        with sites.partition(paris):
            virginia.kill(lose_files=history != "old file")
            virginia.start().wait_whole()
            pipeline(virginia.entry, [("SET", "price", "new"), ("EVAL", "redis.call('DEL', 'session')", 0), ("HDEL", "user", "token"),
                                      ("GETDEL", "token"), ("EXPIRE", "lease", 0), ("SET", "profile", "new", "XX"),
                                      ("LPOP", "queue"), ("SELECT", 1), ("FLUSHDB",)])
            if history == "failover":
                call(virginia.primary, "FAILOVER")
                poll(lambda: virginia.primary is virginia.nodes[1], 60, "the replica has taken over", 0.05)
        sites.wait_settled()
        assert sorted(paris("KEYS", "*")) == ["queue", "untouched"]
        assert pipeline(paris.entry, [("SELECT", 1), ("DBSIZE",)]) == ["OK", 0]


@pytest.mark.parametrize("has_written", [False, True])
def test_a_restarted_cache_deletes_nothing_at_a_persistent_peer(space: Workspace, has_written: bool) -> None:
    with Sites(space, CACHE + "site-start-timeout 100\n") as sites:
        sites.all[0].conf += AOF
        paris, virginia = sites.start()
        paris("SADD", "users", "alice", "bob")
        sites.wait_settled()
        with sites.partition(paris):
            virginia.kill(lose_files=True)
            virginia.start().wait_whole()
            virginia("SADD" if has_written else "SISMEMBER", "users", "carol")
        if has_written:
            poll(lambda: "state=diverged" in virginia.primary.cli("INFO", "sites"), 60, "the sites have diverged", 0.05)
            assert virginia("SMEMBERS", "users") == ["carol"]
            virginia("SITE", "JOIN", "paris")
        sites.wait_settled()
        assert [sorted(site("SMEMBERS", "users")) for site in sites] == [["alice", "bob"]] * 2


def test_a_restarted_cache_deletes_nothing_at_a_persistent_site_that_it_cannot_reach(space: Workspace) -> None:
    with Sites(space, CACHE + "site-start-timeout 100\n", paris="node", virginia="node", tokyo="node") as sites:
        sites.all[0].conf += AOF
        paris, virginia, tokyo = sites.start()
        paris("SADD", "users", "alice", "bob")
        sites.wait_settled()
        with sites.partition(virginia, paris):
            with sites.partition(virginia, tokyo):
                virginia.kill(lose_files=True)
                virginia.start().wait_whole()
                virginia("SADD", "users", "carol")
            poll(lambda: virginia.peer(tokyo)["state"] == "diverged", 60, "the caches have diverged", 0.05)
            virginia("SITE", "JOIN", "tokyo")
        sites.wait_settled()
        assert [sorted(site("SMEMBERS", "users")) for site in sites] == [["alice", "bob"]] * 3


EVICTING = f"{AOF}{LRU}maxmemory 64mb\nsite-metadata-limit 100kb\nsite-start-timeout 100\n"


def restart(site: Site) -> None:
    site.kill()
    site.start().wait_whole()


def test_a_persistent_site_that_may_evict_any_key_outlasts_its_peer_which_then_relinks(space: Workspace) -> None:
    with Sites(space, EVICTING) as sites:
        paris, virginia = sites.start()
        paris("MSET", "untouched", "old", "deleted", "old", "changed", "old")
        sites.wait_settled()
        with sites.partition(paris):
            pipeline(virginia.entry, [("DEL", "deleted"), ("SET", "changed", "new")])
            virginia.kill()
            fill(paris, "key", 10_000, 1)
            restart(paris)
        virginia.start()
        sites.wait_settled()
        restart(virginia)
        sites.wait_settled()
        assert (virginia("DBSIZE"), virginia("GET", "untouched")) == (10_001, "old")


@pytest.mark.parametrize("restarted", [(), ("virginia",), ("paris", "virginia")], ids=["neither", "one", "both"])
@pytest.mark.parametrize("shape", ["node", tiers.long("recommended")])
def test_a_relink_undoes_no_write_of_a_persistent_site_even_if_it_has_restarted(space: Workspace, shape: str, restarted: tuple) -> None:
    with Sites(space, EVICTING, paris="node", virginia=shape) as sites:
        paris, virginia = sites.start()
        paris("MSET", "untouched", "old", "paris", "old", "virginia", "old")
        sites.wait_settled()
        with sites.partition(paris):
            for site, other in (paris, virginia), (virginia, paris):
                site("DEL", site.name)
                site("SITE", "FORGET", other.name)
                poll(lambda: not site.info()["site_metadata_keys"], 60, "the deletion has settled", 0.05)
                if site.name in restarted:
                    restart(site)
        if len(restarted) == 2:
            sites.wait_state("diverged")
            assert [site("MGET", "paris", "virginia") for site in sites] == [[None, "old"], ["old", None]]
            return
        sites.wait_settled()
        loser = paris if restarted else virginia
        assert loser.primary.info("persistence")["kept_data_last_file"]
        restart(loser)
        sites.wait_settled()
        assert loser("KEYS", "*") == ["untouched"]


@pytest.mark.parametrize("setting", ["site-limit-action refuse", "maxmemory-policy volatile-lru", "maxmemory 0"])
def test_a_persistent_site_that_must_keep_its_keys_refuses_writes_at_the_limit(space: Workspace, setting: str) -> None:
    with Sites(space, f"{EVICTING}{setting}\n") as sites:
        paris, virginia = sites.start()
        virginia.kill()
        with pytest.raises(Refused, match="OOM .*virginia"):
            fill(paris, "key", 10_000, 1)


def test_a_persistent_site_with_a_mistaken_policy_forgets_no_peer(space: Workspace) -> None:
    with Sites(space, EVICTING + "maxmemory-policy noeviction\n") as sites:
        paris, virginia = sites.start()
        paris("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        wait_reason(paris, virginia, "maxmemory-policy")
        with pytest.raises(Refused, match="OOM .*virginia"):
            fill(paris, "key", 10_000, 1)
        paris("CONFIG", "SET", "maxmemory-policy", "noeviction")
        sites.wait_settled()


@needs_previous
def test_a_replica_of_the_previous_release_follows_a_cache_that_has_forgotten_its_peer(space: Workspace) -> None:
    with Sites(space, CACHE, paris="node", virginia="pair") as sites:
        paris, virginia = sites.all
        virginia.start_node(0)
        virginia.start_node(1, kind=f"{PREVIOUS}/holdfast-node")
        virginia.wait_whole()
        paris.start()
        sites.wait_settled()
        virginia.wait_whole()
        syncs = virginia.primary.info("stats")["sync_full"]
        with sites.partition(paris):
            virginia("SITE", "FORGET", "paris")
            fill(virginia, "key", 1000, 1)
            sites.wait_converged(virginia)
            assert virginia.nodes[1].info("sites")["site_dataset"] and virginia.primary.info("stats")["sync_full"] == syncs
