"""Behind the proxy, a bad request costs at most one failover, and the other clients only see a pause."""

import contextlib
import pathlib
import signal
import socket
import time

import pytest
from certificates import Certificates
from harness import Group, Server, Workspace, poll, sanitized
from proxies import PlainClient, proxy_metrics, start_proxy, wait_notice, watch
from proxy_site import PASSWORD, Site
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours

ENDLESS = ["EVAL", "redis.call('incr', 'half') while true do end", 0]
KILLABLE = ["EVAL", "while true do end", 0]
GREEDY = ["EVAL", "local t = {} for i = 1, 3000 do t[i] = string.rep('x', 10000) .. i end while true do end", 0]
SOON_BUSY = "busy-reply-threshold 1\n"
REPLACED = "The primary was replaced while it was executing this command."
QUARANTINED = "an identical one may have caused a failover"
NAMED = r"The primary has spent \d+ ms on a request from 127\.0\.0\.1"


@pytest.fixture
def site(space: Workspace, request: pytest.FixtureRequest) -> Site:
    return watched(Site(space, request, SOON_BUSY))


def wait_watched(node: Server) -> None:
    poll(lambda: "cmdstat_proxy|watch" in node.info("commandstats") and "proxy|watch" not in node.cli("CLIENT", "LIST"), 30,
         "the pulse thread has the proxy's connection")


def watched(site: Site) -> Site:
    wait_watched(site.primary)
    return site


def wait_busy(site: Site) -> None:
    poll(lambda: str(site.direct("PING")).startswith("BUSY"), 30, "the script runs")


def wait_metric(proxy: Server, name: str, value: int) -> None:
    poll(lambda: proxy_metrics(proxy)[name] == value, 30, f"{name} is {value}")


# --- The request that was running.

@pytest.mark.parametrize("requests, replies", [
    ([ENDLESS], [f"ERR {REPLACED}"]),
    (["DEBUG SLEEP 600"], [f"ERR {REPLACED}"]),
    (["MULTI", "INCR n", ENDLESS, "EXEC"], ["OK", "QUEUED", "QUEUED", f"EXECABORT Transaction discarded because of: {REPLACED}"]),
    (["CLIENT REPLY SKIP", ENDLESS], []),
], ids=["script", "sleep", "transaction", "no_reply"])
def test_only_the_running_request_gets_an_error(site: Site, requests: list, replies: list[str]) -> None:
    guilty, bystander = site.client(f"AUTH app {PASSWORD}", "SELECT 3"), site.client()
    site.wait_replicated()
    guilty.send("INCR n", *requests, "INCR n", "GET half")
    site.proxy.wait_log(NAMED)
    bystander.send(["EVAL", "return redis.call('incr', 'n')", 0])
    site.fail_over()
    assert guilty.read() == 1
    assert [guilty.read()[:len(reply)] for reply in replies] == replies
    assert [guilty.read(), guilty.read(), bystander.read()] == [2, None, 1]
    wait_metric(site.proxy, "blamed_total", 1)


@pytest.mark.parametrize("requests", [[ENDLESS], ["MULTI", "INCR n", ENDLESS, "EXEC"]], ids=["script", "transaction"])
def test_retries_on_other_connections_are_rejected(space: Workspace, site: Site, requests: list) -> None:
    site.sentinel.fields = ["busy-timeout", 0]
    site.proxy = start_proxy(space, site.sentinel, name="impatient")
    poll(lambda: site.primary.info("clients")["proxy_watchers"] == 2, 30, "both proxies are watching")
    first, early = site.client(), site.client()
    site.wait_replicated()
    first.send(*requests)
    site.proxy.wait_log(NAMED)
    first.close()
    early.send(*requests)
    site.fail_over()
    late = site.client()
    late.send(*requests)
    for count, retry in enumerate((early, late), 1):
        assert QUARANTINED in [retry.read() for _ in requests][-1]
        assert [retry("MULTI"), retry("INCR n"), retry("EXEC"), retry("EVAL", "return 1", 0)] == ["OK", "QUEUED", [count], 1]


