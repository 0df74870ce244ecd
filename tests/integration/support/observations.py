"""What the differential test of newer servers compares: replies, keyspace events and data, without the parts that depend on
the clock or on chance."""

from differential_types import in_pairs, shape
from grammar import FAR, STEP


class Roughly:
    """A time that two servers have computed from their clocks, at slightly different moments."""

    def __init__(self, value, unit):
        self.value, self.unit = value, unit

    def __eq__(self, other):
        return isinstance(other, Roughly) and abs(self.value - other.value) < STEP * self.unit // 4

    def __repr__(self):
        return f"about {self.value}"


def items(reply):
    """Returns the elements of an aggregate reply, with a map's keys and values in turn. Other replies have none."""
    if len(reply) < 2 or not isinstance(reply[1], list):
        return []
    return [item for pair in reply[1] for item in pair] if reply[0] == "%" else reply[1]


def times(reply, unit, relative=False):
    """Blurs the times in a reply, except for those that a command has given as absolute times."""
    if items(reply):
        return (reply[0], [times(item, unit, relative) for item in reply[1]])
    if reply[0] == ":" and int(reply[1]) > 0 and (relative or int(reply[1]) < FAR * unit):
        return Roughly(int(reply[1]), unit)
    return reply


def without(row, index):
    return (row[0], [item for i, item in enumerate(row[1]) if i != index % len(row[1])])


# XINFO's fields that depend on the clock or on the server's internals, and the two that Holdfast counts differently.
HIDDEN = {b"idle", b"inactive", b"seen-time", b"active-time", b"radix-tree-keys", b"radix-tree-nodes", b"entries-read", b"lag"}


def stream_info(reply):
    """Converts a reply of XINFO to dictionaries."""
    elements = items(reply)
    if not elements or elements[0][0] != "$":
        return [stream_info(element) for element in elements] or reply
    fields = {name[1]: value for name, value in zip(elements[::2], elements[1::2], strict=True) if name[1] not in HIDDEN}
    for name in (b"groups", b"consumers"):
        if name in fields:
            fields[name] = stream_info(fields[name])
    if items(fields.get(b"pending", ())):
        fields[b"pending"] = [without(row, -2) for row in fields[b"pending"][1]]  # The delivery time
    return fields


def without_idle_times(reply):
    """XREADGROUP CLAIM returns each entry with its idle time and its delivery count."""
    elements = items(reply)
    if len(elements) == 4 and elements[2][0] == ":":
        return without(reply, 2)
    return (reply[0], [without_idle_times(element) for element in elements]) if elements else reply


def comparable_reply(call, reply):
    name, elements = call.name, items(reply)
    if reply[0] == "-":
        return reply
    if name in ("keys", "smembers", "sinter", "sunion", "sdiff", "spop", "hkeys", "hvals"):
        return (reply[0], sorted(elements))
    if name == "geosearch" and call.has("BYPOLYGON") and not call.has("ASC", "DESC"):
        return (reply[0], sorted(elements))
    if name == "hgetall":
        return (reply[0], in_pairs(elements))
    if name in ("scan", "sscan", "hscan", "zscan"):
        return (reply[0], elements[0][0], sorted(items(elements[1])) if call.has("COUNT") and call.has(0) else None)
    if name in ("hrandfield", "srandmember", "zrandmember", "dump"):
        return shape(reply)
    if name.endswith(("ttl", "expiretime")):
        return times(reply, 1000 if name.lstrip("h").startswith("p") else 1, name.endswith("ttl"))
    if name.startswith("xinfo"):
        return (reply[0], stream_info(reply))
    if name == "xpending" and elements and items(elements[0]):
        return (reply[0], [without(row, 2) for row in elements])
    return without_idle_times(reply) if name == "xreadgroup" else reply


def events(listener):
    """Returns the keyspace events that a subscriber has received since the last call, as "event key"."""
    listener.send("PING")
    heard = []
    while (message := listener.read()[1])[0] != ("$", b"pong"):
        heard.append((message[2][1].split(b":")[1] + b" " + message[3][1]).decode("latin-1"))
    return heard


def pipelined(client, commands):
    client.send_all(commands)
    return [client.read() for _ in commands]


READS = {
    b"string": lambda key: ["GET", key], b"list": lambda key: ["LRANGE", key, 0, -1], b"set": lambda key: ["SMEMBERS", key],
    b"zset": lambda key: ["ZRANGE", key, 0, -1, "WITHSCORES"], b"hash": lambda key: ["HGETALL", key],
    b"stream": lambda key: ["XINFO", "STREAM", key, "FULL", "COUNT", 0],
}  # fmt: skip


def data(client, keys):
    """Returns the type, the value and the expiry of each of these keys that exists. The client must use RESP2."""
    types = [(key, kind) for key, (_, kind) in zip(keys, pipelined(client, [["TYPE", key] for key in keys])) if kind != b"none"]
    replies = pipelined(client, [command for key, kind in types for command in (READS[kind](key), ["PEXPIRETIME", key])])
    found = {}
    for (key, kind), value, expiry in zip(types, replies[::2], replies[1::2]):
        if kind == b"set":
            value = sorted(value[1])
        elif kind == b"zset":
            value = [(member[1], float(score[1])) for member, score in zip(value[1][::2], value[1][1::2])]
        elif kind == b"hash":
            value = in_pairs(value[1])
            value = value, times(client.call("HPEXPIRETIME", key, "FIELDS", len(value), *(field[1] for field, _ in value)), 1000)
        elif kind == b"stream":
            value = stream_info(value)
        found[key] = {"type": kind, "value": value, "expiry": times(expiry, 1000)}
    return found


def difference(ours, theirs):
    """Describes how two unequal observations differ."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        names = [name for name in {**ours, **theirs} if ours.get(name) != theirs.get(name)]
        return "; ".join(f"{name}: {difference(ours.get(name), theirs.get(name))}" for name in names)
    if isinstance(ours, list | tuple) and type(ours) is type(theirs) and len(ours) == len(theirs) and "{" in repr(ours):
        return next(difference(*pair) for pair in zip(ours, theirs) if pair[0] != pair[1])
    return f"ours {ours!r}, theirs {theirs!r}"
