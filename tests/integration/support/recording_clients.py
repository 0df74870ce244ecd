"""Clients that write to a group and read from it, and record what they saw for history.check().

Each is beside a node, in its network, and uses the primary that a sentinel names: the first that answers, from the nearest on. A
RecordingReader stays with one node, whatever its role.
"""

import collections
import itertools
import math
import random
import sys
import threading
import time

from differential import Bare
from harness import SLOW, poll
from history import LIST, Operation

KEY_SECONDS = 0.5  # after this there are other lists and strings, so that none grows long
STEADY = 3  # strings that are written all the time
PAUSE = 0.002


class RecordingClient:
    """`sentinels`: their addresses, nearest first. `patience`: how long it waits for a reply, in s.

    `run` names the history that this one is part of: no other has its keys and values."""

    def __init__(self, name, host, sentinels, patience, run):
        self.name, self.host, self.sentinels, self.run = name, host, sentinels, run
        self.patience = patience * SLOW
        self.operations = []
        self.last = (0.0, None)  # when the newest answered write was sent, and who answered
        self.refusals = collections.Counter()
        self._random = random.Random(name + run)
        self._numbers = itertools.count()
        self._connection = self._at = None
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self):
        self._stop.set()

    def join(self):
        self._thread.join()

    def wait_served(self, seconds=60, since=None):
        """Until a write that is sent from now on is answered."""
        since = since or time.monotonic()
        poll(lambda: self.last[0] > since, seconds, f"a write of {self.name} is answered; refused: {dict(self.refusals)}")

    def answered(self, since):
        """Writes that were sent after this moment."""
        return sum(1 for one in self.operations if one.written and one.answered() and one.sent > since)

    def outage(self, since):
        """The longest time without an answered write."""
        moments = [since, *(one.done for one in self.operations if one.written and one.answered() and one.done > since)]
        return max((after - before for before, after in itertools.pairwise(moments)), default=math.inf)

    def _run(self):
        with self.host:
            while not self._stop.is_set():
                try:
                    if self._connection is None:
                        self._connect()
                    self._exchange()
                    self._stop.wait(PAUSE)
                except (OSError, EOFError, ValueError):
                    self._close()
                    self._stop.wait(0.03)
            self._close()

    def _close(self):
        if self._connection:
            self._connection.close()
            self._connection = None

    def _connect(self):
        for address in self.sentinels:
            try:
                sentinel = Bare(26379, 0.3 * SLOW, address)
            except OSError:
                continue
            try:
                reply = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "g")
            except (OSError, EOFError):
                continue
            finally:
                sentinel.close()
            if reply[0] == "*" and len(reply) > 1:
                (_, host), (_, port) = reply[1]
                self._at = host.decode()
                self._connection = Bare(int(port), self.patience, self._at)
                return
        raise OSError("no sentinel knows a primary")

    def _key(self, kind):
        now = time.monotonic() / KEY_SECONDS
        if kind != LIST and self._random.random() < 0.5:
            return f"{kind}{self.run}.steady{self._random.randrange(STEADY)}"
        return f"{kind}{self.run}.{int(now - self._random.random() / 4)}"

    def _value(self):
        return f"{self.run}.{self.name}.{next(self._numbers)}"

    def _exchange(self):
        """One batch."""
        chance = self._random.random()
        if chance < 0.15:
            self._transaction()
            return
        commands, recorded = [], []

        def add(key, words, written=None):
            commands.append(words)
            recorded.append(Operation(key, self.name, 0.0, written))

        if chance < 0.8:
            for _ in range(self._random.choice([1, 1, 2, 4])):
                value = self._value()
                if self._random.random() < 0.5:
                    key = self._key(LIST)
                    add(key, ("RPUSH", key, value), value)
                else:
                    key = self._key("string:")
                    add(key, ("SET", key, value, *self._random.choice([(), ("GET",), ("GET",)])), value)
        if chance > 0.6:
            key = self._key(LIST)
            add(key, ("LRANGE", key, 0, -1))
            key = self._key("string:")
            add(key, ("GET", key))
        proves = chance > 0.96
        if proves:
            commands.append(("WAIT", 1, 100))
        self._send(commands, recorded)
        for words, one in zip(commands, recorded):
            self._take(one, words, self._connection.read())
        if proves:
            _, copies = self._connection.read()
            if copies.isdigit() and int(copies) >= 1:
                for one in recorded:
                    one.proven = not one.written

    def _transaction(self):
        """A read beside a write in one transaction is as good as the write."""
        value, key, other = self._value(), self._key("string:"), self._key(LIST)
        write = Operation(key, self.name, 0.0, value)
        read = Operation(other, self.name, 0.0, proven=True)
        words = [("LRANGE", other, 0, -1), ("SET", key, value, "GET")]
        self._send([("MULTI",), *words, ("EXEC",)], [read, write])
        replies = [self._connection.read() for _ in range(4)]
        kind, found = replies[-1]
        if kind == "*":
            self._take(read, words[0], found[0])
            self._take(write, words[1], found[1])
        else:
            self._take(read, words[0], (kind, found))
            self._take(write, words[1], (kind, found))

    def _send(self, commands, recorded):
        """Recorded before: what gets no reply may be executed all the same."""
        sent = time.monotonic()
        for one in recorded:
            one.sent = sent
            one.by = f"{self.name} at {self._at}"
        self.operations += recorded
        self._connection.send_all(commands)

    def _take(self, one, words, reply):
        one.done = time.monotonic()
        if reply[0] == "-":
            one.refused = True
            self.refusals[reply[1].decode().split(" ", 1)[0]] += 1
            if reply[1].startswith(b"READONLY"):
                raise OSError("no longer the primary")
            return
        take_reply(one, words, reply)
        if one.written:
            self.last = (one.sent, self._at)


