"""A node that crashed with an append-only file knows up to where its data goes, so nobody copies the whole data set.

HOLDFAST_POSITION_ROUNDS changes how many crashes there are, HOLDFAST_DIFFERENTIAL_SEED the commands between them."""

import os
import random

import pytest
from differential import Bare, Generator
from harness import HOLDFAST, poll
from replicas import digest

pytestmark = pytest.mark.ours

ROUNDS = int(os.environ.get("HOLDFAST_POSITION_ROUNDS", "8"))
SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
CONF = 'save ""\nappendonly yes\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'


def full_syncs(node):
    return node.info("stats")["sync_full"]


def work(node, generator, draw, count):
    """Random commands, with what puts bytes into the stream or the log that the other does not get."""
    connection = Bare(node.port)
    for _ in range(count):
        command = generator.command()
        # A sketch may have two forms, which a load does not keep apart; DEBUG POPULATE reaches neither log nor replicas.
        if not str(command[0]).upper().startswith(("PF", "DEBUG")):
            connection.call(*command)
        chance = draw.random()
        if chance < 0.05:
            connection.call("PUBLISH", "channel", "m" * draw.randrange(50))
        elif chance < 0.08:
            connection.call("DISCARD")
            connection.call("WAIT", "1", "1000")
        elif chance < 0.10:
            connection.call("DISCARD")
            connection.call("SELECT", str(draw.randrange(4)))
        elif chance < 0.103:
            connection.call("DISCARD")
            connection.call("BGREWRITEAOF")
        elif chance < 0.11:
            connection.call("DISCARD")
            connection.call("EVAL", "redis.set_repl(redis.REPL_AOF) redis.call('SET', KEYS[1], 1) "
                            "redis.set_repl(redis.REPL_ALL) return redis.call('DEL', KEYS[1])", "1", "in the log only")
    connection.call("DISCARD")
    connection.call("WAIT", "1", "5000")
    connection.close()


def test_a_crash_needs_no_full_synchronisation(space):
    print(f"seed {SEED}")
    generator, draw = Generator(SEED), random.Random(SEED)
    primary = space.node("primary", CONF, kind=HOLDFAST)
    replica = space.node("replica", CONF + f"replicaof 127.0.0.1 {primary.port}\n", kind=HOLDFAST)

    def in_step():
        same = replica.info("replication")["master_link_status"] == "up" and digest(primary) == digest(replica)
        return same and primary.info("persistence")["loading"] == 0

    poll(in_step, 20, "the first synchronisation")
    facts = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
    poll(lambda: not any(replica.info("persistence")[fact] for fact in facts), 20, "its log has that data")
    for crash in range(ROUNDS):
        work(primary, generator, draw, draw.randrange(1, 400))
        before = full_syncs(primary)
        if crash % 2:
            replica.kill()
            work(primary, generator, draw, draw.randrange(1, 50))
            replica = space.node("replica", port=replica.port, kind=HOLDFAST)
            poll(in_step, 30, f"the replica has the primary's data after crash {crash}")
            assert full_syncs(primary) == before
        else:
            primary.kill()
            primary = space.node("primary", port=primary.port, kind=HOLDFAST)
            poll(in_step, 30, f"both have the same data after crash {crash}")
            assert full_syncs(primary) == 0
