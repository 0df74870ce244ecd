"""A sentinel of ours and Debian's redis-sentinel watch the same group and are asked the same: replies type by type, keys
and their order, texts of errors, over RESP2 and RESP3. Then a failover of each, event by event.

With --kind redis both are Redis's: that proves the tests. What differs on purpose is in docs/differences.md.
"""

import contextlib
import re

import pytest

from differential import Bare
from harness import REDIS, Workspace, poll
from watching import NAME, Events

NODE = 'save ""\nrepl-diskless-sync-delay 0\n'
# Times and counts of the moment, by field.
OWN_FIELDS = (b"newest-data", b"data-wait")  # how ours begin, behind those of Redis
VOLATILE = {
    "last-ping-sent", "last-ok-ping-reply", "last-ping-reply", "info-refresh", "role-reported-time", "last-hello-message",
    "slave-repl-offset", "link-pending-commands", "s-down-time", "o-down-time", "retry-num", "run-time", "run-delay",
}  # fmt: skip

VIEWS = [
    "PING", "PING hi", "SENTINEL MASTERS", f"SENTINEL MASTER {NAME}", f"SENTINEL REPLICAS {NAME}", f"SENTINEL SLAVES {NAME}",
    f"SENTINEL SENTINELS {NAME}", "SENTINEL MYID", f"SENTINEL GET-MASTER-ADDR-BY-NAME {NAME}",
    "SENTINEL get-master-addr-by-name none", "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 $PORT 0 *",
    "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.9 1 0 *", "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.9 99999 0 *",
    "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.9 -1 -5 *", f"SENTINEL CKQUORUM {NAME}", "SENTINEL PENDING-SCRIPTS",
    "SENTINEL INFO-CACHE none", "SENTINEL DEBUG", "SENTINEL SIMULATE-FAILURE help", "SENTINEL CONFIG GET *",
    "SENTINEL CONFIG GET announce-*", "SENTINEL CONFIG GET *-hostnames", "SENTINEL CONFIG GET RESOLVE-HOSTNAMES",
    "SENTINEL CONFIG GET nothing", "ROLE", "INFO sentinel", "INFO nothing", "INFO sentinel nothing", "CLIENT GETNAME",
    "ACL WHOAMI", "ACL USERS", "ACL LIST", "ACL GETUSER default", "ACL GETUSER none", "COMMAND INFO none", "ACL CAT", "ACL LOG",
    "ACL DRYRUN default sentinel masters",
]  # fmt: skip

