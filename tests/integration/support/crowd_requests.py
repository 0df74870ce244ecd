"""What a client of the crowd (test_crowd.py) asks for: everything that meets others, their connections and their memory."""

from differential_types import TypeGenerator

SLOW = """
local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end
local function slow(keys, args)
  if args[2] then redis.call('set', keys[1], args[2]) redis.call('publish', 'c1', 'slow') end
  local begin = now()
  while now() - begin < tonumber(args[1]) do end
  if args[3] then redis.call('incr', keys[1]) end
  return args[1]
end
"""
SCRIPT = SLOW + "return slow(KEYS, ARGV)"
LIBRARY = "#!lua name=crowd\n" + SLOW + "redis.register_function('slow', slow)"
CHANNELS = ["c1", "c2", "__keyspace@0__:k1", "__keyevent@0__:set", "__redis__:invalidate"]
PATTERNS = ["c*", "__key*", "__keyspace@0__:k*"]
NOT_ASKED = {"MULTI", "EXEC", "DISCARD", "MIGRATE", "SLAVEOF", "REPLICAOF", "SHUTDOWN", "DEBUG", "CLIENT", "WAIT"}
LISTS = [f"l{i}" for i in range(5)]


class Requests:
    """Adds random requests to clients. `deadly`: also those that close the connections of others."""

    def __init__(self, random, deadly, clients, primary, replica):
        self.random = random
        self.primary, self.replica = primary, replica  # their ports
        self.clients = clients
        self._ordinary = TypeGenerator(random.random())
        self._makers = [
            (self.ordinary, 40), (self.echo, 25), (self.transaction, 10), (self.slow, 1.5), (self.kill_script, 2), (self.blocking, 5),
            (self.wake, 8), (self.subscribe, 4), (self.publish, 8), (self.tracking, 5), (self.own_settings, 4), (self.protocol, 3),
            (self.large, 2), (self.server, 1.5), (self.settings, 1.5), (self.monitor, 0.1), (self.unblock, 1),
        ]  # fmt: skip
        if deadly:
            self._makers += [(self.kill_client, 1), (self.limits, 1), (self.follow, 0.5)]

    def pipeline(self, client):
        makers, weights = zip(*self._makers)
        for maker in self.random.choices(makers, weights, k=self.random.choice([1, 1, 3, 10, 40])):
            maker(client)
        if self.random.random() < 0.1:
            self.silence(client)

    def pick(self, *choices):
        return self.random.choice(choices)

    def maybe(self, *words, chance=0.3):
        return words if self.random.random() < chance else ()

    def some_id(self):
        return self.pick(*[c.id for c in self.clients if c.id] or [1])

    def ordinary(self, client):
        words = self._ordinary.command()
        while str(words[0]).upper() in NOT_ASKED or "BLOCK" in words:
            words = self._ordinary.command()
        if str(words[0]).upper() in ("SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR", "BLPOP", "BRPOP", "BLMOVE", "BLMPOP",
                                     "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX", "BZMPOP"):  # fmt: skip
            return self.blocking(client)
        client.request(*words)

    def echo(self, client):
        token = client.token()
        client.request("ECHO", token, token=token)

    def transaction(self, client):
        if self.random.random() < 0.3:
            client.request("WATCH", self.pick("k1", "k2", "l1"))
        client.request("MULTI")
        makers = {
            self.ordinary: 8, self.echo: 8, self.publish: 4, self.wake: 3, self.blocking: 1, self.tracking: 1, self.slow: 0.3,
            self.subscribe_one: 1, self.server: 0.2,
        }  # fmt: skip
        for maker in self.random.choices(list(makers), list(makers.values()), k=self.random.randint(0, 8)):
            maker(client)
        client.request(self.pick("EXEC", "EXEC", "EXEC", "EXEC", "DISCARD"))

    def slow(self, client):
        arguments = [self.pick("k1", "k2"), self.pick(3, 8, 20, 40), *self.maybe("1", *self.maybe("more"), chance=0.5)]
        client.request(*self.pick(("EVAL", SCRIPT), ("FCALL", "slow")), 1, *arguments)

    def kill_script(self, client):
        client.request(self.pick("SCRIPT", "FUNCTION"), "KILL")

    def blocking(self, client):
        wait = self.pick(0.01, 0.05, 0.2)
        client.request(*self.pick(
            ("BLPOP", *self.random.sample(LISTS, 2), wait), ("BRPOP", "l1", wait), ("BLMOVE", "l1", "l2", "LEFT", "RIGHT", wait),
            ("BLMPOP", wait, 2, "l3", "l4", "LEFT", "COUNT", 3), ("BZPOPMIN", "z1", "z2", wait), ("BZMPOP", wait, 1, "z3", "MAX"),
            ("XREAD", "BLOCK", int(wait * 1000), "STREAMS", "x1", "$"), ("WAIT", 1, int(wait * 1000)),
            ("XREADGROUP", "GROUP", "g", "me", "BLOCK", int(wait * 1000), "STREAMS", "x2", ">"),
        ))  # fmt: skip

    def wake(self, client):
        client.request(*self.pick(
            ("RPUSH", self.pick(*LISTS), "a", "b"), ("LPUSH", "l1", "c"), ("ZADD", self.pick("z1", "z2", "z3"), 1, "m"),
            ("XADD", self.pick("x1", "x2"), "MAXLEN", 20, "*", "f", "v"), ("XGROUP", "CREATE", "x2", "g", "$", "MKSTREAM"),
            ("DEL", "l1", "z1", "x1"), ("SET", "k1", "v", "PX", self.pick(1, 20, 100)),
        ))  # fmt: skip

    def unblock(self, client):
        client.request("CLIENT", "UNBLOCK", self.some_id(), *self.maybe("ERROR"))

    def subscribe(self, client):
        kind, names = self.pick(("SUBSCRIBE", CHANNELS), ("PSUBSCRIBE", PATTERNS), ("SSUBSCRIBE", ["c1", "c2"]))
        names = self.random.sample(names, self.random.randint(1, 2))
        client.request(kind, *names, replies=len(names))
        if self.random.random() < 0.7:
            client.request(kind.replace("SUB", "UNSUB"), *names, replies=len(names))

    def subscribe_one(self, client):
        client.request("SUBSCRIBE", "c1")

    def publish(self, client):
        client.request(self.pick("PUBLISH", "PUBLISH", "SPUBLISH"), self.pick("c1", "c2"), "m" * self.pick(1, 1, 1, 200, 5000))

    def tracking(self, client):
        if self.random.random() < 0.3:
            return client.request("CLIENT", *self.pick(("TRACKING", "OFF"), ("CACHING", "YES"), ("CACHING", "NO"), ("TRACKINGINFO",)))
        mode = self.pick((), (), ("OPTIN",), ("OPTOUT",), ("BCAST",), ("BCAST", "PREFIX", "k"), ("BCAST", "PREFIX", "l", "PREFIX", "z"))
        client.request("CLIENT", "TRACKING", "ON", *mode, *self.maybe("NOLOOP"), *self.maybe("REDIRECT", self.some_id()))

    def own_settings(self, client):
        client.request("CLIENT", *self.pick(
            ("NO-EVICT", self.pick("ON", "OFF")), ("LIST",), ("INFO",), ("SETNAME", "me"), ("GETREDIR",), ("PAUSE", self.pick(1, 20)),
            ("PAUSE", 20, "WRITE"), ("UNPAUSE",),
        ))  # fmt: skip

    def protocol(self, client):
        client.request(*self.pick(("HELLO", 2), ("HELLO", 3), ("HELLO", 3), ("RESET",)))

    def monitor(self, client):
        client.request("MONITOR")

    def large(self, client):
        size = self.pick(20_000, 100_000, 400_000)
        client.request(*self.pick(("SET", "large", "x" * size), ("GET", "large"), ("MGET", "large", "large"), ("ECHO", "y" * size)))

    def server(self, client):
        client.request(*self.pick(
            ("DEBUG", "RELOAD"), ("DEBUG", "SLEEP", 0.005), ("BGSAVE",), ("BGREWRITEAOF",), ("INFO", "everything"), ("FLUSHALL",),
            ("FLUSHALL", "ASYNC"), ("SWAPDB", 0, 1), ("MEMORY", "STATS"), ("SCRIPT", "FLUSH"), ("SLOWLOG", "GET"),
        ))  # fmt: skip

    def settings(self, client):
        client.request("CONFIG", "SET", *self.pick(
            ("maxmemory", self.pick(0, 0, "4mb", "8mb")), ("maxmemory-policy", self.pick("allkeys-lru", "volatile-ttl", "noeviction")),
            ("notify-keyspace-events", self.pick("", "KEA", "KEAnm")), ("busy-reply-threshold", self.pick(1, 2, 5)),
            ("tracking-table-max-keys", self.pick(0, 10, 1000)),
        ))  # fmt: skip

    def limits(self, client):
        client.request("CONFIG", "SET", *self.pick(
            ("maxmemory-clients", self.pick(0, "300kb", "2mb")), ("client-query-buffer-limit", self.pick("1mb", "1gb")),
            ("client-output-buffer-limit", self.pick("normal 0 0 0", "normal 200kb 50kb 1", "pubsub 100kb 20kb 1")),
        ))  # fmt: skip

    def follow(self, client):
        """Makes the replica a primary, or a replica again."""
        if client.port == self.replica:
            client.request("REPLICAOF", *self.pick(("NO", "ONE"), ("127.0.0.1", self.primary)))

    def kill_client(self, client):
        client.request("CLIENT", "KILL", *self.pick(
            ("ID", self.some_id()), ("ID", self.some_id(), "SKIPME", "NO"), ("TYPE", "pubsub"), ("TYPE", "replica"),
            ("TYPE", "normal", "SKIPME", self.pick("YES", "NO")),
        ))  # fmt: skip

    def silence(self, client):
        """Ends a pipeline: what replies are left out is not counted."""
        commands = [("GET", "k1"), ("PUBLISH", "c1", "x"), ("PING",), ("EVAL", SCRIPT, 1, "k1", self.pick(1, 10)), ("GET", "large")]
        client.lose_count([("CLIENT", "REPLY", self.pick("OFF", "SKIP")), *self.random.sample(commands, self.random.randint(1, 4))])
