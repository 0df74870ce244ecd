"""tls-verify-names on each kind of outgoing connection, with a right and a wrong certificate of the same authority."""

import re
import subprocess

import pytest

from certificates import Certificates
from harness import BIN, Group, Process, Server, Workspace, free_port, patience, poll
from proxies import start_proxy
from replicas import link_is_up

pytestmark = pytest.mark.ours

VERIFY = "tls-verify-names yes\n"
CACHE = 'save ""\nrepl-diskless-sync-delay 0\n'


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    files = Certificates(tmp_path_factory.mktemp("certificates"))
    files.sign("server", names="DNS:wrong.test,IP:192.0.2.1")
    files.sign("name", names="DNS:localhost")
    files.sign("address", names="IP:127.0.0.1")
    return files


@pytest.fixture(autouse=True)
def files(space: Workspace, authority: Certificates) -> Certificates:
    """Servers start with the wrong certificate."""
    space.certificates = authority
    return authority


def present(server: Server, name: str) -> None:
    assert server.cli("CONFIG", "SET", *server.certificates.options(name)).strip() == "OK"


def mismatch(*expected: str) -> str:
    names = " or ".join(f'"{name}"' for name in expected)
    return re.escape(f'expected the name {names}, but it is for "wrong.test" and "192.0.2.1"')


def wait_refusal(dialer: Process, port: int, *expected: str) -> None:
    dialer.wait_log(f":{port} failed: its certificate was rejected: {mismatch(*expected)}")


@pytest.mark.parametrize("host, certificate", [("localhost", "name"), ("127.0.0.1", "address")])
@pytest.mark.quick
def test_replication(space: Workspace, host: str, certificate: str) -> None:
    primary = space.node("primary", CACHE)
    replica = space.node("replica", f"{CACHE}{VERIFY}replicaof {host} {primary.port}\n")
    wait_refusal(replica, primary.port, host)
    assert not link_is_up(replica)
    present(primary, certificate)
    poll(lambda: link_is_up(replica), 30, "the replica is linked")


