"""Sends the same random commands to two `peers`, Holdfast and Redis 7.0, and compares what they do (see test_differential.py)."""

import os

from differential import Bare, Generator, Pair
from differential_tracking import CHANNEL, Hearing, TrackingGenerator, TrackingPair
from differential_types import TypeGenerator, a_change_only_there, changes_a_group, comparable_types, excused
from harness import SLOW

COMMANDS = int(os.environ.get("HOLDFAST_DIFFERENTIAL_COMMANDS", "20000" if SLOW == 1 and os.environ.get("HOLDFAST_LONG") else "4000"))
SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
CONF = 'save ""\nenable-debug-command yes\nslowlog-log-slower-than -1\n'
# Where answers have changed since, ours gives those of the version that it is compared with.
OURS = CONF + "redis-version 7.0.15\n"
# They write a value whatever was there, so they count as changes though it may have been the same.
WRITE_ANYWAY = {"BITOP", "EXPIRE", "EXPIREAT", "PEXPIRE", "PEXPIREAT", "GEOADD", "GEORADIUS", "GEORADIUSBYMEMBER", "GEOSEARCHSTORE", "GETSET",
                "INCRBY", "DECRBY", "INCRBYFLOAT", "HINCRBY", "HINCRBYFLOAT", "HSET", "HMSET", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH", "LSET",
                "MSET", "PFMERGE", "RENAME", "RESTORE", "COPY", "SDIFFSTORE", "SET", "SETRANGE", "SINTERSTORE", "SORT", "SUNIONSTORE", "ZDIFFSTORE",
                "ZINTERSTORE", "ZRANGESTORE", "ZUNIONSTORE"}  # fmt: skip


def compare_strings(peers, protocol):
    ours, theirs = peers
    generator = Generator(SEED * 10 + protocol)
    pair = Pair(ours.port, theirs.port, protocol)
    print(f"seed {SEED}, protocol {protocol}, {COMMANDS} commands")
    for count in range(COMMANDS):
        pair.call(*generator.command())
        if count % 500 == 499:
            pair.call("DISCARD")
            pair.call("DEBUG", "DIGEST")
    pair.close()


