"""Decides which cases tests/run, CI and the release gate run. docs/testing.md explains the markers.

HOLDFAST_CI    Makes a missing peer a failure.
HOLDFAST_LONG  Adds the cases that are marked `long`.
HOLDFAST_DRAW  The text from which CI draws its long cases, and the gate its files with I/O threads. Both default to the commit's hash.
"""

import hashlib
import os
from collections.abc import Iterable
from typing import NoReturn

import pytest

CI = bool(os.environ.get("HOLDFAST_CI"))
LONG = bool(os.environ.get("HOLDFAST_LONG"))
DRAW = os.environ.get("HOLDFAST_DRAW", "")


def tier_of(item: pytest.Item) -> str:
    """Returns the first tier that runs this case. A quick test may have parameters that are not quick."""
    markers = {marker.name for marker in item.iter_markers()}
    if "long" in markers:
        return "gate"
    return "quick" if "quick" in markers and not markers & {"ci", "timing"} else "ci"


def includes(item: pytest.Item, tier: str | None) -> bool:
    return tier_of(item) == tier if tier else LONG or tier_of(item) != "gate"


def draw(names: Iterable[str], count: int, seed: str = DRAW) -> list[str]:
    """Chooses `count` names. The choice depends on neither their order nor the version of Python."""
    return sorted(names, key=lambda name: hashlib.sha256(f"{seed} {name}".encode()).digest())[:count]


def draws_io_threads(item: pytest.Item) -> bool:
    """Chooses about half of the files. Their slow cases are left to the search's job `io-threads`."""
    is_slow = item.get_closest_marker("long") or item.get_closest_marker("ci")
    return not is_slow and draw(["with", "without"], 1, f"{DRAW} {item.path.name}") == ["with"]


def cases(names: Iterable[str], fast: Iterable[str] = (), ci: Iterable[str] = ()) -> list:
    """Returns the names as a test's parameters. Those that are in neither `fast` nor `ci` are marked `long`."""
    marks = dict.fromkeys(names, pytest.mark.long)
    chosen = dict.fromkeys(ci, pytest.mark.ci) | dict.fromkeys(fast, ())
    assert chosen.keys() <= marks.keys(), f"these cases do not exist: {chosen.keys() - marks.keys()}"
    return [pytest.param(name, marks=mark) for name, mark in (marks | chosen).items()]


def long(*values: object):
    """Returns one set of a test's parameters that is marked `long`."""
    return pytest.param(*values, marks=pytest.mark.long)


def missing_peer(reason: str) -> NoReturn:
    """Skips a test that needs a program which this machine does not have. In CI the test fails, because a skip would go unnoticed."""
    if CI:
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)
