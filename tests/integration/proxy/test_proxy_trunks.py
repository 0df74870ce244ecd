"""A proxy's clients share one connection to a node, and each of them is still a client of its own."""

import contextlib
import pathlib
import socket

import pytest
from certificates import Certificates
from harness import Group, Server, Workspace, free_port, poll
from proxies import PlainClient, ScriptedSentinel, ThreadedServer, encode, proxy_metrics, start_proxy
from proxy_reloads import reload
from proxy_site import NO_FILES, PASSWORD, Site
from trunk_peer import CREDIT, DATA, FIRST_WINDOW, MAX_CHANNELS, OPEN, TrunkPeer, data, head

pytestmark = pytest.mark.ours



@pytest.fixture
def site(space: Workspace, request: pytest.FixtureRequest) -> Site:
    return Site(space, request, replicas=0)


def client_lines(node: Server) -> dict[str, dict[str, str]]:
    with node.client() as client:
        return {line["name"]: line for line in client.client_list() if line["name"]}


def open_sockets(process: Server) -> int:
    return len(list(pathlib.Path(f"/proc/{process.pid}/fd").iterdir()))


# --- Through a proxy.

@pytest.mark.quick
@pytest.mark.parametrize("trunks", [0, 1])
def test_clients_share_one_connection_unless_the_node_refuses(space: Workspace, request: pytest.FixtureRequest, trunks: int) -> None:
    site = Site(space, request, replicas=0, trunks=bool(trunks))
    before = open_sockets(site.primary)
    clients = [site.client(f"SELECT {number % 16}", f"CLIENT SETNAME c{number}") for number in range(60)]
    assert [client("INCR n") for client in clients] == [number // 16 + 1 for number in range(60)]
    assert len({line["addr"] for line in client_lines(site.primary).values()}) == 60
    assert site.primary.info("clients")["proxy_trunks"] == trunks
    assert (open_sockets(site.primary) - before < 10) == (trunks > 0)
    poll(lambda: proxy_metrics(site.proxy)["trunks"] == trunks, 30, "the proxy reports its trunks")


@pytest.mark.quick
def test_a_client_that_waits_or_does_not_read_stops_no_other(site: Site) -> None:
    value = "v" * 8_000_000
    site.direct("SET", "large", value)
    blocked, deaf, transaction, other = site.client(), site.client(), site.client("MULTI", "INCR n"), site.client()
    blocked.send("BLPOP jobs 0", *[["SET", "k", "x" * 100_000]] * 20)
    site.wait_blocked()
    deaf.send(*["GET large"] * 5)
    assert [other("INCR n") for _ in range(100)] == list(range(1, 101))
    assert other("RPUSH jobs a") == 1 and [blocked.read() for _ in range(21)] == [["jobs", "a"], *["OK"] * 20]
    assert transaction("EXEC") == [101] and all(deaf.read() == value for _ in range(5))
    assert site.primary.info("clients")["proxy_trunks"] == 1


@pytest.mark.parametrize("ending", ["kill by id", "kill by address", "quit", "bad request", "tls", "output limit"])
def test_the_end_of_one_client_leaves_the_trunk_alone(site: Site, ending: str) -> None:
    victim, bystander = site.client("CLIENT SETNAME victim"), site.client("MONITOR")  # A monitor would not survive a new link.
    line = client_lines(site.primary)["victim"]
    if ending.startswith("kill"):
        assert site.direct(f"CLIENT KILL ID {line['id']}" if ending == "kill by id" else f"CLIENT KILL ADDR {line['addr']}") == 1
    elif ending == "output limit":
        site.direct("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        site.direct("SETRANGE large 3000000 x")
        victim.send("GET large")
    else:
        victim.socket.sendall({"quit": b"QUIT\r\n", "bad request": b"*1\r\n$x\r\n", "tls": b"\x16\x03\x01\x02\x00\x01\r\n*x\r\n"}[ending])
    with contextlib.suppress(ConnectionResetError):
        victim.file.read()
    site.direct("ECHO still-there")
    while "still-there" not in bystander.read():
        pass
    assert proxy_metrics(site.proxy)["resumes_total"] == 0


def test_a_reload_passes_the_trunk_without_the_node_noticing(site: Site) -> None:
    clients = [site.client(f"CLIENT SETNAME c{number}") for number in range(5)]
    before = {name: line["addr"] for name, line in client_lines(site.primary).items()}
    reload(site.proxy.pid)
    assert [client("INCR n") for client in (*clients, site.client())] == [1, 2, 3, 4, 5, 6]
    assert {name: line["addr"] for name, line in client_lines(site.primary).items()} == before
    assert site.primary.info("clients")["proxy_trunks"] == 1


def test_a_trunk_is_encrypted_like_a_link(space: Workspace, tmp_path: pathlib.Path) -> None:
    space.certificates = Certificates(tmp_path)
    group, port = Group(space, replicas=0, sentinels=1), free_port()
    start_proxy(space, group, f"port {port}\n", wait=False)
    with PlainClient(port) as first, PlainClient(port) as second:
        value = "v" * 3_000_000
        assert first("SET", "k", value) == "OK" and second("GET k") == value
        assert group.primary.info("clients")["proxy_trunks"] == 1


class BrokenNode(ThreadedServer):
    """Accepts a trunk, and answers its first segment with a credit for a channel that does not exist."""

    def serve(self, connection: socket.socket) -> None:
        if connection.recv(1000) != encode("PROXY TRUNK 1"):
            return
        connection.sendall(b"+OK\r\n")
        connection.recv(1000)
        connection.sendall(head(CREDIT, 9999, 1))
        while connection.recv(1000):
            pass


def test_the_proxy_closes_a_malformed_trunk_and_keeps_its_clients(space: Workspace) -> None:
    with contextlib.closing(BrokenNode()) as broken, contextlib.closing(ScriptedSentinel(broken.port)) as sentinel:
        proxy = start_proxy(space, sentinel, "proxy-hold-time 120000\n", wait=False)
        with PlainClient(proxy.port) as client:
            client.send("INCR n")
            proxy.wait_log("Closing the trunk with .* never opened")
            sentinel.switch(space.node("node", NO_FILES).port)
            assert client.read() == 1


# --- At the node.

@pytest.mark.quick
def test_each_channel_logs_in_by_itself(space: Workspace) -> None:
    node = space.node("node", f"{NO_FILES}requirepass {PASSWORD}\nuser reader on >secret ~* +get\n", password=PASSWORD)
    with TrunkPeer(node.port) as trunk:
        admin, reader, stranger = trunk.open(), trunk.open(), trunk.open()
        assert trunk.ask(admin, f"AUTH {PASSWORD}") == trunk.ask(reader, "AUTH reader secret") == trunk.ask(admin, "SET k v") == "+OK"
        assert trunk.ask(reader, "SET k w").startswith("-NOPERM") and trunk.ask(stranger, "GET k").startswith("-NOAUTH")
        trunk.socket.sendall(data(stranger, b"*1\r\n$100000\r\n"))
        trunk.wait_reset(stranger)
        assert b"unauthenticated bulk length" in trunk.received[stranger] and trunk.ask(reader, "GET k") == "$1"


def test_each_channel_and_each_idle_trunk_counts_toward_maxclients(space: Workspace) -> None:
    node = space.node("node", f"{NO_FILES}maxclients 3\n")
    with PlainClient(node.port) as direct:
        poll(lambda: "connected_clients:1\r" in direct("INFO clients"), 30, "the node has no other client")
        with TrunkPeer(node.port) as trunk:
            first, second, third = trunk.open(), trunk.open(), trunk.open()
            trunk.wait_reset(third)
            assert trunk.received[third] == b"-ERR max number of clients reached\r\n"
            assert trunk.ask(first, "PING") == trunk.ask(second, "PING") == "+PONG"
        poll(lambda: "connected_clients:1\r" in direct("INFO clients"), 30, "the channels have ended with their trunk")
        with TrunkPeer(node.port), TrunkPeer(node.port), PlainClient(node.port) as refused:
            assert refused.read() == "ERR max number of clients reached"


def test_only_a_new_connection_can_become_a_trunk(space: Workspace) -> None:
    node = space.node("node", NO_FILES)
    with PlainClient(node.port) as late, PlainClient(node.port) as newer, TrunkPeer(node.port) as trunk:
        assert late("PING") == "PONG" and late("PROXY TRUNK 1").startswith("ERR")
        assert newer("PROXY TRUNK 2").startswith("NOPROTO")
        assert trunk.ask(trunk.open(), "PROXY TRUNK 1") == "-ERR A trunk needs a TCP connection of its own"


VIOLATIONS = {
    "invalid head": b"\xff" * 20,
    "unknown kind": head(7, 1),
    "out of order": head(OPEN, 5),
    "never opened": data(2, b"PING\r\n"),
    "longer than": head(DATA, 1, 1 << 40),
    "exceeds the window": head(DATA, 1, FIRST_WINDOW + 1),
}


@pytest.mark.parametrize("reason", VIOLATIONS)
def test_a_violation_closes_only_its_trunk(space: Workspace, reason: str) -> None:
    node = space.node("node", NO_FILES)
    with TrunkPeer(node.port) as good, TrunkPeer(node.port) as bad:
        channel = good.open()
        assert bad.ask(bad.open(), "INCR n") == ":1"
        bad.socket.sendall(VIOLATIONS[reason])
        bad.wait_closed()
        node.wait_log(f"Closing the trunk with 127.0.0.1:.* {reason}")
        assert good.ask(channel, "INCR n") == ":2"
        poll(lambda: node.info("clients")["connected_clients"] == 2, 30, "the channel has ended with its trunk")


def test_too_many_channels_close_their_trunk_in_bounded_memory(space: Workspace) -> None:
    node = space.node("node", f"{NO_FILES}maxclients 100\n")
    with PlainClient(node.port) as direct, TrunkPeer(node.port) as trunk:
        assert direct("PING") == "PONG"
        with pytest.raises(ConnectionError):
            for first in range(1, 200 * MAX_CHANNELS, 10_000):
                trunk.socket.sendall(b"".join(head(OPEN, channel) for channel in range(first, first + 10_000)))
        node.wait_log("Closing the trunk with .* (channels|without reading)")
        poll(lambda: "connected_clients:1\r" in direct("INFO clients"), 30, "the channels have ended with their trunk")
    assert node.info("memory")["used_memory_peak"] < 64 << 20
