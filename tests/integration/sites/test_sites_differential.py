"""Sends random calls of every write command to sites.

A call must be refused or behave as on a node without sites, and all nodes of all sites must end with the same data. Each episode has
two databases of its own. HOLDFAST_DIFFERENTIAL_SEED sets the first seed, and HOLDFAST_LONG adds more seeds.
"""

import contextlib
import math
import os
import random

import pytest

from deployments import decoded
from differential import Bare
from grammar import ALL_KEYS, FIXTURE, Call, Grammar, data_commands
from harness import Server, Workspace, patience
from observations import comparable_reply, items, pipelined, times
from sites import AOF, CACHE, NODE, Sites, call, pipeline

pytestmark = pytest.mark.ours

FIRST_SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + (8 if os.environ.get("HOLDFAST_LONG") else 1))
EPISODES, CALLS = 200, 20
CONF = f"databases {2 * EPISODES}\nredis-version 8.8.0\n"
REFUSAL = "is not supported with active-active replication, because "
KEYS = [*ALL_KEYS, "new", "doc", "doc2"]
DOCUMENT = '{"n":1,"x":0.1,"s":"\\u00e9","b":true,"a":[1,2.0,{"n":1e30}]}'
MERGED_FIXTURE = [words for words in FIXTURE if not words[0].startswith(("X", "PF", "HEXPIRE"))] + [
    ["JSON.MSET", "doc", "$", DOCUMENT, "doc2", "$", DOCUMENT], ["EXPIREAT", "doc2", 2**32], ["EXPIREAT", "expiring", 2**32],
]  # fmt: skip

# Calls of the commands that the grammar does not generate, or not with JSON keys. Each @ becomes a key.
TEMPLATES = [
    f"JSON.SET @ $ {DOCUMENT}", "JSON.SET @ $.new [1] NX", "JSON.SET @ $..n -0.0 XX", 'JSON.MSET @ $.n 2 @ $ {"a":[]}',
    'JSON.MERGE @ $ {"s":null,"m":{}}', "JSON.DEL @", "JSON.DEL @ $.*", "JSON.FORGET @ $.a[0]", "JSON.CLEAR @ $.a", "JSON.TOGGLE @ $.b",
    "JSON.ARRAPPEND @ $.a 3", "JSON.ARRINSERT @ $.a 0 4", "JSON.ARRPOP @ $.a", "JSON.ARRTRIM @ $.a 0 1", 'JSON.STRAPPEND @ $.s "x"',
    "JSON.NUMINCRBY @ $.x 0.2", "JSON.NUMMULTBY @ $..n 3", "JSON.NUMPOWBY @ $.x 2", "RENAME @ @", "COPY @ @ REPLACE", "SET @ 1 KEEPTTL",
    "BF.ADD @ a", "BF.MADD @ a", "BF.INSERT @ ITEMS a", "BF.RESERVE @ 0.1 10", "BF.LOADCHUNK @ 1 a", "PFDEBUG TODENSE @", "SWAPDB 0 1",
]  # fmt: skip
# test_sites_writes.py and test_sites_flush.py have these.
TESTED_ELSEWHERE = {"migrate", "restore-asking", "flushdb", "flushall", "trimslots", "cluster", "function"}


class Episodes:
    def __init__(self, server: Server, seed: int) -> None:
        rows = call(server, "COMMAND")
        self.flags = {row[0]: row[2] for top in rows for row in (top, *top[9]) if "write" in row[2]}
        with contextlib.closing(Bare(server.port)) as client:
            client.call("HELLO", 3)
            self._commands = {name: docs for name, docs in data_commands(client).items() if name in self.flags}
        self._grammar, self.random = Grammar(self._commands, seed), random.Random(seed)

    def calls(self, episode: int, focus: set[str] = frozenset()) -> list[Call]:
        """Episodes with the same number mostly write the same keys."""
        groups = ["json", "string", "bitmap", "hash", "list", "set", "sorted-set", "geo", "generic", "generic"]
        group = groups[episode % len(groups)]
        if group == "json":
            return [self._from_template() for _ in range(CALLS)]
        names = sorted(focus & set(self._commands)) or [name for name, docs in self._commands.items() if docs["group"] == group]
        return self._grammar.episode(CALLS, 2 * episode + 1, names)

    def _from_template(self) -> Call:
        keys = ["doc", "doc2"] * 4 + ["new", "text"]
        words = [self.random.choice(keys) if word == "@" else word for word in self.random.choice(TEMPLATES).split()]
        return Call(words[0].lower(), words, [])

    def beginning(self, episode: int) -> list[list]:
        """Selects the database, and lets some keys expire, which a site then keeps for a while."""
        expiring = self.random.sample(KEYS, self.random.choice([0, 5]))
        return [["SELECT", 2 * episode], *(["PEXPIRE", key, 1] for key in expiring), ["DEBUG", "SLEEP", 0.003 if expiring else 0]]

    def requests(self, one: Call) -> list[list]:
        """Returns a call as it is, in a transaction or in a script."""
        choice = self.random.random()
        if choice < 0.15 or "blocking" in self.flags[one.name]:
            return [["MULTI"], one.words, ["EXEC"]]
        return [["EVAL", "return redis.pcall(unpack(ARGV))", 0, *one.words] if choice < 0.3 else one.words]


