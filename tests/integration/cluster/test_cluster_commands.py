"""The same commands to a node of ours and to a redis-server, each in a cluster of its own: every reply must be the same."""

import re

import pytest

from differential import Bare
from harness import HOLDFAST, REDIS, free_port, poll

pytestmark = [pytest.mark.quick, pytest.mark.ours]

CONF = """save ""
cluster-enabled yes
cluster-node-timeout 3000
cluster-announce-ip 127.0.0.1
enable-debug-command yes
"""

# One node that has all slots. a, b, c, x are in slots 15495, 3300, 7365, 16287. OTHER stands for an id that nobody has.
ALONE = """
CLUSTER ADDSLOTS 16384 | CLUSTER ADDSLOTS x | CLUSTER ADDSLOTS 1 1 | CLUSTER ADDSLOTSRANGE 5 3 | CLUSTER ADDSLOTSRANGE 0 5 8
CLUSTER ADDSLOTSRANGE 0 5 3 8 | CLUSTER ADDSLOTSRANGE 0 16383 | CLUSTER DELSLOTSRANGE 4 6 | CLUSTER DELSLOTS 5
CLUSTER DELSLOTS 5 5 | CLUSTER ADDSLOTSRANGE 4 6 | CLUSTER ADDSLOTSRANGE 4 6 | CLUSTER DELSLOTS 7 7
CLUSTER COUNTKEYSINSLOT 16384 | CLUSTER COUNTKEYSINSLOT x | CLUSTER GETKEYSINSLOT x 1 | CLUSTER GETKEYSINSLOT 1 -1 | CLUSTER GETKEYSINSLOT 1 x
CLUSTER KEYSLOT a | CLUSTER KEYSLOT {a}b | CLUSTER KEYSLOT {}a | CLUSTER KEYSLOT a{b | CLUSTER KEYSLOT {{a}}b
CLUSTER SETSLOT 5 | CLUSTER SETSLOT 5 x | CLUSTER SETSLOT 5 MIGRATING | CLUSTER SETSLOT x STABLE | CLUSTER SETSLOT 5 STABLE x
CLUSTER SETSLOT 5 MIGRATING x | CLUSTER SETSLOT 5 IMPORTING OTHER | CLUSTER SETSLOT 5 NODE OTHER | CLUSTER SETSLOT 5 STABLE
CLUSTER FAILOVER | CLUSTER FAILOVER x | CLUSTER FAILOVER FORCE x | CLUSTER RESET x | CLUSTER RESET HARD x
CLUSTER MEET a/b 1 | CLUSTER MEET 127.0.0.1 x | CLUSTER MEET 127.0.0.1 1 x | CLUSTER MEET 127.0.0.1 99999
CLUSTER FORGET OTHER | CLUSTER REPLICATE OTHER | CLUSTER REPLICAS OTHER | CLUSTER SLAVES x | CLUSTER COUNT-FAILURE-REPORTS OTHER
CLUSTER SET-CONFIG-EPOCH x | CLUSTER SET-CONFIG-EPOCH -1 | CLUSTER SET-CONFIG-EPOCH 3 | CLUSTER SET-CONFIG-EPOCH 4 | CLUSTER BUMPEPOCH
CLUSTER SLOTS | CLUSTER SHARDS | CLUSTER NODES | CLUSTER LINKS | CLUSTER SAVECONFIG | CLUSTER NOSUCH | CLUSTER | CLUSTER NODES x
CLUSTER FORGET ME | CLUSTER REPLICATE ME | CLUSTER REPLICAS ME | CLUSTER COUNT-FAILURE-REPORTS ME | CLUSTER MYID
SET b 1 | GET b | MGET a b | MSET b 1 {b}2 2 | CLUSTER FLUSHSLOTS | CLUSTER RESET | CLUSTER COUNTKEYSINSLOT 3300 | DBSIZE
SELECT 0 | SELECT 1 | SELECT x | SWAPDB 0 0 | SWAPDB 0 1 | MOVE b 1 | MOVE b 0 | COPY b b2 | COPY b b{b} DB 1 | COPY b b{b} DB 0 | COPY b c{b} DB x
RPUSH l 2 1 | SORT l BY nosort | SORT l BY x* | SORT l GET x | SORT l BY nosort GET x | SORT l STORE {l}2
REPLICAOF NO ONE | REPLICAOF 127.0.0.1 1 | SLAVEOF NO ONE | FAILOVER | FAILOVER ABORT | ROLE | READONLY | READWRITE | ASKING
PUBLISH ch x | SPUBLISH ch x | WAIT 0 0 | OBJECT ENCODING b | RESTORE-ASKING q 0 x | INFO cluster
MULTI | SET b 2 | SET a 1 | EXEC | MULTI | MGET a b | EXEC | ASKING | MULTI | GET b | EXEC
DEBUG DROP-CLUSTER-PACKET-FILTER -1 | DEBUG CLUSTERLINK KILL
"""

SCRIPTS = r"""
return 1@0
return redis.call('get', 'a')@0
return {redis.call('get', 'a'), redis.call('get', 'b')}@0
return redis.call('mget', 'a', 'b')@0
return redis.call('get', 'a')@1 b
return 1@2 a b
return redis.call('select', '1')@0
#!lua\nreturn {redis.call('get', 'a'), redis.call('get', 'b')}@0
#!lua\nreturn redis.call('get', 'a')@1 b
#!lua\nreturn redis.call('get', '{b}2')@1 b
#!lua flags=allow-cross-slot-keys\nreturn {redis.call('get', 'a'), redis.call('get', 'b')}@1 b
#!lua flags=no-cluster\nreturn 1@0
"""


