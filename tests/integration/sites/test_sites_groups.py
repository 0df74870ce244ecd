"""Sites that are groups: failovers, restarts, site syncs and replicas that must not take over."""


import pytest

import tiers
from harness import REDIS, Server, Workspace, poll
from proxies import PlainClient
from replicas import offset
from sites import AOF, Site, Sites, call, pipeline

pytestmark = pytest.mark.ours
GROUPS = ["classic", "joined", "strict", "recommended"]


def syncs(sites: Sites) -> set[tuple[int, int]]:
    """Returns the running nodes that have received site syncs, with their counts."""
    return {(node.pid, count) for site in sites for node in site.running() if (count := node.info("sites")["site_syncs"])}


def fail_over(site: Site) -> None:
    old = site.primary
    poll(lambda: call(site.sentinels[0], "SENTINEL", "FAILOVER", site.name), 60, "a sentinel begins the failover", 0.1)
    poll(lambda: site.primary is not old, 60, "another node is the primary", 0.05)
    site.wait_whole()


def restart(site: Site, node: Server) -> Server:
    return site.start_node(site.nodes.index(node))


@pytest.mark.parametrize("shape", tiers.cases(GROUPS, fast=["recommended"]))
@pytest.mark.quick
def test_clients_do_not_notice_planned_failovers(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start()
        before, full_syncs = syncs(sites), [node.info("stats")["sync_full"] for node in paris.nodes]
        with sites.load(paris, paris, virginia) as load, PlainClient(paris.proxy.port) as blocked:
            blocked.send("BLPOP jobs 0")
            fail_over(paris)
            virginia("RPUSH", "jobs", "one")
            assert blocked.read() == ["jobs", "one"]
            assert full_syncs == [node.info("stats")["sync_full"] for node in paris.nodes]
            leaving = paris.primary
            assert leaving.stop() == 0
            load.wait_writes()
            restart(paris, leaving)
            paris.wait_whole()
        sites.wait_settled()
        assert not load.errors and syncs(sites) <= before
        load.assert_counted(virginia)


@pytest.mark.parametrize("shape", tiers.cases(["strict", "recommended"], ci=["recommended"]))
def test_each_increment_counts_once_when_a_strict_primary_is_killed(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start()
        before = syncs(sites)
        with sites.load(paris, paris, paris, virginia) as load:
            for _ in range(2):
                old = paris.primary
                old.kill()
                load.wait_writes()
                restart(paris, old)
                paris.wait_whole()
        sites.wait_settled()
        assert not load.errors and syncs(sites) <= before
        load.assert_counted(virginia)


@pytest.mark.parametrize("shape", tiers.cases(["classic", "joined"], ci=["joined"]))
def test_a_plain_failover_loses_no_replicated_write(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start()
        before, old = syncs(sites), paris.primary
        with sites.load(paris, paris, virginia) as load:
            with sites.partition(paris):
                assert pipeline(old, [("SET", "unsent", 1), ("WAIT", 2, 0)]) == ["OK", 2]
                old.kill()
            load.wait_writes()
            assert paris("SITE", "WAIT", 0) == 1  # The absent node delays the rounds, but does not stop them.
            assert virginia("GET", "unsent") == "1"
            restart(paris, old)
        sites.wait_settled()
        assert syncs(sites) <= before
        load.assert_counted(virginia)


@pytest.mark.parametrize("shape, conf", [
    pytest.param("node", AOF, id="always"),
    pytest.param("node", AOF + "appendfsync no\n", id="no", marks=pytest.mark.long),
    pytest.param("pair", "", id="recovery", marks=pytest.mark.long)])
@pytest.mark.quick
def test_a_killed_primary_links_again_without_a_sync(space: Workspace, shape: str, conf: str) -> None:
    with Sites(space, conf, paris=shape, virginia="node") as sites:
        paris, virginia = sites.start()
        before = syncs(sites)
        with sites.load() as load:
            assert paris("SITE", "WAIT", 0) == 1
            paris.nodes[0].kill()
            paris.start_node()
            load.wait_writes()
        sites.wait_settled()
        assert syncs(sites) <= before
        load.assert_counted(virginia)


@pytest.mark.parametrize("through_proxies", [pytest.param(True, marks=pytest.mark.ci), tiers.long(False)])
def test_no_other_site_sees_an_uncommitted_write(space: Workspace, through_proxies: bool) -> None:
    with Sites(space, AOF, through_proxies, paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        old = paris.primary
        with sites.load(virginia) as load, PlainClient(old.port) as client:
            # The primary loses its replicas and its sentinels, but keeps its site link.
            client.send("ACL SETUSER default -psync -slaveof -replicaof -info", "CLIENT KILL TYPE replica", "INCRBY uncommitted 77")
            assert b":77" not in client.file.read()
            old.kill()
            assert is_in_aof(old, b"uncommitted")
            assert paris("SET", "committed", 1) == "OK"
            restart(paris, old)
        sites.wait_settled()
        load.assert_counted(paris)
        assert virginia("MGET", "committed", "uncommitted") == ["1", None]
        assert not is_in_aof(virginia.primary, b"uncommitted")


@pytest.mark.ci
def test_a_repeated_increment_counts_once_when_the_replaced_primary_is_forced_back(space: Workspace) -> None:
    with Sites(space, paris="recommended", virginia="node", tokyo="node") as sites:
        paris, virginia, tokyo = sites.start()
        old, others = paris.primary, paris.replicas
        # The partition stalls the rounds, so the old primary's data does not become stale.
        with sites.partition(tokyo), PlainClient(paris.proxy.port) as client:
            client.send("PING")
            assert client.file.readline() == b"+PONG\r\n"
            for sentinel in paris.sentinels:
                sentinel.pause()  # Otherwise the primary could drop its voters and commit the write.
            with PlainClient(old.port) as operator:
                operator.send("ACL SETUSER default -psync", "CLIENT KILL TYPE replica")
                poll(lambda: all(node.info("replication")["master_link_status"] == "down" for node in others), 60, "replication stops")
            client.send("INCR repeated")
            poll(lambda: is_in_aof(old, b"repeated"), 60, "the primary has the uncommitted write")
            old.kill()
            for sentinel in paris.sentinels:
                sentinel.resume()
            assert client.file.readline() == b":1\r\n"
            poll(lambda: virginia("GET", "repeated") == "1", 60, "the repeated write reaches the peer")
            for node in others:
                node.kill()
            old = restart(paris, old)
            logged = len(old.log())

            def force() -> bool:
                if "This node is the primary of epoch" in old.log()[logged:]:
                    return True
                call(paris.sentinels[0], "SENTINEL", "FAILOVER", "paris", "TO", "127.0.0.1", old.port, "ACCEPT-LOSS")
                return False

            poll(force, 60, "the old primary is promoted", 0.5)
            poll(lambda: paris.peer(virginia).get("state") in ("linked", "diverged"), 60, "the sites have compared their states", 0.05)
            assert [site("GET", "repeated") for site in (paris, virginia)] == ["1", "1"]
            sites.wait_state("diverged", paris, virginia)
            assert call(old, "SITE", "JOIN", "virginia") == "OK"
            sites.wait_linked(paris, virginia)
        sites.wait_settled()
        assert tokyo("GET", "repeated") == "1"


@pytest.mark.long
@pytest.mark.timing
def test_a_slow_merge_causes_no_failover(space: Workspace) -> None:
    with Sites(space, "maxmemory 0\n", paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        old = paris.primary
        with sites.partition(paris):
            for site in sites:
                site("DEL", "rebuilt")
            for site in sites:
                for batch in range(200):
                    site("SADD", "rebuilt", *(f"{site.name[0]}{batch}:{i}" for i in range(5000)))
            for sentinel in paris.sentinels:
                call(sentinel, "SENTINEL", "SET", "paris", "down-after-milliseconds", 1000, "busy-timeout", 120_000, "sick-timeout", 0)
            logged = {server: len(server.log()) for server in [old, *paris.sentinels]}
        with sites.load(paris) as load:
            poll(lambda: paris("SCARD", "rebuilt") == virginia("SCARD", "rebuilt") == 2_000_000, 180, "the sites have healed", 0.5)
        logs = "".join(server.log()[start:] for server, start in logged.items())
        assert not [sign for sign in ("+odown", "+try-failover", "Refusing writes") if sign in logs]
        assert "#site-replication" in logs and paris.primary is old and not load.errors


def is_in_aof(node: Server, text: bytes) -> bool:
    return any(text in path.read_bytes() for path in node.folder.glob("appendonlydir/*"))


@pytest.mark.parametrize("shape", tiers.cases(GROUPS))
def test_a_slow_join_disturbs_neither_group(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="classic") as sites:
        paris, virginia = sites
        for site in sites:
            site.configured = False
            site.start()
        for site, keys in ((paris, 10), (virginia, 100)):
            site.wait_whole()
            pipeline(site.entry, [("SET", f"{site}:{key}", 1) for key in range(keys)])
            site.configure()
        sites.wait_state("diverged")

        def groups() -> list[tuple]:
            infos = [site.primary.info("replication") for site in sites]
            return [(site.primary.port, info["group_id"], info["group_epoch"]) for site, info in zip(sites, infos)]

        paris.wait_whole()
        before, logged = groups(), {server: len(server.log()) for site in sites for server in site.nodes + site.sentinels}
        call(virginia.primary, "CONFIG", "SET", "rdb-key-save-delay", paris.down_after_ms * 15)
        with sites.load(virginia) as load:
            assert call(paris.primary, "SITE", "JOIN", "virginia") == "OK"
            sites.wait_linked()
        call(virginia.primary, "CONFIG", "SET", "rdb-key-save-delay", 0)
        sites.wait_settled()
        assert paris("MGET", "paris:0", "virginia:0") == [None, "1"]
        load.assert_counted(paris)
        assert groups() == before and not load.errors
        for server, start in logged.items():
            assert not [sign for sign in ("+sdown", "+try-failover", "keeps its data") if sign in server.log()[start:]], server.name
        for site in sites:
            site.wait_whole()
            assert {len(call(sentinel, "SENTINEL", "REPLICAS", site.name)) for sentinel in site.sentinels} == {2}


@pytest.mark.long
@pytest.mark.parametrize("rival", ["old primary", "detached replica"])
def test_a_second_primary_does_not_displace_the_linked_one(space: Workspace, rival: str) -> None:
    with Sites(space, through_proxies=False, paris="classic", virginia="node") as sites:
        paris, virginia = sites.start()
        other = paris.primary if rival == "old primary" else paris.replicas[0]
        paris.nodes.remove(other)
        ignore_sentinels = ("ACL", "SETUSER", "default", "-slaveof", "-replicaof", "-publish", "-info", "-client")
        with sites.load(virginia) as load:
            assert virginia("SITE", "WAIT", 0) == 1
            if rival == "old primary":
                call(other, *ignore_sentinels)
                other.pause()
                poll(lambda: paris.peer(virginia).get("state") == "linked", 60, "the successor is linked", 0.1)
                other.resume()
            else:
                pipeline(other, [("REPLICAOF", "NO", "ONE"), ignore_sentinels])
            primary = paris.primary
            assert call(other, "SET", "stray", 1) == "OK"
            logged = primary.log().count("Site link")
            assert pipeline(primary, [("SET", "proper", 1), ("SITE", "WAIT", 0)]) == ["OK", 1]
        sites.wait_settled()
        assert "newer primary" not in primary.log() and primary.log().count("Site link") <= logged + (rival == "old primary")
        assert virginia("MGET", "proper", "stray") == ["1", None]
        load.assert_counted(paris)


@pytest.mark.parametrize("shape", tiers.cases(["classic", "recommended"]))
def test_a_primary_that_waits_for_its_peer_is_not_replaced(space: Workspace, shape: str) -> None:
    with Sites(space, "site-start-timeout 8000\n", paris=shape, virginia="node") as sites:
        paris, _ = sites
        paris.start().wait_whole()
        primary = paris.primary
        assert paris("SET", "key", 1) == "OK"
        assert paris.primary is primary and not any("+sdown" in sentinel.log() for sentinel in paris.sentinels)


@pytest.mark.long
def test_a_primary_at_its_metadata_limit_is_not_replaced(space: Workspace) -> None:
    with Sites(space, "site-metadata-limit 20000\n", paris="recommended", virginia="node") as sites:
        paris, _ = sites.start()
        primary = paris.primary
        with PlainClient(paris.proxy.port) as client:
            with sites.partition(paris):
                refusal = next(reply for key in range(10000) if (reply := client("SET", key, 1)) != "OK")
                assert refusal.startswith("OOM") and client("GET 0") == "1"
            sites.wait_settled()
            assert client("SET key 1") == "OK"
        assert paris.primary is primary and not any("+sdown" in sentinel.log() for sentinel in paris.sentinels)


@pytest.mark.parametrize("shape", tiers.cases(["classic", "strict"]))
def test_the_sentinels_prefer_a_replica_with_the_site_name(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia="node") as sites:
        paris, _ = sites.start()
        old, (named, nameless) = paris.primary, paris.replicas
        call(nameless, "CONFIG", "SET", "site-name", "", "site-peer", "", "replica-priority", 1)
        for sentinel in paris.sentinels:
            with sentinel.client() as client:
                poll(lambda: any(each["slave-priority"] == 1 for each in client.sentinel_slaves("paris")), 60, "it sees the change", 0.1)
        paris.wait_whole()
        if shape == "strict":
            paris("SET", "newest", 1)
            fail_over(paris)
        else:
            call(named, "CONFIG", "SET", "masterauth", "wrong", "masteruser", "nobody")
            call(named, "CLIENT", "KILL", "TYPE", "master")
            with sites.partition(paris):
                assert pipeline(old, [("SET", "newest", 1), ("WAIT", 1, 0)]) == ["OK", 1]
                old.kill()
                call(named, "CONFIG", "SET", "masterauth", "", "masteruser", "")
        assert paris.primary is named
        sites.wait_linked()
        sites.wait_converged()
        assert paris("GET", "newest") == "1"


@pytest.mark.parametrize("remedy", [("site-name", "paris"), ("replica-priority", 0)], ids=["name", "priority"])
def test_founding_waits_for_a_promotable_replica_without_the_name(space: Workspace, remedy: tuple) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = sites
        paris.configured = False
        paris.start().wait_whole()
        virginia.start()
        primary, replica = paris.nodes
        paris("CONFIG", "SET", "site-name", "paris", "site-peer", *paris.peer_lines())
        poll(lambda: "site-name" in paris.peer(virginia).get("reason", ""), 20, "the primary says why it waits")
        call(replica, "CONFIG", "SET", *remedy)
        sites.wait_linked()
        assert primary.info("stats")["sync_full"] == 1


def test_other_primaries_ignore_a_replicas_site_name(space: Workspace) -> None:
    primary = space.node("primary", "repl-diskless-sync-delay 0\n", kind=REDIS)
    replica = space.node("replica", f"site-name paris\nreplica-priority 0\nreplicaof 127.0.0.1 {primary.port}\n")
    for name in ("lyon", ""):
        call(primary, "SET", "key", name)
        poll(lambda: call(replica, "GET", "key") == name, 20, "the replica has the write")
        call(replica, "CONFIG", "SET", "site-name", name)
    assert primary.info("stats")["sync_full"] == 1


@pytest.mark.parametrize("pause", ["client pause", "handover"])
def test_nothing_enters_a_paused_stream(space: Workspace, pause: str) -> None:
    with Sites(space, "repl-ping-replica-period 3600\nrepl-timeout 7200\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        primary, replica = paris.nodes
        with sites.load(virginia) as load:
            if pause == "handover":
                replica.pause()
            call(primary, *(["FAILOVER"] if pause == "handover" else ["CLIENT", "PAUSE", 600000, "WRITE"]))
            load.wait_writes()
            paused_at = offset(primary)
            assert virginia("SITE", "WAIT", 400) == 0
            assert offset(primary) == paused_at
            call(primary, *(["FAILOVER", "ABORT"] if pause == "handover" else ["CLIENT", "UNPAUSE"]))
            replica.resume()
        sites.wait_settled()
        load.assert_counted(paris)


@pytest.mark.long
def test_site_wait_outlasts_a_strict_failover(space: Workspace) -> None:
    with Sites(space, paris="strict", virginia="node") as sites:
        paris, virginia = sites.start()
        with PlainClient(paris.proxy.port) as client:
            with sites.partition(paris):
                assert client("SET key 1") == "OK"
                client.send("SITE WAIT 0")
                fail_over(paris)
            assert client.read() == 1
        assert virginia("GET", "key") == "1"


@pytest.mark.long
def test_a_primary_that_stays_fenced_replies_as_it_does_without_sites(space: Workspace) -> None:
    with Sites(space, paris="strict", virginia="node") as sites:
        paris, _ = sites.start()
        paris("SET", "key", 1)
        sites.wait_settled()
        for sentinel in paris.sentinels:
            sentinel.kill()
        with PlainClient(paris.primary.port) as client:
            assert client("SLAVEOF", "FENCE", 100, "a" * 40, "IN", "-", 100).startswith("FENCED")
            assert client("SET other 1").startswith("NOREPLICAS")
            assert client("GET key") == "1"
