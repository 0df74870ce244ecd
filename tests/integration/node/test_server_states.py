"""Each request meets each state of a server: none of them may change its role, its options, its data or its files unasked.

Beside redis-server, where that has the state. A state takes some seconds for all requests together; orders that end a server or
change its role are given one at a time. HOLDFAST_STATES=all goes through all of that, HOLDFAST_STATES_SEED chooses otherwise.
"""

import contextlib
import itertools
import json
import os
import random
import select
import signal
import urllib.error
import urllib.request

import pytest
import redis

from differential import Bare
from differential_types import TypeGenerator
from harness import HOLDFAST, REDIS, SLOW, poll
from replicas import digest
from server_states import OURS_ONLY, STATES, TYPED, Bed, wait_over

SEED = int(os.environ.get("HOLDFAST_STATES_SEED", "1"))
ALL = os.environ.get("HOLDFAST_STATES") == "all"
PATIENCE = 0.2 * SLOW  # for an answer, before the next request comes

# What the generators of data commands do not make. "PRIMARY" is a port where nobody listens.
# Commands that Redis 7.0 lacks must not change keys that the others use.
OTHERS = """
ACL CAT|ACL DELUSER nobody|ACL DRYRUN default GET text|ACL GENPASS|ACL GETUSER default|ACL LIST|ACL LOG|ACL SETUSER somebody on|
ACL DELUSER somebody|ACL USERS|ACL WHOAMI|ASKING|AUTH wrong|BGREWRITEAOF|BGSAVE SCHEDULE|CLIENT GETNAME|CLIENT ID|CLIENT INFO|
CLIENT KILL ID 99999|CLIENT LIST|CLIENT NO-EVICT ON|CLIENT REPLY ON|CLIENT SETNAME me|CLIENT TRACKING ON|CLIENT UNBLOCK 99999|
CLUSTER INFO|COMMAND|COMMAND COUNT|COMMAND DOCS GET|COMMAND LIST|CONFIG GET *|CONFIG GET maxmemory|CONFIG RESETSTAT|CONFIG REWRITE|
DBSIZE|DEBUG SLEEP 0|DEBUG DIGEST|ECHO x|EVAL return(1) 0|EVALSHA abc 0|EVALSHA_RO abc 0|EVAL_RO return(1) 0|FAILOVER ABORT|
FCALL f 0|FCALL_RO f 0|FUNCTION LIST|FUNCTION FLUSH|HELLO|HELLO 3|INFO|INFO everything|LASTSAVE|LATENCY LATEST|LATENCY RESET|LOLWUT|
MEMORY STATS|MEMORY PURGE|MIGRATE 127.0.0.1 PRIMARY text 0 50|MODULE LIST|MONITOR|OBJECT ENCODING text|PFSELFTEST|PING|PSUBSCRIBE p*|
PSYNC ? -1|PUBLISH c x|PUBSUB CHANNELS|PUNSUBSCRIBE|QUIT|READONLY|READWRITE|REPLCONF capa eof|RESET|ROLE|SAVE|SCRIPT EXISTS abc|
SCRIPT FLUSH|SCRIPT KILL|SELECT 1|SELECT 99|SLOWLOG GET|SLOWLOG RESET|SPUBLISH c x|SSUBSCRIBE c|SUBSCRIBE c|SUNSUBSCRIBE|SWAPDB 1 2|
SYNC|TIME|UNSUBSCRIBE|UNWATCH|WAIT 0 10|WAITAOF 0 0 10|WATCH text|MULTI|EXEC|DISCARD|DELEX text IFEQ other|NOSUCH|
JSON.SET document $ [1]|JSON.ARRAPPEND document $ 2|JSON.GET document|BF.ADD filter a|BF.EXISTS filter a|
SITE HELLO x|SITE WAIT 10|SITE JOIN x|SITE FORGET x
"""
# Given by the second test, one at a time. FAILOVER is a state of its own.
ORDERS = [
    "SIGTERM", "SIGINT", "SIGHUP", "SHUTDOWN", "SHUTDOWN NOW FORCE", "REPLICAOF NO ONE", "SLAVEOF 127.0.0.1 PRIMARY",
]  # fmt: skip
FOLLOW = "REPLICAOF", "SLAVEOF"
# Debian's redis-server has no activedefrag and cannot change io-threads; the others depend on how fast the save before them was.
UNLIKE = {"CONFIG SET activedefrag yes", "CONFIG SET io-threads 1", "CONFIG SET io-threads 3",
          "SAVE", "BGSAVE SCHEDULE", "BGREWRITEAOF", "SYNC", "PSYNC ? -1"}
