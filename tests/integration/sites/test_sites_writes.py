"""What client writes do at a site: the results of concurrent writes, the refusals, and admission."""

import contextlib
import struct
from collections.abc import Iterator
from typing import Any

import pytest

from deployments import Refused, decoded
from differential import Bare
from harness import BIN, Workspace, free_port, patience, poll
from observations import pipelined
from sites import CACHE, NODE, Sites, call, pipeline

pytestmark = pytest.mark.ours

REFUSAL = "is not supported with active-active replication, because "
FAR = 4102444800
MB = 1 << 20
TICK = "DEBUG SLEEP 0.003"  # The sites share a clock, so what follows this is later.

# The data before a partition, the earlier writes at one site, the later ones at the other, a read, and its reply. @ is the row's key.
CONCURRENT = [
    ("", "SET @ a", "SET @ b", "GET @", "b"),
    ("SET @ x", "APPEND @ a", "APPEND @ b", "GET @", "xb"),
    ("SET @ xx", "SETRANGE @ 0 a", "SETRANGE @ 1 b", "GET @", "xb"),
    ('JSON.SET @ $ {"a":1,"b":1}', "JSON.SET @ $.a 2", "JSON.SET @ $.b 5", "JSON.GET @", '{"a":1,"b":5}'),
    # Counters
    ("", "INCR @", "DECRBY @ 5", "GET @", "-4"),
    ("SET @ 10", "INCREX @ BYINT 5 UBOUND 12 SATURATE", "INCREX @ BYFLOAT 0.5", "GET @", "12.5"),
    ("SET @ 10", "INCR @", "SET @ 100", "GET @", "101"),
    ("SET @ 10", "INCR @", "INCR @; DEL @", "GET @", "1"),
    (f"SET @ {2**63 - 2}", "INCR @", "INCR @", "GET @", str(-(2**63))),
    ("", "INCRBYFLOAT @ 0.1", "INCRBYFLOAT @ 0.2", "GET @", str(0.1 + 0.2)),
    ("SET @ 1", "SET @ text", "INCR @", "GET @", "text"),
    ("HSET @ f 1", "HINCRBY @ f 2", "HINCRBYFLOAT @ f 0.5", "HGET @ f", "3.5"),
    ("ZADD @ 1 m", "ZINCRBY @ 2 m", "ZADD @ XX INCR 4 m", "ZSCORE @ m", "7"),
    ("ZADD @ 1 m", "ZINCRBY @ 2 m", "ZINCRBY @ inf m", "ZSCORE @ m", "inf"),
    ("", "ZINCRBY @ 1e300 m; DEL @; ZINCRBY @ 1 m", "ZINCRBY @ 2 m", "ZSCORE @ m", "3"),
    # Fields and members
    ("HSET @ c 0 d 0", "HSET @ a 1 b 1 c 1", "HSET @ b 2; HDEL @ c d", "HMGET @ a b c d", ["1", "2", "1", None]),
    ("SADD @ a", "SADD @ b", "SPOP @ 5", "SMEMBERS @", ["b"]),
    ("ZADD @ 1 a", "ZADD @ 2 b", "ZREMRANGEBYSCORE @ -inf inf", "ZRANGE @ 0 -1", ["b"]),
    ("ZADD @ 1 a", "ZADD @ 2 b", "ZPOPMIN @ 5", "ZRANGE @ 0 -1", ["b"]),
    ("", "GEOADD @ 13 38 a", "GEOADD @ 15 37 b", "ZCARD @", 2),
    ("HSET @ a 1", "DEL @", "HSET @ b 2", "HKEYS @", ["b"]),
    # Unconditional writes count even if they change nothing at their site.
    ("", "SET @ a", "DEL @", "EXISTS @", 0),
    ("", "JSON.SET @ $ 1", "JSON.DEL @", "EXISTS @", 0),
    ("", "SET @ a", "SINTERSTORE @ missing", "EXISTS @", 0),
    ("SADD @ a", "SREM @ a", "SADD @ a", "SMEMBERS @", ["a"]),
    ("ZADD @ 1 a", "ZADD @ 2 a", "ZADD @ 1 a", "ZSCORE @ a", "1"),
    ("SET @ a", f"EXPIREAT @ {FAR}", "PERSIST @", "TTL @", -1),
    # A removal takes only the elements that its site has seen, whichever command makes it.
    ("", "HSET @ a 1", "HDEL @ a", "HKEYS @", ["a"]),
    ("ZADD @ 1 a", "ZADD @ 9 a", "ZREMRANGEBYSCORE @ 0 5", "ZSCORE @ a", "9"),
    ("RPUSH @ a", "RPUSH @ b", "DEL @", "LRANGE @ 0 -1", ["b"]),
    ("SADD @ a", "SADD @ b", "UNLINK @", "SMEMBERS @", ["b"]),
    ("SADD @ a", "SADD @ a", "DEL @", "SMEMBERS @", ["a"]),
    ("HSET @ a 1", "HSET @ b 2", "EXPIRE @ -1", "HKEYS @", ["b"]),
    ("RPUSH @ a", "RPUSH @ b", "RENAME @ @2", "LRANGE @ 0 -1", ["b"]),
    ("", "SADD @ a", "SINTERSTORE @ missing", "SMEMBERS @", ["a"]),
    ("ZADD @ 1 a; ZADD @2 3 c", "ZADD @ 2 b", "RENAME @2 @", "ZRANGE @ 0 -1", ["b", "c"]),
    ("ZADD @ 1 a; ZADD @2 3 c", "ZADD @ 2 b", "COPY @2 @ REPLACE", "ZRANGE @ 0 -1", ["b", "c"]),
    ("HSET @ a 1", "HSET @ b 2", "SET @ a", "HKEYS @", ["b"]),
    # Lists
    ("RPUSH @ a", "RPUSH @ b", "RPUSH @ c; LPUSH @ d", "LRANGE @ 0 -1", ["d", "a", "b", "c"]),
    ("RPUSH @ a b", "LPOP @", "LPOP @", "LRANGE @ 0 -1", ["b"]),
    # Expiry
    ("SET @ a", f"EXPIREAT @ {FAR + 1}", f"GETEX @ EXAT {FAR}", "EXPIRETIME @", FAR),
    ("SET @ a", f"EXPIREAT @ {FAR}", "SET @ b KEEPTTL", "EXPIRETIME @", FAR),
    ("SET @ a", f"EXPIREAT @ {FAR}", "SET @ b", "TTL @", -1),
    ("SET @ a", "SET @ b", f"EXPIREAT @ {FAR}", "GET @", "b"),
    ("", f"SADD @ a; EXPIREAT @ {FAR}", "SADD @ b", "TTL @", -1),
    ("SET @ a", f"PEXPIRE @ 1; {TICK}; GET @", f"EXPIREAT @ {FAR}", "GET @", "a"),
    ("SET @ a", f"PEXPIRE @ 1; {TICK}; GETDEL @", f"EXPIREAT @ {FAR}", "GET @", None),
    ("SET @ a", f"PEXPIRE @ 1; {TICK}; DEL @", f"EXPIREAT @ {FAR}", "EXISTS @", 0),
    ("SET @ a", "EXPIRE @ -1", f"EXPIREAT @ {FAR}", "EXISTS @", 0),
    ("SADD @ a", f"PEXPIRE @ 1; {TICK}; SADD @ b", f"EXPIREAT @ {FAR}", "SMEMBERS @", ["b"]),
    ("SADD @1 a; SADD @2 b", f"PEXPIRE @1 1; {TICK}; SUNIONSTORE @ @1 @2", "", "SMEMBERS @", ["b"]),
    (f"SET @ 1 EXAT {FAR}", "RENAME @ @2", "INCR @", "EXPIRETIME @", FAR),
    (f"JSON.SET @1 $ 1; EXPIREAT @1 {FAR}", f"SET @ a PX 1; {TICK}; JSON.MSET @1 $ 2 @ $ 3", "", "JSON.GET @", "3"),
    # Types and whole keys
    ("", "RPUSH @ a", "ZADD @ 1 a", "TYPE @", "list"),
    ("", "ZADD @ 1 a", "HSET @ a 1", "TYPE @", "zset"),
    ("", "HSET @ a 1", "SADD @ a", "TYPE @", "hash"),
    ("", "SADD @ a", "JSON.SET @ $ 1", "TYPE @", "set"),
    ("", "JSON.SET @ $ 1", "SET @ a", "JSON.GET @", "1"),
    ("RPUSH @2 2 1", "SORT @2 STORE @", "RPUSH @ 3", "LRANGE @ 0 -1", ["1", "2", "3"]),
]


