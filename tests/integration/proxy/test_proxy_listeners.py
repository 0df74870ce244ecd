"""Idle subscribers and listeners for keyspace notifications stay connected to the proxy, and miss nothing."""

import re

import pytest
from failing_group import FailingGroup
from harness import poll
from planned_changes import PROMOTIONS, clean_restart, failover_command, restart_replica, unreachable
from proxies import PlainClient, start_proxy
from proxy_site import Site
from tiers import long

pytestmark = pytest.mark.ours

AOF, RDB = "appendonly yes\n", "save 3600 1\n"
ENABLE = "CONFIG SET notify-keyspace-events Egx"
EXPIRED = "__keyevent@0__:expired"


def expect_no_gap(site, subscriber):
    assert subscriber("PING") == ["pong", ""]
    assert site.direct("PUBLISH quiet hello") == 1
    assert subscriber.read() == ["message", "quiet", "hello"]


def stop_abruptly(site, restart=False):
    """Unlike Site.crash(), this lets the frames that the primary has sent reach the proxy."""
    site.wait_replicated()
    site.primary.kill()
    site.proxy.wait_log("Holding clients")
    poll(lambda: site.cutter.is_idle(), 30, "the links have ended")
    site.restart() if restart else site.fail_over()


# --- Idle subscribers.

@pytest.mark.parametrize("conf", ["", AOF], ids=["full-sync", "partial-sync"])
def test_the_successor_may_have_just_restarted(space, request, conf):
    site = Site(space, request, conf)
    subscriber = site.client("SUBSCRIBE quiet")
    site.client("PUBLISH other x", "INCR n")
    restart_replica(site)
    stop_abruptly(site)
    expect_no_gap(site, subscriber)


@pytest.mark.parametrize("conf, size, count", [("", 100_000, 100), ("", 9_000_000, 1), ("maxmemory 20mb\n", 100_000, 30)])
def test_other_channels_may_overflow_the_recent_messages(space, request, conf, size, count):
    site = Site(space, request, conf)
    subscriber = site.client("SUBSCRIBE quiet")
    site.client(*[["PUBLISH", "busy", "x" * size]] * count)
    stop_abruptly(site)
    expect_no_gap(site, subscriber)


@pytest.mark.parametrize("conf", [AOF, RDB, AOF + "appendfsync always\nio-threads 3\n"], ids=["aof", "rdb", "threads"])
def test_a_single_node_may_restart(space, request, conf):
    site = Site(space, request, conf, replicas=0)
    subscriber = site.client("SUBSCRIBE quiet")
    site.client("PUBLISH other x", "INCR n")
    clean_restart(site)
    expect_no_gap(site, subscriber)


@pytest.mark.parametrize("missed", [False, True])
def test_after_a_crash_the_aof_shows_whether_anything_was_published(space, request, missed):
    site = Site(space, request, AOF + "appendfsync always\n", replicas=0)
    subscriber = site.client("SUBSCRIBE quiet")
    site.cutter.deaf = True
    poll(lambda: any(b"\0HFQ" in path.read_bytes() for path in site.primary.folder.rglob("*.aof")), 30, "a quiet period has begun")
    if missed:
        site.direct("PUBLISH quiet lost")
    site.direct("INCR n")
    stop_abruptly(site, restart=True)
    site.expect_disconnect(subscriber, "state") if missed else expect_no_gap(site, subscriber)


def test_large_and_small_missed_messages_keep_their_order(space, request):
    site = Site(space, request)
    subscribers = [site.client(f"HELLO {protocol}", "SUBSCRIBE news") for protocol in (2, 2, 3)]
    texts = ["first", "x" * 100_000, "between", "x" * 100_000, "last"]
    site.cutter.deaf = True
    for text in texts:
        site.direct("PUBLISH", "news", text)
    site.crash()
    for subscriber in subscribers:
        assert [subscriber.read()[2] for _ in texts] == texts


# --- Keyspace notifications.

def expire(site, key):
    site.direct("SET", key, "v", "PX", 1)
    poll(lambda: site.direct("DBSIZE") == 0, 30, "the key has expired")


def broken_link(site, meanwhile):
    with unreachable(site):
        site.cutter.cut_all()
        poll(lambda: site.primary.info("clients")["proxy_links"] == 0, 30, "the primary has noticed")
        meanwhile()


@pytest.mark.parametrize("change", [*PROMOTIONS, Site.crash, broken_link])
@pytest.mark.parametrize("receipts", ["yes", long("no")])
def test_a_listener_gets_each_notification_once(space, request, change, receipts):
    site = Site(space, request, f"proxy-receipts {receipts}\n")
    listener = site.client(ENABLE, f"SUBSCRIBE {EXPIRED}", "PSUBSCRIBE __keyevent@*:del")
    expire(site, "seen")
    assert listener.read() == ["message", EXPIRED, "seen"]
    site.cutter.deaf = True
    expire(site, "before")
    site.direct("EVAL", "redis.call('SET', 'deleted', 1) redis.call('DEL', 'deleted')", 0)
    change(site, lambda: expire(site, "during"))
    assert [listener.read()[-2:] for _ in range(3)] == [[EXPIRED, "before"], ["__keyevent@0__:del", "deleted"], [EXPIRED, "during"]]
    expire(site, "after")
    assert listener.read() == ["message", EXPIRED, "after"]