ERRORS = [
    "SENTINEL", "SENTINEL foo", "SENTINEL MASTERS x", "SENTINEL MASTER", "SENTINEL MASTER none", "SENTINEL REPLICAS",
    "SENTINEL SLAVES none", "SENTINEL SENTINELS none", "SENTINEL SENTINELS", "SENTINEL MYID x", "SENTINEL get-master-addr-by-name",
    "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 6379 x *", "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *",
    "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.9 1 0", "SENTINEL CKQUORUM none", "SENTINEL CKQUORUM", "SENTINEL RESET",
    "SENTINEL FAILOVER none", "SENTINEL FAILOVER", "SENTINEL MONITOR", "SENTINEL MONITOR x y z", "SENTINEL MONITOR x 127.0.0.1 1 x",
    "SENTINEL MONITOR x 127.0.0.1 1 0", "SENTINEL MONITOR x 127.0.0.1 1 -1", "SENTINEL MONITOR x 127.0.0.1 y 1",
    "SENTINEL MONITOR x 127.0.0.1 65536 1", "SENTINEL MONITOR x 127.0.0.1 -3 1", "SENTINEL MONITOR x foo.bar 5 1",
    "SENTINEL MONITOR x foo.bar 500000 0", 'SENTINEL MONITOR x  5 1', f"SENTINEL MONITOR {NAME} 127.0.0.1 5 1",
    f"SENTINEL MONITOR {NAME} 127.0.0.1 500000 1", f"SENTINEL MONITOR {NAME} foo 5 1", "SENTINEL REMOVE none", "SENTINEL REMOVE",
    "SENTINEL FLUSHCONFIG x", "SENTINEL SET", f"SENTINEL SET {NAME}", f"SENTINEL SET {NAME} quorum", "SENTINEL SET none quorum 2",
    f"SENTINEL SET {NAME} quorum 0", f"SENTINEL SET {NAME} quorum x", f"SENTINEL SET {NAME} QUORUM x", f"SENTINEL SET {NAME} bad 1",
    f"SENTINEL SET {NAME} quorum 2 bad", f"SENTINEL SET {NAME} quorum 2 quorum", f"SENTINEL SET {NAME} down-after-milliseconds 0",
    f"SENTINEL SET {NAME} down-after-milliseconds -1", f"SENTINEL SET {NAME} down-after-milliseconds x",
    f"SENTINEL SET {NAME} failover-timeout 0", f"SENTINEL SET {NAME} parallel-syncs 0",
    f"SENTINEL SET {NAME} notification-script /bin/true", f"SENTINEL SET {NAME} client-reconfig-script ",
    f"SENTINEL SET {NAME} rename-command", f"SENTINEL SET {NAME} rename-command foo", f"SENTINEL SET {NAME} rename-command  foo",
    f"SENTINEL SET {NAME} Rename-Command foo ", f"SENTINEL SET {NAME} master-reboot-down-after-period -1",
    f"SENTINEL SET {NAME} master-reboot-down-after-period x", "SENTINEL CONFIG", "SENTINEL CONFIG GET", "SENTINEL CONFIG SET",
    "SENTINEL CONFIG SET resolve-hostnames", "SENTINEL CONFIG SET resolve-hostnames maybe",
    "SENTINEL CONFIG SET announce-hostnames maybe", "SENTINEL CONFIG SET announce-port x", "SENTINEL CONFIG SET announce-port 99999",
    "SENTINEL CONFIG SET announce-port -1", "SENTINEL CONFIG SET loglevel debug", "SENTINEL CONFIG SET nothing x",
    "SENTINEL CONFIG SET announce-port 0 resolve-hostnames", "SENTINEL CONFIG FOO x", "SENTINEL INFO-CACHE",
    "SENTINEL PENDING-SCRIPTS x", "SENTINEL SIMULATE-FAILURE", "SENTINEL SIMULATE-FAILURE foo", "SENTINEL DEBUG x",
    "SENTINEL DEBUG info-period", "SENTINEL DEBUG info-period x", "SENTINEL DEBUG info-period 0", "SENTINEL DEBUG info-period -1",
    "SENTINEL DEBUG info-period 10000 ping-period", "SENTINEL DEBUG bad 5", "SENTINEL HELP x", "ROLE x", "PUBLISH foo bar",
    "PUBLISH __sentinel__:hello", "GET x", "SET a b", "CONFIG GET *", "MULTI", "EVAL return 0", "SUBSCRIBE", "MONITOR",
    "CLIENT FOO", "CLIENT SETNAME a\tb", "CLIENT LIST TYPE foo", "CLIENT KILL TYPE foo", "COMMAND FOO", "COMMAND GETKEYS get a",
    "AUTH", "AUTH x", "AUTH a b", "AUTH a b c", "SHUTDOWN bad", "SHUTDOWN NOSAVE SAVE", "SHUTDOWN ABORT", "SSUBSCRIBE x",
    "PUBSUB CHANNELS", "WAIT 0 0", "LATENCY RESET", "SLOWLOG GET", "DEBUG SLEEP 0", "MEMORY USAGE x", "TIME", "HELLO 9", "HELLO x",
    "ACL", "ACL FOO", "ACL CAT nope", "ACL GENPASS 0", "ACL LOG x", "ACL SAVE", "ACL LOAD", "ACL DELUSER default", "ACL SETUSER a +get",
    "ACL SETUSER a +sentinel|foo", "ACL SETUSER a (+ping", "ACL DRYRUN none ping", "ACL DRYRUN default get x",
]  # fmt: skip