@pytest.mark.parametrize("requests", [["FCALL work 0"], ["MULTI", "FCALL work 0", "EXEC"]], ids=["alone", "transaction"])
def test_a_function_is_accepted_again_once_it_has_been_replaced(space: Workspace, site: Site, requests: list) -> None:
    def load(client: PlainClient, name: str, body: str) -> None:
        assert client("FUNCTION", "LOAD", "REPLACE", f"#!lua name={name}\nredis.register_function('{name}', function() {body} end)") == name

    def call(client: PlainClient) -> str:
        return str([client(request) for request in requests][-1])

    site.sentinel.fields = ["busy-timeout", 0]
    site.proxy = start_proxy(space, site.sentinel, name="impatient")
    poll(lambda: site.primary.info("clients")["proxy_watchers"] == 2, 30, "both proxies are watching")
    first = site.client()
    load(first, "work", ENDLESS[1])
    site.wait_replicated()
    first.send(*requests)
    site.proxy.wait_log(NAMED)
    first.close()
    site.fail_over()
    retry = site.client()
    load(retry, "work", ENDLESS[1])  # Applications load their libraries whenever they connect.
    load(retry, "other", "return 1")
    assert QUARANTINED in call(retry)
    load(retry, "work", "return 'corrected'")
    assert "corrected" in call(retry)


def test_a_slow_request_that_ended_before_the_guilty_one_is_sent_again(space: Workspace, site: Site) -> None:
    site.sentinel.fields = ["busy-timeout", 600_000]
    site.proxy = start_proxy(space, site.sentinel, "proxy-hold-time 120000\n", name="patient")
    poll(lambda: site.primary.info("clients")["proxy_watchers"] == 2, 30, "both proxies are watching")
    innocent, guilty = site.client(), site.client()
    script = "while not redis.call('get', 'done') do end return 1"
    innocent("SCRIPT", "LOAD", script)  # Otherwise its first call is replicated, together with the reply.
    site.wait_replicated()
    site.cutter.deaf = True
    innocent.send(["EVAL", script, 0])
    site.proxy.wait_log(NAMED)
    assert site.direct("SCRIPT KILL") == "OK"
    guilty.send(KILLABLE)
    poll(lambda: site.proxy.log().count("The primary has spent") == 2, 30, "both requests are named")
    site.fail_over(lambda: site.direct("SET done 1"))
    assert innocent.read() == 1 and REPLACED in guilty.read()


def test_a_migrate_that_was_running_disconnects_its_client(site: Site) -> None:
    client = site.client("SET k v")
    site.wait_replicated()
    with socket.create_server(("127.0.0.1", 0)) as target:
        client.send(f"MIGRATE 127.0.0.1 {target.getsockname()[1]} k 0 600000")
        site.proxy.wait_log(NAMED)
        site.fail_over()
    site.expect_disconnect(client, "state")


def test_watchers_take_half_of_maxclients_and_the_oldest_makes_room(space: Workspace) -> None:
    node = space.node("node", "maxclients 20\n")
    with contextlib.ExitStack() as stack:
        watchers = []
        for count in range(1, 13):
            watchers.append(stack.enter_context(PlainClient(node.port)))
            assert watchers[-1]("PROXY WATCH") == "OK"
            poll(lambda: node.info("clients")["proxy_watchers"] == min(count, 10), 30, "the node counts its watchers")
        assert watchers[0].is_closed() and watchers[1].is_closed()


def test_a_slow_request_whose_result_the_successor_has_gets_its_reply(site: Site) -> None:
    client = site.client()
    client.send("MULTI", "INCR n", KILLABLE, "EXEC")
    site.proxy.wait_log(NAMED)
    site.cutter.deaf = True
    assert site.direct("SCRIPT KILL") == "OK"
    poll(lambda: site.direct("GET n") == "1", 30, "the transaction has ended")
    site.crash()
    assert [client.read() for _ in range(4)][3][0] == 1 and client("GET n") == "1"


