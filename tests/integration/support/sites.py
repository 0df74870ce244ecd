"""Sites of active-active replication on loopback, with relays between them that a test can cut.

    with Sites(space, paris="node", virginia="recommended") as sites:
        paris, virginia = sites.start()
        with sites.load(), sites.partition(paris):
            paris("SET", "key", 1)
        sites.wait_settled()
"""

import contextlib
import itertools
import re
import shutil
import socket
import threading
import time
from collections.abc import Iterator
from typing import Any

import redis

import samples
from deployments import Refused, decoded
from differential import Bare
from harness import SLOW, Server, Workspace, free_port, patience, poll
from proxies import ThreadedServer, start_proxy
from settling import settled

CACHE = 'save ""\nappendonly no\n'
RDB = "save 3600 1\nappendonly no\n"
AOF = 'save ""\nappendonly yes\nappendfsync always\n'
NODE = "enable-debug-command yes\nrepl-diskless-sync-delay 0\n"
# A site is a single node, a primary with a replica, or three nodes with three sentinels behind a proxy.
SHAPES = {
    "node": RDB,
    "pair": RDB,
    "classic": RDB,
    "joined": AOF,
    "strict": AOF + "strict-mode yes\n",
    # These lines override configs/recommended. Tests kill whole sites, and need I/O threads and the same limit on every machine.
    "recommended": AOF + "io-threads 2\nmaxmemory 256mb\n",
}


def pipeline(server: Server, commands: list[tuple]) -> list:
    """Sends commands on a new connection. An error reply raises Refused, which poll() takes as "not yet"."""
    with contextlib.closing(Bare(server.port, patience(30))) as connection:
        connection.send_all(commands)
        try:
            return [decoded(connection.read()) for _ in commands]
        except EOFError as error:
            raise ConnectionResetError(error) from None


def call(server: Server, *words: object) -> Any:
    return pipeline(server, [words])[0]


