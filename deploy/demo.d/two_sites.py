"""Partitions two active-active sites while a client writes at each, and shows that they converge."""

import pathlib
import time
from collections.abc import Callable
from typing import Any

import redis

from no_retry import connect
from products import Product
from servers import DemoError, Server, free_ports, uninterrupted, wait
from site_relay import SiteRelay

NAMES = ("paris", "virginia")
PARTITION_SECONDS = 3


def digest(client: redis.Redis) -> str:
    return str(client.execute_command("DEBUG", "DIGEST"))


ROWS: dict[str, Callable[[redis.Redis], Any]] = {
    "visits": lambda client: client.get("visits"),
    "cart": lambda client: " ".join(sorted(client.smembers("cart"))),
    "session": lambda client: client.get("session") or "(deleted)",
    "greeting": lambda client: client.get("greeting"),
    "keys with metadata": lambda client: client.info("sites")["site_metadata_keys"],
    "digest of all data": lambda client: digest(client)[:8],
}


class TwoSites:
    """Each site is a single node. The clients never retry, so any error ends the demo."""

    def __init__(self, folder: pathlib.Path, product: Product) -> None:
        self._folder, self._product = folder, product
        self._nodes: list[Server] = []
        self._clients: list[redis.Redis] = []
        self._relays: list[SiteRelay] = []
        self._visits = 0

    def servers(self) -> list[Server]:
        return self._nodes

    def stop(self) -> None:
        for node in self._nodes:
            node.stop()

    def show(self, interactive: bool) -> None:
        print(f"Partitioning two sites for {PARTITION_SECONDS} s while a client at each increments the counter `visits`.")
        self._start()
        while True:
            self._partition()
            self._heal()
            if not interactive:
                return
            input("\n  Press Enter to partition the sites again and watch the live pages, or Ctrl-C to stop.\n")

    def _start(self) -> None:
        ports = free_ports(4)
        self._relays = [SiteRelay(port) for port in ports[:2]]
        conf = "enable-debug-command local\nhttp-bind 127.0.0.1\n"
        conf += "".join(f"site-peer {name} 127.0.0.1:{relay.port}\n" for name, relay in zip(NAMES, self._relays))
        for name, port, page in zip(NAMES, ports, ports[2:]):
            with uninterrupted():
                self._nodes.append(Server(name, self._product.node, self._folder, port, f"{conf}site-name {name}\nhttp-port {page}\n"))
            wait(self._nodes[-1].answers, 30, f"{name} responds")
            self._clients.append(connect("127.0.0.1", port, socket_timeout=30, decode_responses=True))
            print(f"{name}: redis-cli -p {port}, live at http://127.0.0.1:{page}/", flush=True)
        for relay in self._relays:
            relay.start()
        wait(lambda: self._both_have("site_links_up", 1), 60, "the sites are linked")

    def _partition(self) -> None:
        paris, virginia = self._clients
        paris.pipeline().delete("cart").sadd("cart", "book").set("session", "alice").execute()
        self._write_until(lambda: bool(virginia.exists("session")), "the session is at both sites")
        for relay in self._relays:
            relay.partitioned = True
        self._write_until(lambda: self._both_have("site_links_up", 0), "the site link is down")
        print("\nThe sites are partitioned, and both accept writes:")
        for site, command in ((0, "SADD cart cheese"), (1, "SADD cart peanuts"), (0, "DEL session"),
                              (0, "SET greeting bonjour"), (1, "SET greeting hello")):
            print(f"  {NAMES[site]}> {command}", flush=True)
            self._clients[site].execute_command(*command.split())
            until = time.monotonic() + PARTITION_SECONDS / 5
            self._write_until(lambda: time.monotonic() > until, "the next command is due")
        self._print_table()

    def _heal(self) -> None:
        began = time.monotonic()
        for relay in self._relays:
            relay.partitioned = False
        self._write_until(lambda: self._both_have("site_links_up", 1), "the sites are linked again")
        print(f"\nThe partition has ended, and the sites have caught up after {time.monotonic() - began:.1f} s:", flush=True)
        wait(lambda: self._both_have("site_metadata_keys", 0), 60, "the metadata is freed")
        self._print_table()
        paris, virginia = self._clients
        if digest(paris) != digest(virginia) or paris.get("visits") != str(self._visits):
            raise DemoError(f"the sites should have the same data, with {self._visits} visits")
        print(f"\n  The sites acknowledged {self._visits} increments, and each counts once. No client saw an error.", flush=True)

    def _both_have(self, field: str, value: int) -> bool:
        return all(client.info("sites")[field] == value for client in self._clients)

    def _write_until(self, condition: Callable[[], bool], what: str) -> None:
        def write() -> bool:
            try:
                for client in (self._clients[0], *self._clients):  # Paris is busier, so that the counters differ.
                    client.incr("visits")
                    self._visits += 1
            except redis.exceptions.RedisError as error:
                raise DemoError(f"a client got an error: {error}") from error
            return condition()

        wait(write, 60, what)

    def _print_table(self) -> None:
        print("\n" + " " * 22 + "".join(f"{name:>22}" for name in NAMES))
        for name, read in ROWS.items():
            print(f"  {name:20}" + "".join(f"{read(client):>22}" for client in self._clients), flush=True)