@pytest.mark.skipif(sanitized(), reason="the sanitizers have their own crash handlers")
def test_a_request_that_crashes_the_primary_is_not_sent_again(site: Site) -> None:
    client, old = site.client(), site.primary
    site.wait_replicated()
    client.send(ENDLESS)
    wait_busy(site)
    old.signal(signal.SIGABRT)
    old.wait_exit()
    old.log_path.write_text(old.log().replace("CRASH REPORT", "intended crash"))
    site.proxy.wait_log("The primary has crashed while executing a request")
    site.fail_over()
    assert REPLACED in client.read() and client("GET half") is None


@pytest.mark.parametrize("script, notice", [(KILLABLE, b"running"), (GREEDY, b"grew")], ids=["running", "growing"])
def test_a_request_that_was_running_when_the_primary_was_killed_is_not_sent_again(site: Site, script: list, notice: bytes) -> None:
    guilty, bystander = site.client(), site.client()
    site.wait_replicated()
    with watch(site.primary) as notices:
        guilty.send(script, "INCR n")
        wait_notice(notices, notice)
        bystander.send(["EVAL", "return 7", 0])
        site.primary.kill()
    site.proxy.wait_log(f"The primary was lost while executing a request|{NAMED}")
    site.fail_over()
    assert REPLACED in guilty.read() and [guilty.read(), bystander.read()] == [1, 7]


