"""Client applications that write through redis-py: one with a plain address, and one that asks the sentinels."""

from __future__ import annotations

import bisect
import threading
import time

import redis
import redis.sentinel

from no_retry import NO_RETRY, connect

PAUSE_S = 0.003


class Writer:
    """A thread that increments keys of its own, each once, so that a key's value says how often its write was applied.
    It counts errors, and remembers when each write was acknowledged. Without `retries`, it gives up a write that failed."""

    def __init__(self, name: str, client: redis.Redis, retries: bool) -> None:
        self.name = name
        self.errors = 0
        self._client, self._retries = client, retries
        self._keys: list[str] = []  # of the acknowledged writes
        self._times: list[float] = []  # of their acknowledgements
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while not self._stop.is_set():
            given_up = 0 if self._retries else self.errors
            key = f"{self.name}:{len(self._keys) + given_up}"
            try:
                self._client.incr(key)
                self._keys.append(key)
                self._times.append(time.monotonic())
            except redis.exceptions.RedisError:
                self.errors += 1
            time.sleep(PAUSE_S)

    def acknowledged(self) -> int:
        return len(self._times)

    def first_after(self, instant: float) -> float | None:
        """When the first write after that instant was acknowledged, or None."""
        times = self._times
        at = bisect.bisect_right(times, instant)
        # One reply may have been on its way when the primary died: the outage shows as a gap.
        while at < len(times) and times[at] - instant < 0.1:
            at += 1
        return times[at] if at < len(times) else None

    def longest_pause(self, since: float) -> float:
        """The longest time between two acknowledgements, of which the second came after that instant."""
        at = max(1, bisect.bisect_right(self._times, since))
        return max(later - earlier for earlier, later in zip(self._times[at - 1:], self._times[at:]))

    def missing_at(self, node: redis.Redis) -> int:
        """How many acknowledged writes that node does not have."""
        return self._applied_at(node).count(0)

    def duplicated_at(self, node: redis.Redis) -> int:
        """How many acknowledged writes that node has applied more than once."""
        return sum(times > 1 for times in self._applied_at(node))

    def _applied_at(self, node: redis.Redis) -> list[int]:
        batches = (self._keys[begin:begin + 1000] for begin in range(0, len(self._keys), 1000))
        return [int(value or 0) for keys in batches for value in node.execute_command("MGET", *keys)]

    def stop(self) -> None:
        self._stop.set()
        self._thread.join()
        self._client.close()


class PlainWriter(Writer):
    """Knows one address and never retries. It has a single connection, because a pool would hide a disconnect."""

    def __init__(self, name: str, port: int, password: str | None = None, timeout: float = 20) -> None:
        client = connect("127.0.0.1", port, password=password, socket_timeout=timeout, single_connection_client=True)
        super().__init__(name, client, retries=False)


class SentinelWriter(Writer):
    """Asks the sentinels for the primary, and retries a write until it is acknowledged."""

    def __init__(self, name: str, sentinels: list[tuple[str, int]], group: str, password: str | None = None) -> None:
        self._group = group
        options = {"socket_timeout": 0.3, "socket_connect_timeout": 0.3, "retry": NO_RETRY}
        self._sentinel = redis.sentinel.Sentinel(sentinels, sentinel_kwargs=options, retry=NO_RETRY)
        self.use_password(password)
        super().__init__(name, self._client, retries=True)

    def use_password(self, password: str | None) -> None:
        """Logs in with it from the next write on."""
        self._client = self._sentinel.master_for(self._group, socket_timeout=0.5, socket_connect_timeout=0.3, password=password)
