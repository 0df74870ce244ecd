"""Random calls of the data commands, generated from the grammar that a server reports in COMMAND DOCS.

Servers accept more than they document, and replicate what they accept. The options of a call are therefore also moved and
repeated, and some calls lose or gain an argument. No result depends on the clock: relative times are hours apart, and stream
IDs lie in the future.
"""

import random
import re

from differential import PAYLOADS

# The keys that the commands of each group mostly get. FIXTURE creates them.
KEYS = {
    "string": ["text", "number", "volatile"], "bitmap": ["text", "number"], "hash": ["hash", "expiring"], "list": ["list", "numbers"],
    "set": ["set", "integers"], "sorted-set": ["zset", "ties"], "geo": ["places"], "hyperloglog": ["hll", "hll2"],
    "stream": ["stream", "log"], "generic": ["text", "volatile", "expiring", "numbers", "integers", "zset", "stream"],
}  # fmt: skip
ALL_KEYS = sorted({key for keys in KEYS.values() for key in keys})
# Only the groups above are generated. These commands of theirs contact a host, wait, or describe the server's internals.
LEFT_OUT = {"migrate", "wait", "waitaof", "randomkey", "object", "pfdebug", "pfselftest", "xgroup|help", "xinfo|help"}

FAR = 4102444800  # The year 2100, in seconds.
STEP = 10_000  # The seconds between any two relative times.
IDLE = STEP * 1000 // 2  # In milliseconds: longer than a test, and shorter than any idle time that it sets.


def entry(number):
    """Returns a stream ID that is so far in the future that `XADD *` only increments its sequence number."""
    return f"{FAR * 1000 + number}-0"


FIXTURE = [
    ["MSET", "text", "hello", "number", 10], ["SET", "volatile", "1.5", "EXAT", FAR + 50],
    ["HSET", "hash", "a", 1, "b", "hello", "c", "1.5"], ["HSET", "expiring", "a", 1, "b", 2, "c", 3],
    ["HEXPIREAT", "expiring", FAR + 50, "FIELDS", 2, "a", "b"], ["RPUSH", "list", "a", "b", "a", "c", "a"],
    ["RPUSH", "numbers", 3, 1, 2, 10], ["SADD", "set", "a", "b", "c", 1], ["SADD", "integers", 1, 2, 10],
    ["ZADD", "zset", 1, "a", 2, "b", "2.5", "c", 10, 1], ["ZADD", "ties", 0, "a", 0, "b", 0, "d"],
    ["GEOADD", "places", 13, 38, "a", 15, 37, "b", 14, "37.5", "c"], ["PFADD", "hll", "a", "b"], ["PFADD", "hll2", "b", 1],
    *(["XADD", key, entry(number), "f", number] for key, length in (("stream", 5), ("log", 2)) for number in range(1, length + 1)),
    ["XGROUP", "CREATE", "stream", "g", 0], ["XGROUP", "CREATE", "stream", "h", entry(2)], ["XGROUP", "CREATE", "log", "g", 0],
    ["XREADGROUP", "GROUP", "g", "alice", "COUNT", 3, "STREAMS", "stream", ">"],
    ["XCLAIM", "stream", "g", "bob", 0, entry(2), "TIME", 5000],
]  # fmt: skip

