"""The same random commands to ours and to Debian's redis-server: every reply must be the same, and the data in the end.

HOLDFAST_DIFFERENTIAL_COMMANDS changes how many (20,000 for each protocol on strings and keys, five times as many on all
types together), HOLDFAST_DIFFERENTIAL_SEED where they start.
"""

import pytest

from comparisons import (COMMANDS, CONF, OURS, SEED, compare_caching, compare_changes, compare_events, compare_invalidations,
                         compare_strings, compare_types, compare_watches)
from differential import Bare, Generator, Pair
from differential_tracking import Hearing
from differential_types import TypeGenerator, a_change_only_there, comparable_types, excused
from harness import HOLDFAST, REDIS

pytestmark = pytest.mark.ours


@pytest.fixture
def peers(space):
    return space.node("ours", OURS, kind=HOLDFAST), space.node("theirs", CONF, kind=REDIS)


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.quick
def test_replies_and_data_are_the_same(peers, protocol):
    compare_strings(peers, protocol)


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.quick
def test_replies_and_data_of_every_type_are_the_same(peers, protocol):
    compare_types(peers, protocol)


@pytest.mark.quick
def test_keyspace_events_are_the_same(peers):
    compare_events(peers)


def test_the_same_commands_count_as_changes(peers):
    compare_changes(peers)


@pytest.mark.quick
def test_two_clients_watch_the_same_keys(peers):
    compare_watches(peers)


@pytest.mark.parametrize("no_loop", [False, True])
@pytest.mark.quick
def test_invalidations_are_the_same(peers, no_loop):
    compare_invalidations(peers, no_loop)


def test_caching_is_said_of_a_refused_command_too(peers):
    compare_caching(peers)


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