# Two nodes with half of the slots each, while slot 3300 moves from the first to the second. b, {b}1, {b}2 are in it.
MOVING = """
1 GET a | 1 SET b 1 | 1 MSET {b}1 1 {b}2 2 | 1 MGET a b | 2 GET b | 2 SETNX a 1 | 2 READONLY | 2 GET b | 2 READWRITE
2 CLUSTER SETSLOT 3300 MIGRATING SECOND | 1 CLUSTER SETSLOT 3300 IMPORTING SECOND | 1 CLUSTER SETSLOT 1 MIGRATING OTHER
2 CLUSTER SETSLOT 3300 IMPORTING FIRST | 1 CLUSTER SETSLOT 3300 MIGRATING SECOND
1 GET b | 1 GET {b}9 | 1 SET {b}9 1 | 1 MGET b {b}9 | 1 MGET {b}8 {b}9 | 1 MGET {b}9 {b}9 | 1 MGET b {b}1 | 1 DEL b {b}9
1 SPUBLISH b x | 1 OBJECT ENCODING {b}9 | 1 MULTI | 1 GET b | 1 GET {b}9 | 1 EXEC | 1 MULTI | 1 GET b | 1 EXEC
2 GET b | 2 ASKING | 2 GET b | 2 GET b | 2 ASKING | 2 SET {b}9 9 | 2 ASKING | 2 MGET b {b}9 | 2 ASKING | 2 MGET {b}9 {b}9
2 ASKING | 2 MULTI | 2 GET {b}9 | 2 GET {b}9 | 2 EXEC | 2 GET {b}9 | 2 ASKING | 2 PING | 2 GET {b}9 | 2 SPUBLISH b x
1 MIGRATE 127.0.0.1 PORT b 0 5000 | 1 GET b | 2 ASKING | 2 GET b | 1 CLUSTER SETSLOT 3300 NODE SECOND
1 MIGRATE 127.0.0.1 PORT EMPTY 0 5000 KEYS {b}1 {b}2 {b}7 | 1 CLUSTER COUNTKEYSINSLOT 3300 | 1 MIGRATE 127.0.0.1 PORT b 0 5000
2 CLUSTER SETSLOT 3300 NODE SECOND | 1 CLUSTER SETSLOT 3300 NODE SECOND | 1 GET b | 2 GET b | 2 MGET {b}1 {b}2 | 2 CLUSTER COUNTKEYSINSLOT 3300
"""


class Member:
    """A node, with what is its own left out of replies."""

    def __init__(self, space, name, kind):
        self.bus = free_port()
        self.server = space.node(name, f"{CONF}cluster-port {self.bus}\n", kind=kind)
        self.connection = Bare(self.server.port)
        self.id = self.connection.call("CLUSTER", "MYID")[1].decode()

    def call(self, *words, hidden=()):
        known = {"ME": self.id, "OTHER": "0" * 39 + "1", "EMPTY": ""}
        if hidden:
            known |= {"FIRST": hidden[0].id, "SECOND": hidden[1].id, "PORT": str(hidden[1].server.port)}
        words = [known.get(word, word) for word in words]
        text = repr(self.connection.call(*words))
        for number, member in enumerate(hidden or [self]):
            text = text.replace(member.id, f"<id {number}>")
            text = re.sub(rf"\b{member.bus}\b", f"<bus {number}>", text)
            text = re.sub(rf"\b{member.server.port}\b", f"<port {number}>", text)
        text = re.sub(r"\b1[789]\d{11}\b", "<time>", text)
        return re.sub(r"(replication-offset'\), \(':', b')\d+", r"\1N", text)


@pytest.fixture
def pair(space):
    return Member(space, "ours", HOLDFAST), Member(space, "theirs", REDIS)


def compare(pair, words, hidden=((), ())):
    ours, theirs = (member.call(*words, hidden=others) for member, others in zip(pair, hidden, strict=True))
    return [] if ours == theirs else [f"{' '.join(words)}\n  ours   {ours}\n  theirs {theirs}"]


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_node_with_all_slots_answers_the_same(pair, protocol):
    for member in pair:
        member.connection.call("HELLO", protocol)
    different = []
    for line in ALONE.strip().replace("\n", " | ").split(" | "):
        different += compare(pair, line.split())
        if line == "CLUSTER MYID":  # a primary does not serve at once
            for member in pair:
                poll(lambda m=member: b"cluster_state:ok" in m.connection.call("CLUSTER", "INFO")[1], 20, "the cluster is ok")
    for line in SCRIPTS.strip().splitlines():
        script, keys = line.split("@")
        different += compare(pair, ["EVAL", script.replace("\\n", "\n"), *keys.split()])
    assert not different, "\n".join(different)


def test_a_slot_that_moves_is_answered_the_same(space):
    clusters = []
    for kind in (HOLDFAST, REDIS):
        first, second = members = [Member(space, f"{kind}-{number}", kind) for number in (1, 2)]
        for member, slots, epoch in ((first, (0, 8191), 1), (second, (8192, 16383), 2)):
            assert member.connection.call("CLUSTER", "ADDSLOTSRANGE", *slots) == ("+", b"OK")
            member.connection.call("CLUSTER", "SET-CONFIG-EPOCH", epoch)
        first.connection.call("CLUSTER", "MEET", "127.0.0.1", second.server.port, second.bus)
        clusters.append(members)
    for member in sum(clusters, []):
        poll(lambda m=member: b"cluster_state:ok" in m.connection.call("CLUSTER", "INFO")[1], 20, "the cluster is ok")
    different = []
    for line in MOVING.strip().replace("\n", " | ").split(" | "):
        number, *words = line.split()
        different += compare([members[int(number) - 1] for members in clusters], words, clusters)
    assert not different, "\n".join(different)