ELEMENTS = ["a", "a", "b", "b", "c", "d", 1, 2], ["", "FIELDS", "NX"]
TEXTS = ["hello", "a", 1, 10, "1.5"], ["", "x" * 50, 2**63 - 1, b"\xff\x00"]
INTEGERS = [0, 1, 1, 2, 3, 10, -1, -2], [2**63 - 1, -(2**63), 2**63, "x", "", "1.5"]
COUNTS = [1, 1, 2, 3, 10], [0, 0, -1, -3, *INTEGERS[1]]
SCORES = [0, 1, 2, -1, "2.5", "0.1", "1e3"], ["inf", "-inf", "nan", "x", "", "1e400", "1e20", "-0"]
SCORE_BOUNDS = ["-inf", "+inf", 0, 1, "(1", 2, "(2.5", 10], ["x", "(", "nan", ""]
LEX_BOUNDS = ["-", "+", "[a", "(a", "[c", "(d"], ["a", "", "["]
IDS = [entry(number) for number in (1, 2, 2, 3, 3, 4, 5, 9)], [0, "x", "-", "+", "$", ">", FAR * 1000 + 2]
ID_BOUNDS = ["-", "-", "+", "+", entry(2), entry(4), "(" + entry(2)], [0, "x", "(-", "$"]
DIGESTS = ["9555e8555c62dcfd", "0" * 16]  # The first is that of "hello".
PATTERNS = ["*", "a*", "[a-c]", "*s*"], ["", "\\"]

# The usual and the unusual values of an argument, by a pattern for "command group, command, argument name, argument type".
# The first match counts.
VALUES = [
    (r" (field|member\d?|element|pivot) string", ELEMENTS),
    (r" cursor ", ([0], [-1, "-0", "+0", "x", "", 2**64])),
    (r"scan count ", ([1000], [0, -1, "x"])),
    (r" spop count ", ([0, 1000], [-1, "x"])),  # A random choice would make the data differ.
    (r" lset index ", (INTEGERS[0], [2**63, "x"])),  # Redis and Valkey truncate an index to 32 bits.
    (r" type string", (["string", "hash", "ZSET"], ["x"])),
    (r" by-pattern ", (["nosort", "*", "hash->*"], ["#"])),
    (r" get-pattern ", (["#", "*", "hash->a"], [""])),
    (r" pattern$", PATTERNS),
    (r" set \S+-digest ", (DIGESTS, [DIGESTS[0].upper()])),  # Redis replies twice to SET GET with a malformed digest.
    (r"-digest ", (DIGESTS, ["x"])),
    (r" serialized-value ", (PAYLOADS[:4], PAYLOADS[9:])),
    (r" restore ttl ", ([0, 0, 1000 * STEP * 1000], [-1, "x"])),
    (r" restore (seconds|frequency) ", ([0, 100], [-1, 256, "x"])),
    (r" bitop operation ", (["AND", "OR", "XOR", "NOT", "DIFF"], ["x"])),
    (r" encoding ", (["u8", "i8", "u1", "i64", "i5"], ["u64", "x"])),
    (r"bitfield\S* offset ", ([0, 7, 30, "#1"], [-1, "#x", 2**63 - 1])),
    (r" (setbit value|bit) ", ([0, 1], [2, -1, "x"])),
    (r" timeout ", ([0, "0.5"], [-1, "x", "1e100"])),
    (r" longitude ", ([13, 14, "15.5", 12], [181, "x"])),
    (r" latitude ", ([36, 37, "38.5", 39], [86, "x"])),
    (r" (radius|width|height) ", ([100, 200, 500_000], [0, -1, "x"])),
    (r"lex\S* (min|max) ", LEX_BOUNDS),
    (r" (min|max) double", SCORE_BOUNDS),
    (r" (lower|upper)bound ", ([0, 5, 11, 100, -5], ["1.5", "x", "inf", 2**63 - 1])),
    (r"create group ", (["new", "other", "g"], [""])),
    (r" xsetid last-id ", ([entry(9), entry(20), entry(4)], IDS[1])),
    (r" entries-added ", ([10, 20, 3], INTEGERS[1])),
    (r" group ", (["g", "g", "g", "h"], ["new"])),
    (r" consumer ", (["alice", "bob", "carol"], ["dave"])),
    (r" (pid|iid) ", (["p", "q"], [""])),
    (r" xreadgroup min-idle-time ", ([IDLE], [-1, "x"])),  # With 0, the order would depend on the millisecond of each delivery.
    (r" min-idle-time ", ([0, 0, IDLE], [-1, "x"])),
    (r" xread\S* milliseconds ", ([0, 10], [-1, "x"])),
    (r" xclaim unix-time", ([1000, 9000], [-1, "x", FAR * 1000])),
    (r" idmp-duration ", ([80_000, 86_400], [0, 86_401, "x"])),
    (r" xadd id ", ([entry(6), entry(9), entry(20), f"{FAR * 1000 + 9}-*"], ["0-0", entry(1), "x"])),
    (r" xreadgroup id ", ([">", ">", ">", 0, entry(1)], ["$", "+", "x"])),
    (r" xread id ", ([0, entry(1), entry(4), "$", "+"], [">", "x"])),
    (r" threshold ", ([0, 1, 3, 10, entry(2), entry(4)], [-1, "x"])),
    (r"^stream \S+ (start|end) ", ID_BOUNDS),
    (r"id string", IDS),
    (r" (count|limit|len|num-matches|idmp-maxsize) integer", COUNTS),
    (r" (zincrby increment|weight) | double$", SCORES),
    (r" integer$", INTEGERS),
    (r" string$", TEXTS),
]


