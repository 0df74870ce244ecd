"""Many clients that disturb each other at once, on real connections: long scripts, messages, kills, limits, reloads.

The nodes live on, each client gets a whole reply for each request (crowd_client.py), and nothing is left of those that
went. HOLDFAST_CROWD_SEED says which seed is first, HOLDFAST_CROWD_SEEDS how many there are, HOLDFAST_CROWD_SECONDS how long
each takes.
"""

import os
import random
import select
import socket
import struct
import time

import pytest

from crowd_client import Client
from crowd_requests import LIBRARY, Requests
from harness import SLOW, Failure, poll

pytestmark = pytest.mark.ours

FIRST = int(os.environ.get("HOLDFAST_CROWD_SEED", "1"))
SEEDS = int(os.environ.get("HOLDFAST_CROWD_SEEDS", "2"))
SECONDS = float(os.environ.get("HOLDFAST_CROWD_SECONDS", "2"))
PATIENCE = 30 * SLOW
SLACK = 4_000_000  # bytes: the backlog, and what a node keeps for the next clients
CONF = 'save ""\nenable-debug-command yes\nbusy-reply-threshold 2\nrepl-diskless-sync-delay 0\nloglevel warning\n'


class Crowd:
    def __init__(self, seed, nodes):
        self.random = random.Random(seed)
        self.deadly = self.random.random() < 0.5
        self.nodes = nodes
        self.clients = []
        self.size = self.random.randint(10, 30)
        self.requests = Requests(self.random, self.deadly, self.clients, *(node.port for node in nodes))
        self.replies = self.heard = self.errors = self.came = 0

    def run(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            while len(self.clients) < self.size:
                self.enter()
            for client in list(self.clients):
                if client.ended or (client.busy and self.random.random() < 0.95):
                    continue  # a script runs: one that goes on asking is enough
                if client.idle() and not client.leaving:
                    if self.random.random() < 0.02:
                        self.leave(client)
                    else:
                        self.requests.pipeline(client)
                elif self.random.random() < 0.0005:
                    self.leave(client)
            self.turn()
        deadline = time.monotonic() + PATIENCE
        while any(not client.idle() and not client.leaving for client in self.clients):
            assert time.monotonic() < deadline, "replies are missing"
            self.turn()
        for client in self.clients:
            client.close()
        self.forget_ended()

    def enter(self):
        node = self.nodes[self.random.random() < 0.2]
        client = Client(node.port, self.random, self.deadly)
        client.request("CLIENT", "ID")
        if self.random.random() < 0.5:
            client.request("HELLO", 3)
        self.clients.append(client)
        self.came += 1

    def turn(self):
        """Moves bytes for everybody."""
        self.forget_ended()
        senders = [client for client in self.clients if client.wants_to_send()]
        readable, writable, _ = select.select(self.clients, senders, [], 0.01)
        for client in readable:
            client.receive()
        for client in writable:
            if not client.ended:
                client.send()
        for client in self.clients:
            if not client.ended:
                client.look_at_clock(PATIENCE)

    def leave(self, client):
        client.leaving = True
        way = self.random.randrange(4)
        if way == 0:
            client.end_input()
        elif way == 1 and client.counted():
            client.request("QUIT")
        else:
            if way == 2:  # a reset
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()

    def forget_ended(self):
        for client in [client for client in self.clients if client.ended]:
            self.clients.remove(client)
            self.replies += client.replies
            self.heard += client.heard
            self.errors += client.errors


COUNTERS = [
    "connected_clients", "blocked_clients", "clients_in_timeout_table", "tracking_clients", "pubsub_channels", "pubsub_patterns",
    "pubsubshard_channels", "tracking_total_keys", "tracking_total_items", "tracking_total_prefixes",
]  # fmt: skip


def counters(node):
    with node.client() as client:
        info = client.info("everything")
        return {name: info.get(name, 0) for name in COUNTERS}, [c["addr"] for c in client.client_list(_type="normal")][:-1]


def keys(node):
    """Their names, as equal values may be encoded in different ways."""
    found = []
    for db in range(16):
        with node.client(db=db) as client:
            found.append(sorted(client.scan_iter(count=1000)))
    return found


def emptied(node):
    """Its memory without data."""
    with node.client() as client:
        client.config_set("maxmemory", 0)
        client.config_set("maxmemory-clients", 0)
        client.script_flush()
        client.config_resetstat()
        client.slowlog_reset()
        if node.info()["role"] == "master":
            client.flushall()
        return client.info("memory")["used_memory"]


def until(look, enough, what):
    """Polls, and names what was seen last."""
    seen = []

    def looked():
        seen[:] = [look()]
        return enough(seen[0])

    try:
        poll(looked, 20, what)
    except Failure as failure:
        raise Failure(f"{failure}: {seen}") from None


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_clients_that_disturb_each_other_get_their_replies(space, seed):
    print(f"repeat it: HOLDFAST_CROWD_SEED={seed} HOLDFAST_CROWD_SEEDS=1 HOLDFAST_CROWD_SECONDS={SECONDS}")
    conf = CONF
    if seed % 2:
        conf += "appendonly yes\nappendfsync always\n"
    if seed % 3 == 0:
        conf += "io-threads 3\nio-threads-do-reads yes\n"
    primary = space.node("primary", conf)
    primary.client().execute_command("FUNCTION", "LOAD", LIBRARY)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info()["master_link_status"] == "up", 20, "the replica is in sync")
    alone = [(node, counters(node), emptied(node)) for node in (primary, replica)]

    crowd = Crowd(seed, [primary, replica])
    crowd.run(SECONDS)
    print(f"{crowd.came} clients, {crowd.replies} replies, {crowd.errors} of them errors, {crowd.heard} messages")

    poll(lambda: replica.client().replicaof("127.0.0.1", primary.port), 20, "the replica is not loading, and follows the primary")
    poll(lambda: replica.info()["master_link_status"] == "up", 20, "the replica is in sync")
    until(lambda: [keys(node) for node in (primary, replica)], lambda both: both[0] == both[1], "both have the same keys")
    for node, before, memory in alone:
        until(lambda: counters(node), lambda now: now == before, f"{node.name} has the clients it had, {before}")
        until(lambda: emptied(node), lambda now: now < memory + SLACK, f"{node.name} has its memory back, {memory}")
