"""Starts replicas and waits for them, and has a writer and a scripted primary to feed them."""

import socket
import threading
from typing import Any

from harness import Server, Workspace, poll
from proxies import encode

PLAIN = 'save ""\nrepl-diskless-sync-delay 0\n'


def replication(node):
    return node.info("replication")


def offset(node: Server) -> int:
    return replication(node)["master_repl_offset"]


def link_is_up(node: Server) -> bool:
    return replication(node).get("master_link_status") == "up"


def digest(node: Server) -> str:
    with node.client(120) as client:
        return client.execute_command("DEBUG", "DIGEST")


def in_sync(replica, primary):
    mine, its = replication(replica), replication(primary)
    return mine["master_link_status"] == "up" and mine["master_repl_offset"] == its["master_repl_offset"]


def follow(space, primary, conf="", name="replica", kind=None, options=()):
    replica = space.node(name, PLAIN + conf + f"replicaof 127.0.0.1 {primary.port}\n", *options, kind=kind)
    poll(lambda: in_sync(replica, primary), 20, f"{name} is in sync")
    return replica


def fall_behind(primary, replica):
    """The replica needs a full resync of the same history: what it misses is not in the backlog any more."""
    replica.pause()
    with primary.client() as client:
        client.execute_command("CLIENT", "KILL", "TYPE", "replica")
        poll(lambda: replication(primary)["connected_slaves"] == 0, 10, "the primary has let go of the replica")
        client.set("key", "new")
        for i in range(100):
            client.set(f"filler:{i}", "x" * 1000)
        client.delete("gone")
    replica.resume()


class Primary:
    """A primary of the test's own hand: an empty data set, or as much of a payload of some size as it has, then whatever it
    is told to send."""

    def __init__(self, node, payload=b"REDIS0010\xff" + b"\0" * 8, size=None, listener=None, ask=None):
        own = listener is None
        listener = listener or socket.create_server(("127.0.0.1", 0))
        with node.client() as client:
            client.execute_command(*(ask or ("REPLICAOF", "127.0.0.1", listener.getsockname()[1])))
        listener.settimeout(10)
        self.link, _ = listener.accept()
        self.link.settimeout(10)
        if own:
            listener.close()
        lines = self.link.makefile("rb")
        while True:
            count = int(lines.readline()[1:])
            words = []
            for _ in range(count):
                length = int(lines.readline()[1:])
                words.append(lines.read(length + 2)[:-2])
            if words[0].upper() == b"PSYNC":
                self.asked = words
                break
            self.link.sendall(b"+PONG\r\n" if words[0].upper() == b"PING" else b"+OK\r\n")
        self.link.sendall(b"+FULLRESYNC " + b"a" * 40 + b" 1000\r\n" + b"$%d\r\n" % (size or len(payload)) + payload)

    def send(self, *words):
        self.link.sendall(encode(words))


def wait_up(replica, seconds=30):
    poll(lambda: link_is_up(replica), seconds, f"{replica.name} follows")


def start_replica(space: Workspace, primary: Server, conf: str, name: str = "replica", **options: Any) -> Server:
    """Returns as soon as the replica's link is up, so the primary may be taking writes."""
    replica = space.node(name, f"{conf}replicaof 127.0.0.1 {primary.port}\n", **options)
    wait_up(replica, 40)
    return replica


def populate(server, keys, size=100):
    with server.client(60) as client:
        client.execute_command("DEBUG", "POPULATE", keys, "key", size)


class Writer:
    """Writes a kilobyte every few milliseconds while it is entered."""

    def __init__(self, server):
        self.server = server
        self.ended = threading.Event()

    def __enter__(self):
        self.thread = threading.Thread(target=self._write)
        self.thread.start()

    def _write(self):
        with self.server.client() as client:
            while not self.ended.wait(0.002):
                client.set("x", "y" * 1000)

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def follows(node, primary):
    """The link is up and every byte of the primary has been applied."""
    mine, its = replication(node), replication(primary)
    return (
        mine["role"] == "slave" and mine["master_link_status"] == "up" and mine["master_port"] == primary.port
        and mine["master_repl_offset"] == its["master_repl_offset"] and mine["master_replid"] == its["master_replid"]
    )
