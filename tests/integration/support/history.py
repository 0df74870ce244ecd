"""Whether what the clients of a group saw can be the history of one server that forgets nothing.

Each value is written once. Replies tell the order of the values of a key: a list has all of them, `SET key value GET` names
the one before. What they leave open is decided by time: who was over before another began stands before it. Any order that
fits will do, so each breach is one that no order explains. It takes linear time, but for some sorting.

A write without a reply may count or not. A read is `proven` if no replaced primary can have answered it: what it finds must
be the newest. Any other read may be old, but what it has found must not be lost.
"""

import bisect
import collections
import dataclasses
import math

UNTOLD = object()
LIST = "list:"  # keys with this prefix are lists, all others are strings

LOST = "answered, and lost"
READ_AND_LOST = "read, and lost later"
UNKNOWN = "a value that nobody wrote"
REFUSED = "refused, and executed all the same"
TWICE = "executed twice"
NO_PREFIX = "two reads that disagree about the order"
PLACE = "not where its reply says"
FORK = "two writes behind the same value"
LATE = "over before the other began, and yet behind it"
NO_ORDER = "no order explains these"


@dataclasses.dataclass(slots=True, eq=False)
class Operation:
    key: str
    by: str  # the client, and who answered it
    sent: float
    written: str | None = None  # None: it only reads
    done: float = math.inf  # inf: there was no reply
    refused: bool = False  # the reply was an error
    found: object = UNTOLD  # the value there (before a write), None without one; of a list all values, or the length after a push
    proven: bool = False

    def answered(self):
        return self.done < math.inf and not self.refused

    def __str__(self):
        if self.key.startswith(LIST):
            what = f"RPUSH {self.key} {self.written}" if self.written else f"LRANGE {self.key}"
            found = f"{len(self.found)} values" if isinstance(self.found, tuple) else self.found
        else:
            what = f"SET {self.key} {self.written}" if self.written else f"GET {self.key}"
            found = self.found
        reply = "no reply" if self.done == math.inf else "refused" if self.refused else "OK" if found is UNTOLD else found
        proven = " (proven)" if self.proven and not self.written else ""
        return f"{self.sent:.4f} to {self.done:.4f}  {self.by}: {what} -> {reply}{proven}"


@dataclasses.dataclass(frozen=True)
class Breach:
    rule: str
    operations: tuple  # the fewest that show it
    detail: str = ""

    def __str__(self):
        lines = sorted({id(o): o for o in self.operations}.values(), key=lambda o: o.sent)
        return "\n    ".join([f"{self.rule}{self.detail and ': ' + self.detail}", *map(str, lines)])


def report(breaches):
    """For each rule how often it was broken, and the shortest explanation of one breach."""
    rules = collections.defaultdict(list)
    for breach in breaches:
        rules[breach.rule].append(breach)
    return "\n".join(f"{len(found)} times {min(found, key=lambda b: len(b.operations))}" for found in rules.values())


def check(operations):
    """All breaches. Lists need a proven read at the end."""
    keys = collections.defaultdict(list)
    for operation in operations:
        keys[operation.key].append(operation)
    return [breach for key, of_key in keys.items() for breach in (_list if key.startswith(LIST) else _string)(of_key)]


class _Run:
    """Operations whose order the replies tell, so nothing else can be between them."""

    def __init__(self):
        self.soonest = self.latest = None  # who was over first, and who was sent last
        self.breaches = []

    def add(self, operations):
        """Those that stand together at the next place."""
        for one in operations:
            if self.latest and one.done < self.latest.sent:
                self.breaches.append(Breach(LATE, (one, self.latest)))
        for one in operations:
            if self.soonest is None or one.done < self.soonest.done:
                self.soonest = one
            if (one.written or one.proven) and (self.latest is None or one.sent > self.latest.sent):
                self.latest = one


def _unfounded(value, writes, reader):
    """The breach of a read that found this value, if it should not exist."""
    if value not in writes:
        return Breach(UNKNOWN, (reader,), str(value))
    return Breach(REFUSED, (writes[value], reader)) if writes[value].refused else None