def plain(reply):
    """Converts a RESP3 reply to dictionaries, lists and strings."""
    if reply[0] == "%":
        return {plain(key): plain(value) for key, value in reply[1]}
    return [plain(item) for item in reply[1]] if isinstance(reply[1], list) else reply[1].decode()


def data_commands(client):
    """Returns the COMMAND DOCS of the data commands by their full names, such as `xgroup|create`. The client must use RESP3."""
    found = {}
    for name, docs in plain(client.call("COMMAND", "DOCS")).items():
        if name not in LEFT_OUT:
            found.update(docs.get("subcommands", {name: docs}))
    for docs in found.values():
        docs["group"] = docs["group"].replace("_", "-")
    return {name: found[name] for name in sorted(found) if found[name]["group"] in KEYS and name not in LEFT_OUT}


def tokens(node):
    """Returns the keywords in the grammar of a command or an argument."""
    found = {node["token"]} if "token" in node else set()
    return found.union(*map(tokens, node.get("arguments", [])))


def has(argument, flag):
    return flag in argument.get("flags", [])


class Call:
    """One call of a command: its `words`, the `keys` among them, and the number of `oddities`, each of which may be an error."""

    def __init__(self, name, words, keys, oddities=0):
        self.name, self.words, self.keys, self.oddities = name, words, keys, oddities

    def has(self, *options):
        return any(option in self.words[1:] for option in options)

    def __repr__(self):
        return " ".join(str(word) or '""' for word in self.words)


