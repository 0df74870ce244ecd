"""Reads that come through the proxy beside writes neither fill the AOF nor delay the writes, and still survive a crash."""

import concurrent.futures
import threading
from collections.abc import Callable

import pytest
from certificates import Certificates
from harness import Group, poll
from proxies import PlainClient, start_proxy
from proxy_site import NO_FILES, PASSWORD, USERS, Site

pytestmark = pytest.mark.ours

VALUE = "v" * 20_000
NAMES = [f"element-{n:0100}" for n in range(200)]
DATA = [
    ["MSET", "text", VALUE, "long", "l" * 400_000, "page", "p" * 4000],
    ["HSET", "hash", "field", VALUE, *(word for name in NAMES for word in (name, name))],
    ["RPUSH", "list", *NAMES],
    ["SADD", "set", *NAMES],
    ["ZADD", "zset", *(word for name in NAMES for word in (1.5, name))],
    ["XADD", "stream", "1-1", "field", VALUE],
    ["JSON.SET", "document", "$", f'{{"text":"{VALUE}","visits":0}}'],
]
PIPELINES = [
    ["GETEX text EX 9000"],
    ["GET page", "INCR hits"],
    ["GET long", "EXPIRE long 9000"],
    ["MGET text missing page", "PUBLISH news x", "INCR hits"],
    ["MULTI", "GET text", "EXPIRE text 9000", "LRANGE list 0 -1", "EXEC"],
    ["HGETEX hash EX 9000 FIELDS 2 field missing"],
    ["HGETALL hash", "HINCRBY hash visits 1"],
    ["SMEMBERS set", "ZRANGE zset 0 -1 WITHSCORES", "INCR hits"],
    ["XRANGE stream - +", "XREAD BLOCK 0 STREAMS stream 0", "INCR hits"],
    ["JSON.GET document", "JSON.MGET document missing $.text", "JSON.NUMINCRBY document $.visits 1"],
    ["LRANGE list 0 -1", "MULTI", "DEL list", "EXEC"],
]
# A link keeps large frames only after it has seen a write in a pipeline.
PIPELINED_WRITE = ["PING", "INCR pipelines"]


@pytest.fixture
def make_site(space, request):
    return lambda *arguments, **options: Site(space, request, *arguments, **options)


def run(client, commands):
    client.send(*commands)
    return [client.read() for _ in commands]


def comparable(command, reply):
    if command.startswith("HGETALL"):
        return dict(zip(reply[::2], reply[1::2]))
    return sorted(reply) if command.startswith("SMEMBERS") else reply


def test_large_replies_stay_out_of_the_stream_and_the_aof(make_site):
    site = make_site("appendonly yes\nappendfsync always\nauto-aof-rewrite-percentage 0\n")
    site.client(*DATA)

    def sizes():
        return site.primary.info("replication")["master_repl_offset"], site.primary.info("persistence")["aof_current_size"]

    for pipeline in PIPELINES:
        before = sizes()
        run(site.client(), PIPELINED_WRITE + pipeline)
        assert all(new - old < 1500 for old, new in zip(before, sizes())), pipeline


def test_a_shared_connection_does_not_copy_small_values_into_the_stream(make_site: Callable[..., Site]) -> None:
    site, value = make_site(), "v" * 200
    client = site.client(["SET", "small", value])
    run(client, PIPELINED_WRITE)
    before = site.primary.info("replication")["master_repl_offset"]
    assert run(client, ["GET small"] * 19 + ["INCR hits"]) == [value] * 19 + [1]
    assert site.primary.info("replication")["master_repl_offset"] - before < 1000


def test_a_write_after_many_large_reads_waits_instead_of_having_them_reproduced(make_site: Callable[..., Site]) -> None:
    site = make_site()
    client = site.client(DATA[0])
    run(client, PIPELINED_WRITE)
    before = site.primary.info("replication")["master_repl_offset"]
    assert run(client, ["GET text"] * 19 + ["INCR hits"]) == [VALUE] * 19 + [1]
    assert site.primary.info("replication")["master_repl_offset"] - before < 400


@pytest.mark.parametrize("successor, protocol", [("replica", 2), ("replica", 3), ("aof", 2), ("journal", 3), ("full-sync", 2)])
def test_writes_do_not_wait_and_reads_keep_their_replies_in_a_crash(make_site, successor, protocol):
    conf = {"aof": "appendonly yes\n", "journal": "appendonly yes\nappendfsync always\n"}.get(successor, "")
    site = make_site(conf + "io-threads 2\nmaxmemory 1gb\n", replicas=int(successor == "replica"))
    commands = PIPELINED_WRITE + [command for pipeline in PIPELINES for command in pipeline]
    with PlainClient(site.primary.port) as direct:
        run(direct, [f"HELLO {protocol}", *DATA])
        expected = run(direct, commands)
    client = site.client(f"HELLO {protocol} AUTH app {PASSWORD}", "FLUSHALL", "SELECT 3", *DATA)
    site.execute_unanswered(client, *commands)  # A write that waited for the proxy would never run.
    site.direct("FLUSHALL")
    if successor == "full-sync":
        site.add_replica()
    if conf:
        site.primary.kill()
        site.restart()
    else:
        site.crash()
    for command, reply in zip(commands, expected):
        assert comparable(command, client.read()) == comparable(command, reply), command
    assert client.read() == 1 and client("DBSIZE") == 0


