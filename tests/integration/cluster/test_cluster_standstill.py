"""A primary whose machine stands still is replaced meanwhile. What its clients had sent before it goes on must not be acknowledged."""

import socket

import pytest

from cluster import Cluster, info
from harness import poll

pytestmark = pytest.mark.ours


def test_a_write_that_waited_is_refused(space):
    cluster = Cluster(space, timeout=1000).create()
    primary = cluster.primaries()[0]
    successor = cluster.replicas_of(primary)[0]
    with socket.create_connection(("127.0.0.1", primary.port)) as client:
        key = next(k for k in map(str, range(1000)) if answer(client, k).startswith(b"+OK"))
        primary.pause()
        client.sendall(request(key))
        poll(lambda: info(successor)["role"] == "master", 20, "its replica has taken over")
        primary.resume()
        assert client.recv(200).startswith((b"-MOVED", b"-CLUSTERDOWN"))


def request(key):
    return f"*3\r\n$3\r\nSET\r\n${len(key)}\r\n{key}\r\n$1\r\nv\r\n".encode()


def answer(client, key):
    client.sendall(request(key))
    return client.recv(200)