def test_peer_names_can_be_set_while_the_node_runs(space: Workspace) -> None:
    primary = space.node("primary", CACHE)
    replica = space.node("replica", f"{CACHE}{VERIFY}tls-peer-names a.test b.test\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_refusal(replica, primary.port, "127.0.0.1", "a.test", "b.test")
    assert "not a host name" in replica.cli("CONFIG", "SET", "tls-peer-names", "a.test,wrong.test")
    assert replica.cli("CONFIG", "SET", "tls-peer-names", "a.test wrong.test").strip() == "OK"
    poll(lambda: link_is_up(replica), 30, "the replica is linked")


def test_migrate(space: Workspace) -> None:
    source, target = space.node("source", f"{CACHE}{VERIFY}tls-cluster yes\n"), space.node("target", CACHE)
    source.cli("SET", "key", "value")
    migrate = ("MIGRATE", "localhost", target.port, "key", 0, 20_000)
    assert "IOERR" in source.cli(*migrate)
    wait_refusal(source, target.port, "localhost")
    present(target, "name")
    assert source.cli(*migrate).strip() == "OK" and target.cli("GET", "key").strip() == "value"


def test_cluster_bus(space: Workspace, files: Certificates) -> None:
    conf, bus = f"{CACHE}cluster-enabled yes\ntls-cluster yes\n", free_port()
    first = space.node("first", f"{conf}{VERIFY}cluster-port {free_port()}\n")
    second = space.node("second", f"{conf}cluster-port {bus}\n")
    meet = ("CLUSTER", "MEET", "127.0.0.1", second.port, bus)
    first.cli(*meet)
    wait_refusal(first, bus, "127.0.0.1")
    second_id = second.cli("CLUSTER", "MYID").strip()
    assert second_id not in first.cli("CLUSTER", "NODES")
    present(second, "address")
    poll(lambda: first.cli(*meet) and second_id in first.cli("CLUSTER", "NODES"), 30, "the nodes have met")


def test_site_links(space: Workspace) -> None:
    port = free_port()
    virginia = space.node("virginia", f"{CACHE}site-name virginia\nsite-peer paris 127.0.0.1:{port}\nsite-start-timeout 1\n", wait=False)
    paris = space.node("paris", f"{CACHE}{VERIFY}site-name paris\nsite-peer virginia localhost:{virginia.port}\nsite-start-timeout 1\n",
                       port=port, wait=False)
    wait_refusal(paris, virginia.port, "localhost")
    present(virginia, "name")
    poll(lambda: virginia.cli("SET", "key", "value") and paris.cli("GET", "key").strip() == "value", 30, "the write arrives")


def test_a_sentinel_expects_the_name_that_it_has_resolved(space: Workspace) -> None:
    node = space.node("node", CACHE)
    sentinel = space.sentinel("sentinel", f"{VERIFY}sentinel resolve-hostnames yes\nsentinel monitor g localhost {node.port} 2\n")
    sentinel.wait_log(r'expected the name "[^"]*" or "localhost", but it is for "wrong.test"')
    assert "name=sentinel-" not in node.cli("CLIENT", "LIST")
    present(node, "name")
    poll(lambda: "name=sentinel-" in node.cli("CLIENT", "LIST"), 30, "the sentinel is connected")


def test_sentinel_to_sentinel(space: Workspace, files: Certificates) -> None:
    node = space.node("node", CACHE + files.conf("address"))
    conf = f"sentinel monitor g 127.0.0.1 {node.port} 2\n"
    wrong, right = space.sentinel("wrong", conf), space.sentinel("right", conf + files.conf("address"))
    sentinel = space.sentinel("sentinel", VERIFY + conf)
    wait_refusal(sentinel, wrong.port, "127.0.0.1")
    client_name = f"name=sentinel-{sentinel.cli('SENTINEL', 'MYID')[:8]}"
    poll(lambda: client_name in right.cli("CLIENT", "LIST"), 30, "the sentinel is connected to the right one")
    assert client_name not in wrong.cli("CLIENT", "LIST")


def test_proxy_to_sentinel(space: Workspace) -> None:
    group = Group(space, replicas=0, sentinels=1)
    proxy = start_proxy(space, group, VERIFY, wait=False)
    wait_refusal(proxy, group.sentinels[0].port, "127.0.0.1")
    assert "The primary of" not in proxy.log()


def test_proxy_to_node(space: Workspace, files: Certificates) -> None:
    group = Group(space, replicas=0, sentinels=1, extra=files.conf("address"))
    proxy = start_proxy(space, group, VERIFY, wait=False)
    wait_refusal(proxy, group.primary.port, "127.0.0.1")
    assert group.primary.info("clients")["proxy_watchers"] == 0
    present(group.primary, "address")
    proxy.wait_ready()


def run(*argv: object) -> tuple[int, str]:
    done = subprocess.run([str(word) for word in argv], capture_output=True, text=True, timeout=patience(60), check=False)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


@pytest.mark.parametrize("certificate", ["server", "address"])
def test_the_commands(space: Workspace, files: Certificates, certificate: str) -> None:
    group = Group(space, replicas=0, sentinels=1, extra=files.conf(certificate))
    address, (authority, own, key) = f"127.0.0.1:{group.sentinels[0].port}", files.client_files()
    config = space.folder / "proxy.conf"
    config.write_text(f"proxy-group {group.name}\nproxy-sentinel 127.0.0.1 {group.sentinels[0].port}\n{files.conf()}{VERIFY}")
    status = [BIN / "holdfast", "status", "--host", address, "--tls-cert", own, "--tls-key", key, "--tls-ca", authority]
    assert group.name in run(*status)[1]
    for argv in ([*status, "--tls-verify-names"], [BIN / "holdfast", "status", "--config", config],
                 [BIN / "holdfast-sentinel", "--status", address, *files.cli(), "--verify-names"]):
        text = run(*argv)[1]
        assert re.search(mismatch("127.0.0.1") if certificate == "server" else str(group.primary.port), text), text


def test_a_joined_group_needs_only_the_names_of_its_members(space: Workspace, files: Certificates) -> None:
    ports = [(free_port(), free_port()) for _ in range(3)]
    members = " ".join(f"localhost:{node}:{sentinel}" for node, sentinel in ports)
    conf = f"{files.conf('name')}{VERIFY}bind 127.0.0.1\ngroup-name g\ngroup-members {members}\ngroup-size 3\n"
    nodes = [space.node(f"node{i}", CACHE + conf, port=port, wait=False) for i, (port, _) in enumerate(ports)]
    sentinels = [space.sentinel(f"sentinel{i}", conf, port=port) for i, (_, port) in enumerate(ports)]
    poll(lambda: any(node.info("replication").get("connected_slaves") == 2 for node in nodes), 60, "the group has formed")
    port = free_port()
    config = space.folder / "proxy.conf"
    config.write_text(f"port {port}\nproxy-group g\nproxy-sentinel localhost {sentinels[0].port}\n{files.conf('name')}{VERIFY}")
    proxy = space.run("proxy", [BIN / "holdfast-sentinel", config, "--proxy"])
    poll(lambda: run("redis-cli", "-p", port, "SET", "key", "value") == (0, "OK"), 30, "the proxy serves")
    assert not any("expected the name" in process.log() for process in (*nodes, *sentinels, proxy))
