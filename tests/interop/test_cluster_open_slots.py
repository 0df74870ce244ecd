"""A slot is half moved while replicas read it, sync or take over, also next to Redis and Valkey."""

import pytest

from cluster import Cluster, info, node_id, node_lines
from harness import HOLDFAST, REDIS, free_port, poll
from newer_servers import newer_server

pytestmark = pytest.mark.ours

SLOT = 3300  # of {b}
VALKEY = "valkey=9.1.0"


def open_slots(node):
    return [word for word in node_lines(node)[node_id(node)] if word.startswith("[")]


def wait_open(node, *expected):
    poll(lambda: open_slots(node) == list(expected), 20, f"the open slots of {node.name} are {expected}")


def setslot(node, action, other):
    # Valkey refuses the command if its replicas take longer than two seconds.
    patience = ["TIMEOUT", 20000] if "valkey_version" in node.info("server") else []
    assert node.cli("CLUSTER", "SETSLOT", SLOT, action, node_id(other), *patience) == "OK\n"


class Move(Cluster):
    """A source that owns all slots, and a target that has none yet. Nodes fail only when a test says so."""

    def __init__(self, space, source_kind=HOLDFAST):
        super().__init__(space, (), "appendonly yes\npropagation-error-behavior panic\n", timeout=60000)
        self.source = self.join(source_kind)
        assert self.source.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK\n"
        self.target = self.join()
        poll(lambda: self.source.cli("MSET", "{b}moved", 1, "{b}left", 2) == "OK\n", 20, "the source serves")

    def join(self, kind=HOLDFAST, primary=None):
        if kind == VALKEY:
            bus = free_port()
            node = self.space.node(f"valkey{len(self.nodes)}", f"{self.conf}cluster-port {bus}\n", argv0=newer_server(kind))
            node.bus = bus
            self.nodes.append(node)
        else:
            node = self.add(kind)
        others = self.running()[:-1]
        for other in others:
            node.cli("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus)
        for other in others:
            poll(lambda o=other: node_id(node) in node_lines(o) and node_id(o) in node_lines(node), 20, "they have met")
        if primary:
            assert node.cli("CLUSTER", "REPLICATE", node_id(primary)) == "OK\n"
            poll(lambda: info(node).get("master_link_status") == "up", 30, "the replica has synced")
            for other in others:
                poll(lambda o=other: node_lines(o)[node_id(node)][2] == node_id(primary), 40, "its role is known")
        return node

    def wait_serving(self):
        for node in self.running():
            poll(lambda n=node: "cluster_state:ok" in n.cli("CLUSTER", "INFO"), 30, f"{node.name} serves")

    def begin(self):
        setslot(self.target, "IMPORTING", self.source)
        self.wait_serving()
        setslot(self.source, "MIGRATING", self.target)
        self.migrate("{b}moved")

    def migrate(self, key):
        assert self.source.cli("MIGRATE", "127.0.0.1", self.target.port, key, 0, 20000) == "OK\n"

    def finish(self):
        self.migrate("{b}left")
        for node in (self.target, self.source):
            setslot(node, "NODE", self.target)
        for node in self.running():
            wait_open(node)

    def migrating(self):
        return f"[{SLOT}->-{node_id(self.target)}]"


def test_a_move_continues_after_both_primaries_have_been_replaced(space):
    move = Move(space)
    sources_replica = move.join(primary=move.source)
    move.begin()
    targets_replica = move.join(primary=move.target)  # it learns of the slot in its full sync
    move.wait_serving()

    def read(*command):
        return sources_replica.cli(stdin=f"READONLY\n{' '.join(command)}\n").splitlines()[1]

    poll(lambda: read("GET", "{b}moved") == f"ASK {SLOT} 127.0.0.1:{move.target.port}", 20, "the replica redirects")
    assert read("GET", "{b}left") == "2"
    assert read("MGET", "{b}left", "{b}moved").startswith("TRYAGAIN")

    def take_over(replica):
        return info(replica)["role"] == "master" or not replica.cli("CLUSTER", "FAILOVER", "FORCE")

    move.target.kill()
    poll(lambda: take_over(targets_replica), 30, "the shard without slots has a new primary", 0.5)
    old_target, move.target = move.restart(move.target), targets_replica
    poll(lambda: info(old_target).get("master_port") == move.target.port, 30, "the old target follows its successor")
    wait_open(sources_replica, move.migrating())

    poll(lambda: take_over(sources_replica), 30, "the source has a new primary", 0.5)
    move.source = sources_replica
    wait_open(move.target, f"[{SLOT}-<-{node_id(move.source)}]")
    move.wait_serving()
    assert move.source.cli("-c", "INCR", "{b}moved").split()[-1] == "2"
    move.finish()
    assert move.target.cli("MGET", "{b}moved", "{b}left").split() == ["2", "2"]


def test_a_move_waits_for_a_stalled_replica_but_not_for_one_that_has_ended(space):
    move = Move(space)
    replica = move.join(primary=move.source)
    poll(lambda: node_id(replica) in move.source.cli("CLUSTER", "SLOTS"), 20, "the source knows that its replica has data")

    def is_refused(*command):
        replica.pause()
        assert move.source.cli("INCR", "{c}").strip().isdigit()
        move.source.cli("CONFIG", "SET", "cluster-node-timeout", 2000)
        reply = move.source.cli("CLUSTER", *command)
        move.source.cli("CONFIG", "SET", "cluster-node-timeout", 60000)
        replica.resume()
        return reply.startswith("NOREPLICAS")

    assert is_refused("SETSLOT", SLOT, "MIGRATING", node_id(move.target))
    move.begin()
    assert open_slots(replica) == [move.migrating()]
    move.migrate("{b}left")
    assert is_refused("GETKEYSINSLOT", SLOT, 10)
    replica.kill()
    poll(lambda: " disconnected" in move.source.cli("CLUSTER", "REPLICAS", node_id(move.source)), 20, "the source has noticed")
    move.source.cli("CONFIG", "SET", "cluster-node-timeout", 2000)
    assert move.source.cli("CLUSTER", "GETKEYSINSLOT", SLOT, 10).strip() == ""


def test_a_full_sync_names_the_open_slots(space):
    move = Move(space)
    move.begin()
    payload = space.subfolder("copy") / "dump.rdb"
    move.source.cli("CONFIG", "SET", "rdbcompression", "no")
    move.source.cli("--rdb", payload)
    assert f"{SLOT}>{node_id(move.target)},".encode() in payload.read_bytes()


@pytest.mark.parametrize("primary, replica", [(VALKEY, HOLDFAST), (HOLDFAST, VALKEY)])
def test_valkey_and_holdfast_replicate_open_slots_to_each_other(space, primary, replica):
    move = Move(space, primary)
    early = move.join(replica, move.source)
    move.begin()
    wait_open(early, move.migrating())
    wait_open(move.join(replica, move.source), move.migrating())
    move.finish()


def test_a_redis_replica_gets_no_setslot_and_is_not_asked_to_take_over(space):
    move = Move(space)
    theirs, ours = move.join(REDIS, move.source), move.join(HOLDFAST, move.source)
    move.begin()
    wait_open(ours, move.migrating())
    poll(lambda: move.source.cli("SET", "{c}", 1) == "OK\n" and theirs.cli("DBSIZE") == "2\n", 20, "Redis follows")
    assert theirs.info("stats")["unexpected_error_replies"] == 0
    move.source.stop()
    assert "does not hand over" in move.source.log()
    assert info(ours)["role"] == info(theirs)["role"] == "slave"
