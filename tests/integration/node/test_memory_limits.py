"""Memory limits of real processes: eviction under load with a replica, client eviction, and what redis-cli makes of us.

They pass with --kind redis too, but for what is marked.
"""

import socket
import threading

import pytest
import redis

import tiers
from harness import SLOW, Workspace, poll
from replicas import digest, start_replica

MEGABYTE = 1 << 20
CONF = 'save ""\nlatency-tracking no\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'


def in_sync(primary, replica):
    offset = primary.info("replication")["master_repl_offset"]
    return replica.info("replication")["master_repl_offset"] >= offset


@pytest.mark.parametrize("policy", ["allkeys-lru", tiers.long("allkeys-lfu"), tiers.long("allkeys-random"), "volatile-ttl"])
def test_the_limit_holds_under_load_and_the_replica_follows(space, policy):
    primary = space.node("primary", CONF)
    replica = start_replica(space, primary, CONF)
    with primary.client() as client:
        # The stream keeps going while the backlog grows to its size: it is counted as far as that.
        limit = client.info("memory")["used_memory"] + 8 * MEGABYTE
        client.config_set("maxmemory-policy", policy)
        client.config_set("maxmemory", limit)

    written = [0, 0]
    failed = []

    def load(number):
        try:
            with primary.client() as client:
                for batch in range(300):
                    pipeline = client.pipeline(transaction=False)
                    for i in range(100):
                        pipeline.set(f"key:{number}:{batch}:{i}", "x" * (i * 10 % 900), ex=10_000 + batch)
                    pipeline.execute()
                    written[number] += 100
        except redis.RedisError as error:
            failed.append(error)

    threads = [threading.Thread(target=load, args=(number,)) for number in range(2)]
    for thread in threads:
        thread.start()
    most = 0
    while any(thread.is_alive() for thread in threads):
        memory = primary.info("memory")
        most = max(most, memory["used_memory"] - memory["mem_not_counted_for_evict"])
    for thread in threads:
        thread.join()
    assert not failed, failed
    with primary.client() as client:
        # At the limit, any command can evict keys, so both counts are read in one transaction.
        stats, kept = client.pipeline().info("stats").dbsize().execute()
    assert stats["evicted_keys"] > 0
    assert stats["evicted_keys"] + kept == sum(written), "what was not evicted is there"
    assert kept > 1000, "no more went than had to"
    assert most < limit + MEGABYTE, f"{most - limit} bytes over the limit"
    # At the limit, even a new connection can evict a key, so the two digests could be of different moments.
    assert primary.cli("CONFIG", "SET", "maxmemory", "0").strip() == "OK"
    poll(lambda: in_sync(primary, replica), 20, "the replica has applied everything")
    assert digest(primary) == digest(replica)
    assert replica.info("stats")["evicted_keys"] == 0


@pytest.mark.quick
def test_noeviction_refuses_and_recovers(space):
    node = space.node("node", CONF)
    with node.client() as client:
        client.set("present", "1")
        client.config_set("maxmemory", "1")
        with pytest.raises(redis.exceptions.ResponseError, match="used memory > 'maxmemory'"):
            client.set("a", "1")
        assert client.get("present") == "1"
        client.config_set("maxmemory", "0")
        assert client.set("a", "1")


def test_the_replicas_output_evicts_nothing(space):
    """A stopped replica's stream piles up in the primary's memory: that is no reason to drop keys."""
    primary = space.node("primary", CONF + "client-output-buffer-limit replica 100mb 100mb 300\nrepl-backlog-size 16kb\n")
    replica = start_replica(space, primary, CONF)
    with primary.client() as client:
        for i in range(50):
            client.set(f"key:{i}", "x" * 10_000)
        memory = client.info("memory")
        client.config_set("maxmemory-policy", "allkeys-random")
        room = MEGABYTE * 3 // 2 if primary.info()["io_threads_active"] else MEGABYTE // 2  # Threads have receive buffers.
        client.config_set("maxmemory", memory["used_memory"] - memory["mem_not_counted_for_evict"] + room)
        replica.pause()
        try:

            def piled_up():
                client.setrange("key:0", 0, "y" * 100_000)
                memory = client.info("memory")
                return min(memory["mem_not_counted_for_evict"], memory["mem_clients_slaves"]) > 4 * MEGABYTE

            poll(piled_up, 20, "more than the kernel takes", 0)  # how much that is, each machine decides
            assert client.dbsize() == 50
            assert client.info("stats")["evicted_keys"] == 0
        finally:
            replica.resume()
        poll(lambda: in_sync(primary, replica), 20, "the replica has caught up")


