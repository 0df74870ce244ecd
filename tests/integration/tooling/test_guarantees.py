"""Every row of docs/operating/guarantees.md names tests that exist, and that cover each mode for which it promises something."""

import re

import pytest

import guarantees
from deployments import PERSISTENCE, Setup
from harness import ROOT
from operational_events import EVENTS

MODES = ("plain", "strict", "cluster")

pytestmark = pytest.mark.ours


def gaps(page):
    tests = {name for path in ROOT.glob("tests/**/test_*.py") for name in re.findall(r"^def (test_\w+)", path.read_text(), re.M)}
    for row, promises, names in guarantees.rows(page):
        yield from (f"{row}: {name} does not exist" for name in names if name not in tests and name not in EVENTS)
        for mode, promise in zip(MODES, promises, strict=True):
            setups = [Setup(mode, persistence) for persistence in PERSISTENCE]
            covered = any(name in tests or (name in EVENTS and any(map(EVENTS[name].applies_to, setups))) for name in names)
            if promise != "n/a" and not covered:
                yield f"{row}: no test covers {mode} mode"


def test_every_guarantee_is_backed_by_a_test():
    assert list(gaps(guarantees.PAGE)) == []


def test_a_guarantee_without_a_test_is_noticed():
    assert list(gaps("| Flood | Nothing | n/a | Nothing <!--test_a_flood, reset_sentinels--> |")) == [
        "Flood: test_a_flood does not exist", "Flood: no test covers cluster mode"
    ]


@pytest.mark.parametrize("name", ["lose_power", "test_a_minority_with_two_primaries"])
@pytest.mark.parametrize("outcome", ["skipped", "failure", "error", None])
def test_a_cited_test_that_did_not_pass_fails_ci(tmp_path, capsys, name, outcome):
    def case(cited, child="system-out"):
        title = f"{guarantees.EVENT_TEST}[{cited}-1-plain-aof]" if cited in EVENTS else cited
        return f'<testcase name="{title}"><{child}/></testcase>'

    def check(last):
        report = tmp_path / "report.xml"
        report.write_text(f"<testsuite>{''.join(map(case, guarantees.cited() - {name}))}{last}</testsuite>")
        return guarantees.main([report])

    assert check(case(name)) == 0
    assert check(case(name, outcome) if outcome else "") == 1
    assert re.findall(r"cites (\w+)", capsys.readouterr().out) == [name]
