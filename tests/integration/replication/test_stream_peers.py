"""Streams between Holdfast, Redis 8.8 and Valkey 9.1: producer state, released entries and trimming with references."""

import os
import random
import shutil

import pytest

from differential import Bare
from harness import HOLDFAST, REDIS, Workspace, poll
from newer_servers import newer_server
from releases import PREVIOUS, needs_previous
from replicas import start_replica

pytestmark = pytest.mark.ours

CONF = 'save ""\nrepl-diskless-sync-delay 0\nstream-node-max-entries 4\n'
RETRY = ("XADD", "s", "IDMP", "shop", "order", "*", "f", "v")


def fill(client):
    """Creates a stream with producer state and a hash with an expiring field, and returns the producer's entry ID."""
    client.call("HSETEX", "h", "EX", 10000, "FIELDS", 1, "f", "v")
    client.call("XADD", "s", "*", "f", "v")
    client.call("XCFGSET", "s", "IDMP-DURATION", 3600, "IDMP-MAXSIZE", 5000)
    return client.call(*RETRY)


@pytest.mark.parametrize("release", [pytest.param(None, id="current"), pytest.param(PREVIOUS, id="previous", marks=needs_previous)])
def test_a_full_sync_carries_producer_state(space, release):
    program = {"argv0": str(release / "holdfast-node")} if release else {}
    primary = space.node("primary", CONF, **program)
    client = Bare(primary.port)
    entry = fill(client)
    successor = Bare(start_replica(space, primary, CONF).port)
    successor.call("REPLICAOF", "NO", "ONE")
    assert successor.call("XINFO", "STREAM", "s") == client.call("XINFO", "STREAM", "s")
    assert successor.call(*RETRY) == entry


def test_valkey_reads_what_keeps_producer_state_in_its_dialect(space):
    valkey = {"argv0": newer_server("valkey=9.1.0")}
    conf = CONF + "rdb-dialect valkey\n"
    ours = space.node("ours", conf)
    client = Bare(ours.port)
    entry = fill(client)
    client.call("BGSAVE")
    poll((ours.folder / "dump.rdb").exists, 20, "the snapshot")
    replica = start_replica(space, ours, CONF, **valkey)
    theirs = Bare(replica.port)
    assert theirs.call("XLEN", "s") == (":", b"2")
    theirs.call("REPLICAOF", "NO", "ONE")
    assert theirs.call("RESTORE", "copy", 0, client.call("DUMP", "s")[1]) == ("+", b"OK")
    # Valkey refuses a full sync of expiring fields to a replica whose version it has not accepted.
    assert Bare(start_replica(space, replica, CONF, "second").port).call("HLEN", "h") == (":", b"1")

    replica.stop()
    shutil.copy(ours.folder / "dump.rdb", replica.folder / "dump.rdb")
    assert Bare(space.node("replica", CONF, **valkey).port).call("XLEN", "s") == (":", b"2")
    ours.stop()
    assert Bare(space.node("ours", conf).port).call(*RETRY) == entry


def random_command(rng, last):
    """Returns a command on the stream `s`, whose last ID is `last`, with its options in a random order."""
    def ids():
        return [f"{rng.randint(max(1, last - 12), last + 1)}-1" for _ in range(rng.randint(1, 3))]

    def counted():
        chosen = ids()
        return ["IDS", len(chosen), *chosen]

    def shuffled(*options):
        return [word for option in rng.sample(options, len(options)) for word in option]

    def maybe(*option):
        return option if rng.random() < 0.4 else ()

    def trimming():
        kind, threshold = rng.choice([("MAXLEN", rng.randint(0, 12)), ("MINID", max(0, last - rng.randint(0, 12)))])
        rule = [kind, *maybe("~"), threshold]
        references = rng.choice(["ACKED", "ACKED", "DELREF"])
        if (kind, references) == ("MAXLEN", "ACKED"):
            rule[-1] = 0  # Redis 8.8 can stop before it has reached any other length.
        return rule, maybe("LIMIT", rng.randint(3, 9)) if "~" in rule else (), [references]

    consumer, references = rng.choice("abcd"), rng.choice(["KEEPREF", "DELREF", "ACKED"])
    return rng.choice([
        *[["XADD", "s", f"{last + 1}-1", "f", "v"]] * 5,
        ["XADD", "s", *shuffled(*trimming(), maybe("NOMKSTREAM")), f"{last + 1}-1", "f", "v"],
        ["XTRIM", "s", *shuffled(*trimming())],
        *[["XREADGROUP", *shuffled(["GROUP", "g", consumer], ["COUNT", 3], maybe("CLAIM", 10**9)), "STREAMS", "s", ">"]] * 3,
        ["XACK", "s", "g", *ids(), *ids()],
        ["XNACK", "s", "g", rng.choice(["SILENT", "FAIL"]), *shuffled(counted(), maybe(*counted()), maybe("RETRYCOUNT", 7))],
        ["XDELEX", "s", *shuffled(counted(), maybe(references))],
        ["XACKDEL", "s", "g", *shuffled(counted(), maybe(references))],
        ["XCLAIM", "s", "g", consumer, 10**9, *ids(), *shuffled(maybe("JUSTID"), maybe("RETRYCOUNT", 2))],
    ])  # fmt: skip


