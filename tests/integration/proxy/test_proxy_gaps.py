"""A client of the proxy keeps its identity, and meets no gap or disconnect that a direct client would be spared."""

import contextlib
import os
import pathlib
import re
import socket
import ssl
import struct
import time

import pytest
from certificates import Certificates
from harness import Group, Server, free_port, patience, poll
from proxies import PlainClient, proxy_metrics, start_proxy
from proxy_site import NO_FILES, PASSWORD, Site
from releases import PREVIOUS, needs_previous
from settling import Verdict

pytestmark = pytest.mark.ours


@pytest.fixture
def site(space, request):
    return Site(space, request)


def connect(server):
    connection = socket.create_connection(server.address, patience(30))
    if server.certificates:
        authority, certificate, key = server.certificates.client_files()
        context = ssl.create_default_context(cafile=authority)
        context.check_hostname, context.verify_flags = False, ssl.VERIFY_DEFAULT
        context.load_cert_chain(certificate, key)
        connection = context.wrap_socket(connection)
    return PlainClient(connected=connection)


def address_of(client):
    return "{}:{}".format(*client.socket.getsockname())


# --- Workers that leave.

QUEUES = [  # The commands that wait for a job, add one, and take it without waiting.
    *[(wait, "RPUSH {q} job", "LPOP {q}") for wait in
      ("BLPOP {q} 0", "BRPOP {q} 0", "BLMPOP 0 1 {q} LEFT", "BLMOVE {q} taken LEFT LEFT 0", "BRPOPLPUSH {q} taken 0")],
    *[(wait, "ZADD {q} 1 job", "ZPOPMIN {q}") for wait in ("BZPOPMIN {q} 0", "BZPOPMAX {q} 0", "BZMPOP 0 1 {q} MIN")],
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS s{q} >", "XADD s{q} * job 1", "XREADGROUP GROUP g c STREAMS s{q} >"),
]


def tcp_sockets() -> list[list[str]]:
    return [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]


