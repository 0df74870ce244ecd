"""Site links find their peer and log in, and a peer that is wrong, slow or broken gets a bounded, logged result."""

import contextlib
import os
import socket
import ssl
import struct
from collections.abc import Callable

import pytest
from certificates import Certificates
from deployments import Refused
from differential import Bare
from harness import BIN, REDIS, Server, Workspace, free_port, patience, poll
from proxies import PlainClient, ThreadedServer
from sites import CACHE, Relay, Sites, call, pipeline

pytestmark = pytest.mark.ours
GREETING, PACKET = 0, 3  # kinds of messages


class ScriptedPeer(ThreadedServer):
    """Sends the same bytes on every connection, and then waits for the other side to close it."""

    def __init__(self, reply: bytes) -> None:
        self.reply, self.calls = reply, 0
        super().__init__()

    def serve(self, connection: socket.socket) -> None:
        self.calls += 1
        connection.sendall(self.reply)
        while connection.recv(4096):
            pass


class TamperingRelay(Relay):
    """Passes the next packet through `tamper`, if that is set."""

    tamper: Callable[[bytes], bytes] | None = None

    def _forward(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError), source.makefile("rb") as file:
            if source.getsockname()[1] == self.port:
                return super()._forward(source, target)
            target.sendall(line := file.readline())
            while line == b"+OK\r\n" and len(head := file.read(9)) == 9:
                message = head + file.read(int.from_bytes(head[:8], "little") - 9)
                if head[8] == PACKET and self.tamper:
                    message, self.tamper = self.tamper(message), None
                target.sendall(message)
        self._shut_down({source, target})


def dialing(space: Workspace, port: int, conf: str = "") -> Server:
    return space.node("paris", f"{CACHE}site-name paris\nsite-peer virginia 127.0.0.1:{port}\nsite-start-timeout 0\n{conf}")


def start_pair(space: Workspace, conf: str, password: str | None = None) -> list[Server]:
    """Starts two nodes that share one list of peers, without relays."""
    ports = {"paris": free_port(), "virginia": free_port()}
    conf += "".join(f"site-peer {name} localhost:{port}\n" for name, port in ports.items())
    return [space.node(name, f"{CACHE}site-name {name}\n{conf}", port=port, password=password) for name, port in ports.items()]


def assert_replicates(*nodes: Server) -> None:
    poll(lambda: all(node.info("sites")["site_links_up"] == 1 for node in nodes), 30, "the sites are linked")
    for writer, reader in nodes, nodes[::-1]:
        value = os.urandom(1_500_000).hex()
        with writer.client() as writing, reader.client() as reading:
            writing.set("key", value)
            poll(lambda: reading.get("key") == value, 20, "the write arrives")


def callers(node: Server) -> list[dict]:
    with node.client() as client:
        return [row for row in client.client_list() if "s" in row["flags"]]


def test_a_site_user_needs_only_the_site_command_and_its_password_can_change(space: Workspace) -> None:
    secret = space.folder / "password"
    secret.write_text("wrong-secret\n")
    nodes = start_pair(space, f"requirepass own\nuser link on >right-secret +site\nsite-user link\nsite-password-file {secret}\n", "own")
    for node in nodes:
        node.wait_log("WRONGPASS.*Check site-user and site-password")
    assert "WRONGPASS" in nodes[0].cli("INFO", "sites")
    secret.write_text("wrong-secret\nright-secret\n")
    assert_replicates(*nodes)
    assert [row["user"] for row in callers(nodes[0])] == ["link"]
    assert not any("-secret" in node.log() for node in nodes)


def test_a_failed_login_names_the_remedy(space: Workspace) -> None:
    peer = space.node("virginia", CACHE + "requirepass own\nuser app on >app ~* +@all -@dangerous\n", password="own")
    node = dialing(space, peer.port)
    node.wait_log("NOAUTH.*Check site-user and site-password")
    call(node, "CONFIG", "SET", "site-user", "app", "site-password", "app")
    node.wait_log(r"NOPERM.*needs \+site")
    call(node, "CONFIG", "SET", "site-user", "", "site-password", "own")
    node.wait_log("has no site-name")


def test_sites_link_over_tls_with_io_threads(space: Workspace) -> None:
    space.certificates = Certificates(space.folder)
    assert_replicates(*start_pair(space, "io-threads 2\n"))


@pytest.mark.parametrize("encrypts", [False, True], ids=["plain", "other_authority"])
def test_a_tls_mismatch_is_logged(space: Workspace, encrypts: bool) -> None:
    space.certificates = Certificates(space.folder)
    peer = space.node("virginia", CACHE)
    space.certificates = Certificates(space.subfolder("other"), "other") if encrypts else None
    dialing(space, peer.port).wait_log("Site link to virginia: .*" + ("certificate" if encrypts else "(?i:tls)"))


