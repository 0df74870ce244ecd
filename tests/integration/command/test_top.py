"""`holdfast top`. With HOLDFAST_TOP_KEYS, the last test is the benchmark `hot-keys`."""

import contextlib
import fcntl
import json
import os
import pathlib
import pty
import select
import signal
import struct
import subprocess
import termios
import time
from collections.abc import Callable, Iterator

import pytest

from bench_rows import record
from certificates import Certificates
from harness import BIN, SLOW, Group, Server, Workspace, free_port, poll
from newer_servers import newer_server
from proxies import PlainClient, start_proxy

pytestmark = pytest.mark.ours

CONF = 'save ""\n'


def at(server: Server) -> str:
    return f"127.0.0.1:{server.port}"


def top(*arguments: object, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BIN / "holdfast", "top", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=120 * SLOW, env={**os.environ, **environment}, check=False)


class Watch:
    """A running `holdfast top --watch --json`."""

    def __init__(self, space: Workspace, name: str, *arguments: object) -> None:
        self.output = space.subfolder(name) / "reports"
        self.seen = 0
        with self.output.open("w") as output:
            self.process = subprocess.Popen([BIN / "holdfast", "top", "--watch", "--json", *map(str, arguments)], stdout=output)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def wait(self, what: str, holds: Callable[[dict], object], load: Callable[[], object] = lambda: None) -> dict:
        """Returns the next report for which the condition holds, and calls `load` meanwhile."""

        def found() -> dict | None:
            load()
            for line in self.output.read_text().split("\n")[self.seen:-1]:
                self.seen += 1
                if holds(report := json.loads(line)):
                    return report
            return None

        return poll(found, 60, what)

    def wait_measuring(self) -> None:
        self.wait("top measures every node", lambda report: all(node["measured_ms"] for node in report["nodes"]))


@pytest.fixture
def watch(space: Workspace) -> Iterator[Callable[..., Watch]]:
    with contextlib.ExitStack() as stack:
        yield lambda name, *arguments: stack.enter_context(contextlib.closing(Watch(space, name, *arguments)))


def repeat(client: PlainClient, command: str, count: int) -> None:
    client.send(*[command] * count)
    for _ in range(count):
        client.read()


def address_of(client: PlainClient) -> str:
    return f"127.0.0.1:{client.socket.getsockname()[1]}"


def row(report: dict, kind: str, name: str) -> dict | None:
    return next((one for one in report[kind] if one["name"] == name), None)


@pytest.mark.quick
def test_top_names_the_hot_key_and_its_client_behind_the_proxy(space: Workspace, watch: Callable[..., Watch]) -> None:
    group = Group(space, replicas=1, sentinels=1)
    proxy = start_proxy(space, group)
    operators = [watch(name, "--host", at(group.sentinels[0]), "--sort", "bytes") for name in ("first", "second")]
    with PlainClient(proxy.port) as culprit, PlainClient(proxy.port) as other:
        assert culprit("CLIENT SETNAME checkout") == culprit("SET", "cart:7", "x" * 5000) == "OK"
        assert "fd=-1" in culprit("CLIENT INFO")

        def load() -> None:
            other("MGET", *(f"cold:{os.urandom(4).hex()}" for _ in range(200)))
            other("GET cart:7")
            repeat(culprit, "GET cart:7", 50)

        for operator in operators:
            report = operator.wait("top sees the load", lambda report: (row(report, "keys", "cart:7") or {}).get("calls", 0) > 100, load)
            key, command, client = (report[kind][0] for kind in ("keys", "commands", "clients"))
            assert (key["name"], key["members"], command["name"]) == ("cart:7", [at(group.primary)], "get")
            for named in (key["client"], client):
                assert (named["address"], named["name"]) == (address_of(culprit), "checkout")
            assert key["cpu_us"] > 0 and key["bytes"] >= key["calls"] * 5000


