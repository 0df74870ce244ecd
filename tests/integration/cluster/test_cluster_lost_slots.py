"""What becomes of a node's keys in a slot that another member takes over."""

import itertools
import shutil

import pytest
from redis.crc import key_slot

from cluster import PLAIN, Cluster, node_id
from differential import Bare
from harness import HOLDFAST, poll, redis_cli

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


@pytest.mark.parametrize("options", [(), ("COPY",)], ids=["moved", "copied"])
def test_a_slot_that_moves_on_without_setslot_migrating_keeps_its_keys(space, options):
    """Its source has just imported it, and goes on importing other slots."""
    nodes = Cluster(space, kinds=(HOLDFAST,) * 3).create(0).nodes
    last, middle, first = nodes
    ids, clients = {node: node_id(node) for node in nodes}, {node: node.client() for node in nodes}

    def setslot(node, slot, state, other):
        clients[node].execute_command("CLUSTER", "SETSLOT", slot, state, ids[other])

    def move_to_middle(slot):
        setslot(middle, slot, "IMPORTING", first)
        setslot(first, slot, "MIGRATING", middle)
        for node in (middle, first):
            setslot(node, slot, "NODE", middle)

    move_to_middle(SLOT)
    poll(lambda: f":{middle.port}" in last.cli("GET", "{a}"), 20, "the third node has heard of the move")
    clients[middle].set("{a}", "value")
    setslot(last, SLOT, "IMPORTING", middle)
    assert middle.cli("MIGRATE", "127.0.0.1", last.port, "{a}", 0, 5000, *options) == "OK\n"
    move_to_middle(SLOT + 1)
    setslot(last, SLOT, "NODE", last)
    for slot in range(SLOT + 2, SLOT + 100):
        move_to_middle(slot)
    poll(lambda: f":{last.port}" in middle.cli("GET", "{a}"), 20, "the source has yielded the slot")
    assert last.cli("GET", "{a}") == "value\n"


def two_shards(space, conf=""):
    """The first node has the slot of {a}. Neither times out during the test."""
    cluster = Cluster(space, kinds=(HOLDFAST,) * 2, conf=conf, timeout=600000)
    first, second = cluster.nodes
    for epoch, (node, slots) in enumerate(((first, (8192, 16383)), (second, (0, 8191))), 1):
        node.cli("CLUSTER", "SET-CONFIG-EPOCH", epoch)
        node.cli("CLUSTER", "ADDSLOTSRANGE", *slots)
    first.cli("CLUSTER", "MEET", "127.0.0.1", second.port, second.bus)
    cluster.wait_acquainted()
    return cluster, first, second


def test_a_primary_that_starts_with_a_single_nodes_file_keeps_the_keys_of_other_slots(space):
    keys = [f"k{i}" for i in range(50)]
    single = space.node("single", PLAIN)
    with single.client() as client:
        client.mset(dict.fromkeys(keys, "value"))
        client.save()
    cluster, node, _ = two_shards(space)
    node.cli("CLUSTER", "SAVECONFIG")
    node.stop()
    shutil.copy(single.folder / "dump.rdb", node.folder)
    node = cluster.restart(node)
    cluster.wait_ok()
    assert sorted(node.cli("KEYS", "*").split()) == sorted(keys)
    output = redis_cli(node.port, "--cluster", "fix", f"127.0.0.1:{node.port}", stdin="yes\n", seconds=60)
    assert "[" not in node.cli("CLUSTER", "NODES"), output
    assert [node.cli("GET", key).strip() for key in keys] == ["value"] * len(keys)


@pytest.mark.parametrize("order", ["MIGRATING", "NODE"])
def test_a_key_cached_as_missing_is_invalidated_when_its_slot_moves(space, order):
    _, source, target = two_shards(space)
    reader = Bare(source.port)
    for command in (("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "{a}missing")):
        reader.call(*command)
    assert source.cli("CLUSTER", "SETSLOT", SLOT, order, node_id(target)) == "OK\n"
    assert reader.read() == (">", [("$", b"invalidate"), ("*", [("$", b"{a}missing")])])
    reader.close()


def test_a_key_cached_as_missing_at_a_replica_is_invalidated_when_its_slot_begins_to_move(space):
    cluster, source, target = two_shards(space, "repl-diskless-sync-delay 0\n")
    replica = cluster.add()
    replica.cli("CLUSTER", "MEET", "127.0.0.1", source.port, source.bus)
    cluster.wait_acquainted()
    assert replica.cli("CLUSTER", "REPLICATE", node_id(source)) == "OK\n"
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 30, "the first sync")
    reader = Bare(replica.port)
    for command in (("HELLO", 3), ("READONLY",), ("CLIENT", "TRACKING", "ON")):
        reader.call(*command)
    poll(lambda: reader.call("GET", "{a}missing")[0] == "_", 30, "the replica serves the slot")
    assert source.cli("CLUSTER", "SETSLOT", SLOT, "MIGRATING", node_id(target)) == "OK\n"
    assert reader.read() == (">", [("$", b"invalidate"), ("*", [("$", b"{a}missing")])])
    reader.close()


def test_messages_for_a_stalled_member_evict_no_keys(space):
    _, node, stalled = two_shards(space, "maxmemory-policy allkeys-lru\n")
    with node.client() as client:
        client.mset({f"{{a}}{i}": "x" * 1000 for i in range(1000)})
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 2_000_000)
        stalled.pause()
        for _ in range(400):
            client.publish("news", "x" * 100_000)
        assert client.info("memory")["mem_cluster_links"] > 10_000_000
        assert client.dbsize() == 1000
    stalled.resume()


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