def test_what_a_snapshot_holds_of_lists_and_streams_evicts_nothing(space):
    node = space.node("node", CONF + "maxmemory-policy allkeys-lru\nrdb-key-save-delay 1000000\n")
    value = "x" * 1000

    with node.client() as client:

        def pass_through():
            for _ in range(80):
                pipeline = client.pipeline(transaction=False)
                for _ in range(100):
                    pipeline.rpush("queue", value)
                    pipeline.xadd("stream", {"field": value}, maxlen=8000)
                pipeline.ltrim("queue", -8000, -1)
                pipeline.execute()

        pass_through()
        for i in range(15):
            client.rpush(f"list:{i}", *[value] * 1000)
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 3 * MEGABYTE)
        client.bgsave()
        pass_through()
        assert client.info("stats")["evicted_keys"] == 0
        for i in range(6):
            client.set(f"grown:{i}", "x" * MEGABYTE)
        assert 2 <= client.info("stats")["evicted_keys"] <= 9
        assert client.info("persistence")["rdb_bgsave_in_progress"] == 1


@pytest.mark.parametrize("size", [8000, 90_000, 132_000])
def test_values_that_are_overwritten_during_a_snapshot_evict_nothing(space: Workspace, size: int) -> None:
    """The smallest values fill the snapshot's buffers completely, and the others leave much of them unused."""
    node = space.node("node", CONF + "maxmemory-policy allkeys-lru\n")
    fill = "for i = 1, ARGV[1] do redis.call('HSET', i, 'field', ARGV[2]) end"
    keys = 48 * MEGABYTE // size
    with node.client() as client:
        client.eval(fill, 0, keys, "a" * size)
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 4 * MEGABYTE)
        client.config_set("rdb-key-save-delay", 500_000 // keys)
        client.pipeline(transaction=False).bgsave().eval(fill, 0, keys, "b" * size).execute()
        poll(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == 0, 60, "the snapshot ends", 0.005)
        assert client.dbsize() == keys


def test_compressing_a_long_string_for_a_snapshot_evicts_nothing(space: Workspace) -> None:
    node = space.node("node", CONF + "maxmemory-policy allkeys-lru\nrdb-key-save-delay 600000000\n")
    with node.client() as client:
        client.setrange("long", 15 * MEGABYTE, "x")
        used = client.info("memory")["used_memory"]
        client.bgsave()
        # The writer waits after the key, and still has its buffer then.
        poll(lambda: client.info("memory")["used_memory"] > used + 15 * MEGABYTE, 20, "the writer has a buffer")
        client.config_set("maxmemory", used + 4 * MEGABYTE)
        assert client.dbsize() == 1


@pytest.mark.parametrize("size", [66_000, 100_000])
def test_a_large_aof_buffer_evicts_nothing(space: Workspace, size: int) -> None:
    """With these values, the buffer is slightly larger than one of the allocator's size classes."""
    node = space.node("node", CONF + "appendonly yes\nappendfsync no\nmaxmemory-policy allkeys-lru\n")
    write = "for i = 1, ARGV[1] do redis.call('SET', 'key', ARGV[2]) end"
    with node.client() as client:
        client.eval(write, 0, 1, "a" * size)
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 2 * MEGABYTE)
        assert client.pipeline(transaction=False).eval(write, 0, 300, "b" * size).dbsize().execute() == [None, 1]


def test_a_sentinel_can_demote_a_full_primary(space: Workspace) -> None:
    node, successor = space.node("node", CONF + "maxmemory 1\n"), space.node("successor", CONF)
    with node.client(client_name="sentinel-0123abcd-cmd") as sentinel:
        with pytest.raises(redis.ResponseError, match="maxmemory"):
            sentinel.pipeline().set("key", 1).execute()
        sentinel.pipeline().slaveof("127.0.0.1", successor.port).config_rewrite().client_kill_filter(_type="normal").execute()
        assert sentinel.info("replication")["role"] == "slave"