@pytest.mark.timing
def test_top_shows_reads_on_replicas_and_continues_through_a_failover(space: Workspace, watch: Callable[..., Watch]) -> None:
    group = Group(space, replicas=1, sentinels=1, down_after_ms=1000)
    read_port, (old, new) = free_port(), group.nodes
    proxy = start_proxy(space, group, f"proxy-read-port {read_port}\n")
    everyone, one = (watch(name, "--host", at(group.sentinels[0]), "--count", 64, *member) for name, member in (("all", []), ("one", [at(new)])))
    with PlainClient(proxy.port) as writer, PlainClient(read_port) as reader:

        def load() -> None:
            repeat(writer, "INCR written", 20)
            repeat(reader, "GET read", 20)

        def serves(report: dict, key: str, node: Server) -> bool:
            return (row(report, "keys", key) or {}).get("members") == [at(node)]

        report = everyone.wait("top sees both nodes", lambda report: serves(report, "read", new) and row(report, "keys", "written"), load)
        assert serves(report, "written", old)
        assert row(report, "keys", "read")["client"]["address"] == address_of(reader)
        everyone.wait("top marks the replica's connection", lambda report: row(report, "clients", "(replica)"))
        assert [key["name"] for key in one.wait("top sees the replica", lambda report: report["keys"], load)["keys"]] == ["read"]
    old.kill()
    group.wait_new_primary(old)
    with PlainClient(proxy.port) as writer:
        report = everyone.wait("top sees the new primary", lambda report: serves(report, "written", new), lambda: writer("INCR written"))
    nodes = {node["port"]: node for node in report["nodes"]}
    assert nodes[new.port]["role"] == "primary" and "refuses connections" in nodes[old.port]["problem"]
    space.node("primary", port=old.port)
    everyone.wait_measuring()
    group.sentinels[0].kill()
    everyone.wait_measuring()
    everyone.wait_measuring()


def test_top_names_the_command_that_has_stalled_a_node(space: Workspace, watch: Callable[..., Watch]) -> None:
    node = space.node("node", CONF + "busy-reply-threshold 2500\n")
    operator = watch("top", "--node", at(node))
    operator.wait_measuring()
    with PlainClient(node.port) as client, PlainClient(node.port) as admin:
        client.send(["EVAL", "while true do end", "1", "culprit"])
        operator.wait("top reports the script", lambda report: "long script" in report["nodes"][0]["problem"])
        assert admin("SCRIPT KILL") == "OK"
        report = operator.wait("top names the key", lambda report: report["keys"])
        assert (report["keys"][0]["name"], report["keys"][0]["client"]["address"]) == ("culprit", address_of(client))
    node.pause()
    operator.wait("top reports the silence", lambda report: "has not replied" in report["nodes"][0]["problem"])
    node.resume()
    operator.wait_measuring()


def test_tracking_ends_when_top_hangs_or_is_killed_and_leaves_a_session_alone(space: Workspace, watch: Callable[..., Watch]) -> None:
    node = space.node("node", CONF)
    with PlainClient(node.port) as client:
        assert client("HOTKEYS START METRICS 1 NET") == "OK"
        operators = [watch(name, "--node", at(node)) for name in ("killed", "hung")]
        for operator in operators:
            operator.wait_measuring()
        assert "hotkeys-live-active:1" in client("INFO hotkeys")
        operators[0].process.kill()
        operators[1].process.send_signal(signal.SIGSTOP)
        poll(lambda: "hotkeys-live-active" not in client("INFO hotkeys"), 60, "tracking ends", 0.2)
        assert client("GET key") is None and client("HOTKEYS GET")[0][-1] == ["key", 27]
        operators[1].process.send_signal(signal.SIGCONT)
        operators[1].wait("top resumes", lambda report: row(report, "keys", "key"), lambda: client("GET key"))


