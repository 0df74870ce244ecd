"""Sites of the recommended deployment with every feature on, each on hosts of its own, and a client for each. Needs root."""

import collections
import contextlib
import itertools
import random
import threading

from deployments import Refused, decoded
from differential import Bare
from harness import BIN, SLOW, Workspace
from whole_group import PROXY_PORT, Access, WholeGroup, WholeSetup
from wide_area import WideArea

NAMES = ("paris", "virginia", "tokyo")


class SiteAccess(Access):
    def conf(self, role: str) -> str:
        (self.directory / "site").write_text("site-password\n")
        lines = {"node": f"user site on >site-password +site\nsite-user site\nsite-password-file {self.directory}/site\n",
                 "proxy": "bind *\n"}
        return super().conf(role) + lines.get(role, "")


class Region(WholeGroup):
    """Other sites dial the two proxies that run beside its nodes. The last region has `appendfsync always`."""

    def __init__(self, number: int, space: Workspace, ends: contextlib.ExitStack, access: Access, network: WideArea) -> None:
        self.number = number
        super().__init__(space, ends, WholeSetup("strict", "always" if number == 2 else "aof", joined=True), BIN, access)
        for node in self.nodes:
            network.attach(number, node.host)

    def __repr__(self) -> str:
        return NAMES[self.number]

    def node_conf(self, primary: str | None) -> str:
        conf = f"{super().node_conf(primary)}maxmemory 256mb\nenable-debug-command yes\nauto-aof-rewrite-min-size 8mb\nsite-name {self}\n"
        for number, name in enumerate(NAMES):
            conf += f"site-peer {name} {' '.join(f'{WideArea.address(number, host)}:{PROXY_PORT + 1}' for host in self.hosts[:2])}\n"
        return conf + ("appendfsync always\n" if self.synced else "")


def contended_write(rng: random.Random) -> tuple:
    """Returns a write to one of a few keys that all sites share."""
    element, number = f"e{rng.randrange(8)}", rng.randrange(100)
    writes = {
        "string": [("SET", number), ("SET", number, "PX", 10 * number + 1), ("INCRBY", number), ("INCRBYFLOAT", 0.1), ("GETDEL",)],
        "hash": [("HSET", element, number), ("HDEL", element), ("HINCRBY", element, number)],
        "set": [("SADD", element), ("SREM", element), ("SPOP",)],
        "zset": [("ZADD", number, element), ("ZINCRBY", 0.5, element), ("ZPOPMIN",)],
        "list": [("LPUSH", element), ("RPUSH", element, number), ("LPOP",), ("LREM", 1, element), ("LTRIM", 0, 20)],
        "json": [("JSON.SET", "$", f'{{"n":{number}}}'), ("JSON.NUMINCRBY", "$.n", 1)],
    }
    kind = rng.choice(list(writes))
    general = [("DEL",), ("PEXPIRE", 20 * number), ("PERSIST",), ("RENAME", "any:0")]
    command, *arguments = rng.choice(general if rng.random() < 0.15 else writes[kind])
    return command, f"{'any' if rng.random() < 0.1 else kind}:{rng.randrange(5)}", *arguments


class Application(threading.Thread):
    """Writes numbered transactions through its proxy, and never retries one.

    Each adds its number to a set, increments the shared counters, creates a key and deletes an older one."""

    def __init__(self, region: Region, rng: random.Random) -> None:
        super().__init__(daemon=True)
        self.region, self.rng = region, rng
        self.acknowledged: set[int] = set()
        self.unanswered: set[int] = set()
        self.deleted: set[str] = set()
        self.errors: collections.Counter[str] = collections.Counter()
        self.writing, self.done = threading.Lock(), threading.Event()
        self._numbers = itertools.count()
        self._created: collections.deque[str] = collections.deque()

    def run(self) -> None:
        with self.region.application_host:
            while not self.done.wait(0.1):
                try:
                    with contextlib.closing(self.region.connect_to_proxy("default", 300 * SLOW)) as connection:
                        while not self.done.wait(0.05):
                            with self.writing:
                                self._write(connection, next(self._numbers))
                except (OSError, EOFError, Refused) as error:
                    self.errors[str(error)] += 1

    def _write(self, connection: Bare, number: int) -> None:
        new, old = f"own:{self.region}:{number}", self._created.popleft() if len(self._created) > 100 else "own:none"
        commands = [contended_write(self.rng) for _ in range(3)]
        commands += [("MULTI",), ("SADD", f"numbers:{self.region}", number), ("INCR", "counter"), ("HINCRBY", "counters", "all", 1),
                     ("ZINCRBY", "scores", 1, "all"), ("SET", new, number), ("DEL", old), ("EXEC",)]
        self.unanswered.add(number)
        connection.send_all(commands)
        replies = [connection.read() for _ in commands]
        self.unanswered.remove(number)
        decoded(replies[-1])
        self.acknowledged.add(number)
        self.deleted.add(old)
        self._created.append(new)
