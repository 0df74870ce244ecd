"""The memory of small collections with long elements or expiring fields, beside Redis 8.8 and Valkey 9.1.

HOLDFAST_SHAPE_SIZES lists the numbers of elements to try (1,3,10); tests/bench/run sets it for a wider sweep.
"""

import os
import re

import pytest

from bench_rows import record
from differential import Bare
from harness import HOLDFAST, Workspace
from newer_servers import newer_server

pytestmark = pytest.mark.ours

SIZES = [int(size) for size in os.environ.get("HOLDFAST_SHAPE_SIZES", "1,3,10").split(",")]
# Up to this size, no shape may take more memory than on either peer. Above it, the allocator's size classes can decide.
ALWAYS_SMALLER = 10
# Title: command, length of the first element, length of the others, and the share of fields that expire.
SHAPES = {
    "hash, 10 B, one expires": ("HSET", 10, 10, "one"),
    "hash, 10 B, all expire": ("HSET", 10, 10, "all"),
    "hash, 40 B, all expire": ("HSET", 40, 40, "all"),
    "hash, 100 B, all expire": ("HSET", 100, 100, "all"),
    "hash, one of 100 B": ("HSET", 100, 10, None),
    "hash, 300 B": ("HSET", 300, 300, None),
    "set, one of 70 B": ("SADD", 70, 10, None),
    "set, 70 B": ("SADD", 70, 70, None),
    "sorted set, one of 70 B": ("ZADD", 70, 10, None),
    "sorted set, 70 B": ("ZADD", 70, 70, None),
}
# Runs one command, ARGV[2] and its arguments, on ARGV[1] keys.
FOR_EACH_KEY = "for i = 1, ARGV[1] do redis.call(ARGV[2], 'key:' .. (100000 + i), unpack(ARGV, 3)) end return 0"


def commands_of(shape, size):
    """The commands that build one key, without its name."""
    command, first, others, expiring = shape
    texts = [f"e{i}".ljust(others if i else first, "x") for i in range(size)]
    fields = [f"field{i}" for i in range(size)]
    elements = {"HSET": zip(fields, texts), "SADD": zip(texts), "ZADD": enumerate(texts)}[command]
    yield command, *(word for element in elements for word in element)
    if expiring:
        chosen = fields if expiring == "all" else fields[:1]
        yield "HEXPIRE", 100_000, "FIELDS", len(chosen), *chosen


def bytes_per_key(client, shape, size):
    """Measures what FLUSHALL frees, within a transaction so that no buffer changes in between."""
    keys = 3000 if size <= 30 else 300
    for command in commands_of(shape, size):
        assert client.call("EVAL", FOR_EACH_KEY, 0, keys, *command)[0] == ":"
    for command in (["MULTI"], ["INFO", "memory"], ["FLUSHALL", "SYNC"], ["INFO", "memory"]):
        client.call(*command)
    full, _, empty = client.call("EXEC")[1]
    before, after = (int(re.search(rb"used_memory:(\d+)", info[1])[1]) for info in (full, empty))
    return round((before - after) / keys)


@pytest.mark.jemalloc
def test_small_collections_take_no_more_memory_than_on_the_peers(space):
    conf = 'save ""\n'
    ours = space.node("ours", conf, kind=HOLDFAST)
    peers = [space.node(name.split("=")[0], conf, argv0=newer_server(name)) for name in ("redis=8.8.0", "valkey=9.1.0")]
    clients = [Bare(server.port) for server in (ours, *peers)]
    for client in clients:  # the first call of a command allocates its statistics
        bytes_per_key(client, SHAPES["hash, 10 B, all expire"], 1)
    larger = []
    for title, shape in SHAPES.items():
        measured = {size: [bytes_per_key(client, shape, size) for client in clients] for size in SIZES}
        record(title, *("/".join(map(str, figures)) for figures in measured.values()))
        larger += [(title, size, figures) for size, figures in measured.items() if size <= ALWAYS_SMALLER and figures[0] > min(figures[1:])]
    assert not larger


@pytest.mark.parametrize("command", ["HSETEX", "HEXPIRE"])
def test_hundreds_of_expiring_fields_keep_their_expiry_when_copied_or_restored(space, command):
    client = Bare(space.node("ours", 'save ""\n', kind=HOLDFAST).port)
    fields = [f"field:{i:03}" for i in range(500)]
    pairs = [word for field in fields for word in (field, "ten bytes.")]
    if command == "HSETEX":
        client.call("HSETEX", "built", "EX", 100_000, "FIELDS", len(fields), *pairs)
    else:
        client.call("HSET", "built", *pairs)
        client.call("HEXPIRE", "built", 100_000, "FIELDS", len(fields), *fields)
    client.call("COPY", "built", "copied")
    client.call("RESTORE", "restored", 0, client.call("DUMP", "built")[1])
    expiry = client.call("HPEXPIRETIME", "built", "FIELDS", 1, fields[0])[1][0]
    assert int(expiry[1]) > 0
    for key in ("built", "copied", "restored"):
        assert client.call("OBJECT", "ENCODING", key)[1] == b"hashtable"
        assert list(client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)[1]) == [expiry] * len(fields)


def test_a_pipeline_reads_and_deletes_fields_of_several_large_hashes(space: Workspace) -> None:
    keys, fields = "abc", [f"field:{number}" for number in range(500)]
    with space.node("node", 'save ""\n').client() as client:
        for key in keys:
            client.hset(key, mapping={field: key + field for field in fields})
            client.execute_command("HEXPIRE", key, 10_000, "FIELDS", len(fields[::2]), *fields[::2])
        pipeline, expected = client.pipeline(transaction=False), []
        for field in reversed(fields):
            for key in keys:
                pipeline.hget(key, field).hdel(key, field).hget(key, field)
                expected += [key + field, 1, None]
        assert pipeline.execute() == expected
