"""A node that runs a slow command is busy, not down, and the rest of the group sits that out (docs/internals/sentinel.md)."""

import contextlib
import re
import signal
import socket
import time
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest

from certificates import Certificates
from faulty_disk import Disk
from harness import ROOT, Group, Server, Workspace, patience, poll, time_limit
from joined_group import JoinedGroup
from proxies import PlainClient, start_proxy
from tiers import long

pytestmark = pytest.mark.ours

NODE = 'save ""\nrepl-diskless-sync-delay 0\n'
NO_BUSY_REPLIES = "busy-reply-threshold 600000\n"
PATIENT = "sentinel busy-timeout myprimary 600000\n"  # far beyond any deadline here
SPIN = "local function now() local t = redis.call('time') return t[1] + t[2] / 1e6 end local e = now() + ARGV[1] while now() < e do end "
SLOW_WRITE = "redis.call('incr', 'n') " + SPIN + "return redis.call('incr', 'n')"
FOR_EVER = ("EVAL", SPIN, 0, 600)
PULSE = ("SLAVEOF", "PULSE", "a" * 40, 0)


@pytest.fixture
def space() -> Iterator[Workspace]:
    with Workspace() as workspace:
        yield workspace
        for process in workspace.processes:
            process.kill()  # a busy node would ignore SIGTERM


def wait_links(node: Server, count: int) -> None:
    poll(lambda: node.info("clients")["pulse_links"] == count, 20, f"{node.name} has {count} pulse links")


def start_group(space: Workspace, conf: str = "", extra: str = PATIENT, **options: object) -> Group:
    group = Group(space, node_conf=NODE + conf, extra=extra, **options)
    for node in group.nodes:
        wait_links(node, len(group.sentinels))
    return group


@contextlib.contextmanager
def busy_primary(group: Group, *commands: tuple) -> Iterator[PlainClient]:
    with PlainClient(group.primary.port) as client:
        client.send(*commands)
        for sentinel in group.sentinels:
            sentinel.wait_log(r"\+busy master")
        yield client


def assert_undisturbed(sentinels: list[Server], primary: Server, mark: int) -> None:
    """`mark` is the length of the primary's log before the slow command."""
    for sentinel in sentinels:
        sentinel.wait_log("-busy master")
        assert "+odown" not in sentinel.log().split("+busy master", 1)[1]
    assert primary.info("replication")["role"] == "master"
    assert not re.search("Refusing writes|Disconnect|Connection with replica|Closing", primary.log()[mark:])


def status(node: Server, path: str) -> int:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}{path}", timeout=patience(10)) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


@pytest.mark.parametrize("strict, seconds", [(False, 4), (True, 4), long(False, 13), long(True, 13)])
@pytest.mark.timing
def test_a_slow_write_is_acknowledged_and_disturbs_nothing(space: Workspace, strict: bool, seconds: int) -> None:
    group = start_group(space, "isolated-primary-timeout 2000\ntimeout 3\n", strict=strict, down_after_ms=2000)
    mark = len(group.primary.log())
    with busy_primary(group, ("EVAL", SLOW_WRITE, 0, seconds)) as client:
        assert client.read() == 2
        assert client("INCR n") == 3
        assert f"#EVAL from 127.0.0.1:{client.socket.getsockname()[1]}" in group.sentinels[0].log()
    assert_undisturbed(group.sentinels, group.primary, mark)
    assert group.primary.info("replication").get("strict_voters", 3) == 3


@pytest.mark.parametrize("shape", ["clients", long("pipeline")])
@pytest.mark.timing
def test_a_primary_that_keeps_finishing_requests_may_exceed_the_timeout(space: Workspace, shape: str) -> None:
    group = start_group(space, "isolated-primary-timeout 2000\n", "sentinel busy-timeout myprimary 3000\n", down_after_ms=2000)
    command = ("EVAL", SLOW_WRITE, 0, 0.5)
    batches = [[command] * 10] if shape == "pipeline" else [[command]] * 10
    with contextlib.ExitStack() as stack:
        clients = [(stack.enter_context(PlainClient(group.primary.port)), batch) for batch in batches]
        for client, batch in clients:
            client.send(*batch)
        assert sorted(client.read() for client, batch in clients for _ in batch) == list(range(2, 21, 2))
    assert not any("+odown" in sentinel.log() for sentinel in group.sentinels)


@pytest.mark.long
@pytest.mark.timing
def test_a_transaction_of_medium_commands_is_one_busy_period(space: Workspace) -> None:
    group = start_group(space, down_after_ms=1000)
    mark = len(group.primary.log())
    with busy_primary(group, ("MULTI",), *[("EVAL", SPIN, 0, 0.05)] * 50, ("EXEC",)):
        assert_undisturbed(group.sentinels, group.primary, mark)