APART = {"SHUTDOWN", "REPLICAOF", "SLAVEOF", "FAILOVER"}
# The test's own ways to the server, and what states set.
KEPT = {"port", "bind", "http-port", "http-bind", "http-tls", "key-load-delay", "rdb-key-save-delay", "maxmemory", "user", "logfile", "dir"}


def sample(things, count):
    return list(things) if ALL else random.Random(SEED).sample(sorted(things), count)


def data_commands():
    """A call of each command that the generators make."""
    generator, found = TypeGenerator(SEED), {}
    for _ in range(20_000):
        words = generator.command()
        found.setdefault(str(words[0]).upper(), words)
    return [words for name, words in sorted(found.items()) if name not in APART | {"DEBUG", "CLIENT", "CONFIG"}]


def requests(server):
    options = server.client().config_get("*")
    settings = [("CONFIG", "SET", name, value) for name, value in sorted(options.items()) if name not in KEPT]
    nobody = str(server.port + 1)
    others = [[nobody if w == "PRIMARY" else w for w in line.split()] for line in OTHERS.replace("\n", "").split("|")]
    made = data_commands() + others + settings
    random.Random(SEED).shuffle(made)
    return sorted(made, key=lambda words: words == ["SCRIPT", "KILL"])  # it ends the state


class Asked:
    """One connection with one request: what a user of redis-cli would see."""

    def __init__(self, port, words, *then):
        self.link = Bare(port, 5 * SLOW)
        self.link.send_all([words, *then])
        self.answer = None
        self.unknown = False  # the server has no such command or option

    def wait(self, seconds):
        """The kind of answer: the code of an error, or "" for anything else; None for none yet."""
        if self.answer is None:
            if not select.select([self.link], [], [], seconds)[0]:
                return None
            try:
                kind, *text = self.link.read()
                self.answer = text[0].split()[0].decode() if kind == "-" else ""
                self.unknown = kind == "-" and b"nknown" in text[0]
            except (EOFError, OSError):
                self.answer = "closed"
        return self.answer


def ask(port, made, in_order=False):
    """Each request on a connection of its own. The more go without an answer, the sooner comes the next.

    in_order: the server has read each before the next is sent, which the answer to a later PING shows."""
    asked, patience = [], PATIENCE
    for words in made:
        asked.append(Asked(port, words))
        if asked[-1].wait(patience) is None:
            patience = max(patience / 2, 0.01)
            if in_order:
                later = Asked(port, ["PING"])
                assert later.wait(20 * SLOW) is not None
                later.link.close()
    return asked


def roles_told(bed):
    """What the server says that it is, by every way that answers now."""
    told = set()
    with bed.node.client(1) as client:
        for way in (lambda: client.role()[0], lambda: client.info("replication")["role"]):
            try:
                told.add(way())
            except redis.RedisError:
                pass  # busy or paused
    if bed.node.http_port:
        for path in "/health", "/primary", "/replica", "/read-only", "/livez", "/readyz", "/startupz", "/metrics", "/":
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{bed.node.http_port}{path}", timeout=5 * SLOW) as page:
                    body = page.read()
            except urllib.error.HTTPError as error:
                body = error.read()
            if body.startswith(b"{"):
                told.add({"primary": "master", "replica": "slave"}[json.loads(body)["role"]])
    return told


def options_of(server):
    with server.client() as client:
        return {name: value for name, value in client.config_get("*").items() if name not in KEPT}


