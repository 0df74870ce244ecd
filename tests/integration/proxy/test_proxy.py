"""holdfast-sentinel --proxy as a process: its options, real sentinels and peers, limits, TLS and HTTP port."""

import contextlib
import signal
import socket
import subprocess
import types
import urllib.error
import urllib.request

import pytest
from certificates import Certificates
from harness import HOLDFAST, REDIS, SLOW, Group, free_port, poll
from proxies import PlainClient, ScriptedSentinel, ThreadedServer, encode, proxy_metrics, start_proxy

pytestmark = pytest.mark.ours

NO_FILES = 'save ""\nrepl-diskless-sync-delay 0\n'


def get(proxy, path):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{proxy.http_port}{path}", timeout=20 * SLOW) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def order_failover(group):
    poll(lambda: group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name) == "OK\n", 30, "the sentinel accepts the order")
    return group.wait_new_primary(group.primary, 60)


@pytest.fixture
def single(space, request):
    """A node, and a sentinel that names it."""
    node = space.node("node", NO_FILES, http=True)
    sentinel = ScriptedSentinel(node.port)
    request.addfinalizer(sentinel.close)
    return node, sentinel


@pytest.mark.parametrize("strict, event", [(True, "kill"), (True, "pause"), (True, "planned"), (False, "planned"), (False, "stop")])
def test_a_client_notices_only_a_pause(space, strict, event):
    group = Group(space, strict=strict, down_after_ms=1000 if event in ("kill", "pause") else 30_000)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    with PlainClient(proxy.port) as client:
        assert [client("SELECT 1"), client("INCR n")] == ["OK", 1]
        client.send(*["INCR n"] * 2000)
        order_failover(group) if event == "planned" else getattr(group.primary, event)()
        client.send(*["INCR n"] * 2000)
        assert [client.read() for _ in range(4000)] == list(range(2, 4002))
    poll(lambda: proxy_metrics(proxy)["resumes_total"] >= 1, 20, "the metrics count the resume")
    poll(lambda: "No client was disconnected." in get(proxy, "/")[1], 20, "the page sums up the failover")


def test_redis_is_relayed_and_a_failover_disconnects(space):
    group = Group(space, replicas=1, sentinels=1, down_after_ms=30_000, kind=REDIS)
    proxy = start_proxy(space, group)
    with PlainClient(proxy.port) as client:
        client.send(*[["SET", "k", "x" * 100_000, "GET"]] * 200)
        assert [len(client.read() or "") for _ in range(200)] == [0] + [100_000] * 199
        poll(lambda: proxy_metrics(proxy)["clients:relayed"] == 1, 20, "the client is relayed")
        successor = order_failover(group)
        assert client.is_closed()
    poll(lambda: f"tcp_port:{successor.port}" in proxy.cli("INFO", "server"), 20, "new clients reach the new primary")


@pytest.mark.quick
def test_the_proxy_learns_of_other_sentinels_and_logs_in(space):
    group = Group(space, replicas=1, down_after_ms=30_000)
    for sentinel in group.sentinels:
        sentinel.cli("ACL", "SETUSER", "proxy", "on", ">pass", "&*", "+subscribe", "+sentinel|master", "+sentinel|sentinels",
                     "+sentinel|get-master-addr-by-name", "+sentinel|myid")
    first, others = group.sentinels[0], group.sentinels[1:]
    group.sentinels = [first]
    proxy = start_proxy(space, group, "sentinel-user proxy\nsentinel-pass pass\n")
    poll(lambda: proxy_metrics(proxy)["sentinels_up"] == 3, 30, "the proxy asks all three")
    assert "user=proxy" in others[0].cli("CLIENT", "LIST")
    first.stop()
    group.sentinels = others
    with PlainClient(proxy.port) as client:
        assert client("INCR n") == 1
        successor = order_failover(group)
        assert client("INCR n") == 2 and f"tcp_port:{successor.port}" in client("INFO server")


@pytest.mark.quick
def test_tls_ends_at_the_proxy_and_begins_again(space, tmp_path):
    space.certificates = Certificates(tmp_path)
    group = Group(space, replicas=1, sentinels=1, down_after_ms=30_000)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    with proxy.client(60, single_connection_client=True, retry=None) as client:
        assert client.set("k", "x" * 3_000_000) and client.client_setname("me")
        order_failover(group)
        assert len(client.get("k")) == 3_000_000 and client.client_getname() == "me"


