"""Sends the same random commands to Holdfast and to Redis 8.8 or Valkey 9.1, generated from that peer's COMMAND DOCS.

The replies, the keyspace events and the data must be the same. A Holdfast replica of the peer, and a node that loads the peer's
AOF, must have the peer's data too. Each episode has its own database, and ends when the data differs.

HOLDFAST_DIFFERENTIAL_SEED sets the first seed, and HOLDFAST_LONG adds more seeds.
"""

import collections
import os
import re
import shutil

import pytest

from differential import Bare
from grammar import FIXTURE, Grammar, data_commands, tokens
from harness import HOLDFAST, poll
from newer_servers import newer_server
from observations import comparable_reply, data, difference, events, pipelined

pytestmark = pytest.mark.ours

REDIS, VALKEY = "redis=8.8.0", "valkey=9.1.0"
VERSIONS = {REDIS: "8.8.0", VALKEY: "7.4.1"}  # The `redis-version` whose replies are closest to the peer's
FIRST_SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + (8 if os.environ.get("HOLDFAST_LONG") else 1))
EPISODES, CALLS = 400, 20
CONF = f'save ""\ndatabases {2 * EPISODES}\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
AOF = "appendonly yes\nappendfsync no\nauto-aof-rewrite-percentage 0\n"
EVENTS = "notify-keyspace-events EAn\n"

# The deliberate differences, which docs/differences.md explains. Each row has the peers, and a pattern for the description of
# a difference: "command and arguments: aspect: ours ..., theirs ...".
DIFFERENCES = [
    # Holdfast accepts what either peer accepts.
    ([REDIS], r"^BITCOUNT \w+ -?\d+: reply: .*theirs .*syntax error"),
    ([REDIS], r"^HP?EXPIRE.*: reply: ours \('\*'.*theirs .*Multiple condition flags"),
    ([REDIS], r"^H[GS]ETEX .*: reply: ours \('[*:]'.*theirs .*Only one of"),
    ([VALKEY], r"^H(P?EXPIRE|GETEX|SETEX).*: reply: ours \('[*:]'.*theirs .*numfields should be"),
    ([VALKEY], r"^SET .* IFEQ .*: reply: .*theirs .*syntax error"),
    ([REDIS, VALKEY], r"^XGROUP .* (ENTRIESREAD|MKSTREAM) .*\1.*: reply: .*theirs .*wrong number of arguments"),
    # Where the peers disagree, Holdfast follows Redis, except for the order of MSETEX's events.
    ([VALKEY], r": events: ours .*'h?del .*theirs .*'h?expired "),
    ([VALKEY], r"^SET .*XAT 1\b.*: events: "),
    ([VALKEY], r"^SCAN .*theirs .*unknown type name"),
    ([VALKEY], r"^GETEX .*: reply: ours \('[$_]'(,|, b'')\), theirs \('-'"),
    ([VALKEY], r"^HSETEX .*: reply: ours .*(not an integer|invalid expire time).*theirs \(':', b'0'\)"),
    ([VALKEY], r"^HEXPIRETIME .*: reply: ours .*1'\).*theirs"),  # Redis rounds up.
    ([VALKEY], r"^XREAD .* \+.*: reply: ours \('[*%]', \["),  # Redis returns the last entry, whatever the last ID is.
    ([REDIS], r"^MSETEX .*: events: .*'expire "),
    # Later versions of the peers have corrected these replies.
    ([REDIS, VALKEY], r"^RESTORE \S+ 9223372036854775807 .*: reply: ours .*invalid expire time"),
    ([REDIS], r"^SET .* IFD?(EQ|NE) .* [NX]X\b.*: reply: ours .*syntax error"),
    ([REDIS], r"^X(DELEX|ACKDEL) .*ACKED.*: reply: .*ours .*b'-?1'.*theirs .*b'2'"),
    # As in Redis 7.0, SORT reads an empty string as 0.
    ([REDIS, VALKEY], r"^SORT.*: reply: .*theirs .*scores can't be converted"),
    # The expiry of a field is at most 2^46 - 1 milliseconds, as in Redis.
    ([VALKEY], r"^H.* 9223372036854775807 .*: reply: ours .*invalid expire time"),
    ([VALKEY], r"^(replica|AOF): .*ours .*70368744177663.*theirs .*9223372036854775807"),
    # Holdfast publishes events for actual changes.
    ([REDIS, VALKEY], r"^BITFIELD .*FAIL.*: events: ours .*setbit.*theirs \[\]"),
    ([REDIS, VALKEY], r"^HSETEX .*: events: ours \[\], theirs \['new .*'del "),
    # Some errors have other messages, or are checked in another order.
    ([REDIS], r"^H\w+ .*FIELDS.*: reply: ours \('-', b.ERR .*theirs .*WRONGTYPE"),
    ([REDIS], r"^INCREX .*: reply: ours .*syntax error.*theirs \('-'"),
    ([REDIS], r"^HP?EXPIRE.*: reply: ours .*wrong number of arguments.*theirs .*FIELDS requires at least"),
    # Redis ignores CLAIM for all streams after one whose history is read.
    ([REDIS], r"^XREADGROUP .*CLAIM .*STREAMS .* [-\d]+ >"),
]


