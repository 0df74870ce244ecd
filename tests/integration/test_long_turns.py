"""Replies and the replication stream leave between slow commands (docs/internals/event-loop.md)."""

import contextlib
import socket

import pytest

from harness import Group, Workspace, poll
from proxies import PlainClient, start_proxy

pytestmark = pytest.mark.ours

NODE = 'save ""\nrepl-diskless-sync-delay 0\n'
# Takes 200 ms unless the key "hurry" exists. Returns its own number, and whether that key existed.
STEP = """local function now() local t = redis.call('time') return t[1] + t[2] / 1e6 end
local hurry, deadline = redis.call('exists', 'hurry'), now() + 0.2
while hurry == 0 and now() < deadline do end
return {redis.call('incr', 'n'), hurry}"""
STEPS = 150  # they fit into one read


@pytest.mark.parametrize("shape, threads, recommended", [("pipeline", 1, False), ("pipeline", 2, True), ("clients", 1, False), ("clients", 2, False)])
def test_others_are_served_between_slow_commands(space: Workspace, shape: str, threads: int, recommended: bool) -> None:
    group = Group(space, sentinels=3 if recommended else 1, down_after_ms=10000, node_conf=f"{NODE}io-threads {threads}\n", strict=recommended)
    port = start_proxy(space, group).port if recommended else group.primary.port
    with contextlib.ExitStack() as stack:
        other, *clients = [stack.enter_context(PlainClient(port)) for _ in range(2 if shape == "pipeline" else STEPS + 1)]
        step, each = ("EVALSHA", other("SCRIPT", "LOAD", STEP), 0), STEPS // len(clients)
        for client in clients:
            client("PING")
        for client in clients:
            client.send(*[step] * each)
        poll(lambda: int(group.nodes[1].cli("GET", "n").strip() or 0) >= 4, 20, "a replica has the first writes")

        def overtakes() -> bool:
            # A request that is read together with the slow ones keeps its place among them, so each attempt has a new client.
            stack.enter_context(PlainClient(port)).send("SET hurry 1")
            return group.nodes[1].cli("GET", "hurry") == "1\n"

        poll(overtakes, 30, "a new request is served", 0.5)
        replies = sorted(client.read() for client in clients for _ in range(each))
    assert [number for number, _ in replies] == list(range(1, STEPS + 1))
    assert replies[-1] == [STEPS, 1]


@pytest.mark.parametrize("threads", [1, 2])
def test_postponed_requests_survive_the_end_of_input(space: Workspace, threads: int) -> None:
    node = space.node("node", f"{NODE}io-threads {threads}\n")
    with PlainClient(node.port) as client:
        client.send(*[("EVAL", STEP, 0)] * 4)
        client.socket.shutdown(socket.SHUT_WR)
        assert [client.read()[0] for _ in range(4)] == [1, 2, 3, 4]
    with PlainClient(node.port) as client:
        client.send(*[("EVAL", STEP, 0)] * 4)
    poll(lambda: node.cli("GET", "n") == "8\n", 20, "the pipeline of the client that has left is complete")
    poll(lambda: node.info("clients")["connected_clients"] == 1, 20, "its connection is closed")


def test_a_postponed_client_hears_of_a_busy_script(space: Workspace) -> None:
    node = space.node("node", f"{NODE}busy-reply-threshold 3000\n")
    with PlainClient(node.port) as client, PlainClient(node.port) as endless:
        client.send(*[("EVALSHA", client("SCRIPT", "LOAD", STEP), 0)] * STEPS)
        assert client.read() == [1, 0]
        endless.send(("EVAL", "while true do end", 0))
        assert "BUSY" in str([client.read() for _ in range(STEPS - 1)][-1])
        client("SCRIPT KILL")
        assert "SCRIPT KILL" in str(endless.read())
