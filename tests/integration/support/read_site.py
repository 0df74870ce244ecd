"""A primary and its replicas behind a proxy with a read port. Its sentinel never fails over by itself."""

import contextlib
import re
import socket

from harness import Server, Workspace, free_port, poll
from proxies import PlainClient, ThreadedServer, encode, proxy_metrics, start_proxy
from settling import settled

NODE_CONF = 'save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\nenable-debug-command yes\n'


def port_of(client: PlainClient) -> int:
    """Returns the port of the node that serves the client."""
    return int(re.search(r"tcp_port:(\d+)", client("INFO server"))[1])


def wait_states(proxy: Server, **counts: int) -> None:
    wanted = {f"read_nodes:{state}": count for state, count in counts.items()}
    poll(lambda: wanted.items() <= proxy_metrics(proxy).items(), 60, f"the read port's nodes are {counts}")


class ListingSentinel(ThreadedServer):
    """Reports the site's nodes by host name. It is its own group."""

    name = "myprimary"

    def __init__(self, site: "ReadSite", down_after_ms: int) -> None:
        self.site, self.sentinels, self.responds = site, [self], True
        self.fields = ["down-after-milliseconds", down_after_ms, "busy-timeout", 600_000]
        super().__init__()

    def serve(self, connection: socket.socket) -> None:
        with PlainClient(connected=connection) as peer:
            while (words := peer.read()) and self.responds:
                replicas = [["ip", "localhost", "port", node.port] for node in self.site.replicas]
                replies = {"MASTER": encode(self.fields), "GET-MASTER-ADDR-BY-NAME": encode(["localhost", self.site.primary.port]),
                           "REPLICAS": b"*%d\r\n" % len(replicas) + encode(*replicas)}
                connection.sendall(replies.get(words[1], b"*0\r\n"))


class ReadSite:
    def __init__(self, space: Workspace, ends: contextlib.ExitStack, replicas: int = 2, conf: str = "", proxy_conf: str = "",
                 down_after_ms: int = 600_000, **primary: object) -> None:
        self.space, self.ends, self.conf, self.port = space, ends, NODE_CONF + conf, free_port()
        self.primary = space.node("primary", self.conf, **primary)
        self.primary.cli("SET", "k", "v")
        self.replicas: list[Server] = []
        for _ in range(replicas):
            self.add_replica()
        self.sentinel = ListingSentinel(self, down_after_ms)
        ends.callback(self.sentinel.close)
        self.proxy = start_proxy(space, self.sentinel, f"proxy-read-port {self.port}\nproxy-read-max-lag 600000\n{proxy_conf}")
        wait_states(self.proxy, in_sync=replicas, down=0)

    def add_replica(self, conf: str = "", source: int | None = None) -> Server:
        conf = f"{self.conf}replicaof 127.0.0.1 {source or self.primary.port}\n{conf}"
        node = self.space.node(f"replica{len(self.space.processes)}", conf)
        poll(lambda: settled([node]), 30, "the replica is in sync")
        self.replicas.append(node)
        return node

    def client(self) -> PlainClient:
        return self.ends.enter_context(PlainClient(self.port))

    def node_of(self, client: PlainClient) -> Server:
        port = port_of(client)
        return next(node for node in (self.primary, *self.replicas) if node.port == port)

    def wait_served(self, client: PlainClient, node: Server) -> None:
        poll(lambda: port_of(client) == node.port, 30, f"{node.name} serves the client")
