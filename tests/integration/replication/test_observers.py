"""A replica that declares itself an observer, as the archiver does, gets the data but never counts as a copy of it."""

import re
import socket
from collections.abc import Callable, Iterator

import pytest
import redis

from harness import Group, Server, Workspace, patience, poll
from replicas import start_replica

pytestmark = [pytest.mark.ours, pytest.mark.quick]
CONF = 'save ""\nenable-debug-command yes\n'
NO_DELAY = "repl-diskless-sync-delay 0\n"


class Observer:
    """Sends PSYNC as an observer, and then reads only when a test asks it to."""

    def __init__(self, node: Server, options: str = "", position: str = "? -1") -> None:
        self.socket = socket.create_connection(node.address, patience(20))
        self.file = self.socket.makefile("rb")
        self.send(f"REPLCONF listening-port 0 capa eof capa psync2 capa observer {options}")
        assert self.line() == "+OK"
        self.send(f"PSYNC {position}")
        self.reply = self.line().split()

    def send(self, command: str) -> None:
        self.socket.sendall(command.encode() + b"\r\n")

    def line(self) -> str:
        while (line := self.file.readline()) == b"\n":
            pass
        return line.decode().strip()

    def read_until(self, end: bytes) -> bytes:
        data = bytearray()
        while not data.endswith(end):
            data += self.file.read(1) or pytest.fail("the observer was disconnected")
        return bytes(data)

    def payload(self) -> bytes:
        header = self.line()
        return self.read_until(header[5:].encode()) if header.startswith("$EOF:") else self.file.read(int(header[1:]))

    def follow(self) -> "Observer":
        assert self.reply[0] == "+FULLRESYNC"
        self.payload()
        self.send(f"REPLCONF ACK {self.reply[2]}")
        return self


Observe = Callable[..., Observer]


@pytest.fixture
def observe() -> Iterator[Observe]:
    observers: list[Observer] = []

    def connect(node: Server, options: str = "", position: str = "? -1") -> Observer:
        observers.append(Observer(node, options, position))
        return observers[-1]

    yield connect
    for observer in observers:
        observer.file.close()
        observer.socket.close()


def test_an_observer_gets_the_stream_and_counts_for_nothing(space: Workspace, observe: Observe) -> None:
    # Either delay would outlast the test if it applied to an observer.
    node = space.node("node", CONF + "repl-diskless-sync-delay 600\nshutdown-timeout 600\n")
    assert node.info("replication")["connected_observers"] == 0
    observer = observe(node, "plain-port 1").follow()  # This option alone would make it an outdated Holdfast node.
    with node.client() as client:
        assert client.execute_command("JSON.SET", "document", "$", "1")
        client.set("key", "first-value")
        observer.read_until(b"first-value")
        observer.send(f"REPLCONF ACK {1 << 40} FACK {1 << 40}")
        assert client.wait(1, 100) == 0
        assert client.execute_command("WAITAOF", 0, 1, 100) == [0, 0]
        info = client.info("replication")
        assert (info["connected_observers"], info["connected_slaves"]) == (1, 0) and "slave0" not in info
        assert client.execute_command("ROLE")[2] == []
        with pytest.raises(redis.ResponseError, match="requires connected replicas"):
            client.execute_command("FAILOVER")
        client.config_set("min-replicas-to-write", 1)
        with pytest.raises(redis.ResponseError, match="NOREPLICAS"):
            client.set("key", "refused")
    resumed = observe(node, position=f"{observer.reply[1]} {int(observer.reply[2]) + 1}")
    assert resumed.reply[0] == "+CONTINUE"
    resumed.read_until(b"first-value")
    assert node.stop() == 0, "the node does not wait for the second observer, which has acknowledged nothing"


@pytest.mark.parametrize("diskless", ["yes", "no"])
def test_a_snapshot_without_a_stream_names_its_position(space: Workspace, observe: Observe, diskless: str) -> None:
    conf = f"repl-diskless-sync {diskless}\nrepl-ping-replica-period 3600\n{NO_DELAY}"
    primary = space.node("primary", CONF + conf)
    replica = start_replica(space, primary, CONF + conf)
    with primary.client(db=3) as client:
        client.set("key", "value")
    info = primary.info("replication")
    position = [info["master_replid"], str(info["master_repl_offset"])]
    poll(lambda: replica.info("replication")["master_repl_offset"] == info["master_repl_offset"], 20, "the replica has the write")
    for node in (replica, primary):
        observer = observe(node, "rdb-only 1")
        assert observer.reply == ["+FULLRESYNC", *position]
        payload = observer.payload()
        assert re.search(b"repl-stream-db(\xc0\x03|\x013)", payload) and position[0].encode() in payload
        assert observer.file.read() == b""


@pytest.mark.parametrize("disk", ["", "repl-spill-limit 0\n"], ids=["disk", "no-disk"])
def test_an_observer_that_stops_reading_its_snapshot_holds_up_no_replica(space: Workspace, observe: Observe, disk: str) -> None:
    primary = space.node("primary", f"{CONF}{NO_DELAY}{disk}repl-timeout 600\nrdbcompression no\n")
    assert primary.cli("DEBUG", "POPULATE", "4000", "key", "10000") == "OK\n"
    assert observe(primary).reply[0] == "+FULLRESYNC"
    assert start_replica(space, primary, CONF).cli("DBSIZE") == "4000\n"


def test_the_nodes_of_a_strict_group_serve_an_observer(space: Workspace, observe: Observe) -> None:
    group = Group(space, node_conf=f"{CONF}{NO_DELAY}strict-mode yes\nshutdown-timeout 0\n")
    primary = group.primary

    def has_begun() -> bool:
        own, *others = (node.info("replication") for node in group.nodes)
        epochs = {info["strict_position"].partition(":")[0] for info in (own, *others)}
        return own["strict_state"] == "on" and len(epochs) == 1 and all(info.get("master_link_status") == "up" for info in others)

    poll(has_begun, 60, "the replicas follow the primary in strict mode")
    observers = [observe(node).follow() for node in group.nodes]
    assert primary.cli("SET", "key", "strict-value") == "OK\n"
    for observer in observers:
        observer.read_until(b"strict-value")
    assert primary.info("replication")["connected_slaves"] == 2
