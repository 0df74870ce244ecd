"""Client-side caching: the memory of what the server notes about who has read what, and the cost for reads and writes."""

import contextlib
import threading

from clients import load
from servers import Connection, Failure, Server

ONE, MANY = "1M keys read by 1 tracking client", "1M keys read by 100 tracking clients"
READ, WRITE = "GET by tracking clients, pipeline 32", "SET of keys that a client has read, pipeline 32"
BATCH = 1000


class Reader(Connection):
    """A tracking client."""

    def __init__(self, port):
        super().__init__(port, timeout=120)
        self.finish(b"HELLO 3\r\nCLIENT TRACKING ON\r\n")

    def finish(self, requests=b""):
        """Sends the requests; returns all that comes, up to the last reply."""
        self.socket.sendall(requests + b"ECHO finished\r\n")
        return self.take()

    def take(self):
        taken, end = [], b""
        while end != b"finished\r\n":
            taken.append(self.socket.recv(1 << 20))
            if not taken[-1]:
                raise Failure("the server closed a tracking client")
            end = (end + taken[-1])[-10:]
        return b"".join(taken)


def reads(keys):
    """A look at each key, many in one request."""
    return b"".join(
        b"*%d\r\n$6\r\nEXISTS\r\n" % (BATCH + 1) + b"".join(b"$16\r\nkey:%012d\r\n" % key for key in range(first, first + BATCH))
        for first in range(0, keys, BATCH)
    )  # fmt: skip


def caching(bench):
    keys = bench.keys()
    requests = reads(keys)
    for make in bench.in_turn(floor=False):
        with Server(make, tracking_table_max_keys=0) as server:
            bench.fill(server)
            memory(bench, server, requests)
    with bench.paused_servers(bench.fill, tracking_table_max_keys=0) as servers:
        bench.take_turns("reads and writes of tracked keys", servers, lambda server, piece: speed(bench, server, piece, requests))


def memory(bench, server, requests):
    before = bench.settled(server)
    with contextlib.ExitStack() as stack:
        for work, count in ((ONE, 1), (MANY, 99)):
            for _ in range(count):
                stack.enter_context(Reader(server.port)).finish(requests)
            bench.record(work, server.make, 0, bytes_per_key=(bench.settled(server) - before) / bench.keys())


def speed(bench, server, piece, requests):
    """The writes leave nothing that is tracked, so that all pieces begin alike."""
    options = {"connections": 50, "pipeline": 32, "keys": bench.keys(), "seed": bench.round + 1}
    timing = {"seconds": bench.size(1, 0.7, 0.5), "warmup": bench.size(0.2, 0.2, 0.05)}
    bench.record_load(READ, server, piece, load(server, "GET key:{key}", first="CLIENT TRACKING ON", **timing, **options))
    with Reader(server.port) as reader:
        reader.finish(requests)
        heard = []
        thread = threading.Thread(target=lambda: heard.append(reader.take()))
        thread.start()
        try:
            bench.record_load(WRITE, server, piece, load(server, "SET key:{seq} {value}", requests=bench.keys(), **options))
        finally:
            reader.socket.sendall(b"ECHO finished\r\n")
            thread.join()
        if (count := heard[0].count(b"key:")) != bench.keys():
            raise Failure(f"{server.make.name} told of {count:,} of {bench.keys():,} keys")
