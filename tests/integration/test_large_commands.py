"""No single command gets a node killed, and the recommended group survives filling up.

The kernel enforces the limit where the tests can create memory cgroups of version 1. Elsewhere, they only check the peaks.
"""

import concurrent.futures
import contextlib
import itertools
import os
from collections.abc import Iterator

import pytest

from harness import Server, Workspace, poll, time_limit
from hosts import available
from memory_limit import Containers, limited, peak_resident, resident
from proxies import PlainClient
from sites import Site

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.skipif(bool(available()), reason=available() or "")]

MB = 1 << 20
LIMIT_MB = 96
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
            assert not process.running() or peak_resident(process) < LIMIT_MB * MB, process.name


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


def test_writes_are_reported_as_executed(space: Workspace, containers: Containers) -> None:
    with connect(space, containers) as client:
        fill(client, "RPUSH k")
        client.send("MULTI", "INCR n", "LRANGE k 0 -1", *["LRANGE k 0 999", "INCR n"] * 40, "EXEC")
        first, whole, *rest = [client.read() for _ in range(84)][-1]
        assert [first, *rest[1::2]] == list(range(1, 42)) and len(rest[0]) == 1000
        assert_refused(whole)
        assert_refused(rest[-2])

        def script(body: str) -> str:
            reply = client("EVAL", f"redis.call('INCR', 'n') local s, t = string.rep('x', 1e5), {{}} for i = 1, 1e4 do t[i] = s end {body}", 0)
            assert isinstance(reply, ReplyError) and reply.startswith("ERR") and NAMED_LIMIT in reply, reply[:200]
            return reply

        assert "was executed" in script("return t")
        for body in ("redis.call('LRANGE', 'k', 0, -1)", "cjson.encode(t)", "cmsgpack.pack(t)", "table.concat(t)",
                     "for i = 1, 1e4 do redis.call('SET', i, s) end"):
            assert "earlier writes remain" in script(body)
        assert client("GET n") == "47"


def test_a_long_string_is_not_copied_beyond_the_limit(space: Workspace, containers: Containers) -> None:
    value = os.urandom(LIMIT_MB * MB * 3 // 10).hex()
    with connect(space, containers) as client:
        assert client("SET", "k", value) == "OK"
        for command in ("COPY k new", "DUMP k", "BITOP NOT new k", "DEBUG OBJECT k"):
            assert_refused(client(command))
        client.send("MULTI", "GET k", "SETRANGE k 0 x", "SETBIT k 0 1", "BITFIELD k SET u8 0 1", "EXEC")
        reply, *refusals = [client.read() for _ in range(6)][-1]
        assert reply == value
        for refusal in refusals:
            assert_refused(refusal)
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
