"""What primaries of later versions send to their replicas: applied as they apply it, or counted and named."""

import pytest

from harness import poll
from replicas import PLAIN, Primary

pytestmark = pytest.mark.ours

PAST = "1000"
# Commands as Redis 8.8 and Valkey 9.1 send them; what to ask afterwards, and the answer.
APPLIED = [
    ([("SET", "a", "1"), ("SET", "a", "2", "IFEQ", "1"), ("SET", "a", "3", "IFNE", "5"), ("SET", "a", "4", "ifne", "3")], ("GET", "a"), "3"),
    ([("SET", "a", "Hello world"), ("SET", "a", "1", "IFDEQ", "b6acb9d84a38ff74")], ("GET", "a"), "1"),
    ([("SET", "a", "1"), ("SET", "a", "2", "IFDNE", "b6acb9d84a38ff74")], ("GET", "a"), "2"),
    ([("SET", "a", "1"), ("SET", "a", "2", "ifeq", "1", "keepttl")], ("GET", "a"), "2"),
    ([("SET", "a", "1"), ("DELEX", "a")], ("EXISTS", "a"), 0),
    ([("MSETEX", "2", "a", "1", "b", "2")], ("MGET", "a", "b"), ["1", "2"]),
    ([("MSETEX", "2", "a", "1", "b", "2", "nx", "PXAT", "9999999999000")], ("PEXPIRETIME", "b"), 9999999999000),
    ([("SET", "x", "a"), ("SET", "y", "b"), ("BITOP", "DIFF", "d", "x", "y")], ("BITCOUNT", "d"), 1),
    ([("SET", "x", "a"), ("SET", "y", "b"), ("BITOP", "DIFF1", "d", "x", "y")], ("GET", "d"), "\x02"),
    ([("SET", "x", "a"), ("SET", "y", "b"), ("BITOP", "ANDOR", "d", "x", "y")], ("GET", "d"), "`"),
    ([("SET", "x", "a"), ("SET", "y", "b"), ("BITOP", "ONE", "d", "x", "y")], ("GET", "d"), "\x03"),
    ([("ZADD", "a", "5", "m"), ("ZADD", "b", "7", "m"), ("ZUNIONSTORE", "d", "2", "a", "b", "AGGREGATE", "COUNT")], ("ZSCORE", "d", "m"), 2),
    ([("XADD", "s", "1-1", "f", "v"), ("XADD", "s", "2-1", "f", "v"), ("XDELEX", "s", "IDS", "1", "1-1")], ("XLEN", "s"), 1),
    ([("XADD", "s", "1-1", "f", "v"), ("XGROUP", "CREATE", "s", "g", "0"),
      ("XCLAIM", "s", "g", "c", "0", "1-1", "TIME", PAST, "RETRYCOUNT", "1", "FORCE", "JUSTID", "LASTID", "1-1"),
      ("XACKDEL", "s", "g", "DELREF", "IDS", "1", "1-1")], ("XLEN", "s"), 0),
    ([("XADD", "s", "1-1", "f", "v"), ("XADD", "s", "MAXLEN", "=", "1", "KEEPREF", "2-1", "f", "v")], ("XLEN", "s"), 1),
    ([("XADD", "s", "1-1", "f", "v"), ("XGROUP", "CREATE", "s", "g", "0"), ("XADD", "s", "MAXLEN", "=", "1", "ACKED", "2-1", "f", "v")],
     ("XLEN", "s"), 2),
    ([("XADD", "s", "IDMP", "p", "i", "1-1", "f", "v"), ("XCFGSET", "s", "IDMP-DURATION", "50"), ("XADD", "s", "IDMP", "p", "i", "*", "f", "v"),
      ("XADD", "s", "idmpauto", "p", "KEEPREF", "MAXLEN", "=", "2", "2-1", "f", "v"), ("XIDMPRECORD", "s", "p", "j", "2-1")], ("XLEN", "s"), 2),
    ([("XADD", "s", "1-1", "f", "v"), ("XADD", "s", "2-1", "f", "v"), ("XTRIM", "s", "MAXLEN", "=", "1", "DELREF")], ("XLEN", "s"), 1),
]  # fmt: skip
# Commands of modules, and those that a later version may have.
UNKNOWN = [("CF.ADD", "filter", "item"), ("TS.ADD", "t", "1", "1"), ("VADD", "v", "VALUES", "1", "1", "e"), ("ARSET", "a", "0", "1"),
           ("SET", "a", "1", "SOMEHOW"), ("XADD", "s", "SOMEHOW", "1-1", "f", "v"), ("BITOP", "SOMEHOW", "d", "a", "b")]  # fmt: skip


def test_what_is_known_is_applied(space):
    node = space.node("node", PLAIN)
    primary = Primary(node)
    with node.client() as client:
        for number, (stream, question, expected) in enumerate(APPLIED):
            primary.send("FLUSHALL")
            for words in stream:
                primary.send(*words)
            primary.send("SET", "done", str(number))
            poll(lambda number=number: client.get("done") == str(number), 10, stream)
            assert client.execute_command(*question) == expected, stream
        assert node.info("replication")["repl_unapplied_commands"] == 0
    primary.link.close()


def test_what_is_not_known_is_counted_and_named(space):
    node = space.node("node", PLAIN)
    primary = Primary(node)
    for count, words in enumerate(UNKNOWN, 1):
        primary.send(*words)
        poll(lambda count=count: node.info("replication")["repl_unapplied_commands"] == count, 10, words)
        assert node.info("replication")["repl_last_unapplied_command"] == words[0].lower()
        assert f"after processing the command '{words[0].lower()}'" in node.log()
    primary.link.close()