def test_a_server_without_sites_is_recognized(space: Workspace) -> None:
    node = dialing(space, space.node("virginia", CACHE, kind=REDIS).port)
    node.wait_log("does not support sites")
    assert call(node, "SET", "key", 1) == "OK"


@pytest.mark.parametrize("reply, reason", [
    pytest.param(b"HTTP/1.1 400 Bad Request\r\n\r\n", "does not speak the site protocol", id="http", marks=pytest.mark.long),
    pytest.param(b"+OK\r\n" + struct.pack("<QB", 1 << 29, PACKET), "the limit is 1024", id="large_message"),
    pytest.param(b"+OK\r\n" + struct.pack("<QBB", 10, GREETING, 255), "malformed message", id="bad_greeting", marks=pytest.mark.long),
    pytest.param(b"", "did not reply in time", id="silence", marks=pytest.mark.long)])
def test_a_server_that_sends_nonsense_is_logged_once(space: Workspace, reply: bytes, reason: str) -> None:
    with contextlib.closing(ScriptedPeer(reply)) as peer:
        node = dialing(space, peer.port)
        poll(lambda: peer.calls > 4, 30, "the node dials again")
        assert node.log().count(reason) == 1


def test_a_malformed_packet_closes_the_site_link_and_loses_nothing(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        paris.relays["virginia"].pop().close()
        paris.relays["virginia"].append(relay := TamperingRelay(virginia.ports[0]))
        sites.start()
        with sites.load() as load:
            relay.tamper = lambda packet: packet[:9] + b"\xff" * (len(packet) - 9)
            paris.primary.wait_log("malformed message")
            sites.wait_linked()
            relay.tamper = lambda packet: struct.pack("<QB", 1 << 60, PACKET)
            paris.primary.wait_log("but the limit is 1073741824")
        sites.wait_settled()
        load.assert_counted(paris)


def test_a_malformed_greeting_is_refused_and_no_later_request_runs(space: Workspace) -> None:
    with contextlib.closing(ScriptedPeer(b"")) as peer:
        node = dialing(space, peer.port, "io-threads 2\n")
        with socket.create_connection(node.address, 30) as connection, connection.makefile("rb") as file:
            connection.sendall(b"SITE HELLO nonsense\r\nSET key 1\r\n")
            assert file.read().endswith(b"the greeting is malformed")
        assert call(node, "EXISTS", "key") == 0
        with pytest.raises(Refused, match="too long"):
            call(node, "SITE", "HELLO", "x" * 2000)


def test_the_primary_is_found_among_other_addresses_and_a_removed_one_is_left(space: Workspace) -> None:
    with Sites(space, paris="node", virginia="pair") as sites, contextlib.closing(ScriptedPeer(b"-ERR no\r\n")) as other:
        paris, virginia = sites.start()
        primary, replica = (f"127.0.0.1:{port}" for port in virginia.ports)
        paris("CONFIG", "SET", "site-peer", f"virginia 127.0.0.1:{other.port} {replica}")
        paris.primary.wait_log(f"ERR no; {replica}: ERR this node is a replica")
        paris("CONFIG", "SET", "site-peer", f"virginia 127.0.0.1:{other.port} {replica} {primary}")
        assert_replicates(paris.primary, virginia.primary)


def test_silent_addresses_do_not_use_up_the_start_wait(space: Workspace) -> None:
    with Sites(space, "site-start-timeout 25000\n", paris="classic", virginia="node") as sites, contextlib.ExitStack() as stack:
        paris, virginia = sites.start()
        paris("SET", "key", 1)
        virginia.kill(lose_files=True)
        silent = [stack.enter_context(contextlib.closing(ScriptedPeer(b""))) for _ in range(15)]
        virginia.relays["paris"][:0] = [Relay(peer.port) for peer in silent]
        virginia.start()
        assert poll(lambda: virginia("INCR", "key"), 30, "the site accepts a write") == 2


def test_two_slow_addresses_of_one_primary_cause_one_call(space: Workspace) -> None:
    with Sites(space) as sites, contextlib.closing(ScriptedPeer(b"")) as last:
        paris, virginia = sites
        slow = [*virginia.relays["paris"], Relay(paris.ports[0])]
        virginia.relays["paris"] = [*slow, Relay(last.port)]
        for relay in slow:
            relay.flowing.clear()
        paris.start()
        virginia.start()
        poll(lambda: last.calls, 20, "all addresses have been dialed")
        for relay in slow:
            relay.flowing.set()
        assert_replicates(paris.primary, virginia.primary)
        poll(lambda: paris("CLIENT", "LIST").count("cmd=site|hello") == 1, 20, "the other attempt is closed")


def test_an_abandoned_attempt_completes_its_tls_handshake(space: Workspace) -> None:
    space.certificates = Certificates(space.folder)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*space.certificates.client_files("server")[1:])
    context.num_tickets = 0
    port = free_port()
    with socket.create_server(("127.0.0.1", port)) as listener, contextlib.ExitStack() as stack:
        listener.settimeout(patience(30))
        node = space.node("paris", f"{CACHE}site-name paris\nsite-peer virginia 127.0.0.1:{port} localhost:{port}\n")

        def accept_client_hello() -> socket.socket:
            connection = stack.enter_context(listener.accept()[0])
            connection.recv(1, socket.MSG_PEEK)
            return connection

        waiting: list[socket.socket] = []

        # On a busy machine, a dial can time out first. The node then dials again.
        def slower_attempt_ends_cleanly() -> bool:
            slow = waiting.pop() if waiting else accept_client_hello()
            with PlainClient(connected=context.wrap_socket(accept_client_hello(), server_side=True)) as chosen:
                assert chosen.read() == ["SITE", "HELLO", ""]
                chosen.socket.sendall(b"+OK\r\n")
                assert "paris" in chosen.read()[2]
            waiting.append(accept_client_hello())  # The next dial shows that the node is done with this one.
            with context.wrap_socket(slow, server_side=True) as abandoned:
                return abandoned.recv(1) == b""

        poll(slower_attempt_ends_cleanly, 30, "the abandoned attempt closes after its handshake, without a request")
        assert node.stop() == 0  # The next dial's handshake is still pending.


