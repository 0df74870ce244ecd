"""The same random commands to ours and to Debian's redis-server: every reply must be the same, and the data in the end.

HOLDFAST_DIFFERENTIAL_COMMANDS changes how many (20,000 for each protocol on strings and keys, five times as many on all
types together), HOLDFAST_DIFFERENTIAL_SEED where they start.
"""

import os

import pytest

from differential import Bare, Generator, Pair
from differential_tracking import CHANNEL, Hearing, TrackingGenerator, TrackingPair
from differential_types import TypeGenerator, a_change_only_there, changes_a_group, comparable_types, excused
from harness import HOLDFAST, REDIS, SLOW

pytestmark = pytest.mark.ours

COMMANDS = int(os.environ.get("HOLDFAST_DIFFERENTIAL_COMMANDS", "20000" if SLOW == 1 and os.environ.get("HOLDFAST_LONG") else "4000"))
SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
CONF = 'save ""\nenable-debug-command yes\nslowlog-log-slower-than -1\n'
# Where answers have changed since, ours gives those of the version that it is compared with.
OURS = CONF + "redis-version 7.0.15\n"


@pytest.fixture
def peers(space):
    return space.node("ours", OURS, kind=HOLDFAST), space.node("theirs", CONF, kind=REDIS)


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.quick
def test_replies_and_data_are_the_same(peers, protocol):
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


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.quick
def test_replies_and_data_of_every_type_are_the_same(peers, protocol):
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


@pytest.mark.quick
def test_keyspace_events_are_the_same(peers):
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


# They write a value whatever was there, so they count as changes though it may have been the same.
WRITE_ANYWAY = {"BITOP", "EXPIRE", "EXPIREAT", "PEXPIRE", "PEXPIREAT", "GEOADD", "GEORADIUS", "GEORADIUSBYMEMBER", "GEOSEARCHSTORE", "GETSET",
                "INCRBY", "DECRBY", "INCRBYFLOAT", "HINCRBY", "HINCRBYFLOAT", "HSET", "HMSET", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH", "LSET",
                "MSET", "PFMERGE", "RENAME", "RESTORE", "COPY", "SDIFFSTORE", "SET", "SETRANGE", "SINTERSTORE", "SORT", "SUNIONSTORE", "ZDIFFSTORE",
                "ZINTERSTORE", "ZRANGESTORE", "ZUNIONSTORE"}  # fmt: skip


def changes_of(client):
    fields = dict(line.split(b":", 1) for line in client.call("INFO", "persistence")[1].splitlines() if b":" in line)
    return int(fields[b"rdb_changes_since_last_save"])


def test_the_same_commands_count_as_changes(peers):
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


@pytest.mark.quick
def test_two_clients_watch_the_same_keys(peers):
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


@pytest.mark.parametrize("no_loop", [False, True])
@pytest.mark.quick
def test_invalidations_are_the_same(peers, no_loop):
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


def test_caching_is_said_of_a_refused_command_too(peers):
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


def test_swapdb_empties_caches_only_here(peers):
    heard = []
    for peer in peers:
        reader, writer = Hearing(peer.port), Bare(peer.port)
        reader.call("HELLO", 3)
        reader.call("CLIENT", "TRACKING", "ON")
        reader.call("GET", "k")
        writer.call("SWAPDB", 0, 1)
        reader.call("PING")
        heard.append(reader.take())
    assert heard == [[(">", b"invalidate", "everything")], []]


def rows(port):
    """{full name: (arity, flags, first, last, step, categories, tips, key specs)} of COMMAND INFO, subcommands too."""
    found = {}

    def add(row):
        name, arity, flags, first, last, step, categories, tips, specs, children = row
        found[name[1].decode()] = (
            arity, sorted(map(repr, flags[1])), first, last, step, sorted(map(repr, categories[1])),
            sorted(map(repr, tips[1])), sorted(map(repr, specs[1])),
        )
        for child in children[1]:
            add(child[1])

    bare = Bare(port)
    for row in bare.call("COMMAND")[1]:
        add(row[1])
    bare.close()
    return found


