"""Config files are regenerated and edited, and options change."""

import time

from faults import PERIOD
from harness import poll

from .processes import SLOWLY, replace_a_primary_that_crashed
from .registry import (any_node, event, group, isolated, linger, persistent, plain, shuffled, some, start_in_any_order,
                       stop_in_any_order, strict, take_down, with_aof)


def regenerate_sentinel(sentinel, fixed_id):
    sentinel.regenerate(sentinel.template + (f"sentinel myid {sentinel.name[-1] * 40}\n" if fixed_id else ""))


def prove_that_failover_works(deployment, ledger):
    """A group can look healthy although it has lost the ability to fail over."""
    ledger.settle()
    ledger.begin()
    replace_a_primary_that_crashed(deployment, ledger, None)


@event(group)
def regenerate_the_configs_of_sentinels(deployment, ledger, rng):
    """Their template names the first node, which may be a replica by now."""
    sentinels, fixed_id = some(rng, deployment.sentinels), rng.random() < 0.5
    ledger.at_risk()
    stop_in_any_order(rng, sentinels)
    for sentinel in sentinels:
        regenerate_sentinel(sentinel, fixed_id)
    start_in_any_order(rng, sentinels)
    prove_that_failover_works(deployment, ledger)


@event(group)
def regenerate_the_config_of_a_node(deployment, ledger, rng):
    """The first node's template makes it a primary, and the others' make them its replicas."""
    node = any_node(deployment, rng)
    ledger.at_risk()
    take_down(node, rng)
    node.regenerate()
    linger(rng)
    node.start()


@event(group, persistent)
def compose_down_and_up(deployment, ledger, rng):
    """Everything stops, and starts with the data on its volumes and with config files from the templates."""
    ledger.at_risk()
    stop_in_any_order(rng, deployment.members)
    fixed_id, nodes_too = rng.random() < 0.5, rng.random() < 0.5
    for sentinel in deployment.sentinels:
        regenerate_sentinel(sentinel, fixed_id)
    for node in deployment.nodes if nodes_too else []:
        node.regenerate()
    start_in_any_order(rng, deployment.members)
    prove_that_failover_works(deployment, ledger)


@event(group)
def regenerate_a_sentinel_beside_a_replaced_primary(deployment, ledger, rng):
    """The sentinel keeps its ID but forgets its votes, and hears only of the old primary."""
    primary, sentinel = deployment.wait_primary(), rng.choice(deployment.sentinels)
    identity = sentinel.call("SENTINEL", "MYID")
    ledger.at_risk()
    with isolated(deployment, primary):
        deployment.wait_successor(primary)
        sentinel.kill()
        sentinel.regenerate(deployment.sentinel_conf(primary.address) + f"sentinel myid {identity}\n")
        deployment.connect_only([primary, sentinel], [one for one in deployment.members if one not in (primary, sentinel)])
        sentinel.start()
        time.sleep(5 * PERIOD)


@event(with_aof, planned=True)
def switch_the_aof_off_and_on(deployment, ledger, rng):
    nodes = some(rng, deployment.nodes)
    for value in ("no", "yes"):
        for node in nodes:
            node.insist("CONFIG", "SET", "appendonly", value)
        linger(rng)
    for node in nodes:
        node.wait_rewritten()


def set_strict_mode(deployment, value, rewrite=False):
    """Follows the manual: the primary is the first to leave strict mode and the last to enter it."""
    primary = deployment.wait_primary()
    for node in sorted(deployment.nodes, key=lambda node: (node is primary) == (value == "yes")):
        node.insist("CONFIG", "SET", "strict-mode", value)
        if rewrite:
            node.insist("CONFIG", "REWRITE")


@event(strict)
def switch_strict_mode_off_and_on(deployment, ledger, rng):
    with deployment.patient():
        set_strict_mode(deployment, "no")
        linger(rng)
        set_strict_mode(deployment, "yes")
        deployment.wait_whole()
    prove_that_failover_works(deployment, ledger)


@event(plain, persistent)
def switch_strict_mode_on_while_replicas_sync(deployment, ledger, rng):
    """Only the primary has the data when it pauses, so no replica may take over."""
    primary, replicas = deployment.wait_primary(), deployment.replicas()
    ledger.at_risk()
    primary.insist("CONFIG", "SET", "rdb-key-save-delay", 2 * SLOWLY)
    for replica in replicas:
        replica.kill()
        replica.remove("*")
        replica.start()
    set_strict_mode(deployment, "yes")
    time.sleep(rng.uniform(0.3, 1.5) * PERIOD)
    primary.process.pause()
    time.sleep(4 * PERIOD)
    primary.process.resume()
    primary.insist("CONFIG", "SET", "rdb-key-save-delay", 0)
    deployment.wait_whole(150)
    set_strict_mode(deployment, "no", rewrite=True)
    prove_that_failover_works(deployment, ledger)


@event(plain, persistent)
def kill_the_primary_while_only_priority_zero_has_the_data(deployment, ledger, rng):
    """The other replica is empty or behind. It may take over, but only with the data."""
    primary, (backup, other) = deployment.wait_primary(), shuffled(rng, deployment.replicas())
    backup.insist("CONFIG", "SET", "replica-priority", 0)
    other.stop()
    if rng.random() < 0.5:
        other.remove("*")
    ledger.wait_served(every=False)
    ledger.at_risk(lagging=[other])
    primary.kill()
    other.start()
    deployment.wait_successor(primary)
    backup.insist("CONFIG", "SET", "replica-priority", 100)
    backup.insist("CONFIG", "REWRITE")
    primary.start()


@event(plain, planned=True)
def chain_a_replica(deployment, ledger, rng):
    """By command or by editing its config file, one replica follows the other for a while."""
    primary, (middle, last) = deployment.wait_primary(), shuffled(rng, deployment.replicas())
    if rng.random() < 0.5:
        last.insist("REPLICAOF", middle.address, 6379)
    else:
        last.stop()
        last.regenerate(deployment.setup.conf + f"replicaof {middle.address} 6379\n")
        last.start()
    poll(lambda: last.follows(middle) or last.follows(primary), 60, f"{last} is in sync")
    linger(rng)
    last.insist("REPLICAOF", primary.address, 6379)
    last.insist("CONFIG", "REWRITE")