def test_waiting_for_the_target_of_migrate_is_busy(space: Workspace) -> None:
    group = start_group(space, replicas=1, sentinels=1, down_after_ms=2000)
    group.primary.cli("SET", "key", "1")
    mark = len(group.primary.log())
    with socket.create_server(("127.0.0.1", 0)) as target, busy_primary(group, ("MIGRATE", *target.getsockname(), "key", 0, 3500)) as client:
        assert "IOERR" in str(client.read())
    assert_undisturbed(group.sentinels, group.primary, mark)


@pytest.mark.timing
def test_slow_file_operations_are_busy_and_a_hung_one_is_down(space: Workspace) -> None:
    disk = Disk(space)
    node = disk.start(NODE + "appendonly yes\nappendfsync always\n")
    sentinel = space.sentinel("sentinel", f"sentinel monitor myprimary 127.0.0.1 {node.port} 1\n"
                                          f"sentinel down-after-milliseconds myprimary 2000\n{PATIENT}")
    wait_links(node, 1)
    mark = len(sentinel.log())
    with PlainClient(node.port) as client:
        client("SET key 1")
        disk.rules("sync,syncdir delay * us=600000")
        client("BGREWRITEAOF")
        poll(lambda: "aof_rewrite_in_progress:0" in str(client("INFO persistence")), 60, "the rewrite ends")
        client("SAVE")
        sentinel.wait_log(r"\+busy master .* #disk-I/O")
        assert "+sdown" not in sentinel.log()[mark:]
        disk.rules("sync,syncdir delay * us=600000000")
        client.send("SAVE")
        poll(lambda: "+sdown" in sentinel.log()[mark:], 20, "the node is down")


@pytest.mark.long
@pytest.mark.timing
def test_voters_may_take_as_long_for_a_write_as_their_primary(space: Workspace) -> None:
    group = start_group(space, strict=True, down_after_ms=1000)
    with PlainClient(group.primary.port) as client:
        client("ZADD", "z", *(word for i in range(50_000) for word in (i, i)))
        mark, copies, took = len(group.primary.log()), 16, 0.0
        while took < 5:
            began, copies = time.monotonic(), 2 * copies
            assert client("ZUNIONSTORE", "union", copies, *["z"] * copies) == 50_000
            took = time.monotonic() - began
    group.sentinels[0].wait_log(r"\+busy slave .* #ZUNIONSTORE from master")
    assert_undisturbed(group.sentinels, group.primary, mark)
    assert "Asking the sentinels" not in group.primary.log()[mark:]


@pytest.mark.timing
def test_it_works_with_tls_threads_renamed_commands_and_the_documented_user(space: Workspace) -> None:
    space.certificates = Certificates(space.subfolder("certificates"))
    rules = re.search(r"`(allchannels \+multi.*?)`", (ROOT / "docs/reference/sentinel.md").read_text())[1].replace("\\", "")
    conf = f"io-threads 2\nuser watcher on >secret {rules}\nrename-command SLAVEOF follow\nrename-command EVAL hidden\n"
    extra = "sentinel auth-user myprimary watcher\nsentinel auth-pass myprimary secret\nsentinel rename-command myprimary SLAVEOF follow\n"
    group = start_group(space, conf, PATIENT + extra, replicas=1, sentinels=1, down_after_ms=1000)
    mark = len(group.primary.log())
    with group.primary.client() as client:
        assert client.execute_command("hidden", SLOW_WRITE, 0, 2.5) == 2
    assert_undisturbed(group.sentinels, group.primary, mark)
    assert "#EVAL from" in group.sentinels[0].log()


@pytest.mark.timing
def test_a_joined_group_names_the_client_behind_the_proxy(space: Workspace) -> None:
    class Deployment(JoinedGroup):
        name = "shop"

        def conf(self, role: str) -> str:
            return super().conf(role) + ("io-threads 2\nmaxmemory 100mb\n" if role == "node" else "")

    group = Deployment(space, strict=True, down_after_ms=1000)
    primary = group.start().node
    group.sentinels = [member.sentinel for member in group.members]
    wait_links(primary, 3)
    with PlainClient(start_proxy(space, group).port) as client:
        mark = len(primary.log())
        assert client("EVAL", SLOW_WRITE, 0, 3) == 2
        assert f"#EVAL from 127.0.0.1:{client.socket.getsockname()[1]}" in group.sentinels[0].log()
    assert_undisturbed(group.sentinels, primary, mark)


@pytest.mark.parametrize("how", ["pause", long("kill")])
@pytest.mark.quick
def test_a_primary_that_dies_while_busy_is_not_waited_for(space: Workspace, how: str) -> None:
    group = start_group(space, down_after_ms=1000)
    with busy_primary(group, FOR_EVER):
        began = time.monotonic()
        getattr(group.primary, how)()
        group.wait_new_primary(group.primary)
        time_limit(time.monotonic() - began < 1.5)


