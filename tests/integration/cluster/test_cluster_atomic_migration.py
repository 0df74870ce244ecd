"""Holdfast as a replica of Redis 8.8 and Valkey 9.1 while they migrate slots atomically, and as their replacement."""

import random
import shutil

import pytest
from redis.crc import key_slot

from cluster import PLAIN, info, node_id, node_lines
from harness import HOLDFAST, free_port, poll
from newer_servers import newer_server

pytestmark = [pytest.mark.ours, pytest.mark.parametrize("peer", ["redis=8.8.0", "valkey=9.1.0"])]

LAST = 1000  # the slots from 0 to this one move
KEYS = [key for key in map("k{}".format, range(4000)) if key_slot(key.encode()) <= LAST][:200]


class Shards:
    """A source and a target of the peer's kind, which have half of the slots each."""

    def __init__(self, space, peer):
        self.space, self.peer = space, peer
        self.source, self.target = self.start("source", peer), self.start("target", peer)
        self.members = [self.source]
        for epoch, (node, slots) in enumerate(((self.source, (0, 8191)), (self.target, (8192, 16383))), 1):
            node.cli("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            node.cli("CLUSTER", "ADDSLOTSRANGE", *slots)
        self.join(self.target)

    def start(self, name, peer=None, conf=""):
        bus = free_port()
        conf = f"{PLAIN}cluster-enabled yes\ncluster-port {bus}\nappendonly yes\nenable-debug-command yes\n{conf}"
        node = self.space.node(name, conf, kind=HOLDFAST, argv0=peer and newer_server(peer))
        node.bus = bus
        return node

    def restart(self, node, *options, peer=None):
        again = self.space.node(node.name, "", *options, port=node.port, kind=HOLDFAST, argv0=peer and newer_server(peer))
        again.bus = node.bus
        return again

    def join(self, node):
        for member in self.members:
            node.cli("CLUSTER", "MEET", "127.0.0.1", member.port, member.bus)
        self.members.append(node)
        ids = {node_id(member) for member in self.members}
        poll(lambda: all(node_lines(member).keys() == ids and serves(member) for member in self.members), 30, "all have met")

    def replica(self, name, primary, peer=None, conf=""):
        node = self.start(name, peer, conf)
        self.join(node)
        assert node.cli("CLUSTER", "REPLICATE", node_id(primary)) == "OK\n"
        catch_up(node, primary)
        return node

    def migrate(self, source, target):
        if self.peer.startswith("valkey"):
            assert source.cli("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, LAST, "NODE", node_id(target)) == "OK\n"
        else:
            assert len(target.cli("CLUSTER", "MIGRATION", "IMPORT", 0, LAST).strip()) == 40

    def move(self, source, target, keys):
        self.migrate(source, target)
        poll(lambda: (stored(source), size(target)) == (0, keys), 30, "the keys have moved")

    def begin_slow_import(self):
        """The values are larger than the source's buffers, and sending all of them would take minutes."""
        fill(self.source, random.Random(1).randbytes(10000).hex())
        self.source.cli("CONFIG", "SET", "rdb-key-save-delay", 500000)
        self.migrate(self.source, self.target)

    def cancel(self):
        if self.peer.startswith("valkey"):
            self.source.cli("CLUSTER", "CANCELSLOTMIGRATIONS")
        else:
            self.target.cli("CLUSTER", "MIGRATION", "CANCEL", "ALL")


def serves(node):
    return "cluster_state:ok" in node.cli("CLUSTER", "INFO")


def fill(node, value):
    with node.client() as client:
        pipe = client.pipeline(transaction=False)
        for key in KEYS:
            pipe.set(key, value)
        pipe.execute()


def size(node):
    reply = node.cli("DBSIZE").strip()
    return int(reply) if reply.isdigit() else None


def stored(node):
    """Counts the hidden keys too."""
    lines = node.cli("MEMORY", "STATS").split()
    return int(lines[lines.index("keys.count") + 1]) if "keys.count" in lines else None


def open_slots(node):
    return [field for field in node_lines(node)[node_id(node)] if field.startswith("[")]


def catch_up(replica, primary):
    offset = info(primary)["master_repl_offset"]

    def caught_up():
        state = info(replica)
        return state.get("master_link_status") == "up" and state["master_repl_offset"] >= offset

    poll(caught_up, 30, f"{replica.name} has its primary's data")


def test_replicas_follow_slots_that_move_away_and_back(space, peer):
    shards = Shards(space, peer)
    source, target = shards.source, shards.target
    ours = {primary: shards.replica(f"{primary.name}-replica", primary) for primary in (source, target)}
    fill(source, "old")
    shards.move(source, target, len(KEYS))
    poll(lambda: (stored(ours[source]), size(ours[target])) == (0, len(KEYS)), 20, "the replicas have followed")
    with target.client() as client:
        for key in KEYS[:50]:
            client.delete(key)
        client.set(KEYS[50], "new")
    shards.move(target, source, len(KEYS) - 50)
    for primary, replica in ours.items():
        catch_up(replica, primary)
        assert info(replica)["repl_unapplied_commands"] == 0
    poll(lambda: stored(ours[target]) == 0, 20, "the target's replica is empty again")
    # The replica's AOF has the same records, and the peer must be able to load it for a rollback.
    replica = ours[source]
    for kind in (None, peer):
        replica.stop()
        replica = shards.restart(replica, "--replica-serve-stale-data", "yes", peer=kind)
        catch_up(replica, source)
        poll(lambda replica=replica: replica.cli("DEBUG", "DIGEST") == source.cli("DEBUG", "DIGEST"), 20, "the data is the same")


def test_the_aofs_of_source_and_target_load(space, peer):
    shards = Shards(space, peer)
    fill(shards.source, "value")
    shards.move(shards.source, shards.target, len(KEYS))
    for node, keys in ((shards.source, 0), (shards.target, len(KEYS))):
        node.stop()
        node = shards.restart(node)
        assert (size(node), stored(node), open_slots(node)) == (keys, keys, [])


@pytest.mark.parametrize("preamble", ["yes", "no"])
def test_a_cancelled_import_stays_hidden_across_a_full_sync_and_a_restart(space, peer, preamble):
    shards = Shards(space, peer)
    shards.begin_slow_import()
    poll(lambda: shards.target.info("stats")["total_net_input_bytes"] > 60000 or stored(shards.target), 30, "keys have arrived")
    replica = shards.replica("replica", shards.target, conf=f"aof-use-rdb-preamble {preamble}\n")
    poll(lambda: stored(replica), 30, "the replica has imported keys")
    assert size(replica) == 0
    replica.stop()
    replica = shards.restart(replica)
    poll(lambda: stored(replica), 30, "the replica has loaded them")
    catch_up(replica, shards.target)
    assert (size(replica), replica.cli("KEYS", "*").strip()) == (0, "")
    shards.cancel()
    poll(lambda: stored(replica) == 0, 30, "the imported keys are gone")
    assert info(replica)["repl_unapplied_commands"] == 0


def test_a_promoted_replica_aborts_the_import(space, peer):
    shards = Shards(space, peer)
    promoted, *others = (shards.replica(name, shards.target, kind) for name, kind in (("first", None), ("ours", None), ("theirs", peer)))
    shards.target.cli("SET", "a", "stays")
    shards.begin_slow_import()
    poll(lambda: (stored(promoted) or 0) > 1, 30, "the replica has imported keys")
    shards.target.kill()
    for node in (promoted, *others):
        poll(lambda node=node: info(node)["master_link_status"] == "down", 20, "the replica has read all of the stream")
    assert promoted.cli("CLUSTER", "FAILOVER", "TAKEOVER") == "OK\n"
    promoted.wait_log("has been aborted")
    assert (stored(promoted), open_slots(promoted)) == (1, [])
    for node in others:
        poll(lambda node=node: info(node).get("master_port") == promoted.port, 30, "it follows the new primary")
        catch_up(node, promoted)
        assert (stored(node), size(node)) == (1, 1)
    assert size(shards.source) == len(KEYS)


def test_an_rdb_file_saved_during_an_import_loads(space, peer):
    shards = Shards(space, peer)
    target = shards.target
    target.cli("SET", "a", "stays")
    shards.begin_slow_import()

    def saved_imported_keys():
        return target.cli("SAVE") == "OK\n" and (target.folder / "dump.rdb").stat().st_size > 10000

    poll(saved_imported_keys, 30, "the file has imported keys")
    target.kill()
    shutil.rmtree(target.folder / "appendonlydir")
    target = shards.restart(target)
    target.wait_log("has been aborted")
    assert (stored(target), open_slots(target)) == (1, [])
