"""Clients with random tracking modes at two servers: which invalidations each hears, and whether before or after its reply.

Where docs/differences.md says that ours differs from Redis, the generator does not go: SWAPDB, NOLOOP without BCAST, REDIRECT to a client
that writes, and tracking that is switched on again. A client that ends its tracking leaves.
"""

from differential import Bare, Pair
from differential_types import TypeGenerator, a_change_only_there, changes_a_group, comparable_types, excused

CHANNEL = "__redis__:invalidate"
SIGNALS = (b"invalidate", b"message", b"tracking-redir-broken")
PREFIXES = ["k1", "l", "h", "z", "s1", "x"]


class Hearing(Bare):
    """Sets aside what the server says without being asked."""

    def __init__(self, port):
        super().__init__(port)
        self.heard = []
        self.own_ids = {}  # by the client IDs that the test uses, where those differ

    def send_all(self, commands):
        super().send_all([[self.own_ids.get(word, word) if before == "REDIRECT" else word for before, word in zip([None, *words], words)]
                          for words in commands])

    def read(self):
        while (item := super().read())[0] in "*>" and len(item) > 1 and item[1] and item[1][0] in [("$", signal) for signal in SIGNALS]:
            self.heard.append(item)
        return next(((":", b"%d" % used) for used, own in self.own_ids.items() if item == (":", b"%d" % own)), item)

    def take(self):
        """What was heard, a line for each key: those of a command may come in any order, in one message or several, and again.
        "everything" is to be forgotten where a null stands for the keys; Redis sends a RESP3 null to RESP2 clients now and then."""
        heard = []
        for kind, items in self.heard:
            *words, keys = [item[1] if len(item) > 1 and item[0] != "_" else "everything" for item in items]
            heard += [(kind, *words, key[1]) for key in keys] if isinstance(keys, list) else [(kind, *words, keys)]
        self.heard = []
        return sorted(set(heard), key=repr)


class TrackingGenerator(TypeGenerator):
    """What changes and reads keys, and tells the server to track them; `ids` are for REDIRECT. With `no_loop`, clients may
    ask not to hear of their own writes; Redis tells them all the same of what their scripts write, so then these only read."""

    def __init__(self, seed, ids, no_loop):
        super().__init__(seed)
        self.ids, self.no_loop = ids, no_loop

    def make_tracking(self):
        words = self.maybe("REDIRECT", self.pick(self.ids), chance=0.5)
        if self.random.random() < 0.4:
            # Two that overlap are an error, after which Redis takes them all the same.
            prefixes = self.pick([[], ["k"], [""], self.random.sample(PREFIXES, 1), self.random.sample(PREFIXES, 2)])
            words += ["BCAST"] + self.maybe("NOLOOP", chance=0.5 * self.no_loop) + [word for prefix in prefixes for word in ("PREFIX", prefix)]
        else:
            words += self.maybe(self.pick(["OPTIN", "OPTOUT"]))
        words += self.maybe(self.pick(["BCAST", "PREFIX", "OPTIN", "OPTOUT", "FOO", "REDIRECT"]), chance=0.05)
        return ["CLIENT", "TRACKING", *self.pick([["ON", *words]] * 9 + [["OFF"]] * 3 + [["x"]])]

    def make_caching(self):
        return ["CLIENT", "CACHING", self.pick(["YES", "YES", "NO", "x"])]

    def make_state(self):
        return self.pick([["CLIENT", "GETREDIR"], ["CLIENT", "TRACKINGINFO"]] * 3 + [["HELLO", 3]] * 3 + [["HELLO", 2], ["RESET"]])

    def make_look(self):
        """At many keys, so that there is much to hear about."""
        return ["EXISTS", *self.some_keys(6), *self.several(self.pick("lshzx"), 5)]

    def make_script(self):
        calls = ["redis.call('GET', KEYS[1])", "redis.call('SET', KEYS[1], 'x')", "redis.call('SET', KEYS[2], 'y')", "redis.call('DEL', KEYS[2])"]
        calls = calls[:1] if self.no_loop else calls
        return [self.pick(["EVAL", "EVAL", "EVAL_RO"]), " ".join(self.pick(calls) for _ in range(3)), 2, self.key(), self.key()]

    def make_transaction(self):
        return self.pick([["MULTI"], ["EXEC"], ["EXEC"], ["EXEC"], ["DISCARD"]])

    def commands(self, client):
        """Some to be sent in one write."""
        some = []
        for _ in range(self.pick([1, 1, 1, 2, 5])):
            words = self.command()
            if self._differs(client, some, words):
                continue
            client.leaving = ends_tracking(words)
            some.append(words)
            if client.leaving:
                break
        return some or [["PING"]]

    def _differs(self, client, before, words):
        """Behind a write in the same turn, a flush here saves the broadcast of that write. A BITFIELD whose writes all fail creates its key,
        of which Redis tells nobody. It tells of an APPEND of nothing, and of an LTRIM that removes nothing."""
        name = str(words[0]).upper()
        if changes_a_group(words):
            return True
        behind = bool(before) or client.queues()
        return name in ("FLUSHALL", "FLUSHDB") and behind or name == "BITFIELD" and "FAIL" in words or name == "LTRIM" or a_change_only_there(words)

    def make_database(self):
        """A SWAPDB tells tracking clients more here than there."""
        return self.pick([["SELECT", self.pick([0, 0, 1])], ["DBSIZE"], ["SCAN", 0, "COUNT", 1000]])