@pytest.mark.quick
def test_a_sleeping_primary_is_down(space: Workspace) -> None:
    group = start_group(space, down_after_ms=1000)
    with PlainClient(group.primary.port) as client:
        client.send("DEBUG SLEEP 600")
        group.wait_new_primary(group.primary)


@pytest.mark.long
@pytest.mark.timing
def test_a_script_is_killed_only_near_the_timeout(space: Workspace) -> None:
    group = start_group(space, "busy-reply-threshold 100\n", "sentinel busy-timeout myprimary 8000\n", down_after_ms=4000)
    mark, began = len(group.primary.log()), time.monotonic()
    with busy_primary(group, FOR_EVER) as client:
        assert "SCRIPT KILL" in str(client.read())
    assert time.monotonic() - began > 6
    assert_undisturbed(group.sentinels, group.primary, mark)


@pytest.mark.timing
def test_endless_functions_are_killed_one_after_the_other(space: Workspace) -> None:
    group = start_group(space, "busy-reply-threshold 100\n", "sentinel busy-timeout myprimary 2000\n", down_after_ms=2000)
    with PlainClient(group.primary.port) as client:
        assert client("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('spin', function() while true do end end)") == "lib"
        client.send("FCALL spin 0", "FCALL spin 0")
        assert "killed" in client.read() and "killed" in client.read()


@pytest.mark.parametrize("conf", ["busy-reply-threshold 100\n", long(NO_BUSY_REPLIES)], ids=["replying", "silent"])
@pytest.mark.timing
def test_a_write_that_outlasts_the_timeout_is_not_acknowledged(space: Workspace, conf: str) -> None:
    group = start_group(space, conf + "isolated-primary-timeout 1000\n", "sentinel busy-timeout myprimary 2000\n", down_after_ms=1000)
    with PlainClient(group.primary.port) as client:
        client.send(("EVAL", SLOW_WRITE, 0, 6))
        assert client.is_closed()
    group.wait_new_primary(group.primary)


@pytest.mark.long
@pytest.mark.parametrize("strict", [False, True])
@pytest.mark.parametrize("conf", ["", NO_BUSY_REPLIES], ids=["replying", "silent"])
def test_health_checks_pass_until_an_operator_replaces_the_primary(space: Workspace, strict: bool, conf: str) -> None:
    group = start_group(space, conf, strict=strict, http=True, down_after_ms=1000)
    poll(lambda: all(status(node, "/joinedz") == 200 for node in group.nodes), 20, "all nodes have joined")
    with busy_primary(group, FOR_EVER):
        end = time.monotonic() + 12  # the checks tolerate any stall of five seconds
        while time.monotonic() < end:
            assert status(group.primary, "/primary") == 200
            for server in group.nodes + group.sentinels:
                assert [status(server, path) for path in ("/livez", "/readyz", "/joinedz")] == [200] * 3, server.name
            time.sleep(0.5)
        assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name) == "OK\n"
        group.wait_new_primary(group.primary)
        poll(lambda: status(group.primary, "/primary") == 503, 10, "the old primary gets no more traffic")


@pytest.mark.long
def test_sigterm_takes_effect_after_the_command(space: Workspace) -> None:
    group = start_group(space, down_after_ms=1000)
    with busy_primary(group, ("EVAL", SLOW_WRITE, 0, 3)) as client:
        group.primary.signal(signal.SIGTERM)
        assert client.read() == 2
    assert group.primary.wait_exit() == 0
    assert group.wait_new_primary(group.primary).cli("GET", "n") == "2\n"


@pytest.mark.parametrize("threads", [1, 2])
def test_pulse_links_are_restricted_and_bounded(space: Workspace, threads: int) -> None:
    node = space.node("node", f"{NODE}io-threads {threads}\nuser app on nopass +@all -@admin\nuser watcher on nopass +slaveof\n")
    with contextlib.ExitStack() as stack:

        def connect(user: str) -> tuple[PlainClient, str]:
            client = stack.enter_context(PlainClient(node.port))
            client.send(("AUTH", user, "any"), PULSE)
            client.read()
            return client, str(client.read())

        assert "NOPERM" in connect("app")[1]
        links = [connect("watcher")[0] for _ in range(16)]
        admin, refusal = connect("default")
        assert "max number of pulse links" in refusal
        admin.send("MULTI", PULSE, "EXEC")
        assert "inside a transaction" in str([admin.read() for _ in range(3)][2][0])
        admin("CLIENT KILL TYPE normal")
        assert all("PULSE" in str(link(*PULSE)) for link in links)
        for garbage in (b"GET key\r\n", b"*x\r\n", b"*1\r\n$9999\r\n" + b"x" * 2000):
            links[-1].socket.sendall(garbage)
            assert links.pop().is_closed()
        links.pop().close()
        wait_links(node, 12)
        admin("ACL DELUSER watcher")
        assert all(link.is_closed() for link in links)
        connect("default")
        assert node.stop() == 0
