"""What merges do to a site's data and its clients, and how expiry, eviction and the metadata limit work across sites."""

import contextlib
import itertools
import select
import struct

import pytest

from deployments import Refused, decoded
from differential import Bare
from harness import BIN, Server, Workspace, patience, poll
from sites import AOF, CACHE, Site, Sites, call, pipeline
from tiers import cases

pytestmark = pytest.mark.ours

MB = 1 << 20


def connect(server: Server) -> contextlib.closing[Bare]:
    return contextlib.closing(Bare(server.port, patience(30)))


def run(site: Site, commands: str) -> list:
    return pipeline(site.entry, [tuple(command.split()) for command in commands.split(";")])


def fill(site: Site, prefix: str, count: int, value: str = "value") -> None:
    for first in range(0, count, 500):
        pipeline(site.entry, [("SET", f"{prefix}:{i}", value) for i in range(first, min(first + 500, count))])


def scan(site: Site, pattern: str) -> list[str]:
    cursor, keys = site("SCAN", 0, "MATCH", pattern)
    while cursor != "0":
        cursor, more = site("SCAN", cursor, "MATCH", pattern)
        keys += more
    return keys


def identities(sites: Sites) -> list[tuple]:
    """Returns what changes if a node syncs or drops its site state."""
    infos = [node.info() for site in sites for node in site.running()]
    return [(info["site_dataset"], info["site_syncs"], info["sync_full"], info["unexpected_error_replies"]) for info in infos]


