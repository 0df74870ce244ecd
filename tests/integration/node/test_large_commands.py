"""No single command gets a node killed, and the recommended group survives filling up.

The kernel enforces the limit where the tests can create memory cgroups of version 1. Elsewhere, they only check the peaks.
"""

import concurrent.futures
import contextlib
import itertools
import json
import os
from collections.abc import Iterator

import pytest

from harness import Server, Workspace, poll, time_limit
from hosts import available
from memory_limit import Containers, limited, peak_resident, resident
from proxies import PlainClient
from sites import Site
from tiers import long

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.skipif(bool(available()), reason=available() or "")]

MB = 1 << 20
LIMIT_MB = 96
MARGIN_MB = 2  # The kernel charges the container for more than the resident memory.
NAMED_LIMIT = f"the memory limit of the container or machine ({LIMIT_MB} MB)"
NODE = 'save ""\nenable-debug-command yes\n'
# Lua's memory does not count toward maxmemory.
HOARD = "#!lua name=hoard\nlocal t = {} redis.register_function('hoard', function() for i = 1, 1e5 do t[i] = ('x'):rep(970) .. i end end)"
ReplyError = PlainClient.ReplyError


@pytest.fixture
def containers(space: Workspace) -> Iterator[Containers]:
    with contextlib.closing(Containers(space, LIMIT_MB)) as made:
        yield made
        for process in space.processes:
            assert not process.running() or peak_resident(process) < (LIMIT_MB - MARGIN_MB) * MB, process.name


@contextlib.contextmanager
def connect(space: Workspace, containers: Containers, conf: str = "maxmemory 75%\n") -> Iterator[PlainClient]:
    with PlainClient(space.node("node", NODE + conf, prefix=containers.prefix).port) as client:
        yield client


def used_memory(client: PlainClient) -> int:
    return int(client("INFO memory").partition("used_memory:")[2].split()[0])