@pytest.mark.quick
def test_used_memory_is_exact_between_two_requests(space):
    """No refresh in between: what a command allocates shows in the next INFO."""
    node = space.node("node", CONF)
    with node.client() as client:
        client.info("memory")
        before = client.info("memory")["used_memory"]
        client.setrange("big", 3 * MEGABYTE - 1, "x")
        grown = client.info("memory")["used_memory"] - before
        assert 3 * MEGABYTE <= grown < 3 * MEGABYTE + 700 * 1024
        client.delete("big")
        assert abs(client.info("memory")["used_memory"] - before) < 64 * 1024


def test_redis_cli_finds_hot_big_and_heavy_keys(space):
    node = space.node("node", CONF + "maxmemory-policy allkeys-lfu\nmaxmemory 100mb\n")
    with node.client() as client:
        for i in range(200):
            client.set(f"cold:{i}", "x" * 10)
        client.set("large", "y" * 5000)
        for _ in range(300):
            client.get("cold:7")
    hot = node.cli("--hotkeys").split("-- summary --")[1]
    assert "Sampled 201 keys" in hot
    first = [line for line in hot.splitlines() if line.startswith("hot key found with counter:")][0]
    assert first.endswith('keyname: "cold:7"'), first
    big = node.cli("--bigkeys").split("-- summary --")[1]
    assert """Biggest string found '"large"' has 5000 bytes""" in big
    heavy = node.cli("--memkeys").split("-- summary --")[1]
    size = int(heavy.split("""Biggest string found '"large"' has """)[1].split()[0])
    assert 5000 < size < 5600


def half_sent(node, size, protected=False):
    """A connection that has sent `size` bytes of an argument that does not end."""
    connection = socket.create_connection(node.address)
    connection.settimeout(10 * SLOW)
    if protected:
        connection.sendall(b"CLIENT NO-EVICT ON\r\n")
        assert connection.recv(100) == b"+OK\r\n"
    connection.sendall(b"*2\r\n$%d\r\n" % (size * 2))
    try:
        connection.sendall(b"x" * size)
    except OSError:
        pass  # evicted meanwhile
    return connection


def is_closed(connection):
    try:
        return connection.recv(1) == b""
    except ConnectionError:
        return True


@pytest.mark.quick
def test_the_largest_clients_go_when_all_together_hold_too_much(space):
    node = space.node("node", CONF)
    with node.client() as client:
        client.execute_command("CLIENT", "NO-EVICT", "ON")
        small = [half_sent(node, 100_000) for _ in range(3)]
        large = [half_sent(node, 2_000_000) for _ in range(3)]
        protected = half_sent(node, 2_000_000, protected=True)

        def held():
            return sorted(int(row["qbuf"]) for row in client.client_list())[-7:]

        poll(lambda: held()[0] >= 100_000 and held()[3] >= 2_000_000, 10, "everything has arrived")
        assert client.info("stats")["evicted_clients"] == 0
        poll(lambda: client.info("memory")["mem_clients_normal"] > 8_000_000, 10, "INFO counts them")
        client.config_set("maxmemory-clients", "7mb")  # the protected one and, it depends on the buffers, one or two more
        poll(lambda: client.info("stats")["evicted_clients"] >= 1, 10, "clients have gone")
        total = sum(int(row["tot-mem"]) for row in client.client_list())
        assert total <= 7 << 20
        gone = client.info("stats")["evicted_clients"]
        assert gone <= 3 and len(client.client_list()) == 8 - gone
        client.config_set("maxmemory-clients", "1mb")
        poll(lambda: client.info("stats")["evicted_clients"] == 6, 10, "all that may go have gone")
        for connection in small + large:
            assert is_closed(connection)
        ids = [row for row in client.client_list() if int(row["qbuf"]) >= 2_000_000]
        assert len(ids) == 1 and "e" in ids[0]["flags"]
        client.config_set("maxmemory-clients", "0")
        assert client.ping()
        protected.close()


