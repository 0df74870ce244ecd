"""A primary, two replicas, three sentinels and writers: starts them, makes the primary fail, and measures what that costs."""

from __future__ import annotations

import dataclasses
import enum
import pathlib
import time

import recommended_files
from observers import EventListener
from products import HOLDFAST, Product
from servers import DemoError, Server, free_ports, uninterrupted, wait
from writer import PlainWriter, SentinelWriter, Writer

NAME = "demo"
WRITERS = 3
# The members share one machine, and listen only on loopback. Without passwords, you can open the live page and use redis-cli directly.
ON_ONE_MACHINE: dict[str, object] = {**recommended_files.NO_PASSWORDS, **recommended_files.NO_HTTP, "bind": None, "port": None}
MEMORY_SHARE = "25%"  # The three nodes share what the sample gives to one.

# What the sentinels tell, in its order.
PHASES = {
    "+sdown": "a sentinel marks it as down",
    "+odown": "a quorum agrees",
    "+elected-leader": "one sentinel is elected",
    "+promoted-slave": "the chosen replica is the primary",
    "+switch-master": "clients are notified",
}


class Fault(enum.Enum):
    CRASH = "A crash: the primary is killed."
    SILENCE = "A silent host: the primary and its sentinel freeze."


@dataclasses.dataclass
class Outcome:
    """What a fault cost. Times are in seconds, and those of the phases count from the fault."""

    standstill: float
    phases: dict[str, float]
    acknowledged: int
    lost: int
    errors: int
    duplicated: int


