"""A node with `maxmemory 75%` stays inside its container, whatever else needs memory.

HOLDFAST_CONTAINER_MB sets the container's limit. With -s, each case prints its peak.
"""

import concurrent.futures
import contextlib
import os
import socket
from collections.abc import Iterator

import pytest
import redis

import tiers
from harness import Server, Workspace, free_port, patience, poll, rewrites_done, time_limit
from hosts import available
from memory_limit import limited, peak_resident
from replicas import digest

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.skipif(bool(available()), reason=available() or "")]
LIMIT_MB = int(os.environ.get("HOLDFAST_CONTAINER_MB", 1024 if tiers.LONG else 256))
LIMIT = LIMIT_MB << 20
CACHE = "maxmemory-policy allkeys-lru\n"
NO_HEADROOM = "close to the memory limit"
ALLOCATE = "local t = {} for i = 1, tonumber(ARGV[1]) / 1000 do t[i] = string.rep('x', 970) .. i end return #t"


class Containers:
    def __init__(self, space: Workspace) -> None:
        self.space = space
        self.nodes: list[Server] = []

    def start(self, conf: str) -> Server:
        name, port = f"node{len(self.nodes)}", free_port()
        path = self.space.subfolder(name) / "node.conf"
        path.write_text(f'port {port}\nbind 127.0.0.1\nsave ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\nmaxmemory 75%\n{conf}')
        node = Server(name, [*limited(self.space, LIMIT_MB), self.space.binary("node"), path], path.parent, port)
        self.space.processes.append(node)
        self.nodes.append(node)
        return node.wait_ready()

    def full(self, conf: str = CACHE, size: int = 960) -> Server:
        """Starts a node, and fills nearly all of its maxmemory with values of this size."""
        node = self.start(conf)
        with node.client(timeout=120) as client:
            client.set("value", "x" * 10_000)
            while client.info("memory")["used_memory"] < LIMIT * 0.735:
                client.execute_command("DEBUG", "POPULATE", LIMIT // 100 // (size + 60), client.dbsize(), size)
        return node


@pytest.fixture
def containers(space: Workspace, request: pytest.FixtureRequest) -> Iterator[Containers]:
    started = Containers(space)
    yield started
    for node in started.nodes:
        peak = peak_resident(node) / LIMIT
        print(f"{request.node.name}: {node.name} peaked at {peak:.1%} of {LIMIT_MB} MB")
        assert peak < 1


def write(node: Server, share: float, size: int = 10_000) -> list[Exception]:
    """Writes this share of the limit to new keys as fast as it can. Returns the errors."""
    errors, value = [], os.urandom(size)
    with node.client(timeout=120) as client:
        for batch in range(int(LIMIT * share) // size // 100):
            pipeline = client.pipeline(transaction=False)
            for number in range(100):
                pipeline.set(f"{size}:{batch}:{number}", value)
            errors += [reply for reply in pipeline.execute(raise_on_error=False) if reply is not True]
    return errors


def write_unrefused(node: Server, share: float, size: int = 10_000) -> None:
    """A write is refused only after it has waited for memory, which can happen on an overloaded machine."""
    errors = write(node, share, size)
    assert all(NO_HEADROOM in str(error) for error in errors)
    time_limit(not errors, f"{len(errors)} writes were refused")


def wait_in_sync(primary: Server, replica: Server) -> None:
    def in_sync() -> bool:
        ours, theirs = primary.info("replication"), replica.info("replication")
        return theirs["master_link_status"] == "up" and all(ours[name] == theirs[name] for name in ("master_replid", "master_repl_offset"))

    poll(in_sync, 120, "the replica is in sync")


@pytest.mark.parametrize(("conf", "size"), [("", 960), tiers.long("", 100), tiers.long("activedefrag no\nio-threads 3\n", 960)])
def test_a_full_cache_gets_larger_values(containers: Containers, conf: str, size: int) -> None:
    node = containers.full("maxmemory-policy allkeys-random\n" + conf, size)
    write_unrefused(node, 0.7)
    time_limit(node.info("memory")["used_memory"] > LIMIT * 0.65, "compaction did not keep up, so the cache has shrunk")


@pytest.mark.long
def test_a_primary_and_its_replica_rewrite_their_aofs_while_values_change_size(containers: Containers) -> None:
    primary = containers.full(CACHE + "appendonly yes\n")
    replica = containers.start(f"{CACHE}appendonly yes\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_in_sync(primary, replica)
    for size in (10_000, 3000, 50_000):
        write_unrefused(primary, 0.7, size)
    with primary.client() as client:
        client.config_set("maxmemory-policy", "noeviction")
    wait_in_sync(primary, replica)
    assert digest(primary) == digest(replica)
    poll(lambda: rewrites_done(primary), 120, "the rewrite ends")
    assert primary.info()["aof_rewrites"] > 0 and primary.info()["sync_full"] == 1


@pytest.mark.long
def test_a_full_replica_gets_another_dataset(containers: Containers) -> None:
    primary, replica = containers.full(size=3000), containers.full(size=200)
    with replica.client() as client:
        client.execute_command("REPLICAOF", *primary.address)
    wait_in_sync(primary, replica)
    assert replica.info("keyspace") == primary.info("keyspace")


@pytest.mark.long
def test_a_cache_evicts_for_waste_that_compaction_cannot_remove(containers: Containers, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MALLOC_CONF", "slab_sizes:10240-10240:3")  # Each block of 10 KB gets a slab of 12 KB.
    node = containers.start(CACHE)
    write_unrefused(node, 0.8, 10_000)
    node.wait_log("so the node evicts keys below maxmemory")


@pytest.mark.long
def test_a_slow_snapshot_stays_exact_while_the_cache_is_replaced(containers: Containers) -> None:
    node = containers.full("maxmemory-policy allkeys-random\nrdb-key-save-delay -10\n")
    with node.client() as client:
        client.hset("hash", mapping={number: "x" * 100 for number in range(2000)})
        client.rpush("list", *range(20_000))
        before = digest(node)
        client.bgsave()
    write_unrefused(node, 0.6)
    poll(lambda: not node.info("persistence")["rdb_bgsave_in_progress"], 300, "the snapshot ends")
    assert digest(containers.start(f"dir {node.folder}\ndbfilename dump.rdb\n")) == before


def test_writes_are_refused_with_the_reason_while_a_stalled_snapshot_holds_the_memory(containers: Containers) -> None:
    node = containers.full(CACHE + "rdb-key-save-delay 100000\n")
    with node.client(timeout=120) as client:
        client.bgsave()
        poll(lambda: any(NO_HEADROOM in str(error) for error in write(node, 0.3)), 60, "writes are refused")
        node.wait_log(r"so the node refuses writes\. .* snapshot and AOF buffers \d\d+ MB")
        assert client.randomkey()
        client.flushall()  # This also ends the snapshot.
        poll(lambda: client.info("memory")["memory_pressure"] == "none", 30, "the memory is free")
        assert client.set("key", "value")


def test_clients_that_read_late_wait_and_get_every_reply(containers: Containers) -> None:
    node = containers.full()
    count, reply = LIMIT // 4 // 10_000, b"$10000\r\n" + b"x" * 10_000 + b"\r\n"
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(socket.create_connection(node.address, patience(60))) for _ in range(2)]
        for reader in readers:
            reader.sendall(b"GET value\r\n" * count)
        node.wait_log(r"so the node delays requests")
        files = [stack.enter_context(reader.makefile("rb")) for reader in readers]
        assert all(file.read(len(reply)) == reply for _ in range(count) for file in files)
    assert node.info("stats")["evicted_keys"] == 0


@pytest.mark.long
def test_a_client_that_never_reads_is_disconnected_while_others_write(containers: Containers) -> None:
    node = containers.full()
    with socket.create_connection(node.address) as reader:
        reader.sendall(b"GET value\r\n" * (LIMIT // 2 // 10_000))
        write_unrefused(node, 0.1, 960)
        node.wait_log("Closing a client that does not read its replies", 60)
    poll(lambda: node.info("memory")["memory_pressure"] == "none", 30, "the memory is free")


@pytest.mark.long
def test_many_clients_with_one_large_reply_each_take_turns(containers: Containers) -> None:
    node, count = containers.full(), LIMIT // 100 // 10_000
    with node.client(timeout=120) as client, concurrent.futures.ThreadPoolExecutor(100) as pool:
        client.rpush("list", *["x" * 10_000] * count)
        client.client_pause(1000)  # All requests then run in the same turn.
        lengths = pool.map(lambda _: len(client.lrange("list", 0, -1)), range(100))
        assert list(lengths) == [count] * 100


@pytest.mark.long
def test_one_large_unread_reply_does_not_stop_writes(containers: Containers) -> None:
    node = containers.full()
    with node.client(timeout=120) as client, socket.create_connection(node.address) as reader:
        client.sadd("set", "x" * 10_000)
        reader.sendall(b"SRANDMEMBER set -%d\r\nPING\r\n" % (LIMIT * 0.15 // 10_000))
        write_unrefused(node, 0.1, 960)
        node.wait_log("does not read its replies in time", 60)
        assert client.set("key", "value")


def test_a_pipeline_that_is_sent_before_any_reply_is_read_completes(containers: Containers) -> None:
    key, count = "k" * 200, LIMIT // 3 // 4000
    with containers.full().client(timeout=120) as client:
        client.set(key, "x" * 4000)
        pipeline = client.pipeline(transaction=False)
        for _ in range(count):
            pipeline.get(key)
        for _ in range(LIMIT // 80 // 10_000):
            pipeline.exists("y" * 10_000)
        assert sum(map(bool, pipeline.execute())) == count


@pytest.mark.long
def test_a_replica_cancels_a_stalled_snapshot_that_holds_the_memory(containers: Containers) -> None:
    primary = containers.full()
    replica = containers.start(f"{CACHE}replicaof 127.0.0.1 {primary.port}\n")
    wait_in_sync(primary, replica)
    with replica.client() as client:
        client.config_set("rdb-key-save-delay", 100_000)
        client.bgsave()
        write_unrefused(primary, 0.4, 960)
    replica.wait_log("Cancelling the snapshot", 120)
    wait_in_sync(primary, replica)


@pytest.mark.long
def test_a_stalled_snapshot_is_cancelled_if_writes_that_are_never_refused_fill_it(containers: Containers) -> None:
    node = containers.full(CACHE + "rdb-key-save-delay 100000\n", 10_000)
    with node.client(timeout=120) as client:
        pipeline = client.pipeline(transaction=False)
        for key in client.keys():
            pipeline.expire(key, 10_000)
        client.bgsave()
        pipeline.execute()
    node.wait_log("Cancelling the snapshot")


def test_a_script_fails_only_if_what_it_keeps_does_not_fit(containers: Containers) -> None:
    with containers.full().client(timeout=120) as client:
        with pytest.raises(redis.ResponseError, match="not enough memory"):
            client.eval(ALLOCATE, 0, LIMIT // 2)
        pipeline = client.pipeline(transaction=False)
        for _ in range(6):
            pipeline.eval(ALLOCATE, 0, LIMIT // 8)
        assert pipeline.execute() == [LIMIT // 8 // 1000] * 6
        litter = ALLOCATE.replace("return", "for i = 1, 5 * #t do local s = t[1] .. i end return")
        assert client.eval(litter, 0, LIMIT // 8) == LIMIT // 8 // 1000


@pytest.mark.long
def test_a_cache_shrinks_for_lasting_overhead_and_grows_again(containers: Containers) -> None:
    node = containers.full()
    library = ("#!lua name=hoard\nlocal t = {} redis.register_function('hoard', function(keys, ARGV) "
               + ALLOCATE.removeprefix("local t = {} ") + " end)")
    with node.client(timeout=120) as client:
        client.execute_command("FUNCTION", "LOAD", library)
        client.execute_command("FCALL", "hoard", 0, int(LIMIT * 0.145))
        node.wait_log("so the node evicts keys below maxmemory", 60)
        poll(lambda: client.info("memory")["memory_pressure"] in ("none", "moderate"), 60, "eviction has made room")
        assert LIMIT * 0.5 < client.info("memory")["maxmemory_effective"] < LIMIT * 0.75
        client.execute_command("FUNCTION", "FLUSH")
        poll(lambda: client.info("memory")["maxmemory_effective"] == LIMIT * 3 // 4, 60, "maxmemory applies again")


@pytest.mark.parametrize("command", [
    ("BF.RESERVE", "filter", 0.01, LIMIT // 5),
    ("JSON.SET", "document", "$[*]", '"' + "x" * (LIMIT // 4000) + '"'),
], ids=["filter", "document"])
def test_a_full_cache_makes_room_before_a_short_command_takes_much_memory(containers, command):
    client = containers.full(size=10_000).client(timeout=120)

    def attempt():
        client.execute_command("JSON.SET", "document", "$", str([0] * 1000))  # It may have been evicted.
        return client.pipeline(transaction=False).execute_command(*command).execute(raise_on_error=False)[0]

    assert "try again" in str(attempt())
    poll(lambda: not isinstance(attempt(), Exception), 60, "the command fits")
    client.execute_command("BF.MADD", "filter", *range(10_000))  # This makes its pages resident.
    assert client.dbsize() * 10_000 > LIMIT * 0.3


def test_a_json_write_needs_headroom_for_its_matches_but_not_maxmemory(containers):
    client = containers.start("").client(timeout=120)
    client.execute_command("DEBUG", "POPULATE", LIMIT // 15_000, "key", 10_000)
    client.execute_command("JSON.SET", "document", "$", str([1] * (LIMIT // 300)))
    for command in ("JSON.DEL document $[1:]", "JSON.SET document $[*] 2"):
        with pytest.raises(redis.ResponseError, match=NO_HEADROOM):
            client.execute_command(*command.split())
    client.config_set("maxmemory", LIMIT // 2)
    assert client.execute_command("JSON.DEL", "document", "$[:10000]") == 10_000
