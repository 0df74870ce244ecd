"""JSON documents and Bloom filters work wherever the other types do, in both their small and their large form."""

import dataclasses
import itertools
import json
import re
import shlex
import shutil
from collections.abc import Callable

import pytest

from cluster import Cluster, node_id
from failing_group import FailingGroup
from harness import HOLDFAST, ROOT, Server, poll, rewrites_done
from memory_limit import peak_resident
from proxies import PlainClient, start_proxy
from read_site import NODE_CONF, ReadSite, port_of

pytestmark = pytest.mark.ours
Command = tuple[object, ...]


class Client(PlainClient):
    """Fails the test at an error reply, unless error() asked for one."""

    def __call__(self, *arguments: object):
        reply = super().__call__(*arguments)
        assert not isinstance(reply, self.ReplyError), f"{arguments[:3]}: {reply}"
        return reply

    def error(self, *arguments: object) -> str:
        reply = super().__call__(*arguments)
        assert isinstance(reply, self.ReplyError), arguments[:3]
        return reply


@dataclasses.dataclass(frozen=True)
class Document:
    key: str
    size: int

    def create(self) -> Command:
        users = {f"user{i}": {"name": f"é{i}", "score": i / 7} for i in range(self.size)}
        return "JSON.SET", self.key, "$", json.dumps({"users": users, "text": "ab" * self.size, "log": list(range(self.size))})

    def write(self, number: int = 0) -> Command:
        return "JSON.ARRINSERT", self.key, "$.log", number * 997 % self.size, number

    def read(self) -> Command:
        return "JSON.ARRLEN", self.key, ".log"

    def contents(self, client: Client) -> object:
        return client("JSON.GET", self.key)


@dataclasses.dataclass(frozen=True)
class Filter:
    key: str
    size: int

    def create(self) -> Command:
        return "BF.INSERT", self.key, "CAPACITY", self.size, "ERROR", 1e-9, "ITEMS", "first"

    def write(self, number: int = 0) -> Command:
        return "BF.ADD", self.key, number

    def read(self) -> Command:
        return "BF.CARD", self.key

    def contents(self, client: Client) -> object:
        chunks = [client("BF.SCANDUMP", self.key, 0)]
        while chunks[-1][0]:
            chunks.append(client("BF.SCANDUMP", self.key, chunks[-1][0]))
        return tuple(map(tuple, chunks))


NUMBERS = itertools.count()
# The first write() increases the reply to read() by one. All keys are in the same slot.
VALUES = [Document("{a}small-json", 2), Document("{a}large-json", 5000), Filter("{a}small-bf", 20), Filter("{a}large-bf", 100_000)]


def write_all(client: Client, times: int = 30) -> None:
    for value in VALUES * times:
        client(*value.write(next(NUMBERS)))


def filled(client: Client) -> Client:
    for value in VALUES:
        client(*value.create())
    return client


def contents(client: Client) -> dict[str, int]:
    """Returns hashes, because pytest would take very long to show the difference between two large values."""
    return {value.key: hash(value.contents(client)) for value in VALUES}


@pytest.fixture
def connect(ends) -> Callable[[Server], Client]:
    return lambda server: ends.enter_context(Client(server.port))


@pytest.fixture
def node(space) -> Server:
    return space.node("node", NODE_CONF)


@pytest.fixture
def client(node, connect) -> Client:
    return filled(connect(node))


@pytest.mark.quick
def test_the_example_in_the_manual(node):
    steps = re.findall(r"(?m)^> (.*)\n(.*)", (ROOT / "docs/operating/json-and-bloom.md").read_text())
    assert steps and [(command, node.cli(*shlex.split(command)).strip()) for command, _ in steps] == steps


def start_under_writes(client: Client, command: str) -> None:
    """Starts a snapshot. The first writes are in the same pipeline, so they arrive before it can have finished."""
    commands = [command, *(value.write(next(NUMBERS)) for value in VALUES * 30)]
    client.send(*commands)
    replies = [client.read() for _ in commands]
    assert "started" in replies[0] and not any(isinstance(reply, Client.ReplyError) for reply in replies)
    write_all(client)


@pytest.mark.quick
def test_a_snapshot_under_writes_has_the_values_of_its_start(space, node, client, connect):
    before = contents(client), client("DEBUG DIGEST")
    start_under_writes(client, "BGSAVE")
    poll(lambda: not node.info()["rdb_bgsave_in_progress"], 30, "the snapshot is saved")
    shutil.copy(node.folder / "dump.rdb", space.subfolder("restored"))
    restored = connect(space.node("restored", NODE_CONF))
    assert (contents(restored), restored("DEBUG DIGEST")) == before


@pytest.mark.jemalloc
def test_loading_a_document_does_not_keep_its_text_in_memory(space, node, client, connect):
    element = json.dumps([{"n" * 60: 1}] * 10_000)
    client("JSON.SET huge $ []")
    for _ in range(100):
        client("JSON.ARRAPPEND", "huge", "$", element)
    client("SAVE")
    shutil.copy(node.folder / "dump.rdb", space.subfolder("restored"))
    restored = space.node("restored", NODE_CONF)
    assert connect(restored)("JSON.ARRLEN huge") == 100
    assert peak_resident(restored) < 100 * len(element)