def commands(text: str, key: str = "") -> list[list[str]]:
    return [command.split() for command in text.replace("@", key).split(";") if command]


@pytest.fixture(scope="module")
def shared_sites() -> Iterator[Sites]:
    with Workspace() as space, Sites(space, paris="pair", virginia="node") as sites:
        sites.start()
        yield sites


@pytest.fixture
def sites(shared_sites: Sites) -> Sites:
    """Paris has a replica. The tests share these sites, and use different keys."""
    for relay in shared_sites.relays(shared_sites.all[0]):
        relay.mend()
    shared_sites.wait_linked()
    return shared_sites


@pytest.mark.quick
def test_concurrent_writes_merge_as_documented(sites: Sites) -> None:
    paris, virginia = sites

    def column(index: int) -> list[list[str]]:
        return [words for number, row in enumerate(CONCURRENT) for words in commands(row[index], f"row{number}:")]

    pipeline(paris.entry, column(0))
    sites.wait_settled()
    with sites.partition(paris):
        pipeline(paris.entry, column(1) + commands(TICK))
        pipeline(virginia.entry, column(2))
    sites.wait_settled()
    for node in paris.nodes + virginia.nodes:
        assert [(row, reply) for row, reply in zip(CONCURRENT, pipeline(node, column(3))) if reply != row[4]] == []


