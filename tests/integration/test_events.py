"""Operational events on real processes, in plain, strict and cluster mode. support/ledger.py lists the invariants.

By default, a few events with fixed seeds run in each mode.

HOLDFAST_EVENT_SECONDS  Draws events at random for this long in total, divided among the setups.
HOLDFAST_EVENT_SEED     The seed of that draw.
HOLDFAST_EVENTS         Runs these events in every setup that they apply to: `name:seed,...`, or `all` for each one once.
HOLDFAST_PREVIOUS_BIN   A directory with the programs of the previous release, which adds rollbacks and upgrades.
"""

import contextlib
import os
import random
import time

import pytest

from deployments import Setup
from event_run import run_events
from hosts import available
from ledger import Ledger, Violation
from operational_events import EVENTS

SECONDS = float(os.environ.get("HOLDFAST_EVENT_SECONDS", "0"))
SEED = int(os.environ.get("HOLDFAST_EVENT_SEED", "1"))
NAMED = os.environ.get("HOLDFAST_EVENTS", "")
SETUPS = {  # and the events of a short run
    "plain-aof": "restart_the_primary:1,lose_a_directory:5,truncate_or_repair_an_aof:5482",
    "plain-rdb": "",
    "plain-cache": "",
    "strict-aof": "restore_online:1,compose_down_and_up:1",
    "strict-always": "",
    "strict-cache": "",
    "plain-joined-aof": "lose_a_directory:5",
    "plain-joined-cache": "",
    "strict-joined-aof": "",
    "cluster-aof": "restart_the_primary:1,lose_a_directory:5",
    "cluster-rdb": "",
    "cluster-cache": "",
}

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]


def chosen_events(setup):
    """Yields names and seeds. A random run shuffles the whole list, so that it repeats no event before it has run all."""
    rng = random.Random(f"{SEED} {setup}")
    names = [name for name, event in EVENTS.items() if event.applies_to(setup)]
    if NAMED == "all":
        yield from ((name, rng.randrange(10_000)) for name in rng.sample(names, len(names)))
    elif NAMED or not SECONDS:
        for name, _, seed in (text.partition(":") for text in (NAMED or SETUPS[str(setup)]).split(",")):
            if EVENTS[name].applies_to(setup):
                yield name, int(seed or SEED)
    else:
        end = time.monotonic() + SECONDS / len(SETUPS)
        while True:
            for name in rng.sample(names, len(names)):
                if time.monotonic() > end:
                    return
                yield name, rng.randrange(10_000)


@pytest.mark.parametrize("setup", [Setup.named(name) for name, short in SETUPS.items() if short or SECONDS or NAMED], ids=str)
def test_no_event_violates_an_invariant(setup):
    events, violations = chosen_events(setup), []
    while len(violations) < 20 and (violation := run_events(setup, events)):
        violations.append(violation)
    assert not violations, "\n".join(violations)


def test_the_ledger_notices_lost_and_foreign_data(space):
    with contextlib.ExitStack() as ends:
        deployment = Setup("plain", "cache").deploy(space, ends)
        ledger = Ledger(deployment)
        ends.callback(ledger.stop)
        with deployment.patient():
            ledger.begin()
            primary = deployment.wait_primary()
            primary.pipeline([("LPOP", ledger.writers[0].key), ("DEL", next(iter(ledger.dataset))), ("RPUSH", "stranger", 1)])
            with pytest.raises(Violation, match="(?s)1 are missing or different.*another group.*answered, and lost"):
                ledger.settle()