@pytest.mark.parametrize("preamble", ["yes", "no"])
@pytest.mark.quick
def test_the_aof_restores_them_before_and_after_a_rewrite(space, connect, preamble):
    node = space.node("node", f"{NODE_CONF}appendonly yes\naof-use-rdb-preamble {preamble}\n")
    client = filled(connect(node))
    for value in VALUES:
        client("EXPIRE", value.key, 86_400)
    for change in (write_all, lambda client: start_under_writes(client, "BGREWRITEAOF")):
        change(client)
        poll(lambda: rewrites_done(node), 30, "no rewrite is running")
        assert node.info()["aof_last_bgrewrite_status"] == "ok"
        before = contents(client)
        assert node.stop() == 0
        node = space.node("node", port=node.port)
        client = connect(node)
        assert contents(client) == before
        assert all(client("TTL", value.key) > 0 for value in VALUES)


@pytest.mark.quick
def test_a_replica_with_other_defaults_gets_the_same_values(space, node, client, connect):
    replica = space.node("replica", f"{NODE_CONF}replicaof 127.0.0.1 {node.port}\nbf-initial-size 7\nbf-error-rate 0.2\n")
    poll(lambda: write_all(client, 1) or replica.info()["master_link_status"] == "up", 30, "the full sync has ended", 0)
    write_all(client)
    client("BF.ADD implicit item")
    assert client("WAIT 1 0") == 1
    reader = connect(replica)
    assert contents(reader) == contents(client)
    assert reader("BF.INFO implicit") == client("BF.INFO implicit")
    assert reader("DEBUG DIGEST") == client("DEBUG DIGEST")


@pytest.mark.quick
def test_a_strict_group_keeps_them_through_a_crash_behind_the_proxy(space, connect):
    group = FailingGroup(space, strict=True)
    client = filled(connect(start_proxy(space, group, "proxy-hold-time 120000\n")))
    write_all(client)
    before = contents(client)
    group.primary.kill()
    assert contents(client) == before


def test_the_read_port_serves_reads_and_refuses_writes(space, ends, connect):
    site = ReadSite(space, ends, replicas=1)
    writer, reader = filled(connect(site.proxy)), connect(site)
    assert writer("WAIT 1 0") == 1
    assert contents(reader) == contents(writer)
    assert port_of(reader) == site.replicas[0].port
    assert all(reader.error(*value.write()).startswith("READONLY") for value in VALUES)


@pytest.mark.quick
def test_a_cluster_routes_and_migrates_them(space, connect):
    cluster = Cluster(space, [HOLDFAST] * 2, timeout=600_000)
    source, target = cluster.nodes
    old, new = connect(source), connect(target)
    old("CLUSTER ADDSLOTSRANGE 0 16383")
    old("CLUSTER", "MEET", "127.0.0.1", target.port, target.bus)
    cluster.wait_acquainted()
    before, slot = contents(filled(old)), old("CLUSTER KEYSLOT a")

    assert old("JSON.MSET {b}1 $ 1 {b}2 $ 2") == "OK" and old("JSON.MGET {b}1 {b}2 .") == ["1", "2"]
    assert old.error("JSON.MSET {b}1 $ 1 {c}2 $ 2").startswith("CROSSSLOT")
    assert old.error("JSON.MGET {b}1 {c}2 $").startswith("CROSSSLOT")

    new("CLUSTER", "SETSLOT", slot, "IMPORTING", node_id(source))
    old("CLUSTER", "SETSLOT", slot, "MIGRATING", node_id(target))
    for value in VALUES:
        assert new.error(*value.read()) == f"MOVED {slot} 127.0.0.1:{source.port}"
        assert old("MIGRATE", "127.0.0.1", target.port, value.key, 0, 60_000) == "OK"
        assert old.error(*value.write()) == f"ASK {slot} 127.0.0.1:{target.port}"
    for client in (new, old):
        client("CLUSTER", "SETSLOT", slot, "NODE", node_id(target))
    assert contents(new) == before


@pytest.mark.quick
def test_scripts_read_and_write_them(client):
    script = "return redis.call(unpack(ARGV))"
    for value in VALUES:
        before = client(*value.read())
        client("EVAL", script, 1, value.key, *value.write())
        assert "read-only scripts" in client.error("EVAL_RO", script, 1, value.key, *value.write())
        assert client("EVAL_RO", script, 1, value.key, *value.read()) == before + 1


def test_a_write_aborts_a_watching_transaction_but_a_read_does_not(node, client, connect):
    watcher = connect(node)
    for value in VALUES:
        for command, result in ((value.read(), []), (value.write(), None)):
            watcher("WATCH", value.key)
            client(*command)
            watcher("MULTI")
            assert watcher("EXEC") == result, command


