"""Random commands on values that hover about each size at which their form changes, to ours and to redis-server: replies, encodings
and payloads must be the same, also on a replica and after a restart.

HOLDFAST_DIFFERENTIAL_COMMANDS changes how many (20,000), HOLDFAST_DIFFERENTIAL_SEED where they start.
"""

import os
import random

import pytest

from differential import Pair
from differential_types import comparable_types
from harness import HOLDFAST, REDIS, poll

pytestmark = pytest.mark.ours

COMMANDS = int(os.environ.get("HOLDFAST_DIFFERENTIAL_COMMANDS", "20000"))
SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
CONF = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
LIMITS = {
    "default": "",
    "low": "hash-max-listpack-entries 9\nzset-max-listpack-entries 9\nset-max-intset-entries 9\nlist-max-listpack-size 9\n",
    "high": "hash-max-listpack-value 5000\nzset-max-listpack-value 5000\n",
}
FIELDS = ["id", "name", "", "7", "email", "created_at", "n" * 63, "o" * 64] + [f"field{i}" for i in range(70)]
INTEGERS = [0, 127, 128, -4096, 4096, 2**15, 2**23, 2**31, -(2**63)]
FAR = 4102444800


class SmallValues:
    """Each key has a number of elements that it hovers about: a block of 256 bytes, 1 KB for hashes, and 64 fields are among them."""

    def __init__(self, seed):
        self.random = random.Random(seed)

    def pick(self, *choices):
        return self.random.choice(choices)

    def element(self, size):
        if self.random.random() < 0.004:
            return "x" * self.pick(63, 64, 65, 127, 240, 1000, 2100, 4200)
        number = self.random.randrange(2 * size)
        return self.pick(number, f"e{number}", f"element-{number}", self.pick(*INTEGERS))

    def commands(self):
        size = self.pick(1, 3, 9, 16, 33, 64)
        kind = self.pick("list", "set", "intset", "zset", "hash", "hash", "string")
        key, other = (f"{kind}:{size}:{self.random.randrange(3)}" for _ in range(2))
        if self.random.random() < 0.15:
            return [self.pick(["OBJECT", "ENCODING", key], ["DUMP", key], ["EXPIREAT", key, FAR], ["PERSIST", key], ["EXPIRETIME", key],
                              ["COPY", key, other, "REPLACE"], ["RENAME", key, other], ["DEL", key], ["DEBUG", "DIGEST-VALUE", key])]
        return getattr(self, f"of_{kind}")(key, other, size)

    def of_list(self, key, other, size):
        some = [self.element(size) for _ in range(self.pick(1, 1, 3, size))]
        return [self.pick([self.pick("LPUSH", "RPUSH"), key, *some], [self.pick("LPOP", "RPOP"), key], ["LTRIM", key, 0, size],
                          ["LMOVE", key, other, "LEFT", "RIGHT"], ["LSET", key, -1, some[0]], ["LREM", key, 0, some[0]],
                          ["LINSERT", key, "AFTER", self.element(size), some[0]], ["LRANGE", key, 0, -1], ["LINDEX", key, size // 2])]

    def of_set(self, key, other, size, some=None):
        some = some or [self.element(size) for _ in range(self.pick(1, 1, 3, size))]
        return [self.pick(["SADD", key, *some], ["SREM", key, *some], ["SMOVE", key, other, some[0]], ["SMEMBERS", key],
                          ["SMISMEMBER", key, *some], [self.pick("SINTER", "SDIFF"), key, other], ["SUNIONSTORE", other, key, other])]

    def of_intset(self, key, other, size):
        some = [self.random.randrange(4 * size) for _ in range(self.pick(1, 3, 2 * size))]
        return self.of_set(key, other, size, some + ([self.pick(*INTEGERS)] if self.random.random() < 0.05 else []))

    def of_zset(self, key, other, size):
        pairs = [word for _ in range(self.pick(1, 1, 3, size)) for word in (self.pick(1, 2.5, -300, 1700000000), self.element(size))]
        return [self.pick(["ZADD", key, *pairs], ["ZREM", key, *pairs[1::2]], ["ZINCRBY", key, *pairs[:2]], ["ZPOPMIN", key, 2],
                          ["ZREMRANGEBYRANK", key, size, -1], ["ZRANGE", key, 0, -1, "WITHSCORES"], ["ZRANK", key, pairs[1]],
                          ["ZRANGESTORE", other, key, 0, size], ["ZUNION", 2, key, other, "WITHSCORES"])]

    def of_hash(self, key, _other, size):
        names = self.pick(FIELDS[:size], FIELDS[8:8 + size], FIELDS[8:9 + size])
        pairs = [(name, self.element(size)) for name in names]
        name = self.pick(*names, FIELDS[-1])
        return self.pick(
            [["DEL", key], ["HSET", key, *(word for pair in pairs for word in pair)]],
            [["DEL", key], *(["HSET", key, *pair] for pair in pairs[:10])],
            *([command] for command in (
                ["HSET", key, name, self.element(size)], ["HSETNX", key, name, self.element(size)], ["HINCRBY", key, name, 4000],
                ["HDEL", key, name], ["HMGET", key, name, names[0]], ["HGETALL", key], ["HSTRLEN", key, name], ["DUMP", key])))

    def of_string(self, key, _other, _size):
        text = self.pick("a", "b") * (self.pick(256, 512, 640, 1024, 2048, 4000) - self.pick(-1, 0, 1, 24, 32, 40))
        return [self.pick(["SET", key, text], ["SET", key, text, "EXAT", FAR], ["GET", key], ["APPEND", key, "c"], ["STRLEN", key])]


def strictly(words, reply):
    """Listpacks of hashes and of sorted sets, and intsets, are the same byte for byte."""
    if words[0] == "DUMP" and len(reply) > 1 and reply[1][0] in (11, 16, 17):
        return ("$", reply[1])
    return comparable_types(words, reply)


@pytest.mark.parametrize("limits", LIMITS)
def test_values_about_each_threshold_are_as_in_redis(space, limits):
    conf = CONF + LIMITS[limits] + "rdbcompression no\n"
    ours = space.node("ours", conf + "redis-version 7.0.15\nappendonly yes\nvalue-compression yes\n", kind=HOLDFAST)
    theirs = space.node("theirs", conf, kind=REDIS)
    replica = space.node("replica", conf, kind=HOLDFAST)
    pair, values = Pair(ours.port, theirs.port, 2, strictly), SmallValues(f"{SEED} {limits}")
    print(f"seed {SEED}, {COMMANDS} commands")
    for count in range(COMMANDS // 2):
        pair.call_all(values.commands())
        if count % 500 == 499:
            pair.call("DEBUG", "DIGEST")
        if count == COMMANDS // 4:
            replica.cli("REPLICAOF", *ours.address)
            ours.cli("BGREWRITEAOF")
    pair.close()
    assert ours.info()["hash_shapes"] > 0
    digest = theirs.cli("DEBUG", "DIGEST")
    poll(lambda: replica.cli("DEBUG", "DIGEST") == digest, 30, "the replica has the same data")
    ours.stop()
    assert space.node("ours", kind=HOLDFAST).cli("DEBUG", "DIGEST") == digest
