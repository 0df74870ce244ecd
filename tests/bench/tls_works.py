"""TLS: requests, idle clients, and clients beside others that keep reconnecting. Certificates with RSA keys of 2048 bits."""

import contextlib
import pathlib
import socket
import ssl
import subprocess
import tempfile
import threading
import time

from clients import load
from servers import free_port

GET = "GET over TLS"
GET_PIPELINED = "GET over TLS, pipeline 32"
IDLE = "idle connections over TLS"
HANDSHAKES = "GET over TLS beside 500 handshakes a second"


def tls(bench):
    def listen_and_fill(server):
        server.tls_port = free_port()
        server.call("CONFIG", "SET", "tls-port", server.tls_port)
        bench.fill(server)

    with tempfile.TemporaryDirectory(prefix="bench-tls-") as folder:
        make_certificates(pathlib.Path(folder))
        files = {"tls_cert_file": f"{folder}/server.crt", "tls_key_file": f"{folder}/server.key",
                 "tls_ca_cert_file": f"{folder}/ca.crt"}  # fmt: skip
        with bench.paused_servers(listen_and_fill, maxclients=5000, **files) as servers:
            bench.take_turns(GET, servers, lambda server, piece: requests(bench, server, folder, piece))
            bench.take_turns(IDLE, servers, lambda server, _: idle(bench, server, folder), pieces=1)


def make_certificates(folder):
    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)

    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.crt")
    for name in ("server", "client"):
        openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.csr")
        openssl("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-out", f"{name}.crt")


def requests(bench, server, folder, piece):
    timing = {"seconds": bench.size(1, 0.7, 0.5), "warmup": bench.size(0.2, 0.2, 0.05)}
    options = {"connections": 50, "keys": bench.keys(), "seed": bench.round + 1, "port": server.tls_port, "tls": folder, **timing}
    for work, more in ((GET, {}), (GET_PIPELINED, {"pipeline": 32})):
        bench.record_load(work, server, piece, load(server, "GET key:{key}", **options, **more))
    with reconnecting(server, folder):
        bench.record_load(HANDSHAKES, server, piece, load(server, "GET key:{key}", **options, rate=10_000))


def client_context(folder):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(f"{folder}/ca.crt")
    context.load_cert_chain(f"{folder}/client.crt", f"{folder}/client.key")
    return context


def connect(context, port):
    connection = socket.create_connection(("127.0.0.1", port), 30)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\0\0\0\0\0\0\0")  # reset on close: no TIME_WAIT
    return context.wrap_socket(connection)


@contextlib.contextmanager
def reconnecting(server, folder, per_second=500):
    """Clients that connect and leave, so many a second."""
    context, stop = client_context(folder), threading.Event()

    def run():
        due = time.monotonic()
        while not stop.is_set():
            with contextlib.suppress(OSError):
                connect(context, server.tls_port).close()
            due += 1 / per_second
            time.sleep(max(0, due - time.monotonic()))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def idle(bench, server, folder):
    count = bench.size(2_000, 1_000, 20)
    context = client_context(folder)
    before = server.resident()
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            connection = stack.enter_context(connect(context, server.tls_port))
            connection.sendall(b"PING\r\n")
            connection.recv(100)
        bench.record(f"{count:,} {IDLE}", server.make, 0, bytes_each=(bench.settled(server) - before) / count)
