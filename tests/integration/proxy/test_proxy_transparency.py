"""The command transcripts and the differential tests, with the proxy between the clients and our node.

The differential tests are those of test_differential.py, with half of their commands. There the node has a replica, which
must reach the same data from a stream that is full of receipts.
"""

import functools

import pytest

import comparisons
from differential import Bare, Generator, Pair
from differential_types import TypeGenerator, comparable_types, excused
from harness import REDIS, Group, poll
from proxies import start_proxy
from transcripts import FOLDER, answer

pytestmark = pytest.mark.ours

# As on Redis, a sorted set's encoding decides whether a score of -0 keeps its sign.
NOT_REPLICATED = ("POPULATE", "hll-sparse-max-bytes", "zset-max-listpack-entries", "zset-max-listpack-value")


def behind_proxy(space, node_conf, replicas):
    group = Group(space, replicas, sentinels=1, down_after_ms=600_000, node_conf=node_conf + "repl-diskless-sync-delay 0\n")
    return group, start_proxy(space, group)


@pytest.mark.quick
def test_transcripts(space):
    group, proxy = behind_proxy(space, 'save ""\nredis-version 7.4.1\n', replicas=0)  # The transcripts have the newer answers.
    paths = sorted(FOLDER.glob("*.txt"))
    assert paths
    for path in paths:
        client, lines = Bare(proxy.port), path.read_text().splitlines()
        assert b" origin=" in client.call("CLIENT", "INFO")[1], "the client is relayed instead of linked"
        for line, expected in zip(lines, lines[1:]):
            if line.startswith("> "):
                assert answer(client, line[2:]) == expected, f"{path.name}: {line}"
        client.close()


def replicated_command(generator, any_command=Generator.command):
    """Leaves out what changes data on the primary alone, and WAIT, which counts a replica that Redis does not have here."""
    while True:
        words = any_command(generator)
        if not any(word in words for word in NOT_REPLICATED) and words[0].upper() != "WAIT":
            return words


def pipelines(peers):
    """Consecutive requests of a pipeline share a frame and a receipt, which single requests never do."""
    generator = TypeGenerator(comparisons.SEED * 10 + 4)
    pair = Pair(*(peer.port for peer in peers), 2, comparable_types, excused)
    while len(pair.history) < comparisons.COMMANDS * 2:
        pair.call_all([generator.command() for _ in range(generator.random.randint(2, 80))])
    pair.call("DISCARD")
    pair.call("DEBUG", "DIGEST")
    pair.close()


COMPARISONS = {
    "strings-resp2": functools.partial(comparisons.compare_strings, protocol=2),
    "strings-resp3": functools.partial(comparisons.compare_strings, protocol=3),
    "types-resp2": functools.partial(comparisons.compare_types, protocol=2),
    "types-resp3": functools.partial(comparisons.compare_types, protocol=3),
    "pipelines": pipelines,
    "events": comparisons.compare_events,
    "changes": comparisons.compare_changes,
    "watch": comparisons.compare_watches,
    "invalidations": functools.partial(comparisons.compare_invalidations, no_loop=False),
    "caching": comparisons.compare_caching,
}


@pytest.mark.parametrize("comparison", COMPARISONS)
def test_replies_are_those_of_redis(space, monkeypatch, comparison):
    monkeypatch.setattr(comparisons, "COMMANDS", comparisons.COMMANDS // 2)
    monkeypatch.setattr(Generator, "command", replicated_command)
    group, proxy = behind_proxy(space, comparisons.OURS, replicas=1)
    COMPARISONS[comparison]((proxy, space.node("theirs", comparisons.CONF, kind=REDIS)))
    primary, replica = group.nodes
    poll(lambda: replica.cli("DEBUG", "DIGEST") == primary.cli("DEBUG", "DIGEST"), 20, "the replica has the same data")
    assert replica.info("replication")["repl_unapplied_commands"] == 0
    assert primary.info("stats")["sync_full"] == 1