CHANGES = [
    "SENTINEL RESET none*", "SENTINEL FLUSHCONFIG", f"SENTINEL SET {NAME} quorum 2 parallel-syncs 2",
    f"SENTINEL SET {NAME} down-after-milliseconds 5001 failover-timeout 170000 master-reboot-down-after-period 7",
    f"SENTINEL SET {NAME} rename-command foo bar", f"SENTINEL SET {NAME} rename-command foo foo",
    "SENTINEL CONFIG SET resolve-hostnames yes", "SENTINEL CONFIG SET RESOLVE-HOSTNAMES NO", "SENTINEL CONFIG SET announce-port 7",
    "SENTINEL CONFIG GET announce-port", "SENTINEL CONFIG SET announce-port 0", "SENTINEL CONFIG SET announce-ip 127.0.0.1",
    "SENTINEL CONFIG SET announce-ip ", "SENTINEL CONFIG SET sentinel-user u", "SENTINEL CONFIG GET sentinel-*",
    "SENTINEL CONFIG SET sentinel-user ", "SENTINEL DEBUG info-period 9000", "SENTINEL DEBUG", "SENTINEL DEBUG INFO-PERIOD 10000",
    "SENTINEL MONITOR other 127.0.0.1 1 3", "SENTINEL MASTER other", "SENTINEL SENTINELS other", "SENTINEL REPLICAS other",
    "SENTINEL CKQUORUM other", "SENTINEL FAILOVER other", "SENTINEL INFO-CACHE other", "SENTINEL REMOVE other",
    "SENTINEL MONITOR other ::1 1 1", "SENTINEL GET-MASTER-ADDR-BY-NAME other", "SENTINEL REMOVE other",
    "PUBLISH __sentinel__:hello bad", "CLIENT SETNAME foo", "CLIENT GETNAME", "CLIENT REPLY ON", "UNSUBSCRIBE", "PUNSUBSCRIBE",
    "PUNSUBSCRIBE a", f"SENTINEL MASTER {NAME}",
]  # fmt: skip


def knows(sentinel, replicas, others):
    """It has found them all, and everything is well."""
    with sentinel.client() as client:
        state, below = client.sentinel_master(NAME), client.sentinel_slaves(NAME)
        if (len(below), state["num-other-sentinels"]) != (replicas, others):
            return False
        if any(x["is_disconnected"] or x["is_sdown"] for x in [state, *below, *client.sentinel_sentinels(NAME)]):
            return False
        return all(r["master-link-status"] == "ok" for r in below)


class Pair:
    """One group of redis-server nodes and two sentinels that watch it: Redis's and the one under test."""

    def __init__(self, space):
        self.primary = space.node("primary", NODE, kind=REDIS)
        follow = f"replicaof 127.0.0.1 {self.primary.port}\n"
        self.replicas = [space.node(f"replica{i}", NODE + follow, kind=REDIS) for i in (1, 2)]
        conf = f"sentinel monitor {NAME} 127.0.0.1 {self.primary.port} 2\nsentinel down-after-milliseconds {NAME} 5000\n"
        self.sentinels = [space.sentinel("theirs", conf, kind=REDIS), space.sentinel("ours", conf)]
        poll(lambda: all(knows(s, replicas=2, others=1) for s in self.sentinels), 40, "both know the whole group")

    def ask(self, line, protocol):
        """What both answer, made comparable."""
        answers = []
        words = [self.primary.port if w == "$PORT" else w for w in line.split(" ")]
        for one, other in (self.sentinels, self.sentinels[::-1]):
            connection = Bare(one.port)
            if protocol == 3:
                assert connection.call("HELLO", 3)[0] == "%"
            answers.append(comparable(connection.call(*words), {one.port: "SELF", other.port: "PEER"}))
            connection.close()
        return answers