class Group:
    """Holdfast runs configs/recommended, and its first sentinel serves a live page at `page_port`. Redis gets the same timeout and
    persistence, and its clients ask the sentinels. Each node shares an imagined host with the sentinel that has its number."""

    def __init__(self, folder: pathlib.Path, product: Product) -> None:
        self.product, self.folder = product, folder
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
            sentinels = [f"127.0.0.1 {sentinel.port}" for sentinel in self.sentinels]
            conf = recommended_files.config("proxy", NAME, {**ON_ONE_MACHINE, "proxy-sentinel": sentinels})
            with uninterrupted():
                self.proxy = Server("proxy", self.product.sentinel, self.folder, ports[7], conf, "--proxy")
        else:
            self._start_classic(ports[:3], ports[3:6])

    def _start_joined(self, node_ports: list[int], sentinel_ports: list[int]) -> None:
        members = " ".join(f"127.0.0.1:{node}:{sentinel}" for node, sentinel in zip(node_ports, sentinel_ports))
        overrides = ON_ONE_MACHINE | {"group-members": members}
        for port in node_ports:
            self._add_node(port, recommended_files.config("node", NAME, {**overrides, "maxmemory": MEMORY_SHARE}))
        self._add_sentinels(sentinel_ports, recommended_files.config("sentinel", NAME, overrides))

    def _start_classic(self, node_ports: list[int], sentinel_ports: list[int]) -> None:
        primary, sample = f"127.0.0.1 {node_ports[0]}", recommended_files.settings("node")
        conf = "".join(f"{name} {sample[name][0]}\n" for name in ("appendonly", "appendfsync")) + "repl-diskless-sync-delay 0\n"
        for port in node_ports:
            self._add_node(port, conf + (f"replicaof {primary}\n" if self.nodes else ""))
        for replica in self.nodes[1:]:
            wait(lambda: self._in_sync(replica), 30, f"{replica.name} is in sync")
        (down_after,) = recommended_files.settings("sentinel")["sentinel down-after-milliseconds"]
        # After a split vote, Redis's sentinels wait for twice the failover-timeout, which would be six minutes by default.
        self._add_sentinels(sentinel_ports, f"sentinel monitor {NAME} {primary} 2\nsentinel down-after-milliseconds {NAME} {down_after}\n"
                                            f"sentinel failover-timeout {NAME} 5000\n")

    def settings(self) -> dict[str, str]:
        """Returns the settings that decide what a failover costs, as the running servers report them."""
        with self.primary().client() as node, self.sentinels[0].client() as sentinel:
            reported = {**node.config_get("*"), **sentinel.sentinel_master(NAME)}
        names = ("down-after-milliseconds", "fast-down", "failover-timeout", "strict-mode", "appendonly", "appendfsync")
        return {
            **{name: str(reported.get(name, "not available")) for name in names},
            "clients connect through": "the proxy" if self.proxy else "Sentinel",
            "clients retry after an error": "no" if self.proxy else "yes",
        }

    def servers(self) -> list[Server]:
        return self.nodes + self.sentinels + ([self.proxy] if self.proxy else [])

    def _add_node(self, port: int, conf: str) -> None:
        name = f"node{len(self.nodes) + 1}"
        with uninterrupted():
            self.nodes.append(Server(name, self.product.node, self.folder, port, conf))
        wait(self.nodes[-1].answers, 15, f"{name} responds")

    def _add_sentinels(self, ports: list[int], conf: str) -> None:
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
        with next(filter(Server.running, self.sentinels)).client() as client:
            address = client.sentinel_get_master_addr_by_name(NAME)
        found = next((node for node in self.nodes if address and node.port == int(address[1])), None)
        if found is None:
            raise DemoError(f"the sentinels name {address}, which is no node")
        return found

    def _beside(self, node: Server) -> Server:
        return self.sentinels[self.nodes.index(node)]

    def fail_over(self, fault: Fault) -> tuple[Outcome, Server]:
        """Makes the primary fail under load, and waits until every writer writes again. Also returns the node that has failed."""
        self._rounds += 1
        # Redis's clients ask the sentinels in this order, so they do not wait for the one that will freeze before the others.
        last = self._beside(self.primary())
        addresses = [("127.0.0.1", sentinel.port) for sentinel in sorted(self.sentinels, key=lambda one: one is last)]
        listeners = {sentinel: EventListener(("127.0.0.1", sentinel.port)) for sentinel in self.sentinels}
        names = [f"round{self._rounds}:writer{i}" for i in range(WRITERS)]
        writers = [PlainWriter(name, self.proxy.port) if self.proxy else SentinelWriter(name, addresses, NAME) for name in names]
        self._watchers = [*listeners.values(), *writers]
        for writer in writers:
            wait(lambda: writer.acknowledged() >= 100, 30, "the writers write")
        old = self.primary()
        victims = [old] if fault is Fault.CRASH else [old, self._beside(old)]
        witnesses = [listener for sentinel, listener in listeners.items() if sentinel not in victims]
        began = time.monotonic()
        for victim in victims:
            if fault is Fault.CRASH:
                victim.kill()
            else:
                victim.freeze()
        for listener in witnesses:
            wait(lambda: listener.first("+switch-master", began), 60, "every sentinel names the new primary")
        for writer in writers:
            wait(lambda: writer.first_after(began), 30, "every writer writes again")
        written = [writer.acknowledged() for writer in writers]
        wait(lambda: all(w.acknowledged() > n + 50 for w, n in zip(writers, written)), 30, "writes resume")
        self._stop_watching()
        for victim in victims:
            victim.kill()
        new = self.primary()
        with new.client() as client:
            lost = sum(writer.missing_at(client) for writer in writers)
            duplicated = sum(writer.duplicated_at(client) for writer in writers)
        phases = {
            event: min(seen) - began
            for event in PHASES
            if (seen := [at for listener in witnesses if (at := listener.first(event, began))])
        }
        return Outcome(
            standstill=max(writer.longest_pause(began) for writer in writers),
            phases=phases,
            acknowledged=sum(writer.acknowledged() for writer in writers),
            lost=lost,
            errors=sum(writer.errors for writer in writers),
            duplicated=duplicated,
        ), old

    def bring_back(self, old: Server) -> tuple[float, int]:
        """Restarts what has failed, and compares the old primary's data with its successor's. Returns the seconds until it has
        caught up, and the number of keys."""
        primary, begin = self.primary(), time.monotonic()
        with uninterrupted():
            for server in self.servers():
                if not server.running():
                    server.start()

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
        for server in filter(Server.running, servers):
            server.terminate()
        for server in servers:
            server.stop()
