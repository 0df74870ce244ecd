"""A primary, two replicas, three sentinels and writers: starts them, kills the primary, and says what that cost."""

from __future__ import annotations

import dataclasses
import pathlib
import time

from observers import EventListener
from products import HOLDFAST, Product
from servers import DemoError, Server, free_ports, uninterrupted, wait
from writer import PlainWriter, SentinelWriter, Writer

NAME = "demo"
DOWN_AFTER_MS = 1000
WRITERS = 3

# What the sentinels tell, in its order.
PHASES = {
    "+sdown": "a sentinel marks it as down",
    "+odown": "a quorum agrees",
    "+elected-leader": "one sentinel is elected",
    "+promoted-slave": "the chosen replica is the primary",
    "+switch-master": "clients are notified",
}


@dataclasses.dataclass
class Outcome:
    """What the death of a primary meant. Times in seconds; those of phases since the death."""

    standstill: float
    phases: dict[str, float]
    acknowledged: int
    lost: int
    errors: int
    duplicated: int


class Group:
    """Holdfast runs as recommended: joined by name, in strict mode and behind a proxy. Its first sentinel serves a live page at
    `page_port`. The clients of a group of Redis ask the sentinels."""

    def __init__(self, folder: pathlib.Path, product: Product) -> None:
        self.product = product
        self.folder = folder / product.name.lower()
        self.nodes: list[Server] = []
        self.sentinels: list[Server] = []
        self.proxy: Server | None = None
        self.page_port = 0
        self._is_holdfast = product.name == HOLDFAST
        self._watchers: list[EventListener | Writer] = []
        self._rounds = 0

    def start(self) -> None:
        self.folder.mkdir()
        ports = free_ports(8)
        if self._is_holdfast:
            self.page_port = ports[6]
            self._start_joined(ports[:3], ports[3:6])
            conf = f"proxy-group {NAME}\n" + "".join(f"proxy-sentinel 127.0.0.1 {s.port}\n" for s in self.sentinels)
            with uninterrupted():
                self.proxy = Server("proxy", self.product.sentinel, self.folder, ports[7], conf, "--proxy")
        else:
            self._start_classic(ports[:3], ports[3:6])

    def _start_joined(self, node_ports: list[int], sentinel_ports: list[int]) -> None:
        members = " ".join(f"127.0.0.1:{node}:{sentinel}" for node, sentinel in zip(node_ports, sentinel_ports))
        group = f"group-name {NAME}\ngroup-members {members}\ngroup-size 3\n"
        for port in node_ports:
            self._add_node(port, group + "strict-mode yes\n")
        self._add_sentinels(sentinel_ports, group)

    def _start_classic(self, node_ports: list[int], sentinel_ports: list[int]) -> None:
        primary = f"127.0.0.1 {node_ports[0]}"
        for port in node_ports:
            self._add_node(port, f"replicaof {primary}\n" if self.nodes else "")
        for replica in self.nodes[1:]:
            wait(lambda: self._in_sync(replica), 30, f"{replica.name} is in sync")
        self._add_sentinels(sentinel_ports, f"sentinel monitor {NAME} {primary} 2\n")

    def servers(self) -> list[Server]:
        return self.nodes + self.sentinels + ([self.proxy] if self.proxy else [])

    def _add_node(self, port: int, conf: str) -> None:
        name = f"node{len(self.nodes) + 1}"
        conf += 'save ""\nappendonly yes\nrepl-diskless-sync-delay 0\n'
        with uninterrupted():
            self.nodes.append(Server(name, self.product.node, self.folder, port, conf))
        wait(self.nodes[-1].answers, 15, f"{name} responds")

    def _add_sentinels(self, ports: list[int], conf: str) -> None:
        conf += f"sentinel down-after-milliseconds {NAME} {DOWN_AFTER_MS}\nsentinel failover-timeout {NAME} 20000\n"
        program, flags = self.product.sentinel, self.product.sentinel_flags
        for number, port in enumerate(ports, 1):
            page = f"http-port {self.page_port}\n" if self.page_port and number == 1 else ""
            with uninterrupted():
                self.sentinels.append(Server(f"sentinel{number}", program, self.folder, port, conf + page, *flags))
        for sentinel in self.sentinels:
            wait(sentinel.answers, 15, f"{sentinel.name} responds")

    @staticmethod
    def _in_sync(replica: Server) -> bool:
        return replica.replication().get("master_link_status") == "up"

    def wait_settled(self) -> None:
        """Until every sentinel knows the whole group, and sees it healthy."""

        def knows_all(sentinel: Server) -> bool:
            with sentinel.client() as client:
                state = client.sentinel_master(NAME)
                replicas = client.sentinel_slaves(NAME)
                return (
                    state["port"] != 0  # A joined group has no primary at first.
                    and state["num-other-sentinels"] == 2
                    and len(replicas) == 2
                    and all(r["master-link-status"] == "ok" and not r["is_disconnected"] for r in replicas)
                )

        for sentinel in self.sentinels:
            wait(lambda: knows_all(sentinel), 60, "the sentinels know each other and the replicas")
        if self.proxy:
            wait(lambda: self.primary().replication().get("strict_voters") == 3, 30, "strict mode counts all nodes")
            wait(self.proxy.answers, 15, "the proxy responds")

    def primary(self) -> Server:
        with self.sentinels[0].client() as client:
            address = client.sentinel_get_master_addr_by_name(NAME)
        found = next((node for node in self.nodes if address and node.port == int(address[1])), None)
        if found is None:
            raise DemoError(f"the sentinels name {address}, which is no node")
        return found

    def fail_over(self) -> tuple[Outcome, Server]:
        """Kills the primary under load and waits until every writer writes again. Also returns the dead node."""
        self._rounds += 1
        addresses = [("127.0.0.1", sentinel.port) for sentinel in self.sentinels]
        listeners = [EventListener(address) for address in addresses]
        names = [f"round{self._rounds}:writer{i}" for i in range(WRITERS)]
        writers = [PlainWriter(name, self.proxy.port) if self.proxy else SentinelWriter(name, addresses, NAME) for name in names]
        self._watchers = [*listeners, *writers]
        for writer in writers:
            wait(lambda: writer.acknowledged() >= 100, 30, "the writers write")
        old = self.primary()
        killed = old.kill()
        for listener in listeners:
            wait(lambda: listener.first("+switch-master", killed), 60, "every sentinel names the new primary")
        for writer in writers:
            wait(lambda: writer.first_after(killed), 30, "every writer writes again")
        written = [writer.acknowledged() for writer in writers]
        wait(lambda: all(w.acknowledged() > n + 50 for w, n in zip(writers, written)), 30, "writes resume")
        self._stop_watching()
        new = self.primary()
        with new.client() as client:
            lost = sum(writer.missing_at(client) for writer in writers)
            duplicated = sum(writer.duplicated_at(client) for writer in writers)
        phases = {
            event: min(seen) - killed
            for event in PHASES
            if (seen := [at for listener in listeners if (at := listener.first(event, killed))])
        }
        return Outcome(
            standstill=max(writer.longest_pause(killed) for writer in writers),
            phases=phases,
            acknowledged=sum(writer.acknowledged() for writer in writers),
            lost=lost,
            errors=sum(writer.errors for writer in writers),
            duplicated=duplicated,
        ), old

    def bring_back(self, old: Server) -> tuple[float, int]:
        """Starts a dead node again and compares its data with the primary's, once it follows that. How long it took, and
        the number of keys."""
        begin = time.monotonic()
        with uninterrupted():
            old.start()
        primary = self.primary()

        def follows() -> bool:
            state = old.replication()
            return (
                state["role"] == "slave"
                and state["master_port"] == primary.port
                and state["master_link_status"] == "up"
                and state["slave_repl_offset"] >= primary.replication()["master_repl_offset"]
            )

        wait(follows, 60, "the old primary follows the new one")
        took = time.monotonic() - begin
        with primary.client() as one, old.client() as other:
            keys = sorted(one.scan_iter(count=1000))
            same = keys == sorted(other.scan_iter(count=1000))
            for i in range(0, len(keys), 1000):
                same = same and one.mget(keys[i:i + 1000]) == other.mget(keys[i:i + 1000])
        if not same:
            raise DemoError("the old primary's data differs from the new one's")
        return took, len(keys)

    def _stop_watching(self) -> None:
        for watcher in self._watchers:
            watcher.stop()
        self._watchers = []

    def stop(self) -> None:
        self._stop_watching()
        servers = self.servers()
        for server in servers:
            if server.process.poll() is None:
                server.process.terminate()
        for server in servers:
            server.stop()