@pytest.fixture(scope="module")
def pair(kind):
    with Workspace(kind) as space:
        yield Pair(space)


def comparable(reply, ports):
    """Ids and ports of the two named by whose they are, fields of the moment blanked, instances in the order of their ports."""
    if len(reply) == 1:
        return reply
    kind, value = reply
    if kind == "%":
        return (kind, [(k, blanked(k, v, ports)) for k, v in value if not k[1].startswith(OWN_FIELDS)])
    if kind in "*~>":
        named = len(value) % 2 == 0 and len(value) > 10 and value[0] == ("$", b"name")
        if named:  # a map in RESP2
            pairs = list(zip(value[::2], value[1::2]))
            return (kind, [x for k, v in pairs if not k[1].startswith(OWN_FIELDS) for x in (k, blanked(k, v, ports))])
        if value and all(is_instance(item) for item in value):
            value = sorted(value, key=repr)
        return (kind, [comparable(item, ports) for item in value])
    text = re.sub(r"\b[0-9a-f]{40}\b", "ID", value.decode())
    for port, name in ports.items():
        text = re.sub(rf"\b{port}\b", name, text)
    return (kind, text)


def is_instance(item):
    return item[0] in "*%" and len(item) > 1 and len(item[1]) > 5


def blanked(field, value, ports):
    if value[0] in "$:" and len(value) > 1 and field[1].decode() in VOLATILE and value[1].isdigit():
        return (value[0], "N")
    return comparable(value, ports)


@pytest.mark.parametrize("protocol", [2, 3])
def test_the_same_state_is_shown_alike(pair, protocol):
    """In the same state they show the same. They come to that state in their own time."""
    answers = {}

    def alike():
        answers.update({line: pair.ask(line, protocol) for line in VIEWS if line not in answers or not equal(answers[line])})
        return all(equal(a) for a in answers.values())

    def equal(both):
        return both[0] == both[1]

    try:
        poll(alike, 15, "both show the same", 0.3)
    except AssertionError:
        assert {k: v[1] for k, v in answers.items() if not equal(v)} == {k: v[0] for k, v in answers.items() if not equal(v)}
    assert len(answers[f"SENTINEL REPLICAS {NAME}"][0][1]) == 2 and len(answers[f"SENTINEL SENTINELS {NAME}"][0][1]) == 1


@pytest.mark.parametrize("protocol", [2, 3])
def test_errors_are_the_same(pair, protocol):
    answers = {line: pair.ask(line, protocol) for line in ERRORS}
    assert {line: b for line, (a, b) in answers.items() if a != b} == {line: a for line, (a, b) in answers.items() if a != b}
    kinds = {line: a[0] for line, (a, b) in answers.items()}
    assert [line for line, kind in kinds.items() if kind != "-"] == []


@pytest.mark.parametrize("protocol", [2, 3])
def test_changes_are_answered_alike(pair, protocol):
    def ask(line):
        """Repeats a question about a primary until both agree, because its flags change with each attempt to connect."""
        both = pair.ask(line, protocol)

        def agree():
            both[:] = pair.ask(line, protocol)
            return both[0] == both[1]

        if line.startswith("SENTINEL MASTER ") and both[0] != both[1]:
            with contextlib.suppress(AssertionError):  # The comparison below shows the difference.
                poll(agree, 15, "both show the same")
        return both

    answers = {f"{i} {line}": ask(line) for i, line in enumerate(CHANGES)}
    assert {k: b for k, (a, b) in answers.items() if a != b} == {k: a for k, (a, b) in answers.items() if a != b}


