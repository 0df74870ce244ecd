"""The network is partitioned, and addresses change."""

from .registry import (any_node, cluster, event, from_faults, group, joined, linger, persistent, shuffled, start_in_any_order,
                       stop_in_any_order, take_down)

from_faults(["cut_off_the_primary", "cut_off_the_primary_with_a_replica", "cut_off_the_primary_one_way",
             "cut_off_the_primary_the_other_way", "cut_off_the_primary_again_and_again"])
from_faults(["cut_off_the_primary_with_a_minority_of_the_sentinels", "cut_the_links_of_the_replicas", "join_halves_by_a_machine",
             "join_halves_by_the_machine_of_the_primary"], group)


@event()
def return_at_a_new_address(deployment, ledger, rng):
    """A cluster finds the node by itself. In a group, its config file names the current primary."""
    node = any_node(deployment, rng)
    for host in (deployment.spare_host(), node.host):  # It moves back, because the templates name its address.
        ledger.at_risk()
        take_down(node, rng)
        node.host = host
        if not deployment.cluster:
            node.regenerate(deployment.replica_conf())
        linger(rng)
        node.start()
        if not deployment.setup.joined:
            deployment.forget_departed()
        deployment.wait_whole(150)


@event(persistent)
def swap_the_addresses_of_two_nodes(deployment, ledger, rng):
    """Two containers restart, and each gets the other's address. In a cluster, they belong to different shards."""
    ledger.at_risk()
    if deployment.cluster:
        pair = [any_node(deployment, rng), rng.choice(deployment.shards[1])]
    else:
        pair = deployment.replicas()
    for _ in range(2):  # They swap back, because the templates name their addresses.
        for node in shuffled(rng, pair):
            node.stop()
        pair[0].host, pair[1].host = pair[1].host, pair[0].host
        start_in_any_order(rng, pair)
        deployment.wait_whole(150)


@event(cluster)
def give_the_address_of_the_primary_to_another_shard(deployment, ledger, rng):
    """The first shard's replicas must not copy the node that now answers there."""
    primary, other = deployment.wait_primary(), deployment.primaries()[1]
    ledger.at_risk()
    primary.kill()
    other.kill()
    primary.host, other.host = other.host, primary.host
    other.start()
    linger(rng)
    primary.start()


@event(joined, persistent)
def restart_everything_at_shuffled_addresses(deployment, ledger, rng):
    """All pods are replaced, and only the nodes have volumes."""
    stop_in_any_order(rng, deployment.members)
    for member, host in zip(deployment.members, shuffled(rng, deployment.hosts)):
        member.host = host
        member.regenerate()
    start_in_any_order(rng, deployment.members)


@event(joined)
def replace_a_pod_while_dns_fails(deployment, ledger, rng):
    """The name still has the old addresses, or none."""
    node = any_node(deployment, rng)
    deployment.dns_is_current = False
    deployment.publish(rng.choice([[], deployment.members]))
    ledger.at_risk()
    take_down(node, rng)
    ledger.safe_again()
    node.host = deployment.spare_host()
    node.regenerate()
    node.start()
    ledger.wait_served(every=False)
    linger(rng)
    deployment.dns_is_current = True
    deployment.publish(deployment.members)