# Their key specs carry notes, which are worded differently here.
NOTES = {"set", "getex", "bitfield", "pfcount", "xadd", "sort", "sort_ro", "eval", "eval_ro", "fcall", "fcall_ro"}
# Of later versions of Redis.
LATER = {"hexpire", "hpexpire", "hexpireat", "hpexpireat", "httl", "hpttl", "hexpiretime", "hpexpiretime", "hpersist", "hgetex", "hsetex",
         "hgetdel", "client|no-touch", "client|setinfo", "client|maint_notifications", "waitaof", "delex", "delifeq", "digest", "msetex",
         "increx", "xdelex", "xackdel", "xnack", "xcfgset", "xidmprecord", "script|show",
         "client|capa", "commandlog", "commandlog|get", "commandlog|help", "commandlog|len", "commandlog|reset",
         "hotkeys", "hotkeys|get", "hotkeys|help", "hotkeys|live", "hotkeys|reset", "hotkeys|start", "hotkeys|stop",
         "trimslots", "memory|analyze", "cluster|flushslot", "cluster|myshardid", "cluster|syncslots",
         "dataset", "dataset|help", "dataset|restore", "proxy", "proxy|help", "proxy|open", "proxy|resume", "proxy|watch",
         "proxy|read", "proxy|status", "proxy|trunk", "site", "site|forget", "site|hello", "site|help", "site|join", "site|wait",
         "settings", "settings|help", "settings|list", "settings|reset", "settings|restore"}
# Later versions gave them options.
LATER_ARITY = {"zrank", "zrevrank"}
# Later versions refuse it in a transaction.
LATER_FLAGS = {"client|reply"}


@pytest.mark.quick
def test_command_rows_are_the_same(peers):
    ours, theirs = (rows(peer.port) for peer in peers)
    assert len(ours) > 100
    names = ["arity", "flags", "first", "last", "step", "categories", "tips", "key specs"]
    wrong = [f"{command} is missing" for command in theirs.keys() - ours.keys()]
    for command, row in ours.items():
        if command in LATER or command.startswith(("json.", "bf.")):
            continue
        if command not in theirs:
            wrong.append(f"{command}: Redis has no such command")
            continue
        for name, mine, reference in zip(names, row, theirs[command]):
            excused_here = command in {"key specs": NOTES, "arity": LATER_ARITY, "flags": LATER_FLAGS}.get(name, ())
            if mine != reference and not excused_here:
                wrong.append(f"{command} {name}: ours {mine}, theirs {reference}")
    assert not wrong, "\n".join(wrong)


# Of COMMAND DOCS: what is told in words, and the history, which ours has not.
IN_WORDS = {"summary", "complexity", "history", "replaced_by"}
# Later versions have changed an argument that 7.0 has.
CHANGED_ARGUMENTS = {"bgsave", "client|kill", "geosearch", "geosearchstore"}


def without_later(value):
    """Arguments without those that came after 7.0."""
    if len(value) < 2 or not isinstance(value[1], list):
        return value
    if value[0] == "%":
        return ("%", [(key, without_later(item)) for key, item in value[1]])

    def later(item):
        since = dict(item[1]).get(("$", b"since")) if item[0] == "%" else None
        return since is not None and tuple(map(int, since[1].split(b"."))) > (7, 0, 15)

    return (value[0], [without_later(item) for item in value[1] if not later(item)])


def documented(port):
    """{full name: {field: value}} of COMMAND DOCS without what is told in words."""
    found = {}

    def add(docs):
        for name, fields in docs[1]:
            fields = {key[1].decode(): value for key, value in fields[1]}
            if "subcommands" in fields:
                add(fields.pop("subcommands"))
            found[name[1].decode()] = fields

    bare = Bare(port)
    bare.call("HELLO", 3)
    add(bare.call("COMMAND", "DOCS"))
    bare.close()
    return found