@pytest.mark.quick
def test_clients_wait_for_a_primary_until_the_hold_time_ends(space, single):
    node, sentinel = single
    proxy = start_proxy(space, sentinel, "proxy-hold-time 1000\n")
    with PlainClient(proxy.port) as linked:
        assert linked("PING") == "PONG"
        node.kill()
        with PlainClient(proxy.port) as new:
            new.send("PING")
            assert new.is_closed()
        assert linked.is_closed()
    poll(lambda: get(proxy, "/readyz")[0] == 503, 20, "the proxy is not ready")
    assert get(proxy, "/livez")[0] == 200 and proxy_metrics(proxy)["primary_up"] == 0
    assert "Holding clients, because the primary" in proxy.log()
    space.node("node", port=node.port)
    poll(lambda: get(proxy, "/readyz")[0] == 200, 20, "the proxy is ready again without a client's help")


def test_a_proxy_is_not_ready_until_a_sentinel_names_a_primary(space):
    node, sentinel = space.node("node", NO_FILES), space.sentinel("sentinel", "")
    proxy = start_proxy(space, types.SimpleNamespace(name="shop", sentinels=[sentinel]), wait=False)
    poll(lambda: "no sentinel has named a primary" in get(proxy, "/readyz")[1], 10, "the proxy is not ready")
    sentinel.cli("SENTINEL", "MONITOR", "shop", "127.0.0.1", str(node.port), "1")
    poll(lambda: get(proxy, "/readyz")[0] == 200, 20, "the proxy is ready")


def test_a_client_that_gave_up_during_an_outage_executes_nothing(space, single):
    node, sentinel = single
    proxy = start_proxy(space, sentinel, "proxy-hold-time 120000\n")
    node.kill()
    with PlainClient(proxy.port) as patient:
        with PlainClient(proxy.port) as impatient:
            impatient.send("INCR impatient")
            patient.send("INCR patient")
            poll(lambda: proxy_metrics(proxy)["clients:held"] == 2, 20, "both are held")
        poll(lambda: proxy_metrics(proxy)["clients:held"] == 1, 20, "one has left")
        space.node("node", port=node.port)
        assert patient.read() == 1 and patient("KEYS *") == ["patient"]


def test_the_last_primary_stays_while_no_sentinel_answers(space):
    group = Group(space, replicas=0, sentinels=1, down_after_ms=60_000)
    proxy = start_proxy(space, group)
    assert "Lower down-after-milliseconds, or raise proxy-hold-time" in proxy.log()
    group.sentinels[0].kill()
    poll(lambda: proxy_metrics(proxy)["sentinels_up"] == 0, 20, "the proxy has noticed")
    assert proxy.cli("INCR", "n") == "1\n"
    assert "Cannot ask the sentinel" in proxy.log()


def test_alternating_problems_of_a_sentinel_are_logged_once(space):
    class Failing(ThreadedServer):
        attempts = 0

        def serve(self, connection):
            self.attempts += 1
            with PlainClient(connected=connection) as peer:
                while peer.read():
                    connection.sendall(b"-ERR problem %d\r\n" % (self.attempts % 2))

    with contextlib.closing(Failing()) as sentinel:
        proxy = start_proxy(space, types.SimpleNamespace(name="shop", sentinels=[sentinel]), wait=False)
        poll(lambda: sentinel.attempts > 3, 60, "the first problem has returned")
        assert [proxy.log().count(f"ERR problem {i}") for i in range(2)] == [1, 1]


def test_limits_harm_no_other_client(space, single):
    node, sentinel = single
    proxy = start_proxy(space, sentinel, "maxclients 2\nproxy-max-memory 8mb\n", wait=False)
    with PlainClient(proxy.port) as modest, PlainClient(proxy.port) as greedy:
        assert modest("SET", "k", "x" * 1_000_000) == "OK" and greedy("PING") == "PONG"
        with PlainClient(proxy.port) as third:
            assert third.read() == "ERR max number of clients reached"
        greedy.send(*["GET k"] * 100)  # It never reads.
        proxy.wait_log("the buffers exceeded proxy-max-memory")
        assert modest("STRLEN k") == 1_000_000


