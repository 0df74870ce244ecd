"""Runs the sample config files on three hosts, with a proxy and its clients on a fourth. Needs what hosts.py needs."""

import contextlib
import re
import threading
import time

from fault_group import FaultGroup, Machine, Member
from harness import ROOT, Server, Workspace, poll
from hosts import Network
from proxies import PlainClient

OPEN = "bind *\nprotected-mode no\n"  # in namespaces that reach only each other
RECOMMENDED = "strict-mode yes\nappendfsync always\nio-threads 2\nmaxmemory 1gb\n"


def sample(name: str) -> str:
    return (ROOT / f"configs/{name}.conf").read_text().replace("mymaster", "g")


class ShippedGroup(FaultGroup):
    """With `recommended`, the group is joined and strict, and its nodes have I/O threads and a memory limit."""

    def __init__(self, space: Workspace, ends: contextlib.ExitStack, recommended: bool, node_conf: str = "",
                 sentinel_conf: str = "") -> None:
        self.space, self.strict = space, recommended
        *hosts, self.client_host = ends.enter_context(Network(4))
        self.nodes = [Member(space, "node", i, host) for i, host in enumerate(hosts, 1)]
        self.sentinels = [Member(space, "sentinel", i, host) for i, host in enumerate(hosts, 1)]
        self.members = self.nodes + self.sentinels
        self.machines = [Machine(f"machine{i}", *pair) for i, pair in enumerate(zip(self.nodes, self.sentinels), 1)]
        first = hosts[0].address
        joined = f"group-name g\ngroup-members {' '.join(host.address for host in hosts)}\ngroup-size 3\n"
        for node in self.nodes:
            place = joined + RECOMMENDED if recommended else "" if node is self.nodes[0] else f"replicaof {first} 6379\n"
            node.preload()
            node.start(sample("node") + OPEN + "repl-diskless-sync-delay 0\nshutdown-timeout 0\n" + place + node_conf)
        place = joined if recommended else f"sentinel monitor g {first} 6379 2\n"
        for sentinel in self.sentinels:
            sentinel.start(re.sub(r"(?m)^sentinel monitor .*\n", place, sample("sentinel")) + OPEN + sentinel_conf)
        for sentinel in self.sentinels:
            with sentinel.client() as client:
                poll(lambda client=client: client.sentinel_get_master_addr_by_name("g"), 60, "the group has a primary")
        self.wait_whole(saved=True)
        self._start_proxy()

    def _start_proxy(self) -> None:
        path = self.space.subfolder("proxy") / "proxy.conf"
        sentinels = "".join(f"proxy-sentinel {sentinel.host.address} 26379\n" for sentinel in self.sentinels)
        path.write_text(re.sub(r"(?m)^proxy-sentinel .*\n", sentinels, sample("proxy")))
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
