"""Servers of other makes, versions and groups."""

import time

from faults import PERIOD
from harness import BIN, REDIS, poll
from releases import PREVIOUS

from .operators import add_and_remove_a_replica
from .registry import classic, event, shuffled


def has_previous_release(setup):
    return bool(PREVIOUS)


@event(classic, planned=True)
def add_and_remove_a_redis_replica(deployment, ledger, rng):
    add_and_remove_a_replica(deployment, ledger, rng, REDIS)


def switch_programs(deployment, members, programs):
    """Restarts one member after the other with other programs, as a rolling upgrade does."""
    for member in members:
        member.stop()
        member.programs = programs
        member.start()
        deployment.wait_whole()


@event(has_previous_release, planned=True)
def roll_back_and_upgrade(deployment, ledger, rng):
    """Some or all members run the previous release for a while."""
    members = shuffled(rng, deployment.members)[: rng.choice([1, 3, None])]
    switch_programs(deployment, members, PREVIOUS)
    deployment.fail_over(rng.choice(deployment.replicas()))
    deployment.wait_whole()
    switch_programs(deployment, shuffled(rng, members), BIN)


@event()
def give_the_address_of_the_primary_to_another_group(deployment, ledger, rng):
    """The other group has the same name and no password. Neither may get the other's data or reconfigure its nodes."""
    primary = deployment.wait_primary()
    conf = deployment.replica_conf() if deployment.cluster else deployment.setup.conf.replace("strict-mode yes\n", "")
    conf = conf.replace('save ""', "save 3600 1")  # It keeps its data when it moves.
    key = f"list:{deployment.tags[0]}foreign"
    with deployment.guest("node", "stranger", conf) as stranger:
        stranger.start()
        if deployment.cluster:
            stranger.insist("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        else:
            found_another_group(deployment, stranger)
        stranger.insist("RPUSH", key, "foreign")
        stranger.stop()
        ledger.settle()  # Clients would write to the stranger, and a password is the only remedy for that.
        primary.kill()
        stranger.host = primary.host
        stranger.start()
        deployment.wait_successor(primary)
        time.sleep(rng.choice([0, 5]) * PERIOD)
        assert stranger.info()["role"] == "master", "the other group's primary was reconfigured"
        assert poll(stranger.dataset, 30, "the other group's primary serves") == {key: ("foreign",)}
    primary.start()


def found_another_group(deployment, primary):
    """Gives a node a replica and a sentinel until it knows that it belongs to a group."""
    with deployment.guest("node", "strangers-replica", primary.template + f"replicaof {primary.address} 6379\n") as replica:
        replica.start()
        poll(lambda: replica.follows(primary), 60, "the other group's replica is in sync")
        with deployment.guest("sentinel", "stranger", deployment.lone_sentinel_conf(primary.address)) as sentinel:
            sentinel.start()
            poll(lambda: primary.info().get("group_id") != "", 60, "the other group has an ID")
