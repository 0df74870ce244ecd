"""http-password-file protects the HTTP port of nodes, sentinels and proxies."""

import base64
import datetime
import http.client
import json
import pathlib
import re
import subprocess
from collections.abc import Iterator
from types import SimpleNamespace

import pytest
from browser import browser
from certificates import Certificates
from harness import ROOT, Group, Server, Workspace, free_port, patience, poll
from prometheus_server import Prometheus, rules_in_a_hurry
from proxies import start_proxy

pytestmark = pytest.mark.ours

OLD, NEW = "the-old-password", "the new: pässword"
EVERYWHERE = ("/", "/live", "/metrics", "/page.css", "/page.js", "/page.svg", "/unknown")
PROTECTED = {
    "node": EVERYWHERE,
    "sentinel": (*EVERYWHERE, "/?group=shop", "/api/v1/topology", "/api/v1/masters/shop", "/api/v1/history", "/api/v1/events",
                 "/api/v1/status", "/api/v1/status/shop"),
    "proxy": EVERYWHERE,
}
HEALTH_CHECKS = {
    "node": ("/livez", "/readyz", "/startupz", "/joinedz", "/health", "/primary", "/replica", "/read-only"),
    "sentinel": ("/livez", "/readyz", "/joinedz", "/primary/shop", "/quorum/shop"),
    "proxy": ("/livez", "/readyz"),
}


def basic(password: str, user: str = "") -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def get(server: Server, path: str, authorization: str = "") -> SimpleNamespace:
    connection = http.client.HTTPConnection("127.0.0.1", server.http_port, timeout=patience(10))
    try:
        connection.request("GET", path, headers={"Authorization": authorization.encode()} if authorization else {})
        reply = connection.getresponse()
        endless = (path, reply.status) == ("/live", 200)
        return SimpleNamespace(status=reply.status, headers=reply.headers, body="" if endless else reply.read().decode())
    finally:
        connection.close()


class Protected:
    """A node, a sentinel and a proxy that share a password file."""

    def __init__(self, space: Workspace) -> None:
        self.file = space.folder / "http-password"
        self.file.write_text(OLD + "\n")
        line = f"http-password-file {self.file}\n"
        group = Group(space, replicas=0, sentinels=1, name="shop", http=True, node_conf=f'save ""\n{line}', extra=line)
        self.servers = {"node": group.primary, "sentinel": group.sentinels[0], "proxy": start_proxy(space, group, line)}
        self.wait_accepts(OLD)

    def wait_accepts(self, *passwords: str) -> None:
        """Waits until every program accepts these passwords, and not the other one."""
        expected = [200 if password in passwords else 401 for password in (OLD, NEW)]
        for name, server in self.servers.items():
            poll(lambda server=server: [get(server, "/metrics", basic(password)).status for password in (OLD, NEW)] == expected,
                 20, f"the {name} accepts only {passwords}", 0.1)


@pytest.fixture(scope="module")
def shared() -> Iterator[Protected]:
    with Workspace() as space:
        yield Protected(space)


@pytest.mark.quick
@pytest.mark.parametrize("program", PROTECTED)
def test_everything_but_the_health_checks_needs_the_password(shared: Protected, program: str) -> None:
    server = shared.servers[program]
    for path in PROTECTED[program]:
        for wrong in ("", basic("wrong"), basic(""), basic("", user=OLD), "Bearer wrong"):
            refusal = get(server, path, wrong)
            assert (refusal.status, refusal.headers["WWW-Authenticate"].split()[0]) == (401, "Basic"), (path, wrong)
        for right in (basic(OLD), basic(OLD, user="anyone"), f"Bearer {OLD}"):
            reply = get(server, path, right)
            assert reply.status == (404 if path == "/unknown" else 200) and OLD not in reply.body, (path, right)
    for path in HEALTH_CHECKS[program]:
        def agrees(path: str = path) -> bool:
            anonymous, detailed = get(server, path), get(server, path, basic(OLD))
            verdict = {"status": json.loads(detailed.body)["status"]}
            return anonymous.status == detailed.status and json.loads(anonymous.body) == verdict

        poll(agrees, 10, f"{path} gives its verdict, and nothing else, without the password")


def test_a_browser_that_has_logged_in_keeps_its_page_live(shared: Protected) -> None:
    node = shared.servers["node"]
    with browser() as page:
        page.get(f"http://anyone:{OLD}@127.0.0.1:{node.http_port}/")  # This stores the login, as the prompt does.
        page.get(f"http://127.0.0.1:{node.http_port}/")

        def shows_limit() -> bool:
            return "777 M" in page.execute_script("return document.querySelector('main').innerText")

        assert not shows_limit()
        node.cli("CONFIG", "SET", "maxmemory", "777mb")
        poll(shows_limit, 20, "the page shows the new limit")
        node.cli("CONFIG", "SET", "maxmemory", "0")  # Other tests share this node.
        poll(lambda: not shows_limit(), 20, "the page shows that the limit is gone")
        assert not [entry for entry in page.get_log("browser") if entry["level"] == "SEVERE"]


