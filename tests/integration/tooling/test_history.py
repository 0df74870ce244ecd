"""The checker of histories: right ones pass, each broken rule is named, and it agrees with a search through all orders."""

import math
import random

import pytest

import history
from history import Operation, check, report


def push(value, sent, done=math.inf, length=history.UNTOLD, **more):
    return Operation("list:1", "client", sent, value, done, found=length, **more)


def lrange(values, sent, done=None, proven=True):
    return Operation("list:1", "client", sent, None, done or sent + 1, found=tuple(values), proven=proven)


def put(value, sent, done=math.inf, before=history.UNTOLD, **more):
    return Operation("string", "client", sent, value, done, found=before, **more)


def get(value, sent, done=None, proven=True):
    return Operation("string", "client", sent, None, done or sent + 1, found=value, proven=proven)


RIGHT = {
    "all of a list": [push("a", 1, 2, 1), push("b", 3, 4, 2), lrange("ab", 5)],
    "a push without a reply counts": [push("a", 1), push("b", 3, 4, 2), lrange("ab", 5)],
    "or not": [push("a", 1), push("b", 3, 4, 1), lrange("b", 5)],
    "a refused push": [push("a", 1, 2, refused=True), lrange("", 5)],
    "an old list": [push("a", 1, 2, 1), push("b", 3, 4, 2), lrange("a", 5, proven=False), lrange("ab", 7)],
    "replies name the value before": [put("a", 1, 9, None), put("b", 1, 9, "a"), put("c", 1, 9, "b"), get("c", 10)],
    "a gap that a write without a reply fills": [put("a", 1, 2, None), put("b", 3), put("c", 5, 6, "b"), get("c", 7)],
    "writes at the same time, in either order": [put("a", 1, 4), put("b", 2, 3), get("b", 5), get("b", 6)],
    "a write that takes effect late": [put("a", 1), put("b", 2, 3), get("b", 4), get("a", 6)],
    "an old value": [put("a", 1, 2), put("b", 3, 4), get("a", 5, proven=False), get("b", 7)],
}

WRONG = {
    "answered": (history.LOST, 2, [push("a", 1, 2, 1), push("b", 3, 4, 2), lrange("a", 5)]),
    "read": (history.READ_AND_LOST, 3, [push("a", 1), lrange("a", 3, proven=False), lrange("", 5)]),
    "nobody wrote": (history.UNKNOWN, 1, [lrange("a", 5)]),
    "refused": (history.REFUSED, 2, [push("a", 1, 2, refused=True), lrange("a", 5)]),
    "twice": (history.TWICE, 1, [push("a", 1, 2, 1), lrange("aa", 5)]),
    "two orders": (history.NO_PREFIX, 2, [push("a", 1), push("b", 1), lrange("ab", 3, proven=False), lrange("ba", 5)]),
    "another place": (history.PLACE, 2, [push("a", 1), push("b", 1, 2, 1), lrange("ab", 5)]),
    "pushes in the wrong order": (history.LATE, 2, [push("b", 1, 2), push("a", 3, 4), lrange("ab", 5)]),
    "a proven read that is old": (history.LATE, 2, [push("a", 1, 2, 1), lrange("", 3), lrange("a", 5)]),
    "two successors": (history.FORK, 2, [put("a", 1, 9, None), put("b", 1, 9, "a"), put("c", 1, 9, "a")]),
    "two first writes": (history.FORK, 2, [put("a", 1, 9, None), put("b", 1, 9, None)]),
    "lost by its successor": (history.LATE, 2, [put("b", 1, 2, "a"), put("a", 3, 4, None)]),
    "a string nobody wrote": (history.UNKNOWN, 1, [get("a", 1)]),
    "a refused string": (history.REFUSED, 2, [put("a", 1, 2, refused=True), get("a", 3)]),
    "a string that is gone": (history.NO_ORDER, 2, [put("a", 1, 2), get(None, 3)]),
    "an older string": (history.NO_ORDER, 3, [put("a", 1, 2), put("b", 3, 4), get("a", 5)]),
    "read once, and then the older one": (history.NO_ORDER, 4, [
        put("a", 1, 2), put("b", 3), get("b", 4, proven=False), get("a", 6)]),
    "to and fro": (history.NO_ORDER, 4, [put("a", 1, 9), put("b", 1, 9), get("a", 10), get("b", 12), get("a", 14)]),
    "behind each other": (history.NO_ORDER, 2, [put("a", 1, 9, "b"), put("b", 1, 9, "a")]),
}


@pytest.mark.parametrize("name", RIGHT)
def test_a_right_history_passes(name):
    assert report(check(RIGHT[name])) == ""


@pytest.mark.parametrize("name", WRONG)
def test_a_broken_rule_is_named_with_the_operations_that_show_it(name):
    rule, size, operations = WRONG[name]
    first, *_ = check(operations)
    assert (first.rule, len(set(first.operations))) == (rule, size), report([first])


def possible(operations, current=None, past=(None,)):
    """Whether the operations on a string can be executed in some order, by trying all."""
    must = [one for one in operations if one.answered()]
    if not must:
        return True
    for one in operations:
        rest = [other for other in operations if other is not one]
        if any(other.done < one.sent for other in rest):
            continue
        if one.found is not history.UNTOLD and one.found != current and (one.written or one.proven or one.found not in past):
            continue
        if possible(rest, one.written or current, (*past, one.written) if one.written else past):
            return True
    return False


def made_history(rng):
    """Up to seven operations, most of whose replies are true."""
    operations, current, past = [], None, [None]
    for moment in range(rng.randint(1, 7)):
        sent, done = moment - rng.choice([0, 0, 0.5, 1.5]), moment + rng.choice([0.1, 0.1, 0.6, 1.6])
        before = current if rng.random() < 0.7 else rng.choice(past)
        if rng.random() < 0.5:
            proven = rng.random() < 0.7
            operations.append(get(before if proven else rng.choice(past), sent, done, proven))
            continue
        value = str(moment)
        past.append(value)
        kind = rng.choice(["plain", "told", "told", "no reply"])
        operations.append(put(value, sent, math.inf if kind == "no reply" else done, before if kind == "told" else history.UNTOLD))
        if kind != "no reply" or rng.random() < 0.5:
            current = value
    return operations


def test_it_finds_an_order_wherever_a_search_does():
    rng, verdicts = random.Random(1), {True: 0, False: 0}
    for _ in range(4000):
        operations = made_history(rng)
        breaches, expected = check(operations), possible(operations)
        assert (not breaches) == expected, "\n".join(map(str, [*operations, report(breaches)]))
        verdicts[expected] += 1
    assert min(verdicts.values()) > 500, verdicts


def test_a_long_history_takes_linear_time():
    """A quadratic one would take hours."""
    operations = [put(str(i), i, i + 5, str(i - 1) if i else None) for i in range(50_000)]
    operations += [push(str(i), i, i + 0.5, i + 1) for i in range(50_000)]
    operations += [lrange([str(n) for n in range(i)], i, proven=i % 2) for i in range(0, 50_001, 5000)]
    assert report(check(operations)) == ""
