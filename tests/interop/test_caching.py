"""Client-side caching: what clients keep is never older than what they know of, with random writers and readers.

caching_model.js has the readers and the rule: node-redis with its own cache (RESP3), and ioredis with one that its users build (RESP2,
invalidations on a second connection), plain and with BCAST, OPTIN and NOLOOP.
"""

import json
import os
import random
import subprocess

import pytest

from differential_tracking import CHANNEL, Hearing
from harness import Group, poll
from jobs import Failover
from node_scripts import node_script

SEED = int(os.environ.get("HOLDFAST_CACHING_SEED", "1"))
READERS = {"ioredis", "ioredis with BCAST", "ioredis with OPTIN", "ioredis with NOLOOP", "node-redis"}


class Model:
    def __init__(self, space, *where):
        print(f"seed {SEED}")
        self._process = space.run("model", [*node_script("redis", "caching_model.js"), SEED, *where], stdin=subprocess.PIPE)
        self._answers = 0

    def order(self, word):
        """Its answer."""
        self._process.child.stdin.write(word.encode() + b"\n")
        self._process.child.stdin.flush()
        lines = poll(lambda: self._lines()[self._answers:], 60, f"an answer to {word}")  # ten readers never rest
        self._answers += 1
        return lines[0]

    def _lines(self):
        lines = [json.loads(line) for line in self._process.log().split("\n")[:-1]]
        broken = [line["broken"] for line in lines if "broken" in line]
        assert not broken, "\n".join(broken[:5])
        return [line for line in lines if "error" not in line]

    def end(self):
        """All readers read from their caches, and heard of writes."""
        readers = self.order("end")
        assert readers.keys() == READERS
        for reader, counts in readers.items():
            assert counts["hits"] > 20 and counts["invalidations"] > 20, f"{reader}: {counts}"


@pytest.mark.parametrize("conf", ["", "appendonly yes\nappendfsync always\nio-threads 2\n"], ids=["plain", "always"])
def test_caches_keep_nothing_stale(space, conf):
    model = Model(space, space.node("node", f'save ""\n{conf}').port)
    model.order("write")
    model.end()


def test_caches_keep_nothing_stale_through_a_failover(space):
    group = Group(space, down_after_ms=1000)
    model = Model(space, group.name, *[sentinel.port for sentinel in group.sentinels])
    model.order("write")
    model.order("hold")  # so that the new primary lacks nothing that a cache has
    Failover(group)
    model.order("write")
    model.end()


def tracking_client(node):
    client = Hearing(node.port)
    client.call("HELLO", 3)
    client.call("CLIENT", "TRACKING", "ON")
    return client


def hears(client, expected, many=1):
    """Waits until it was told of so many keys; they are returned."""
    heard = []

    def enough():
        client.call("PING")
        heard.extend(key for *_, key in client.take())
        return len(heard) >= many

    poll(enough, 20, f"{expected} is heard")
    return heard


@pytest.mark.quick
def test_replicas_tell_of_what_they_receive(space):
    """Of their primary's writes, also where the two have changed places; and to forget everything when all data is replaced."""
    conf = 'save ""\nrepl-diskless-sync-delay 0\n'
    first, other = space.node("first", conf), space.node("other", conf)
    second = space.node("second", f"{conf}replicaof 127.0.0.1 {first.port}\n")
    poll(lambda: first.info("replication").get("slave0", {}).get("state") == "online", 20, "online")
    readers = [tracking_client(node) for node in (first, second)]

    def change(how, heard):
        for reader in readers:
            reader.call("GET", "k")
        how()
        for reader in readers:
            assert hears(reader, heard) == [heard]

    with first.client() as at_first, second.client() as at_second:
        change(lambda: at_first.set("k", 1), b"k")
        at_first.execute_command("FAILOVER")
        poll(lambda: second.info("replication").get("slave0", {}).get("state") == "online", 20, "switched")
        change(lambda: at_second.set("k", 2), b"k")
        change(lambda: [client.replicaof("127.0.0.1", other.port) for client in (at_first, at_second)], "everything")


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("mode", [[], ["BCAST", "PREFIX", "k"]], ids=["reads", "prefixes"])
@pytest.mark.parametrize("end", ["closes", "is killed", "is reset"])
@pytest.mark.quick
def test_a_cache_outlives_the_connection_that_filled_it(space, protocol, mode, end):
    node = space.node("node", 'save ""\n')
    ear, reader, writer = (Hearing(node.port) for _ in range(3))
    to, number = (client.call("CLIENT", "ID")[1] for client in (ear, reader))
    ear.call("HELLO", 3) if protocol == 3 else ear.call("SUBSCRIBE", CHANNEL)
    reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", to, *mode)
    for key in ("k1", "k2"):
        reader.call("GET", key)
    if end == "closes":
        reader.close()
    elif end == "is killed":
        writer.call("CLIENT", "KILL", "ID", number)
    else:
        reader.call("RESET")
    poll(lambda: node.info("clients")["tracking_clients"] == 0, 20, "the reader has gone")
    for key in (b"k1", b"k2"):
        writer.call("SET", key, 1)
        assert hears(ear, key) == [key]
    ear.close()
    poll(lambda: node.info("stats")["tracking_total_prefixes"] == 0, 20, "nobody listens")


