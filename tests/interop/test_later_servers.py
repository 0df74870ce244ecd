"""Moving from any Redis or Valkey of today to Holdfast, and back: files, payloads, append-only folders, replication.

The values lie at the borders of their encodings; HOLDFAST_BORDERS_SEED draws others. Debian's redis-server 7.0.15 is always
among the peers. Where later ones come from is in newer_servers.py.
"""

import os
import random
import shutil
import threading
import time

import pytest
import redis

from border_values import MISREAD_LENGTHS, PACKED, contents, drain, expect_same, fill, fill_expiring
from harness import HOLDFAST, REDIS, poll, rewrites_done
from newer_servers import newer_server
from peers import EVERY, RELEASES
from replicas import PLAIN

pytestmark = pytest.mark.ours
LOGGED = PLAIN + "appendonly yes\nauto-aof-rewrite-percentage 0\n"
SEED = int(os.environ.get("HOLDFAST_BORDERS_SEED", "1"))
every_peer = pytest.mark.parametrize("peer", EVERY, indirect=True)
later_peer = pytest.mark.parametrize("peer", RELEASES, indirect=True)


@pytest.fixture
def peer(request):
    """The path of the server, or REDIS as it is."""
    return REDIS if request.param == REDIS else str(newer_server(request.param))


def bare(server, db=0):
    return redis.Redis("127.0.0.1", server.port, db, socket_timeout=60)


def pack(client):
    """Has values packed that are not by default. Not every server has every option."""
    for name, value in PACKED.items():
        try:
            client.config_set(name, value)
        except redis.exceptions.ResponseError:
            pass


def is_valkey(peer):  # noqa: F811
    return "valkey" in peer


def knows_expiring_fields(peer):  # noqa: F811
    return peer != REDIS and "redis=7.2" not in peer


def dialect(peer):  # noqa: F811
    return "rdb-dialect valkey\n" if is_valkey(peer) else ""


def misread(peer):  # noqa: F811
    """Lengths of elements that this server misreads, in files of older versions too. It ends then."""
    return MISREAD_LENGTHS if any(release in peer for release in ("redis=8.8", "valkey=9.1")) else ()


def filled(server, peer, seed, large=True, without=()):  # noqa: F811
    """Fills one database with values packed as by default, and one with all packed that can be. Returns the contents."""
    random_ = random.Random(SEED * 100 + seed)
    with bare(server) as client:
        fill(client, random_, large=False, without=without)
        pack(client)
        if knows_expiring_fields(peer):
            assert fill_expiring(client, random_)
    with bare(server, 1) as client:
        fill(client, random_, large, without)
    return everything(server)


def everything(server):
    found = {}
    for db in (0, 1):
        with bare(server, db) as client:
            found.update({(db, key): value for key, value in contents(client).items()})
    return found


def take_apart(server):
    for db in (0, 1):
        with bare(server, db) as client:
            drain(client)


@every_peer
@pytest.mark.parametrize("back", [False, True])
def test_the_dump_of_one_loads_in_the_other(space, peer, back):  # noqa: F811
    writer, reader = (HOLDFAST, peer) if back else (peer, HOLDFAST)
    source = space.node("source", PLAIN + (dialect(peer) if back else ""), kind=writer)
    expected = filled(source, peer, 1, without=misread(peer) if back else ())
    with source.client() as client:
        client.save()
    shutil.copy(source.folder / "dump.rdb", space.subfolder("target") / "dump.rdb")
    target = space.node("target", PLAIN, kind=reader)
    expect_same(expected, everything(target))
    take_apart(target)


@every_peer
@pytest.mark.parametrize("back", [False, True])
def test_payloads_of_one_are_restored_by_the_other(space, peer, back):  # noqa: F811
    giver_kind, taker_kind = (HOLDFAST, peer) if back else (peer, HOLDFAST)
    giver = space.node("giver", PLAIN + (dialect(peer) if back else ""), kind=giver_kind)
    taker = space.node("taker", PLAIN, kind=taker_kind)
    expected = filled(giver, peer, 2, without=misread(peer) if back else ())
    for db in (0, 1):
        with bare(giver, db) as source, bare(taker, db) as target:
            for key in source.scan_iter(count=10_000):
                expiry = max(0, source.execute_command("PEXPIRETIME", key))
                target.restore(key, expiry, source.dump(key), absttl=True)
    expect_same(expected, everything(taker))
    take_apart(taker)


@every_peer
@pytest.mark.parametrize("back", [False, True])
def test_the_append_only_folder_of_one_loads_in_the_other(space, peer, back):  # noqa: F811
    writer, reader = (HOLDFAST, peer) if back else (peer, HOLDFAST)
    source = space.node("source", LOGGED + (dialect(peer) if back else ""), kind=writer)
    filled(source, peer, 3, large=False, without=misread(peer) if back else ())
    with source.client() as client:
        client.bgrewriteaof()
        poll(lambda: rewrites_done(client), 60, "the rewrite")
        client.rpush("list:integers", "behind the base")
        client.hset("hash:one:64:x", "behind", "the base")
    expected = everything(source)
    source.stop()
    shutil.copytree(source.folder / "appendonlydir", space.subfolder("target") / "appendonlydir")
    target = space.node("target", LOGGED, kind=reader)
    expect_same(expected, everything(target))
    take_apart(target)
    left = everything(target)
    target.stop()
    expect_same(left, everything(space.node("target", kind=reader, port=target.port)))