def carriers_of(link: str, clients: str, proxy: Server) -> set[str]:
    """Returns the proxy's end of the link's socket. For a channel, returns those of all sockets that are not clients of the node."""
    files = set()
    for path in pathlib.Path(f"/proc/{proxy.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            files.add(os.readlink(path))
    ports = {int(row[1].split(":")[1], 16) for row in tcp_sockets() if f"socket:[{row[9]}]" in files}
    port = int(re.search(r" addr=\S+:(\d+)", link)[1])
    ports = {port} if " fd=-1 " not in link else ports - {int(port) for port in re.findall(r" addr=\S+:(\d+) \S+ fd=\d", clients)}
    return {f"0100007F:{port:04X}" for port in ports}


def has_unread_input(node, carriers):
    sockets = [row[1:5] for row in tcp_sockets() if row[1] == f"0100007F:{node.port:04X}" and row[2] in carriers]
    unread = any(int(queues.split(":")[1], 16) > 0 for _, _, _, queues in sockets)
    return Verdict(None if unread else f"the link's sockets, with their states and queues, are {sockets}")


@pytest.mark.parametrize("threads, tls, release", [(4, False, None), (4, True, None), (1, False, None),
                                                   pytest.param(4, False, PREVIOUS, id="previous", marks=needs_previous)])
def test_a_job_goes_only_to_a_worker_that_is_still_there(space, tmp_path, threads, tls, release):
    space.certificates = Certificates(tmp_path) if tls else None
    group = Group(space, replicas=0, sentinels=1, down_after_ms=60_000, node_conf=f"{NO_FILES}io-threads {threads}\n")
    node, proxy = group.primary, start_proxy(space, group, program=release and release / "holdfast-sentinel")
    for number, (commands, fate) in enumerate((commands, fate) for fate in ("close", "reset", "stay") for commands in QUEUES):
        wait, push, take = (command.format(q=number) for command in commands)
        with connect(node) as producer, connect(proxy) as worker:
            producer(f"XGROUP CREATE s{number} g $ MKSTREAM")
            link = carriers_of(worker("CLIENT INFO"), producer("CLIENT LIST"), proxy)
            worker.send(wait)
            poll(lambda: "blocked_clients:1" in producer("INFO clients"), 30, "the worker waits")
            node.pause()
            os.waitpid(node.pid, os.WUNTRACED)
            producer.send(push)  # The node finds the push first, although the worker's news has arrived by then.
            if fate == "reset":
                worker.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            worker.send("PING") if fate == "stay" else worker.close()
            poll(lambda: has_unread_input(node, link), 30, f"the proxy has passed that on ({wait}, {fate})")
            node.resume()
            producer.read()
            assert "job" in str(worker.read() if fate == "stay" else producer(take)), (wait, fate)
            poll(lambda: "blocked_clients:0" in producer("INFO clients"), 30, "the worker is gone")


# --- New clients.

def test_a_new_client_is_not_bound_to_a_restarted_primary_that_will_be_replaced(space):
    group = Group(space, strict=True, down_after_ms=3000, node_conf="appendonly yes\nrepl-diskless-sync-delay 0\n")
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    for sentinel in group.sentinels:
        sentinel.pause()
    group.primary.kill()
    restarted = space.node("primary", port=group.primary.port)
    with PlainClient(proxy.port) as client:
        client.send("INCR n")
        poll(lambda: restarted.info("commandstats").get("cmdstat_proxy|open", {}).get("calls", 0) >= 2, 30, "the proxy has tried it")
        for sentinel in group.sentinels:
            sentinel.resume()
        assert client.read() == 1


def test_the_wait_of_a_new_client_is_reported_as_a_pause(site):
    site.primary.kill()
    with PlainClient(site.proxy.port) as client:
        client.send("INCR n")
        poll(lambda: proxy_metrics(site.proxy)["clients:held"] == 1, 30, "the client waits")
        time.sleep(1)  # This is the pause that must be reported.
        site.fail_over()
        assert client.read() == 1
    site.proxy.wait_log(r"1 client waited up to [1-9]\d*\.")
    poll(lambda: proxy_metrics(site.proxy)["pause_seconds_sum"] >= 1, 30, "the metrics have the pause")


# --- Subscribers.

DEBUG = "enable-debug-command yes\n"
WAIT_WITHOUT_LIMIT, END_WAIT = "DEBUG PAUSE-CRON 1", "DEBUG PAUSE-CRON 0"  # for clients that have not returned
COUNTS = [(["PUBSUB NUMSUB news"], ["news", 3]), (["PUBSUB NUMPAT"], 1), (["PUBLISH news x"], 4), (["SPUBLISH news x"], 1),
          (["MULTI", "PUBLISH news x", "EXEC"], [4]), ([["EVAL", "return redis.call('publish', 'news', 'x')", 0]], 4)]


@pytest.mark.parametrize("event", ["failover", "restart", "broken links"])
def test_requests_count_the_subscribers_of_a_slower_proxy(space, request, event):
    site = Site(space, request, DEBUG + "appendonly yes\n", replicas=int(event == "failover"))
    counts = COUNTS[:-1] if event == "restart" else COUNTS
    clients, bystander = [site.client() for _ in counts], site.client()
    slower = site.proxy = start_proxy(space, site.sentinel, name="slower")
    for command in ["SUBSCRIBE news"] * 3 + ["PSUBSCRIBE n*", "SSUBSCRIBE news"]:
        site.client(command)
    site.direct("INCR n")
    site.wait_replicated()
    slower.pause()
    site.cutter.node_port = free_port()
    if event == "broken links":
        site.direct(WAIT_WITHOUT_LIMIT)
        site.cutter.cut_all()
        poll(lambda: "origin=" not in site.direct("CLIENT LIST"), 30, "the links are closed")
    else:
        site.primary.kill() if event == "failover" else site.primary.stop()
    for client, (commands, _) in zip(clients, counts):
        client.send(*commands)
    if event == "failover":
        site.fail_over(lambda: site.direct(WAIT_WITHOUT_LIMIT))
    elif event == "restart":
        site.restart()
        site.direct(WAIT_WITHOUT_LIMIT)
    site.cutter.node_port = site.primary.port
    assert bystander("INCR n") == 2
    slower.resume()
    if event == "restart":  # The node does not know how many subscribers there were.
        poll(lambda: site.direct("CLIENT LIST TYPE pubsub").count("origin=") == 5, 30, "the subscribers are back")
        site.direct(END_WAIT)
    for client, (commands, count) in zip(clients, counts):
        assert [client.read() for _ in commands][-1] == count
    site.direct(END_WAIT)


def test_a_subscriber_that_never_returns_delays_a_request_only_briefly(site):
    publisher, subscriber = site.client(), site.client("SUBSCRIBE news")
    site.crash(subscriber.close)
    poll(lambda: publisher("PUBLISH news x") == 0, 30, "the subscriber is gone")


def test_nothing_waits_or_is_kept_for_subscribers_that_have_left(space, request):
    site = Site(space, request, DEBUG + "notify-keyspace-events EA\n", replicas=0)
    publisher, unanswered = site.client(), site.client()
    site.direct(WAIT_WITHOUT_LIMIT)
    for leave in (PlainClient.close, lambda client: client("QUIT"), lambda client: site.direct("CLIENT KILL " + address_of(client))):
        leave(site.client("SUBSCRIBE __keyevent@0__:set"))
    poll(lambda: site.direct("PUBSUB CHANNELS") == [], 30, "the subscribers have left")
    site.direct("SET key value")
    assert site.primary.info("clients")["proxy_messages_bytes"] == 0
    site.cutter.deaf = True
    unanswered.send("SUBSCRIBE news")
    poll(lambda: site.direct("PUBSUB CHANNELS"), 30, "only the node knows of this subscription")
    site.cutter.cut_all()
    assert unanswered.read() == ["subscribe", "news", 1]
    assert publisher("PUBLISH news x") == 1
    site.direct(END_WAIT)


# --- Admin commands.

@pytest.mark.parametrize("change", ["SLOWLOG RESET", "ACL LOG RESET", "CONFIG SET notify-keyspace-events Ex timeout 0"])
def test_only_an_admin_command_that_may_have_changed_something_disconnects(site, change):
    queries = ["CLIENT LIST", "CLIENT NO-EVICT ON", "CONFIG GET port", "SLOWLOG GET", "SLOWLOG LEN", "LATENCY LATEST", "ACL LIST",
               "ACL LOG", "MODULE LIST"]
    plain, transaction, changer = site.client(), site.client("MULTI", *queries), site.client("MULTI", change)
    undecided = site.client("MULTI", "CONFIG SET timeout 0")
    site.wait_replicated()
    site.cutter.deaf = True
    plain.send(*queries)
    transaction.send("EXEC")
    changer.send("EXEC")
    poll(lambda: all(f"cmdstat_{name}:calls=2," in site.direct("INFO commandstats") for name in ("exec", "module|list")), 30,
         "the primary has executed them")
    site.fail_over()
    assert not any(isinstance(reply, PlainClient.ReplyError) for reply in [plain.read() for _ in queries])
    assert len(transaction.read()) == len(queries)
    assert undecided("EXEC") == ["OK"]
    site.expect_disconnect(changer, "state")


# --- Identity.

def test_a_client_keeps_its_id(space, request):
    site = Site(space, request, DEBUG, replicas=2)
    admin, worker, victim, gone = site.client(), site.client(f"AUTH app {PASSWORD}"), site.client(), site.client()
    ids = [client("CLIENT ID") for client in (admin, worker, victim, gone)]
    assert ids == sorted(set(ids)) and ids[-1] < 2**53
    gone.close()
    for _ in range(2):
        worker.send("BLPOP jobs 0")
        site.wait_blocked()
        site.crash(lambda: site.direct(WAIT_WITHOUT_LIMIT))
        assert admin("CLIENT ID") == ids[0]
        admin.send(f"CLIENT UNBLOCK {ids[1]}")
        poll(lambda: "cmd=blpop" in site.direct("CLIENT LIST") and victim("PING"), 30, "the other clients are back")
        site.direct(END_WAIT)
        assert admin.read() == 1 and worker.read() is None
        site.repoint_replicas()
    assert ids[1] in worker("HELLO 2")
    assert f"origin={address_of(victim)}" in admin("CLIENT", "LIST", "ID", ids[2])
    assert admin("CLIENT", "KILL", "ID", ids[3]) == 0
    assert admin("CLIENT", "KILL", "ID", ids[2]) == 1 and victim.is_closed()
    worker("SUBSCRIBE __redis__:invalidate")
    assert [admin(f"CLIENT TRACKING ON BCAST REDIRECT {ids[1]}"), admin("CLIENT GETREDIR"), admin("INCR n")] == ["OK", ids[1], 1]
    assert worker.read()[2] == ["n"]


def test_the_slow_log_monitor_and_client_kill_know_the_clients_address(space, request):
    path = space.folder / "proxy.sock"
    site = Site(space, request, "slowlog-log-slower-than 0\n", replicas=0, proxy_conf=f"unixsocket {path}\n")
    tcp = site.client()
    with PlainClient(connected=socket.socket(socket.AF_UNIX)) as unix:
        unix.socket.connect(str(path))
        for client, address in [(tcp, address_of(tcp)), (unix, unix("CLIENT INFO").split()[1].removeprefix("addr="))]:
            with PlainClient(site.primary.port) as monitor:
                monitor("MONITOR")
                client("GET k")
                assert monitor.read().endswith(f'[0 {address}] "GET" "k"')
            assert client("SLOWLOG GET 1")[0][3:5] == [["GET", "k"], address]
            assert site.direct("CLIENT", "KILL", "ADDR", address) == 1 and client.is_closed()