def test_transactions_keep_their_snapshots_while_a_strict_primary_crashes(space, tmp_path):
    space.certificates = Certificates(tmp_path)
    group = Group(space, strict=True, node_conf=NO_FILES + USERS + "io-threads 2\nmaxmemory 100mb\n", down_after_ms=1000)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    lengths, done = [], threading.Event()

    def work():
        with proxy.client(120) as client:
            connection = client.connection_pool.get_connection("AUTH")
            connection.send_command("AUTH", "app", PASSWORD)
            connection.read_response()
            commands = [("GET", "log"), ("MULTI",), ("APPEND", "log", "x"), ("GET", "log"), ("EXEC",)]
            while not done.is_set():
                connection.send_packed_command(connection.pack_commands(commands * 10))
                for _ in range(10):
                    before, *_, (length, after) = [connection.read_response() for _ in commands]
                    assert len(before) < length == len(after)
                    lengths.append(length - len(VALUE))

    def wait_transactions():
        wanted = len(lengths) + 200
        poll(lambda: len(lengths) >= wanted or any(worker.done() for worker in workers), 120, "more transactions")

    with proxy.client(120) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        client.set("log", VALUE)
        workers = [pool.submit(work) for _ in range(3)]
        try:
            wait_transactions()
            group.primary.kill()
            wait_transactions()
        finally:
            done.set()
        for worker in workers:
            worker.result()
    assert sorted(lengths) == list(range(1, len(lengths) + 1))


def test_large_recorded_replies_pass_a_slow_network_before_the_login_is_restored(make_site):
    site, value = make_site(), "v" * 900_000
    client = site.client(f"AUTH app {PASSWORD}", ["SET", "text", value])
    run(client, PIPELINED_WRITE)
    site.execute_unanswered(client, "GET text")
    site.cutter.narrow = True
    site.crash(lambda: site.direct("ACL SETUSER default off"))
    assert [client.read() == value, client.read()] == [True, 1]
    assert "client_output_buffer_limit_disconnections:0" in client("INFO stats")


def test_a_reply_that_another_client_has_outdated_is_recorded(make_site):
    site = make_site()
    client = site.client(DATA[0])
    site.cutter.deaf = True
    client.send("GET text", "BLPOP jobs 0")
    site.wait_blocked()
    site.direct("SETRANGE text 0 changed")
    site.direct("RPUSH jobs a")
    site.crash()
    assert [client.read(), client.read()] == [VALUE, ["jobs", "a"]]


def test_a_replica_with_other_data_disconnects_the_client(make_site):
    site = make_site("replica-read-only no\n")
    client = site.client(DATA[0])
    site.wait_replicated()
    site.replicas[0].cli("SETRANGE", "text", "0", "changed")
    site.execute_unanswered(client, "GET text")
    site.crash()
    site.expect_disconnect(client, "receipt_gone")


def test_a_key_that_has_expired_since_the_read_is_still_reproduced(make_site):
    site = make_site("appendonly yes\n", replicas=0)
    client = site.client(DATA[0])
    site.execute_unanswered(client, "GETEX text PX 1")
    site.primary.kill()
    site.restart()
    assert [client.read(), client.read(), client("GET text")] == [VALUE, 1, None]


def test_only_the_end_of_an_aof_has_its_reads_reproduced(make_site):
    site = make_site("appendonly yes\n", replicas=0)
    early, late = site.client(DATA[0]), site.client()
    site.execute_unanswered(early, "GET text")
    site.direct("SET", "filler", "f" * 5_000_000)
    site.execute_unanswered(late, "GET text")
    site.primary.kill()
    site.restart()
    assert [late.read(), late.read()] == [VALUE, 1]
    site.expect_disconnect(early, "receipt_gone")


def test_reproducing_a_read_leaves_no_trace(make_site):
    site = make_site("notify-keyspace-events Em\nmaxmemory-policy allkeys-lfu\nlfu-log-factor 0\nlfu-decay-time 0\n")
    client = site.client(DATA[0])
    frequency = site.direct("OBJECT FREQ text")
    site.direct("CONFIG RESETSTAT")
    with PlainClient(site.primary.port) as listener:
        listener("SUBSCRIBE __keyevent@0__:keymiss")
        run(client, ["MGET text missing", "INCR hits"])
        assert listener.read()[-1] == "missing" and listener("PING") == ["pong", ""]
    site.wait_replicated()
    for node, reads in ((site.primary, 1), (site.replicas[0], 0)):
        stats = node.info("stats")
        assert (stats["keyspace_hits"], stats["keyspace_misses"]) == (reads, reads)
        assert int(node.cli("OBJECT", "FREQ", "text")) == frequency + reads


def test_delivered_messages_and_replies_take_no_memory(make_site):
    site = make_site("maxmemory 20mb\nmaxmemory-policy allkeys-lru\n", replicas=0)
    site.sentinel.switch(site.primary.port)
    site.direct("SET", "page", "p" * 7000)
    clients = [site.client("HELLO 3", "SUBSCRIBE news") for _ in range(200)]

    def deliver():
        for client in clients:
            assert len(client("GET page")) == 7000
        for _ in range(8):
            site.direct("PUBLISH", "news", "m" * 7000)
            assert all(client.read()[0] == "message" for client in clients)

    def bookkeeping():
        return site.primary.info("memory")["mem_proxy_bookkeeping"]

    before = bookkeeping()
    deliver()
    assert bookkeeping() < before + 500_000
    for client in clients:
        run(client, PIPELINED_WRITE)
    deliver()
    assert bookkeeping() < before + 500_000 + 2 * 2**20
    poll(lambda: bookkeeping() < before + 500_000, 30, "the idle links have freed their frames")
    assert site.primary.info("stats")["evicted_keys"] == 0
