"""Outages that are longer than a failover: no job goes to a lost worker, no write is repeated, and new clients fail immediately."""

import contextlib
import pathlib
import socket

import pytest

import hosts
from certificates import Certificates
from harness import Server, Workspace, free_port, poll
from proxies import PlainClient, ScriptedSentinel, is_refused, proxy_metrics, start_proxy
from proxy_reloads import PROGRAM, reload
from proxy_site import NO_FILES, Site
from read_site import ReadSite
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours

QUEUES = [  # The commands that wait for a job, and add one.
    *[(f"{pop} {{q}} 0", "RPUSH {q} {job}") for pop in ("BLPOP", "BRPOP")],
    *[(wait, "RPUSH {q} {job}") for wait in ("BLMPOP 0 1 {q} LEFT", "BLMOVE {q} taken LEFT LEFT 0", "BRPOPLPUSH {q} taken 0")],
    *[(wait, "ZADD {q} 1 {job}") for wait in ("BZPOPMIN {q} 0", "BZPOPMAX {q} 0", "BZMPOP 0 1 {q} MIN")],
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS s{q} >", "XADD s{q} * job {job}"),
]


def ping(port: int) -> str:
    with PlainClient(port) as client:
        return client("PING")


def clients_of(node: Server, field: str) -> int:
    return node.info("clients")[field]


# --- The node.

@pytest.mark.parametrize("release", [None, pytest.param(PREVIOUS, marks=needs_previous)], ids=["current", "previous"])
def test_a_silent_proxy_gets_no_job_until_it_is_heard_again(space: Workspace, request: pytest.FixtureRequest, ends: contextlib.ExitStack,
                                                           release: pathlib.Path | None) -> None:
    site = Site(space, request, replicas=0)
    if release:
        site.proxy = start_proxy(space, site.sentinel, name="previous", program=release / "holdfast-sentinel")
    ends.callback(site.proxy.resume)
    workers = [site.client() for _ in QUEUES]
    for number, (wait, _) in enumerate(QUEUES):
        site.direct(f"XGROUP CREATE s{number} g $ MKSTREAM")
        workers[number].send(wait.format(q=number))
    site.wait_blocked(len(QUEUES))
    site.proxy.pause()
    poll(lambda: clients_of(site.primary, "proxy_silent_links") == len(QUEUES), 60, "the node has noticed the silence")
    for number, (wait, push) in enumerate(QUEUES):
        with PlainClient(site.primary.port) as other:
            other.send(wait.format(q=number))
            site.wait_blocked(len(QUEUES) + 1)
            site.direct(push.format(q=number, job="first"))
            assert "first" in str(other.read()), wait
        site.direct(push.format(q=number, job="second"))
    assert clients_of(site.primary, "blocked_clients") == len(QUEUES)
    site.proxy.resume()
    assert all("second" in str(worker.read()) for worker in workers)
    assert proxy_metrics(site.proxy)["resumes_total"] == 0


def test_a_job_waits_for_a_silent_proxy_through_a_failover(space: Workspace, request: pytest.FixtureRequest, ends: contextlib.ExitStack) -> None:
    site = Site(space, request)
    ends.callback(site.proxy.resume)
    worker = site.client()
    worker.send("BLPOP jobs 0")
    site.wait_blocked()
    site.proxy.pause()
    poll(lambda: clients_of(site.primary, "proxy_silent_links") == 1, 60, "the node has noticed the silence")
    site.direct("RPUSH jobs first second")
    site.crash()
    assert site.direct("LLEN jobs") == 2
    site.proxy.resume()
    assert [worker.read(), worker("LRANGE jobs 0 -1")] == [["jobs", "first"], ["second"]]


def test_the_node_closes_the_link_of_a_client_that_left_during_an_outage(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0)
    worker = site.client()
    worker.send("BLPOP jobs 0")
    site.wait_blocked()
    site.cutter.hide_proxy()
    site.sentinel.switch(free_port())
    poll(lambda: proxy_metrics(site.proxy)["clients:held"] == 1, 30, "the worker is held")
    worker.close()
    poll(lambda: proxy_metrics(site.proxy)["clients:held"] == 0, 30, "the worker has left")
    reload(site.proxy.pid)
    assert clients_of(site.primary, "blocked_clients") == 1
    site.sentinel.switch(site.cutter.port)
    site.wait_blocked(0)


# --- New clients.