class Side:
    """A server with a client that runs the calls, one that reads the data, and one that receives the keyspace events."""

    def __init__(self, server):
        self.caller, self.reader, self.listener = (Bare(server.port) for _ in range(3))
        self.caller.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)  # Its events would come at any time.
        self.listener.call("PSUBSCRIBE", "__keyevent@*")

    def begin(self, database, protocol):
        replies = pipelined(self.caller, [["HELLO", protocol], ["SELECT", database], *FIXTURE])
        assert not [reply for reply in replies if reply[0] == "-"], replies
        self.reader.call("SELECT", database)
        events(self.listener)

    def observe(self, call, flags):
        """Runs a call, and returns its reply and its effects."""
        if "blocking" in flags:  # No command blocks in a transaction.
            _, queued, executed = pipelined(self.caller, [["MULTI"], call.words, ["EXEC"]])
            reply = queued if queued[0] == "-" else executed[1][0]
        else:
            reply = self.caller.call(*call.words)
        observed = {"reply": comparable_reply(call, reply)}
        if "write" in flags:
            observed["data"] = data(self.reader, call.keys)
            observed["events"] = events(self.listener)
        return observed

    def close(self):
        for client in (self.caller, self.reader, self.listener):
            client.close()


def command_flags(client, names):
    rows = client.call("COMMAND", "INFO", *names)[1]
    return {name: {flag[1].decode() for flag in row[1][2][1]} for name, row in zip(names, rows, strict=True)}


def failed(observed):
    return isinstance(observed["reply"], tuple) and observed["reply"][0] == "-"


def left_to_chance(call, side):
    """Returns whether two correct servers may disagree about the result of a call."""
    if call.name in ("sort", "sort_ro") and call.has("BY"):  # The order of ties, and of a set that is not sorted
        return call.has("ALPHA") or side.reader.call("TYPE", call.words[1]) == ("+", b"set")
    if "lex" in call.name or call.has("BYLEX"):  # A range of members is only defined if all scores are equal.
        return any(len({score for _, score in found["value"]}) > 1 for found in data(side.reader, call.keys).values()
                   if found["type"] == b"zset")  # fmt: skip
    if call.has("BYPOLYGON") and call.has("ANY"):
        return True
    return call.name == "spop" and len(call.words) == 2


