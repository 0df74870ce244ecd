"""Several shards hold their elections at the same moment, as before the reboot of a host that has their primaries."""

import contextlib
import socket
import time

import pytest

from cluster import Cluster, Writer, info
from harness import Workspace, poll, time_limit

pytestmark = pytest.mark.ours


def test_all_shards_fail_over_together(space: Workspace) -> None:
    cluster = Cluster(space, timeout=15000).create()
    writer = Writer(cluster.nodes)
    writer.wait_for_more()
    replicas = [cluster.replicas_of(primary)[0] for primary in cluster.primaries()]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection(("127.0.0.1", node.port), 20)) for node in replicas]
        began = time.monotonic()
        for client in clients:
            client.sendall(b"CLUSTER FAILOVER\r\n")
        assert [client.recv(200) for client in clients] == [b"+OK\r\n"] * 3
    poll(lambda: all(info(node)["role"] == "master" for node in replicas), 20, "all replicas have taken over")
    time_limit(time.monotonic() - began < 1, "a replica has waited for its election to time out")
    cluster.wait_ok()
    writer.stop()
    assert not writer.missing()