for _name, _weight in {"make_tracking": 15, "make_caching": 6, "make_state": 8, "make_look": 30, "make_script": 10, "make_transaction": 12, "make_database": 2, "make_flush": 0.5}.items():
    getattr(TrackingGenerator, _name).weight = _weight


def ends_tracking(words):
    return " ".join(str(word).upper() for word in words[:3]) in ("RESET", "CLIENT TRACKING OFF")


def comparable_tracking(words, reply):
    if str(words[0]).upper() == "HELLO":
        return reply[0]
    if reply[0] == "-" and b" overlaps with an existing prefix " in reply[1]:
        return "of several, either may be named"
    return comparable_types(words, reply)


class TrackingPair(Pair):
    """One client at each server, with the same ID at both. Redis cannot reach the ID of a proxy's client, so that is translated."""

    connect = Hearing

    def __init__(self, ours_port, theirs_port, name, past, own_ids):
        super().__init__(ours_port, theirs_port, 2, comparable_tracking, excused)
        self.name, self.past = name, past
        while (ids := [int(side.call("CLIENT", "ID")[1]) for side in (self.ours, self.theirs)])[0] != ids[1]:
            if ids[0] >= 2**52:
                own_ids[ids[1]] = ids[0]
                break
            if ids[0] < ids[1]:
                self.ours.close()
                self.ours = Hearing(ours_port)
            else:
                self.theirs.close()
                self.theirs = Hearing(theirs_port)
        self.id, self.ours.own_ids = ids[1], own_ids
        self._opted = self.leaving = False
        self.inherits = False  # it goes on hearing for others that have gone, here only
        self._heard = 0

    def call_all(self, commands):
        self.past.append(f"{self.name}: {commands}")
        self._opted = [str(word).upper() for word in commands[-1][:2]] == ["CLIENT", "CACHING"]
        return super().call_all(commands)

    def _answer(self, words):
        reply = super()._answer(words)
        self.compare(f"before the reply to {words}")
        return reply

    def queues(self):
        return self._queued is not None

    def ask(self):
        """Sends a PING, behind which nothing is on its way any more; not where that would count as a command."""
        self._asked = not self._opted and not self.queues()
        if self._asked:
            self.ours.send("PING")
            self.theirs.send("PING")

    def hear(self):
        """How much it has heard since the last time."""
        if self._asked:
            self.ours.read()
            self.theirs.read()
            self.compare("after all replies")
        heard, self._heard = self._heard, 0
        return heard

    def compare(self, place):
        ours, theirs = self.ours.take(), self.theirs.take()
        assert ours == theirs or self.inherits and set(theirs) <= set(ours), f"{self.name} hears {place}\n  ours:   {ours}\n  theirs: {theirs}\nlast commands:\n{self._past()}"
        self._heard += len(theirs)

    def _past(self):
        return "\n".join(self.past[-25:])
