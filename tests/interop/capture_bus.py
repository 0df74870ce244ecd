#!/usr/bin/env python3
"""Records what real redis-servers say to each other on the cluster bus: the lines of tests/unit/node/cluster/golden_messages.h.

  capture_bus.py > golden_messages.txt

Starts three primaries and a replica on loopback, each of which announces a relay's port as its bus port, and makes them
send one message of each type: a manual failover, a publication of each kind, a death, and a return. Prints a line for each
kind of message: its name and its bytes in hexadecimal; <00*1250> is a byte and how often it comes.
"""

import itertools
import pathlib
import socket
import sys
import threading

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration/support"))
from harness import REDIS, Workspace, free_port, poll, redis_cli  # noqa: E402

NAMES = "ping pong meet fail publish vote_request vote update start_manual_failover module publish_to_shard".split()
found = {}


def note(message):
    kind = int.from_bytes(message[12:14], "big")
    name = NAMES[kind]
    if kind < 3 and int.from_bytes(message[14:16], "big"):
        name += "_with_gossip"
    if kind < 3 and int.from_bytes(message[2214:2216], "big"):
        name += "_with_hostname"
    found.setdefault(name, message)


def pump(source, sink):
    pending = b""
    while data := source.recv(65536):
        sink.sendall(data)
        pending += data
        while len(pending) >= 8 and len(pending) >= (length := int.from_bytes(pending[4:8], "big")):
            note(pending[:length])
            pending = pending[length:]
    sink.shutdown(socket.SHUT_WR)


def relay(listener, port):
    while True:
        near, _ = listener.accept()
        far = socket.create_connection(("127.0.0.1", port))
        for ends in ((near, far), (far, near)):
            threading.Thread(target=quietly, args=ends, daemon=True).start()


def quietly(source, sink):
    try:
        pump(source, sink)
    except OSError:
        pass


def text(message):
    runs = ((byte, len(list(run))) for byte, run in itertools.groupby(message))
    return "".join(f"{byte:02x}" * count if count < 8 else f"<{byte:02x}*{count}>" for byte, count in runs)


def main():
    with Workspace(REDIS) as space:
        nodes = []
        for i in range(4):
            bus, listener = free_port(), socket.create_server(("127.0.0.1", free_port()))
            threading.Thread(target=relay, args=(listener, bus), daemon=True).start()
            nodes.append(
                space.node(
                    f"node{i}",
                    f'cluster-enabled yes\ncluster-node-timeout 1000\ncluster-port {bus}\nsave ""\n'
                    f"cluster-announce-bus-port {listener.getsockname()[1]}\ncluster-announce-ip 127.0.0.1\n"
                    + ("cluster-announce-hostname node-1.example\n" if i == 1 else ""),
                )
            )
            nodes[i].bus = listener.getsockname()[1]
        for i, node in enumerate(nodes):
            redis_cli(node.port, "CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            redis_cli(nodes[0].port, "CLUSTER", "MEET", "127.0.0.1", node.port, node.bus)
            if i < 3:
                redis_cli(node.port, "CLUSTER", "ADDSLOTSRANGE", i * 5000, 16383 if i == 2 else i * 5000 + 4999)
        everywhere = lambda word: all(word in redis_cli(n.port, "CLUSTER", "INFO") for n in nodes)  # noqa: E731
        poll(lambda: everywhere("cluster_known_nodes:4"), 20, "all know all")
        first = redis_cli(nodes[0].port, "CLUSTER", "MYID").strip()
        poll(lambda: "OK" in redis_cli(nodes[3].port, "CLUSTER", "REPLICATE", first), 20, "a replica")
        poll(lambda: "master_link_status:up" in redis_cli(nodes[3].port, "INFO", "replication"), 20, "in sync")
        poll(lambda: everywhere("cluster_state:ok"), 20, "state ok")
        redis_cli(nodes[1].port, "PUBLISH", "news", "hello")
        redis_cli(nodes[0].port, "SPUBLISH", "{x}news", "")
        redis_cli(nodes[0].port, "SPUBLISH", "shard", "hello")
        role = lambda i: redis_cli(nodes[i].port, "ROLE").split()[0]  # noqa: E731
        redis_cli(nodes[3].port, "CLUSTER", "FAILOVER")
        poll(lambda: role(3) == "master" and role(0) == "slave", 20, "the manual failover")
        poll(lambda: "master_link_status:up" in redis_cli(nodes[0].port, "INFO", "replication"), 20, "in sync")
        nodes[3].pause()
        poll(lambda: role(0) == "master", 30, "the failover")
        nodes[3].resume()
        poll(lambda: role(3) == "slave", 30, "the return")
        poll(lambda: {"update", "fail", "vote"} <= found.keys(), 10, "all messages")
    for name, message in sorted(found.items()):
        print(name, text(message))


if __name__ == "__main__":
    main()
