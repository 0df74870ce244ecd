"""Searches for faults with fresh seeds, for a stated time: tests/search 6h

Each kind of job gets a fixed share of the time, and within a kind the job that has waited longest runs next. A job starts only if it
should end in time. Installing and building do not count. Every run is recorded with its commit, seed and result in
build/logs/search/record.tsv, beside its log. The exit status is 1 if a job failed or none passed.
"""

import argparse
import collections
import contextlib
import datetime
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Mapping

from search_jobs import JOBS, SHARES, Job

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORD = ROOT / "build/logs/search/record.tsv"
SEEDS = range(1_000_000, 2_000_000_000)  # These lie above the fixed seeds of the tests, and fit into 31 bits.
PREPARATION_LIMIT = 2 * 3600
CLEANUP_LIMIT = 60


def duration(text: str) -> float:
    if not (match := re.fullmatch(r"(\d+(?:\.\d+)?)([mh])", text)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a time such as 20m or 6h")
    return float(match[1]) * {"m": 60, "h": 3600}[match[2]]


def is_named(job: Job, name: str) -> bool:
    return name in (job.kind, job.name, re.sub(r"-\d+$", "", job.name))


def next_job(jobs: list[Job], spent: Mapping[str, float], earlier: list[str], seconds_left: float) -> Job | None:
    """Chooses a job by the seconds that each kind has had, and by the names of the earlier runs in their order."""
    last_run = {name: index for index, name in enumerate(earlier)}

    def priority(job: Job) -> tuple[float, float, int]:
        return spent.get(job.kind, 0) / SHARES[job.kind], -SHARES[job.kind], last_run.get(job.name, -1)

    fitting = [job for job in jobs if 60 * job.minutes <= seconds_left]
    # In a short search, one long job must not take the time of all other kinds.
    per_share = (seconds_left + sum(spent.values())) / sum(SHARES[kind] for kind in {job.kind for job in jobs} or SHARES)
    within_share = [job for job in fitting if spent.get(job.kind, 0) + 60 * job.minutes <= per_share * SHARES[job.kind]]
    return min(within_share or fitting, key=priority, default=None)


def run_step(name: str, commands: str, limit: float) -> str:
    """Runs the commands and returns their result. None of their processes is left behind."""
    command = ["env", "--default-signal=INT", ROOT / "tests/steps/step", f"search/{name}", commands]
    step = subprocess.Popen(command, stdout=subprocess.DEVNULL, process_group=0)
    try:
        return {0: "passed", 77: "skipped"}.get(step.wait(limit), "failed")
    except subprocess.TimeoutExpired:
        return "hung"
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(step.pid, signal.SIGINT)  # This lets the tests remove their directories and namespaces.
            with contextlib.suppress(subprocess.TimeoutExpired):
                step.wait(CLEANUP_LIMIT)
            os.killpg(step.pid, signal.SIGKILL)


def run_job(job: Job, seed: int, record: pathlib.Path) -> tuple[str, float]:
    """Runs and records a job. Returns its result and its duration without the preparation."""
    name, seconds = f"{job.name}-{seed}", 0.0
    commit = subprocess.run(["git", "describe", "--always", "--dirty", "--abbrev=8"], cwd=ROOT, capture_output=True, text=True,
                            check=False).stdout.strip()
    print(f"{job.name}, seed {seed}: ", end="", flush=True)
    if (result := run_step(name, job.preparation, PREPARATION_LIMIT)) == "passed":
        begin = time.monotonic()
        # The preparation has nothing left to build now, but it may set variables.
        result = run_step(name, f"{job.preparation}; SEED={seed}; {job.commands}", 60 * (3 * job.minutes + 10))
        seconds = time.monotonic() - begin
    with record.open("a") as file:
        print(datetime.datetime.now(datetime.UTC).isoformat(timespec="seconds"), commit, job.name, seed, round(seconds), result,
              sep="\t", file=file)
    print(f"{result} after {seconds:.0f} s", flush=True)
    if result != "passed":
        print(f"  See build/logs/search/{name}.log. To repeat it, run: tests/search --seed {seed} {job.name}", flush=True)
    return result, seconds


def search(jobs: list[Job], seconds: float, record: pathlib.Path) -> list[str]:
    """Returns the result of each run. A job that does not pass is not run again."""
    jobs = random.sample(jobs, len(jobs))  # Machines without a record should not all start with the same jobs.
    earlier = re.findall(r"^[^\t]*\t[^\t]*\t([^\t]+)", record.read_text(), re.M) if record.exists() else []
    spent: dict[str, float] = collections.defaultdict(float)
    results = []
    while job := next_job(jobs, spent, earlier, seconds - sum(spent.values())):
        result, took = run_job(job, random.choice(SEEDS), record)
        spent[job.kind] += took
        earlier.append(job.name)
        results.append(result)
        if result != "passed":
            jobs.remove(job)
    return results


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/search", usage="%(prog)s (TIME | --seed SEED | --list) [job or kind ...]",
                                     description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true", help="print the jobs, with their kinds and estimated minutes")
    parser.add_argument("--seed", type=int, help="run each of the named jobs once, with this seed")
    parser.add_argument("names", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_intermixed_args()
    if not options.list and not options.names:
        parser.error("give a time such as 20m or 6h, or name a job after --seed")
    try:
        seconds = 0 if options.list or options.seed is not None else duration(options.names.pop(0))
    except argparse.ArgumentTypeError as error:
        parser.error(str(error))
    if unknown := [name for name in options.names if not any(is_named(job, name) for job in JOBS)]:
        parser.error(f"there is no job or kind named {unknown[0]!r}; --list shows them")
    jobs = [job for job in JOBS if not options.names or any(is_named(job, name) for name in options.names)]

    if options.list:
        print(*(f"{job.name:26}{job.kind:12}{job.minutes:3g} min" for job in jobs), sep="\n")
        return 0
    os.environ["HOLDFAST_CI"] = "1"  # A missing peer is a failure, because a skip would go unnoticed.
    results = search(jobs, seconds, RECORD) if options.seed is None else [run_job(job, options.seed, RECORD)[0] for job in jobs]
    if not results:
        parser.error(f"the shortest of these jobs needs {min(job.minutes for job in jobs):g}m")
    passed, skipped = results.count("passed"), results.count("skipped")
    print(f"{passed} passed, {len(results) - passed - skipped} failed, {skipped} skipped")
    return 0 if passed and passed + skipped == len(results) else 1


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup ignores it.
            signal.signal(number, lambda *_: sys.exit("interrupted"))
    sys.exit(main())
