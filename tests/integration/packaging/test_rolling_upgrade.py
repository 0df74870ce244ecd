"""A rolling upgrade from the previous release, its rollback and a second upgrade, while clients write."""

import contextlib

import pytest

import tiers
from deployments import Setup
from event_run import happen
from harness import BIN
from hosts import available
from ledger import Ledger
from operational_events.neighbors import switch_programs
from releases import PREVIOUS, needs_previous

pytestmark = [
    pytest.mark.ours,
    pytest.mark.skipif(available() is not None, reason=str(available())),
    needs_previous,
]
SETUPS = ["plain-aof", "plain-rdb", "plain-cache", "strict-aof", "strict-cache", "plain-joined-aof", "strict-joined-aof",
          "cluster-aof", "cluster-rdb", "cluster-cache"]


@pytest.mark.parametrize("past", ["new", tiers.long("failed_over")])
@pytest.mark.parametrize("primaries", ["last", tiers.long("first")])
@pytest.mark.parametrize("setup", tiers.cases(SETUPS, ci=["plain-aof", "strict-aof", "cluster-aof"]))
def test_neither_an_upgrade_nor_its_rollback_loses_a_write(space, setup, primaries, past):
    """The manual upgrades the primary's host last, but an orchestrator does not know which host that is.

    A new deployment is upgraded right after its first writes, before its members have saved or announced that they have data."""
    with contextlib.ExitStack() as ends:
        deployment = Setup.named(setup).deploy(space, ends, PREVIOUS)
        ledger = Ledger(deployment)
        ends.callback(ledger.stop)
        if past == "failed_over":
            happen(deployment, ledger, "replace_a_primary_that_crashed", 1)
        for programs in (BIN, PREVIOUS, BIN):
            with deployment.patient():
                ledger.begin()
                current = deployment.primaries()
                hosts = [[node, *deployment.sentinels[i:i + 1]] for i, node in enumerate(deployment.nodes)]
                hosts.sort(key=lambda members: (members[0] in current) == (primaries == "last"))
                switch_programs(deployment, [member for members in hosts for member in members], programs)
                ledger.settle()
            happen(deployment, ledger, "replace_a_primary_that_crashed", 1)
