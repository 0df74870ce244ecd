"""A node refuses to replicate with Holdfast before 0.6.0, and names the remedy. The peers here send what 0.5.0 does."""

import contextlib
import socket

import pytest

from harness import Workspace
from proxies import PlainClient, ThreadedServer

pytestmark = [pytest.mark.ours, pytest.mark.quick]
CONF = 'save ""\nrepl-diskless-sync-delay 0\n'


class OlderPrimary(ThreadedServer):
    def __init__(self) -> None:
        self.commands: set[str] = set()
        super().__init__()

    def serve(self, connection: socket.socket) -> None:
        with PlainClient(connected=connection) as replica:
            while command := replica.read():
                self.commands.add(command[0])
                replies = {"member": f"+MEMBER run={'a' * 40};role=primary", "backup": "-ERR Unrecognized REPLCONF option: backup"}
                connection.sendall(f"{replies.get(command[1], '+OK') if command[1:] else '+PONG'}\r\n".encode())


def test_an_older_replica_is_refused(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    with PlainClient(primary.port) as replica:
        for options in ("listening-port 7000", "capa eof capa psync2 capa proxy-reads capa json-bloom",
                        "version 9.0.0 plain-port 0 version 7.4.0"):
            assert replica(f"REPLCONF {options}") == "OK"
        assert replica("PSYNC ? -1").endswith("Upgrade it to 0.6.0 or later.")
    primary.wait_log("Refusing to synchronize replica 127.0.0.1:7000. .* Upgrade it")


def test_an_older_primary_is_refused(space: Workspace) -> None:
    with contextlib.closing(OlderPrimary()) as primary:
        space.node("replica", f"{CONF}replicaof 127.0.0.1 {primary.port}\n").wait_log("upgrade the whole group to 0.6.0 first")
        assert primary.commands == {"PING", "REPLCONF"}
