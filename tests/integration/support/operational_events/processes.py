"""Processes stop, crash, pause and load slowly."""

import random
import time

from deployments import FILLER, Deployment, Instance
from faults import PERIOD
from faulty_disk import power_cut
from harness import poll
from ledger import BALLAST, Ledger

from .registry import (accept_loss_if_needed, any_node, cache, cluster, crash_after_missed_writes, event, from_faults, group,
                       isolated, linger, not_strict, persistent, proxied, shuffled, start_in_any_order, stop_in_any_order, with_aof)

SLOWLY = int(3 * PERIOD * 1e6 / BALLAST)  # microseconds for each key, so that a save or a load outlasts the failure detection

from_faults(["kill_the_primary", "kill_the_primary_and_start_it_at_once", "kill_a_replica_and_the_primary_behind_it",
             "pause_the_primary", "pause_the_primary_briefly", "pause_the_replicas", "pause_all_nodes"])
from_faults(["kill_the_machine_of_the_primary", "kill_a_sentinel_and_the_primary_behind_it", "kill_two_primaries_in_a_row",
             "pause_the_machine_of_the_primary", "one_fault_over_another"], group)
from_faults(["kill_a_replica"], harmless=True)
from_faults(["pause_the_sentinels"], group, harmless=True)


@event()
def replace_a_primary_that_crashed(deployment, ledger, rng):
    primary = deployment.wait_primary()
    ledger.at_risk()
    primary.kill()
    deployment.wait_successor(primary)
    primary.start()


@event(proxied)
def kill_the_third_machine(deployment: Deployment, ledger: Ledger, rng: random.Random) -> None:
    """The other processes keep running, so a soak can see whether each crash of a peer leaves something behind in them."""
    members = deployment.machines[2].members
    ledger.at_risk()
    for member in members:
        member.kill()
    linger(rng)
    start_in_any_order(rng, members)


@event(planned=True)
def restart_the_primary(deployment, ledger, rng):
    primary = deployment.wait_primary()
    primary.stop()
    linger(rng)
    primary.start()


@event(planned=True)
def restart_every_member_in_turn(deployment, ledger, rng):
    for member in shuffled(rng, deployment.members):
        member.stop()
        member.start()
        deployment.wait_whole()


@event(persistent)
def stop_and_start_everything(deployment, ledger, rng):
    """Only writes after the restart are at risk: a primary that is late may be replaced while it resumes."""
    stop_in_any_order(rng, deployment.members)
    ledger.at_risk(lagging=deployment.nodes)
    start_in_any_order(rng, deployment.members)


@event(cache, not_strict)
def stop_and_start_a_whole_cache(deployment, ledger, rng):
    ledger.may_become({})
    stop_in_any_order(rng, deployment.members)
    start_in_any_order(rng, deployment.members)


def save_everywhere(deployment):
    if not deployment.logged:
        for node in deployment.nodes:
            node.insist("SAVE")


@event(persistent)
def kill_every_node(deployment, ledger, rng):
    primary = deployment.wait_primary()
    ledger.at_risk(even_if_strict=not deployment.logged)
    save_everywhere(deployment)
    members = rng.choice([deployment.nodes, deployment.members])
    for member in shuffled(rng, members):
        member.kill()
    start_in_any_order(rng, members)
    if not deployment.logged:
        accept_loss_if_needed(deployment, ledger, primary)


@event(cluster)
def kill_every_primary(deployment, ledger, rng):
    """No majority is left to elect a replica, and the primaries of a cache or without an AOF return with old data or none."""
    primaries = deployment.primaries()
    ledger.at_risk()
    for primary in primaries:
        primary.kill()
    linger(rng)
    start_in_any_order(rng, primaries)


