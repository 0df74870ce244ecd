"""A reload passes the proxy's clients to a new process. HOLDFAST_PROXY_UPGRADES sets the number of reloads under busy clients."""

import os
import pathlib
import re
import signal
import socket
import ssl
import struct
import sys

import hosts
import pytest
from certificates import Certificates
from harness import REDIS, Group, Workspace, free_port, patience, poll, redis_cli
from no_retry_clients import DATABASE, Clients
from proxies import PlainClient, encode, is_refused, proxy_metrics, start_proxy
from proxy_reloads import PROGRAM, Multiplexer, append_config, reload, short_connections, try_reload, wait_gone
from proxy_site import PASSWORD, Site
from tiers import cases

pytestmark = pytest.mark.ours

UPGRADES = int(os.environ.get("HOLDFAST_PROXY_UPGRADES", "3"))


@pytest.fixture
def site(space: Workspace, request: pytest.FixtureRequest) -> Site:
    return Site(space, request, replicas=0)


# --- Clients.

@pytest.mark.parametrize("links", cases(["plaintext", "tls"], fast=["plaintext"]))
@pytest.mark.quick
def test_busy_clients_notice_nothing(space: Workspace, tmp_path: pathlib.Path, links: str) -> None:
    space.certificates = Certificates(tmp_path) if links == "tls" else None
    group = Group(space, strict=True, down_after_ms=30_000, node_conf='save ""\nrepl-diskless-sync-delay 0\nio-threads 2\nmaxmemory 100mb\n')
    port = free_port()
    proxy = start_proxy(space, group, f"port {port}\n", wait=False)
    with Clients(port) as clients, short_connections(port):
        clients.hurry.set()
        for _ in range(UPGRADES):
            clients.wait_progress()
            reload(proxy.pid)
        clients.wait_progress()
        expected = clients.finish()
        print(f"{UPGRADES} upgrades, {clients.steps()} steps")
    with group.primary.client(db=DATABASE) as direct:
        assert {key: direct.get(key) for key in direct.keys()} == expected
    assert not any(count for name, count in proxy_metrics(proxy).items() if name.startswith("disconnects_total"))


@pytest.mark.parametrize("relayed", [False, True], ids=["linked", "relayed"])
@pytest.mark.quick
def test_connections_keep_their_state(space: Workspace, site: Site, relayed: bool) -> None:
    if relayed:
        replaced, site.primary = site.primary, space.node("redis", 'save ""\n', kind=REDIS)
        site.cutter.node_port = site.primary.port
        replaced.kill()  # The proxy may already have a trunk to it.
    value = "x" * 10_000_000
    site.direct("SET", "large", value)
    subscriber, watching, blocked = site.client("SUBSCRIBE news"), site.client("WATCH w", "MULTI", "INCR w"), site.client()
    partial, slow = site.client(), site.client()
    blocked.send("BLPOP jobs 0")
    site.wait_blocked()
    partial.socket.sendall(encode("INCR p")[:-3])
    slow.send("GET large")
    slow.file.peek(1)
    monitor = site.client("MONITOR")
    reload(site.proxy.pid)
    reload(site.proxy.pid)
    assert site.direct("PUBLISH news hello") == 1 and subscriber.read() == ["message", "news", "hello"]
    assert site.direct("RPUSH jobs a") == 1 and blocked.read() == ["jobs", "a"]
    partial.socket.sendall(encode("INCR p")[-3:])
    assert partial.read() == 1 and watching("EXEC") == [1] and slow.read() == value
    while "EXEC" not in monitor.read():
        pass


def test_held_clients_and_counters_survive_a_reload_during_a_failover(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request)
    client = site.client(f"AUTH app {PASSWORD}", "SELECT 3")
    site.execute_unanswered(client, "INCR n")

    def reload_without_sentinels() -> None:
        poll(lambda: proxy_metrics(site.proxy)["clients:held"] == 1, 30, "the client is held")
        site.sentinel.responds = False
        poll(lambda: proxy_metrics(site.proxy)["sentinels_up"] == 0, 30, "no sentinel responds")
        reload(site.proxy.pid)

    site.crash(reload_without_sentinels)
    assert [client.read(), client.read(), client("INCR n"), client("ACL WHOAMI")] == [1, 1, 2, "app"]
    reload(site.proxy.pid)
    metrics = proxy_metrics(site.proxy)
    assert metrics["resumes_total"] == metrics["pause_seconds_count"] == 1 and metrics["connections_total"] >= 2