class RecordingReader(RecordingClient):
    """Reads at the node of its host what the others write. That may be old, but must not be lost."""

    def __init__(self, name, host, patience, run):
        super().__init__(name, host, [], patience, run)

    def _connect(self):
        self._at = self.host.address
        self._connection = Bare(6379, self.patience, self._at)

    def _exchange(self):
        commands = [("LRANGE", self._key(LIST), 0, -1), ("GET", self._key("string:"))]
        recorded = [Operation(words[1], self.name, 0.0) for words in commands]
        self._send(commands, recorded)
        for words, one in zip(commands, recorded):
            self._take(one, words, self._connection.read())
        self._stop.wait(2 * PAUSE)


def take_reply(one, words, reply):
    """What a reply that is no error says."""
    if words[0] == "LRANGE":
        one.found = tuple(sys.intern(value.decode()) for _, value in reply[1])
    elif words[0] == "RPUSH":
        one.found = int(reply[1])
    elif words[0] == "GET" or "GET" in words:
        one.found = reply[1].decode() if len(reply) > 1 else None


def read_all(connect, keys):
    """Proven reads of these keys, each beside a write. `connect` returns a connection to the primary, which may still change."""
    connection = None

    def read(key):
        nonlocal connection
        words = ("LRANGE", key, 0, -1) if key.startswith(LIST) else ("GET", key)
        try:
            connection = connection or connect()
            one = Operation(key, "the end", time.monotonic(), proven=True)
            connection.send_all([("MULTI",), words, ("SET", "end", key), ("EXEC",)])
            kind, found = [connection.read() for _ in range(4)][-1]
        except (OSError, EOFError):
            connection = None
            return None
        if kind != "*":
            return None
        one.done = time.monotonic()
        take_reply(one, words, found[0])
        return one

    reads = [poll(lambda key=key: read(key), 30, f"the primary answers a read of {key} beside a write") for key in sorted(keys)]
    connection.close()
    return reads