def test_a_request_that_two_primaries_die_of_without_a_notice_is_not_sent_to_a_third(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = watched(Site(space, request, SOON_BUSY, replicas=2))
    site.cutter.passes_notices = False
    site.cutter.cut_all()
    client = site.client()
    site.wait_replicated()
    client.send("SELECT 3", ENDLESS, "INCR n")
    for _ in range(2):
        wait_busy(site)
        site.fail_over(site.repoint_replicas)
    assert client.read() == "OK" and REPLACED in client.read() and client.read() == 1


def test_a_client_survives_a_failover_that_the_proxy_missed(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=2)
    client = site.client("INCR n")
    site.execute_unanswered(client, "INCR n")
    site.crash(lambda: (site.repoint_replicas(), site.crash()))
    assert [client.read(), client.read(), client("INCR n")] == [2, 1, 3]


@pytest.mark.parametrize("strict", [True, pytest.param(False, marks=pytest.mark.long)])
def test_sentinels_replace_a_stuck_primary_with_tls_threads_and_users(space: Workspace, tmp_path: pathlib.Path, strict: bool) -> None:
    space.certificates = Certificates(tmp_path)
    group = Group(space, strict=strict, down_after_ms=30_000, extra="sentinel busy-timeout myprimary 0\n",
                  node_conf='save ""\nrepl-diskless-sync-delay 0\nio-threads 2\nmaxmemory 100mb\nuser default on nopass ~* &* +@all -proxy\n')
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    wait_watched(group.primary)
    with proxy.client(120, single_connection_client=True, retry=None) as client:
        client.connection.send_command("DEBUG", "SLEEP", 600)
        proxy.wait_log(NAMED)
        for sentinel in group.sentinels:
            sentinel.cli("SENTINEL", "SET", group.name, "down-after-milliseconds", "3000")
        with pytest.raises(Exception, match=REPLACED):
            client.connection.read_response()
        assert client.incr("n") == 1
    group.primary.kill()


# --- The previous release.

@needs_previous
def test_a_proxy_of_the_previous_release_resumes_its_clients(space: Workspace, site: Site) -> None:
    site.proxy = start_proxy(space, site.sentinel, name="previous", program=PREVIOUS / "holdfast-sentinel")
    client = site.client()
    site.execute_unanswered(client, "INCR n")
    site.crash()
    assert [client.read(), client.read(), client("INCR n")] == [1, 1, 2]


# --- Busy periods.

def test_clients_wait_for_a_busy_script_and_can_kill_it(site: Site) -> None:
    guilty, old = site.client(), site.client()
    guilty.send(KILLABLE)
    wait_busy(site)
    with PlainClient(site.proxy.port) as new, PlainClient(site.proxy.port) as operator:
        new.send("INCR new")
        assert old("MULTI") == "OK"
        old.send("INCR old", "EXEC")
        site.proxy.wait_log(NAMED)
        assert operator("SCRIPT KILL") == "OK"
        assert "killed" in guilty.read() and [new.read(), old.read(), old.read()] == [1, "QUEUED", [1]]


@pytest.mark.parametrize("call, kill", [(KILLABLE, "SCRIPT KILL"), ("FCALL spin 0", "FUNCTION KILL")], ids=["script", "function"])
def test_a_clients_handshake_does_not_keep_it_from_killing_a_script(site: Site, call: list | str, kill: str) -> None:
    guilty = site.client()
    assert guilty("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('spin', function() while true do end end)") == "lib"
    guilty.send(call)
    wait_busy(site)
    assert site.direct("SELECT 3").startswith("BUSY")
    with PlainClient(site.proxy.port) as operator:
        for command in (f"AUTH app {PASSWORD}", "HELLO 2", "CLIENT SETINFO LIB-NAME x", "CLIENT SETNAME x", "CLIENT CAPA redirect",
                        "CLIENT MAINT_NOTIFICATIONS ON", "SELECT 3", "COMMAND DOCS get", kill):
            assert not isinstance(operator(command), PlainClient.ReplyError), command
    assert "killed" in guilty.read()


def test_clients_get_busy_once_no_failover_is_to_be_expected(space: Workspace, site: Site) -> None:
    site.sentinel.fields = ["busy-timeout", 0]
    hasty = start_proxy(space, site.sentinel, "proxy-hold-time 3000\n", name="hasty")
    with PlainClient(hasty.port) as client:
        assert client("PING") == "PONG"
        site.client().send(KILLABLE)
        wait_busy(site)
        assert client("PING").startswith("BUSY") and client("SCRIPT KILL") == "OK"


@pytest.mark.long
def test_a_subscriber_survives_a_failover_during_a_busy_script(site: Site) -> None:
    subscriber = site.client("SUBSCRIBE news")
    site.wait_replicated()
    site.client().send(ENDLESS)
    time.sleep(8)  # The subscriber's link gets a heartbeat meanwhile.
    site.fail_over(lambda: site.direct("PUBLISH news x"))
    assert subscriber.read() == ["message", "news", "x"]


@pytest.mark.long
@pytest.mark.parametrize("threshold", [0, 5000], ids=["not_reading", "replying_busy"])
def test_links_sit_out_a_busy_period_beyond_all_of_the_proxys_limits(space: Workspace, threshold: int) -> None:
    group = Group(space, replicas=1, sentinels=1, down_after_ms=2000, extra="sentinel busy-timeout myprimary 60000\n",
                  node_conf=f'save ""\nrepl-diskless-sync-delay 0\nbusy-reply-threshold {threshold}\n')
    proxy = start_proxy(space, group, "proxy-hold-time 5000\n")
    with PlainClient(proxy.port) as slow, PlainClient(proxy.port) as large:
        assert large("PING") == "PONG"
        slow.send(["EVAL", "local stop = redis.call('time')[1] + 22 while redis.call('time')[1] + 0 < stop do end return 1", 0])
        proxy.wait_log(NAMED)
        large.send(["SET", "k", "x" * 900_000])  # It fills the window of the link's socket.
        with PlainClient(proxy.port) as new:
            assert [new("INCR n"), slow.read(), large.read()] == [1, 1, "OK"]
    assert proxy_metrics(proxy)["resumes_total"] == 0


# --- What the proxy reports.

def test_a_pause_includes_the_wait_for_a_silent_primary_and_clients_that_gave_up(site: Site) -> None:
    patient, hasty, worker = site.client(), site.client(), site.client()
    worker.send("BLPOP jobs 0")
    site.wait_blocked()
    for client in (patient, hasty):
        site.execute_unanswered(client)
    time.sleep(1)  # This is the pause that must be reported.
    hasty.close()
    worker.close()
    site.crash()
    assert patient.read() == 1
    site.proxy.wait_log(r"waited up to [1-9]\d*\.")
    site.proxy.wait_log(r"1 client gave up after up to [1-9]\d*\.")
    wait_metric(site.proxy, "gave_up_total", 1)