def texts(count: int, size: int) -> list[str]:
    return [os.urandom(size // 2).hex() for _ in range(count)]


def fill(client: PlainClient, command: str, *before: object) -> None:
    """Adds random elements of 1 KB, each after the words `before`, until the node holds 70% of its limit."""
    while used_memory(client) < LIMIT_MB * MB * 0.7:
        words = itertools.chain.from_iterable((*(word or text[:20] for word in before), text) for text in texts(500, 1000))
        assert not isinstance(client(*command.split(), *words), ReplyError)


def assert_refused(reply: object) -> None:
    assert isinstance(reply, ReplyError), type(reply)
    assert reply.startswith("OOM") and NAMED_LIMIT in reply, reply


@pytest.mark.parametrize("conf", ["maxmemory 75%\nmaxmemory-policy allkeys-lru\n", "io-threads 2\n"], ids=["cache", "threads"])
def test_mget_and_transactions_share_long_strings(space: Workspace, containers: Containers, conf: str) -> None:
    values = texts(150, 200_000) + texts(3000, 9000)
    with connect(space, containers, conf) as client:
        for key, value in enumerate(values):
            assert client("SET", key, value) == "OK"
        assert client("MGET", *range(len(values))) == values
        client.send("MULTI", *(f"GET {key}" for key in range(len(values))), "EXEC")
        assert [client.read() for _ in range(len(values) + 2)][-1] == values
        assert client("DBSIZE") == len(values)


@pytest.mark.parametrize(("writer", "commands"), [
    (("RPUSH k",), ["LRANGE k 0 -1", "RPOP k 1000000", "LMPOP 1 k LEFT COUNT 1000000", "SORT k ALPHA", "SORT k ALPHA STORE new", "DUMP k"]),
    (("HSET k", None), ["HGETALL k", "HVALS k", "HSCAN k 0 COUNT 1000000", "HRANDFIELD k -1000000000000 WITHVALUES"]),
    (("SADD k",), ["SMEMBERS k", "SRANDMEMBER k -1000000000000", "SUNION k k", "SINTERSTORE new k k", "COPY k new",
                   "SPOP k 40000", "SPOP k 1000000"]),
    (("ZADD k", 1), ["ZRANGE k 0 -1", "ZUNION 1 k", "ZDIFFSTORE new 1 k", "ZRANGESTORE new k 0 -1", "ZPOPMIN k 40000", "ZPOPMAX k 1000000"]),
    (("XADD k *", None), ["XRANGE k - +", "XREAD STREAMS k 0", "XINFO STREAM k FULL COUNT 0"]),
    (("MSET",), ["KEYS *", "SCAN 0 COUNT 1000000"]),
], ids=["list", "hash", "set", "sorted-set", "stream", "keys"])
def test_a_command_that_does_not_fit_changes_nothing(space: Workspace, containers: Containers, writer: tuple, commands: list[str]) -> None:
    with connect(space, containers) as client:
        fill(client, *writer)
        before = client("DEBUG DIGEST")
        for command in commands:
            assert_refused(client(command))
        assert_refused(client("EVAL", "return redis.call(unpack(ARGV))", 0, *commands[0].split()))
        assert client("DEBUG DIGEST") == before


def test_json_replies_are_limited_without_maxmemory(space: Workspace, containers: Containers) -> None:
    with connect(space, containers, "") as client:
        client("JSON.SET k $ []")
        while used_memory(client) < LIMIT_MB * MB * 0.6:
            client("JSON.ARRAPPEND", "k", "$", *(f'"{text}"' for text in texts(500, 1000)))
        for command in ("JSON.GET k", "JSON.GET k INDENT x $[*]", "JSON.MGET k k $", "JSON.RESP k"):
            assert_refused(client(command))


def test_a_reply_can_use_most_of_the_headroom(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        fill(client, "SADD k")
        count = int(LIMIT_MB * MB * 0.13) // 1000
        assert len(client(f"SRANDMEMBER k -{count}")) == count


def test_a_script_that_finds_no_room_after_a_write_changes_nothing(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        fill(client, "RPUSH k")
        for body in ("return t", "redis.call('LRANGE', 'k', 0, -1)", "cjson.encode(t)", "cmsgpack.pack(t)", "table.concat(t)",
                     "for i = 1, 1e4 do redis.call('SET', i, s) end"):
            reply = client("EVAL", f"redis.call('INCR', 'n') local s, t = string.rep('x', 1e5), {{}} for i = 1, 1e4 do t[i] = s end {body}", 0)
            assert isinstance(reply, ReplyError) and NAMED_LIMIT in reply and reply.endswith("changed nothing."), reply[:200]
            assert client("KEYS *") == ["k"]


def transaction(client: PlainClient, *commands: str) -> list | str:
    for command in ("MULTI", *commands, "EXEC"):
        client.send(command)
    return [client.read() for _ in range(len(commands) + 2)][-1]


def assert_discarded(reply: object) -> None:
    assert isinstance(reply, ReplyError) and reply.startswith("EXECABORT") and NAMED_LIMIT in reply, str(reply)[:200]


def test_data_whose_reply_was_refused_is_not_removed(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        fill(client, "SADD k")
        before = client("DEBUG DIGEST")
        for first in ("SMEMBERS k", "COPY k new", "SUNIONSTORE new k k", "EVAL return(redis.call('SMEMBERS','k')) 0"):
            assert_discarded(transaction(client, first, "INCR n", "DEL k"))
            assert_discarded(transaction(client, "INCR n", first, "DEL k", "FLUSHALL", "DEL n"))
        assert_refused(client("EVAL", "redis.pcall('SMEMBERS', 'k') return redis.call('DEL', 'k')", 0))
        assert client("DEBUG DIGEST") == before


@pytest.mark.parametrize(("writer", "too_large", "small"), [
    (("RPUSH k",), ["RENAME k work;LRANGE work 0 -1;DEL work", "RENAME k a;RENAMENX a work;LPOP work 1000000;DEL work",
                    "INCR n" + ";LRANGE k 0 999" * 40, "SELECT 1;INCR n;SELECT 0;LRANGE k 0 -1;SELECT 1"],
     "RENAME k work;LRANGE work 0 4999;LPOP work 100;RENAME work k"),
    (("ZADD k", 1), ["INCR n;ZUNIONSTORE work 1 k;DEL k", "RENAME k work;ZRANGEBYSCORE work 0 1;DEL work"],
     "RENAME k work;ZRANGEBYSCORE work 0 1 LIMIT 0 5000;ZPOPMIN work 50;RENAME work k"),
], ids=["list", "sorted-set"])
def test_a_transaction_is_all_or_nothing(space: Workspace, containers: Containers, writer: tuple, too_large: list[str], small: str) -> None:
    with connect(space, containers) as client:
        fill(client, *writer)
        before = client("DEBUG DIGEST")
        for commands in too_large:
            assert_discarded(transaction(client, *commands.split(";")))
            assert (client("DEBUG DIGEST"), client("EXISTS k")) == (before, 1)
        renamed, read, popped, restored = transaction(client, *small.split(";"))
        assert (renamed, len(read), len(popped), restored) == ("OK", 5000, 100, "OK")


@pytest.mark.parametrize("shape", ["small-lists", "stream", "numbers"])
def test_a_transaction_is_discarded_if_its_replies_exceed_the_size_of_a_key(space: Workspace, containers: Containers, shape: str) -> None:
    with connect(space, containers) as client:
        fill(client, "RPUSH k")
        if shape == "small-lists":
            client("DEL k")
            for key in range(1300):
                client("RPUSH", key, *texts(40, 1000))
            commands = ";".join(f"RENAME {key} work;LRANGE work 0 -1;DEL work" for key in range(1300))
        elif shape == "stream":
            assert client("EVAL", "for i = 1, 40000 do redis.call('XADD', 'jobs', '1-*', ('f'):rep(800), 1) end return 1", 0) == 1
            commands = "RENAME jobs work;XRANGE work - +;DEL work"
        else:
            client("LTRIM k 0 54999")
            for _ in range(100):
                assert not isinstance(client("EVAL", "for i = 1, 10 do redis.call('RPUSH', 'jobs', unpack(ARGV)) end", 0, *[100] * 4500), ReplyError)
            commands = "RENAME jobs work;LPOP work 10000000;DEL work"
        before = client("DBSIZE")
        reply = transaction(client, *commands.split(";"))
        assert isinstance(reply, ReplyError) and reply.startswith("EXECABORT"), reply[-1:]
        assert (client("DBSIZE"), client("EXISTS work")) == (before, 0)


def test_a_transaction_is_not_discarded_for_data_that_it_does_not_read(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        fill(client, "RPUSH k")
        assert transaction(client, "RENAME k old", "LRANGE k 0 -1", "RENAME old k") == ["OK", [], "OK"]
        assert transaction(client, "DEL k", "RPUSH k job", "LRANGE k 0 -1") == [1, 1, ["job"]]


@pytest.mark.parametrize("after", ["DEL tmp", "RENAME tmp result", "PING"])
def test_a_transaction_can_reuse_a_temporary_key(space: Workspace, containers: Containers, after: str) -> None:
    with connect(space, containers) as client:
        client("SADD", "k", *texts(2000, 1000))
        assert transaction(client, *["SUNIONSTORE tmp k", after] * 100)[::2] == [2000] * 100
        before = client("DEBUG DIGEST")
        kept = itertools.chain.from_iterable(("SUNIONSTORE tmp k", f"RENAME tmp kept{i}") for i in range(100))
        assert transaction(client, *kept).startswith("EXECABORT") and client("DEBUG DIGEST") == before


def test_a_reply_of_a_few_megabytes_does_not_take_the_margin(space: Workspace, containers: Containers) -> None:
    """A buffer that doubles takes up to three times its size. The script's memory leaves less and less room for that."""
    script = "local s, t = ('x'):rep(970), {} for i = 1, ARGV[1] do t[i] = s .. i end "
    script += "local reply = {} for i = 1, 3900 do reply[i] = s end return reply"
    with connect(space, containers) as client:
        fill(client, "RPUSH k")
        replies = [client("EVAL", script, 0, count) for count in range(8000, 24_000, 1000)]
        assert len(replies[0]) == 3900 and NAMED_LIMIT in replies[-1]


@pytest.mark.parametrize("write", ["string", "script"])
def test_a_monitor_is_disconnected_if_its_output_does_not_fit(space: Workspace, containers: Containers, write: str) -> None:
    with connect(space, containers) as client, PlainClient(client.socket.getpeername()[1]) as monitor:
        fill(client, "RPUSH k")
        assert [monitor("MONITOR"), client("SET", "medium", "x" * 300_000)] == ["OK", "OK"]
        assert monitor.read().endswith('xxx"')
        if write == "string":
            assert client("SET", "large", bytes(3 * MB)) == "OK"
        else:
            writes = "for i = 1, 3000 do redis.call('SET', 'small', ('\\0'):rep(10000)) end return 1"
            assert client("EVAL", writes, 0) == 1
        poll(lambda: "flags=O" not in client("CLIENT LIST"), 20, "the monitor is disconnected")


DRAIN = "local all = redis.call('LRANGE', 'k', 0, -1) redis.call('LTRIM', 'k', 1, 0) return all"
DRAIN_IN_PARTS = ("local all = {} for i = 0, redis.call('LLEN', 'k') - 1 do all[i + 1] = redis.call('LINDEX', 'k', i) end "
                  "redis.call('%s', 'k' %s) return all")


@pytest.mark.parametrize(("script", "share", "fits"), [
    (None, 0.445, True), (DRAIN, 0.26, True), (DRAIN_IN_PARTS % ("UNLINK", ""), 0.26, True), (DRAIN_IN_PARTS % ("LTRIM", ", 100, -1"), 0.36, False),
], ids=["transaction", "script", "script-in-parts", "script-that-frees-little"])
def test_a_drain_returns_the_data_or_changes_nothing(space: Workspace, containers: Containers, monkeypatch: pytest.MonkeyPatch,
                                                     script: str | None, share: float, fits: bool) -> None:
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)  # The transaction leaves less than 1 MB, which the threads would use.
    elements = texts(int(LIMIT_MB * MB * share) // 1000, 1000)
    with connect(space, containers) as client:
        for at in range(0, len(elements), 100):
            client("RPUSH", "k", *elements[at:at + 100])
        reply = client("EVAL", script, 0) if script else transaction(client, "LRANGE k 0 -1", "DEL k")[0]
        assert (reply == elements, client("LLEN k")) == (fits, 0 if fits else len(elements)), reply[:1]


@pytest.mark.parametrize("writer", ["SET {} {}", "RPUSH list {} {}", "script"])
def test_many_writes_in_one_unit_leave_room_for_the_aof_and_a_replica(space: Workspace, containers: Containers, writer: str) -> None:
    conf = NODE + "maxmemory 75%\nappendonly yes\nauto-aof-rewrite-percentage 0\n"
    primary = space.node("primary", conf, prefix=containers.prefix)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n", prefix=containers.prefix)
    with PlainClient(primary.port) as client, PlainClient(replica.port) as reader:
        poll(lambda: "master_link_status:up" in reader("INFO replication"), 30, "the replica is in sync")
        for at in range(0, 45_000, 500):
            client("MSET", *itertools.chain.from_iterable((f"old{at + i}", text) for i, text in enumerate(texts(500, 1000))))
        for count, fits in ((4000, True), (20_000, False)):
            before = client("DEBUG DIGEST")
            if writer == "script":
                reply = client("EVAL", "for i = 1, ARGV[1] do redis.call('SET', i, ('x'):rep(1000)) end return 1", 0, count)
                assert reply == 1 if fits else reply.startswith("OOM") and client("DEBUG DIGEST") == before
            else:
                reply = transaction(client, *(writer.format(i, text) for i, text in enumerate(texts(count, 1000))))
                assert len(reply) == count if fits else reply.startswith("EXECABORT") and client("DEBUG DIGEST") == before
            assert client("WAIT 1 60000") == 1
            assert reader("DEBUG DIGEST") == client("DEBUG DIGEST")
        digest = client("DEBUG DIGEST")
    replica.kill()
    with PlainClient(primary.port) as client:
        assert (client("DEBUG LOADAOF"), client("DEBUG DIGEST")) == ("OK", digest)


@contextlib.contextmanager
def replicated(space: Workspace, containers: Containers) -> Iterator[PlainClient]:
    """Yields a client of a primary with an AOF, and then checks that a replica with the same limit has followed."""
    conf = NODE + "maxmemory 75%\nappendonly yes\nauto-aof-rewrite-percentage 0\nrepl-diskless-sync-delay 0\n"
    primary = space.node("primary", conf, prefix=containers.prefix)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n", prefix=containers.prefix)
    with PlainClient(primary.port) as client, PlainClient(replica.port) as reader:
        poll(lambda: "master_link_status:up" in reader("INFO replication"), 30, "the replica is in sync")
        yield client
        assert client("WAIT 1 60000") == 1
        assert reader("DEBUG DIGEST") == client("DEBUG DIGEST")


@pytest.mark.parametrize("write", ["'DEL', key", "'EXPIRE', key, 3600"], ids=["del", "expire"])
def test_a_script_of_small_writes_leaves_room_for_the_queue_of_a_replica(space: Workspace, containers: Containers, write: str) -> None:
    script = f"for i = 0, ARGV[1] - 1 do local key = 'session:' .. (1e7 + i * 7919 % ARGV[2]) redis.call({write}) end return 1"
    with replicated(space, containers) as client:
        count = 0
        while used_memory(client) < LIMIT_MB * MB * 0.65:
            client("MSET", *itertools.chain.from_iterable((f"session:{10**7 + count + i}", "v" * 100) for i in range(2000)))
            count += 2000
        assert [client("EVAL", script, 0, 20_000, count), client("WAIT 1 60000")] == [1, 1]
        before = client("DEBUG DIGEST")
        assert_refused(client("EVAL", script, 0, count, count))
        assert client("DEBUG DIGEST") == before


def test_a_backlog_of_small_entries_leaves_room_for_a_replica(space: Workspace, containers: Containers) -> None:
    key, group, consumer = "orders:events:v2", "billing-service-workers", "billing-worker-7d9f8b6c54-x2k9p"
    with replicated(space, containers) as client:
        client(f"XGROUP CREATE {key} {group} 0 MKSTREAM")
        for _ in range(30):
            client("EVAL", "for i = 1, 5000 do redis.call('XADD', KEYS[1], '*', 'user', i) end", 1, key)
        parts = []
        while client("WAIT 1 60000") == 1 and (reply := client(f"XREADGROUP GROUP {group} {consumer} STREAMS {key} >")):
            parts.append(len(reply[0][1]))
        assert len(parts) > 1 and sum(parts) == 150_000


def test_a_long_string_arrives_without_copies_after_a_medium_one(space: Workspace, containers: Containers) -> None:
    primary = space.node("primary", NODE + "repl-diskless-sync-delay 0\n", prefix=containers.prefix)
    replica = space.node("replica", NODE + f"replicaof 127.0.0.1 {primary.port}\n", prefix=containers.prefix)
    with PlainClient(primary.port) as client, PlainClient(replica.port) as reader:
        poll(lambda: "master_link_status:up" in reader("INFO replication"), 30, "the replica is in sync")
        fill(client, "RPUSH k")
        # This leaves an input buffer that can take much of the next string in one read.
        assert [client("SET", "medium", bytes(3 * MB)), client("DEL medium"), client("WAIT 1 60000")] == ["OK", 1, 1]
        replica.pause()
        assert client("SET", "long", bytes(9 * MB)) == "OK"
        replica.resume()
        poll(lambda: reader("STRLEN long") == 9 * MB, 30, "the replica has the string")


def test_a_replica_does_not_copy_a_long_string_in_a_transaction(space: Workspace, containers: Containers) -> None:
    """The receipt makes every write through a proxy such a transaction."""
    with replicated(space, containers) as client:
        client.send("MULTI", ("SET", "long", bytes(40 * MB)), "INCR n", "EXEC")
        assert [client.read() for _ in range(4)][-1] == ["OK", 1]


@pytest.mark.parametrize("in_transaction", [False, True], ids=["alone", "transaction"])
def test_a_node_loads_a_long_string_from_its_aof_without_a_copy(space: Workspace, containers: Containers, in_transaction: bool) -> None:
    conf = NODE + "maxmemory 75%\nappendonly yes\nauto-aof-rewrite-percentage 0\n"
    node = space.node("node", conf, prefix=containers.prefix)
    writes = [("SET", "long", os.urandom(28 * MB).hex()), "INCR n"]
    commands = ["MULTI", *writes, "EXEC"] if in_transaction else writes
    with PlainClient(node.port) as client:
        client.send(*commands)
        assert [client.read() for _ in commands][-1] in (1, ["OK", 1])
        digest = client("DEBUG DIGEST")
    node.kill()
    with PlainClient(space.node("node", conf, prefix=containers.prefix).port) as client:
        assert client("DEBUG DIGEST") == digest


def test_a_chained_replica_gets_the_long_strings_of_a_transaction_as_they_were_sent(space: Workspace) -> None:
    nodes = [space.node("primary", NODE + "repl-diskless-sync-delay 0\n")]
    for name in ("replica", "chained"):
        nodes.append(space.node(name, NODE + f"repl-diskless-sync-delay 0\nreplicaof 127.0.0.1 {nodes[-1].port}\n"))
    first, second = texts(2, 5 * MB)
    with PlainClient(nodes[0].port) as client, PlainClient(nodes[2].port) as reader:
        poll(lambda: "master_link_status:up" in reader("INFO replication"), 30, "the chain is in sync")
        client.send("MULTI", ("MSET", "a", first, "b", second), "COPY a c", "SETRANGE a 0 x", "RENAME b d", "EXEC")
        assert [client.read() for _ in range(6)][-1] == ["OK", 1, 5 * MB, "OK"]
        poll(lambda: reader("EXISTS d"), 30, "the transaction has arrived")
        assert reader("MGET a b c d") == ["x" + first[1:], None, first, second]


ADD_SCORES = "for i = ARGV[1], ARGV[1] + 9999 do redis.call('ZADD', 'k', i, i) end"


@pytest.mark.parametrize("shape", ["list", "string", "zeros", "field", "expiring", long("numbers")])
def test_restore_refuses_a_value_that_does_not_fit_beside_its_payload(space: Workspace, containers: Containers, shape: str) -> None:
    def writes(size: int) -> list[tuple[object, ...]]:
        return {
            "list": lambda: [("RPUSH", "k", *texts(1000, 1000)) for _ in range(size * 2 // MB)],
            "numbers": lambda: [("EVAL", ADD_SCORES, 0, first) for first in range(0, size // 20, 10_000)],
            "string": lambda: [("SET", "k", os.urandom(size // 2).hex() + "x" * (size // 2))],
            "zeros": lambda: [("SETRANGE", "k", 2 * size, "x")],
            "field": lambda: [("HSET", "k", "field", os.urandom(size * 9 // 8))],
            "expiring": lambda: [("HSET", "k", *texts(size // 1000 * 2, 500)), ("HSET", "k", "a", "b"), ("HEXPIRE", "k", 9999, "FIELDS", 1, "a")],
        }[shape]()

    source, payloads = space.node("source", NODE), []
    with source.client() as client:
        for size in (2 * MB, 26 * MB):
            client.delete("k")
            for write in writes(size):
                client.execute_command(*write)
            payloads.append(client.execute_command("DUMP", "k", NEVER_DECODE=True))
    source.kill()
    with replicated(space, containers) as client:
        assert client("RESTORE", "k", 0, payloads[0]) == "OK"
        digest = client("DEBUG DIGEST")
        assert_refused(client("RESTORE", "k", 0, payloads[1], "REPLACE"))
        assert client("DEBUG DIGEST") == digest


MOVE = ("local jobs = redis.call('ZRANGE', 'delayed', 0, ARGV[1] - 1) redis.call('ZREMRANGEBYRANK', 'delayed', 0, #jobs - 1) "
        "for i = 1, #jobs, 100 do redis.call('RPUSH', 'queue', unpack(jobs, i, i + 99)) end return #jobs")


def test_a_script_moves_all_of_its_jobs_or_none(space: Workspace, containers: Containers) -> None:
    primary = space.node("primary", NODE + "maxmemory 75%\nappendonly yes\nauto-aof-rewrite-percentage 0\n", prefix=containers.prefix)
    replica = space.node("replica", NODE + f"replicaof 127.0.0.1 {primary.port}\n")
    with PlainClient(primary.port) as client, PlainClient(replica.port) as reader:
        poll(lambda: "master_link_status:up" in reader("INFO replication"), 30, "the replica is in sync")
        for _ in range(100):
            client("ZADD", "delayed", *itertools.chain.from_iterable((1, text) for text in texts(500, 1000)))
        assert client("WAIT 1 60000") == 1
        assert_refused(client("EVAL", MOVE, 0, 12_000))
        assert [client("ZCARD delayed"), client("LLEN queue")] == [50_000, 0]
        # One of these is the first that fits, with little to spare.
        count = next(count for count in range(11_500, 2000, -500) if client("EVAL", MOVE, 0, count) == count)
        assert [client("ZCARD delayed"), client("LLEN queue")] == [50_000 - count, count]


def test_a_large_transaction_keeps_its_databases_and_messages_apart_in_the_aof(space: Workspace) -> None:
    node = space.node("node", NODE + "appendonly yes\n")
    commands = [f"SELECT {i % 3};RPUSH k {text};PUBLISH channel {i}".split(";") for i, text in enumerate(texts(2000, 1000))]
    with PlainClient(node.port) as client:
        assert len(transaction(client, *itertools.chain.from_iterable(commands))) == 6000
        digest = client("DEBUG DIGEST")
        assert (client("DEBUG LOADAOF"), client("DEBUG DIGEST")) == ("OK", digest)
    log = b"".join(path.read_bytes() for path in space.folder.rglob("*.incr.aof"))
    assert [log.count(word) for word in (b"MULTI", b"RPUSH", b"PUBLISH", b"EXEC")] == [1, 2000, 0, 1]


def test_a_full_cache_executes_a_large_transaction(space: Workspace, containers: Containers) -> None:
    with connect(space, containers, "maxmemory 75%\nmaxmemory-policy allkeys-lru\nappendonly yes\nauto-aof-rewrite-percentage 0\n") as client:
        for at in range(0, 75_000, 500):
            client("MSET", *itertools.chain.from_iterable((f"old{at + i}", text) for i, text in enumerate(texts(500, 1000))))
        assert transaction(client, *(f"SET {i} {text}" for i, text in enumerate(texts(9000, 1000)))) == ["OK"] * 9000


def test_without_maxmemory_a_queue_stops_growing(space: Workspace, containers: Containers) -> None:
    command = "SET k " + "x" * 50_000
    with connect(space, containers, "") as client:
        client("MULTI")
        (refusal,) = {client(command) for _ in range(2500)} - {"QUEUED"}
        assert_refused(refusal)
        assert client("EXEC").startswith("EXECABORT")


def test_without_maxmemory_medium_replies_take_turns(space: Workspace, containers: Containers) -> None:
    with connect(space, containers, "") as client, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(40) as pool:
        for _ in range(6):
            client("RPUSH", "k", *texts(500, 1000))
        client.send(*["LRANGE k 0 -1"] * 50)
        assert [len(client.read()) for _ in range(50)] == [3000] * 50
        readers = [stack.enter_context(PlainClient(client.socket.getpeername()[1])) for _ in range(40)]
        for reader in readers:
            reader.send("LRANGE k 0 -1", "LRANGE k 0 -1")
        assert list(pool.map(lambda reader: len(reader.read() + reader.read()), readers)) == [6000] * 40


def test_a_request_with_too_many_arguments_is_refused(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        client.socket.sendall(b"*2000002\r\n$4\r\nSADD\r\n$1\r\nk\r\n" + b"$1\r\nx\r\n" * 5000)
        assert client.read().startswith("OOM")


def test_streams_leave_room_for_what_they_propagate(space: Workspace, containers: Containers) -> None:
    with connect(space, containers, "maxmemory 75%\nappendonly yes\nauto-aof-rewrite-percentage 0\n") as client:
        client("XGROUP CREATE k group 0 MKSTREAM")
        for _ in range(50):
            client.send(*(f"XADD k * f {text}" for text in texts(1000, 1000)), "XREADGROUP GROUP group first STREAMS k >")
            assert len([client.read() for _ in range(1001)][-1][0][1]) == 1000
        cursor, parts = "-", []
        while cursor != "0-0":
            cursor, entries, _ = client(f"XAUTOCLAIM k group second 0 {cursor} COUNT 50000")
            parts.append(len(entries))
        assert len(parts) > 1 and sum(parts) == 50_000
        assert not isinstance(client("XADD", "k", "*", "f", "x" * 12 * MB), ReplyError)


def test_a_long_string_is_not_copied_beyond_the_limit(space: Workspace, containers: Containers) -> None:
    value = os.urandom(LIMIT_MB * MB * 3 // 10).hex()
    with connect(space, containers) as client:
        assert client("SET", "k", value) == "OK"
        for command in ("COPY k new", "DUMP k", "BITOP NOT new k", "DEBUG OBJECT k"):
            assert_refused(client(command))
        for change in ("SETRANGE k 0 x", "SETBIT k 0 1", "BITFIELD k SET u8 0 1"):
            assert_discarded(transaction(client, "GET k", change))
        assert client("SETRANGE k 0 x") == len(value)


def test_clients_whose_replies_fit_only_one_at_a_time_take_turns(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(6) as pool:
        fill(client, "RPUSH k")
        count = LIMIT_MB * MB // 8 // 1000
        readers = [stack.enter_context(PlainClient(client.socket.getpeername()[1])) for _ in range(6)]
        for reader in readers:
            reader.send(f"LRANGE k 1 {count}")
        assert list(pool.map(lambda reader: len(reader.read()), readers)) == [count] * 6


def test_a_consumer_gets_a_backlog_in_parts(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        client("XGROUP CREATE k group 0 MKSTREAM")
        fill(client, "XADD k *", None)
        parts = []
        while reply := client("XREADGROUP GROUP group consumer NOACK STREAMS k >"):
            parts.append(len(reply[0][1]))
        assert len(parts) > 1 and sum(parts) == client("XLEN k")


def test_a_request_that_does_not_fit_is_refused_before_it_has_arrived(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        client.socket.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (LIMIT_MB * MB))
        assert client.read().startswith("OOM")
        assert client.is_closed()


def test_without_maxmemory_a_filter_may_take_most_of_the_memory(space: Workspace, containers: Containers) -> None:
    with connect(space, containers, "") as client:
        assert client("BF.RESERVE large 0.01 50000000") == "OK"
        assert_refused(client("BF.RESERVE second 0.01 50000000"))


def test_a_soft_limit_fails_no_command(space: Workspace) -> None:
    node = space.node("node", NODE + "maxmemory 75%\n", prefix=limited(space, 32, soft=True))
    with PlainClient(node.port) as client:
        assert client("CONFIG GET maxmemory") == ["maxmemory", str(24 * MB)]
        client("SADD", "k", "x" * 1000)
        assert client("EVAL", "return #redis.call('SRANDMEMBER', 'k', -40000) + redis.call('INCR', 'n')", 0) == 40_001


def test_only_writes_that_need_memory_wait_for_it(space: Workspace) -> None:
    node = space.node("node", NODE + "maxmemory 20mb\nmaxmemory-policy volatile-lru\n", prefix=limited(space, 1000))
    with PlainClient(node.port) as worker, PlainClient(node.port) as producer:
        worker("RPUSH", "jobs", *range(100))
        worker("FUNCTION", "LOAD", HOARD)
        worker("FCALL hoard 0")
        megabytes = round(resident(node) / 0.945 / MB)
        limited(space, megabytes)
        poll(lambda: "memory_pressure:critical" in worker("INFO memory"), 20, "the pressure is critical")
        producer.send("LPUSH jobs job")
        assert [worker("RPOP jobs"), worker("EVAL", "return redis.call('RPOP', 'jobs')", 0), worker("LTRIM jobs 0 9")] == ["99", "98", "OK"]
        time_limit("blocked_clients:1" in worker("INFO clients"), "the worker took as long as the producer's wait")
        assert f"memory limit of the container or machine ({megabytes} MB)" in producer.read()


def add_large_key(client: PlainClient, shape: str) -> None:
    """Adds a key that takes more than half of the limit."""
    size = LIMIT_MB * MB * 55 // 100
    if shape == "string":
        assert client("SET", "k", os.urandom(size)) == "OK"
    elif shape == "compressed":
        assert client("SETRANGE", "k", size - 1, "x") == size
    elif shape == "json":
        client("JSON.SET k $ []")
        while used_memory(client) < size:
            client("JSON.ARRAPPEND", "k", "$", *(f'"{text}"' for text in texts(500, 1000)))
    elif shape == "filter":
        client("BF.RESERVE k 0.01 45000000")
        client("BF.MADD", "k", *range(20_000))
    else:
        fill(client, *{"list": ["RPUSH k"], "hash": ["HSET k", None], "set": ["SADD k"], "sorted-set": ["ZADD k", 1],
                       "stream": ["XADD k *", None]}[shape])


@pytest.mark.parametrize("shape", ["list", *(pytest.param(shape, marks=pytest.mark.ci) for shape in (
    "hash", "set", "sorted-set", "stream", "string", "compressed", "json", "filter"))])
def test_a_full_sync_replaces_a_large_key(space: Workspace, containers: Containers, shape: str) -> None:
    source = space.node("source", NODE + "repl-diskless-sync-delay 0\n")
    with PlainClient(source.port) as primary, connect(space, containers) as replica:
        add_large_key(primary, shape)
        for _ in range(2):
            assert [replica("REPLICAOF NO ONE"), replica("SET own 1"), replica("REPLICAOF", "127.0.0.1", source.port)] == ["OK"] * 3
            poll(lambda: "master_link_status:up" in replica("INFO replication"), 60, "the replica is in sync")
        assert replica("KEYS *") == ["k"] and "sync_full:2" in primary("INFO stats")


def test_a_restore_checks_and_replaces_a_large_key(space: Workspace, containers: Containers) -> None:
    node = space.node("node", NODE + "maxmemory 75%\n", prefix=containers.prefix)
    with PlainClient(node.port) as client:
        fill(client, "RPUSH k")
        assert [client("SAVE"), client("SET later 1")] == ["OK", "OK"]
        before, backup = client("DEBUG DIGEST"), bytearray((node.folder / "dump.rdb").read_bytes())
        (node.folder / "backup.rdb").write_bytes(backup)
        backup[len(backup) // 2] ^= 1
        (node.folder / "damaged.rdb").write_bytes(backup)
        assert "cannot be loaded, so nothing was restored" in client("DATASET RESTORE damaged.rdb")
        assert client("CONFIG SET maxmemory 40mb") == "OK"
        assert client("DATASET RESTORE backup.rdb").startswith("OOM")
        assert client("DEBUG DIGEST") == before
        assert [client("CONFIG SET maxmemory 75%"), client("DATASET RESTORE backup.rdb"), client("KEYS *")] == ["OK", "OK", ["k"]]


@pytest.mark.parametrize("shape", ["json", "set"])
def test_a_restore_without_a_checksum_checks_whole_values(space: Workspace, containers: Containers, shape: str) -> None:
    node = space.node("node", NODE + "rdbchecksum no\nrdbcompression no\n", prefix=containers.prefix)
    members = texts(3000, 1000)
    with PlainClient(node.port) as client:
        client(*(("SADD", "k", *members) if shape == "set" else ("JSON.SET", "k", "$", json.dumps(members))))
        assert [client("SAVE"), client("SET later 1")] == ["OK", "OK"]
        before, backup = client("DEBUG DIGEST"), (node.folder / "dump.rdb").read_bytes()
        first, *_, last = sorted((member.encode() for member in members), key=backup.index)
        (node.folder / "backup.rdb").write_bytes(backup)
        (node.folder / "damaged.rdb").write_bytes(backup.replace(last, first if shape == "set" else b'"' + last[1:]))
        assert "cannot be loaded, so nothing was restored" in client("DATASET RESTORE damaged.rdb")
        assert client("DEBUG DIGEST") == before
        assert [client("DATASET RESTORE backup.rdb"), client("KEYS *")] == ["OK", ["k"]]


class Queue:
    """Numbered jobs of 10 KB. Every reply that is not an error is a promise."""

    def __init__(self, client: PlainClient) -> None:
        self.client, self.pushed, self.popped = client, 0, 0

    def fill(self) -> str:
        padding = os.urandom(5000).hex()
        while not isinstance(reply := self.client("RPUSH", "jobs", *(f"{self.pushed + i} {padding}" for i in range(20))), ReplyError):
            self.pushed += 20
        return reply

    def drain(self) -> None:
        while jobs := self.client("LPOP jobs 200"):
            assert [int(job.split()[0]) for job in jobs] == list(range(self.popped, self.popped + len(jobs)))
            self.popped += len(jobs)


@pytest.mark.ci
def test_the_recommended_group_fills_up_serves_huge_replies_fails_over_and_drains(space: Workspace, containers: Containers) -> None:
    group = Site(space, "g", "recommended", "appendfsync everysec\nmaxmemory 75%\n")
    group.configured = False
    group.start(proxy_prefix=containers.prefix, prefix=containers.prefix).wait_whole()
    images = texts(100, 200_000)

    def serve_huge_replies() -> None:
        assert client("MGET", *list(range(len(images))) * 6) == images * 6  # more than any of the containers could hold
        assert_refused(client("LRANGE jobs 0 -1"))
        assert_refused(client("LPOP jobs 1000000"))
        assert len(client("LRANGE jobs 0 499")) == 500

    def fail_over(primary: Server) -> None:
        index = group.nodes.index(primary)
        primary.kill()
        assert client("LLEN jobs") == queue.pushed
        group.start_node(index, prefix=containers.prefix, wait=False)
        group.wait_whole()

    def resynchronize(replica: Server) -> None:
        def count_full_syncs() -> int:
            return int(primary("INFO stats").partition("sync_full:")[2].split()[0])

        group.wait_whole()
        with PlainClient(group.primary.port) as primary, PlainClient(replica.port) as other:
            before = count_full_syncs()
            assert other("DEBUG CHANGE-REPL-ID") == "OK"
            other("CLIENT KILL TYPE master")
            poll(lambda: count_full_syncs() > before and "master_link_status:up" in other("INFO replication"), 60, "a full sync has ended")
        group.wait_whole()

    with PlainClient(group.proxy.wait_ready().port) as client:
        queue = Queue(client)
        for key, image in enumerate(images):
            assert client("SET", key, image) == "OK"
        assert queue.fill().startswith("OOM") and queue.pushed * 10_000 > LIMIT_MB * MB * 0.3
        serve_huge_replies()
        group.wait_whole()
        fail_over(group.primary)
        assert queue.fill().startswith("OOM")
        serve_huge_replies()
        resynchronize(next(node for node in group.nodes if node is not group.primary))
        queue.drain()
        assert queue.popped == queue.pushed
        assert client("SET after draining") == "OK"
    assert all(server.running() for server in (*group.nodes, *group.sentinels, group.proxy))