def test_the_sample_for_prometheus_scrapes_a_group_and_its_proxy(space: Workspace) -> None:
    (space.folder / "http-password").write_text(OLD + "\n")
    line = f"http-password-file {space.folder}/http-password\n"
    group = Group(space, http=True, node_conf=f'save ""\nrepl-diskless-sync-delay 0\n{line}', extra=line)
    files, now = Certificates(space.subfolder("tls")), datetime.datetime.now(datetime.UTC)
    files.sign_for("server", now - datetime.timedelta(days=89), now + datetime.timedelta(days=1))
    proxy = start_proxy(space, group, f"{line}tls-port {free_port()}\n{files.conf()}tls-replication no\n")

    servers = {"9379": iter(group.nodes), "9369": iter(group.sentinels), "9359": iter([proxy])}
    sample = (ROOT / "deploy/prometheus/prometheus.yml").read_text().replace(": 5s", ": 1s")
    sample, count = re.subn(r'"[^"]+:(\d+)"', lambda target: f'"127.0.0.1:{next(servers[target[1]]).http_port}"', sample)
    assert count == 7 and "10.0.0." not in sample
    password = space.folder / "holdfast-http-password"
    password.write_text("wrong\n")
    prometheus = Prometheus(space, [], rules_in_a_hurry(), sample)
    poll(lambda: len(prometheus.query("up == 0")) == 7, 40, "every scrape with a wrong password fails", 0.2)
    assert not prometheus.query("holdfast_build_info")

    password.write_text(OLD + "\n")
    poll(lambda: len(prometheus.query("up == 1 and on (instance) holdfast_build_info")) == 7, 40, "all are scraped", 0.2)

    def fires_for_the_proxy(alert: str) -> bool:
        return set(prometheus.query(f'ALERTS{{alertname="{alert}", alertstate="firing"}}')) == {f"127.0.0.1:{proxy.http_port}"}

    poll(lambda: fires_for_the_proxy("HoldfastCertificateExpires") and "HoldfastProcessDown" not in prometheus.firing(), 40,
         "the proxy's certificate is reported", 0.2)
    proxy.kill()
    poll(lambda: fires_for_the_proxy("HoldfastProcessDown"), 40, "the proxy is reported down", 0.2)


def test_the_password_changes_without_a_restart(space: Workspace) -> None:
    protected = Protected(space)
    node, proxy = protected.servers["node"], protected.servers["proxy"]
    protected.file.write_text(f"\ufeff{OLD} \r\n\r\n{NEW}\r\n")
    protected.wait_accepts(OLD, NEW)
    protected.file.write_text(NEW)
    protected.wait_accepts(NEW)

    # The proxy's successor inherits the port, and the node opens it again.
    reload = [proxy.argv[0], "--proxy", "--reload", str(proxy.pid)]
    subprocess.run(reload, check=True, timeout=patience(30), capture_output=True)
    assert node.cli("CONFIG", "SET", "http-bind", "127.0.0.1 -::1") == "OK\n"
    protected.wait_accepts(NEW)

    protected.file.unlink()
    for server in protected.servers.values():
        server.wait_log("Cannot use http-password-file")
    protected.wait_accepts(NEW)
    assert "immutable" in node.cli("CONFIG", "SET", "http-password-file", "")
    for text in (node.cli("CONFIG", "GET", "*"), *(server.log() for server in protected.servers.values())):
        assert OLD not in text and NEW not in text


@pytest.mark.parametrize("program", PROTECTED)
@pytest.mark.parametrize(("content", "cause"), [(None, "No such file"), (" \n", "is empty"), (f"{OLD}\nb\nc\n", "has 3 lines")])
def test_an_unusable_file_locks_only_http_until_it_is_fixed(space: Workspace, program: str, content: str | None, cause: str) -> None:
    file, conf, port, http_port = space.folder / "http-password", space.folder / "test.conf", free_port(), free_port()
    if content is not None:
        file.write_text(content)
    (space.folder / "password").write_text("for-the-data\n")
    own = "proxy-group shop\nproxy-sentinel 127.0.0.1 1\n" if program == "proxy" else f"requirepass-file {space.folder}/password\n"
    conf.write_text(f"port {port}\nbind 127.0.0.1\nhttp-port {http_port}\nhttp-password-file {file}\n{own}")
    command: list[str | pathlib.Path] = [space.binary("node" if program == "node" else "sentinel"), conf]
    command += ["--proxy"] if program == "proxy" else []
    checked = subprocess.run([*command, "--check-config"], cwd=space.folder, capture_output=True, text=True, timeout=patience(30),
                             check=False)
    assert checked.returncode != 0

    server = Server(program, command, space.folder, port)
    server.http_port = http_port
    space.processes.append(server)
    poll(lambda: get(server, "/livez").status == 200, 30, "the health checks are served")
    for said in (checked.stdout + checked.stderr, server.log()):
        assert "Cannot use http-password-file" in said and cause in said and OLD not in said, said
    assert {get(server, "/metrics", authorization).status for authorization in ("", basic(""), basic(OLD), "Bearer ")} == {401}
    assert program == "proxy" or "NOAUTH" in server.cli("PING")
    file.write_text(f"{NEW}\n")
    poll(lambda: get(server, "/metrics", basic(NEW)).status == 200, 30, "the password has been read")