def test_info_has_the_same_fields_in_the_same_order(pair):
    for sections in ([], ["all"], ["everything"], ["default"], ["server"], ["clients"], ["memory"], ["sentinel", "CPU"]):
        names = []
        for sentinel in pair.sentinels:
            connection = Bare(sentinel.port)
            lines = connection.call("INFO", *sections)[1].decode().split("\r\n")
            names.append([x for x in (line.split(":")[0] for line in lines) if x != "holdfast_version"])
            connection.close()
        assert names[0] == names[1], sections


def test_what_command_says_of_the_subcommands(pair):
    """Flags, arity, categories and documentation, but for what is told in words."""
    found = []
    for sentinel in pair.sentinels:
        connection = Bare(sentinel.port)
        connection.call("HELLO", 3)
        docs = dict(connection.call("COMMAND", "DOCS", "sentinel")[1])[("$", b"sentinel")]
        told = {}
        for name, fields in dict(docs[1])[("$", b"subcommands")][1]:
            told[name] = {k: v for k, v in fields[1] if k[1] not in (b"summary", b"complexity", b"history", b"doc_flags", b"deprecated_since", b"replaced_by")}
        info = {sub[1][0]: sub[1][1:] for sub in connection.call("COMMAND", "INFO", "sentinel")[1][0][1][9][1]}
        plain = connection.call("COMMAND", "INFO", "ping", "role", "info", "publish", "shutdown", "hello", "auth", "subscribe")
        found.append((told, info, plain))
        connection.close()
    (docs, info, plain), (our_docs, our_info, our_plain) = found
    for name in (b"failover", b"debug", b"simulate-failure"):  # ours takes other arguments, or tells more of them
        for told in (docs, our_docs):
            del told[("$", b"sentinel|" + name)][("$", b"arguments")]
    assert {k: our_docs.get(k) for k in docs} == docs
    failover = ("$", b"sentinel|failover")  # ours takes more words: TO, COORDINATED
    assert info[failover][0] == (":", b"3")
    our_info[failover][0] = {(":", b"-3"): (":", b"3")}.get(our_info[failover][0])
    assert {k: our_info.get(k) for k in info} == info
    assert our_plain == plain


def test_help_names_every_subcommand_of_theirs(pair):
    theirs, ours = pair.ask("SENTINEL HELP", 2)
    named = [{line[1].split()[0] for line in lines[1] if not line[1].startswith(" ")} for lines in (theirs, ours)]
    assert len(named[0]) > 15 and named[0] - named[1] == set()


def test_valkeys_names_answer_like_redis_own(pair):
    """On ours alone: Redis 7.0 does not know them."""
    sentinel = pair.sentinels[1]
    with sentinel.client() as client:
        if "holdfast_version" not in client.info():
            pytest.skip("Redis does not have this")
    for protocol in (2, 3):
        connection = Bare(sentinel.port)
        if protocol == 3:
            connection.call("HELLO", 3)
        for ours, theirs in {"PRIMARIES": "MASTERS", f"PRIMARY {NAME}": f"MASTER {NAME}", "PRIMARY none": "MASTER none",
                             f"GET-PRIMARY-ADDR-BY-NAME {NAME}": f"GET-MASTER-ADDR-BY-NAME {NAME}",
                             "IS-PRIMARY-DOWN-BY-ADDR 127.0.0.9 1 0 *": "IS-MASTER-DOWN-BY-ADDR 127.0.0.9 1 0 *"}.items():
            asked, meant = (comparable(connection.call("SENTINEL", *line.split()), {}) for line in (ours, theirs))
            assert asked == meant, ours
        connection.close()


