"""Writes of every kind for the tests of the archive, and a record of the datasets that they have produced."""

import contextlib
import dataclasses
import itertools
import random
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence

import redis

from archive import DIGEST_COMMANDS, Archiver, digest_from, digest_of, next_second
from deployments import FILLER
from harness import poll, time_limit
from settling import Member

# The ledger of the operational events ignores these keys, and in a cluster they belong to the first shard.
PREFIX = FILLER + "{b}"
NOT_IN_REDIS_7 = {"field expiry", "json", "bloom"}
DAY = 86_400  # No key expires during a test, so a digest does not depend on when it is taken.
_numbers = itertools.count(1)


def _writes_by_kind(number: int, rng: random.Random) -> dict[str, list[tuple]]:
    def key(name: str) -> str:
        return f"{PREFIX}{name}:{rng.randrange(3)}"

    items, stream, fields, document = key("list"), key("stream"), key("expiring-hash"), key("json")
    script = "redis.call('INCRBY', KEYS[1], math.random(100)) return redis.call('SET', KEYS[2], redis.call('TIME')[2])"
    library = f"#!lua name=archived\nredis.register_function('store', function(keys) return redis.call('SET', keys[1], {number}) end)"
    return {
        "string": [("SET", key("string"), rng.randbytes(rng.choice([1, 40, 3000]))), ("INCR", key("counter")),
                   ("SET", key("session"), number, "EX", DAY + number), ("DEL", key("string"))],
        "bits": [("SETBIT", key("bits"), rng.randrange(999), 1), ("PFADD", key("visitors"), number)],
        "list": [("RPUSH", items, number, "FLUSHALL"), ("LTRIM", items, -20, -1)],
        "hash": [("HSET", key("hash"), number % 9, number), ("HINCRBYFLOAT", key("hash"), "sum", 0.5)],
        "set": [("SADD", key("set"), number, f"m{number}"), ("SPOP", key("set"), 2)],
        "sorted set": [("ZADD", key("ranks"), number / 8, number % 11)],
        "stream": [("XADD", stream, "MAXLEN", 9, "*", "n", number), ("XGROUP", "DESTROY", stream, "readers"),
                   ("XGROUP", "CREATE", stream, "readers", 0), ("XREADGROUP", "GROUP", "readers", "one", "COUNT", 2, "STREAMS", stream, ">")],
        "field expiry": [("HSET", fields, number % 5, number), ("HEXPIRE", fields, DAY + number, "FIELDS", 1, number % 5)],
        "json": [("JSON.SET", document, "$", '{"n":1,"items":[]}', "NX"), ("JSON.NUMINCRBY", document, "$.n", number),
                 ("JSON.SET", document, "$.items", f'["é",{number}]')],
        "bloom": [("BF.ADD", key("bloom"), number)],
        "script": [("EVAL", script, 2, key("counter"), key("clock"))],
        "function": [("FUNCTION", "LOAD", "REPLACE", library), ("FCALL", "store", 1, key("called"))],
        "message": [("PUBLISH", "news", number)],
    }


def write_every_kind(node: Member, without: Collection[str] = (), databases: Sequence[int] = (0, 1, 15)) -> None:
    """Changes keys of each type in each database, with single commands and then in a transaction."""
    for database in databases:
        number = next(_numbers)
        rng = random.Random(number)
        single, together = ([words for kind, writes in _writes_by_kind(number, rng).items() if kind not in without for words in writes]
                            for _ in range(2))
        replies = node.pipeline([("SELECT", database), *single, ("MULTI",), *together, ("EXEC",), ("SELECT", 0)])
        assert not [reply for reply in replies[-2] if isinstance(reply, Exception)], replies[-2]


def close_segment(node: Member, flush: bool = True) -> None:
    """Writes without changing the data. The archiver then closes its segment within 10 s, or within 1 s with `flush`."""
    key = f"{PREFIX}nudge"
    node.pipeline([("SELECT", 9 if flush else 0), ("MULTI",), ("SET", key, 1), ("FLUSHDB",) if flush else ("DEL", key), ("EXEC",),
                   ("SELECT", 0)])


