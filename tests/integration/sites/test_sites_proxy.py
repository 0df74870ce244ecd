"""Site links and a site's clients behind the proxy. The tests choose the primary, so failovers happen at exact moments."""

import contextlib
import dataclasses
from collections.abc import Iterator

import pytest

import tiers
from harness import Server, Workspace, free_port, poll
from proxies import LinkCutter, PlainClient, ScriptedSentinel, proxy_metrics, start_proxy
from sites import Site, Sites, call, pipeline

pytestmark = pytest.mark.ours


@dataclasses.dataclass
class Proxied:
    sites: Sites
    paris: Site
    virginia: Site
    sentinel: ScriptedSentinel
    cutter: LinkCutter  # between the proxy and the first primary
    proxy: Server
    read_port: int


@contextlib.contextmanager
def proxied(space: Workspace, conf: str = "", site_link: bool = True) -> Iterator[Proxied]:
    """Starts a pair behind a proxy, and a single node. `site_link` makes that node dial the proxy."""
    with Sites(space, conf, paris="pair", virginia="node") as sites:
        paris, virginia = sites
        with contextlib.closing(LinkCutter(paris.ports[0])) as cutter, contextlib.closing(ScriptedSentinel(cutter.port)) as sentinel:
            read_port = free_port()
            proxy = start_proxy(space, sentinel, f"proxy-hold-time 120000\nproxy-read-port {read_port}\n", wait=False)
            for relay in virginia.relays["paris"] if site_link else []:
                relay.target = proxy.port
            sites.start()
            yield Proxied(sites, paris, virginia, sentinel, cutter, proxy, read_port)


def hand_over(at: Proxied) -> None:
    old, new = at.paris.nodes
    call(old, "FAILOVER")
    poll(lambda: call(new, "ROLE")[0] == "master", 20, "the replica has taken over")
    at.sentinel.switch(new.port)


def increment_without_reply(at: Proxied, client: PlainClient) -> None:
    at.cutter.deaf = True
    client.send("INCR counter")
    poll(lambda: at.virginia("GET", "counter") == "1", 20, "the other site has the increment")


@pytest.mark.parametrize("receipts", ["yes", tiers.long("no")])
def test_a_write_that_only_another_site_has_is_not_repeated(space: Workspace, receipts: str) -> None:
    with proxied(space, f"proxy-receipts {receipts}\n", site_link=False) as at:
        old, new = at.paris.nodes
        with PlainClient(at.proxy.port) as busy, PlainClient(at.proxy.port) as idle, at.sites.load(at.virginia) as load:
            assert [idle("PING"), busy("SET key 1"), busy("WAIT 1 0")] == ["PONG", "OK", 1]
            pipeline(old, [("ACL", "SETUSER", "default", "-psync"), ("CLIENT", "KILL", "TYPE", "replica")])
            increment_without_reply(at, busy)
            old.kill()
            call(new, "REPLICAOF", "NO", "ONE")
            at.sentinel.switch(new.port)
            assert busy.is_closed()
            assert idle("GET key") == "1"
        at.sites.wait_settled()
        assert at.paris("GET", "counter") == "1"
        load.assert_counted(at.paris)


@pytest.mark.parametrize("receipts", ["yes", tiers.long("no")])
@pytest.mark.parametrize("event", ["handover", "restart"])
def test_a_client_gets_its_recorded_reply_after_a_planned_change(space: Workspace, event: str, receipts: str) -> None:
    with proxied(space, f"proxy-receipts {receipts}\n", site_link=False) as at, PlainClient(at.proxy.port) as client:
        assert client("PING") == "PONG"
        increment_without_reply(at, client)
        if event == "handover":
            hand_over(at)
        else:
            assert at.paris.nodes[0].stop() == 0
            at.sentinel.switch(at.paris.start_node().port)
        assert [client.read(), client("SITE WAIT 0")] == [1, 1]
        assert at.virginia("GET", "counter") == "1"


def test_a_site_link_ends_with_its_proxy_link(space: Workspace) -> None:
    with proxied(space) as at:
        with at.sites.load() as load:
            with at.sites.partition(at.paris):
                at.sites.wait_state("connecting")
            at.sites.wait_linked()
            at.cutter.cut_all()
            load.wait_writes()
        at.sites.wait_settled()
        load.assert_counted(at.virginia)
        counted = {name for name, value in proxy_metrics(at.proxy).items() if value}
        assert not counted & {"resumes_total", "gave_up_total", "disconnects_total:pinned"}
        with PlainClient(at.read_port) as reader:
            assert "READONLY" in reader("SITE HELLO greeting")


def test_a_dial_that_ends_while_there_is_no_primary_is_not_a_client_that_gave_up(space: Workspace) -> None:
    with contextlib.closing(ScriptedSentinel(free_port())) as sentinel:
        proxy = start_proxy(space, sentinel, "proxy-hold-time 120000\n", wait=False)
        node = space.node("paris", f"site-name paris\nsite-peer virginia 127.0.0.1:{proxy.port}\nsite-password secret\n")
        node.wait_log("Site link to virginia: .*not reply")
        poll(lambda: proxy_metrics(proxy)["clients:held"], 30, "the proxy holds a dial")
        node.kill()
        poll(lambda: not proxy_metrics(proxy)["clients:held"], 30, "the proxy has closed all dials")
        assert proxy_metrics(proxy)["gave_up_total"] == 0


def test_a_peer_that_does_not_read_fills_no_buffer_of_the_proxy(space: Workspace) -> None:
    with proxied(space) as at, at.paris.client() as client:
        for relay in at.virginia.relays["paris"]:
            relay.flowing.clear()
        for key in range(64):
            client.set(key, "x" * 1_000_000)
        assert at.paris("SITE", "WAIT", 600) == 0
        assert proxy_metrics(at.proxy)["buffer_bytes"] < 4_000_000
        assert max(int(each["omem"]) for each in client.client_list() if "S" not in each["flags"]) < 8_000_000
        for relay in at.virginia.relays["paris"]:
            relay.mend()
        poll(lambda: at.virginia("DBSIZE") == 64, 60, "the peer has caught up")


def test_site_wait_continues_at_the_next_primary(space: Workspace) -> None:
    with proxied(space) as at, PlainClient(at.proxy.port) as waiting:
        old = at.paris.nodes[0]
        with at.sites.partition(at.paris):
            call(old, "SET", "key", 1)
            waiting.send("SITE WAIT 0")
            poll(lambda: old.info("clients")["blocked_clients"], 20, "SITE WAIT is blocked")
            hand_over(at)
        assert waiting.read() == 1
        assert at.virginia("GET", "key") == "1"
