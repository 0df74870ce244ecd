"""Calls every command and option that the documentation lists as an addition to Redis 7.0."""

import re
import shlex

import pytest

from cluster import Cluster
from differential import Bare
from harness import HOLDFAST, ROOT, Workspace
from sites import Sites

pytestmark = [pytest.mark.quick, pytest.mark.ours]

FAR = 4102444800
EXPIRIES = ["EX 1000", "PX 1000000", f"EXAT {FAR}", f"PXAT {FAR}000"]
CONDITIONS = ["IFEQ 2", "IFNE 1", "IFDEQ 0000000000000000", "IFDNE 0000000000000000"]
REFERENCES = ["KEEPREF", "DELREF", "ACKED"]
FILTERS = ["ID 1", "FLAGS N", "TYPE normal", "USER default", "DB 0", "NAME x", "LIB-NAME x", "LIB-VER 1", "CAPA r", "IP 127.0.0.1"]
FILTERS += ["NOT-" + text for text in FILTERS] + ["MAXAGE 100", "IDLE 100"]
LOGS = ["SLOW", "LARGE-REQUEST", "LARGE-REPLY"]

# These run before each call, because a command may skip its options if the key does not exist.
KEYS = ["FLUSHALL", "SET s 1", "HSET h f 1", "ZADD z 1 a", "GEOADD geo 1 1 a", "XADD x 1 f v", "XGROUP CREATE x g 0",
        'JSON.SET j $ {"array":[1],"flag":true,"number":2,"text":"t"}', "BF.ADD b item"]


def each(call, *choices):
    """Fills each `{}` of a call with every one of its choices."""
    if not choices:
        return [call]
    return [filled for choice in choices[0] for filled in each(call.replace("{}", choice, 1), *choices[1:])]


CLIENT_CALLS = [
    "CLIENT CAPA redirect", "CLIENT MAINT_NOTIFICATIONS ON MOVING-ENDPOINT-TYPE none", "CLIENT MAINT_NOTIFICATIONS OFF",
    *each("CLIENT NO-TOUCH {}", ["ON", "OFF"]), *each("CLIENT SETINFO {} x", ["LIB-NAME", "LIB-VER"]),
    *each("CLIENT {} {} ID 999999", ["LIST", "KILL"], FILTERS),
]  # fmt: skip

JSON_CALLS = [
    *each("JSON.SET j $ [0.5] {}", ["NX", "XX", *each("FPHA {}", ["FP16", "BF16", "FP32", "FP64"])]),
    "JSON.GET j INDENT ' ' NEWLINE ' ' SPACE ' ' NOESCAPE $", "JSON.DEBUG MEMORY j", "JSON.DEBUG HELP",
    "JSON.DEBUG FIELDS j", "JSON.DEBUG DEPTH j",
    *each("JSON.{} j $", ["MGET", "DEL", "FORGET", "CLEAR", "TYPE", "OBJKEYS", "OBJLEN", "RESP"]),
    *each("JSON.{} j .number 2", ["MSET", "MERGE", "NUMINCRBY", "NUMMULTBY", "NUMPOWBY"]),
    *each("JSON.{} j .array", ["ARRLEN", "ARRPOP"]), *each("JSON.{} j .array 0 1", ["ARRAPPEND", "ARRINSERT", "ARRINDEX", "ARRTRIM"]),
    "JSON.TOGGLE j .flag", "JSON.STRLEN j .text", "JSON.STRAPPEND j .text '\"more\"'",
]  # fmt: skip

BLOOM_CALLS = [
    *each("BF.RESERVE new 0.01 10 {}", ["EXPANSION 4", "NONSCALING"]), *each("BF.{} b item", ["ADD", "MADD", "EXISTS", "MEXISTS"]),
    *each("BF.INSERT {} ITEMS item", ["new CAPACITY 10 ERROR 0.1 EXPANSION 4", "new NONSCALING", "b NOCREATE"]),
    *each("BF.INFO b {}", ["CAPACITY", "SIZE", "FILTERS", "ITEMS", "EXPANSION"]),
    "BF.CARD b", "BF.DEBUG b", "BF.SCANDUMP b 0", "BF.LOADCHUNK b 9 12345678",
]  # fmt: skip

