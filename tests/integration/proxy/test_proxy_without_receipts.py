"""With `proxy-receipts no`, planned failovers stay invisible, and a crash disconnects clients instead of repeating their writes."""

import pytest
from failing_group import FailingGroup
from harness import poll
from planned_changes import PROMOTIONS, clean_restart, failover_command, restart_replica
from proxies import PlainClient, start_proxy
from proxy_site import NO_FILES, Site
from releases import PREVIOUS, needs_previous
from tiers import long

pytestmark = pytest.mark.ours

OFF = "proxy-receipts no\n"
AOF = "appendonly yes\n"


def with_lost_replies(site):
    client = site.client("INCR n")
    site.execute_unanswered(client, "GET n", "INCR n")
    return client


def expect_replies(client):
    assert [client.read() for _ in range(3)] == ["1", 2, 1]
    assert client("GET n") == "2"


def test_the_stream_and_the_aof_grow_as_for_a_direct_client(space, request):
    site = Site(space, request, OFF + AOF + "repl-ping-replica-period 3600\n")
    commands = ["INCR n", "GET large", "GETEX large EX 100", "MULTI", "GET large", "INCR a", "INCR b", "EXEC", "SET k v"] * 200

    def growth(client):
        before = site.primary.info("everything")
        client.send(*commands)
        assert [client.read() for _ in commands][-1] == "OK"
        after = site.primary.info("everything")
        return [after[field] - before[field] for field in ("master_repl_offset", "aof_current_size")]

    proxied = site.client(["SET", "large", "x" * 20_000])
    with PlainClient(site.primary.port) as direct:
        assert growth(proxied) == pytest.approx(growth(direct), rel=0.01)


@pytest.mark.parametrize("change, conf", [*((each, "") for each in PROMOTIONS), (clean_restart, AOF), (clean_restart, "save 3600 1\n"),
                                          (lambda site: site.cutter.cut_all(), "")])
def test_lost_replies_survive_anything_but_a_crash(space, request, change, conf):
    site = Site(space, request, OFF + conf, replicas=int(change in PROMOTIONS))
    client = with_lost_replies(site)
    change(site)
    expect_replies(client)


def abort_a_handover(site):
    assert site.direct("CLIENT PAUSE 600000 WRITE") == "OK"
    assert site.direct("CLIENT UNPAUSE") == "OK"
    poll(lambda: any(b"\0HFK\r\n" in path.read_bytes() for path in site.primary.folder.rglob("*.aof")), 30, "the handover is withdrawn")


@pytest.mark.parametrize("before", [lambda site: None, abort_a_handover, restart_replica, failover_command])
def test_a_crash_disconnects_only_clients_with_requests_in_flight(space, request, before):
    site = Site(space, request, OFF + AOF)
    idle = site.client("INCR idle")
    before(site)
    assert idle("INCR idle") == 2
    busy = with_lost_replies(site)
    site.crash()
    site.expect_disconnect(busy, "receipt_gone")
    assert idle("MGET idle n") == ["2", "2"]


@pytest.mark.parametrize("first, then", [("no", "yes"), ("yes", "no")])
def test_a_change_of_the_option_applies_to_connected_clients(space, request, first, then):
    site = Site(space, request, f"proxy-receipts {first}\n")
    client = site.client("INCR n")
    assert site.direct("CONFIG SET proxy-receipts " + then) == "OK"
    poll(lambda: "cmdstat_proxy|resume" in site.primary.info("commandstats"), 30, "the client has a new link")
    assert client("PING") == "PONG"
    site.execute_unanswered(client, "GET n", "INCR n")
    site.crash()
    expect_replies(client) if then == "yes" else site.expect_disconnect(client, "receipt_gone")
    assert site.direct("GET n") == "2"


@needs_previous
@pytest.mark.parametrize("change", [failover_command, Site.crash])
def test_a_proxy_of_the_previous_release_works_the_same(space, request, change):
    site = Site(space, request, OFF)
    site.proxy = start_proxy(space, site.sentinel, name="previous", program=PREVIOUS / "holdfast-sentinel")
    client = with_lost_replies(site)
    change(site)
    expect_replies(client) if change is failover_command else site.expect_disconnect(client, "receipt_gone")
    assert site.direct("GET n") == "2"


@pytest.mark.parametrize("strict", [True, long(False)], ids=["strict", "plain"])
def test_sentinels_hand_over_with_requests_in_flight(space, strict):
    group = FailingGroup(space, strict, node_conf=NO_FILES + OFF)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    with PlainClient(proxy.port) as client, PlainClient(proxy.port) as producer:
        for number, fail_over in enumerate([group.hand_over, group.stop], 1):
            group.recover()
            client.send("INCR n", "BLPOP jobs 0")
            poll(lambda: group.primary.info("clients")["blocked_clients"] == 1, 30, "the client is blocked")
            fail_over()
            assert producer("RPUSH jobs job") == 1
            assert [client.read(), client.read()] == [number, ["jobs", "job"]]
