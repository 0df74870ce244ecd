#!/usr/bin/env python3
"""Runs the unit tests of a build, each folder's in one process, or two: a process of its own for each test, as CTest has it,
costs more under the sanitizers than most tests do.

  unit_tests.py <folder of the test binaries> <JUnit file> [further binary]...

Each folder of tests/unit has a binary there, but for the benchmarks', which the sanitizers' builds do not have.
JOBS (2) processes at a time. What a process printed is shown if a test in it failed, or if it ended before its tests did.
"""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile
import xml.etree.ElementTree

UNIT = pathlib.Path(__file__).resolve().parents[1] / "unit"
SHARDS = 2
TIMEOUT = 900


def run(binary: pathlib.Path, shard: int, folder: pathlib.Path) -> tuple[list[xml.etree.ElementTree.Element], str]:
    """The test cases, and the output if anything went wrong. They work in `folder`."""
    folder.mkdir()
    report = folder / "report.xml"
    sharding = {"GTEST_TOTAL_SHARDS": str(SHARDS), "GTEST_SHARD_INDEX": str(shard)}
    command = [str(binary), f"--gtest_output=xml:{report}", "--gtest_filter=-*/Planted.*"]
    try:
        done = subprocess.run(command, cwd=folder, env=os.environ | sharding, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=TIMEOUT, check=False)
        status, output = done.returncode, done.stdout
    except subprocess.TimeoutExpired as late:
        status, output = -1, (late.stdout or b"") + f"\nnot done within {TIMEOUT} s".encode()
    cases = []
    if report.exists():
        cases = list(xml.etree.ElementTree.parse(report).iter("testcase"))
    if status != 0 and not any(case.find("failure") is not None for case in cases):
        case = xml.etree.ElementTree.Element("testcase", name=f"{binary.name} ended with {status}")
        xml.etree.ElementTree.SubElement(case, "failure")
        cases.append(case)
    return cases, "" if status == 0 else output.decode(errors="replace")


def main() -> int:
    binaries, junit = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
    tested = sorted({folder for folder in UNIT.glob("*/*") if any(folder.rglob("*.cc"))} - {UNIT / "tests/bench"})
    names = ["test_" + "_".join(folder.relative_to(UNIT).parts) for folder in tested] + sys.argv[3:]
    names.sort(key=lambda name: -(binaries / name).stat().st_size)  # the longest first, roughly
    suite = xml.etree.ElementTree.Element("testsuite")
    failed = False
    with tempfile.TemporaryDirectory() as scratch, concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        runs = {
            pool.submit(run, binaries / name, shard, pathlib.Path(scratch) / f"{name}.{shard}"): name
            for name in names for shard in range(SHARDS)
        }
        for done in concurrent.futures.as_completed(runs):
            cases, output = done.result()
            suite.extend(cases)
            print(f"{runs[done]}: {len(cases)} tests{', FAILED' if output else ''}", flush=True)
            if output:
                failed = True
                print(output[-20000:], flush=True)
    xml.etree.ElementTree.ElementTree(suite).write(junit)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
