"""Runs the sample config files on three hosts, with a proxy and its clients on a fourth. Needs what hosts.py needs."""

import contextlib
import re
import threading
import time

import samples
from fault_group import FaultGroup, Machine, Member
from harness import ROOT, Server, Workspace, poll
from hosts import Network
from proxies import PlainClient

OPEN = "bind *\nprotected-mode no\n"  # in namespaces that reach only each other
NO_WAITING = "repl-diskless-sync-delay 0\nshutdown-timeout 0\n"
THREADS = "io-threads 2\n"  # `auto` starts none on a small machine.


def classic(role: str, addresses: list[str], is_first: bool = False) -> str:
    """Returns a sample of configs/ for a classic group on these hosts, of which the first has the primary."""
    text = (ROOT / f"configs/{role}.conf").read_text().replace("mymaster", "g")
    if role == "proxy":
        return re.sub(r"(?m)^proxy-sentinel .*\n", "".join(f"proxy-sentinel {address} 26379\n" for address in addresses), text)
    if role == "sentinel":
        return re.sub(r"(?m)^sentinel monitor .*", f"sentinel monitor g {addresses[0]} 6379 2", text) + OPEN
    return text + OPEN + ("" if is_first else f"replicaof {addresses[0]} 6379\n")


class ShippedGroup(FaultGroup):
    """With `recommended`, the group runs configs/recommended, and otherwise the samples for a classic group."""

    def __init__(self, space: Workspace, ends: contextlib.ExitStack, recommended: bool, node_conf: str = "",
                 sentinel_conf: str = "") -> None:
        self.space, self.strict = space, recommended
        *hosts, self.client_host = ends.enter_context(Network(4))
        self.nodes = [Member(space, "node", i, host) for i, host in enumerate(hosts, 1)]
        self.sentinels = [Member(space, "sentinel", i, host) for i, host in enumerate(hosts, 1)]
        self.members = self.nodes + self.sentinels
        self.machines = [Machine(f"machine{i}", *pair) for i, pair in enumerate(zip(self.nodes, self.sentinels), 1)]
        addresses = [host.address for host in hosts]

        def sample(role: str, is_first: bool = False) -> str:
            return samples.on_hosts(role, addresses) if recommended else classic(role, addresses, is_first)

        for node in self.nodes:
            node.preload()
            node.start(sample("node", node is self.nodes[0]) + NO_WAITING + (THREADS if recommended else "") + node_conf)
        for sentinel in self.sentinels:
            sentinel.start(sample("sentinel") + sentinel_conf)
        for sentinel in self.sentinels:
            with sentinel.client() as client:
                poll(lambda client=client: client.sentinel_get_master_addr_by_name("g"), 60, "the group has a primary")
        self.wait_whole(saved=True)
        self._start_proxy(sample("proxy"))

    def _start_proxy(self, conf: str) -> None:
        path = self.space.subfolder("proxy") / "proxy.conf"
        path.write_text(conf)
        with self.client_host:
            proxy = Server("proxy", [self.space.binary("sentinel"), path, "--proxy"], path.parent, 6379)
            self.space.processes.append(proxy)
            proxy.wait_ready()

    def proxy_client(self) -> PlainClient:
        with self.client_host:
            return PlainClient(6379)


class CountingWriter(threading.Thread):
    """Increments a counter on one connection, and notes each error and each lost or repeated write in `problems`."""

    def __init__(self, client: PlainClient, interval: float) -> None:
        super().__init__(daemon=True)
        self.client, self.interval = client, interval
        self.count, self.longest_pause = 0, 0.0
        self.problems: list[str] = []
        self._done = threading.Event()
        self.start()

    def run(self) -> None:
        with self.client:
            while not self._done.wait(self.interval):
                sent = time.monotonic()
                try:
                    reply = self.client("INCR counter")
                except OSError as error:
                    self.problems.append(f"{time.strftime('%X')}: {error!r}")
                    return
                self.longest_pause = max(self.longest_pause, time.monotonic() - sent)
                if reply != self.count + 1:
                    self.problems.append(f"{time.strftime('%X')}: {reply} after {self.count}")
                if isinstance(reply, int):
                    self.count = reply

    def wait_writes(self, count: int) -> None:
        wanted = self.count + count
        poll(lambda: self.count >= wanted or self.problems, 60, f"{count} more writes")

    def stop(self) -> None:
        self._done.set()
        self.join()
