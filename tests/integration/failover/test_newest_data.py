"""Replicas that lack data are not promoted while a node that has it may come back: the first to boot does not decide what is kept."""

import pytest

from harness import REDIS, Group, poll, rewrites_done
from watching import primary_fields, wait_seen

pytestmark = pytest.mark.ours

KEYS = 500


def write(node, word):
    with node.client() as client:
        client.mset({f"{word}{i}": i for i in range(KEYS)})


def has(node, word):
    with node.client() as client:
        return client.exists(*[f"{word}{i}" for i in range(KEYS)]) == KEYS


def start_again(group, node):
    again = group.space.node(node.name, "", port=node.port)
    group.nodes[group.nodes.index(node)] = again
    return again


def restart_sentinels(group):
    for sentinel in group.sentinels:
        sentinel.kill()
    group.sentinels = [group.space.sentinel(s.name, "", port=s.port) for s in group.sentinels]


def lose_power(group):
    """A replica is off while clients write; then the others and the sentinels are too, and that replica is the first to return."""
    primary, other, old = group.nodes
    write(primary, "old")
    poll(lambda: has(old, "old"), 10, "it is replicated")
    for node in group.nodes:
        poll(lambda node=node: rewrites_done(node), 20, "its log has the data of the first synchronisation")
    old.kill()
    write(primary, "new")
    wait_seen(group)
    primary.kill()
    other.kill()
    restart_sentinels(group)
    old = start_again(group, old)
    poll(lambda: "data-wait-for" in primary_fields(group), 20, "the newest data is waited for")
    return primary, other, old


NODES = 'save ""\nappendonly yes\nrepl-diskless-sync-delay 0\n'


@pytest.mark.quick
def test_the_first_host_that_is_up_after_a_power_cut_does_not_decide(space):
    group = Group(space, node_conf=NODES, down_after_ms=1000)
    primary, other, old = lose_power(group)
    waiting = primary_fields(group)
    assert waiting["data-wait-for"] == f"127.0.0.1:{primary.port}" and waiting["data-wait-next"] == f"127.0.0.1:{old.port}"
    assert int(waiting["data-wait-bytes"]) > KEYS and int(waiting["data-wait-left"]) > 60000
    status = space.run("status", [space.binary("sentinel"), "--status", f"127.0.0.1:{group.sentinels[0].port}"])
    assert status.wait_exit() == 1
    assert f"when 127.0.0.1:{primary.port} is back with the newest data" in status.log()
    assert f"SENTINEL FAILOVER {group.name}" in status.log()
    group.primary = start_again(group, primary)
    start_again(group, other)
    group.wait_settled()
    assert all(has(node, "new") for node in group.nodes)
    assert "data-wait-for" not in primary_fields(group)


def test_an_operator_can_give_up_what_is_away(space):
    group = Group(space, node_conf=NODES, down_after_ms=1000)
    primary, _, old = lose_power(group)
    with group.sentinels[1].client() as client:
        client.execute_command("SENTINEL", "FAILOVER", group.name)
    assert group.wait_new_primary(primary) is old


def test_a_redis_sentinel_wins_no_vote_while_newer_data_is_waited_for(space):
    """The only replica has lost its link, as after a change of passwords, and clients went on to write."""
    group = Group(space, replicas=1, sentinels=2, node_conf=NODES, down_after_ms=1000)
    conf = (f"sentinel monitor {group.name} 127.0.0.1 {group.primary.port} 2\n"
            f"sentinel down-after-milliseconds {group.name} 1000\nsentinel failover-timeout {group.name} 5000\n")  # fmt: skip
    real = space.sentinel("real", conf, kind=REDIS)
    group.sentinels.append(real)
    group.wait_settled()
    primary, replica = group.nodes
    with primary.client() as client:
        client.execute_command("ACL", "SETUSER", "default", "-psync", "-sync")
        client.execute_command("CLIENT", "KILL", "TYPE", "replica")
    poll(lambda: replica.info("replication").get("master_link_down_since_seconds", 0) >= 4, 20,
         "the link has been down for longer than a primary's last moments")  # fmt: skip
    write(primary, "new")
    group.sentinels.remove(real)
    wait_seen(group)
    primary.kill()
    poll(lambda: "data-wait-for" in primary_fields(group), 20, "the newest data is waited for")
    real.wait_log("-failover-abort-not-elected", 40)
    assert replica.info("replication")["role"] == "slave"
    start_again(group, primary)
    poll(lambda: has(replica, "new"), 20, "the replica gets what it lacked")


def test_a_replica_without_data_is_not_promoted(space):
    group = Group(space, replicas=0, node_conf="appendonly yes\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 60\n", down_after_ms=1000)
    write(group.primary, "key")
    replica = space.node("replica", f"replicaof 127.0.0.1 {group.primary.port}\n")
    poll(lambda: primary_fields(group)["num-slaves"] == "1", 20, "the replica is known")
    wait_seen(group)
    group.primary.kill()
    poll(lambda: primary_fields(group).get("data-wait-left") == "", 20, "it is promoted only by order")
    assert replica.info("replication")["role"] == "slave"
    again = space.node("primary", "", port=group.primary.port)
    poll(lambda: primary_fields(group)["flags"] == "master", 20, "the primary is back")
    assert has(again, "key") and "data-wait-for" not in primary_fields(group)


def test_a_primary_made_by_hand_stays_the_primary(space):
    """Its data is older, and clients write there before the old primary returns."""
    group = Group(space, node_conf=NODES, down_after_ms=1000)
    primary, _, old = lose_power(group)
    with old.client() as client:
        client.execute_command("REPLICAOF", "NO", "ONE")
    # The sentinel that adopts this primary disconnects its clients.
    poll(lambda: write(old, "by hand") is None, 20, "the write is acknowledged")
    assert group.wait_new_primary(primary) is old
    again = start_again(group, primary)
    poll(lambda: again.info("replication").get("master_link_status") == "up", 20, "the old primary follows it")
    assert has(old, "by hand")
