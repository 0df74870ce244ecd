"""A proxy that stops delivers the reply to every request that was executed, so that clients can safely resend the others."""

import signal
import socket

import pytest
from harness import REDIS, Server, Workspace, patience
from proxies import PlainClient, ScriptedSentinel, encode, start_proxy
from proxy_reloads import Multiplexer
from proxy_site import Site

pytestmark = pytest.mark.ours


def connect(proxy: Server) -> socket.socket:
    return socket.create_connection(proxy.address, patience(60))


@pytest.mark.quick
def test_every_executed_request_gets_its_reply(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0)
    partial, queued, blocked = site.client(), site.client("MULTI", "INCR never"), site.client()
    partial.socket.sendall(encode("INCR whole", "INCR never")[:-3])
    blocked.send("BLPOP jobs 0", "INCR never")
    site.wait_blocked()
    single = Multiplexer(connect(site.proxy), "INCR single")
    transactions = Multiplexer(connect(site.proxy), "MULTI", "INCR transactions", "EXEC", lines=4)
    site.proxy.signal(signal.SIGTERM)
    assert single.wait_closed() == int(site.direct("GET single"))
    assert transactions.wait_closed() // 4 == int(site.direct("GET transactions"))
    assert partial.read() == 1 and partial.is_closed() and queued.is_closed() and blocked.is_closed()
    assert [site.direct(command) for command in ("RPUSH jobs a", "LLEN jobs", "GET never")] == [1, 1, None]
    assert site.proxy.wait_exit() == 0


@pytest.mark.parametrize("conf", ["", pytest.param("io-threads 3\n", marks=pytest.mark.long)], ids=["executor", "io_threads"])
def test_replies_are_recovered_from_a_failover_during_the_drain(space: Workspace, request: pytest.FixtureRequest, conf: str) -> None:
    site = Site(space, request, conf)
    worker, unlucky, writer = site.client(), site.client(), site.client()
    worker.send("BLPOP jobs 0")
    unlucky.send("BLPOP none 0")
    site.wait_blocked(2)
    site.execute_unanswered(writer, "RPUSH jobs a")
    site.proxy.signal(signal.SIGTERM)
    site.wait_blocked(0)  # The proxy has cancelled the blocking commands.
    site.crash()
    assert worker.read() == ["jobs", "a"] and [writer.read(), writer.read()] == [1, 1]
    assert worker.is_closed() and unlucky.is_closed() and writer.is_closed()
    assert site.direct("LLEN jobs") == 0


@pytest.mark.long
def test_a_slow_command_gets_its_reply(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, "enable-debug-command yes\n", replicas=0)
    client = site.client()
    client.send("DEBUG SLEEP 8", "INCR n")
    site.proxy.wait_log("The primary has spent")
    site.proxy.signal(signal.SIGTERM)
    assert [client.read(), client.read()] == ["OK", 1] and client.is_closed()


@pytest.mark.long
@pytest.mark.parametrize("conf", ["", "io-threads 3\n"], ids=["executor", "io_threads"])
def test_no_job_goes_to_a_cancelled_worker(space: Workspace, request: pytest.FixtureRequest, conf: str) -> None:
    site = Site(space, request, conf, replicas=0)
    workers = [site.client() for _ in range(20)]
    for worker in workers:
        worker.socket.sendall(encode("BLPOP jobs 0") * 10_000)
    site.wait_blocked(len(workers))
    site.proxy.signal(signal.SIGTERM)
    pushed = 0
    with PlainClient(site.primary.port) as producer:
        while producer("RPUSH jobs x") < 1000:
            pushed += 1
    assert sum(worker.file.read().count(b"x") for worker in workers) + site.direct("LLEN jobs") == pushed + 1


@pytest.mark.ci
def test_a_relayed_client_gets_its_replies(space: Workspace, request: pytest.FixtureRequest) -> None:
    node = space.node("redis", 'save ""\n', kind=REDIS)
    sentinel = ScriptedSentinel(node.port)
    request.addfinalizer(sentinel.close)
    proxy = start_proxy(space, sentinel)
    client = Multiplexer(connect(proxy), "INCR n")
    proxy.signal(signal.SIGTERM)
    assert client.wait_closed() == int(node.cli("GET", "n"))
    assert proxy.wait_exit() == 0


def test_the_unix_socket_of_a_newer_proxy_is_not_removed(space: Workspace, request: pytest.FixtureRequest) -> None:
    path = space.folder / "socket"
    site = Site(space, request, replicas=0, proxy_conf=f"unixsocket {path}\n")
    new = start_proxy(space, site.sentinel, f"unixsocket {path}\n", name="new")
    assert site.proxy.stop() == 0 and path.exists()
    assert new.stop() == 0 and not path.exists()
