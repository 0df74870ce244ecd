"""Compares the instructions and system calls per request with the previous release.

    tests/bench/costs                             installs what it needs, builds both versions and compares all rows
    tests/bench/costs get 'recommended-*'         compares only these rows
    tests/bench/costs --ours DIR --against DIR    compares existing programs, and builds nothing

It marks the rows that cost over 3% more. It exits with 1 if a row needs over 5% more instructions, and with 2 if it cannot measure.
"""

import argparse
import fnmatch
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import builds
import cost_table
import machine
from request_costs import ROUNDS, ROWS, Costs, measure
from servers import BIN, OTHER, OURS, Failure, Make, ReplyError

NAMES = [work.title for works in ROWS.values() for work in works]
PROGRAMS = ("holdfast-node", "holdfast-sentinel")


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tests/bench/costs", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=["*"], help=f"a name or a pattern: {', '.join(NAMES)}")
    parser.add_argument("--ours", metavar="DIR", type=pathlib.Path, help="measure these programs instead of building the release preset")
    parser.add_argument("--against", metavar="DIR", type=pathlib.Path, help="compare with these programs instead of the previous release")
    parser.add_argument("--smoke", action="store_true", help="only show that counting works: two rounds, any build and no verdict")
    chosen = parser.parse_args()
    if unknown := [pattern for pattern in chosen.rows if not fnmatch.filter(NAMES, pattern)]:
        parser.error(f"no such row: {', '.join(unknown)}. The rows are {', '.join(NAMES)}.")
    chosen.rows = {name for pattern in chosen.rows for name in fnmatch.filter(NAMES, pattern)}
    return chosen


def progress(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def check_programs(directory: pathlib.Path, smoke: bool) -> None:
    if not all(os.access(directory / program, os.X_OK) for program in PROGRAMS):
        raise Failure(f"{directory} must be a directory with {' and '.join(PROGRAMS)}.")
    if not smoke:
        builds.require_optimized(directory / "holdfast-node")


def build_ours() -> pathlib.Path:
    progress("Building the release preset.")
    builds.build(*PROGRAMS, "bench_load")
    return builds.RELEASE


def build_previous() -> pathlib.Path:
    commit = (machine.ROOT / "tests/support/previous_release").read_text().strip()
    progress(f"Getting the programs of the previous release, {commit}.")
    return machine.ROOT / subprocess.check_output(["tests/support/build_release", "--optimized", commit], cwd=machine.ROOT, text=True).strip()


def programs(chosen: argparse.Namespace) -> tuple[pathlib.Path, pathlib.Path]:
    """Returns the directories of our programs and of the others. Named ones are checked first, because a build takes minutes."""
    for directory in filter(None, (chosen.ours, chosen.against)):
        check_programs(directory, chosen.smoke)
    if chosen.ours and chosen.against:
        if not shutil.which("valgrind"):
            raise Failure("Valgrind is missing. Run `deploy/install-packages costs`.")
        return chosen.ours, chosen.against
    subprocess.run(["deploy/install-packages", "build", "costs"], cwd=machine.ROOT, stdout=sys.stderr, check=True)
    directories = chosen.ours or build_ours(), chosen.against or build_previous()
    for directory in directories:
        check_programs(directory, chosen.smoke)
    return directories


def load_generator(*directories: pathlib.Path) -> pathlib.Path:
    for directory in directories:
        if (directory / "bench_load").is_file():
            return directory.absolute() / "bench_load"
    raise Failure(f"bench_load is in none of {', '.join(map(str, directories))}. Build that target of the `release` preset.")


def main() -> int:
    chosen = arguments()
    ours, against = programs(chosen)
    generator = load_generator(ours, against, BIN)
    makes = Make(OURS, ours / "holdfast-node"), Make(OTHER, against / "holdfast-node")
    # The servers and the client inherit this policy and share a core. Then none preempts another by waking up, so they take turns.
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    costs: dict[str, Costs] = {OURS: {}, OTHER: {}}
    for setup, works in ROWS.items():
        if selected := [work for work in works if work.title in chosen.rows]:
            progress(f"Counting {', '.join(work.title for work in selected)}.")
            for make in makes:
                costs[make.name] |= measure(make, setup, selected, generator, 2 if chosen.smoke else ROUNDS)
    table, failed = cost_table.compare(costs[OURS], costs[OTHER])
    print(f"This build: {makes[0].version()}\nBefore:     {makes[1].version()}\n\n{table}\n")
    if chosen.smoke:
        print("This was a smoke run, so the figures mean nothing.")
        return 0
    excess = f"over {cost_table.LIMIT:.0%} more instructions per request, or more than a row's own limit"
    print(f"FAILED: These rows need {excess}: {' '.join(failed)}" if failed else f"No row needs {excess}.")
    return 1 if failed else 0


if __name__ == "__main__":
    # Leave through the contexts that end the servers.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    try:
        sys.exit(main())
    except (Failure, ReplyError, OSError, subprocess.CalledProcessError) as problem:
        progress(str(problem))
        sys.exit(2)