def test_a_write_invalidates_a_tracked_key(node, client, connect):
    cache = connect(node)
    cache("HELLO 3")
    cache("CLIENT TRACKING ON")
    reads = [(value, value.read()) for value in VALUES] + [(VALUES[0], ("JSON.MGET", "other", VALUES[0].key, "$"))]
    for value, read in reads:
        cache(*read)
        client(*value.write())
        assert cache.read() == ["invalidate", [value.key]]


def test_a_full_node_refuses_writes_or_evicts_them(node, client):
    before = contents(client)
    client("CONFIG SET maxmemory 1")
    assert all(client.error(*value.write()).startswith("OOM") for value in VALUES)
    assert contents(client) == before
    assert client("JSON.DEL", VALUES[0].key, "$.log") == 1
    client("CONFIG SET maxmemory-policy allkeys-lru")
    poll(lambda: node.info()["evicted_keys"] == len(VALUES), 30, "all values are evicted")


def test_a_filter_larger_than_maxmemory_is_refused(client):
    client("CONFIG SET maxmemory 50mb")
    assert "memory" in client.error("BF.RESERVE huge 0.01 100000000")
    assert client("EXISTS huge") == 0


def test_writes_keep_the_expiry_and_they_expire(node, client):
    for value in VALUES:
        client("EXPIRE", value.key, 86_400)
    write_all(client)
    for size in (5000, 2):
        client(*Document(VALUES[0].key, size).create())
    assert all(client("PEXPIRE", value.key, 1, "XX") for value in VALUES)
    poll(lambda: client("DBSIZE") == 0, 30, "all values have expired")


def test_acl_key_patterns_apply_to_every_key(client):
    client("ACL SETUSER app on >password %R~{a}* ~own:* +@json +@bloom")
    client("AUTH app password")
    for value in VALUES:
        assert client(*value.read()) > 0
        assert client.error(*value.write()).startswith("NOPERM")
        assert client.error(*dataclasses.replace(value, key="secret").read()).startswith("NOPERM")
    assert client("JSON.MSET own:1 $ 1 own:2 $ 2") == "OK"
    assert client.error("JSON.MSET own:1 $ 1 secret $ 2").startswith("NOPERM")
    assert client.error("JSON.MGET own:1 secret $").startswith("NOPERM")


def test_a_copy_is_independent_and_keeps_its_digest_when_it_moves(client):
    before = contents(client)
    for value in VALUES:
        digest = client("DEBUG", "DIGEST-VALUE", value.key)
        assert client("COPY", value.key, "copy") == 1
        client(*value.write())
        assert client("DEBUG", "DIGEST-VALUE", value.key) != digest == client("DEBUG DIGEST-VALUE copy")
        client("RENAME", "copy", value.key)
        assert client("MOVE", value.key, 1) == 1
    client("SELECT 1")
    assert contents(client) == before


def test_only_large_values_are_freed_in_the_background(node, connect):
    client = connect(node)
    for value in (Document("a", 2), Filter("b", 20), Document("c", 20_000), Filter("d", 2_000_000)):
        client(*value.create())
        assert client("UNLINK", value.key) == 1
    poll(lambda: node.info()["lazyfree_pending_objects"] == 0, 30, "all values are freed")
    poll(lambda: node.info()["lazyfreed_objects"] == 2, 30, "two values were freed in the background")


@pytest.mark.parametrize(("value", "count"), [(Document("", 2), 8000), (Document("", 500), 200), (Filter("", 100), 4000)], ids=str)
@pytest.mark.jemalloc
def test_defragmentation_moves_them_unchanged(space, connect, value, count):
    node = space.node("node", f"{NODE_CONF}activedefrag no\nactive-defrag-ignore-bytes 1\nactive-defrag-threshold-lower 1\n"
                      "active-defrag-cycle-min 75\nactive-defrag-cycle-max 75\n")
    client = connect(node)
    command, _, *arguments = value.create()
    client("EVAL", f"for key = 1, {count} do redis.call('{command}', key, unpack(ARGV)) end", 0, *arguments)
    client("DEL", *(key for key in range(count) if key % 4))
    before = client("DEBUG DIGEST")
    client("CONFIG SET activedefrag yes")
    poll(lambda: node.info()["active_defrag_key_hits"] >= count // 40, 60, "a tenth of the values have moved")
    assert client("DEBUG DIGEST") == before


def test_compiled_patterns_are_freed_before_a_write_is_refused(node, connect):
    client = connect(node)
    client("JSON.SET", "names", "$", '["ann@host1"]')
    client("CONFIG", "SET", "maxmemory", node.info()["used_memory"] + 1_500_000)
    for number in range(8):
        client("JSON.GET", "names", rf'$[?@ =~ "^\\w{{3,30}}@host{number}"]')
        assert client("INCR writes") == number + 1


def test_maxmemory_does_not_stop_a_script_that_has_written(node, connect):
    client = connect(node)
    client("CONFIG", "SET", "maxmemory", node.info()["used_memory"] + 5_000_000)
    reserve = "return redis.call('BF.RESERVE', 'filter', 0.01, 10000000)"
    assert "OOM" in client.error("EVAL", reserve, 0)
    assert client("EVAL", "redis.call('INCR', 'runs') " + reserve, 0) == "OK"