def test_tls_clients_drain_and_tls_links_are_resumed(space: Workspace, tmp_path: pathlib.Path) -> None:
    space.certificates = Certificates(tmp_path)
    group, port = Group(space, replicas=0, sentinels=1, down_after_ms=30_000), free_port()
    proxy = start_proxy(space, group, f"port {port}\n")
    authority, certificate, key = space.certificates.client_files()
    context = ssl.create_default_context(cafile=authority)
    context.check_hostname = False
    context.load_cert_chain(certificate, key)
    with PlainClient(port) as worker, PlainClient(port) as subscriber:
        assert subscriber("SUBSCRIBE news") and worker("PING") == "PONG"
        worker.send("BLPOP jobs 0")
        encrypted = Multiplexer(context.wrap_socket(socket.create_connection(proxy.address, patience(60))), "INCR n")
        reload(proxy.pid)
        reload(proxy.pid)
        proxy.cli("PUBLISH", "news", "hello")
        proxy.cli("RPUSH", "jobs", "a")
        assert worker.read() == ["jobs", "a"] and subscriber.read() == ["message", "news", "hello"]
    assert encrypted.wait_closed() == int(proxy.cli("GET", "n"))


# --- The configuration and the program.

def test_the_new_configuration_decides_where_the_proxy_listens(space: Workspace, site: Site) -> None:
    proxy, client = site.proxy, site.client()
    first, second, port, old_http_port = space.folder / "first", space.folder / "second", free_port(), proxy.http_port
    append_config(proxy, f"unixsocket {first}\n")
    old = reload(proxy.pid)
    reload(proxy.pid)
    wait_gone(old)
    assert redis_cli(0, "-s", first, "PING") == "PONG\n"
    proxy.http_port = free_port()
    append_config(proxy, f"unixsocket {second}\nport {port}\nhttp-port {proxy.http_port}\n")
    reload(proxy.pid)
    assert client("PING") == "PONG" and redis_cli(port, "PING") == "PONG\n" and proxy_metrics(proxy)["primary_up"] == 1
    assert is_refused(proxy.port) and is_refused(old_http_port) and not first.exists()
    reload(proxy.pid)
    client.close()
    assert second.exists() and proxy.stop() == 0 and not second.exists()


@pytest.mark.quick
def test_a_bad_configuration_changes_nothing(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0, proxy_conf=f"unixsocket {space.folder}/socket\n")
    config, client = pathlib.Path(site.proxy.argv[1]), site.client()
    good = config.read_text()
    for line, error in {"nonsense yes": "nonsense", "proxy-group other": "requires a restart", f"port {site.primary.port}": "Failed listening",
                        "masterauth-file missing": "missing", f"tls-port {free_port()}": "tls-cert-file"}.items():
        config.write_text(f"{good}{line}\n")
        done = try_reload(site.proxy.pid)
        assert done.returncode == 1 and error in done.stderr
        assert client("PING") == "PONG" and redis_cli(0, "-s", space.folder / "socket", "PING") == "PONG\n"


@pytest.mark.parametrize("mistake", cases(["password", "address"], fast=["password"]))
def test_a_reload_fails_if_it_would_lose_the_sentinels(space: Workspace, mistake: str) -> None:
    group = Group(space, replicas=0, sentinels=1, down_after_ms=30_000, extra="user proxy on >right &* +@all\n")
    proxy = start_proxy(space, group, "sentinel-user proxy\nsentinel-pass right\n")
    config = pathlib.Path(proxy.argv[1])
    right = "right" if mistake == "password" else str(group.sentinels[0].port)
    config.write_text(config.read_text().replace(right, str(free_port())))
    assert "cannot ask any sentinel" in try_reload(proxy.pid).stderr
    assert "Cannot ask the sentinel at" in proxy.log() and proxy.cli("PING") == "PONG\n"


def test_a_reload_fails_if_it_would_lose_the_primary(site: Site) -> None:
    serve = site.cutter.serve
    site.cutter.serve = lambda connection: connection.getpeername()[0] == "127.0.0.1" and serve(connection)  # a firewall
    append_config(site.proxy, "bind-source-addr 127.0.0.2\n")
    assert "cannot connect to the primary" in try_reload(site.proxy.pid).stderr
    assert site.proxy.cli("PING") == "PONG\n"


