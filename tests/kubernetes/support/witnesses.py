"""The clients that write throughout a scenario, and the verdict on what they saw."""

import contextlib
import itertools
import random
import threading
import time

from harness import poll, time_limit
from release import NODE, SENTINEL, Refused


class Witness(threading.Thread):
    def __init__(self, release, period):
        super().__init__(name=type(self).__name__, daemon=True)
        self.release, self.period, self.ending = release, period, threading.Event()

    def run(self):
        while not self.ending.wait(self.period):
            self.step()


class Writer(Witness):
    """Adds new elements to a set. It never repeats a write, and reconnects after an error."""

    def __init__(self, release, period=0.02):
        super().__init__(release, period)
        self.numbers, self.connection = itertools.count(), None
        self.acknowledged, self.repeated = [], []
        self.reset()

    def reset(self):
        self.errors, self.longest_pause, self.last_write = [], 0, time.monotonic()

    def write(self, element: str) -> None:
        if self.connection("SADD", "written", element) != 1:
            self.repeated.append(element)

    def step(self):
        element = f"{self.name}-{next(self.numbers)}"
        try:
            self.connection = self.connection or self.connect()
            self.write(element)
        except OSError as error:
            if time.monotonic() - self.last_write < 0.1 or not self.errors:
                self.release.say(f"{self.name}: {error!r}")
            self.errors.append(repr(error))
            self.connection = None
            return
        self.acknowledged.append(element)
        pause, self.last_write = time.monotonic() - self.last_write - self.period, time.monotonic()
        self.longest_pause = max(self.longest_pause, pause)
        if pause > 0.5:
            self.release.say(f"{self.name} paused for {pause:.2f} s")


class SentinelClient(Writer):
    """Asks any sentinel for the primary and checks its role, as client libraries do."""

    def connect(self):
        release = self.release
        with release.sentinel(random.choice(list(release.members()) or [0])) as sentinel:
            named = sentinel("SENTINEL", "GET-MASTER-ADDR-BY-NAME", release.group)
        if not named:
            raise Refused("the sentinel names no primary")
        connection = release.connect(named[0], int(named[1]), timeout=1)
        if connection("ROLE")[0] != "master":
            raise Refused("the sentinel names a replica")
        return connection


class ProxyClient(Writer):
    """Keeps one connection to the clients' Service."""

    def __init__(self, release, period=0.02):
        super().__init__(release, period)
        self.service = release.service()

    def connect(self):
        return self.release.connect(self.service, NODE, timeout=90)


class BriefProxyClient(ProxyClient):
    """Opens a connection to the clients' Service for each write."""

    def step(self):
        super().step()
        self.connection = None


class PrimaryWatch(Witness):
    """Writes to every node in turn, including partitioned ones. The role that a node reports proves nothing.

    In a handover, one round can find the old and then the new primary. So two primaries count only if the first still accepts
    a write after the second has."""

    def __init__(self, release):
        super().__init__(release, 0.2)
        self.overlaps, self.writable = [], None

    def accepts_write(self, member):
        with contextlib.suppress(OSError), self.release.node(member, timeout=0.5) as node:
            return node("SET", "probe", member) == "OK"
        return False

    def step(self):
        writable = [member for member in sorted(self.release.members()) if self.accepts_write(member)]
        if len(writable) > 1 and self.accepts_write(writable[0]):
            self.overlaps.append(writable)
        if writable != self.writable:
            self.release.say(f"accepting writes: {writable}")
        self.writable = writable


class Witnesses:
    def __init__(self, release):
        self.release, self.watch, self.writers = release, PrimaryWatch(release), []
        self.figures, self.settings_changed = "", False
        self.watch.start()

    def change_settings(self) -> None:
        """Adds a user and changes an option by command. From now on, `judge` requires both on every node."""
        with self.release.node(self.release.primary()) as primary:
            primary("ACL", "SETUSER", "witness", "on", ">commanded")
            primary("CONFIG", "SET", "slowlog-max-len", 321)
        self.settings_changed = True

    def has_settings(self, member: int) -> bool:
        with self.release.node(member) as node:
            return node("CONFIG", "GET", "slowlog-max-len")[1] == "321" and node("AUTH", "witness", "commanded") == "OK"

    def start_writing(self, change_settings: bool = True) -> None:
        release = self.release
        release.wait_whole(60)
        if change_settings:
            self.change_settings()
        for port, suffix in ((SENTINEL, "-sentinels"), (NODE, "")):
            poll(lambda: release.connect(release.service(suffix), port)("PING"), 60, "the Services lead to the pods", 0.2)
        self.writers = [SentinelClient(release), ProxyClient(release), BriefProxyClient(release, 0.1)]
        for writer in self.writers:
            writer.start()
        self.begin()

    def wait_for_writes(self, seconds=60):
        counts = [len(writer.acknowledged) for writer in self.writers]
        poll(lambda: all(len(writer.acknowledged) > count + 10 for writer, count in zip(self.writers, counts, strict=True)),
             seconds, "all clients are writing", 0.1)

    def begin(self):
        """Forgets the pauses and errors of a scenario's preparation."""
        self.wait_for_writes()
        for writer in self.writers:
            writer.reset()

    def all_pods_were_lost(self):
        """Without volumes, nothing that was written so far can survive."""
        if not self.release.persistent:
            self.settings_changed = False
            for writer in self.writers:
                writer.acknowledged = []

    def judge(self, pause, seconds=90, seamless=False):
        """Requires that the group is whole within `seconds`, that every node has every acknowledged write, and that the
        client with Sentinel support never waited longer than `pause`. If the scenario is `seamless`, the proxy's clients must
        not have waited longer either, and must have seen no error."""
        self.release.wait_whole(seconds)
        self.wait_for_writes()
        acknowledged = {element for writer in self.writers for element in list(writer.acknowledged)}
        direct, *proxied = self.writers
        errors = [error for writer in proxied for error in writer.errors]
        proxied_pause = max(writer.longest_pause for writer in proxied)
        lost = acknowledged - set(self.release.node(self.release.primary())("SMEMBERS", "written"))
        self.figures = (f"lost {len(lost)} of {len(acknowledged)}, pause {direct.longest_pause:.2f} s, "
                        f"through the proxy {proxied_pause:.2f} s and {len(errors)} errors")
        assert not lost, f"acknowledged writes were lost: {sorted(lost)[:10]}"
        for member in self.release.members():
            poll(lambda: acknowledged <= set(self.release.node(member)("SMEMBERS", "written")), 10, f"node {member} has all writes", 0.2)
            if self.settings_changed:
                poll(lambda: self.has_settings(member), 10, f"node {member} has the changed user and option", 0.2)
        assert not any(writer.repeated for writer in self.writers), "a write was executed twice"
        self.assert_one_primary()
        assert not (seamless and errors), f"the proxy's clients saw {errors[:5]}"
        time_limit(direct.longest_pause <= pause, f"the pause exceeded {pause} s: {self.figures}")
        time_limit(not seamless or proxied_pause <= pause, f"the pause through the proxy exceeded {pause} s: {self.figures}")

    def assert_one_primary(self):
        assert self.watch.is_alive() and not self.watch.overlaps, f"several nodes accepted writes: {self.watch.overlaps}"

    def stop(self):
        for witness in (self.watch, *self.writers):
            witness.ending.set()
