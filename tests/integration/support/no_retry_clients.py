"""Clients that keep one connection each and never retry. Each knows the reply that every request must get.

An error, a closed connection, or a write that is lost or applied twice ends the client with a `failure`.
"""

import threading

from differential import Bare
from harness import SLOW, poll

DATABASE = 3  # not the default, so that a connection that forgets its SELECT misses its keys
REPLY_SECONDS = 120 * SLOW
PAUSE_SECONDS = 0.02
END = "end"
OK, QUEUED, NIL = ("+", b"OK"), ("+", b"QUEUED"), ("$",)


def integer(value):
    return (":", b"%d" % value)


def bulk(value):
    return ("$", str(value).encode())


def array(*items):
    return ("*", list(items))


def transaction(*pipeline):
    """Wraps pairs of a command and its expected reply in MULTI and EXEC."""
    return [(["MULTI"], OK), *((words, QUEUED) for words, _ in pipeline), (["EXEC"], array(*(reply for _, reply in pipeline)))]


def strings_of(node):
    with node.client(db=DATABASE) as client:
        return {key: client.get(key) for key in client.keys()}


class Client(threading.Thread):
    """Calls step(n) for n = 1, 2, ... with a pause in between, unless `hurry` is set."""

    def __init__(self, port, hurry):
        super().__init__(name=type(self).__name__, daemon=True)
        self.connection, self.hurry = Bare(port, REPLY_SECONDS), hurry
        self.steps, self.ending, self.failure = 0, False, None
        self.expect(["SELECT", DATABASE], OK)
        self.expect(["CLIENT", "SETNAME", self.name], OK)
        self.prepare()

    def prepare(self):
        pass

    def finish(self):
        self.expect(["CLIENT", "GETNAME"], bulk(self.name))

    def strings(self):
        """Returns the string keys that the client has written, with their values."""
        return {}

    def expect(self, words, expected):
        self.expect_all([(words, expected)])

    def expect_all(self, pipeline):
        self.connection.send_all([words for words, _ in pipeline])
        for words, expected in pipeline:
            reply = self.connection.read()
            assert reply == expected, f"{words!s:.200} was answered with {reply!s:.200} instead of {expected!s:.200}"

    def work(self):
        while not self.ending:
            self.step(self.steps + 1)
            self.steps += 1
            self.hurry.wait(PAUSE_SECONDS)

    def run(self):
        try:
            self.work()
            self.finish()
        except Exception as error:
            self.failure = f"{self.name}, step {self.steps + 1}: {error!r}"
        finally:
            self.connection.close()


class Counter(Client):
    def step(self, n):
        self.expect(["INCR", "counter"], integer(n))

    def strings(self):
        return {"counter": self.steps}


class Pipeline(Client):
    """Each read is followed by a write that changes its result, so a read that is executed again gets another reply."""

    REPEATS = 4

    def step(self, n):
        pipeline = []
        for value in range((n - 1) * self.REPEATS, n * self.REPEATS):
            pipeline += [
                (["GET", "pipelined"], bulk(value) if value else NIL),
                (["INCR", "pipelined"], integer(value + 1)),
                (["RPUSH", "batch", value, "x"], integer(2)),
                (["LRANGE", "batch", 0, -1], array(bulk(value), bulk("x"))),
                (["DEL", "batch"], integer(1)),
            ]
        self.expect_all(pipeline)

    def strings(self):
        return {"pipelined": self.steps * self.REPEATS}


class LargeReads(Client):
    """Pipelines large reads before writes. Some writes leave the value alone, and others replace it."""

    @staticmethod
    def page(n):
        return f"{n:010}" * 1000

    def prepare(self):
        self.expect(["SET", "page", self.page(0)], OK)

    def step(self, n):
        old = bulk(self.page(n - 1))
        read, replace = (["GET", "page"], old), (["SET", "page", self.page(n)], OK)
        extend, count = (["EXPIRE", "page", 86400], integer(1)), (["INCR", "views"], integer(n))
        variants = [
            [[read, extend, read, count], [replace]],
            [[read, count, read, replace]],
            [[(["GETEX", "page", "EX", 86400], old), count], [read, replace]],
            [transaction(read, extend, count), transaction(read, replace)],
            [[*transaction(read, count), replace]],
        ]
        for pipeline in variants[n % len(variants)]:
            self.expect_all(pipeline)

    def strings(self):
        return {"page": self.page(self.steps), "views": self.steps}


