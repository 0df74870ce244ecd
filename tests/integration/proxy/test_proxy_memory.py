"""A node's bookkeeping for the proxy evicts no data, large replies are shared, and the proxy stays near its memory limit."""

import os
import pathlib
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
from certificates import Certificates
from harness import Group, poll, sanitized
from proxies import PlainClient, encode, proxy_metrics, start_proxy
from proxy_site import NO_FILES, Site
from tiers import long

pytestmark = pytest.mark.ours

MB = 1 << 20
CACHE = "maxmemory 40mb\nmaxmemory-policy allkeys-lru\n"


@pytest.fixture
def make_site(space, request):
    def make(conf="", replicas=0, proxy_conf="", cutter=False, trunks=True):
        site = Site(space, request, conf, replicas, proxy_conf, trunks)
        if not cutter:
            site.sentinel.switch(site.primary.port)
            site.proxy.wait_log(rf"is 127.0.0.1:{site.primary.port},")
        return site
    return make


def expect_peak_below(process, limit):
    """Sanitizers keep freed memory, so the limit does not apply to them."""
    proc = pathlib.Path(f"/proc/{process.pid}")
    if not sanitized():
        assert int(re.search(r"VmHWM:\s*(\d+)", (proc / "status").read_text())[1]) * 1024 < limit


def leave_room(site, room):
    memory = site.primary.info("memory")
    site.direct("CONFIG", "SET", "maxmemory", memory["used_memory"] - memory["mem_not_counted_for_evict"] + room)


def fill(site):
    for number in range(300):
        site.direct("SET", number, os.urandom(100_000))


def in_parallel(work, items):
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(work, items))


# --- The node.

def test_receipts_of_departed_and_idle_clients_are_freed_on_all_nodes(make_site):
    site = make_site(replicas=1, cutter=True)
    idle = site.client("INCR idle")
    for _ in range(50):
        site.client("INCR n").close()
        quitter = site.client()
        quitter.send("INCR n", "QUIT")
        assert quitter.file.read().endswith(b"+OK\r\n")
    site.wait_replicated()
    for node in (site.primary, *site.replicas):
        poll(lambda: node.info("clients")["proxy_receipts"] == 0, 20, "the receipts are freed")
    site.execute_unanswered(idle, "INCR idle")
    site.crash()
    assert [idle.read(), idle.read(), idle("GET idle")] == [2, 1, "2"]
    poll(lambda: site.primary.info("clients")["proxy_receipts"] == 0, 20, "the receipt of the lost link is freed")


@pytest.mark.parametrize("command, conf", [("BGSAVE", ""), ("BGREWRITEAOF", "aof-use-rdb-preamble no\n")], ids=["rdb", "aof"])
def test_full_bookkeeping_and_its_snapshot_evict_nothing(make_site, command, conf):
    site = make_site(CACHE + "repl-backlog-size 4mb\nproxy-receipts-memory 4mb\n" + conf, cutter=True)
    fill(site)
    clients = [site.client() for _ in range(40)]
    leave_room(site, 3 * MB)
    site.cutter.deaf = True
    for number, client in enumerate(clients):
        client.send(f"GETEX {number} EX 1000")
        poll(lambda: site.direct("TTL", number) > 0, 20, "the primary has executed it")
        site.direct("PUBLISH", "news", "m" * 100_000)
    site.direct(command)
    poll(lambda: not re.search("(bgsave|rewrite)_in_progress:1", site.direct("INFO persistence")), 60, "the snapshot has ended", 0.001)
    info = site.primary.info()
    assert info["evicted_keys"] == 0 and info["proxy_receipts"] == len(clients)
    assert 3 * MB < info["proxy_receipts_bytes"] <= 4 * MB
    assert 3 * MB < info["proxy_messages_bytes"] <= info["maxmemory"] / 10
    assert 6 * MB < info["mem_proxy_bookkeeping"] <= info["mem_not_counted_for_evict"]