# The data before a partition, two writes that commute on a single server, and a read. The first write has the larger effect.
COMMUTING = [
    ("", "ZADD @ GT 900 m", "ZADD @ GT 100 m", "ZSCORE @ m"),
    ("ZADD @ 999 m", "ZADD @ XX LT CH 100 m", "ZADD @ lt 900 m", "ZSCORE @ m"),
    ("ZADD @ 1 m", "ZADD @ GT INCR 9 m", "ZADD @ GT INCR 1 m", "ZSCORE @ m"),
    (f"SET @ a EXAT {FAR}", f"EXPIREAT @ {FAR + 9} GT", f"PEXPIREAT @ {FAR + 1}000 XX GT", "EXPIRETIME @"),
    ("SET @ a", "EXPIRE @ 9000 LT", "PEXPIRE @ 90000000 LT", "EVAL return(redis.call('TTL',KEYS[1])>9000) 1 @"),
    ("JSON.SET @ $ 2", "JSON.NUMINCRBY @ $ 9", "JSON.NUMINCRBY @ $ 1", "JSON.GET @"),
    ("JSON.SET @ $ 2", "JSON.NUMMULTBY @ $ 9", "JSON.NUMMULTBY @ $ 2", "JSON.GET @"),
    ("JSON.SET @ $ 2", "JSON.NUMPOWBY @ $ 3", "JSON.NUMPOWBY @ $ 2", "JSON.GET @"),
    ("", "BITFIELD @ INCRBY u16 0 9", "BITFIELD @ INCRBY u16 0 1", "GET @"),
    ("", "SETBIT @ 1 1", "SETBIT @ 2 1", "BITCOUNT @"),
    ("", "PFADD @ a b", "PFADD @ c", "PFCOUNT @"),
    ("", "INCRBY @ 9", "INCR @", "GET @"),
    ("", "HINCRBY @ f 9", "HINCRBY @ f 1", "HGET @ f"),
    ("", "SADD @ a b", "SADD @ c", "SCARD @"),
]


def test_sums_maxima_and_unions_merge_as_on_one_server_or_are_refused(sites: Sites, space: Workspace) -> None:
    single = space.node("single", CACHE)
    paris, virginia = sites

    def column(index: int) -> list[list[str]]:
        return [words for number, row in enumerate(COMMUTING) for words in commands(row[index], f"commuting{number}")]

    for server in single, paris.entry:
        pipeline(server, column(0))
    sites.wait_settled()
    with sites.partition(paris):
        for site, writes in (paris, column(1)), (virginia, commands(TICK) + column(2)):
            for words in writes:
                try:
                    site(*words)
                except Refused as refusal:
                    assert REFUSAL in str(refusal)
                else:
                    call(single, *words)
    sites.wait_settled()
    assert pipeline(paris.entry, column(3)) == pipeline(single, column(3))