NODE_CALLS = [
    *JSON_CALLS, *BLOOM_CALLS,
    *CLIENT_CALLS, *each("COMMANDLOG {} {}", ["GET 1", "LEN", "RESET"], LOGS), "WAITAOF 0 0 1",
    *each("HOTKEYS {}", ["START METRICS 2 CPU NET COUNT 5 DURATION 100 SAMPLE 2", "GET", "STOP", "RESET", "LIVE 0"]),
    "SCRIPT LOAD 'return 1'", "SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db",
    *each("{} {}", ["SET s 2", "DELEX s"], CONDITIONS), "DELIFEQ s 1", "DIGEST s",
    *each("MSETEX 1 s 2 {}", ["NX", "XX", "KEEPTTL", *EXPIRIES]),
    *each("INCREX s {}", ["BYINT 2 LBOUND 0 UBOUND 2 SATURATE", "BYFLOAT 0.5", "PERSIST", "EX 1000 ENX", *EXPIRIES]),
    *each("BITOP {} d s s", ["DIFF", "DIFF1", "ANDOR", "ONE"]), "BITCOUNT s 0",
    *each(f"{{}} h {FAR} {{}} FIELDS 1 f", ["HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT"], ["NX", "XX", "GT", "LT"]),
    *each("{} h FIELDS 1 f", ["HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST", "HGETDEL"]),
    *each("HGETEX h {} FIELDS 1 f", ["PERSIST", *EXPIRIES]),
    *each("HSETEX h {} FIELDS 1 f 2", ["NX", "XX", "FNX", "FXX", "KEEPTTL", *EXPIRIES]),
    "MEMORY ANALYZE 0", "HSCAN h 0 NOVALUES", "ZSCAN z 0 NOSCORES", *each("{} z a WITHSCORE", ["ZRANK", "ZREVRANK"]),
    *each("{} 1 z AGGREGATE COUNT", ["ZINTER", "ZUNION", "ZINTERSTORE d", "ZUNIONSTORE d"]),
    *each("{} geo BYPOLYGON 3 0 0 2 0 1 2", ["GEOSEARCH", "GEOSEARCHSTORE d"]),
    *each("XADD x {} * f v", ["IDMP p i", "IDMPAUTO p", *REFERENCES]), *each("XTRIM x MAXLEN 0 {}", REFERENCES),
    *each("{} {} IDS 1 1", ["XDELEX x", "XACKDEL x g"], REFERENCES), "XCFGSET x IDMP-DURATION 10 IDMP-MAXSIZE 10",
    *each("XNACK x g {} IDS 1 1 RETRYCOUNT 1 FORCE", ["SILENT", "FAIL", "FATAL"]), "XIDMPRECORD x p i 1-0",
    "XREADGROUP GROUP g c CLAIM 10 STREAMS x >", "XREAD STREAMS x +", "SAVE", "DATASET RESTORE dump.rdb",
    *each("SETTINGS {}", ["LIST", "RESET OPTION timeout", "RESET USER x", "RESET ALL", "RESTORE"]),
]  # fmt: skip

CANCELLED_SAVE = ["SET s 1", "CONFIG SET rdb-key-save-delay 100000000", "BGSAVE", "BGSAVE CANCEL"]
SHUTDOWN = "SHUTDOWN SAFE FAILOVER"
CLUSTER_CALLS = ["CLUSTER MYSHARDID", "CLUSTER ADDSLOTS 16000", "HOTKEYS START METRICS 1 CPU SLOTS 1 16000", "CLUSTER DELSLOTS 16000"]

# A node accepts these only from its primary or its AOF.
RECORDS = [*each("CLUSTER FLUSHSLOT 1 {}", ["ASYNC", "SYNC"]), "CLUSTER SYNCSLOTS CAPA x", "TRIMSLOTS RANGES 1 0 10"]

# Each must be the first command of a connection. The claim names a replication ID that no node has.
PROXY_OPENS = [*each("PROXY OPEN 1 client {} 1000", ["LOCAL", "REMOTE"]), "PROXY WATCH", "PROXY STATUS", "PROXY TRUNK 1",
               "PROXY READ 1 client LOCAL 1000", f"PROXY READ 1 client REMOTE 1000 link-id-{'1' * 40}0000"]
PROXY_RESUMES = each(f"PROXY RESUME 1 client {{}} 1000 link-id-{'1' * 40}0000", ["LOCAL", "REMOTE"])
# These need a trusted proxy's certificate, as in test_certificate_logins.py.
PROXY_CERTIFIED = [f"{call} CERTIFIED \x03app" for call in (PROXY_OPENS[0], PROXY_OPENS[-1], PROXY_RESUMES[0])]
SITE_CALLS = ["SITE HELP", "SITE WAIT 1", "SITE FORGET virginia", "SITE HELLO greeting", "SITE JOIN paris"]
DETACH = ["SAVE", "DATASET RESTORE dump.rdb DETACH"]

SENTINEL_CALLS = [
    *CLIENT_CALLS, "SENTINEL API topology", "SENTINEL PRIMARIES",
    *each("SENTINEL {} group", ["FAILOVER-HISTORY", "GET-PRIMARY-ADDR-BY-NAME", "PRIMARY"]),
    "SENTINEL IS-PRIMARY-DOWN-BY-ADDR 127.0.0.1 PORT 0 *", "SENTINEL MEMBER group 127.0.0.1 PORT", "SENTINEL FORGET group 127.0.0.1 PORT",
    *each("SENTINEL FAILOVER group {}", ["COORDINATED", "TO 127.0.0.1 PORT", "ACCEPT-LOSS"]), "RESET", "QUIT",
]  # fmt: skip
# The sentinel understands these calls, but its group has no replica, was not joined and is not in strict mode.
SENTINEL_REFUSALS = (b"NOGOODSLAVE", b"ERR No such replica", b"ERR This sentinel has not joined", b"ERR ACCEPT-LOSS is for groups")