@event(with_aof)
def lose_power(deployment, ledger, rng):
    """The files keep only what was fsynced. With `appendfsync always`, all nodes lose power together."""
    with deployment.patient():
        nodes = deployment.nodes if deployment.synced else [any_node(deployment, rng)]
        for node in nodes:  # The disk is recorded from the next start on.
            node.stop()
            node.environment["FAULTY_DISK_JOURNAL"] = str(node.folder / "disk-journal")
            node.start()
            deployment.wait_whole()
        if nodes[0] is not deployment.wait_primary() and len(nodes) == 1:
            deployment.fail_over(nodes[0])
            deployment.wait_whole()
    ledger.wait_served()
    ledger.at_risk()
    if deployment.synced and not deployment.strict:
        ledger.wait_served()  # The primary has fsynced all earlier writes, but a replica may need a moment more.
        time.sleep(PERIOD)
    for node in nodes:
        node.kill()
    for node in nodes:
        node.note("power failure, which lost " + power_cut.power_cut(node.folder / "disk-journal", node.data, rng.random()))
        boot = node.folder / "boot-id"
        boot.write_text(f"{rng.getrandbits(128):032x}")
        node.environment |= {"FAULTY_DISK_JOURNAL": "/dev/null", "FAULTY_DISK_KERNEL": str(boot)}
    linger(rng)
    start_in_any_order(rng, nodes)


@event()
def kill_the_primary_while_a_replica_lags(deployment, ledger, rng):
    """The replica that has every write must win, even if it is slow to respond."""
    primary, (lagging, current) = deployment.wait_primary(), shuffled(rng, deployment.replicas())
    with isolated(deployment, lagging):
        linger(rng)
        ledger.wait_served(every=False)
        ledger.at_risk(lagging=[lagging])
        primary.kill()
    if rng.random() < 0.5:
        time.sleep(0.9 * PERIOD)
        current.process.pause()
        time.sleep(0.4 * PERIOD)
        current.process.resume()
    deployment.wait_successor(primary)
    primary.start()


@event(with_aof)
def kill_the_primary_after_its_replicas(deployment, ledger, rng):
    """The replicas return first, and must not be promoted while the primary may still return with the newer data."""
    primary, replicas = deployment.wait_primary(), deployment.replicas()
    stop_in_any_order(rng, replicas)
    time.sleep(3 * PERIOD)
    ledger.wait_served(every=False)
    primary.kill()
    ledger.at_risk(lagging=deployment.nodes)
    start_in_any_order(rng, replicas)
    linger(rng)
    primary.start()


@event(persistent)
def kill_a_node_that_loads_slowly(deployment, ledger, rng):
    node = any_node(deployment, rng)
    node.insist("BGREWRITEAOF" if deployment.logged else "SAVE")  # The delay also applies to each command in the AOF.
    node.wait_rewritten()
    ledger.at_risk()
    node.kill()
    node.start("--key-load-delay", SLOWLY)
    if rng.random() < 0.5:
        linger(rng)
        node.kill()
        node.start()
    deployment.wait_whole(150)
    node.insist("CONFIG", "SET", "key-load-delay", 0)
    node.insist("CONFIG", "REWRITE")


def slow_save_delay(node: Instance) -> int:
    return SLOWLY * BALLAST // (BALLAST + len(node.insist("KEYS", f"{FILLER}*")))


@event()
def crash_during_a_full_sync(deployment, ledger, rng):
    primary, replica = deployment.wait_primary(), rng.choice(deployment.replicas())
    replica.stop()
    replica.remove("dump.rdb", "appendonlydir")
    primary.insist("CONFIG", "SET", "rdb-key-save-delay", slow_save_delay(primary))
    ledger.at_risk(lagging=[replica])
    replica.start()
    poll(lambda: replica.info().get("master_sync_in_progress") == "1" or replica.follows(primary), 60, "the sync begins")
    time.sleep(rng.uniform(0.3, 1) * PERIOD)
    victim = rng.choice([primary, replica])
    victim.kill()
    linger(rng)
    victim.start()
    primary.insist("CONFIG", "SET", "rdb-key-save-delay", 0)
    primary.insist("CONFIG", "REWRITE")


@event(cache, not_strict)
def crash_a_cache_whose_replicas_are_stale(deployment, ledger, rng):
    """The primary restarts immediately. It may be empty, but the keys that its replicas missed the deletion of must not return."""
    ledger.settle()
    with deployment.patient(), deployment.without_fast_down():
        tag = deployment.tags[0]
        with crash_after_missed_writes(deployment) as primary:
            doomed = [key for key in ledger.dataset if tag in key][: rng.choice([1, None])]
            primary.call(*rng.choice([("FLUSHALL",), ("FLUSHDB",)]) if len(doomed) > 1 else ("DEL", *doomed))
            ledger.becomes({key: value for key, value in ledger.dataset.items() if key not in doomed})
            ledger.may_become({key: value for key, value in ledger.dataset.items() if tag not in key})
        deployment.wait_whole(150)
