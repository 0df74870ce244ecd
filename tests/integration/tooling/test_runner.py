"""The runners report every failure of their steps, and pytest runs the cases of the requested tier."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

import guarantees
import tiers
from harness import ROOT, poll
from newer_servers import newer_server
from operational_events import EVENTS

sys.path.insert(0, str(ROOT / "tests/steps"))

import search  # noqa: E402

pytestmark = pytest.mark.ours


def run(*command, cwd=ROOT, **variables):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}
    return subprocess.run(command, cwd=cwd, env=inherited | variables, capture_output=True, text=True, check=False)


def collected(*arguments, **variables):
    done = run(sys.executable, "-B", "-m", "pytest", "--collect-only", "tests/integration/failover/test_events.py", *arguments, **variables)
    return set(re.findall(rf"{guarantees.EVENT_TEST}\[(.+)\]", done.stdout))


def run_steps(root: pathlib.Path, steps: str) -> tuple[int, dict[str, str]]:
    """Returns CTest's exit status, and its result for each step."""
    shutil.copytree(ROOT / "tests/steps", root / "tests/steps")
    (root / "tests/support").symlink_to(ROOT / "tests/support")
    (root / "tests/steps/trial.cmake").write_text(steps)
    done = run("bash", "-c", "cmake -S tests/steps -B build -G Ninja -D STEPS=trial.cmake && ctest --test-dir build -j 2", cwd=root)
    return done.returncode, dict(re.findall(r"Test +#\d+: (\S+) \.+[ *]+(\w+)", done.stdout))


def test_a_failed_step_stops_only_the_steps_that_need_it(tmp_path: pathlib.Path) -> None:
    status, results = run_steps(tmp_path, """
        step(broken 1 RUN "echo The reason.; false | cat; true")
        step(dependent 1 NEEDS broken RUN true)
        step(other 1 COMPUTES RUN true)""")
    assert status != 0 and results == {"broken": "Failed", "dependent": "Not", "other": "Passed"}
    assert (tmp_path / "build/logs/broken.log").read_text() == "The reason.\n"


def test_only_an_optional_step_can_skip_itself(tmp_path: pathlib.Path) -> None:
    _, results = run_steps(tmp_path, 'step(optional 1 OPTIONAL RUN "exit 77")\nstep(required 1 RUN "exit 77")')
    assert results == {"optional": "Skipped", "required": "Failed"}


def test_the_gate_continues_only_on_the_same_commit(tmp_path: pathlib.Path) -> None:
    shutil.copytree(ROOT / "tests/steps", tmp_path / "tests/steps")
    shutil.copy(ROOT / "tests/gate", tmp_path / "tests")
    (tmp_path / "tests/support").mkdir()
    (tmp_path / "tests/support/commands.sh").write_text("LOGS=$PWD/build/logs\ninstall_for() { true; }\n")
    (tmp_path / "tests/steps/gate.cmake").write_text(
        'step(first 1 RUN "echo first >>build/ran")\nstep(second 1 NEEDS first RUN "echo second >>build/ran; test -e build/repaired")\n')
    (tmp_path / ".gitignore").write_text("build\n")
    commit = "git add . && git -c user.name=Test -c user.email=test@example.com commit --allow-empty -m Commit"

    def gate(*arguments: str) -> tuple[bool, list[str], bool]:
        done = run("tests/gate", *arguments, cwd=tmp_path)
        ran = (tmp_path / "build/ran").read_text().split()
        (tmp_path / "build/ran").unlink()
        return done.returncode == 0, ran, "The step second had failed" in done.stdout

    assert run("sh", "-c", f"git init && {commit}", cwd=tmp_path).returncode == 0
    assert gate() == (False, ["first", "second"], False)
    (tmp_path / "build/repaired").touch()
    assert gate("--continue") == (True, ["second"], True)
    assert gate() == (True, ["first", "second"], False)
    assert run("sh", "-c", commit, cwd=tmp_path).returncode == 0
    assert gate("--continue") == (True, ["first", "second"], False)


@pytest.mark.parametrize("tier", ["ci", "gate"])
def test_the_steps_are_valid_and_need_only_steps_that_exist(tmp_path: pathlib.Path, tier: str) -> None:
    assert run("cmake", "-S", "tests/steps", "-B", tmp_path, "-G", "Ninja", f"-DSTEPS={tier}.cmake").returncode == 0
    steps = json.loads(run("ctest", "--show-only=json-v1", cwd=tmp_path).stdout)["tests"]
    names = run("tests/steps/run", tier, "--list").stdout.split()
    assert sorted(step["name"] for step in steps) == sorted(names) != []
    for step in steps:
        assert_valid(step["command"][-1])
        assert all(set(each["value"]) <= set(names) for each in step["properties"] if each["name"] == "FIXTURES_REQUIRED")
    assert run("tests/steps/run", tier, "missing").returncode == 2
    assert "[--list] [step...]" in run("tests/steps/run", tier, "--help").stdout