ABILITIES = struct.pack("<Q13sQ1s", 13, b"trunk_version", 1, b"1")
PREPARED = f"os.write(3, struct.pack('<QQ', 8, {len(ABILITIES)}) + b'prepared' + {ABILITIES!r})\n"
BAD_PROGRAMS = {
    "exits": ("", "has exited"),
    "exits_in_the_transfer": (PREPARED + "while b'origin' not in os.read(3, 65536): pass", "has exited"),
    "has_no_trunks": ("os.write(3, struct.pack('<QQ', 8, 0) + b'prepared'); signal.pause()", "cannot take over this release's trunks"),
    "sends_nonsense": ("os.write(3, b'x' * 100)", "has exited|did not respond"),
    "hangs": ("signal.pause()", "did not start"),
    "hangs_in_the_transfer": (PREPARED + "signal.pause()", "did not respond"),
}


@pytest.mark.parametrize("name", cases(BAD_PROGRAMS, fast=["exits_in_the_transfer", "hangs_in_the_transfer"], ci=["hangs", "has_no_trunks"]))
def test_the_old_process_continues_if_the_new_one_fails(space: Workspace, site: Site, name: str) -> None:
    path, (code, error) = space.folder / "holdfast-sentinel", BAD_PROGRAMS[name]
    path.symlink_to(PROGRAM)
    proxy = site.proxy = start_proxy(space, site.sentinel, name="linked", program=path)
    client = site.client("MULTI", "INCR n")
    path.unlink()
    assert "No such file" in try_reload(proxy.pid).stderr
    path.write_text(f"#!{sys.executable}\nimport os, signal, struct\nos.set_blocking(3, True)\n{code}\n")
    path.chmod(0o755)
    done = try_reload(proxy.pid)
    assert done.returncode == 1 and re.search(error, done.stderr)
    wait_gone(int(re.search(r"as process (\d+)", proxy.log())[1]))
    assert client("INCR n") == "QUEUED" and proxy.cli("PING") == "PONG\n"
    path.unlink()
    path.symlink_to(PROGRAM)
    reload(proxy.pid)
    assert client("EXEC") == [1, 2]


# --- Signals and supervisors.

def test_sigusr2_reloads_and_the_signals_of_logrotate_do_nothing(site: Site) -> None:
    client = site.client()
    for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
        site.proxy.signal(number)
        assert client("PING") == "PONG"
    site.proxy.wait_log("has taken over")
    assert client("PING") == "PONG" and site.proxy.log().count("Reloading") == 1 and "reload failed" not in site.proxy.log()


@pytest.mark.parametrize("victim", ["anchor", "successor"])
def test_the_first_process_and_the_serving_one_end_together(site: Site, victim: str) -> None:
    reload(site.proxy.pid)
    serving = reload(site.proxy.pid)
    if victim == "anchor":
        site.proxy.kill()
        wait_gone(serving)
    else:
        os.kill(serving, signal.SIGKILL)
        assert site.proxy.wait_exit() == 1
    # The kernel closes a killed process's sockets one by one, so the anchor can exit before the listener has closed.
    poll(lambda: is_refused(site.proxy.port), 10, "the port is closed")


@pytest.mark.skipif(hosts.available() is not None, reason=str(hosts.available()))
def test_a_proxy_that_is_pid_1_keeps_its_container_alive(space: Workspace, site: Site) -> None:
    site.proxy.stop()
    container = space.run("container", ["unshare", "--pid", "--kill-child", *site.proxy.argv])
    try:
        container.wait_log("Ready to accept")
        init = int(pathlib.Path(f"/proc/{container.pid}/task/{container.pid}/children").read_text())
        with site.client() as client:
            for count in (1, 2):
                reload(init)
                assert client("INCR n") == count
        os.kill(init, signal.SIGTERM)
        assert container.wait_exit() == 0
    finally:
        container.kill()


def test_the_pid_file_of_a_daemon_names_the_new_process(space: Workspace, site: Site) -> None:
    site.proxy.stop()
    pid_file = space.subfolder("relative") / "pid"
    space.run("daemon", [*site.proxy.argv, "--daemonize", "yes", "--dir", "relative", "--pidfile", "pid"])
    pid = int(poll(pid_file.read_text, 30, "the daemon has started"))
    try:
        with site.client() as client:
            for count in (1, 2):
                old, pid = pid, reload(pid)
                wait_gone(old)
                assert int(pid_file.read_text()) == pid and client("INCR n") == count
    finally:
        os.kill(pid, signal.SIGTERM)
    wait_gone(pid)
    assert not pid_file.exists()