def archived_state(archiver: Archiver, primary: Member, flush: bool = True, digest: str = "") -> tuple[int, str]:
    """Waits until a new second restores to the data of a primary that no client writes to. Returns that second and the digest."""
    digest = digest or poll(lambda: digest_of(primary), 60, f"{primary.name} returns its digest")

    def is_stored(second: int) -> bool:
        if archiver.metric("newest_timestamp_seconds") >= second:
            return True
        close_segment(primary, flush)
        return False

    def current_second() -> int | None:
        archiver.wait_following()
        second = next_second()
        poll(lambda: is_stored(second), 180, f"the second {second} is stored", 0.4)
        return second if second in archiver.listed_seconds() and archiver.restored_digest(second) == digest else None

    return poll(current_second, 60, f"the archive has the data of {primary.name}"), digest


@dataclasses.dataclass
class Step:
    sent: float
    acknowledged: float | None = None
    parent: int | None = None  # the step whose data this one changed
    digest: str | None = None  # of the dataset after this step


class History(threading.Thread):
    """Sends transactions to whichever node accepts them. Each one stores its number, and returns the digests before and after it."""

    KEY = f"{PREFIX}step"

    def __init__(self, nodes: Callable[[], Sequence[Member]], flushes: bool = True) -> None:
        super().__init__(daemon=True)
        self.nodes, self.flushes, self.rng = nodes, flushes, random.Random(1)
        self.steps = {0: Step(0)}
        self.acknowledged = 0
        self._ended, self._turn = threading.Event(), threading.Lock()

    def __enter__(self) -> "History":
        self.start()
        self.wait_writes()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self.join()

    def run(self) -> None:
        index = 0
        while not self._ended.wait(0.04):
            with self._turn:
                try:
                    self._write(self.nodes()[index % len(self.nodes())])
                except (OSError, redis.exceptions.RedisError):
                    index += 1

    def _write(self, node: Member) -> None:
        number = len(self.steps)
        first, last = (
            [words for writes in self.rng.sample(list(_writes_by_kind(number, self.rng).values()), 2) for words in writes] for _ in range(2))
        flush = [("SELECT", 2), ("FLUSHDB",)] if self.flushes and self.rng.random() < 0.01 else []
        # The databases at both ends are random, so that some transactions depend on a SELECT in an earlier segment.
        commands = [*DIGEST_COMMANDS, *first, *flush, ("SELECT", 0), ("SET", self.KEY, number, "GET"), ("SELECT", self.rng.randrange(3)),
                    *last, *DIGEST_COMMANDS]
        step = self.steps[number] = Step(time.time())
        replies = node.pipeline([("SELECT", self.rng.randrange(3)), ("MULTI",), *commands, ("EXEC",)])[-1]
        step.acknowledged, step.digest = time.time(), digest_from(*replies[-2:])
        step.parent = int(replies[commands.index(("SET", self.KEY, number, "GET"))] or 0)
        parent = self.steps[step.parent]
        parent.digest = parent.digest or digest_from(*replies[:2])  # Its own reply may have been lost.
        self.acknowledged += 1

    def wait_writes(self, count: int = 5) -> None:
        goal = self.acknowledged + count
        poll(lambda: self.acknowledged >= goal, 90, "the group accepts writes")

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        with self._turn:
            yield

    def check(self, archiver: Archiver, seconds: Sequence[int]) -> str:
        """Checks that each second restores to a dataset that the group had before that second. Returns a summary."""
        surviving, longest, unknown, previous = self._surviving(), 0.0, 0, 0
        for second in sorted(seconds):
            with archiver.restored(second) as node:
                number, digest = int(node.pipeline([("GET", self.KEY)])[0] or 0), digest_of(node)
            step = self.steps[number]
            assert step.sent < second, f"the second {second} has a write that was sent at {step.sent}"
            # The digest is unknown only if the client got no reply, and a failover then discarded the write.
            assert step.digest in (digest, None), f"the second {second} restores to {digest}, but the group had {step}"
            unknown += step.digest is None
            assert number >= previous, f"the second {second} restores to step {number}, and an earlier one to step {previous}"
            previous = number if number in surviving else previous
            missed = (self.steps[later].acknowledged for later in sorted(surviving) if later > number)
            longest = max(longest, second - next(filter(None, missed), second))
        assert unknown <= len(seconds) // 2
        time_limit(longest < 15, f"a restored second is missing a write that was {longest:.1f} s old")
        return f"{len(seconds)} seconds restored, {unknown} of them to an unacknowledged write, and none over {longest:.1f} s behind"

    def _surviving(self) -> set[int]:
        """Returns the steps that led to the last acknowledged one."""
        known = [number for number, step in self.steps.items() if step.acknowledged]
        found, number = set(), known[-1]
        while number:
            found.add(number)
            parent = self.steps[number].parent
            number = parent if parent is not None else max((other for other in known if other < number), default=0)
        return found