def test_a_listener_survives_the_restart_of_a_single_node(space, request):
    site = Site(space, request, AOF + "notify-keyspace-events Ex\n", replicas=0)
    listener = site.client(f"SUBSCRIBE {EXPIRED}")
    expire(site, "before")
    clean_restart(site, lambda: expire(site, "during"))
    assert [listener.read()[2] for _ in range(2)] == ["before", "during"]


def test_too_many_missed_notifications_disconnect_only_listeners(space, request):
    site = Site(space, request, "notify-keyspace-events EA\n")
    listener, subscriber = site.client("SUBSCRIBE __keyevent@0__:set"), site.client("SUBSCRIBE quiet")
    site.crash(lambda: [site.direct("SET", "k" * 1_000_000, "v") for _ in range(10)])
    site.expect_disconnect(listener, "state")
    expect_no_gap(site, subscriber)


def test_the_option_survives_a_rolling_restart(space, request):
    site = Site(space, request)
    listener = site.client(f"SUBSCRIBE {EXPIRED}")
    site.client(ENABLE)
    for key in ("first", "second"):
        site.replicas[0].cli("CONFIG", "SET", "notify-keyspace-events", "")
        site.replicas[0].cli("CONFIG", "REWRITE")
        restart_replica(site)
        failover_command(site, lambda: expire(site, key))
        assert listener.read() == ["message", EXPIRED, key]


def test_an_edited_config_file_wins_once_its_node_is_the_primary(space, request):
    site = Site(space, request, AOF)
    site.client(ENABLE)
    with next(site.replicas[0].folder.glob("*.conf")).open("a") as file:
        file.write("notify-keyspace-events KEA\n")
    restart_replica(site)
    site.wait_replicated()
    assert set(site.replicas[0].cli("CONFIG", "GET", "notify-keyspace-events").split()[1]) == set("Egx")
    site.crash()
    poll(lambda: set(site.direct("CONFIG GET notify-keyspace-events")[1]) == set("KEA"), 30, "the new primary uses its file")


def test_an_application_may_set_the_option_during_a_failover(space, request):
    site = Site(space, request)
    client = site.client()
    site.direct("CLIENT PAUSE 600000 WRITE")
    site.cutter.deaf = True
    client.send(ENABLE)
    poll(lambda: re.search(r"qbuf=[1-9].*origin=", site.direct("CLIENT LIST")), 30, "the request waits")
    site.crash()
    assert client.read() == "OK"
    assert set(site.direct("CONFIG GET notify-keyspace-events")[1]) == set("Egx")


def test_a_successor_without_the_option_disconnects_the_listener(space, request):
    site = Site(space, request, "user limited on nopass +ping\n")
    listener = site.client(f"SUBSCRIBE {EXPIRED}")
    assert site.direct(ENABLE) == "OK"
    assert site.client("AUTH limited x")(ENABLE).startswith("NOPERM")
    stop_abruptly(site)
    site.expect_disconnect(listener, "state")


def test_only_notifications_with_a_subscriber_are_replicated(space, request):
    site = Site(space, request, AOF + "notify-keyspace-events KEAm\n")
    site.client("SUBSCRIBE __keyspace@0__:watched")
    for command in ("SET other v", "GET watched"):
        site.direct(command)
    site.wait_replicated()
    assert site.replicas[0].info("clients")["proxy_messages_bytes"] == 0
    site.direct("SET watched v")
    site.wait_replicated()
    assert site.replicas[0].info("clients")["proxy_messages_bytes"] > 0
    for node in (site.primary, *site.replicas):
        assert node.stop() == 0
        assert not any(b"__keyspace" in path.read_bytes() for path in node.folder.rglob("*.aof"))


@pytest.mark.parametrize("strict, event", [(True, "kill"), (True, "hand_over"), long(True, "stop"), long(True, "freeze"),
                                           long(False, "hand_over"), long(False, "stop")])
def test_keys_expire_throughout_a_failover(space, strict, event):
    group = FailingGroup(space, strict)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    keys = [str(number) for number in range(1000)]
    with PlainClient(proxy.port) as client, PlainClient(proxy.port) as listener:
        assert client(ENABLE) == "OK" and listener("SUBSCRIBE", EXPIRED)
        client.send(*[["SET", key, "v", "PX", 1 + 2 * int(key)] for key in keys])
        assert {client.read() for _ in keys} == {"OK"}
        getattr(group, event)()
        assert sorted((listener.read()[2] for _ in keys), key=int) == keys
        assert listener("PING") == ["pong", ""]