def test_a_small_maxmemory_does_not_limit_the_receipts(make_site):
    site, value = make_site("maxmemory 20mb\n", replicas=1, cutter=True), "v" * 800_000
    clients = [site.client(["SET", number, value]) for number in range(6)]
    site.cutter.deaf = True
    for number, client in enumerate(clients):
        client.send(f"GETDEL {number}")
    poll(lambda: site.direct("DBSIZE") == 0, 20, "the primary has executed them")
    site.crash()
    assert all(client.read() == value for client in clients)


def test_pipelines_that_wait_for_the_proxy_evict_nothing(make_site):
    # On a trunk, the deaf cutter would also withhold the credit that the pipelines need.
    site = make_site(CACHE + "io-threads 2\nrepl-backlog-size 1mb\n", cutter=True, trunks=False)
    fill(site)
    # The I/O thread's read buffers count toward maxmemory, as for direct clients. Those of eight clients can fill the room.
    clients, count = [site.client() for _ in range(4)], 40_000
    leave_room(site, 5 * MB // 2)
    pipeline = encode("GET 0") + encode("SET k v") * count
    expected = site.primary.info("memory")["mem_proxy_bookkeeping"] + 3 * MB
    site.cutter.deaf = True
    for client in clients:
        client.socket.sendall(pipeline)
    poll(lambda: site.primary.info("memory")["mem_proxy_bookkeeping"] >= expected, 20, "the input takes more than the room that is left")
    assert site.direct("DBSIZE") == 300
    site.cutter.cut_all()
    assert all(client.read() and client.file.read(5 * count) == b"+OK\r\n" * count for client in clients)
    poll(lambda: site.primary.info("memory")["mem_proxy_bookkeeping"] < 2 * MB, 30, "the buffers have shrunk")
    assert site.primary.info("stats")["evicted_keys"] == 0


@pytest.mark.parametrize("threads", [1, 2])
def test_many_waiting_pipelines_stay_in_their_sockets(make_site: Callable[..., Site], threads: int) -> None:
    site = make_site(CACHE + f"io-threads {threads}\nrepl-backlog-size 1mb\n")
    clients, rounds = [site.client("INCR n") for _ in range(100)], 20
    poll(lambda: site.primary.info("clients")["proxy_receipts"] == 0, 20, "the proxy has sent deliveries")
    # No receipt may contain the reply of an ACL command, so the write after it waits for the proxy.
    pipeline = encode("ACL WHOAMI", *[["SET", "k", "v" * 1000]] * 50) * rounds
    replies = (b"$7\r\ndefault\r\n" + b"+OK\r\n" * 50) * rounds
    site.direct("CLIENT PAUSE 600000 WRITE")
    # All pipelines at once can occupy a starved proxy for seconds, and the node reads on if it gets no deliveries for that long.
    for count, client in enumerate(clients, 1):
        client.socket.sendall(pipeline)
        site.wait_blocked(count)
    site.direct("CLIENT UNPAUSE")
    for client in clients:
        assert client.file.read(len(replies)).split(b"\r\n") == replies.split(b"\r\n")
    expect_peak_below(site.primary, 60 * MB)


def test_links_on_io_threads_cost_little_more_than_direct_connections(make_site, request):
    site = make_site("io-threads 2\n")

    def cost_of_a_client(port):
        before = site.primary.info("memory")["used_memory"]
        for _ in range(200):
            client = PlainClient(port)
            request.addfinalizer(client.close)
            assert client("PING") == "PONG"
        return (site.primary.info("memory")["used_memory"] - before) / 200

    assert cost_of_a_client(site.primary.port) + 4096 > cost_of_a_client(site.proxy.port)


@pytest.mark.parametrize("strict, threads, tls", [(False, 1, False), (True, 2, False), long(True, 2, True)], ids=["plain", "strict", "tls"])
def test_large_values_and_messages_are_shared_and_all_readers_get_them(space, tmp_path, strict, threads, tls):
    if tls:
        space.certificates = Certificates(tmp_path)
    group = Group(space, strict=strict, down_after_ms=60_000, node_conf=f"{NO_FILES}io-threads {threads}\n")
    proxy, value = start_proxy(space, group, "proxy-max-memory 32mb\n"), os.urandom(3 * MB).hex()
    with proxy.client(120) as client:
        client.set("k", value)
        readers = [client.connection_pool.get_connection("GET") for _ in range(24)]
        for reader in readers:
            reader.send_packed_command([encode("INCR n", "GET k", "SUBSCRIBE news")])
        assert all(in_parallel(lambda reader: [reader.read_response() for _ in range(3)][1] == value, readers))
        assert client.publish("news", value) == len(readers)
        assert all(in_parallel(lambda reader: reader.read_response()[2] == value, readers))
    expect_peak_below(group.primary, 90 * MB)
    expect_peak_below(proxy, 64 * MB)


def test_a_receipt_records_a_shared_message_in_its_frame(make_site):
    site, message = make_site(replicas=1, cutter=True), os.urandom(10_000).hex()
    worker, listener = (site.client("HELLO 3", "SUBSCRIBE news") for _ in range(2))
    worker.send("BLPOP jobs 0")
    site.wait_blocked()
    site.cutter.deaf = True
    site.direct("EVAL", "redis.call('publish', 'news', ARGV[1]) redis.call('rpush', 'jobs', 'a')", 0, message)
    site.crash()
    assert worker.read() == listener.read() == ["message", "news", message]
    assert [worker.read(), worker("LLEN jobs")] == [["jobs", "a"], 0]


# --- The proxy.

@pytest.mark.parametrize("clients, size", [(24, 4 * MB), (1, 64 * MB)], ids=["many", "above-the-limit"])
def test_large_requests_and_replies_pass_a_small_proxy(make_site, clients, size):
    site, value = make_site(proxy_conf="proxy-max-memory 16mb\n"), os.urandom(size // 2).hex()
    assert all(in_parallel(lambda client: client("SET", "k", value) == "OK" and client("GET k") == value,
                           [site.client() for _ in range(clients)]))
    expect_peak_below(site.proxy, 48 * MB)
    poll(lambda: proxy_metrics(site.proxy)["buffer_bytes"] < MB, 20, "the buffers are empty")


@pytest.mark.parametrize("size", [1000, 200_000])
def test_a_client_that_sends_before_it_reads_may_use_nearly_the_whole_limit(make_site: Callable[..., Site], size: int) -> None:
    client, value = make_site(proxy_conf="proxy-max-memory 128mb\n").client(), "v" * size
    count, reply = 120 * MB // size, f"${size}\r\n{value}\r\n".encode()
    assert client("SET", "k", value) == "OK"
    # The requests after the GETs are too large for the sockets' buffers.
    client.socket.sendall(encode("GET k") * count + encode(["EXISTS", "k" * 50_000]) * 1000)
    assert all(client.file.read(len(reply)) == reply for _ in range(count))
    assert client.file.read(4000) == b":0\r\n" * 1000


def test_a_failover_disconnects_a_client_only_in_the_middle_of_a_streamed_reply(make_site):
    site = make_site(replicas=1, proxy_conf="proxy-max-memory 4mb\n", cutter=True)
    finished, reading = site.client(["SET", "k", "x" * MB]), site.client()
    assert len(finished("MGET", *["k"] * 8)) == 8
    reading.send(["MGET", *["k"] * 500])
    assert reading.file.readline() == b"*500\r\n"
    site.crash()
    assert len(reading.file.read()) < 500 * MB
    site.expect_disconnect(reading, "memory")
    assert finished("STRLEN k") == MB


def test_a_request_that_waits_for_memory_survives_a_stalled_primary(make_site):
    site = make_site(replicas=1, proxy_conf="proxy-max-memory 4mb\n", cutter=True)
    clients = [site.client() for _ in range(16)]
    site.wait_replicated()
    site.primary.pause()
    with ThreadPoolExecutor(len(clients)) as pool:
        lengths = pool.map(lambda client: client("APPEND", "k", "x" * MB), clients)
        poll(lambda: proxy_metrics(site.proxy)["buffer_bytes"] > 3 * MB, 20, "the proxy is short of memory")
        site.fail_over()
        assert sorted(lengths) == [MB * (number + 1) for number in range(len(clients))]