def compare_types(peers, protocol):
    ours, theirs = peers
    generator = TypeGenerator(SEED * 10 + protocol)
    pair = Pair(ours.port, theirs.port, protocol, comparable_types, excused)
    print(f"seed {SEED}, protocol {protocol}, {COMMANDS * 5 // 2} commands")
    for count in range(COMMANDS * 5 // 2):
        pair.call(*generator.command())
        if count % 500 == 499:
            pair.call("DISCARD")
            pair.call("DEBUG", "DIGEST")
    pair.close()


def heard(listener):
    """The messages that a subscriber has got by now."""
    listener.send("PING")
    messages = []
    while (message := listener.read())[1][0] != ("$", b"pong"):
        messages.append(message)
    return messages


def compare_events(peers):
    listeners = [Bare(peer.port) for peer in peers]
    for listener in listeners:
        listener.call("CONFIG", "SET", "notify-keyspace-events", "KEAn")
        listener.call("PSUBSCRIBE", "__key*")
    generator = TypeGenerator(SEED * 10 + 6)
    pair = Pair(*(peer.port for peer in peers), 2, comparable_types, excused)
    for _ in range(COMMANDS // 4):
        words = generator.command()
        # A BITFIELD whose writes all fail and that creates or grows its key is no change to Redis.
        if str(words[0]).upper() != "BITFIELD" or "FAIL" not in words:
            pair.call(*words)
            ours, theirs = (heard(listener) for listener in listeners)
            assert ours == theirs, words
    pair.close()
    for listener in listeners:
        listener.close()


def changes_of(client):
    fields = dict(line.split(b":", 1) for line in client.call("INFO", "persistence")[1].splitlines() if b":" in line)
    return int(fields[b"rdb_changes_since_last_save"])


def compare_changes(peers):
    """To WATCH, and for what is saved and passed on. Here a command that changes nothing is none, also where Redis shows one."""
    pair = Pair(*(peer.port for peer in peers), 2, comparable_types, excused)
    watchers = [Bare(peer.port) for peer in peers]
    generator = TypeGenerator(SEED * 10 + 9)

    def data(client, keys):
        client.send_all([["DEBUG", "DIGEST-VALUE", *keys]] + [["PEXPIRETIME", key] for key in keys])
        return [client.read() for _ in range(1 + len(keys))]

    for _ in range(COMMANDS // 4):
        words = generator.command()
        name, keys = str(words[0]).upper(), words[1:]
        if not keys or name in ("MULTI", "EXEC", "SELECT", "SWAPDB", "FLUSHALL", "FLUSHDB", "DEBUG", "BITFIELD"):
            continue
        before = [(data(client, keys), changes_of(client)) for client in watchers]
        for client in watchers:
            client.call("WATCH", *keys)
        pair.call(*words)
        touched = []
        for client in watchers:
            client.send_all([["MULTI"], ["EXEC"]])
            touched.append([client.read(), client.read()][1] == ("*",))
        changed = [data(client, keys) != old for client, (old, _) in zip(watchers, before)]
        counted = [changes_of(client) > old for client, (_, old) in zip(watchers, before)]
        assert changed[0] == changed[1], words
        if changed[0] or name in WRITE_ANYWAY:
            assert (touched[0], counted[0]) == (touched[1], counted[1]), words
        elif changes_a_group(words):
            assert touched[0] == counted[0] <= counted[1], words
        else:
            assert not touched[0] and counted[0] <= counted[1], words
    pair.close()
    for client in watchers:
        client.close()


def compare_watches(peers):
    ours, theirs = peers
    generator = Generator(SEED * 10 + 7)
    pairs = [Pair(ours.port, theirs.port, 2) for _ in range(2)]
    for count in range(COMMANDS // 10):
        first, second = pairs if count % 2 else reversed(pairs)
        keys = generator.some_keys(2)
        first.call("WATCH", *keys)
        for _ in range(generator.random.randint(0, 2)):
            words = generator.command()
            if not a_change_only_there(words):
                second.call(*words)
        second.call("DISCARD")
        first.call("MULTI")
        first.call("INCR", "watched")
        first.call("EXEC")
        for pair in pairs:
            pair.call("UNWATCH")
            pair.call("SELECT", 0)
    for pair in pairs:
        pair.close()


def compare_invalidations(peers, no_loop):
    """Clients that track what they read or hear all changes, some by way of another; two of them only listen."""
    past, heard, own_ids = [], 0, {}

    def connect(number):
        return TrackingPair(peers[0].port, peers[1].port, f"client {number}", past, own_ids)

    clients = [connect(number) for number in range(6)]
    clients[4].call("SUBSCRIBE", CHANNEL)
    clients[5].call("HELLO", 3)
    clients[5].call("SUBSCRIBE", "another channel")
    generator = TrackingGenerator(SEED * 10 + 8, [clients[4].id, clients[4].id, clients[5].id, clients[5].id, 0, 10**9, "x"], no_loop)
    for _ in range(COMMANDS // 10):
        number = generator.pick(range(4))
        clients[number].call_all(generator.commands(clients[number]))
        for client in clients:
            client.ask()
        for client in clients:
            heard += client.hear()
        if clients[number].leaving:
            clients[4].inherits = clients[5].inherits = True
            clients[number].close()
            clients[number] = connect(number)
    for client in clients:
        client.close()
    assert heard > COMMANDS // 200


def compare_caching(peers):
    for peer in peers:
        reader, writer = Hearing(peer.port), Bare(peer.port)
        reader.call("HELLO", 3)
        reader.call("CLIENT", "TRACKING", "ON", "OPTOUT")
        for refused in (["NOSUCH"], ["GET"]):
            reader.call("CLIENT", "CACHING", "NO")
            assert reader.call(*refused)[0] == "-"
            reader.call("GET", "k")
            writer.call("SET", "k", 1)
            reader.call("PING")
            assert reader.take() == [(">", b"invalidate", b"k")], refused