class Comparison:
    """Runs the episodes, and collects the differences that are not deliberate."""

    def __init__(self, peer, ours, theirs):
        self.peer, self.ours, self.theirs = peer, Side(ours), Side(theirs)
        self.theirs.caller.call("HELLO", 3)
        self.commands = data_commands(self.theirs.caller)
        self.flags = command_flags(self.theirs.reader, self.commands)
        self.untested = {(name, token) for name, docs in self.commands.items() for token in {name.upper().split("|")[0], *tokens(docs)}}
        self.writes = {}  # The successful writes in each database
        self.problems = collections.defaultdict(list)

    def run(self, seed):
        grammar = Grammar(self.commands, seed)
        for episode in range(EPISODES):
            # The last episodes concentrate on the commands and options that have not succeeded yet.
            focus = sorted({name for name, _ in self.untested}) if episode >= 0.85 * EPISODES else ()
            self._episode(2 * episode, 2 + episode % 2, grammar.episode(CALLS, 2 * episode + 1, focus))

    def _episode(self, database, protocol, calls):
        for side in (self.ours, self.theirs):
            side.begin(database, protocol)
        writes = self.writes[database] = []
        for call in calls:
            if left_to_chance(call, self.theirs):
                continue
            theirs, ours = (side.observe(call, self.flags[call.name]) for side in (self.theirs, self.ours))
            if not failed(theirs):
                self.untested -= {(call.name, word) for word in call.words}
                if "data" in theirs:
                    writes.append(call)
            # Holdfast's errors have Redis's wording, but it may report another one of several errors.
            if failed(ours) and failed(theirs) and (self.peer == VALKEY or call.oddities > 1):
                ours["reply"] = theirs["reply"]
            for aspect in ours:
                if ours[aspect] != theirs[aspect]:
                    self.report(call.name, f"{call}: {aspect}: {difference(ours[aspect], theirs[aspect])}", writes, call.keys)
                    break
            if ours.get("data") != theirs.get("data") or (failed(ours) != failed(theirs) and "data" in ours):
                return

    def compare_copies(self, copies, their_replica):
        """Compares the keys that the episodes have written on the peer with those on the nodes in `copies`.

        The peer does not propagate everything, so a key may also be as it is on the peer's own replica."""
        clients = {what: Bare(node.port) for what, node in copies.items()}
        follower = Bare(their_replica.port)
        for database, writes in self.writes.items():
            keys = sorted({key for call in writes for key in call.keys})
            for client in (self.theirs.reader, follower, *clients.values()):
                client.call("SELECT", database)
            theirs = data(self.theirs.reader, keys)
            for what, client in clients.items():
                ours = data(client, keys)
                for key in keys:
                    if ours.get(key) != theirs.get(key) and ours.get(key) != data(follower, [key]).get(key):
                        self.report(what, f"{what}: {key}: {difference(ours.get(key), theirs.get(key))}", writes, [key])
        for client in (follower, *clients.values()):
            client.close()

    def report(self, subject, description, writes, keys):
        if not any(self.peer in peers and re.search(pattern, description) for peers, pattern in DIFFERENCES):
            history = "; ".join(str(call) for call in writes if set(call.keys) & set(keys))
            self.problems[subject].append(f"{description[:600]}\n    writes since the fixture: {history}")

    def summary(self):
        return "\n".join(problem for problems in self.problems.values() for problem in sorted(problems, key=len)[:5])

    def close(self):
        self.ours.close()
        self.theirs.close()


def wait_for_replicas(primary, *replicas):
    offset = primary.info("replication")["master_repl_offset"]

    def in_sync():
        states = [replica.info("replication") for replica in replicas]
        return all(state["master_link_status"] == "up" and state["slave_repl_offset"] >= offset for state in states)

    poll(in_sync, 60, "the replicas have the whole stream")


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("peer", [REDIS, VALKEY])
def test_replies_events_data_replication_and_the_aof_agree(space, peer, seed):
    theirs = space.node("theirs", CONF + EVENTS + AOF, argv0=newer_server(peer))
    our_conf, following = CONF + f"redis-version {VERSIONS[peer]}\n", f"replicaof 127.0.0.1 {theirs.port}\n"
    ours = space.node("ours", our_conf + EVENTS, kind=HOLDFAST)
    replica = space.node("replica", our_conf + following, kind=HOLDFAST)
    their_replica = space.node("their-replica", CONF + following, argv0=newer_server(peer))
    wait_for_replicas(theirs, replica, their_replica)
    comparison = Comparison(peer, ours, theirs)
    comparison.run(seed)

    wait_for_replicas(theirs, replica, their_replica)
    shutil.copytree(theirs.folder / "appendonlydir", space.subfolder("loader") / "appendonlydir")
    loader = space.node("loader", our_conf + AOF, kind=HOLDFAST)
    comparison.compare_copies({"replica": replica, "AOF": loader}, their_replica)
    comparison.close()

    assert not comparison.problems, comparison.summary()
    assert replica.info("replication")["repl_unapplied_commands"] == 0
    assert loader.info("stats")["unexpected_error_replies"] == 0
    assert theirs.info("stats")["sync_full"] == 2  # Another full sync would have hidden the differences.
    assert not comparison.untested


@pytest.mark.parametrize("peer", [REDIS, VALKEY])
def test_the_same_commands_are_refused_on_replicas_and_at_maxmemory(space, peer):
    ours, theirs = Bare(space.node("ours", kind=HOLDFAST).port), Bare(space.node("theirs", argv0=newer_server(peer)).port)
    theirs.call("HELLO", 3)
    commands = data_commands(theirs)
    refused = [{name: flags & {"write", "denyoom"} for name, flags in command_flags(client, commands).items()} for client in (ours, theirs)]
    assert refused[0] == refused[1]
    ours.close()
    theirs.close()