def test_a_percentage_of_maxmemory_limits_the_clients(space):
    node = space.node("node", CONF + "maxmemory 100mb\nmaxmemory-clients 2%\n")
    with node.client() as client:
        below = half_sent(node, 500_000)
        above = half_sent(node, 3_000_000)
        assert is_closed(above)
        assert client.info("stats")["evicted_clients"] == 1
        poll(lambda: len(client.client_list()) == 2, 10, "the other has stayed")
        below.close()


@pytest.mark.quick
def test_clients_go_before_any_key(space):
    """What evicted clients held is free at once: no key goes for it."""
    node = space.node("node", CONF + "maxmemory 11mb\nmaxmemory-policy allkeys-lru\nmaxmemory-clients 3mb\n")
    with node.client() as client:
        client.execute_command("CLIENT", "NO-EVICT", "ON")
        for i in range(50):
            client.setrange(str(i), 100_000, "x")
        readers = [socket.create_connection(node.address) for _ in range(20)]

        def evicted():
            for reader in readers:
                try:
                    reader.sendall(b"GET 1\r\n" * 10)  # the replies are not read
                except OSError:
                    pass
            return client.info("stats")["evicted_clients"] > 0

        poll(evicted, 20, "readers too slow for their replies are evicted")
        assert client.info("stats")["evicted_keys"] == 0
        assert client.dbsize() == 50
        for reader in readers:
            reader.close()


def fill_keys(node, name, count):
    """Returns how many writes were refused."""
    refused = 0
    with node.client() as client:
        for first in range(0, count, 5000):
            pipeline = client.pipeline(transaction=False)
            for i in range(first, first + 5000):
                pipeline.set(f"{name}:{i}", "x" * 300)
            refused += sum(isinstance(reply, Exception) for reply in pipeline.execute(raise_on_error=False))
    return refused


def stands_still(node, *requests):
    """A connection that sends this and reads nothing."""
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.connect(node.address)
    connection.sendall("".join(request + "\r\n" for request in requests).encode())
    return connection


@pytest.mark.parametrize("requests", [["MONITOR"], ["HELLO 3", "CLIENT TRACKING ON BCAST"], ["PSUBSCRIBE *"]])
@pytest.mark.parametrize("policy", ["allkeys-lru", "noeviction"])
def test_messages_that_nobody_reads_push_out_no_data(space, policy, requests):
    """With redis-server they push out all of it."""
    node = space.node("node", CONF + f"maxmemory 40mb\nmaxmemory-policy {policy}\nnotify-keyspace-events KEA\n")
    count = 60_000 if policy == "noeviction" else 150_000
    assert fill_keys(node, "key", count) == 0
    before = node.client().dbsize()
    connections = [stands_still(node, *requests) for _ in range(5)]
    assert fill_keys(node, "key", count) + fill_keys(node, "key", count) == 0
    assert node.client().dbsize() > 0.85 * before
    assert node.info("memory")["used_memory"] < 55 * MEGABYTE
    for connection in connections:
        connection.close()


def test_a_limit_for_clients_that_is_too_low_can_be_raised(space):
    """With redis-server, it ends each client that would do so."""
    node = space.node("node", CONF + "maxmemory-clients 1\n")
    assert node.cli("config", "set", "maxmemory-clients", "100mb").strip() == "OK"
    with node.client() as client:
        assert client.config_get("*")["maxmemory-clients"] == str(100 * MEGABYTE)


def test_the_garbage_of_a_script_goes_on_a_quiet_node(space):
    node = space.node("node", CONF)
    seconds = 120  # The script and the collection each need about a second of CPU time, which a busy machine gives slowly.
    with node.client(seconds) as client:
        # The transaction keeps the node from collecting the garbage before INFO has measured it.
        script = "local t = {} for i = 1, 1000000 do t[i] = {tostring(i)} end"
        _, memory = client.pipeline().eval(script, 0).info("memory").execute()
        assert memory["used_memory_vm_eval"] > 50 * MEGABYTE
        poll(lambda: client.info("memory")["used_memory_vm_eval"] < 15 * MEGABYTE, seconds, "it has been collected")