class Grammar:
    """Generates episodes: short sequences of calls, mostly of one group, for a database that contains FIXTURE."""

    def __init__(self, commands, seed):
        self._commands = commands
        self._random = random.Random(seed)
        self._pools = {}
        # A command with many options needs more calls.
        self._names = [name for name, docs in commands.items() for _ in range(2 + len(tokens(docs)))]

    def episode(self, length, other_database, focus=()):
        """Returns about `length` calls, mostly of the commands in `focus` if given. MOVE and COPY target `other_database`."""
        self._other_database = other_database
        self._lifetimes = self._random.sample(range(1, 1000), 999)
        group = self._commands[self._random.choice(self._names)]["group"]
        related = focus or [name for name in self._names if self._commands[name]["group"] == group]
        calls = []
        while len(calls) < length:
            call = self._call(self._random.choice(related if self._chance(0.85) else self._names))
            if call.name == "xadd" and call.has("*"):  # The stream might be new, and take its ID from the clock.
                calls.append(Call("xadd", ["XADD", call.keys[0], f"{FAR * 1000 + 5}-*", "f", "v"], call.keys))
            calls.append(call)
        return calls

    def _chance(self, probability):
        return self._random.random() < probability

    def _oddity(self, probability):
        odd = self._chance(probability)
        self._oddities += odd
        return odd

    def _call(self, name):
        self._oddities = 0
        self._omitted = self._random.choice([0.25, 0.5, 0.7])  # The share of the optional arguments that this call leaves out
        self._range = self._random.choice([INTEGERS, SCORE_BOUNDS, LEX_BOUNDS])  # Both ends of ZRANGE are of the same kind.
        self._name, self._group, self._keys = name, self._commands[name]["group"], []
        self._repeats = self._random.choice([1, 1, 2, 3])  # This is the same for all lists, such as keys and their weights.
        parts = self._parts(self._commands[name].get("arguments", []))
        options = [part for part in parts if part[0]]
        if options and self._oddity(0.15):
            argument = self._random.choice(options)[0]
            parts.insert(parts.index(self._random.choice(options)), (argument, self._words(argument)))
        while options and self._oddity(0.3):
            option = self._random.choice(options)
            first = min(1, parts.index(options[0]))
            parts.remove(option)
            parts.insert(self._random.randint(first, len(parts)), option)
        words = [word for _, part in parts for word in part]
        if self._oddity(0.03):
            words = words[:-1] if self._chance(0.5) else [*words, "x"]
        return Call(name, name.upper().split("|") + words, sorted(set(self._keys)), self._oddities)

    def _parts(self, arguments):
        """Returns (argument, words) for each argument that is given. The argument is None unless it is an option, which can move."""
        parts = []
        for argument in arguments:
            if has(argument, "optional") and self._chance(self._omitted):
                continue
            if argument["type"] == "block" and "token" not in argument and not has(argument, "multiple") and tokens(argument):
                inner = self._parts(argument["arguments"])
                # The options at the end of a block can move by themselves, such as ANY in `COUNT count [ANY]`.
                end = max((i for i, part in enumerate(inner) if not part[0]), default=0) + 1
                parts += [(argument, [word for _, part in inner[:end] for word in part]), *inner[end:]]
            else:
                parts.append((argument if tokens(argument) else None, self._words(argument)))
        return parts

    def _words(self, argument):
        token = [argument["token"]] if "token" in argument else []
        words = []
        for i in range(self._repeats if has(argument, "multiple") else 1):
            words += (token if i == 0 or has(argument, "multiple_token") else []) + self._once(argument)
        return words

    def _once(self, argument):
        if argument["type"] == "pure-token":
            return []
        if argument["type"] == "oneof":
            return self._words(self._random.choice(argument["arguments"]))
        if argument["type"] == "block":
            return [word for _, part in self._parts(argument["arguments"]) for word in part]
        if argument["type"] == "key":
            self._keys.append(self._random.choice(["new"] * 15 + ALL_KEYS if self._oddity(0.2) else KEYS[self._group]))
            return self._keys[-1:]
        usual, unusual = self._values(argument["name"].lower(), argument["type"])
        return [self._random.choice(unusual if self._oddity(0.08) else usual)]

    def _values(self, name, kind):
        if name == "num-vertices":
            self._repeats += 2
        if re.fullmatch("numkeys|numfields|numids|num-vertices", name):
            return [self._repeats], [0, -1, "x", self._repeats + 1, self._repeats - 1, 2**63 - 1]
        if name in ("db", "destination-db"):
            return [self._other_database], [self._other_database - 1, -1, 2**31, "x"]
        if self._name in ("zrange", "zrangestore") and name in ("start", "stop", "min", "max"):
            return self._range
        subject = f"{self._group} {self._name} {name} {kind}"
        if name == "ms" or (name.endswith("seconds") and not re.search("xread|xclaim|restore", self._name)):
            return self._times(name)
        if subject not in self._pools:
            self._pools[subject] = next(values for pattern, values in VALUES if re.search(pattern, subject))
        return self._pools[subject]

    def _times(self, name):
        unit = 1 if re.search(r"\bseconds", name) else 1000
        if name.startswith("unix-time"):
            return [(FAR + seconds) * unit + unit // 3 for seconds in (0, 50, 50, 100)] + [1], [0, -1, 2**63 - 1, "x"]
        return [self._lifetimes.pop() * STEP * unit], [0, -1, 2**63 - 1, -(2**63), "x"]