def test_failed_and_unmet_writes_record_nothing(sites: Sites) -> None:
    paris, _ = sites
    pipeline(paris.entry, commands("SET text a; HSET hash f a; ZADD zset 5 m inf i; SADD set a; JSON.SET doc $ {}"))
    sites.wait_settled()
    with sites.partition(paris), contextlib.closing(Bare(paris.entry.port)) as client:
        for words in commands(
            "SET text b NX; SET none b XX; SET text b IFEQ c; SET text b EX 0; MSETNX none 1 text 1; INCR text; INCREX none UBOUND 0;"
            "GETDEL none; GETEX text; DELIFEQ text b; EXPIRE none 5; EXPIRE text 5 XX; PERSIST none; RENAMENX text hash; COPY text hash;"
            "HSET text f 1; HDEL text f; HSETNX hash f b; HINCRBY hash f 1; HGETDEL hash FIELDS 1 g; HSETEX hash FNX FIELDS 1 f b;"
            "ZADD zset NX 1 m; ZADD zset GT INCR -1 m; ZADD none XX 1 m; ZADD zset 1 a x b; ZINCRBY zset -inf i; ZREMRANGEBYSCORE zset 0 1; ZPOPMIN none;"
            "SADD text a; SPOP none; SMOVE set none b; APPEND hash a; BITFIELD text GET u8 0; LPOP none; LPUSHX none a;"
            "JSON.SET doc $ 1 NX; JSON.DEL doc $.a; JSON.DEL none $.a; JSON.MSET doc $.a 1 doc $.b 2 none $.a 1; FLUSHDB NOW"
        ):
            client.call(*words)
            assert paris.info()["site_metadata_keys"] == 0, words


