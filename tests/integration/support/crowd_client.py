"""A client of the crowd (test_crowd.py): it sends random pipelines in random pieces, and holds every reply to its request.

What it knows: how many replies each request gets, what ECHO and EXEC answer, and that no message stands inside of a reply.
"""

import re
import socket
import time
from collections import deque

MESSAGES = {b"message", b"pmessage", b"smessage", b"invalidate", b"tracking-redir-broken"}
CONFIRMATIONS = {b"subscribe", b"unsubscribe", b"psubscribe", b"punsubscribe", b"ssubscribe", b"sunsubscribe"}
MONITORED = re.compile(rb"\d{10}\.\d{6} \[\d+ ")
NUMBER = re.compile(rb"[-+]?\d+")
FLOAT = re.compile(rb"-?inf|nan|-?\d+(\.\d+)?(e[-+]?\d+)?")
AGAIN = 0.1  # seconds without an answer after which a client that switched its replies off asks again


class Incomplete(Exception):
    pass


class Broken(AssertionError):
    """The server said what its protocol does not allow."""


def check(holds, what):
    if not holds:
        raise Broken(what)


def first_word(items):
    return items[0][1] if items and items[0][0] == b"$" else None


def parse(data, at, depth=0):
    """The reply that begins there, as (type, value), and where it ends."""
    end = data.find(b"\r\n", at)
    if end < 0:
        check(len(data) - at < 1_000_000, f"an endless line: {data[at:at + 200]!r}")
        raise Incomplete
    kind, text = data[at:at + 1], data[at + 1:end]
    at = end + 2
    if kind in b"+-":
        check(b"\n" not in text, f"a line end inside of {text!r}")
        check(depth == 0 or not MONITORED.match(text), f"a line of MONITOR inside of a reply: {text!r}")
        return (kind, text), at
    if kind == b":" or kind == b"(":
        check(NUMBER.fullmatch(text), f"no number: {text!r}")
        return (kind, text), at
    if kind == b"_" or kind == b"#":
        check(text in ((b"t", b"f") if kind == b"#" else (b"",)), f"neither true, false nor null: {text!r}")
        return (kind, text), at
    if kind == b",":
        check(FLOAT.fullmatch(text), f"no double: {text!r}")
        return (kind, text), at
    check(kind and kind in b"$=*~>%", f"no type: {kind + text[:200]!r}")
    check(NUMBER.fullmatch(text), f"no length: {kind + text[:200]!r}")
    count = int(text)
    if count == -1 and kind in b"$*":
        return (kind, None), at
    check(count >= 0, f"a length of {count}")
    if kind in b"$=":
        if len(data) < at + count + 2:
            raise Incomplete
        check(data[at + count:at + count + 2] == b"\r\n", f"{data[at:at + count + 2][-200:]!r} does not end after {count} bytes")
        return (kind, data[at:at + count]), at + count + 2
    items = []
    for _ in range(count * 2 if kind == b"%" else count):
        item, at = parse(data, at, depth + 1)
        items.append(item)
    if depth > 0 and first_word(items) in MESSAGES:
        raise Broken(f"a message inside of a reply: {items!r}")
    return (kind, items), at


class Request:
    def __init__(self, words, replies=1, token=None):
        self.words = words
        self.replies = replies  # that are still to come, if it is not refused
        self.token = token  # what it answers

    @property
    def name(self):
        return str(self.words[0]).upper()