def check_peace(bed, options):
    """The state is over: nothing has changed that nobody asked to change, nor does a restart change it."""
    node = bed.node
    assert roles_told(bed) == {bed.role}
    now = options_of(node)
    assert {name: (options.get(name), now[name]) for name in now if options.get(name) != now[name]} == {}
    if bed.replica:
        bed.wait_linked()
        poll(lambda: digest(bed.primary) == digest(bed.replica), 20, "both have the same data")
    with node.client(60) as client:
        poll(lambda: not client.info("persistence")["rdb_bgsave_in_progress"], 30, "no save runs")
        client.save()
        client.config_rewrite()
    before = digest(node)
    node.kill()
    again = bed.start_again()
    assert digest(again) == before
    assert again.client().role()[0] == bed.role
    assert options_of(again) == now


def live_through(space, kind, state, made=None):
    """The requests, and how each was answered."""
    bed = Bed(space, kind)
    with STATES[state](bed):
        options = None
        if state not in ("runs_a_script", "pauses_all"):
            options = options_of(bed.node)
        made = made or requests(bed.node if options else bed.replica)
        asked = ask(bed.node.port, made, in_order=state != "pauses_all")
        assert roles_told(bed) <= {bed.role}
    for one in asked:
        one.wait(5 * SLOW)
        one.link.close()
    check_peace(bed, options or options_of(bed.node))
    for server in space.processes:
        server.kill()
    return made, asked


@pytest.mark.parametrize("state", sample(STATES, 4))
def test_requests_leave_a_server_as_it_is(space, state):
    made, ours = live_through(space, HOLDFAST, state)
    if state not in OURS_ONLY:
        theirs = live_through(space, REDIS, state, made)[1]
        unlike = [
            f"{words}: {own.answer!r}, Redis {other.answer!r}"
            for words, own, other in zip((" ".join(map(str, words))[:80] for words in made), ours, theirs)
            if own.answer != other.answer and not other.unknown and words not in UNLIKE
        ]
        assert not unlike, "\n".join(unlike)


def give(bed, order):
    """Returns the request for an order, or None for a signal."""
    if order.startswith("SIG"):
        bed.node.signal(getattr(signal, order))
        return None
    # Sentinels pipeline CONFIG REWRITE too. A separate request would be too late for a node whose shutdown waited for its replicas.
    then = [["CONFIG", "REWRITE"]] if order.startswith(FOLLOW) else []
    asked = Asked(bed.node.port, order.replace("PRIMARY", str(bed.node.port + 1)).split(), *then)
    asked.wait(PATIENCE)
    return asked


@pytest.mark.ours
@pytest.mark.parametrize("state, order", sample(itertools.product(STATES, ORDERS), 4))
def test_an_order_is_carried_out_or_refused(space, state, order):
    bed = Bed(space, HOLDFAST, "appendonly yes\n")
    ends = order in ("SIGTERM", "SIGINT")
    with contextlib.suppress(redis.RedisError, OSError), STATES[state](bed):
        bed.ordered = True
        asked = give(bed, order)
        if ends and state == "disk_is_full":
            bed.node.wait_log("Error trying to save the DB, can't exit")
            ends = False
    answer = asked and asked.wait(5 * SLOW)
    if order.startswith(FOLLOW) and answer == "":
        bed.role = "master" if "NO ONE" in order else "slave"
        assert asked.link.read() == ("+", b"OK")
    ends |= order.startswith("SHUTDOWN") and answer == "closed"
    if ends or state == "waits_to_shut_down":
        assert bed.node.wait_exit() == 0
    else:
        assert bed.node.running() and roles_told(bed) == {bed.role}
        # A full sync leaves a log without its base for a moment, as in Redis.
        wait_over(bed.node, "aof_rewrite_in_progress", "aof_rewrite_scheduled")
        bed.node.kill()
    again = bed.start_again()
    assert again.client().role()[0] == bed.role
    if state != "first_sync":
        poll(lambda: again.client().dbsize() >= len(TYPED), 20, "its data is there")
    for server in space.processes:
        server.kill()