def test_a_write_to_one_element_does_not_record_the_others(sites: Sites) -> None:
    paris, _ = sites
    pairs = [number // 2 for number in range(10_000)]
    pipeline(paris.entry, [("HSET", "h", *pairs), ("SADD", "s", *pairs), ("ZADD", "z", *pairs)])
    sites.wait_settled()
    with sites.partition(paris):
        for words in commands(
            "HSET h a 1; HMSET h a 2; HSETNX h b 1; HSETEX h FIELDS 1 c 1; HINCRBY h 1 1; HINCRBYFLOAT h 2 1; HDEL h 3;"
            "HGETDEL h FIELDS 1 4; EXPIRE h 1000; PERSIST h; SADD s a; SREM s 1; SMOVE s t 2; SMOVE t s 2; SPOP s; SPOP s 2; ZADD z 1 a;"
            "ZADD z XX 9 a; ZINCRBY z 1 b; ZREM z 7; ZPOPMIN z; BZPOPMAX z 0; ZMPOP 1 z MIN COUNT 2; ZREMRANGEBYRANK z 0 1; GEOADD z 1 1 g"
        ):
            paris(*words)
            assert paris.info()["site_metadata_bytes"] < 30_000, words


def test_the_stream_does_not_repeat_a_key_for_each_member(sites: Sites) -> None:
    paris, _ = sites
    before = paris.primary.info("replication")["master_repl_offset"]
    assert paris("ZADD", "k" * 10_000, "NX", *range(2000)) == 1000
    assert paris.primary.info("replication")["master_repl_offset"] - before < MB


@pytest.mark.long
def test_strict_mode_commits_a_write_that_changes_only_metadata(space: Workspace) -> None:
    with Sites(space, paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        with sites.partition(paris), contextlib.closing(Bare(paris.entry.port, patience(60))) as client:
            pipeline(virginia.entry, commands(f"SET key 1; {TICK}"))
            assert decoded(client.call("DEL", "key")) == 0
            paris.primary.kill()
            assert decoded(client.call("INCR", "counter")) == 1
        sites.wait_settled()
        assert virginia("KEYS", "*") == ["counter"]


def test_a_transaction_cannot_write_after_it_has_demoted_the_node(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, _ = sites.start()
        with pytest.raises(Refused, match="This write was not executed"):
            pipeline(paris.entry, commands(f"MULTI; SET before 1; REPLICAOF 127.0.0.1 {free_port()}; SET after 1; EXEC"))
        paris("REPLICAOF", "NO", "ONE")
        sites.wait_settled()
        assert paris("KEYS", "*") == ["before"]


def test_wait_covers_a_write_that_changes_only_metadata(sites: Sites) -> None:
    paris, _ = sites
    (replica,) = paris.replicas
    with contextlib.closing(Bare(paris.entry.port)) as client:
        replica.pause()
        replies = pipelined(client, commands("DEL missing; WAIT 1 50"))
        replica.resume()
        assert [decoded(reply) for reply in replies] == [0, 0]
        assert decoded(client.call("WAIT", 1, 0)) == 1


def test_the_pop_of_a_woken_client_reaches_all_sites(sites: Sites) -> None:
    paris, virginia = sites
    for writer in sites:
        with contextlib.closing(Bare(paris.entry.port)) as client:
            client.send("BZPOPMIN", writer, 0)
            poll(lambda: paris.primary.info("clients")["blocked_clients"], 20, "the client blocks")
            writer("ZADD", writer, 1, "a", 2, "b")
            assert decoded(client.read())[1] == "a"
        sites.wait_converged()
        assert virginia("ZRANGE", writer, 0, -1) == ["b"]


def test_migrated_and_populated_keys_reach_all_sites_but_functions_do_not(sites: Sites, space: Workspace) -> None:
    paris, virginia = sites
    plain = space.node("plain", CACHE)
    paris("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('put', function(k) return redis.call('SET', k[1], 1) end)")
    paris("FCALL", "put", 1, "called")
    paris("DEBUG", "POPULATE", 3, "made")
    pipeline(plain, commands("RPUSH arriving a b; PFADD sketch a b"))
    call(plain, "MIGRATE", "127.0.0.1", paris.entry.port, "", 0, 20_000, "KEYS", "arriving", "sketch")
    sites.wait_converged()
    assert paris("PFCOUNT", "sketch") == 2
    paris("RESTORE-ASKING", "restored", 0, paris("DUMP", "arriving").encode("latin-1"))
    paris("MIGRATE", "127.0.0.1", plain.port, "made:0", 0, 20_000)
    sites.wait_converged()
    assert virginia("MGET", "made:0", "made:1", "called") == [None, "value:1", "1"]
    assert virginia("LRANGE", "restored", 0, -1) == ["a", "b"]
    assert virginia("FUNCTION", "LIST") == []


def test_a_replica_is_never_writable(sites: Sites) -> None:
    (replica,) = sites.all[0].replicas
    call(replica, "CONFIG", "SET", "replica-read-only", "no")
    for words in commands("SET key 1; DEBUG POPULATE 1; FLUSHALL"):
        with pytest.raises(Refused, match="READONLY"):
            call(replica, *words)


def test_refusals_begin_with_the_site_name_and_leave_a_way_to_found_the_dataset(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 0\n") as sites:
        paris, virginia = sites
        paris.configured = False
        paris.start()
        pipeline(paris.entry, commands("XADD stream * f 1; BF.ADD filter a; HSETEX hash EX 1000 FIELDS 1 f 1; RPUSH list a"))
        payloads = [paris("DUMP", key).encode("latin-1") for key in ("stream", "filter", "hash")]
        paris.configure()
        document = f'{{"a":[1],"s":"{"x" * MB}"}}'
        pipeline(paris.entry, [("SETRANGE", "full", MB - 1, "x"), ("SET", "large", "x" * (MB + 1)), ("JSON.SET", "doc", "$", document)])
        refused: list[Any] = commands(
            "XADD stream * f 1; XGROUP CREATE stream g 0; BF.ADD filter b; PFADD sketch a; LINSERT list BEFORE a b; SWAPDB 0 1;"
            "HEXPIRE hash 5 FIELDS 1 f; HGETEX hash EX 5 FIELDS 1 f; HSETEX hash EX 5 FIELDS 1 f 1; CLUSTER FLUSHSLOT 1;"
            "TRIMSLOTS RANGES 1 0 1; EVAL redis.set_repl(redis.REPL_NONE) 0; EVAL redis.call('FLUSHDB') 0; APPEND full x;"
            "SETBIT new 0 1; BITFIELD new SET u8 0 1; BITFIELD new GET u8 0 INCRBY u8 0 1; EVAL redis.call('SETBIT','new',0,1) 0;"
            "ZADD new GT 1 m; EXPIRE list 5 LT; EVAL redis.call('PEXPIRE','list',5,'GT') 0;"
            "SETRANGE large 0 y; JSON.SET doc $.a 1; JSON.MSET new $ 1 doc $.a 1;"
            "JSON.MERGE doc $ {}; JSON.ARRAPPEND doc $.a 1; JSON.DEL doc $.a"
        ) + [("RESTORE", "new", 0, payload) for payload in payloads]

        def assert_refused() -> None:
            digest = paris("DEBUG", "DIGEST")
            for requests in [*([words] for words in refused), commands("MULTI; SET new 1; FLUSHALL; EXEC")]:
                with pytest.raises(Refused, match=REFUSAL):
                    pipeline(paris.entry, requests)
            assert paris("DEBUG", "DIGEST") == digest

        assert_refused()
        pipeline(paris.entry, commands("DEL stream filter; HPERSIST hash FIELDS 1 f"))
        virginia.start()
        sites.wait_linked()
        assert_refused()
        paris("JSON.SET", "doc", "$", document)
        pipeline(paris.entry, commands("EVAL redis.set_repl(redis.REPL_ALL) 0; BITFIELD large GET u8 0; JSON.DEL doc"))
        sites.wait_converged()
        assert sorted(virginia("KEYS", "*")) == ["full", "hash", "large", "list"]


@pytest.mark.parametrize("ending", ["the peer starts", "site-name is removed"])
def test_only_data_commands_wait_while_a_primary_looks_for_its_peers(space: Workspace, ending: str) -> None:
    with Sites(space, "site-start-timeout 600000\n") as sites, contextlib.ExitStack() as stack:
        paris, virginia = sites.start()
        paris("SET", "key", 1)
        sites.wait_settled()
        for site in sites:
            site.primary.stop()
        paris.start()
        clients = [stack.enter_context(contextlib.closing(Bare(paris.entry.port))) for _ in range(4)]
        assert pipelined(clients[0], commands("MULTI; GET key"))[1] == ("+", b"QUEUED")
        for client, words in zip(clients, commands("EXEC; GET key; INCR counter; EVAL return(2) 0")):
            client.send(*words)
        poll(lambda: paris("CLIENT", "LIST").count("flags=b") + paris("CLIENT", "LIST").count("flags=xb") == 4, 20, "the clients wait")
        assert pipeline(paris.entry, commands("PING; PUBLISH channel a; MULTI; PING; EXEC"))[-1] == ["PONG"]
        replica = space.node("replica", NODE + CACHE + f"replicaof 127.0.0.1 {paris.entry.port}\n")
        poll(lambda: call(replica, "GET", "key") == "1", 20, "a replica syncs")
        assert call(replica, "GET", "counter") is None
        if ending == "the peer starts":
            virginia.start()
        else:
            paris.configure(False)
        assert [decoded(client.read()) for client in clients] == [["1"], "1", 1, 2]


def test_a_site_whose_clock_is_behind_expires_keys_by_its_peers_time(space: Workspace) -> None:
    offset = space.subfolder("clock") / "offset"
    offset.write_bytes(struct.pack("q", -3600))
    with Sites(space, "site-max-clock-skew 7200000\n") as sites:
        paris, virginia = sites
        paris.start(env={"LD_PRELOAD": str(BIN / "libfaulty_clock.so"), "FAULTY_CLOCK": str(offset)})
        virginia.start()
        sites.wait_linked()
        pipeline(virginia.entry, commands(f"SET expired 1 PX 1; {TICK}; SET theirs 1 EX 1000"))
        poll(lambda: paris("EXISTS", "theirs"), 20, "the keys arrive")
        assert paris("GET", "expired") is None
        assert 0 < pipeline(paris.entry, commands("MULTI; TTL theirs; EXEC"))[2][0] <= 1000
        paris("SET", "ours", 1, "EX", 1000)
        poll(lambda: virginia("EXISTS", "ours"), 20, "the key arrives before it has expired")

        def time_passes_without_packets() -> bool:
            sites.wait_linked()
            with sites.partition(paris):
                poll(lambda: paris.peer(virginia)["state"] == "connecting", 20, "the site link has closed")
                before = paris("PTTL", "ours")
                paris("DEBUG", "SLEEP", 0.01)
                return paris("PTTL", "ours") < before

        poll(time_passes_without_packets, 10, "the time advances between packets")


@pytest.mark.parametrize("databases", [1, 16])
def test_the_last_database_is_an_ordinary_one(space: Workspace, databases: int) -> None:
    with Sites(space, f"databases {databases}\n") as sites:
        paris, virginia = sites.start()
        with sites.load() as load:
            for site in sites:
                pipeline(site.entry, commands(f"SELECT {databases - 1}; INCR key"))
        sites.wait_settled()
        load.assert_counted(paris)
        assert pipeline(virginia.entry, commands(f"SELECT {databases - 1}; GET key"))[1] == "2"


def test_sites_with_different_numbers_of_databases_do_not_link(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 0\n") as sites:
        paris, virginia = sites
        virginia.conf += "databases 1\n"
        paris.start()
        virginia.start()
        with sites.load(paris):
            for site in sites:
                site.primary.wait_log("Site link to .*databases")
                poll(lambda: "databases" in site("INFO", "sites"), 20, "INFO has the reason")
                assert site.info()["site_links_up"] == 0
        assert virginia("DBSIZE") == 0
