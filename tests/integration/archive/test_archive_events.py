"""An archiver beside whole groups and clusters, through operational events and long series of failovers. Needs root."""

import contextlib
import random
import time

import pytest

import tiers
from archive import Archiver
from archive_load import History, archived_state, write_every_kind
from deployments import FILLER, Deployment, JoinedDeployment, Setup
from event_run import happen
from harness import Workspace, poll
from hosts import available
from ledger import Ledger
from whole_group import WHOLE, WholeGroup

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]

FAILOVERS = ["fail_over_on_command", "restart_the_primary", "kill_the_primary", "cut_off_the_primary", "restart_every_member_in_turn"]
OUTAGES = ["lose_power", "stop_and_start_everything", "kill_every_node", "lose_a_directory", "kill_the_primary_while_a_replica_lags"]
NEW_DATA = ["restore_online", "flush_and_crash", "crash_after_a_restore"]
# Each series runs on one deployment. Its name ends with that of the setup.
SERIES = {
    "emptied-plain-cache": ["stop_and_start_a_whole_cache", "crash_a_cache_whose_replicas_are_stale"],
    "failovers-whole-cache": FAILOVERS,
    "moves-strict-joined-aof": ["return_at_a_new_address", "swap_the_addresses_of_two_nodes", "switch_strict_mode_off_and_on"],
    **{f"{name}-{setup}": events for name, events in (("failovers", FAILOVERS), ("outages", OUTAGES), ("restores", NEW_DATA))
       for setup in ("plain-aof", "whole-strict", "cluster-aof")},
}


def archived_deployment(space: Workspace, ends: contextlib.ExitStack, name: str) -> tuple[Deployment, Archiver]:
    """The archiver shares a member's host and its partitions. In a cluster, it archives the first shard."""
    deployment = (WHOLE.get(name) or Setup.named(name)).deploy(space, ends, start=False)
    for node in deployment.nodes:
        node.environment |= {"HOLDFAST_ENABLE_DEBUG_COMMAND": "yes", "HOLDFAST_REPL_BACKLOG_SIZE": "4mb"}
    deployment.create()
    conf = ""
    if isinstance(deployment, WholeGroup):  # These users have only the permissions that the manual lists.
        secrets = deployment.access.directory
        conf = f"masteruser replica\nmasterauth-file {secrets}/replica\nsentinel-user proxy\nsentinel-pass-file {secrets}/proxy\n"
    archiver = Archiver(space, deployment.shards[0] if deployment.cluster else (), deployment.sentinels, "g", conf,
                        host=(deployment.sentinels or deployment.nodes)[2].host)
    if isinstance(deployment, JoinedDeployment):
        archiver.program = deployment.launcher(archiver.program)
    ends.callback(archiver.kill)
    return deployment, archiver.start()


@pytest.mark.long
@pytest.mark.parametrize("series", SERIES)
def test_the_seconds_before_and_after_each_event_restore_exactly(space: Workspace, series: str) -> None:
    with contextlib.ExitStack() as ends:
        deployment, archiver = archived_deployment(space, ends, series.partition("-")[2])
        ledger = Ledger(deployment)
        ends.callback(ledger.stop)

        def write_and_archive() -> tuple[int, str]:
            with deployment.patient():
                deployment.wait_whole()
                primary = deployment.wait_primary()
                if getattr(deployment, "evicts", False):  # In a full cache, every further write would change the digest.
                    primary.call("DEL", *primary.call("KEYS", f"{FILLER}[0-9]*")[::4])
                write_every_kind(primary, databases=[0] if deployment.cluster else [0, 1])
                return archived_state(archiver, primary, flush=not deployment.cluster)

        states = [write_and_archive()]
        for event in SERIES[series]:
            happen(deployment, ledger, event, 1)
            states.append(write_and_archive())
        print(f"{series}: {archiver.metric('full_syncs_total'):g} full syncs")
        archiver.stop()
        assert [(second, archiver.restored_digest(second)) for second, _ in states] == states
        archiver.backup("verify")


@pytest.mark.parametrize("setup, failovers, seconds", [
    pytest.param("strict-joined-aof", 3, 5, marks=pytest.mark.ci), tiers.long("strict-joined-aof", 100, 50), tiers.long("plain-aof", 100, 50)])
def test_random_seconds_restore_to_what_the_group_had_despite_failovers_and_kills(
        space: Workspace, setup: str, failovers: int, seconds: int) -> None:
    rng = random.Random(failovers)
    with contextlib.ExitStack() as ends:
        deployment, archiver = archived_deployment(space, ends, setup)
        archiver.wait_archived(1)  # A kill before the base is complete would cost another full sync.
        exact, full_syncs = [], 0

        def kill_archiver() -> None:
            nonlocal full_syncs
            full_syncs += poll(lambda: [archiver.metric("full_syncs_total")], 60, "the archiver reports")[0]
            archiver.kill()

        def fail_over(number: int) -> None:
            old = deployment.wait_primary()
            if number % 3 == 0:
                deployment.fail_over(rng.choice(deployment.replicas()))
            else:
                old.kill() if number % 3 == 1 else old.stop()
                deployment.wait_successor(old)
                old.start()

        with History(lambda: deployment.nodes) as history:
            for number in range(failovers):
                # The archiver is killed before each failover or after it, and misses every fourth failover entirely.
                if is_early := number % 2 == 1:
                    kill_archiver()
                    if number % 4 == 1:
                        archiver.start(wait=False)
                fail_over(number)
                if not is_early:
                    time.sleep(rng.uniform(0, 1))
                    kill_archiver()
                if not archiver.process.running():
                    archiver.start(wait=False)
                deployment.wait_whole()
                history.wait_writes()
                archiver.wait_following()
                if number % 20 == 19 or number == failovers - 1:
                    with history.paused(), deployment.patient():
                        exact.append(archived_state(archiver, deployment.wait_primary()))
        kill_archiver()
        deployment.kill_all()
        archiver.backup("verify")
        listed = archiver.listed_seconds()
        summary = history.check(archiver, rng.sample(listed, min(seconds, len(listed))))
        assert [(second, archiver.restored_digest(second)) for second, _ in exact] == exact
        print(f"{setup}: {failovers} failovers and kills, {history.acknowledged} transactions, {full_syncs:g} full syncs, "
              f"{len(listed)} of {listed[-1] - listed[0] + 1} seconds listed; {summary}")
        assert full_syncs <= 2 + failovers // 10