@pytest.mark.quick
def test_top_is_live_on_a_terminal_and_shows_names_as_text(space: Workspace) -> None:
    node = space.node("node", CONF)
    screen, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    shown = bytearray()
    with node.client() as client, subprocess.Popen([BIN / "holdfast", "top", "--node", at(node)], stdout=terminal) as process:

        def shows_both() -> bool:
            client.exists(b"\x1b]0;title\x07\xff\xc2\x9b", b"long" * 100_000)
            while select.select([screen], [], [], 0)[0]:
                shown.extend(os.read(screen, 65536))
            return shown.count(rb"\x1b]0;title\x07\xff\x9b") > 1 and b"longlong" in shown

        try:
            poll(shows_both, 60, "top shows the keys twice")
        finally:
            process.send_signal(signal.SIGINT)
    os.close(screen)
    os.close(terminal)
    assert process.returncode == 0
    assert shown.isascii() and b"\x1b]" not in shown and b"\x07" not in shown and b"long" * 20 not in shown


@pytest.mark.quick
def test_top_prints_one_report_or_explains_why_it_cannot(space: Workspace, tmp_path: pathlib.Path) -> None:
    node = space.node("node", CONF + "requirepass tea\n", password="tea")
    (tmp_path / "password").write_text("tea\n")
    done = top("--node", at(node), "--duration", 1, "--password-file", tmp_path / "password")
    assert done.returncode == 0 and "holdfast-top" in done.stdout and "\x1b" not in done.stdout, done
    done = top("--node", at(node), "--duration", 1, "--json", REDISCLI_AUTH="tea")
    assert json.loads(done.stdout)["nodes"][0]["role"] == "primary"
    assert node.cli("ACL", "SETUSER", "default", "-scan") == "OK\n"
    for address, password, cause in ((at(node), "tea", "'scan'"), (at(node), "coffee", "rejects the password"),
                                     (f"127.0.0.1:{free_port()}", "tea", "refuses connections"), ("a,b", "tea", "--node needs")):
        done = top("--node", address, REDISCLI_AUTH=password)
        assert (done.returncode, done.stdout) == (1, "") and cause in done.stderr, done


def test_top_uses_tls(space: Workspace, tmp_path: pathlib.Path) -> None:
    space.certificates = Certificates(tmp_path)
    authority, certificate, key = space.certificates.client_files()
    done = top("--node", at(space.node("node", CONF)), "--duration", 1, "--tls-ca", authority, "--tls-cert", certificate, "--tls-key", key)
    assert done.returncode == 0 and "holdfast-top" in done.stdout, done


def cpu_seconds(server: Server) -> float:
    cpu = server.info("cpu")
    return cpu["used_cpu_user"] + cpu["used_cpu_sys"]


@pytest.mark.timing
def test_top_beside_redis_cli(space: Workspace) -> None:
    keys = int(os.environ.get("HOLDFAST_TOP_KEYS", "2000"))
    conf = CONF + "enable-debug-command yes\nmaxmemory-policy allkeys-lfu\n"
    ours, redis = space.node("ours", conf), space.node("redis", conf, argv0=newer_server("redis=8.8.0"))
    cli = newer_server("redis=8.8.0").with_name("redis-cli")
    for title, server, tool in (("holdfast top", ours, [BIN / "holdfast", "top", "--node", at(ours), "--duration", "1"]),
                                ("redis-cli --hotkeys on Holdfast", ours, [cli, "-p", str(ours.port), "--hotkeys"]),
                                ("redis-cli --hotkeys on Redis 8.8", redis, [cli, "-p", str(redis.port), "--hotkeys"])):
        with server.client(300) as admin, PlainClient(server.port) as culprit, (server.folder / "found").open("w+") as output:
            assert admin.execute_command("DEBUG POPULATE", keys) and culprit("CLIENT SETNAME culprit") == culprit("SET hot:key x") == "OK"
            repeat(culprit, "GET hot:key", 5000)
            began, cpu = time.monotonic(), cpu_seconds(server)
            with subprocess.Popen(tool, stdout=output) as process:
                poll(lambda: repeat(culprit, "GET hot:key", 100) or process.poll() is not None, 900, f"{title} ends")
            seconds, cpu = time.monotonic() - began, cpu_seconds(server) - cpu
            found = pathlib.Path(output.name).read_text()
        assert process.returncode == 0 and "hot:key" in found and ("culprit" in found) == (title == "holdfast top"), found
        record(title, keys, round(seconds, 2), round(cpu, 2), "yes" if "culprit" in found else "no")
