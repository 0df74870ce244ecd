"""Runs operational events on a deployment, one after the other, and explains the first that violates an invariant."""

import contextlib
import random
import shutil
import time

import redis

from harness import ROOT, Workspace
from ledger import Ledger, Violation
from operational_events import EVENTS

LOGS = ROOT / "build/logs/events"


def happen(deployment, ledger, name, seed):
    event = EVENTS[name]
    began, acknowledged, lost, disturbed = time.monotonic(), ledger.acknowledged, ledger.lost, ledger.disturbed
    random.seed(seed)  # The faults of faults.py use the global generator.
    for member in deployment.members:
        member.note(f"event {name}:{seed}")
    with deployment.patient() if event.planned else contextlib.nullcontext():
        ledger.begin()
        event.act(deployment, ledger, random.Random(f"{name}:{seed}"))
        ledger.settle()
    space = deployment.space
    complaints = [text for process in space.processes if not process.running() for text in process.complaints()]
    space.processes[:] = [process for process in space.processes if process.running()]
    if complaints := complaints + deployment.complaints():
        raise Violation("\n".join(complaints))
    print(f"{deployment.setup} {f'{name}:{seed}':62} {time.monotonic() - began:5.1f} s, {ledger.acknowledged - acknowledged:5} writes,"
          f" {ledger.lost - lost:4} lost and {ledger.disturbed - disturbed} disturbed as allowed", flush=True)


def run_events(setup, events):
    """Creates a deployment and runs `events`, an iterator of names and seeds. Returns the report of a violation, or None.

    The iterator can be passed again after a violation, to continue with a new deployment."""
    past = []
    with Workspace() as space, contextlib.ExitStack() as ends:
        deployment = setup.deploy(space, ends)
        ledger = Ledger(deployment)
        ends.callback(ledger.stop)
        try:
            for name, seed in events:
                past.append(f"{name}:{seed}")
                happen(deployment, ledger, name, seed)
        except (AssertionError, OSError, redis.exceptions.RedisError) as error:
            report = explain(deployment, past, error)
            print(report, flush=True)
            return report
    return None


def save_logs(deployment, name):
    """Copies the server logs and each node's state to a directory that outlasts the test, and returns it."""
    directory = LOGS / name
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    for log in deployment.space.folder.glob("*/*.log"):
        (directory / log.name).write_bytes(log.read_bytes())
    for node in deployment.nodes:
        with contextlib.suppress(OSError, redis.exceptions.RedisError):
            (directory / f"{node}.info").write_text(node.call("INFO", "replication", "keyspace"))
    return directory


def explain(deployment, past, error):
    directory = save_logs(deployment, f"{deployment.setup}-{past[-1].replace(':', '-')}")
    return (f"VIOLATION in {deployment.setup} at {past[-1]}: {type(error).__name__}: {error}\n  The server logs are in {directory}.\n"
            f"  To repeat it: HOLDFAST_EVENTS={','.join(past[-20:])} with -k {deployment.setup}")
