"""Every row of docs/operating/guarantees.md names tests that exist, and that cover each mode for which it promises something."""

import re

import pytest

from deployments import PERSISTENCE, Setup
from harness import ROOT
from operational_events import EVENTS

MODES = ("plain", "strict", "cluster")

pytestmark = pytest.mark.ours


def gaps(page):
    tests = {name for path in ROOT.glob("tests/*/test_*.py") for name in re.findall(r"^def (test_\w+)", path.read_text(), re.M)}
    for line in re.findall(r"^\| (?!Event \|)(.*) \|$", page, re.M):
        row, *promises, named = line.split(" | ")
        names = re.findall(r"`(\w+)`", named)
        yield from (f"{row}: {name} does not exist" for name in names if name not in tests and name not in EVENTS)
        for mode, promise in zip(MODES, promises, strict=True):
            setups = [Setup(mode, persistence) for persistence in PERSISTENCE]
            covered = any(name in tests or (name in EVENTS and any(map(EVENTS[name].applies_to, setups))) for name in names)
            if promise != "n/a" and not covered:
                yield f"{row}: no test covers {mode} mode"


def test_every_guarantee_is_backed_by_a_test():
    assert list(gaps((ROOT / "docs/operating/guarantees.md").read_text())) == []


def test_a_guarantee_without_a_test_is_noticed():
    assert list(gaps("| Flood | Nothing | n/a | Nothing | `test_a_flood`, `reset_sentinels` |")) == [
        "Flood: test_a_flood does not exist", "Flood: no test covers cluster mode"
    ]
