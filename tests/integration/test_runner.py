"""tests/run selects, limits and counts its steps, and pytest runs the cases of the requested tier."""

import os
import pathlib
import re
import subprocess
import sys

import pytest

import guarantees
import tiers
from harness import ROOT, poll
from newer_servers import newer_server
from operational_events import EVENTS

pytestmark = pytest.mark.ours


def run(*command, cwd=ROOT, **variables):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}
    return subprocess.run(command, cwd=cwd, env=inherited | variables, capture_output=True, text=True, check=False)


def listed(*arguments):
    return [line.split()[0] for line in run("tests/run", "--list", *arguments).stdout.splitlines()]


def collected(*arguments, **variables):
    done = run(sys.executable, "-B", "-m", "pytest", "--collect-only", "tests/integration/test_events.py", *arguments, **variables)
    return set(re.findall(rf"{guarantees.EVENT_TEST}\[(.+)\]", done.stdout))


@pytest.fixture
def steps(tmp_path):
    (tmp_path / "tests").symlink_to(ROOT / "tests")
    return lambda script: run("bash", "-c", f". tests/support/commands.sh; . tests/support/steps.sh; {script}; finish", cwd=tmp_path)


def test_long_steps_are_selected_by_name():
    assert listed() == ["install", "tidy", "unit", "integration"]
    assert listed("arm64", "events-long-2") == ["install", "arm64", "events-long-2"]
    assert listed("fuzz-bus") == ["install", "fuzz-bus-1", "fuzz-bus-2"]
    assert listed("--long", "unit") == ["install", "unit", "unit-long"]
    assert listed("--long") == listed("--ci") + ["unit-asan", "tsan"] + listed("long")[1:]
    assert run("tests/run", "--list", "events-long-99").returncode == 2


def test_a_step_that_exceeds_its_limit_fails_and_leaves_no_process(steps, tmp_path):
    done = steps("step slow within 5 bash -c 'sleep 300 & echo $! >pid; wait'; step next within 300 true")
    assert done.returncode == 1 and "limit of 5 seconds" in done.stdout and done.stdout.endswith("1 passed, 1 failed\n")
    program = pathlib.Path("/proc", (tmp_path / "pid").read_text().strip(), "exe")
    poll(lambda: not program.exists(), 20, "the step's background process has ended")


def test_a_step_can_skip_itself(steps):
    done = steps("step one within 300 bash -c 'echo It needs root.; exit 77'")
    assert done.returncode == 0 and "It needs root." in done.stdout and done.stdout.endswith("0 passed, 0 failed, 1 skipped\n")


@pytest.mark.parametrize("outcome, status", [("", 0), ("<skipped/>", 1)])
def test_a_required_step_fails_if_its_test_is_skipped(steps, outcome, status):
    assert steps(f"report() {{ echo '<testcase>{outcome}</testcase>' >$REPORT; }}; step one without_skips report").returncode == status


def test_ci_runs_the_cited_events_and_a_reproducible_share_of_the_others():
    first, again, second = (collected(HOLDFAST_CI="1", HOLDFAST_DRAW=commit) for commit in "aab")
    assert first == again != second
    assert {case.partition("-")[0] for case in first & second} >= guarantees.cited() & EVENTS.keys()
    assert set() < collected() < first


def test_the_parts_of_the_long_tier_together_run_every_event_once():
    one, two = (collected(f"--part={part}/2", HOLDFAST_LONG="1", HOLDFAST_PREVIOUS_BIN="previous") for part in (1, 2))
    assert one and two and not one & two
    assert {case.partition("-")[0] for case in one | two} == EVENTS.keys()


@pytest.mark.parametrize("variable", ["HOLDFAST_PEERS", "PATH"])
@pytest.mark.parametrize("ci, outcome", [(False, pytest.skip.Exception), (True, pytest.fail.Exception)])
def test_a_missing_peer_fails_only_in_ci(monkeypatch, tmp_path, variable, ci, outcome):
    monkeypatch.setattr(tiers, "CI", ci)
    monkeypatch.delenv("HOLDFAST_PEERS", raising=False)
    monkeypatch.setenv(variable, str(tmp_path))
    with pytest.raises((pytest.skip.Exception, pytest.fail.Exception)) as raised:
        newer_server("redis=8.8.0")
    assert raised.type is outcome
