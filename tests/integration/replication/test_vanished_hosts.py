"""A connection to a host that has vanished ends soon, also while it has unacknowledged data, which keepalive does not cover."""

import contextlib
import socket
from collections.abc import Iterator

import pytest

import hosts
import tiers
from harness import Server, Workspace, patience, poll
from proxies import PlainClient, ScriptedSentinel, proxy_metrics, start_proxy

pytestmark = [pytest.mark.ours, pytest.mark.skipif(bool(hosts.available()), reason=hosts.available() or "")]
SHORT_KEEPALIVE = "tcp-keepalive 2\n"


class TwoHosts:
    """The primary is on `far`. The test and the proxy are on `near`."""

    def __init__(self, space: Workspace, ends: contextlib.ExitStack) -> None:
        self.space, self.ends = space, ends
        self.near, self.far = ends.enter_context(hosts.Network(2))
        ends.enter_context(self.near)

    def start_primary(self, conf: str) -> None:
        with self.far:
            self.space.node("primary", f'save ""\nprotected-mode no\n{conf}', port=6379)
            self.direct = self.connect("127.0.0.1", 6379)

    def start_proxy(self, conf: str = "") -> Server:
        sentinel = self.ends.enter_context(contextlib.closing(ScriptedSentinel(6379)))
        sentinel.primary_host = self.far.address
        return start_proxy(self.space, sentinel, conf)

    def connect(self, address: str, port: int) -> PlainClient:
        return self.ends.enter_context(PlainClient(connected=socket.create_connection((address, port), patience(60))))

    def partition(self, on: bool) -> None:
        self.near.lose([self.far] if on else [])
        self.far.lose([self.near] if on else [])


@pytest.fixture
def two(space: Workspace) -> Iterator[TwoHosts]:
    with contextlib.ExitStack() as ends:
        yield TwoHosts(space, ends)


@pytest.mark.parametrize("conf", [SHORT_KEEPALIVE, tiers.long("")], ids=["short", "defaults"])
def test_a_node_drops_the_clients_of_a_vanished_proxy_and_they_can_still_resume(two: TwoHosts, conf: str) -> None:
    two.start_primary(conf)
    proxy = two.start_proxy("")
    writer, worker, subscriber = [two.connect("127.0.0.1", proxy.port) for _ in range(3)]
    assert writer("PING") == "PONG" and subscriber("SUBSCRIBE news")
    worker.send("BLPOP jobs 0")
    poll(lambda: "blocked_clients:1" in two.direct("INFO clients"), 30, "the worker waits")
    two.far.lose([two.near])
    writer.send("INCR n")
    poll(lambda: two.direct("GET n") == "1", 30, "the primary has executed the write")
    two.partition(True)
    assert two.direct("PUBLISH news first") == 1
    poll(lambda: "connected_clients:1\r" in two.direct("INFO clients"), 90, "the primary has dropped the proxy's clients", interval=0.2)
    assert [two.direct("RPUSH jobs job"), two.direct("PUBLISH news second")] == [1, 0]
    two.partition(False)
    assert [writer.read(), worker.read(), subscriber.read()[2], subscriber.read()[2]] == [1, ["jobs", "job"], "first", "second"]
    assert writer("GET n") == "1"


def test_only_the_subscribers_of_a_vanished_host_are_dropped(two: TwoHosts) -> None:
    two.start_primary(SHORT_KEEPALIVE)
    vanishing = two.connect(two.far.address, 6379)
    with two.far:
        slow = two.connect("127.0.0.1", 6379)
    assert vanishing("SUBSCRIBE news") and slow("SUBSCRIBE pages")
    page = "p" * 7_000_000
    assert two.direct("PUBLISH", "pages", page) == 1
    two.partition(True)
    poll(lambda: two.direct("PUBLISH news text") == 0, 60, "the primary has dropped the subscriber", interval=0.2)
    assert slow.read()[2] == page


def test_a_proxy_drops_a_subscriber_whose_host_has_vanished(two: TwoHosts) -> None:
    with two.far:
        two.start_primary("")
        proxy = two.start_proxy(f"{SHORT_KEEPALIVE}bind *\nprotected-mode no\n")
    assert two.connect(two.far.address, proxy.port)("SUBSCRIBE news")
    two.partition(True)
    poll(lambda: two.direct("PUBLISH news text") == 0, 60, "the proxy has dropped the subscriber", interval=0.2)


@pytest.mark.long
def test_a_paused_proxy_keeps_its_links(two: TwoHosts) -> None:
    two.start_primary(SHORT_KEEPALIVE)
    proxy = two.start_proxy()
    two.ends.callback(proxy.resume)
    subscribers, page = [two.connect("127.0.0.1", proxy.port) for _ in range(50)], "p" * 100_000
    assert all(subscriber("SUBSCRIBE pages") for subscriber in subscribers)
    proxy.pause()
    assert two.direct("PUBLISH", "pages", page) == len(subscribers)
    assert two.direct("BLPOP nothing 15") is None  # This is several times the node's patience with a silent host.
    proxy.resume()
    assert all(subscriber.read()[2] == page for subscriber in subscribers)
    assert proxy_metrics(proxy)["resumes_total"] == 0


@pytest.mark.long
def test_the_backlog_outlives_the_last_link_by_its_ttl(two: TwoHosts) -> None:
    two.start_primary("repl-backlog-ttl 10\n")
    proxy = two.start_proxy()
    assert two.direct("BLPOP nothing 11") is None
    proxy.kill()
    assert two.direct("BLPOP nothing 2") is None
    assert "repl_backlog_active:1" in two.direct("INFO replication")
    poll(lambda: "repl_backlog_active:0" in two.direct("INFO replication"), 60, "the backlog is freed", interval=0.2)