def assert_valid(commands: str) -> None:
    """Checks the syntax of the commands, and that the files which they name exist."""
    assert run("bash", "-n", "-c", commands).returncode == 0, commands
    paths = " ".join(re.findall(r"\b(?:tests|deploy)/[\w/.{},*-]+", commands))
    assert run("bash", "-c", f"ls -d {paths}").stderr == ""


def test_the_jobs_of_the_search_are_valid_and_set_only_variables_that_a_test_reads() -> None:
    known = run("git", "grep", "-ohE", r"HOLDFAST_\w+", "tests", ":!tests/steps").stdout.split()
    assert len({job.name for job in search.JOBS}) == len(search.JOBS)
    for job in search.JOBS:
        assert_valid(f"{job.preparation}; {job.commands}")
        assert set(re.findall(r"HOLDFAST_\w+", job.commands)) <= set(known), job.name


@pytest.mark.parametrize("hours", [2, 6])
def test_searches_keep_to_their_time_and_shares_and_together_run_every_job(hours: int) -> None:
    history: list[tuple[str, float]] = []
    shares = dict.fromkeys(search.SHARES, 0.0)
    for _ in range(150 // hours):
        seconds_left = 3600.0 * hours
        while job := search.next_job(search.JOBS, history, seconds_left):
            seconds_left -= 60 * job.minutes
            shares[job.kind] += job.minutes / (150 * 60)
            history.append((job.name, 60 * job.minutes))
        assert 0 <= seconds_left < 60
    assert shares == pytest.approx(search.SHARES, abs=0.05)
    assert dict(history).keys() == {job.name for job in search.JOBS}


@pytest.fixture
def record(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> pathlib.Path:
    (tmp_path / "tests").symlink_to(ROOT / "tests")
    monkeypatch.setattr(search, "ROOT", tmp_path)
    return tmp_path / "record.tsv"


def test_a_search_records_a_fresh_seed_for_each_run_and_does_not_retry_a_failure(record: pathlib.Path) -> None:
    job = search.Job("soaks", "third-fails", 1, "true", "echo $SEED >>seeds; (($(wc -l <seeds) < 3))")
    assert search.search([job], 3600, record) == ["passed", "passed", "failed"]
    seeds = (record.parent / "seeds").read_text().split()
    rows = [line.split("\t") for line in record.read_text().splitlines()]
    assert [row[3] for row in rows] == seeds and len(set(seeds)) == 3 and rows[-1][-1] == "failed"


def test_a_job_that_hangs_is_stopped_and_leaves_no_process(record: pathlib.Path) -> None:
    assert search.run_step("slow", "trap 'touch cleaned' EXIT; sleep 300 & echo $! >pid; wait", 5) == "hung"
    assert (record.parent / "cleaned").exists()
    program = pathlib.Path("/proc", (record.parent / "pid").read_text().strip(), "exe")
    poll(lambda: not program.exists(), 20, "the job's background process has ended")


def test_a_job_that_skips_every_test_has_not_passed(record: pathlib.Path) -> None:
    tests = "pytest dev --kind=redis tests/integration/monitoring/test_backup.py"
    assert search.run_step("none", tests, 300) == "skipped"
    assert search.run_step("some", f"{tests} tests/integration/tooling/test_power_cut_model.py", 300) == "passed"


@pytest.mark.parametrize("options, summary", [([], "1 skipped"), (["--no-skips"], "1 error"), (["--repeat=3"], "3 skipped")])
def test_a_test_can_be_required_or_repeated(options: list[str], summary: str) -> None:
    only_for_holdfast = f"{__file__}::test_only_an_optional_step_can_skip_itself"
    assert summary in run(sys.executable, "-B", "-m", "pytest", "--kind=redis", only_for_holdfast, *options).stdout


def test_ci_runs_the_cited_events_and_a_reproducible_share_of_the_others():
    first, again, second = (collected(HOLDFAST_DRAW=commit) for commit in "aab")
    assert first == again != second
    assert {case.partition("-")[0] for case in first & second} >= guarantees.cited() & EVENTS.keys()
    assert set() < collected("-m", "not ci") < first


def test_the_commit_gives_io_threads_to_half_of_the_files_and_to_their_shared_fixtures(tmp_path: pathlib.Path) -> None:
    for number in range(40):
        (tmp_path / f"test_{number}.py").write_text(
            "import os, pytest\n"
            "@pytest.fixture(scope='module')\ndef threads(): return os.environ.get('HOLDFAST_IO_THREADS')\n"
            "def test_fails_with_threads(threads): assert not threads\n")

    def files_with_threads(commit: str, *options: str) -> set[str]:
        done = run(sys.executable, "-B", "-m", "pytest", "-p", "conftest", *options, cwd=tmp_path, PYTHONPATH=str(ROOT / "tests"),
                   HOLDFAST_DRAW=commit)
        files = set(re.findall(r"FAILED (\w+)", done.stdout))
        assert f"{40 - len(files)} passed" in done.stdout and done.stdout.count("HOLDFAST_IO_THREADS=3") == len(files)
        return files

    first, again, second = (files_with_threads(commit, "--draw-io-threads") for commit in "aab")
    assert first == again != second and 10 < len(first) < 30
    assert files_with_threads("a") == set()


def test_the_parts_of_a_job_together_run_every_event_once():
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
