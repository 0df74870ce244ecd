"""Searches for faults with fresh seeds, for a stated time: tests/search 6h

Each kind of job gets a fixed share of the time, and within a kind the job that has waited longest runs next. A job starts only if it
should end in time. Installing and building do not count. Every run is recorded with its commit, seed and result in
build/logs/search/record.tsv, beside its log. The exit status is 1 if a job failed or none passed.
"""

import argparse
import datetime
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterable

from search_jobs import JOBS, SHARES, Job

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORD = ROOT / "build/logs/search/record.tsv"
SEEDS = range(1_000_000, 2_000_000_000)  # These lie above the fixed seeds of the tests, and fit into 31 bits.
RUNS_IN_SHARES = 300  # The shares apply to this many runs, so that a long search of one kind is soon forgotten.
PREPARATION_LIMIT = 2 * 3600


def duration(text: str) -> float:
    if not (match := re.fullmatch(r"(\d+(?:\.\d+)?)([mh])", text)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a time such as 20m or 6h")
    return float(match[1]) * {"m": 60, "h": 3600}[match[2]]


def is_named(job: Job, name: str) -> bool:
    return name in (job.kind, job.name, re.sub(r"-\d+$", "", job.name))


def next_job(jobs: list[Job], history: list[tuple[str, float]], seconds_left: float) -> Job | None:
    """Chooses a job, given the name and the seconds of each earlier run. The history spans searches, so that short ones too
    reach the long jobs in the end."""
    kinds = {job.name: job.kind for job in jobs}
    last_run = {name: index for index, (name, _) in enumerate(history)}
    spent = dict.fromkeys(SHARES, 0.0)
    for name, seconds in history[-RUNS_IN_SHARES:]:
        if name in kinds:
            spent[kinds[name]] += seconds

    def fitting(candidates: Iterable[Job]) -> list[Job]:
        return [job for job in candidates if 60 * job.minutes <= seconds_left]

    # A job is overtaken within its kind only if nothing else can run, because short jobs would otherwise starve the long ones.
    queue = sorted(jobs, key=lambda job: last_run.get(job.name, -1))
    candidates = fitting({job.kind: job for job in reversed(queue)}.values()) or fitting(queue)[:1]
    return min(candidates, key=lambda job: (spent[job.kind] + 60 * job.minutes) / SHARES[job.kind], default=None)


def run_step(name: str, commands: str, limit: float) -> str:
    """Runs the commands and returns their result. None of their processes is left behind."""
    command = [ROOT / "tests/steps/step", f"search/{name}", str(round(limit)), commands]
    # In a session without a terminal, sudo fails instead of waiting for a password.
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, start_new_session=True) as step:
        try:
            return {0: "passed", 77: "skipped", 124: "hung"}.get(step.wait(), "failed")
        finally:
            step.terminate()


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
    rows = re.findall(r"\t(\S+)\t\d+\t(\d+)\t\w+$", record.read_text(), re.M) if record.exists() else []
    history = [(name, float(took)) for name, took in rows]
    results = []
    while job := next_job(jobs, history, seconds):
        result, took = run_job(job, random.choice(SEEDS), record)
        seconds -= took
        history.append((job.name, took))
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
