"""What becomes of a node's keys in a slot that another member takes over."""

import itertools

import pytest
from redis.crc import key_slot

from cluster import Cluster, node_id
from harness import HOLDFAST, poll

pytestmark = pytest.mark.ours

SLOT = 15495  # of {a}
KEYS = 3000


def test_keys_of_a_lost_slot_leave_the_node_its_replica_and_its_log(space):
    cluster = Cluster(space, conf="appendonly yes\n").create()
    loser = next(node for node in cluster.primaries() if node.cli("SET", "{a}", "x").strip() == "OK")
    winner = next(node for node in cluster.primaries() if node is not loser)
    (replica,) = cluster.replicas_of(loser)
    with loser.client() as client, client.pipeline(transaction=False) as pipe:
        for i in range(KEYS):
            pipe.set(f"{{a}}{i}", i)
        pipe.set("b{x}", "stays")
        pipe.execute()
    for order in (("IMPORTING", node_id(loser)), ("NODE", node_id(winner))):
        assert winner.cli("CLUSTER", "SETSLOT", SLOT, *order).strip() == "OK"
    for node in (loser, replica):
        poll(lambda node=node: node.cli("DBSIZE").strip() == "1", 20, "the keys of the lost slot have gone")
    loser.stop()
    loser = cluster.restart(loser)
    assert loser.cli("DBSIZE").strip() == "1"
    # A slot that comes back is empty.
    cluster.wait_ok()
    assert loser.cli("CLUSTER", "COUNTKEYSINSLOT", SLOT).strip() == "0"


def test_moves_in_both_directions_that_end_at_one_moment_lose_no_keys(space):
    cluster = Cluster(space, kinds=(HOLDFAST,) * 3).create(replicas=0)
    pair = cluster.nodes[:2]
    clients = {node: node.client() for node in pair}
    ids = {node: node_id(node) for node in pair}
    keys = {key_slot(key.encode()): key for key in map(str, range(1000))}
    first, second = ([slot for slot in keys if slot // 5461 == third][:20] for third in (0, 1))
    for slots in zip(first, second, strict=True):
        moves = list(zip(slots, pair, reversed(pair), strict=True))
        for slot, source, target in moves:
            clients[source].set(keys[slot], slot)
            clients[target].execute_command("CLUSTER", "SETSLOT", slot, "IMPORTING", ids[source])
            clients[source].execute_command("CLUSTER", "SETSLOT", slot, "MIGRATING", ids[target])
            clients[source].execute_command("MIGRATE", "127.0.0.1", target.port, keys[slot], 0, 5000)
        # Both orders are sent before either is answered.
        ends = [clients[target].connection_pool.get_connection("CLUSTER") for _, _, target in moves]
        for end, (slot, _, target) in zip(ends, moves, strict=True):
            end.send_command("CLUSTER", "SETSLOT", slot, "NODE", ids[target])
        assert [end.read_response() for end in ends] == ["OK", "OK"]
        cluster.wait_ok()
    with cluster.client() as client:
        assert [slot for slot in itertools.chain(first, second) if client.get(keys[slot]) != str(slot)] == []
