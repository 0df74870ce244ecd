"""value-compression in a real node: beside saves, replicas, restarts and a memory limit."""

import json
import random

import pytest

from harness import REDIS, poll, rewrites_done

pytestmark = pytest.mark.ours

KEYS = 20000
CONF = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
COMPRESSING = CONF + "value-compression yes\n"


def session(number):
    dice = random.Random(number)
    cart = [{"article": dice.randrange(10**5), "quantity": dice.randrange(9), "currency": "EUR", "gift_wrapped": False} for _ in range(12)]
    return json.dumps({"user": number, "token": dice.randbytes(16).hex(), "locale": "en-GB", "cart": cart})


def fill(node):
    with node.client() as client:
        pipeline = client.pipeline(transaction=False)
        for number in range(KEYS):
            pipeline.set(f"session:{number}", session(number), ex=3600)
        pipeline.execute()


def wait_compressed(node):
    poll(lambda: node.info()["compressed_values"] == KEYS, 60, f"{node.name} has compressed all")


@pytest.mark.quick
def test_it_is_switched_on_in_a_running_node_and_redis_gets_the_same_data(space):
    node = space.node("node", CONF)
    fill(node)
    digest, plain, usage = node.cli("DEBUG", "DIGEST"), node.info(), node.cli("MEMORY", "USAGE", "session:1")
    node.cli("CONFIG", "SET", "value-compression", "yes")
    wait_compressed(node)
    info = node.info()
    assert info["compression_dictionaries"] == 1
    assert info["used_memory_dataset"] < plain["used_memory_dataset"] / 2
    assert info["rdb_changes_since_last_save"] == plain["rdb_changes_since_last_save"]
    assert node.cli("MEMORY", "USAGE", "session:1") == usage
    assert node.cli("GET", "session:1").strip() == session(1)
    redis_server = space.node("redis", CONF, "--replicaof", *node.address, kind=REDIS)
    poll(lambda: redis_server.cli("DEBUG", "DIGEST") == digest, 30, "redis-server has the same data")


@pytest.mark.jemalloc
def test_a_full_cache_loses_no_key_to_the_training(space):
    node = space.node("node", CONF + "maxmemory-policy allkeys-lru\n")
    fill(node)
    node.cli("CONFIG", "SET", "maxmemory", node.info()["used_memory"] + 2**21, "value-compression", "yes")
    poll(lambda: (info := node.info())["compressed_values"] == info["db0"]["keys"], 60, "all is compressed")
    assert node.info()["evicted_keys"] == 0


@pytest.mark.parametrize("files", ["save 3600 1", "appendonly yes", "appendonly yes\naof-use-rdb-preamble no"])
def test_data_that_fits_only_compressed_is_whole_after_a_restart(space, files):
    node = space.node("node", f"{COMPRESSING}{files}\nmaxmemory-policy allkeys-lru\n")
    fill(node)
    wait_compressed(node)
    if "preamble" in files:
        node.cli("BGREWRITEAOF")
        poll(lambda: rewrites_done(node), 30, "the log is rewritten")
    digest, info = node.cli("DEBUG", "DIGEST"), node.info()
    node.stop()
    node = space.node("node", "", "--maxmemory", info["used_memory"] + info["compressed_saved_bytes"] // 2)
    assert node.cli("SET", "one", "more").strip() == "OK"
    node.cli("DEL", "one")
    assert node.info()["evicted_keys"] == 0
    assert node.cli("DEBUG", "DIGEST") == digest


@pytest.mark.parametrize("load", ["disabled", "swapdb"])
def test_a_replica_compresses_a_full_sync_as_it_loads(space, load):
    primary = space.node("primary", CONF)
    fill(primary)
    replica = space.node("replica", f"{COMPRESSING}repl-diskless-load {load}\n", "--replicaof", *primary.address)
    poll(lambda: replica.info()["master_link_status"] == "up", 30, "the replica has the data")
    assert replica.info()["used_memory_dataset"] < primary.info()["used_memory_dataset"] / 2
    assert replica.cli("DEBUG", "DIGEST") == primary.cli("DEBUG", "DIGEST")