def keywords(text):
    return set(re.findall(r"(?<![\w-])[A-Z][A-Z0-9_-]+(?:\.[A-Z]+)?(?![\w-])", text))


def uncalled(program, calls):
    """Returns the commands and options in the tables of docs/reference/commands.md that none of the calls has."""
    page = (ROOT / "docs/reference/commands.md").read_text()
    tables = re.findall(rf"<!-- table: (added|borrowed|extended) {program} commands -->\n.*\n.*\n((?:\|.*\n)+)", page)
    assert len(tables) == (3 if program == "node" else 2)
    missing = []
    for kind, table in tables:
        for first, second in re.findall(r"^\| `(.*?)` \|(.*)$", table, re.M):
            name = re.match(r"(CLIENT|CLUSTER|COMMANDLOG|DATASET|HOTKEYS|PROXY|SCRIPT|SENTINEL|SITE) \S+|\S+", first)[0]
            called = {word for call in calls if f"{call} ".startswith(f"{name} ") for word in call.split()}
            missing += [f"{name}: {word}" for word in keywords(f"{first} {second}" if kind == "extended" else first) - called]
    return missing


def test_the_calls_cover_the_reference():
    node_calls = [*NODE_CALLS, *CANCELLED_SAVE, SHUTDOWN, *CLUSTER_CALLS, *RECORDS, *PROXY_OPENS, *PROXY_RESUMES, *PROXY_CERTIFIED,
                  *SITE_CALLS, *DETACH]
    assert not uncalled("node", node_calls) + uncalled("sentinel", SENTINEL_CALLS)


def test_the_calls_cover_the_additions_that_the_differences_name():
    page = (ROOT / "docs/differences.md").read_text()
    paragraph = re.search(r"## Commands from later versions\n(.*?)\n\n", page, re.S)[1]
    assert not keywords(paragraph) - {word for call in NODE_CALLS for word in call.split()}


def errors(client, calls, before=()):
    found = {}
    for call in calls:
        for line in before:
            client.call(*line.split())
        reply = client.call(*shlex.split(call))
        if reply[0] == "-":
            found[call] = reply[1]
    client.close()
    return found


def test_a_node_accepts_the_calls(space):
    node = space.node("node", 'save ""\n', kind=HOLDFAST)
    assert not errors(Bare(node.port), NODE_CALLS, KEYS)


def test_a_node_accepts_the_cancellation_of_a_save(space):
    assert not errors(Bare(space.node("node", 'save ""\n', kind=HOLDFAST).port), CANCELLED_SAVE)


def test_a_node_accepts_the_calls_of_a_proxy(space):
    node = space.node("node", 'save ""\nprotected-mode no\n', kind=HOLDFAST)
    for call in PROXY_OPENS:
        assert not errors(Bare(node.port), [call])
    for call in PROXY_RESUMES:
        assert errors(Bare(node.port), [call]) == {call: b"REFUSED unknown_history"}
    for call in PROXY_CERTIFIED:
        assert b"tls-proxy-names" in errors(Bare(node.port), [call])[call]


def test_a_site_accepts_the_calls(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites.start()
        paris("SET", "key", 1)
        sites.wait_converged()
        assert not errors(Bare(paris.primary.port), SITE_CALLS[:-1])
        sites.wait_state("diverged")
        assert not errors(Bare(virginia.primary.port), SITE_CALLS[-1:])
        sites.wait_linked()
        assert not errors(Bare(paris.primary.port), DETACH)


def test_a_cluster_node_accepts_the_calls(space):
    node = Cluster(space, [HOLDFAST]).nodes[0]
    assert not errors(Bare(node.port), CLUSTER_CALLS)
    assert "ERR" not in node.cli(*SHUTDOWN.split())
    assert node.wait_exit() == 0


def test_a_node_loads_the_records(space):
    commands = [record.split() for record in RECORDS]
    aof = "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands)
    (space.subfolder("node") / "appendonly.aof").write_bytes(aof.encode())
    node = space.node("node", 'save ""\nappendonly yes\n', kind=HOLDFAST)
    assert node.info("stats")["unexpected_error_replies"] == 0


def test_a_sentinel_accepts_the_calls(space):
    node = space.node("node", 'save ""\n', kind=HOLDFAST)
    sentinel = space.sentinel("sentinel", f"sentinel monitor group 127.0.0.1 {node.port} 1\n", kind=HOLDFAST)
    found = errors(Bare(sentinel.port), [call.replace("PORT", str(node.port)) for call in SENTINEL_CALLS])
    assert not {call: error for call, error in found.items() if not error.startswith(SENTINEL_REFUSALS)}
