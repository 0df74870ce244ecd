"""A primary whose process is killed has given every answered write to its replicas, and they execute all that has reached them."""

import pathlib
import socket

import pytest
from certificates import Certificates
from harness import poll

pytestmark = pytest.mark.ours

PRIMARY = 'save ""\nrepl-diskless-sync no\n'


class Listener:
    """A replica that only looks at what has arrived."""

    def __init__(self, primary):
        self._socket = socket.create_connection(("127.0.0.1", primary.port))
        self._socket.sendall(b"SYNC\r\n")
        self._socket.setblocking(False)
        poll(lambda: primary.info("replication").get("slave0", {}).get("state") == "online", 20, "the replica is online")

    def arrived(self):
        parts = []
        try:
            while part := self._socket.recv(1 << 20):
                parts.append(part)
        except BlockingIOError:
            pass
        return b"".join(parts)

    def close(self):
        self._socket.close()


@pytest.mark.parametrize("conf", ["", "io-threads 2\n", "appendonly yes\n"], ids=["plain", "threads", "log"])
def test_a_write_is_with_the_replica_before_it_is_answered(space, conf):
    primary = space.node("primary", PRIMARY + conf)
    replica = Listener(primary)
    writers = [socket.create_connection(("127.0.0.1", primary.port), 20) for _ in range(8)]
    for turn in range(500):
        for number, writer in enumerate(writers):
            writer.sendall(b"SET key <%d:%d>\r\n" % (turn, number))
        stream = b""
        for number, writer in enumerate(writers):
            assert writer.recv(5) == b"+OK\r\n"
            stream += replica.arrived()
            assert b"<%d:%d>" % (turn, number) in stream
    for connection in (replica, *writers):
        connection.close()


def unread_from(primary):
    """How many bytes of the primary wait in the socket of its only connection that has any."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return max(int(row[4].split(":")[1], 16) for row in rows if row[2].endswith(f":{primary.port:04X}"))


@pytest.mark.parametrize("encrypted", [False, True], ids=["plain", "tls"])
def test_a_replica_that_stood_still_executes_what_its_dead_primary_had_sent(space, tmp_path, encrypted):
    if encrypted:
        space.certificates = Certificates(tmp_path)
    primary = space.node("primary", PRIMARY + "repl-ping-replica-period 3600\n")
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    client = primary.client()
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica is online")
    warming = client.pipeline(transaction=False)  # the kernel gives more room to a connection that is used
    for _ in range(2000):
        warming.set("warm", "v" * 10_000)
    warming.execute()
    poll(lambda: replica.info()["slave_repl_offset"] == primary.info()["master_repl_offset"], 20, "the replica has all")
    executed = replica.info()["slave_repl_offset"]
    replica.pause()
    for number in range(200):
        client.set(f"key:{number}", "v" * 10_000)
        client.wait(1, 1)  # asks for an acknowledgement, which the replica cannot send any more
    arrived = unread_from(primary)
    primary.kill()
    replica.resume()
    poll(lambda: replica.info("replication")["master_link_status"] == "down", 20, "the replica notices")
    assert replica.info()["slave_repl_offset"] - executed > arrived * 0.99 - 30_000 > 0  # less the frames of TLS, and a write that came in part


def test_a_paused_replica_executes_what_its_dead_primary_had_sent(space):
    primary = space.node("primary", PRIMARY)
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    client = primary.client()
    client.set("first", 1)
    poll(lambda: client.wait(1, 100) == 1, 20, "the replica is online")
    assert replica.cli("CLIENT", "PAUSE", "60000", "WRITE") == "OK\n"
    client.set("last", 1)
    primary.kill()
    for _ in range(3):  # turns, in which the replica reads the write and the end
        replica.info("server")
    assert replica.cli("CLIENT", "UNPAUSE") == "OK\n"
    poll(lambda: replica.info("replication")["master_link_status"] == "down", 20, "the replica notices")
    assert replica.client().get("last") == "1"
