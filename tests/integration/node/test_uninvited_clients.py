"""Who should not be at the port: HTTP requests, and clients that never log in."""

import socket
import time

import pytest

import harness
from harness import SLOW, poll, sanitized


@pytest.fixture(params=["node", "sentinel"])
def server(request):
    with harness.Workspace() as space:
        yield getattr(space, request.param)(request.param, "requirepass word\n", password="word")


def test_an_http_request_ends_its_connection_and_nothing_of_it_is_executed(server):
    body = b"AUTH word\r\nCLIENT KILL TYPE normal SKIPME yes\r\nPING\r\n"
    request = b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n" % len(body) + body
    with server.client(single_connection_client=True) as witness:
        login = b"*2\r\n$4\r\nAUTH\r\n$4\r\nword\r\n"
        kill = b"*6\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in b"CLIENT KILL TYPE normal SKIPME yes".split())
        for before in (b"", b"AUTH word\r\n", login, login + kill, login + kill * 100):
            with socket.create_connection(server.address, timeout=5 * SLOW) as page:
                page.sendall(before + request)
                assert page.recv(100) == b"", before
        with socket.create_connection(server.address, timeout=5 * SLOW) as page:  # one that has logged in before
            page.sendall(login)
            assert page.recv(100) == b"+OK\r\n"
            page.sendall(kill * 100 + request)
            assert page.recv(100) == b""
        with socket.create_connection(server.address, timeout=5 * SLOW) as page:
            page.sendall(b"*1\r\n$4\r\nPOST\r\n*1\r\n$4\r\nPING\r\n")
            assert page.recv(100) == b""
        assert witness.ping()
    assert server.log().count("SECURITY ATTACK") == 1


def resident(server):
    with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) / 1024


def test_a_client_that_neither_logs_in_nor_reads_is_ended(server):
    before = resident(server)
    with socket.create_connection(server.address) as stranger:
        stranger.setblocking(False)

        def ended():
            try:
                stranger.send(b"PING\r\n" * 20_000)
            except BlockingIOError:
                time.sleep(0.001)
            except ConnectionError:
                return True
            return False

        poll(ended, 20, "it is ended", interval=0)
    assert sanitized() or resident(server) - before < 20
    server.wait_log("overcoming of output buffer limits")