@pytest.mark.quick
def test_sites_converge_after_writing_every_type_in_a_partition(space: Workspace) -> None:
    with Sites(space, AOF, paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        before = identities(sites)
        run(paris, "SET n 10; SET deleted 1; HSET h old 1 n 1; SADD s old; ZADD z 1 m; RPUSH l old; SADD cleared old")
        sites.wait_converged()
        with sites.load() as load:
            with sites.partition(paris):
                run(paris, "INCRBY n 5; DEL deleted cleared; HINCRBY h n 2; SADD s p; ZINCRBY z 0.5 m; RPUSH l p; SET mixed 1; JSON.SET j $ [1]")
                load.wait_writes()
                run(virginia, "DECR n; HDEL h old; HINCRBY h n 4; SREM s old; ZINCRBY z 2 m; ZADD z -inf low; LPOP l; RPUSH l v; "
                              "SADD mixed m; SADD cleared new; JSON.SET j $ [2,0.1]; EXPIRE j 1000")
            sites.wait_linked()
            load.wait_writes()
        sites.wait_settled()
        assert not load.errors and identities(sites) == before
        for site in sites:
            load.assert_counted(site)
            assert run(site, "GET n; EXISTS deleted; HGETALL h; SMEMBERS s; ZMSCORE z m low; LRANGE l 0 -1") == [
                "14", 0, ["n", "7"], ["p"], ["3.5", "-inf"], ["p", "v"]]
            assert run(site, "SMEMBERS mixed; SMEMBERS cleared; JSON.GET j") == [["m"], ["new"], "[2,0.1]"]
            assert site("TTL", "j") > 0
            assert all(node.info("sites")["site_metadata_bytes"] == 0 for node in site.nodes)
        virginia.kill()
        virginia.start()
        sites.wait_settled()
        assert virginia.info()["site_syncs"] == 0


@pytest.mark.long
def test_compressed_strings_travel_as_their_text(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        value = '{"currency": "EUR", "locale": "en-GB"}' * 30
        with sites.partition(paris):
            fill(paris, "session", 20_000, value)
            paris("CONFIG", "SET", "value-compression", "yes")
            poll(lambda: paris.primary.info("memory")["compressed_values"] > 10_000, 60, "the values are compressed")
            fill(virginia, "session", 100, "later")
        sites.wait_settled()
        assert virginia("MGET", "session:99", "session:100") == ["later", value]


@pytest.mark.quick
def test_a_merge_notifies_unblocks_invalidates_and_aborts_a_transaction(space: Workspace) -> None:
    with Sites(space, "notify-keyspace-events KA\n") as sites:
        paris, virginia = sites.start()
        node = virginia.primary
        with connect(node) as listener, connect(node) as worker, connect(node) as cache, connect(node) as watcher:
            listener.call("SUBSCRIBE", "__keyspace@0__:key")
            worker.send("BLPOP", "queue", 0)
            for command in [("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "key")]:
                cache.call(*command)
            watcher.call("WATCH", "key")
            watcher.call("MULTI")
            poll(lambda: node.info("clients")["total_blocking_keys"] == 1, 10, "the worker waits")
            run(paris, "SET key 1 EX 1000; RPUSH queue job")
            assert decoded(worker.read()) == ["queue", "job"]
            assert [decoded(listener.read())[2] for _ in range(2)] == ["set", "expire"]
            assert [decoded(part) for part in cache.read()[1]] == ["invalidate", ["key"]]
            assert decoded(watcher.call("EXEC")) is None
            poll(lambda: not paris("EXISTS", "queue"), 10, "the pop has arrived")
            paris("PEXPIRE", "key", 1500)  # This outlasts the metadata, so the expiry must restart the rounds.
            assert [decoded(listener.read())[2] for _ in range(2)] == ["expire", "expired"]


@pytest.mark.quick
def test_a_key_that_expires_in_a_partition_is_invalidated(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, _ = sites.start()
        with sites.partition(paris), connect(paris.primary) as cache:
            for command in ["HELLO 3", "CLIENT TRACKING ON", "MULTI", "SET key 1 PX 300", "GET key", "EXEC"]:
                cache.call(*command.split())
            assert [decoded(part) for part in cache.read()[1]] == ["invalidate", ["key"]]
            assert run(paris, "GET key; DBSIZE") == [None, 1]


def test_cancelled_increments_do_not_round_later_ones(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        with sites.partition(paris):
            assert run(paris, "INCRBYFLOAT sum 0.1; DEL sum; INCRBYFLOAT sum 4")[-1] == "4"
            assert run(paris, "ZINCRBY scores 0.1 a; ZADD scores 0 a; ZINCRBY scores 4 a")[-1] == "4"
            virginia("INCRBYFLOAT", "sum", 0.5)
        sites.wait_settled()
        assert run(virginia, "GET sum; ZSCORE scores a") == ["4.5", "4"]


def test_a_merge_waits_for_a_running_script(space: Workspace) -> None:
    script = "while not redis.call('GET', 'key') do end"
    with Sites(space, "busy-reply-threshold 10\n") as sites:
        paris, virginia = sites.start()
        with connect(virginia.primary) as caller, connect(virginia.primary) as other:
            caller.send("EVAL", script, 0)
            poll(lambda: "BUSY" in str(other.call("GET", "key")), 10, "the script lets other clients in")
            paris("SET", "key", 1)
            assert paris("SITE", "WAIT", 300) == 0
            assert decoded(other.call("SCRIPT", "KILL")) == "OK"
        poll(lambda: virginia("GET", "key") == "1", 10, "the write has been merged")


@pytest.mark.long
def test_a_merged_value_is_not_shown_before_it_is_committed(space: Workspace) -> None:
    with Sites(space, through_proxies=False, paris="node", virginia="strict") as sites:
        paris, virginia = sites.start()
        primary, replicas = virginia.primary, virginia.replicas
        for replica in replicas:
            replica.pause()
        paris("SET", "key", 1)
        poll(lambda: primary.info("sites")["site_metadata_keys"], 10, "the write has been merged")
        with connect(primary) as reader:
            reader.send("GET", "key")
            assert not select.select([reader], [], [], 0.3)[0]
            for replica in replicas:
                replica.resume()
            assert decoded(reader.read()) == "1"


def test_expired_keys_are_hidden_and_kept_until_no_site_can_extend_them(space: Workspace) -> None:
    with Sites(space, AOF, paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        before = identities(sites)
        names = ["extended", "expires", "deleted", "recreated"]
        run(paris, ";".join(f"HSET {name} old 1" for name in names))
        sites.wait_converged()
        with sites.partition(paris):
            run(paris, ";".join(f"PEXPIRE {name} 20" for name in names))
            poll(lambda: not paris("EXISTS", *names), 10, "the keys have expired")
            assert run(paris, "RANDOMKEY; DBSIZE; DEL deleted; HSET recreated new 1") == [None, 4, 0, 1]
            run(virginia, "EXPIRE extended 1000; EXPIRE deleted 1000; SET late 1 PX 1")
        sites.wait_settled()
        for node in paris.nodes + virginia.nodes:
            poll(lambda: call(node, "DBSIZE") == 2, 20, "the expired keys are removed")
            assert [call(node, "HKEYS", name) for name in names] == [["old"], [], [], ["new"]]

        run(paris, "DEBUG SET-ACTIVE-EXPIRE 0; SET read 1 PX 1; SET scanned 1 PX 1")
        poll(lambda: run(paris, "GET read; DBSIZE") == [None, 3], 20, "a read removes a key")
        poll(lambda: run(paris, "SCAN 0; DBSIZE")[1] == 2, 20, "a scan removes a key")
        sites.wait_settled()
        assert identities(sites) == before


@pytest.mark.parametrize("limited", cases(["both", "receiver", "writer"], fast=["both"]))
def test_eviction_removes_keys_everywhere_and_leaves_the_cache_full(space: Workspace, limited: str) -> None:
    conf = CACHE + "maxmemory-policy allkeys-lru\nrepl-backlog-size 16kb\nreplica-ignore-maxmemory no\n"
    with Sites(space, conf, writer="node", receiver="pair") as sites:
        writer, receiver = sites.start()
        before = identities(sites)
        for site in sites:
            room = 8 * MB if limited in (site.name, "both") else 14 * MB
            site("CONFIG", "SET", "maxmemory", site.primary.info("memory")["used_memory"] + room)
        sites.wait_linked()
        call(receiver.replicas[0], "CONFIG", "SET", "maxmemory", 4 * MB)
        fill(writer, "key", 20_000, "v" * 1000)
        sites.wait_settled()
        assert 4000 < writer("DBSIZE") < 9000
        assert identities(sites) == before


@pytest.mark.parametrize("policy, partitioned", [("allkeys-lru", False), ("allkeys-lfu", True)])
def test_no_site_evicts_the_keys_that_another_only_reads(space: Workspace, policy: str, partitioned: bool) -> None:
    sessions = [f"session:{i}" for i in range(100)]
    with Sites(space, CACHE + f"maxmemory-policy {policy}\nsite-metadata-limit 64mb\n") as sites:
        reader, writer = sites.start()
        fill(reader, "session", len(sessions))
        sites.wait_settled()
        room = writer.primary.info("memory")["used_memory"] + 4 * MB
        writer("CONFIG", "SET", "maxmemory", room)
        reader("CONFIG", "SET", "maxmemory", room * 2)  # It is the writer that has to choose the keys.
        sites.wait_linked()
        with sites.partition(reader) if partitioned else contextlib.nullcontext():
            for batch in range(40):
                assert None not in reader("MGET", *sessions)
                fill(writer, f"page:{batch}", 50, "v" * 8000)
        sites.wait_settled()
        assert writer.primary.info("stats")["evicted_keys"] > 1000 > reader("DBSIZE")
        assert reader("EXISTS", *sessions) == len(sessions)


@pytest.mark.parametrize("listing", ["KEYS", "SCAN"])
def test_a_cancelled_eviction_does_not_undo_an_invalidation(space: Workspace, listing: str) -> None:
    misses = "GETDEL token; EXPIRE lease 0; EXPIRE price 1000; SET profile new XX; RPUSHX timeline new; ZREMRANGEBYSCORE scores 0 5"
    misses += "; SMOVE waiting done alice"
    views = {f"view:{i}" for i in range(200)}
    with Sites(space, CACHE + "maxmemory 64mb\nmaxmemory-policy volatile-lru\nsite-metadata-limit 64mb\n") as sites:
        reader, evicting = sites.start()
        run(reader, "MSET token 1 lease 1 price 1 profile 1 kept 1; RPUSH timeline old; RPUSH queue job; ZADD scores 1 old")
        reader("SADD", "waiting", "alice")
        fill(reader, "view", len(views))
        keys = reader("KEYS", "*")
        pipeline(reader.entry, [("EXPIRE", key, 100_000) for key in keys])
        fill(reader, "lasting", 2000)
        run(reader, "SELECT 1; SET flushed 1 EX 100000")
        sites.wait_settled()
        with sites.partition(reader):
            assert reader("TOUCH", *keys) == len(keys) and run(reader, "SELECT 1; TOUCH flushed")[1] == 1
            for batch in itertools.count():
                pipeline(evicting.entry, [("SET", f"page:{batch}:{i}", "v" * 100_000, "EX", 1000) for i in range(50)])
                if evicting("EXISTS", *keys) == run(evicting, "SELECT 1; DBSIZE")[1] == 0:
                    break
            run(evicting, f"{misses}; LPOP queue; GET kept; SELECT 1; FLUSHDB")
            listed = evicting("KEYS", "view:*") if listing == "KEYS" else scan(evicting, "view:*")
            assert sorted(listed) == sorted(views)
            assert evicting("DEL", *listed, *evicting("KEYS", "page:*")) > 0
            assert evicting("KEYS", "view:*") == []
        sites.wait_settled()
        for site in sites:
            assert [key for key in sorted(keys) if site("EXISTS", key)] == ["kept", "queue"]
            assert run(site, "SELECT 1; DBSIZE")[1] == 0


@pytest.mark.parametrize("is_freed", [False, True], ids=["kept", "freed"])
def test_an_extension_does_not_undo_a_deletion_by_pattern(space: Workspace, is_freed: bool) -> None:
    keys = ["keys:1", "listed:1", "scan:1"]
    with Sites(space, AOF) as sites:
        paris, virginia = sites.start()
        run(paris, "DEBUG SET-ACTIVE-EXPIRE 0; MSET keys:1 old listed:1 old scan:1 old")
        sites.wait_settled()
        paris("SET", "linked", 1, "PX", 1)
        poll(lambda: sorted(paris("KEYS", "*")) == keys and paris("DBSIZE") == 4, 10, "a linked site hides an expired key")
        paris("DEL", "linked")
        sites.wait_settled()
        with sites.partition(paris):
            pipeline(paris.entry, [("PEXPIRE", key, 1) for key in keys])
            poll(lambda: not paris("EXISTS", *keys) and paris.peer(virginia)["state"] == "connecting", 20, "the keys have expired")
            pipeline(virginia.entry, [("EXPIRE", key, 1000) for key in keys])
            if is_freed:
                poll(lambda: not paris("EXISTS", *keys) and paris("DBSIZE") == 0, 20, "the expired keys are freed")
                paris("SET", "unknown to the peer", 1, "PX", 1)
                poll(lambda: not paris("EXISTS", "unknown to the peer"), 10, "the new key has expired")
            assert sorted(paris("KEYS", "*")) == sorted(scan(paris, "*")) == keys
            paris("DEL", *paris("KEYS", "keys:*"), *scan(paris, "scan:*"))
            assert paris("KEYS", "*") == ["listed:1"]
        sites.wait_settled()
        assert [site("KEYS", "*") for site in sites] == [["listed:1"]] * 2


@pytest.mark.parametrize("history", ["evicted", "expired", "failover"])
def test_a_relink_does_not_undo_a_deletion_by_pattern(space: Workspace, history: str) -> None:
    views, sessions = ([f"{prefix}:{i}" for i in range(200)] for prefix in ("view", "session"))
    conf = CACHE + "maxmemory 64mb\nmaxmemory-policy volatile-lru\nsite-metadata-limit 64mb\n"
    offset = space.subfolder("clock") / "offset"
    offset.write_bytes(struct.pack("q", 0))
    with Sites(space, conf, paris="node", virginia="pair" if history == "failover" else "node") as sites:
        paris, virginia = sites.start(env={"LD_PRELOAD": str(BIN / "libfaulty_clock.so"), "FAULTY_CLOCK": str(offset)})
        fill(paris, "lasting", 2000)
        pipeline(paris.entry, [("SET", key, "old", "EX", 100_000) for key in views + sessions])
        sites.wait_settled()
        with sites.partition(paris):
            for site, other in (paris, virginia), (virginia, paris):
                site("SITE", "FORGET", other.name)
            if history == "expired":
                # A command that shortens a TTL counts as an invalidation, so the clocks have to advance.
                pipeline(paris.entry, [("PERSIST", key) for key in views + sessions])
                with offset.open("r+b") as file:
                    file.write(struct.pack("q", 200_000))
            for batch in itertools.count():
                if not virginia("EXISTS", *views, *sessions):
                    break
                pipeline(virginia.entry, [("SET", f"page:{batch}:{i}", "v" * 100_000, "EX", 1000) for i in range(50)])
            poll(lambda: not virginia.info()["site_metadata_keys"], 60, "the evictions have settled", 0.05)
            assert scan(virginia, "view:*") == []
            if history == "failover":
                call(virginia.primary, "FAILOVER")
                poll(lambda: virginia.primary is virginia.nodes[1], 60, "the replica has taken over", 0.05)
            paris("SET", "view:new", 1)
        sites.wait_settled()
        for site in sites:
            assert (site("KEYS", "view:*"), site("EXISTS", *sessions)) == (["view:new"], len(sessions))


def test_an_extension_does_not_undo_a_write_that_found_its_key_expired(space: Workspace) -> None:
    keys = ["token", "lease", "profile", "kept"]
    with Sites(space, CACHE) as sites:
        paris, virginia = sites.start()
        pipeline(paris.entry, [("SET", key, "old", "EX", 100_000) for key in keys])
        sites.wait_settled()
        with sites.partition(paris):
            pipeline(virginia.entry, [("PEXPIRE", key, 1) for key in keys])
            poll(lambda: virginia("EXISTS", *keys) == 0, 30, "the keys have expired")
            pipeline(paris.entry, [("EXPIRE", key, 200_000) for key in keys])
            run(virginia, "GETDEL token; EXPIRE lease 0; SET profile new XX; GET kept")
        sites.wait_settled()
        assert [site("MGET", *keys) for site in sites] == [[None, None, None, "old"]] * 2


def test_a_key_from_a_catch_up_is_as_idle_as_at_its_own_site(space: Workspace) -> None:
    with Sites(space, CACHE + "maxmemory 64mb\nmaxmemory-policy allkeys-lru\n") as sites:
        paris, virginia = sites.start()
        with sites.partition(paris):
            run(paris, "SET page old; HSET cart tea 1; INCR hits")
            poll(lambda: paris("OBJECT", "IDLETIME", "page") >= 3, 30, "the keys are idle", 0.1)
            run(paris, "HSET cart tea 2; INCR hits")
        sites.wait_settled()
        cart, hits, page = (virginia("OBJECT", "IDLETIME", key) for key in ("cart", "hits", "page"))
        assert page >= max(cart, hits) + 2


def test_eviction_keeps_up_with_a_catch_up(space: Workspace) -> None:
    with Sites(space, CACHE + "maxmemory-policy allkeys-lru\nmaxmemory-eviction-tenacity 0\n") as sites:
        paris, virginia = sites.start()
        for site in sites:
            site("CONFIG", "SET", "maxmemory", virginia.primary.info("memory")["used_memory"] + 4 * MB)
        sites.wait_linked()
        paris("CONFIG", "SET", "maxmemory", 0)  # A site may raise it without its peers.
        with sites.partition(paris):
            fill(paris, "key", 20_000, "v" * 1000)
        sizes = []

        def has_caught_up() -> bool:
            sizes.append(virginia("DBSIZE"))
            return virginia.peer(paris)["state"] == "linked" and sizes[-1] > 0

        poll(has_caught_up, 60, "all keys have arrived", 0.001)
        assert max(sizes) < 6000


def test_large_merges_leave_no_buffers_behind(space: Workspace) -> None:
    with Sites(space, AOF, paris="node", virginia="pair") as sites:
        paris, virginia = sites.start()
        before = {node: node.info("memory")["used_memory"] for node in paris.nodes + virginia.nodes}
        paris("SET", "string", "x" * 8 * MB)
        paris("RPUSH", "list", *["x" * 1000] * 8000)
        paris("SADD", "set", *(f"{i:01000}" for i in range(8000)))
        run(paris, "SITE WAIT 0; DEL string list set")
        sites.wait_settled()
        # The backlog keeps 1 MB, and a replica keeps an input buffer of up to 4 MB.
        for node, used in before.items():
            poll(lambda: node.info("memory")["used_memory"] < used + 8 * MB, 20, f"{node.name} has freed the memory")


def test_every_merged_write_counts_as_a_use_of_its_key(space: Workspace) -> None:
    with Sites(space, "maxmemory-policy allkeys-lfu\nlfu-log-factor 0\nlfu-decay-time 0\n") as sites:
        paris, virginia = sites.start()
        frequencies = "OBJECT FREQ session; OBJECT FREQ list; OBJECT FREQ set"
        run(paris, "SET session 1; RPUSH list a; SADD set a; SITE WAIT 0")
        before = run(virginia, frequencies)
        run(paris, "GETEX session EX 1000; RPUSH list b; SADD set a; SITE WAIT 0")
        assert run(virginia, frequencies) == [frequency + 1 for frequency in before]


@pytest.mark.long
def test_a_transaction_that_reaches_the_limit_still_runs_its_scripts(space: Workspace) -> None:
    scripts = [("EVAL", f"{flags}return redis.call('INCR', 'n')", 0) for flags in ("", "#!lua\n")]
    with Sites(space, "site-metadata-limit 1mb\n") as sites:
        paris, _ = sites.start()
        with sites.partition(paris):
            paris("SET", "n", 0)
            poll(lambda: paris.info()["site_rounds_stalled"], 30, "the rounds have stalled")
            assert pipeline(paris.entry, [("MULTI",), ("SET", "k" * MB, 1), *scripts, ("EXEC",)])[-1] == ["OK", 1, 2]
            for script in scripts:
                for requests in ([script], [("MULTI",), script, ("EXEC",)]):
                    with pytest.raises(Refused, match="OOM"):
                        pipeline(paris.entry, requests)


def test_at_the_limit_a_partitioned_site_refuses_writes_and_loses_nothing(space: Workspace) -> None:
    with Sites(space, "site-metadata-limit 1mb\nsite-limit-action refuse\nmaxmemory-policy allkeys-lru\n") as sites:
        paris, virginia = sites.start()
        before, written = identities(sites), 0
        prefix = "k" * 1000
        # The keys fit, but would not if their metadata counted too.
        paris("CONFIG", "SET", "maxmemory", paris.primary.info("memory")["used_memory"] + 19 * MB // 10)
        with sites.load(virginia) as load, sites.partition(paris), connect(paris.entry) as client:
            with pytest.raises(Refused, match="OOM .*virginia.*SITE FORGET"):
                for written in range(2000):
                    decoded(client.call("SET", f"{prefix}{written}", written))
            assert paris("GET", f"{prefix}0") == "0"
            info = paris.primary.info()
            assert MB <= info["site_metadata_bytes"] <= min(1.1 * MB, info["mem_not_counted_for_evict"])
            paris("CONFIG", "SET", "maxmemory", 0)
        sites.wait_settled()
        assert len(virginia("KEYS", "k*")) == written
        load.assert_counted(paris)
        assert paris("SET", "again", 1) == "OK" and identities(sites) == before


def test_a_bulk_load_and_a_flush_beyond_the_limit_only_slow_down(space: Workspace) -> None:
    with Sites(space, "site-metadata-limit 1mb\n", paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        before = identities(sites)
        with sites.load() as load:
            for batch in range(8):
                fill(paris, f"{'k' * 200}:{batch}", 1500)
                assert paris.info()["site_metadata_bytes"] < 1.2 * MB
            poll(lambda: virginia("DBSIZE") > 12_000, 20, "the keys have arrived")
            assert paris("FLUSHDB") == "OK"
            assert paris.info()["site_metadata_bytes"] < 1.5 * MB  # The keys that have metadata also get a clear.
        sites.wait_settled()
        assert virginia("KEYS", "k*") == []
        assert not load.errors and identities(sites) == before


@pytest.mark.long
def test_evictions_between_proxied_writes_reach_replicas_and_the_aof(space: Workspace) -> None:
    with Sites(space, "maxmemory 24mb\nmaxmemory-policy allkeys-lru\nnotify-keyspace-events EA\n", paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        before = identities(sites)
        with sites.load() as load:
            fill(paris, "key", 30_000, "v" * 1000)
        sites.wait_settled()
        assert paris.primary.info("stats")["evicted_keys"] > 0
        assert not load.errors and identities(sites) == before
        paris.kill()
        paris.start()
        sites.wait_settled()
        assert paris.info()["site_syncs"] == 0