@pytest.mark.quick
def test_command_docs_are_the_same_but_for_the_words(peers):
    ours, theirs = (documented(peer.port) for peer in peers)
    wrong = [f"{name}: no summary" for name, fields in ours.items() if not fields.get("summary")]
    for name, fields in theirs.items():
        if name in ours and name not in CHANGED_ARGUMENTS:
            for field in (fields.keys() | ours[name].keys()) - IN_WORDS:
                mine = ours[name].get(field)
                if fields.get(field) != (without_later(mine) if mine else mine) and fields.get(field) != ("~", [("+", b"syscmd")]):
                    wrong.append(f"{name} {field}: ours {mine}, theirs {fields.get(field)}")
    assert not wrong, "\n".join(wrong)


def test_command_info_of_unknown_names_is_the_same(peers):
    ours, theirs = (Bare(peer.port).call("COMMAND", "INFO", "nosuch", "config|nosuch") for peer in peers)
    assert ours == theirs


@pytest.mark.quick
def test_info_has_the_same_fields(peers):
    ours, theirs = (Bare(peer.port) for peer in peers)
    for bare in (ours, theirs):
        bare.call("SET", "a", "1")
        bare.call("NOSUCH")
    fields = []
    for bare in (ours, theirs):
        text = bare.call("INFO", "everything")[1].decode()
        fields.append({line.split(":")[0] for line in text.splitlines() if line})
    missing = {f for f in fields[1] - fields[0] if not f.startswith(("cmdstat_", "latency_percentiles_", "errorstat_"))}
    assert not missing
    ours.close()
    theirs.close()


def logged(server):
    """The commands in the append-only file's increment, but for the consumers of groups that come into being: Redis
    leaves out those that a read without entries creates."""
    (path,) = (server.folder / "appendonlydir").glob("*.incr.aof")
    with open(path, "rb") as file:
        while line := file.readline():
            if line[:1] == b"#":
                continue
            words = []
            for _ in range(int(line[1:])):
                length = int(file.readline()[1:])
                words.append(file.read(length + 2)[:-2])
            if [w.upper() for w in words[:2]] != [b"XGROUP", b"CREATECONSUMER"]:
                yield words


def units(log):
    """The same by what was written together. Ours says behind the claims of a read through a group how much the group has
    read, and Redis does not: where there are claims, those lines and the MULTI around them are left out."""
    for words in log:
        unit = [words]
        while unit[0] == [b"MULTI"] and unit[-1] != [b"EXEC"]:
            unit.append(next(log))
        if any(line[0].upper() == b"XCLAIM" for line in unit):
            unit = [line for line in unit if line not in ([b"MULTI"], [b"EXEC"]) and [w.upper() for w in line[:2]] != [b"XGROUP", b"SETID"]]
        yield from unit


def without_times(words):
    """A claim that a read through a group is told as says when it was delivered."""
    upper = [w.upper() for w in words]
    if upper[0] == b"XCLAIM" and b"TIME" in upper:
        words[upper.index(b"TIME") + 1] = b"now"
    return words


@pytest.mark.parametrize("kind", [Generator, TypeGenerator])
@pytest.mark.quick
def test_logs_are_the_same(space, kind):
    """What both write into their append-only files: rewritten commands, MULTI around several effects, nothing for no change."""
    conf = "appendonly yes\nappendfsync always\nauto-aof-rewrite-percentage 0\n"
    ours, theirs = space.node("ours", OURS + conf, kind=HOLDFAST), space.node("theirs", CONF + conf, kind=REDIS)
    generator = kind(SEED * 10 + 9)
    pair = Pair(ours.port, theirs.port, 2, comparable_types, excused)
    for _ in range(COMMANDS // 4):
        words = generator.command()
        if str(words[0]).upper() == "XREADGROUP" and words[-1] != ">":
            continue  # Redis does not log that pending entries were delivered again.
        # Redis creates the key of a BITFIELD whose writes all fail and does not say so in its log; we do.
        if not a_change_only_there(words) and (str(words[0]).upper() != "BITFIELD" or "FAIL" not in words):
            pair.call(*words)
    pair.close()
    count = 0
    for mine, reference in zip(units(logged(ours)), units(logged(theirs)), strict=True):
        mine, reference = without_times(mine), without_times(reference)
        assert mine == reference, f"entry {count}: ours {mine}, theirs {reference}"
        count += 1
    assert count > COMMANDS // 100