class Cache:
    """What connections that come and go have read for one that hears of changes."""

    def __init__(self, node, protocol):
        self.ear, self.known = Hearing(node.port), {}
        self.id = self.ear.call("CLIENT", "ID")[1]
        self.ear.call("HELLO", 3) if protocol == 3 else self.ear.call("SUBSCRIBE", CHANNEL)

    def fill(self, reader, key):
        self.known[key] = reader.call("GET", key)
        self.hear()

    def hear(self):
        self.ear.call("PING")
        for *_, key in self.ear.take():
            self.known = {} if key == "everything" else {k: value for k, value in self.known.items() if k != key}


def test_caches_keep_nothing_stale_while_their_readers_come_and_go(space):
    print(f"seed {SEED}")
    dice, node = random.Random(SEED), space.node("node", 'save ""\ntracking-table-max-keys 60\n')
    writer, readers = Hearing(node.port), []
    caches = [Cache(node, protocol) for protocol in (2, 3, 3)]
    modes = [[], ["NOLOOP"], ["BCAST"], ["BCAST", "PREFIX", "key:"], ["BCAST", "NOLOOP"]]
    for step in range(4000):
        choice, key = dice.random(), b"key:%d" % dice.randrange(100)
        if choice < 0.1 or not readers:
            readers.append((Hearing(node.port), dice.choice(caches)))
            assert readers[-1][0].call("CLIENT", "TRACKING", "ON", "REDIRECT", readers[-1][1].id, *dice.choice(modes)) == ("+", b"OK")
        elif choice < 0.18:
            reader, _ = readers.pop(dice.randrange(len(readers)))
            reader.close() if dice.random() < 0.5 else reader.call("RESET")
        elif choice < 0.7:
            reader, cache = dice.choice(readers)
            cache.fill(reader, key)
        else:
            writer.call(*dice.choice([["SET", key, step]] * 8 + [["DEL", key]] + [["FLUSHALL"]] * (step % 50 == 0)))
        for cache in caches if step % 10 == 0 else []:
            cache.hear()
            for known, value in cache.known.items():
                assert writer.call("GET", known) == value, known


def test_a_worker_that_leaves_out_its_own_changes_pushes_out_nobodys_keys(space):
    node = space.node("node", 'save ""\ntracking-table-max-keys 1000\n')
    reader, worker = tracking_client(node), tracking_client(node)
    worker.call("CLIENT", "TRACKING", "ON", "NOLOOP")
    kept = [f"kept:{number}" for number in range(100)]
    reader.call("EXISTS", *kept)
    for ends_with in ("DEL", "EXISTS"):
        for number in range(5000):
            worker.send_all([("GET", f"job:{number}"), ("SET", f"job:{number}", 1), (ends_with, f"job:{number}")])
            for _ in range(3):
                worker.read()
        if ends_with == "DEL":
            assert node.info("stats")["tracking_total_keys"] == len(kept)
    reader.call("PING")
    assert len(reader.take()) < 5


@pytest.mark.quick
def test_readers_are_told_of_keys_that_nobody_deletes(space):
    """Those that expire, those that give way to others, and those that the server does not track any longer."""
    node = space.node("node", 'save ""\nmaxmemory-policy allkeys-lru\n')
    reader = tracking_client(node)
    with node.client() as client:
        client.set("short", 1, px=30)
        reader.call("GET", "short")
        assert hears(reader, "the expired key") == [b"short"]

        names = [f"key:{number}" for number in range(1000)]
        client.mset(dict.fromkeys(names, "x" * 1000))
        client.config_set("tracking-table-max-keys", 100)
        reader.call("EXISTS", *names)
        forgotten = hears(reader, "what is too much", 900)
        assert len(set(forgotten)) == len(forgotten) == 900
        assert node.info("stats")["tracking_total_keys"] == 100

        client.config_set("tracking-table-max-keys", 0)
        reader.call("EXISTS", *names)
        client.config_set("maxmemory", client.info("memory")["used_memory"] - 100_000)
        client.set("one", "more")
        evicted = hears(reader, "what gave way", 50)
        assert client.exists(*evicted) == 0


def test_each_of_many_clients_that_come_and_go_is_told_of_what_it_read(space):
    choice = random.Random(SEED)
    node = space.node("node", 'save ""\n')
    names = [f"key:{number}" for number in range(1000)]
    known, told = {}, 0  # what each client has read and not been told of since
    with node.client() as writer:
        for _ in range(100):
            for client in choice.sample(list(known), len(known) // 5):
                client.close()
                del known[client]
            for _ in range(choice.randint(0, 12)):
                known[tracking_client(node)] = set()
            for client in choice.sample(list(known), len(known) // 2):
                read = choice.sample(names, choice.choice([1, 10, 500]))
                client.call("EXISTS", *read)
                known[client].update(read)
            changed = choice.sample(names, choice.choice([1, 20, 300]))
            writer.mset(dict.fromkeys(changed, "changed"))
            for client, keys in known.items():
                client.call("PING")
                assert {key.decode() for *_, key in client.take()} == keys.intersection(changed)
                told += len(keys.intersection(changed))
                keys.difference_update(changed)
    assert told > 1000
