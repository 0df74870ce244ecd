"""Operators fail over, restore, flush, clone and scale."""

import shutil
import time

from deployments import STANDALONE
from faults import PERIOD
from harness import poll

from .configuration import prove_that_failover_works
from .registry import any_node, event, group, linger, not_joined, persistent, plain, shuffled, some, start_in_any_order


@event(planned=True)
def fail_over_on_command(deployment, ledger, rng):
    deployment.fail_over(rng.choice(deployment.replicas()))


def restore(deployment, ledger, backup):
    for primary, file in zip(deployment.primaries(), backup.files):
        (primary.data / "backup.rdb").write_bytes(file)
        primary.insist("DATASET", "RESTORE", "backup.rdb")
    ledger.becomes(backup.dataset)


@event(planned=True)
def restore_online(deployment, ledger, rng):
    backup = ledger.backup()
    ledger.settle()
    restore(deployment, ledger, backup)


@event()
def crash_after_a_restore(deployment, ledger, rng):
    """Like any write, a restore that has reached no replica can be lost with its primary, except in strict mode."""
    backup = ledger.backup()
    ledger.settle()
    before, victim = ledger.dataset, any_node(deployment, rng)
    restore(deployment, ledger, backup)
    victim.kill()
    if not deployment.strict:
        ledger.may_become(before)
        if deployment.setup.persistence == "cache":
            ledger.may_become({})
    linger(rng)
    victim.start()


@event(plain, planned=True)
def restore_by_pointing_the_primary_at_another_server(deployment, ledger, rng):
    backup = ledger.backup()
    ledger.settle()
    primary, sentinels = deployment.wait_primary(), rng.choice([[], deployment.sentinels])
    with deployment.guest("node", "backup", STANDALONE) as source:
        source.plant(backup.files[0])
        source.start()
        for sentinel in sentinels:
            sentinel.stop()
        primary.insist("REPLICAOF", source.address, 6379)
        poll(lambda: primary.follows(source), 60, "the primary has the backup")
        primary.insist("REPLICAOF", "NO", "ONE")
    ledger.becomes(backup.dataset)
    start_in_any_order(rng, sentinels)


@event()
def flush_and_crash(deployment, ledger, rng):
    """A replica that was down during the flush must not bring the keys back."""
    ledger.settle()
    primary, absent = deployment.wait_primary(), rng.choice(deployment.replicas())
    absent.stop()
    time.sleep(PERIOD)
    for node in deployment.primaries():
        node.insist(rng.choice(["FLUSHALL", "FLUSHDB"]))
    ledger.becomes({})
    deployment.wait_replicated(without=[absent])
    primary.kill()
    start_in_any_order(rng, [primary, absent])


@event(group, persistent, planned=True)
def clone_a_volume_to_staging(deployment, ledger, rng):
    """Staging starts a copy of a node's directory, and has a sentinel with the same name. Neither side may affect the other."""
    original = any_node(deployment, rng)
    original.insist("SAVE")
    conf = deployment.setup.conf.replace("strict-mode yes\n", "")
    with deployment.guest("node", "staging", conf) as clone:
        original.process.pause()
        shutil.copytree(original.data, clone.data, dirs_exist_ok=True)
        original.process.resume()
        clone.start()
        with deployment.guest("sentinel", "staging", deployment.lone_sentinel_conf(clone.address)) as sentinel:
            sentinel.start()
            clone.insist("RPUSH", "list:staging", "staging")
            time.sleep(5 * PERIOD)
            assert deployment.known(sentinel) == [], "the sentinel of staging has found production"
            assert clone.info()["role"] == "master" and "list:staging" in clone.dataset()


@event(plain, planned=True)
def copy_to_staging_by_replication(deployment, ledger, rng):
    """Staging replicates from production, detaches, and gets its own writes."""
    source = any_node(deployment, rng)
    with deployment.guest("node", "staging", STANDALONE + "replica-priority 0\n") as staging:
        staging.start()
        staging.insist("REPLICAOF", source.address, 6379)
        poll(lambda: staging.follows(source), 60, "staging has the data")
        # Sentinels that have discovered this node make it a replica again, so the write must follow at once.
        detach_and_write = [("REPLICAOF", "NO", "ONE"), ("RPUSH", "list:staging", "staging")]
        poll(lambda: staging.pipeline(detach_and_write), 60, "staging has detached and accepted a write", 0.1)
        linger(rng)
    deployment.forget_departed()


def add_and_remove_a_replica(deployment, ledger, rng, programs, conf=""):
    with deployment.guest("node", "added", deployment.replica_conf() + conf, programs) as added:
        added.start()
        deployment.admit(added)
        deployment.add(added)
        deployment.wait_whole()
        if rng.random() < 0.5:
            deployment.fail_over(added)
            deployment.wait_whole()
            ledger.wait_served()
            deployment.fail_over(rng.choice(deployment.replicas()))
            deployment.wait_whole()
        added.stop()
        deployment.drop(added)
    deployment.forget_departed()


@event(not_joined, planned=True)
def scale_out_and_in(deployment, ledger, rng):
    add_and_remove_a_replica(deployment, ledger, rng, deployment.programs)


@event(group)
def reset_sentinels(deployment, ledger, rng):
    for sentinel in some(rng, deployment.sentinels):
        sentinel.insist("SENTINEL", "RESET", "g")
        linger(rng)
    prove_that_failover_works(deployment, ledger)


@event(group, not_joined)
def remove_and_monitor_again(deployment, ledger, rng):
    primary, sentinels = deployment.wait_primary(), some(rng, deployment.sentinels)
    for sentinel in sentinels:
        sentinel.insist("SENTINEL", "REMOVE", "g")
    linger(rng)
    for sentinel in sentinels:
        sentinel.insist("SENTINEL", "MONITOR", "g", primary.address, 6379, 2)
        sentinel.insist("SENTINEL", "SET", "g", "down-after-milliseconds", int(PERIOD * 1000), "failover-timeout", 60000)
    prove_that_failover_works(deployment, ledger)


@event(group)
def replace_sentinels(deployment, ledger, rng):
    """One after the other, they give way to new ones at other addresses."""
    for sentinel in some(rng, deployment.sentinels):
        sentinel.stop()
        sentinel.host = deployment.spare_host()
        sentinel.regenerate(deployment.sentinel_conf(deployment.wait_primary().address))
        sentinel.start()
        deployment.forget_departed()
        deployment.wait_whole()
    prove_that_failover_works(deployment, ledger)


@event(group)
def crash_while_all_sentinels_are_stopped(deployment, ledger, rng):
    node = any_node(deployment, rng)
    for sentinel in shuffled(rng, deployment.sentinels):
        sentinel.stop()
    ledger.at_risk()
    node.kill()
    linger(rng)
    start_in_any_order(rng, [node, *deployment.sentinels])
