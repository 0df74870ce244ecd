"""What idle connections cost, and how many a server accepts."""

import contextlib

import machine
from bench import Bench
from servers import Connection, ReplyError, Server


def connections(bench: Bench) -> None:
    """Idle connections, each of which was served once, and the one too many."""
    count = min(bench.size(10_000, 10_000, 100), machine.raise_file_limit() - 200)
    for make in bench.in_turn(floor=False):
        with Server(make, maxclients=count) as server, contextlib.ExitStack() as stack:
            before = server.resident()
            held = [stack.enter_context(Connection(server.port)) for _ in range(count)]
            for connection in held:
                connection.call("PING")
            bench.record(f"{count:,} idle connections", make, 0, bytes_each=(bench.settled(server) - before) / count)
            refused = refusal(server)
            if refused != "ERR max number of clients reached":
                bench.note(f"{make.name}: connection {count + 1} got {refused!r}")
    many_connections(bench)


def many_connections(bench: Bench) -> None:
    """maxclients 20000 under this machine's file limit: what the server makes of it, and whether it serves as many."""
    reachable = machine.raise_file_limit() - 100
    for make in bench.in_turn(floor=False):
        with Server(make, maxclients=20_000) as server, contextlib.ExitStack() as stack:
            served = 0
            while served < min(20_000, reachable):
                try:
                    stack.enter_context(Connection(server.port)).call("PING")
                except (OSError, ReplyError):
                    break
                served += 1
            bench.record("connections served with maxclients 20000", make, 0, count=served)


def refusal(server: Server) -> str:
    try:
        with Connection(server.port) as connection:
            return f"the reply {connection.read()!r}"
    except (ReplyError, OSError) as error:
        return str(error)