class Relay(ThreadedServer):
    """Forwards connections to a port. While it is cut, it closes them, and while `flowing` is clear, it delivers nothing."""

    def __init__(self, target: int) -> None:
        self.target, self.flowing = target, threading.Event()
        self._is_cut, self._open, self._changed = False, set(), threading.Condition()
        self.bytes_per_second: int | None = None  # on each connection
        self.flowing.set()
        super().__init__()

    def cut(self) -> None:
        with self._changed:
            self._is_cut = True
            self._shut_down(self._open)
            self.flowing.set()
            self._changed.wait_for(lambda: not self._open)

    def mend(self) -> None:
        self._is_cut = False
        self.flowing.set()

    def serve(self, connection: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", self.target)) as target:
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self._changed:
                if self._is_cut:
                    return
                self._open |= {connection, target}
            back = threading.Thread(target=self._forward, args=(target, connection), daemon=True)
            back.start()
            self._forward(connection, target)
            back.join()
            with self._changed:
                self._open -= {connection, target}
                self._changed.notify_all()

    def _forward(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                self.flowing.wait()
                target.sendall(data)
                if rate := self.bytes_per_second:
                    time.sleep(len(data) / rate)
        self._shut_down({source, target})

    @staticmethod
    def _shut_down(connections: set[socket.socket]) -> None:
        for connection in connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class Site:
    """Calling a site sends a command as its applications would. `conf` overrides the shape's options from the next start on."""

    def __init__(self, space: Workspace, name: str, shape: str, conf: str) -> None:
        self.space, self.name, self.shape, self.conf = space, name, shape, conf
        self.ports = [free_port() for _ in range({"node": 1, "pair": 2}.get(shape, 3))]
        self.sentinel_ports = [free_port() for _ in self.ports] if len(self.ports) == 3 else []
        self.proxy_port = free_port() if self.sentinel_ports else None
        self.down_after_ms = int(3000 * SLOW)
        self.configured = True  # whether its nodes start with site-name and site-peer
        self.relays: dict[str, list[Relay]] = {}  # through which it dials each peer
        self.nodes: list[Server] = [None] * len(self.ports)
        self.sentinels: list[Server] = []
        self.proxy: Server | None = None

    def __repr__(self) -> str:
        return self.name

    def __call__(self, *words: object) -> Any:
        return call(self.entry, *words)

    @property
    def entry(self) -> Server:
        return self.proxy or self.primary

    @property
    def primary(self) -> Server:
        def find() -> Server | None:
            found = [node for node in self.running() if node.info("replication")["role"] == "master"]
            return found[0] if len(found) == 1 else None

        return self.nodes[0] if len(self.nodes) == 1 else poll(find, 60, f"{self} has one primary", 0.05)

    @property
    def replicas(self) -> list[Server]:
        primary = self.primary
        return [node for node in self.running() if node is not primary]

    def running(self) -> list[Server]:
        return [node for node in self.nodes if node and node.running()]

    def client(self, **options: object) -> redis.Redis:
        return self.entry.client(**options)

    def info(self) -> dict:
        return self.primary.info("sites")

    def peer(self, other: "Site") -> dict:
        """Returns the other site's line of INFO sites, or an empty one."""
        lines = (line for field, line in self.info().items() if re.fullmatch(r"site_peer\d+", field))
        return next((line for line in lines if line["name"] == other.name), {})

    def peer_lines(self) -> list[str]:
        return [" ".join([name, *(f"127.0.0.1:{relay.port}" for relay in relays)]) for name, relays in self.relays.items()]

    def configure(self, on: bool = True) -> None:
        """Sets or removes the site options of the running nodes."""
        self.configured = on
        name, peers = (self.name, " ".join(self.peer_lines())) if on else ("", "")
        for node in self.running():
            call(node, "CONFIG", "SET", "site-name", name, "site-peer", peers)

    def _joining(self, role: str) -> str:
        members = " ".join(f"127.0.0.1:{node}:{sentinel}" for node, sentinel in zip(self.ports, self.sentinel_ports))
        if self.shape == "recommended":
            return samples.on_loopback(role, self.name, {"group-members": members})
        return f"group-name {self.name}\ngroup-members {members}\ngroup-size 3\n" if self.shape == "joined" else ""

    def start_node(self, index: int = 0, *options: object, **arguments: object) -> Server:
        """Starts or restarts a node with a regenerated config file. The arguments are those of Workspace.node()."""
        conf = (self._joining("node") or (f"replicaof 127.0.0.1 {self.ports[0]}\n" if index else "")) + NODE + SHAPES[self.shape]
        if self.configured:
            conf += f"site-name {self.name}\n" + "".join(f"site-peer {line}\n" for line in self.peer_lines())
        self.nodes[index] = self.space.node(f"{self}{index}", conf + self.conf, *options, port=self.ports[index], **arguments)
        return self.nodes[index]

    def start(self, proxy_prefix: tuple | list = (), **arguments: object) -> "Site":
        for index in range(len(self.ports)):
            self.start_node(index, **arguments)
        if self.sentinel_ports:
            conf = self._joining("sentinel") or f"sentinel monitor {self} 127.0.0.1 {self.ports[0]} 2\n"
            conf += f"sentinel down-after-milliseconds {self} {self.down_after_ms}\nsentinel fast-down {self} yes\n"
            self.sentinels = [self.space.sentinel(f"{self}{index}-sentinel", conf, port=port)
                              for index, port in enumerate(self.sentinel_ports)]
            self.proxy = start_proxy(self.space, self, "proxy-hold-time 120000\n", f"{self}-proxy", self.proxy_port, wait=False,
                                     prefix=proxy_prefix)
        return self

    def kill(self, lose_files: bool = False) -> None:
        for server in filter(None, [self.proxy, *self.sentinels, *self.nodes]):
            server.kill()
            if lose_files:
                shutil.rmtree(server.folder)

    def wait_whole(self) -> None:
        """Waits until the running replicas follow the primary, and the sentinels could promote any of them."""
        sentinels, strict = list(filter(Server.running, self.sentinels)), self.shape in ("strict", "recommended")
        poll(lambda: settled(self.running(), self.primary, sentinels, self.name, strict=strict, complete=False,
                             identified=bool(sentinels)), 60, f"the group of {self} has settled", 0.05)


class Counting(threading.Thread):
    """Increments `load:counter` at one site, and writes a few other keys. It reconnects after an error, but never retries."""

    def __init__(self, site: Site) -> None:
        super().__init__(daemon=True)
        self.site, self.done = site, threading.Event()
        self.acknowledged = self.unknown = 0  # increments
        self.errors: list[Exception] = []
        self.start()

    def run(self) -> None:
        while not self.done.wait(0.02):
            try:
                with contextlib.closing(Bare(self.site.entry.port, patience(120))) as connection:
                    while not self.done.wait(0.005):
                        self._write(connection)
            except (OSError, EOFError, Refused, AssertionError) as error:
                self.errors.append(error)

    def _write(self, connection: Bare) -> None:
        self.unknown += 1
        reply = connection.call("INCR", "load:counter")
        self.unknown -= 1
        decoded(reply)
        self.acknowledged += 1
        slot, value = self.acknowledged % 7, f"{self.site}:{self.acknowledged}"
        others = [("SET", f"load:{slot}", value), ("HSET", "load:hash", slot, value), ("DEL", f"load:{slot}"),
                  ("LPUSH", "load:list", value), ("LTRIM", "load:list", 0, 9)]
        decoded(connection.call(*others[self.acknowledged % len(others)]))


class Load:
    def __init__(self, sites: list[Site]) -> None:
        self.writers = [Counting(site) for site in sites]

    @property
    def errors(self) -> list[Exception]:
        return [error for writer in self.writers for error in writer.errors]

    def wait_writes(self, count: int = 10) -> None:
        goals = {writer: writer.acknowledged + count for writer in self.writers}
        poll(lambda: all(writer.acknowledged >= goal for writer, goal in goals.items()), 60, "each site accepts writes")

    def stop(self) -> None:
        for writer in self.writers:
            writer.done.set()
        for writer in self.writers:
            writer.join()

    def assert_counted(self, site: Site) -> None:
        """Checks that each acknowledged increment counts once, and each that got no reply at most once."""
        least, counter = sum(writer.acknowledged for writer in self.writers), int(site("GET", "load:counter"))
        assert least <= counter <= least + sum(writer.unknown for writer in self.writers), (counter, least, self.errors[:5])


class Sites:
    """The keywords name the sites and their shapes; the default is two single nodes. Methods apply to all sites unless given some."""

    def __init__(self, space: Workspace, conf: str = "", through_proxies: bool = True, **shapes: str) -> None:
        self.all = [Site(space, name, shape, conf) for name, shape in (shapes or {"paris": "node", "virginia": "node"}).items()]
        for site, peer in itertools.permutations(self.all, 2):
            ports = [peer.proxy_port] if through_proxies and peer.proxy_port else peer.ports
            site.relays[peer.name] = [Relay(port) for port in ports]

    def __enter__(self) -> "Sites":
        return self

    def __exit__(self, *_: object) -> None:
        for site, peer in itertools.permutations(self.all, 2):
            for relay in site.relays.get(peer.name, []):
                relay.cut()
                relay.close()

    def __iter__(self) -> Iterator[Site]:
        return iter(self.all)

    def start(self, **arguments: object) -> list[Site]:
        for site in self.all:
            site.start(**arguments)
        self.wait_linked()
        for site in self.all:
            site.wait_whole()
        return self.all

    def relays(self, site: Site, *others: Site) -> list[Relay]:
        return [relay for other in others or self.all if other is not site for relay in site.relays[other.name] + other.relays[site.name]]

    @contextlib.contextmanager
    def partition(self, site: Site, *others: Site) -> Iterator[None]:
        """Separates a site from the others."""
        for relay in self.relays(site, *others):
            relay.cut()
        yield
        for relay in self.relays(site, *others):
            relay.mend()

    @contextlib.contextmanager
    def load(self, *sites: Site) -> Iterator[Load]:
        load = Load(list(sites or self.all))
        try:
            load.wait_writes()
            yield load
        finally:
            load.stop()

    def wait_state(self, state: str, *sites: Site) -> None:
        pairs = list(itertools.permutations(sites or self.all, 2))
        poll(lambda: all(site.peer(other).get("state") == state for site, other in pairs), 60, f"the sites are {state}", 0.05)

    def wait_linked(self, *sites: Site) -> None:
        self.wait_state("linked", *sites)

    def wait_converged(self, *sites: Site) -> None:
        """Waits until all running nodes have the same data."""
        nodes = [node for site in sites or self.all for node in site.running()]
        poll(lambda: len({call(node, "DEBUG", "DIGEST") for node in nodes}) == 1, 60, "all nodes have the same digest", 0.05)

    def wait_settled(self, *sites: Site) -> None:
        """Waits until no metadata is left, so that every write has arrived, and all running nodes have the same data."""
        self.wait_linked(*sites)
        nodes = [node for site in sites or self.all for node in site.running()]
        poll(lambda: not any(node.info("sites")["site_metadata_keys"] for node in nodes), 60, "no metadata is left", 0.05)
        self.wait_converged(*sites)
