"""tests/bench/costs counts and judges the costs of requests, and no benchmark measures a development build."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest

import harness
from harness import BIN, ROOT
from tiers import missing_peer

pytestmark = pytest.mark.ours
BENCH = ROOT / "tests/bench"
# This runs in a process of its own, because the benchmarks' modules have names that the tests also use.
WITH_MADE_UP_COUNTS = """
import sys, callgrind, costs_main
counts = iter([callgrind.Counts({}, {}), callgrind.Counts(1000, 3)])
costs_main.measure = lambda *_: {{("get", "node"): next(counts)}}
sys.exit(costs_main.main())
"""


def run(*command: str | pathlib.Path, status: int, **environment: str) -> str:
    done = subprocess.run(command, env=os.environ | environment, capture_output=True, text=True, timeout=300 * harness.SLOW, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def fake_build(directory: pathlib.Path, version: str = "holdfast=0.5.0") -> pathlib.Path:
    directory.mkdir()
    for name in ("holdfast-node", "holdfast-sentinel", "bench_load", "valgrind"):
        (directory / name).write_text(f"#!/bin/sh\necho '{version}'\n")
        (directory / name).chmod(0o755)
    return directory


def rows(output: str) -> list[list[str]]:
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in output.splitlines() if line.startswith("| ")][1:]


@pytest.mark.parametrize("instructions, calls, mark, status", [
    (1029, 3, "", 0), (1049, 3, "instructions", 0), (1051, 3, "instructions", 1), (900, 4, "system calls", 0),
])  # fmt: skip
def test_marks_small_increases_and_fails_on_large_ones(tmp_path: pathlib.Path, instructions: int, calls: int, mark: str, status: int) -> None:
    build = fake_build(tmp_path / "release")
    output = run(
        sys.executable, "-B", "-c", WITH_MADE_UP_COUNTS.format(instructions, calls), "get", "--ours", build, "--against", build,
        status=status, PYTHONPATH=f"{BENCH}:{ROOT}/tests/integration/support", PATH=f"{build}:{os.environ['PATH']}",
    )  # fmt: skip
    assert [(row[4], row[-1]) for row in rows(output)] == [(f"{instructions / 1000:.3f}", mark)]


def test_no_benchmark_measures_a_development_build(tmp_path: pathlib.Path) -> None:
    release, dev = fake_build(tmp_path / "release"), fake_build(tmp_path / "dev", "holdfast=0.5.0 (development build)")
    refusal, benchmark = f"{dev}/holdfast-node is a development build", (BENCH / "run", "--no-build", f"--output={tmp_path}")
    for ours, against in ((dev, release), (release, dev)):
        assert refusal in run(BENCH / "costs", "--ours", ours, "--against", against, status=2)
        assert refusal in run(*benchmark, "--ours", ours / "holdfast-node", "--against", against / "holdfast-node", status=1)
    assert refusal in run(*benchmark, "strict-failover", status=1, HOLDFAST_BIN=str(dev))


def test_explains_wrong_arguments(tmp_path: pathlib.Path) -> None:
    command = (BENCH / "costs", "--ours", tmp_path, "--against", tmp_path)
    assert "no such row: got" in run(*command, "got", status=2)
    assert "must be a directory with holdfast-node" in run(*command, status=2)


@pytest.mark.ci
@pytest.mark.timing
def test_counts_the_primary_and_the_proxy() -> None:
    if harness.sanitized():
        pytest.skip("Valgrind cannot run a program that has a sanitizer")
    if not shutil.which("valgrind"):
        missing_peer("needs Valgrind: run `deploy/install-packages costs`")
    table = rows(run(BENCH / "costs", "--smoke", "--ours", BIN, "--against", BIN, "rec*-set", status=0))
    assert [row[:2] for row in table] == [["recommended-set", "primary"], ["recommended-set", "proxy"]]
    for row in table:
        assert 1000 < int(row[2].replace(",", "")) < 1_000_000
        assert 1 < float(row[5]) < 100
