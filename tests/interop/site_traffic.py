"""The requests of a web application at one site, and the worker that drains its buffer. Their data is bounded, whatever their number."""

import contextlib
import itertools
import random
import threading
import time

from deployments import decoded
from differential import Bare
from harness import patience
from sites import Site

USERS, TAGS, SESSION_SECONDS = 50, 20, 5
INVALIDATE = "for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do redis.call('DEL', key) end return redis.call('DEL', KEYS[1])"
DRAIN = [("MULTI",), ("LRANGE", "buffer", 0, -1), ("DEL", "buffer"), ("EXEC",)]


class Routine(threading.Thread):
    """Sends one pipeline in each interval. It never retries or reconnects, so it ends with its first error."""

    INTERVAL = 0.05

    def __init__(self, site: Site) -> None:
        super().__init__(daemon=True)
        self.site, self._done = site, threading.Event()
        self._error: Exception | None = None
        self._connection = Bare(site.entry.port, patience(120))
        self.start()

    def step(self) -> None:
        raise NotImplementedError

    def send(self, commands: list[tuple]) -> list:
        self._connection.send_all(commands)
        return [decoded(self._connection.read()) for _ in commands]

    def run(self) -> None:
        due = time.monotonic()
        with contextlib.closing(self._connection):
            try:
                while not self._done.wait(due - time.monotonic()):
                    self.step()
                    due = max(due + self.INTERVAL, time.monotonic() - 1)  # It makes up for at most a second.
            except Exception as error:
                self._error = error

    def check(self) -> None:
        if self._error:
            raise RuntimeError(f"{type(self).__name__} at {self.site} got an error: {self._error!r}") from self._error

    def stop(self) -> None:
        self._done.set()
        self.join()


class Traffic(Routine):
    """A request is one action of the application, with one to six commands. `rate` is the most that it sends per second."""

    def __init__(self, site: Site, rate: int) -> None:
        self.requests = self.events = 0  # Its events are called "<site>:<number>".
        self._per_step, self._random = max(1, round(rate * self.INTERVAL)), random.Random(site.name)
        self._actions = itertools.cycle([self._session, self._sliding_window, self._fixed_window, self._cache, self._event])
        self._sessions, self._hits, self._pages = itertools.count(), itertools.count(), itertools.count()
        super().__init__(site)

    def step(self) -> None:
        self.send([command for action in itertools.islice(self._actions, self._per_step) for command in action()])
        self.requests += self._per_step

    def _session(self) -> list[tuple]:
        """A visitor logs in and makes two more requests. Every other one logs out, and the rest let their sessions expire."""
        visitor, request = divmod(next(self._sessions), 3)
        key = f"session:{self.site}:{visitor}"
        if request == 0:
            return [("SET", key, "s" * 200, "EX", SESSION_SECONDS)]
        return [("DEL", key) if request == 2 and visitor % 2 else ("GETEX", key, "EX", SESSION_SECONDS)]

    def _sliding_window(self) -> list[tuple]:
        key, now = f"sliding:{self._random.randrange(USERS)}", int(time.time() * 1000)
        return [("MULTI",), ("ZREMRANGEBYSCORE", key, 0, now - 1000), ("ZADD", key, now, f"{self.site}:{next(self._hits)}"),
                ("ZCARD", key), ("EXPIRE", key, 2), ("EXEC",)]

    def _fixed_window(self) -> list[tuple]:
        key = f"fixed:{self._random.randrange(USERS)}:{int(time.time())}"
        return [("INCR", key), ("EXPIRE", key, 2)]

    def _cache(self) -> list[tuple]:
        """Pages have names that never return, and stay until their tag is invalidated."""
        page, request = divmod(next(self._pages), 4)
        key, tag = f"page:{self.site}:{page}", f"tag:{page % TAGS}"
        if request == 0:
            return [("MULTI",), ("SET", key, "p" * 200), ("SADD", tag, key), ("EXEC",)]
        return [("EVAL", INVALIDATE, 1, tag) if request == 3 and page % 7 == 0 else ("GET", key)]

    def _event(self) -> list[tuple]:
        self.events += 1
        return [("RPUSH", "buffer", f"{self.site}:{self.events}")]


class Worker(Routine):
    INTERVAL = 0.1

    def __init__(self, site: Site) -> None:
        self.read: dict[str, list[int]] = {}  # the numbers of each site's events
        super().__init__(site)

    def step(self) -> None:
        for event in self.send(DRAIN)[-1][0]:
            site, number = event.split(":")
            self.read.setdefault(site, []).append(int(number))