def test_a_primary_that_refuses_every_client_is_reported(space, single):
    node, sentinel = single
    with PlainClient(node.port) as only:
        assert only("CONFIG SET maxclients 1") == "OK"
        proxy = start_proxy(space, sentinel, wait=False)
        proxy.wait_log("does not serve them: ERR max number of clients reached")
        with PlainClient(proxy.port) as client:
            assert client.read() == "ERR max number of clients reached"
        only("CONFIG SET maxclients 4")  # The proxy needs two connections of its own.
    proxy.wait_ready()


def test_a_subscriber_that_never_reads_meets_the_limit_of_the_node(space, single):
    node, sentinel = single
    node.cli("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
    proxy = start_proxy(space, sentinel)
    with PlainClient(proxy.port) as subscriber, PlainClient(node.port) as publisher:
        assert subscriber("SUBSCRIBE news")[0] == "subscribe"
        poll(lambda: publisher("PUBLISH", "news", "x" * 200_000) == 0, 60, "the node has closed the link", interval=0)
        assert len(subscriber.file.read()) > 0
    assert proxy_metrics(proxy)["resumes_total"] == 0


def test_a_new_process_takes_over_the_port(space, single):
    node, sentinel = single
    old = start_proxy(space, sentinel, "proxy-share-port yes\n", name="old")
    with PlainClient(old.port) as idle, PlainClient(old.port) as busy:
        assert idle("PING") == busy("PING") == "PONG"
        busy.send("BLPOP jobs 0")
        poll(lambda: node.info("clients")["blocked_clients"] == 1, 20, "the client is blocked")
        new = start_proxy(space, sentinel, "proxy-share-port yes\n", name="new", port=old.port)
        with PlainClient(node.port) as direct:
            old.signal(signal.SIGTERM)
            assert idle.is_closed()
            direct("RPUSH jobs a")
        assert busy.read() == ["jobs", "a"] and busy.is_closed()
    assert old.wait_exit() == 0 and new.cli("PING") == "PONG\n"


@pytest.mark.quick
def test_the_node_reports_its_links(space, single):
    node, sentinel = single
    with PlainClient(start_proxy(space, sentinel).port) as client:
        assert client("INCR n") == 1
        poll(lambda: "2 of them from proxies" in get(node, "/")[1], 20, "the page counts the client and the proxy's own link")
        poll(lambda: "holdfast_links 2\n" in get(node, "/metrics")[1], 20, "so do the metrics")
        # The receipt is freed soon after the proxy has the reply, so INFO must be in the same pipeline.
        client.send("INCR n", "INFO clients")
        assert client.read() == 2 and "proxy_receipts:1\r\n" in client.read()


@pytest.mark.quick
def test_a_unix_socket(space, single):
    path = space.folder / "proxy.sock"
    start_proxy(space, single[1], f"unixsocket {path}\n")
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(path))
        connection.sendall(encode("CLIENT INFO"))
        assert "origin=unixsocket" in PlainClient(connected=connection).read()


@pytest.mark.parametrize("conf, message", [
    ("proxy-sentinel 127.0.0.1 26379\n", "proxy-group must name the group"),
    ("proxy-group g\n", "at least one proxy-sentinel line"),
    ("proxy-group g\nproxy-sentinel 127.0.0.1:26379\n", "expected a host and a port"),
    ("proxy-group g\nproxy-sentinel 127.0.0.1 26379\nrequirepass topsecret\n", "clients log in to the primary"),
    ("sentinel monitor g 127.0.0.1 6379 2\n", "this line is for a sentinel"),
    ("proxy-group g\nproxy-sentinel 127.0.0.1 26379\nport 0\n", "listen"),
])
@pytest.mark.quick
def test_mistakes_in_the_config_file_are_named(space, conf, message):
    path = space.folder / "proxy.conf"
    path.write_text(conf)
    for options in (["--check-config"], []):
        done = subprocess.run([space.binary("sentinel", HOLDFAST), path, "--proxy", *options], capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == 1 and message in done.stdout + done.stderr and "topsecret" not in done.stdout + done.stderr


def test_the_command_line_alone_is_enough(space, single):
    port = free_port()
    proxy = space.run("proxy", [space.binary("sentinel", HOLDFAST), "--proxy", "--port", port, "--proxy-group", single[1].name,
                                "--proxy-sentinel", "127.0.0.1", single[1].port])
    proxy.wait_log("Ready to accept connections")
    with PlainClient(port) as client:
        assert client("PING") == "PONG"