def timeless(reply):
    """Returns a reply without its Unix times, and without the idle times of released entries."""
    if reply[0] == ":" and int(reply[1]) > 10**12:
        return "time"
    return [timeless(item) for item in reply[1]] if reply[0] == "*" and len(reply) > 1 else reply


def with_missing_entries(client, command, reply):
    """Corrects a reply of Redis 8.8, which can report an entry that does not exist as still referenced."""
    first = command.index("IDS") + 2
    missing = (":", b"-1" if command[0] == "XDELEX" else b"1")
    return ("*", [missing if outcome == (":", b"2") and not client.call("XRANGE", "s", entry, entry)[1] else outcome
                  for entry, outcome in zip(command[first:], reply[1], strict=False)])  # fmt: skip


def state(client):
    """Returns the fields of XINFO STREAM FULL, without the numbers of blocks and the group's consumers."""
    def fields(items):
        return {name[1].decode(): value for name, value in zip(items[::2], items[1::2], strict=True)}

    stream = fields(timeless(client.call("XINFO", "STREAM", "s", "FULL", "COUNT", 0)))
    del stream["radix-tree-keys"], stream["radix-tree-nodes"]
    group = fields(stream.pop("groups")[0])
    return stream | {name: group[name] for name in ("last-delivered-id", "pel-count", "nacked-count", "pending")}


def test_claims_and_trims_match_redis_on_primaries_and_replicas(space):
    later = CONF + "redis-version 8.8.0\n"
    redis = newer_server("redis=8.8.0")
    primaries = [space.node("ours", later, kind=HOLDFAST), space.node("theirs", CONF, argv0=redis)]
    replicas = [space.node(f"replica{i}", later + f"replicaof 127.0.0.1 {node.port}\n") for i, node in enumerate(primaries)]
    # Redis's own replicas can differ from it after a trim with "~", so a replica of Redis is compared with one of those.
    replicas.append(space.node("reference", CONF + f"replicaof 127.0.0.1 {primaries[1].port}\n", argv0=redis))
    poll(lambda: all(node.info("replication")["master_link_status"] == "up" for node in replicas), 20, "the full syncs")
    ours, theirs = (Bare(node.port) for node in primaries)
    copies = [Bare(node.port) for node in replicas]
    for client in (ours, theirs):
        client.call("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
    rng, last = random.Random(int(os.environ.get("HOLDFAST_STREAM_SEED", 1))), 0
    for step in range(1, 801):
        command = random_command(rng, last)
        last += command[0] == "XADD"
        reply, expected = ours.call(*command), theirs.call(*command)
        if command[0] in ("XDELEX", "XACKDEL"):
            expected = with_missing_entries(theirs, command, expected)
        assert timeless(reply) == timeless(expected), command
        if step % 100 != 0:
            continue
        assert state(ours) == state(theirs)
        for client in (ours, theirs):
            client.call("SET", "step", step)
        poll(lambda step=step: all(copy.call("GET", "step") == ("$", b"%d" % step) for copy in copies), 20, "the replicas")
        assert state(copies[0]) == state(ours)
        assert state(copies[1]) == state(copies[2])


def test_active_times_survive_a_reload_in_a_file_that_redis_7_0_can_load(space: Workspace) -> None:
    node = space.node("node", 'save ""\nenable-debug-command yes\n')
    for command in ("XADD s * f 1", "XGROUP CREATE s g 0", "XGROUP CREATECONSUMER s g never", "XREADGROUP GROUP g once STREAMS s >", "SET z 1"):
        node.cli(*command.split())
    before = node.cli("XINFO", "STREAM", "s", "FULL")
    assert "active-time\n-1\n" in before
    assert node.cli("DEBUG", "RELOAD").strip() == "OK"
    assert node.cli("XINFO", "STREAM", "s", "FULL") == before
    redis_7_0 = space.node("redis", "", "--dir", node.folder, kind=REDIS)
    assert redis_7_0.cli("EXISTS", "s", "z").strip() == "2"
