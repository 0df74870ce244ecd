"""Operational events on real processes, in plain, strict and cluster mode. support/ledger.py lists the invariants.

Each event has a case with a fixed setup and seed. CI runs the cases in FAST, those of the events that guarantees.md
cites, and a share of the others (see support/tiers.py). Each event also has a case on the deployments of support/whole_group.py.
The following variables run series of events on one deployment instead.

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

import guarantees
import tiers
from deployments import Setup
from event_run import run_events
from hosts import available
from ledger import Ledger, Violation
from operational_events import EVENTS
from whole_group import WHOLE

SECONDS = float(os.environ.get("HOLDFAST_EVENT_SECONDS", "0"))
SEED = int(os.environ.get("HOLDFAST_EVENT_SEED", "1"))
NAMED = os.environ.get("HOLDFAST_EVENTS", "")
SETUPS = ["plain-aof", "plain-rdb", "plain-cache", "strict-aof", "strict-always", "strict-cache", "plain-joined-aof",
          "plain-joined-cache", "strict-joined-aof", "cluster-aof", "cluster-rdb", "cluster-cache"]
# A case is named <event>-<seed>-<setup>.
FAST = ["restart_the_primary-1-plain-aof", "lose_a_directory-5-plain-aof", "truncate_or_repair_an_aof-5482-plain-aof",
        "restore_online-1-strict-aof", "compose_down_and_up-1-strict-aof", "lose_a_directory-5-plain-joined-aof",
        "restart_the_primary-1-cluster-aof", "lose_a_directory-5-cluster-aof"]
DRAWN_IN_CI = 8
# These events are planned, so a busy machine adds no failover to them. test_proxy_clients.py has the crashes.
WHOLE_IN_CI = ["restart_the_primary-1-whole-strict", "fail_over_on_command-1-whole-cache"]

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]


def setup_named(name: str) -> Setup:
    return WHOLE.get(name) or Setup.named(name)


def whole_cases() -> list:
    names = [f"{name}-1-{setup}" for name, event in EVENTS.items() for setup in WHOLE.values() if event.applies_to(setup)]
    return tiers.cases(names, ci=WHOLE_IN_CI)


def fixed_cases():
    """Each event keeps its setup from one commit to the next, so that CI draws only cases that the release gate runs."""
    case_of = {}
    for name in sorted(EVENTS.keys() - {case.partition("-")[0] for case in FAST}):
        setups = [setup for setup in SETUPS if EVENTS[name].applies_to(Setup.named(setup))]
        persistent = [setup for setup in setups if not setup.endswith("cache")]  # These may lose less, so they prove more.
        for setup in tiers.draw(persistent or setups, 1, seed=name):
            case_of[name] = f"{name}-1-{setup}"
    cited = case_of.keys() & guarantees.cited()
    in_ci = [*cited, *tiers.draw(case_of.keys() - cited, DRAWN_IN_CI)]
    return tiers.cases([*FAST, *case_of.values()], fast=FAST, ci=map(case_of.get, in_ci))


def chosen_events(setup):
    """Yields names and seeds. A random run shuffles the whole list, so that it repeats no event before it has run all."""
    rng = random.Random(f"{SEED} {setup}")
    names = [name for name, event in EVENTS.items() if event.applies_to(setup)]
    if NAMED == "all":
        yield from ((name, rng.randrange(10_000)) for name in rng.sample(names, len(names)))
    elif NAMED:
        for name, _, seed in (text.partition(":") for text in NAMED.split(",")):
            if EVENTS[name].applies_to(setup):
                yield name, int(seed or SEED)
    else:
        end = time.monotonic() + SECONDS / (len(SETUPS) + len(WHOLE))
        while True:
            for name in rng.sample(names, len(names)):
                if time.monotonic() > end:
                    return
                yield name, rng.randrange(10_000)


if SECONDS or NAMED:

    @pytest.mark.parametrize("setup", map(setup_named, [*SETUPS, *WHOLE]), ids=str)
    def test_no_event_of_a_series_violates_an_invariant(setup):
        events, violations = chosen_events(setup), []
        while len(violations) < 20 and (violation := run_events(setup, events)):
            violations.append(violation)
        assert not violations, "\n".join(violations)

else:

    @pytest.mark.parametrize("case", fixed_cases() + whole_cases())
    def test_an_event_violates_no_invariant(case):
        name, seed, setup = case.split("-", 2)
        violation = run_events(setup_named(setup), [(name, int(seed))])
        assert not violation, violation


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