def reply_to(client: Bare, one: Call, requests: list[list]) -> tuple:
    replies = pipelined(client, requests)
    if len(replies) == 3:
        # A call may be refused when it is queued, or when it runs, in which case EXEC undoes the transaction and fails.
        replies = [reply for reply in replies[1:] if reply[0] == "-"] or items(replies[2])
    return comparable_reply(one, replies[0])


def contents(client: Bare) -> dict:
    digests, *expiries = pipelined(client, [["DEBUG", "DIGEST-VALUE", *KEYS], *(["PEXPIRETIME", key] for key in KEYS)])
    return {key: (digest, times(expiry, 1000)) for key, digest, expiry in zip(KEYS, items(digests), expiries) if decoded(expiry) != -2}


def differ_by_rounding(one: Call, ours: tuple, theirs: tuple) -> bool:
    if ours == theirs or ours[0] == "-" or not (one.name.endswith(("float", "zincrby")) or one.has("INCR", "BYFLOAT")):
        return False
    return math.isclose(*(float((items(reply) or [reply])[0][1]) for reply in (ours, theirs)), rel_tol=1e-9)


def left_to_chance(one: Call) -> bool:
    return (one.name == "spop" and len(one.words) == 2) or (one.name == "sort" and one.has("BY"))


def load_fixtures(server: Server) -> None:
    pipeline(server, [words for episode in range(EPISODES) for words in (["SELECT", 2 * episode], *MERGED_FIXTURE)])


def assert_all_nodes_agree(sites: Sites) -> None:
    """Also compares the exact expiries, which a digest does not include."""
    sites.wait_settled()
    script = """local found = {}
        for db = 0, ARGV[1] - 1 do
            redis.call('SELECT', db)
            for _, key in ipairs(redis.call('KEYS', '*')) do found[#found + 1] = db .. key .. redis.call('PEXPIRETIME', key) end
        end
        return found"""
    expected = set(sites.all[0]("EVAL", script, 0, 2 * EPISODES))
    for site in sites:
        for node in site.running():
            assert set(call(node, "EVAL", script, 0, 2 * EPISODES)) == expected
            assert node.info("stats")["unexpected_error_replies"] == 0
            assert node.info("sites")["site_dataset"] == site.info()["site_dataset"]


def syncs(sites: Sites) -> list[tuple[int, int]]:
    return [(site.info()["site_syncs"], site.primary.info("stats")["sync_full"]) for site in sites]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.quick
def test_every_write_is_refused_or_behaves_as_without_sites(space: Workspace, seed: int) -> None:
    plain = space.node("plain", NODE + CACHE + CONF)
    with Sites(space, CONF, paris="pair", virginia="pair") as sites:
        paris, _ = sites.start()
        for server in (plain, paris.primary):
            load_fixtures(server)
        sites.wait_settled()
        syncs_before = syncs(sites)
        episodes = Episodes(plain, seed)
        untested = {name for name in episodes.flags if name.split("|")[0] not in TESTED_ELSEWHERE}
        with contextlib.closing(Bare(paris.primary.port)) as ours, contextlib.closing(Bare(plain.port)) as theirs:
            for episode in range(EPISODES):
                history = episodes.beginning(episode)
                assert pipelined(ours, history) == pipelined(theirs, history)
                for one in episodes.calls(episode, untested if episode > 0.8 * EPISODES else set()):
                    if left_to_chance(one):
                        continue
                    requests = episodes.requests(one)
                    history.append(one)
                    reply = reply_to(ours, one, requests)
                    refused = REFUSAL in str(reply)
                    if not refused:
                        expected = reply_to(theirs, one, requests)
                        if differ_by_rounding(one, reply, expected):
                            break
                        assert reply == expected, str(history)
                    if refused or reply[0] != "-":
                        untested.discard(one.name)
                else:
                    assert contents(ours) == contents(theirs), str(history)
        assert not untested
        assert_all_nodes_agree(sites)
        assert syncs(sites) == syncs_before


@pytest.mark.parametrize("seed", SEEDS)
def test_random_writes_on_both_sides_of_partitions_converge(space: Workspace, seed: int) -> None:
    with Sites(space, CONF, paris="pair", virginia="node", tokyo="node") as sites:
        sites.all[2].conf += AOF
        paris, _, tokyo = sites.start()
        load_fixtures(paris.primary)
        sites.wait_settled()
        syncs_before = syncs(sites)
        episodes = Episodes(paris.primary, seed)
        for isolated in sites:
            with sites.partition(isolated), contextlib.ExitStack() as stack:
                clients = [stack.enter_context(contextlib.closing(Bare(site.primary.port, patience(30)))) for site in sites]
                for episode in episodes.random.sample(range(EPISODES), EPISODES // 2):
                    for client in episodes.random.sample(clients, len(clients)):
                        requests = [words for one in episodes.calls(episode)[:CALLS // 2] for words in episodes.requests(one)]
                        pipelined(client, episodes.beginning(episode) + requests)
            sites.wait_linked()
        assert_all_nodes_agree(sites)
        assert syncs(sites) == syncs_before

        tokyo.primary.stop()
        tokyo.start_node()
        assert_all_nodes_agree(sites)
        assert tokyo.info()["site_syncs"] == 0