class Writer(threading.Thread):
    """Adds numbers to a list, a stream and a hash, and remembers what was acknowledged."""

    def __init__(self, node):
        super().__init__()
        self.node = node
        self.acknowledged = []
        self.ended = threading.Event()
        self._next = 0

    def run(self):
        while not self.ended.is_set():
            node = self.node
            try:
                with bare(node) as client:
                    while node is self.node and not self.ended.is_set():
                        number = self._next
                        self._next += 1
                        with client.pipeline(transaction=True) as pipeline:
                            pipeline.rpush("written", number)
                            pipeline.hset("written:hash", number, "x" * (number % 200))
                            pipeline.execute_command("XADD", "written:stream", "*", "number", number)
                            pipeline.execute()
                        self.acknowledged.append(number)
            except redis.exceptions.RedisError:
                time.sleep(0.01)  # it is a replica by now: the next try asks the new primary

    def expect_progress(self):
        count = len(self.acknowledged)
        poll(lambda: len(self.acknowledged) > count + 50, 20, "writes go on")


def in_sync(replica, primary):
    mine, other = replica.info("replication"), primary.info("replication")
    return mine.get("master_link_status") == "up" and mine["slave_repl_offset"] == other["master_repl_offset"]


def switch(old, new, writer):
    """Makes the replica the primary, and the other way round."""
    with old.client() as leaving, new.client() as coming:
        leaving.execute_command("CLIENT", "PAUSE", 20_000, "WRITE")
        poll(lambda: in_sync(new, old), 20, "the replica has everything")
        coming.execute_command("REPLICAOF", "NO", "ONE")
        leaving.execute_command("REPLICAOF", "127.0.0.1", new.port)
        writer.node = new
        leaving.execute_command("CLIENT", "UNPAUSE")
    poll(lambda: in_sync(old, new) or old.info("replication")["master_link_status"] == "up", 30, "the old primary follows")


@every_peer
def test_a_group_moves_here_and_back_while_clients_write(space, peer):  # noqa: F811
    old = space.node("old", PLAIN, kind=peer)
    filled(old, peer, 4, large=False, without=misread(peer))
    writer = Writer(old)
    writer.start()
    try:
        new = space.node("new", PLAIN + f"replicaof 127.0.0.1 {old.port}\n", kind=HOLDFAST)
        for source, target in ((old, new), (new, old)):
            poll(lambda target=target: target.info("replication")["master_link_status"] == "up", 60, "the first sync")
            writer.expect_progress()
            switch(source, target, writer)
            writer.expect_progress()
    finally:
        writer.ended.set()
        writer.join()
    poll(lambda: in_sync(new, old), 30, "the replica has everything")
    expect_same(everything(old), everything(new))
    with old.client() as client:
        kept = {int(number) for number in client.lrange("written", 0, -1)}
        assert not set(writer.acknowledged) - kept


@later_peer
def test_a_replica_of_that_make_gets_everything(space, peer):  # noqa: F811
    """A full resynchronisation from Holdfast, with fields that expire where the peer has them."""
    primary = space.node("primary", PLAIN, kind=HOLDFAST)
    expected = filled(primary, peer, 5, without=misread(peer))
    replica = space.node("replica", PLAIN + f"replicaof 127.0.0.1 {primary.port}\n", kind=peer)
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 60, "the first sync")
    expect_same(expected, everything(replica))


@pytest.mark.parametrize("peer", ["redis=8.8.0"], indirect=True)
def test_keys_of_modules_are_refused_or_left_out(space, peer):  # noqa: F811
    source = space.node("source", PLAIN, kind=peer)
    with source.client() as client:
        client.set("key", "value")
        client.execute_command("VADD", "vectors", "VALUES", 3, 1, 2, 3, "element")
        client.execute_command("ARSET", "array", 0, "a", 5, 1.5, "x" * 100)
        client.save()
    shutil.copy(source.folder / "dump.rdb", space.subfolder("node") / "dump.rdb")
    refusing = space.node("node", PLAIN, kind=HOLDFAST, wait=False)
    assert refusing.wait_exit() == 1
    assert "which this server does not support" in refusing.log()
    node = space.node("node", PLAIN + "load-foreign-values skip\n", kind=HOLDFAST)
    assert node.info("persistence")["rdb_last_load_keys_left_out"] == 2
    assert node.log().count("Skipped 2 keys") == 1
    with node.client() as client:
        assert client.keys() == ["key"]
        client.save()
    assert (source.folder / "dump.rdb").read_bytes() in [path.read_bytes() for path in (node.folder / "kept-data").iterdir()]
    replica = space.node("replica", PLAIN + f"replicaof 127.0.0.1 {source.port}\n", kind=HOLDFAST)
    replica.wait_log('Key "(vectors|array)" in DB 0 is')
    with replica.client() as client:
        client.config_set("load-foreign-values", "skip")
        poll(lambda: client.info("replication")["master_link_status"] == "up", 30, "the sync without these keys")
        assert client.keys() == ["key"]


@pytest.mark.parametrize("peer", ["redis=8.8.0"], indirect=True)
def test_replicaof_ends_the_pause_after_refused_keys(space, peer):  # noqa: F811
    """The same primary is named again, once what could not be loaded is gone."""
    source = space.node("source", PLAIN, kind=peer)
    with source.client() as primary, space.node("replica", PLAIN, kind=HOLDFAST).client() as replica:
        primary.execute_command("VADD", "vectors", "VALUES", 3, 1, 2, 3, "element")
        replica.execute_command("REPLICAOF", "127.0.0.1", source.port)
        space.processes[-1].wait_log("The next attempt to sync is in 8 s", 30)
        primary.delete("vectors")
        assert "Already connected" in replica.execute_command("REPLICAOF", "127.0.0.1", source.port)
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 5, "a sync without the pause")