@pytest.mark.quick
def test_all_ports_refuse_clients_until_a_node_serves(space: Workspace, ends: contextlib.ExitStack, tmp_path_factory: pytest.TempPathFactory) -> None:
    path = tmp_path_factory.mktemp("unix") / "socket"
    encrypted, certificates = free_port(), Certificates(path.parent)
    conf = f"proxy-hold-time 1000\nunixsocket {path}\ntls-port {encrypted}\n{certificates.conf()}tls-replication no\n"
    site = ReadSite(space, ends, replicas=0, proxy_conf=conf)
    ports = [site.proxy.port, site.port, encrypted]
    site.primary.kill()
    poll(lambda: all(map(is_refused, ports)), 30, "all ports refuse connections")
    with pytest.raises(OSError, match="in use"):
        socket.create_server(("127.0.0.1", site.port))
    with PlainClient(connected=socket.socket(socket.AF_UNIX)) as local:
        local.socket.connect(str(path))
        assert local.is_closed()
    reload(site.proxy.pid)
    poll(lambda: all(map(is_refused, ports)), 30, "the new process refuses them too")
    space.node("primary", port=site.primary.port)
    poll(lambda: ping(site.proxy.port) == ping(site.port) == "PONG" and not is_refused(encrypted), 30, "all ports serve again")


@needs_previous
def test_a_refusing_proxy_can_be_rolled_back_and_upgraded(space: Workspace, ends: contextlib.ExitStack) -> None:
    path, port = space.folder / "holdfast-sentinel", free_port()
    path.symlink_to(PROGRAM)
    proxy = start_proxy(space, ends.enter_context(contextlib.closing(ScriptedSentinel(port))), "proxy-hold-time 1000\n", program=path, wait=False)
    poll(lambda: is_refused(proxy.port), 30, "the proxy refuses connections")
    for program in (PREVIOUS / "holdfast-sentinel", PROGRAM):
        path.unlink()
        path.symlink_to(program)
        reload(proxy.pid)
        poll(lambda: is_refused(proxy.port), 30, "the new process refuses connections too")
    space.node("node", NO_FILES, port=port)
    poll(lambda: ping(proxy.port) == "PONG", 30, "the proxy serves")


def test_a_stalled_primary_that_is_not_replaced_is_an_outage_too(space: Workspace, ends: contextlib.ExitStack) -> None:
    node = space.node("node", NO_FILES)
    proxy = start_proxy(space, ends.enter_context(contextlib.closing(ScriptedSentinel(node.port))), "proxy-hold-time 1000\n")
    with PlainClient(proxy.port) as linked:
        assert linked("PING") == "PONG"
        node.pause()
        ends.callback(node.resume)
        linked.send("INCR n")
        with PlainClient(proxy.port) as new:
            new.send("INCR n")
            assert new.is_closed()
        poll(lambda: is_refused(proxy.port), 30, "the proxy refuses connections")
        node.resume()
        assert linked.read() == 1
    poll(lambda: ping(proxy.port) == "PONG", 30, "the proxy has found out by itself that the primary serves")


# --- Partitions.

@pytest.mark.parametrize("reloads", [pytest.param(False, marks=pytest.mark.ci), pytest.param(True, marks=pytest.mark.long)],
                         ids=["running", "reloaded"])
def test_clients_outlast_a_partition_that_is_longer_than_the_hold_time(space: Workspace, reloads: bool) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with hosts.Network(2) as (near, far), near, contextlib.ExitStack() as ends:
        with far:
            space.node("primary", 'save ""\nprotected-mode no\n', port=6379)
            direct = ends.enter_context(PlainClient(6379))
        sentinel, read_port = ends.enter_context(contextlib.closing(ScriptedSentinel(6379))), free_port()
        sentinel.primary_host = far.address
        proxy = start_proxy(space, sentinel, f"proxy-hold-time 2000\nproxy-read-port {read_port}\n")
        poll(lambda: ping(read_port) == "PONG", 30, "the read port serves")
        clients = [ends.enter_context(PlainClient(port)) for port in (proxy.port, proxy.port, proxy.port, read_port)]
        writer, worker, subscriber, reader = clients
        assert [client("PING") for client in clients] == ["PONG"] * 4 and subscriber("SUBSCRIBE news")
        worker.send("BLPOP jobs 0")
        poll(lambda: "blocked_clients:1" in direct("INFO clients"), 30, "the worker waits")
        far.lose([near])
        writer.send("INCR n")
        poll(lambda: direct("GET n") == "1", 30, "the primary has executed the write")
        near.lose([far])
        poll(lambda: proxy_metrics(proxy)["clients:held"] == 4, 60, "the proxy has given up all links")
        assert [direct("RPUSH jobs job"), direct("LLEN jobs"), direct("PUBLISH news text")] == [1, 1, 1]
        if reloads:
            reload(proxy.pid)
        assert direct("BLPOP nothing 3") is None  # The clients have now been held for longer than the hold time.
        poll(lambda: is_refused(proxy.port) and is_refused(read_port), 30, "both ports refuse connections")
        near.lose([])
        far.lose([])
        assert [writer.read(), worker.read(), subscriber.read()[2], reader("GET n")] == [1, ["jobs", "job"], "text", "1"]