def test_writes_from_a_clock_that_is_ahead_wait(space: Workspace) -> None:
    offset = space.folder / "offset"
    offset.write_bytes(bytes(8))
    with Sites(space) as sites, offset.open("r+b", buffering=0) as file:
        paris, virginia = sites
        paris.start()
        virginia.start(env={"LD_PRELOAD": str(BIN / "libfaulty_clock.so"), "FAULTY_CLOCK": str(offset)})
        sites.wait_linked()
        file.write(struct.pack("q", 3600))
        paris.primary.wait_log("clock is ahead by more than site-max-clock-skew")
        virginia("SET", "key", "future")
        assert virginia("SITE", "WAIT", 300) == 0
        assert paris("GET", "key") is None and paris.peer(virginia)["clock_difference_ms"] > 3_000_000
        paris("CONFIG", "SET", "site-max-clock-skew", 4_000_000)
        poll(lambda: paris("GET", "key") == "future", 20, "the write is merged")


@pytest.mark.parametrize("threads", [pytest.param(1, marks=pytest.mark.long), 2])
def test_a_slow_peer_takes_bounded_memory_and_is_exempt_from_client_limits(space: Workspace, threads: int) -> None:
    conf = f"io-threads {threads}\ntimeout 1\nclient-output-buffer-limit normal 64kb 0 0\nmaxmemory-clients 512kb\n"
    with Sites(space, CACHE + conf) as sites:
        paris, virginia = sites.start()
        relay = virginia.relays["paris"][0]
        relay.flowing.clear()
        paris("EVAL", "for i = 1, 400 do redis.call('SET', i, string.rep('x', 100000)) end", 0)
        caller = poll(lambda: [row for row in callers(paris.primary) if int(row["idle"]) >= 3], 20, "the caller outlasts `timeout`")[0]
        assert 500_000 < int(caller["omem"]) < 5_000_000
        relay.flowing.set()
        poll(lambda: virginia("DBSIZE") == 400, 30, "the peer catches up")
        stats = paris.primary.info("stats")
        assert (stats["evicted_clients"], stats["client_output_buffer_limit_disconnections"]) == (0, 0)


@pytest.mark.long
def test_a_stopped_peer_is_disconnected_and_catches_up_later(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        with sites.load(paris) as load:
            virginia.primary.pause()
            paris.primary.wait_log("the peer has stopped sending", 40)
            virginia.primary.resume()
        sites.wait_settled()
        load.assert_counted(virginia)


def test_a_long_script_neither_sees_remote_writes_nor_exports_half_of_its_own(space: Workspace) -> None:
    script = """local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
                local before, ends = redis.call('GET', 'load:counter'), now() + 0.5
                redis.call('SET', 'first', 1)
                while now() < ends do end
                redis.call('SET', 'second', 1)
                return before == redis.call('GET', 'load:counter')"""
    with Sites(space, "busy-reply-threshold 10\n") as sites:
        paris, virginia = sites.start()
        with sites.load(virginia) as load, contextlib.closing(Bare(paris.primary.port)) as client:
            client.send("EVAL", script, 0)
            assert poll(lambda: virginia("EXISTS", "first", "second"), 20, "the script's writes arrive") == 2
            assert client.read() == (":", b"1")
        assert virginia("SITE", "WAIT", 0) == 1
        load.assert_counted(paris)
        with pytest.raises(Refused, match="not allowed inside a transaction"):
            pipeline(paris.primary, [("MULTI",), ("SITE", "FORGET", "virginia")])