class Identified(Client):
    """Uses RESP3 and has asked for its ID, which adds to the state that the proxy restores."""

    def prepare(self):
        assert self.connection.call("HELLO", 3)[0] == "%"

    def step(self, n):
        reply = self.connection.call("CLIENT", "ID")
        assert reply[0] == ":", f"CLIENT ID was answered with {reply}"
        self.expect_all([(["INCR", "identified"], integer(n)), (["GET", "missing"], ("_", b""))])

    def strings(self):
        return {"identified": self.steps}


class Transaction(Client):
    """Sends its transactions alternately as a pipeline and command by command, so that a failover can meet an open MULTI."""

    def step(self, n):
        commands = transaction((["INCR", "credit"], integer(n)), (["DECR", "debit"], integer(-n)))
        for pipeline in [commands] if n % 2 else [[command] for command in commands]:
            self.expect_all(pipeline)

    def strings(self):
        return {"credit": self.steps, "debit": -self.steps}


class Script(Client):
    """Loads its script once, so every later primary must already have it."""

    def prepare(self):
        self.sha = self.connection.call("SCRIPT", "LOAD", "return {redis.call('INCR', KEYS[1]), ARGV[1]}")[1]

    def step(self, n):
        self.expect(["EVALSHA", self.sha, 1, "scripted", n], array(integer(n), bulk(n)))

    def strings(self):
        return {"scripted": self.steps}


class Sender(Client):
    """Sends 1, 2, ... and then END with `command`. The reply depends on how far the receiver is."""

    def step(self, n):
        reply = self.connection.call(*self.command, n)
        assert reply[0] == ":", f"{self.command} was answered with {reply}"

    def finish(self):
        self.step(END)
        super().finish()


class Receiver(Client):
    """Must receive 1, 2, ... until END."""

    def work(self):
        while (item := self.receive()) != bulk(END):
            assert item == bulk(self.steps + 1), f"received {item}"
            self.steps += 1


class Producer(Sender):
    command = ("RPUSH", "queue")


class Consumer(Receiver):
    def receive(self):
        item = self.connection.call("BLMOVE", "queue", "taken", "LEFT", "RIGHT", 0)
        assert item[0] == "$", f"BLMOVE was answered with {item}"
        self.expect(["LPOP", "taken", 2], array(item))
        return item


class Publisher(Sender):
    command = ("PUBLISH", "news")


class Subscriber(Receiver):
    def prepare(self):
        self.expect(["SUBSCRIBE", "news"], array(bulk("subscribe"), bulk("news"), integer(1)))

    def receive(self):
        message = self.connection.read()
        assert message[0] == "*" and message[1][:2] == [bulk("message"), bulk("news")], f"received {message}"
        return message[1][2]

    def finish(self):
        self.expect(["UNSUBSCRIBE"], array(bulk("unsubscribe"), bulk("news"), integer(0)))
        super().finish()


class Clients:
    """One client of each kind. Use it as a context manager."""

    KINDS = (Counter, Pipeline, LargeReads, Identified, Transaction, Script, Producer, Consumer, Publisher, Subscriber)

    def __init__(self, port):
        self.hurry = threading.Event()
        self.all = {kind: kind(port, self.hurry) for kind in self.KINDS}

    def __enter__(self):
        for client in self.all.values():
            client.start()
        return self

    def __exit__(self, *_):
        for client in self.all.values():
            client.ending = True

    def check(self):
        failures = [client.failure for client in self.all.values() if client.failure]
        assert not failures, "\n".join(failures)

    def steps(self):
        return sum(client.steps for client in self.all.values())

    def wait_progress(self):
        """Waits until each client has completed a step that it began after this call."""
        before = {client: client.steps for client in self.all.values()}

        def progressed():
            self.check()
            return all(client.steps >= steps + 2 for client, steps in before.items())

        poll(progressed, 60, "every client makes progress", 0.005)

    def finish(self):
        """Ends the clients. Returns all keys that must now be in DATABASE, with their values."""
        self.__exit__()
        poll(lambda: self.check() or not any(client.is_alive() for client in self.all.values()), 60, "the clients end")
        self.check()
        assert self.all[Consumer].steps == self.all[Producer].steps
        assert self.all[Subscriber].steps == self.all[Publisher].steps
        return {key: str(value) for client in self.all.values() for key, value in client.strings().items()}