class Client:
    """`may_end`: others may have its connection closed."""

    def __init__(self, port, random, may_end):
        self.port = port
        self.random = random
        self.may_end = may_end
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=20)
        self.socket.setblocking(False)
        self.id = None
        self.leaving = False  # it has closed its direction, or asked to be closed
        self.ended = False
        self.replies = 0
        self.heard = 0
        self.errors = 0
        self.busy = False  # the last reply says that a script runs
        self._input = b""
        self._output = b""
        self._requests = deque()
        self._past = deque(maxlen=40)
        self._queued = []
        self._protocol = 2
        self._lost_count = None  # a token: the replies before it are not counted
        self._tokens = 0
        self._progress = time.monotonic()

    def fileno(self):
        return self.socket.fileno()

    def end_input(self):
        """Closes its own direction only."""
        self.leaving = True
        try:
            self.socket.shutdown(socket.SHUT_WR)
        except OSError:
            self.close()

    def close(self):
        self.ended = True
        self.socket.close()

    def idle(self):
        """Whether every request has its reply."""
        return not (self._requests or self._output or self._lost_count)

    def counted(self):
        """Whether each reply belongs to a request."""
        return self._lost_count is None

    def wants_to_send(self):
        return bool(self._output)

    # --- Requests.

    def token(self):
        self._tokens += 1
        return b"<%d>" % self._tokens

    def request(self, *words, replies=1, token=None):
        self._requests.append(Request(words, replies, token))
        self._add(words)

    def lose_count(self, commands):
        """Sends what changes CLIENT REPLY. From there on replies count again when a PING is answered."""
        for words in commands:
            self._add(words)
        self._ask_again()

    def _ask_again(self):
        self._lost_count = self.token()
        self._add(("CLIENT", "REPLY", "ON"))
        self._add(("PING", self._lost_count))

    def _add(self, words):
        self._past.append(("sent", words))
        words = [w if isinstance(w, bytes) else str(w).encode() for w in words]
        self._output += b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)
        self._progress = time.monotonic()

    def send(self):
        """A piece of what is to be sent."""
        size = self.random.choice([1, 7, 50, 400, 5000, 100_000, 100_000, 1_000_000])
        try:
            self._output = self._output[self.socket.send(self._output[:size]):]
        except BlockingIOError:
            pass
        except OSError as error:
            self._over(error)

    # --- Replies.

    def receive(self):
        try:
            data = self.socket.recv(self.random.choice([100, 65536, 1_000_000]))
        except BlockingIOError:
            return
        except OSError as error:
            return self._over(error)
        if not data:
            return self._over("end")
        self._progress = time.monotonic()
        self._input += data
        at = 0
        try:
            while at < len(self._input):
                reply, at = parse(self._input, at)
                self._take(reply)
        except Incomplete:
            pass
        except Broken as broken:
            raise Broken(f"{broken}\nits input: {self._input[max(0, at - 300):at + 300]!r}\n{self.past()}") from None
        self._input = self._input[at:]

    def look_at_clock(self, patience):
        waited = time.monotonic() - self._progress
        if self._lost_count and waited > AGAIN and not (self._requests or self._output or self.leaving):
            self._ask_again()
        if waited > patience and not self.idle():
            raise Broken(f"no reply for {waited:.1f} s\nits input: {self._input[:300]!r}\n{self.past()}")

    def past(self):
        waiting = [r.words for r in list(self._requests)[:5]]
        lines = "\n".join(f"  {way} {str(what)[:300]}" for way, what in self._past)
        return f"client {self.id}, RESP{self._protocol}, waits for {str(waiting)[:1000]}; its past:\n{lines}"

    def _over(self, reason):
        if not (self.may_end or self.leaving):
            raise Broken(f"the connection was closed ({reason})\n{self.past()}")
        self.close()

    def _take(self, reply):
        kind, value = reply
        self._past.append(("got", reply))
        first = first_word(value) if kind in (b">", b"*") else None
        if first in MESSAGES or (kind == b"+" and MONITORED.match(value)):
            self.heard += 1
            return
        if self._lost_count and not self._requests:
            if value == self._lost_count or (first == b"pong" and value[1][1] == self._lost_count):
                self._lost_count = None
            return
        check(self._requests, f"a reply to no request: {reply!r}")
        request = self._requests[0]
        self.replies += 1
        refused = kind == b"-"
        self.errors += refused
        self.busy = refused and value.startswith(b"BUSY ")
        if kind in b"_#,(=~>%" and self._protocol == 2:
            check(request.name == "HELLO", f"RESP3 in RESP2: {reply!r}")
        if first in CONFIRMATIONS:
            check(str(first, "ascii").upper() == request.name, f"{reply!r} for {request.words!r}")
            request.replies -= 1
            if request.replies > 0:
                return
        else:
            check(kind != b">", f"an unknown message: {reply!r}")
            self._compare(request, reply)
        self._requests.popleft()

    def _compare(self, request, reply):
        kind, value = reply
        name = request.name
        if reply == (b"+", b"QUEUED"):
            self._queued.append(request)
        elif kind == b"-":
            pass
        elif request.token is not None:
            check(value == request.token, f"{reply!r} for {request.words!r}")
        elif name == "MULTI":
            self._queued = []
        elif name == "EXEC" and kind == b"*" and value is not None:
            check(len(value) == len(self._queued), f"{len(value)} replies to {len(self._queued)} queued commands: {reply!r}")
            for queued, answer in zip(self._queued, value):
                check(queued.token is None or answer[0] == b"-" or answer[1] == queued.token, f"{answer!r} for {queued.words!r}")
        elif name == "HELLO":
            self._protocol = 3 if kind == b"%" else 2
        elif name == "RESET":
            check(value == b"RESET", f"{reply!r} for RESET")
            self._protocol = 2
        elif name == "CLIENT" and request.words[1] == "ID":
            check(kind == b":", f"{reply!r} for CLIENT ID")
            self.id = int(value)