class Watched:
    """A group with three sentinels of one make, and everything that they publish."""

    def __init__(self, space, kind, tag):
        self.primary = space.node(f"{tag}-primary", NODE, kind=REDIS)
        follow = f"replicaof 127.0.0.1 {self.primary.port}\n"
        self.replicas = [space.node(f"{tag}-replica{i}", NODE + follow, kind=REDIS) for i in (1, 2)]
        conf = (f"sentinel monitor {NAME} 127.0.0.1 {self.primary.port} 2\nsentinel down-after-milliseconds {NAME} 2000\n"
                f"sentinel failover-timeout {NAME} 8000\n")  # real ones try again after twice that, if they split
        self.sentinels = [space.sentinel(f"{tag}-sentinel{i}", conf, kind=kind) for i in (1, 2, 3)]
        self.events = [Events(s) for s in self.sentinels]
        self.names = {self.primary.port: "OLD", **{s.port: "SENTINEL" for s in self.sentinels}}

    def settled(self):
        return all(knows(s, replicas=2, others=2) for s in self.sentinels)

    def operate(self):
        for line in (f"SET {NAME} quorum 2 auth-pass secret parallel-syncs 1", f"SET {NAME} auth-pass ", f"SET {NAME} QUORUM 2",
                     f"SET {NAME} rename-command foo bar", f"SET {NAME} rename-command foo foo", "MONITOR other 127.0.0.1 1 5",
                     "REMOVE other", "RESET none"):
            self.sentinels[0].cli("SENTINEL", *line.split(" "))

    def ended(self):
        return any(e.all("+failover-end") for e in self.events)

    def shapes(self):
        """{(channel, payload with names for ports and ids)} of all its sentinels."""
        switched = next(e.all("+switch-master")[0] for e in self.events if e.all("+switch-master"))
        new = int(switched.split()[-1])
        names = {**{r.port: "REPLICA" for r in self.replicas}, **self.names, new: "NEW"}
        found = set()
        for events in self.events:
            for _, channel, payload in events.seen:
                text = re.sub(r"\b[0-9a-f]{40}\b", "ID", payload)
                for port, name in names.items():
                    text = re.sub(rf"\b{port}\b", name, text)
                text = re.sub(r"#quorum [23]/2$", "#quorum N/2", text)
                text = re.sub(r"^(ID )?\d+$", r"\1EPOCH", text)
                if channel in ("+failover-end",) or channel.startswith("+slave-reconf-"):
                    text = re.sub(r"\b(OLD|NEW)$", "PRIMARY", text)  # ours has switched before
                found.add((channel, text))
        return found

    def led(self):
        """The leader's own steps, in order."""
        events = next(e for e in self.events if e.all("+failover-end"))
        channels = [channel for _, channel, _ in events.seen if channel != "-role-change"]
        return channels[channels.index("+elected-leader"): channels.index("+failover-state-reconf-slaves") + 1]


def test_a_failovers_events_have_the_same_channels_and_payloads(kind):
    with Workspace(kind) as space:
        theirs, ours = groups = [Watched(space, REDIS, "theirs"), Watched(space, kind, "ours")]
        poll(lambda: all(g.settled() for g in groups), 40, "both groups know themselves")
        for group in groups:
            group.operate()
            group.sentinels[0].cli("SENTINEL", "RESET", NAME)
        poll(lambda: all(g.settled() for g in groups), 40, "the sentinels that were reset know all again")
        for group in groups:
            group.primary.kill()
        poll(lambda: all(g.ended() for g in groups), 40, "both have failed over")
        poll(lambda: all(all(e.all("+switch-master") for e in g.events) for g in groups), 20, "all sentinels have switched")
        poll(lambda: all(any("@" in p for e in g.events for p in e.all("+sdown")) for g in groups), 20,
             "the old primary is found to be a replica that is down")
        expected, found = theirs.shapes(), ours.shapes()
        # On its own time or by its own way: the leader knows of the promotion from the node's answer to its order, drops
        # what it thought of the old primary at once, and may campaign twice.
        free = {"-role-change", "-sdown", "-odown", "-failover-abort-not-elected", "+slave-reconf-inprog", "+reboot"}
        assert {x for x in expected - found if x[0] not in free} == set()
        assert {x for x in found - expected if x[0] not in free} == set()
        assert theirs.led() == ours.led()
        for group in groups:
            for events in group.events:
                events.stop()
