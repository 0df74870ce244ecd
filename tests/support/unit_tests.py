"""Runs GoogleTest binaries, JOBS (2) processes at a time, and prints the output of those that fail.

Each binary runs as a few shards. CTest would start a process for each test, which costs more under the sanitizers than most
tests do. A test set is a list of binaries that tests/CMakeLists.txt writes to the build directory.
"""

import argparse
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile
import xml.etree.ElementTree

SHARDS = 2
TIMEOUT = round(900 * float(os.environ.get("HOLDFAST_SLOW", "1")))


def run(binary: pathlib.Path, shard: int, skip: str, folder: pathlib.Path) -> tuple[list[xml.etree.ElementTree.Element], str]:
    """The test cases, and the output if anything went wrong. They work in `folder`."""
    folder.mkdir()
    report = folder / "report.xml"
    sharding = {"GTEST_TOTAL_SHARDS": str(SHARDS), "GTEST_SHARD_INDEX": str(shard)}
    command = [str(binary), f"--gtest_output=xml:{report}", f"--gtest_filter=*-{skip}"]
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
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--junit", help="write a JUnit report to this file")
    parser.add_argument("--skip", default="", metavar="PATTERNS", help="tests to leave out, in the syntax of --gtest_filter")
    parser.add_argument("build", type=pathlib.Path, help="such as build/release")
    parser.add_argument("sets", nargs="+", metavar="SET", help="unit_tests, simulators, asan_tests or tsan_tests")
    options = parser.parse_intermixed_args()
    binaries = options.build.resolve() / "bin"
    names = [name for each in options.sets for name in (options.build / f"{each}.txt").read_text().split()]
    names.sort(key=lambda name: -(binaries / name).stat().st_size)  # the longest first, roughly
    suite = xml.etree.ElementTree.Element("testsuite")
    failed = False
    with tempfile.TemporaryDirectory() as scratch, concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        runs = {
            pool.submit(run, binaries / name, shard, options.skip, pathlib.Path(scratch) / f"{name}.{shard}"): name
            for name in names for shard in range(SHARDS)
        }
        for done in concurrent.futures.as_completed(runs):
            cases, output = done.result()
            suite.extend(cases)
            print(f"{runs[done]}: {len(cases)} tests{', FAILED' if output else ''}", flush=True)
            if output:
                failed = True
                print(output[-20000:], flush=True)
    if options.junit:
        xml.etree.ElementTree.ElementTree(suite).write(options.junit)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