def _list(operations):
    writes = {one.written: one for one in operations if one.written}
    reads = [one for one in operations if not one.written and isinstance(one.found, tuple)]
    last = max((one for one in reads if one.proven), key=lambda one: one.sent, default=None)
    if last is None:
        return
    places = {value: place for place, value in enumerate(last.found, 1)}
    if len(places) < len(last.found):
        yield Breach(TWICE, (last,), next(v for v, n in collections.Counter(last.found).items() if n > 1))
        return
    unfounded = [breach for value in last.found if (breach := _unfounded(value, writes, last))]
    yield from unfounded

    lost = set()
    for one in writes.values():
        if one.answered() and one.written not in places and one.done < last.sent:
            lost.add(one.written)
            yield Breach(LOST, (one, last))
        elif one.answered() and one.written in places and one.found not in (UNTOLD, places[one.written]):
            yield Breach(PLACE, (one, last), f"{one.written} is at {places[one.written]}")
    at = collections.defaultdict(list)
    for one in reads:
        size = len(one.found)
        if one.found == last.found[:size]:
            at[size].append(one)
            continue
        if one.found[: len(last.found)] == last.found and one.done >= last.sent:
            continue  # it was later
        missing = [value for value in one.found if value not in places]
        for value in missing:
            if value not in lost:
                lost.add(value)
                yield _unfounded(value, writes, one) or Breach(READ_AND_LOST, (writes[value], one, last))
        if not missing:
            place = next(i for i, value in enumerate(one.found) if value != last.found[i])
            yield Breach(NO_PREFIX, (one, last), f"{one.found[place]} or {last.found[place]} at {place + 1}")
    if unfounded:
        return
    run = _Run()
    run.add(at[0])
    for place, value in enumerate(last.found, 1):
        run.add([writes[value]])
        run.add(at[place])
    yield from run.breaches


def _string(operations):
    key = operations[0].key
    writes = {one.written: one for one in operations if one.written}
    writes[None] = Operation(key, "the beginning", -math.inf, done=-math.inf, proven=True)
    behind, readers, forks = {}, collections.defaultdict(list), 0
    for one in operations:
        if not one.answered() or one.found is UNTOLD:
            continue
        if one.found is not None and (breach := _unfounded(one.found, writes, one)):
            yield breach
        elif not one.written:
            readers[one.found].append(one)
        elif one.found in behind:
            forks += 1
            yield Breach(FORK, (behind[one.found], one), str(one.found))
        else:
            behind[one.found] = one

    # Each run begins with a write whose reply names nobody; only those that somebody has seen need to have happened.
    runs, ordered = [], set()
    for value, write in writes.items():
        happened = write.answered() or value in behind or value in readers
        if value is not None and (write.refused or not happened or (write.answered() and write.found is not UNTOLD)):
            continue
        run = _Run()
        while write:
            run.add([write])
            run.add(readers[value])
            ordered.add(value)
            write = behind.get(value)
            value = write and write.written
        runs.append(run)
        yield from run.breaches
    yield from _clashes(runs)
    if not forks and (circle := [one for one in behind.values() if one.written not in ordered]):
        yield Breach(NO_ORDER, tuple(circle))


def _clashes(runs):
    """Of two runs one is first. Breaches where each has somebody who was over before somebody of the other began.

    The zones of Gibbons and Korach (Testing Shared Memories): from the first end to the last beginning, or the other way
    round. Two of the first kind must not overlap, and one of the second kind must not be within one of the first."""
    forward = sorted((run for run in runs if run.soonest.done < run.latest.sent), key=lambda run: run.soonest.done)
    widest = []  # of the first so many, the one that reaches furthest
    for run in forward:
        if widest and widest[-1].latest.sent > run.soonest.done:
            yield _clash(widest[-1], run)
        widest.append(run if not widest or run.latest.sent > widest[-1].latest.sent else widest[-1])
    begins = [run.soonest.done for run in forward]
    for run in runs:
        if run.soonest.done >= run.latest.sent:
            earlier = bisect.bisect_left(begins, run.latest.sent)
            if earlier and widest[earlier - 1].latest.sent > run.soonest.done:
                yield _clash(widest[earlier - 1], run)


def _clash(one, other):
    return Breach(NO_ORDER, tuple(o for o in (one.soonest, one.latest, other.soonest, other.latest) if o.done > -math.inf))
