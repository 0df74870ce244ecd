"""For every reason to refuse or delay writes, the reply to a write, the health checks, the metrics and the page agree."""

import contextlib
import dataclasses
import re
import socket

import pytest
import redis

from harness import Group, free_port, poll
from prometheus_server import fetch
from strict_orders import LEADER, fence, order, record

pytestmark = pytest.mark.ours

PLAIN = 'save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\nshutdown-on-sigterm nosave now force\n'
STRICT = PLAIN + "strict-mode yes\n"


@dataclasses.dataclass
class Reports:
    """What a node says over HTTP about its writes."""

    primary: int  # the status of /primary
    health: int
    reasons: set  # those of holdfast_writes_refused that are 1
    page: str  # the state in the page's heading


WRITABLE = Reports(200, 200, set(), "writable")


def reports(node):
    metrics = fetch(node.http_port, "/metrics")[1]
    page = fetch(node.http_port, "/")[1]
    heading = re.search(r"<h1.*?<strong>(.*?)</strong>", page)
    return Reports(
        fetch(node.http_port, "/primary")[0],
        fetch(node.http_port, "/health")[0],
        set(re.findall(r'^holdfast_writes_refused\{reason="(\w+)"\} 1$', metrics, re.M)),
        heading.group(1) if heading else page,
    )


@contextlib.contextmanager
def sent(node, line):
    """Sends an inline command, and yields a function that reads its reply."""
    with socket.create_connection(node.address, timeout=60) as connection:
        connection.sendall(line.encode() + b"\r\n")
        yield lambda: connection.recv(1000).decode()


def write(node):
    with sent(node, "SET key value") as reply:
        return reply()


def wait_for_reports(node, expected):
    seen = []

    def agree():
        seen[:] = [reports(node)]
        return seen[0] == expected

    try:
        poll(agree, 30, "the reports agree")
    except AssertionError:
        assert seen == [expected]


def expect(node, expected, reply):
    """The reports come first, because they must not depend on a client's attempt to write."""
    wait_for_reports(node, expected)
    if reply != "-BUSY":  # A busy node does not reply to INFO.
        assert (node.info("replication")["write_obstacle"] == "none") == (reply == "+OK")
    assert write(node).startswith(reply)


def refusing(reason, primary=200):
    return Reports(primary, 503, {reason}, "NOT WRITABLE")


def configure(node, name, value):
    with node.client() as client:
        client.config_set(name, value)


@pytest.mark.parametrize("policy", ["noeviction", "volatile-lru"])
def test_full_memory(space, policy):
    node = space.node("node", PLAIN + f"maxmemory-policy {policy}\n", http=True)
    expect(node, WRITABLE, "+OK")
    configure(node, "maxmemory", 1)
    expect(node, refusing("memory"), "-OOM")
    configure(node, "maxmemory", 0)
    expect(node, WRITABLE, "+OK")


def test_a_failed_save(space):
    node = space.node("node", PLAIN + "save 3600 1\n", http=True)
    obstacle = node.folder / "dump.rdb"
    obstacle.mkdir()
    node.cli("BGSAVE")
    expect(node, refusing("disk"), "-MISCONF")
    obstacle.rmdir()
    node.cli("SAVE")
    expect(node, WRITABLE, "+OK")


def test_too_few_replicas(space):
    node = space.node("node", PLAIN + "min-replicas-to-write 1\n", http=True)
    expect(node, refusing("replicas"), "-NOREPLICAS")
    space.node("replica", PLAIN + f"replicaof 127.0.0.1 {node.port}\n")
    expect(node, WRITABLE, "+OK")


def test_a_cluster_that_is_down(space):
    node = space.node("node", PLAIN + f"cluster-enabled yes\ncluster-port {free_port()}\n", http=True)
    expect(node, refusing("cluster"), "-CLUSTERDOWN")
    node.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    expect(node, WRITABLE, "+OK")


def test_a_busy_script(space):
    node = space.node("node", PLAIN + "busy-reply-threshold 10\n", http=True)
    with sent(node, 'EVAL "while true do end" 0'):
        expect(node, refusing("script"), "-BUSY")
        node.cli("SCRIPT", "KILL")
    expect(node, WRITABLE, "+OK")


def test_loading(space):
    node = space.node("node", PLAIN)
    with node.client() as client:
        client.mset({f"key:{i}": i for i in range(10_000)})
        client.save()
    node.stop()
    node = space.node("node", PLAIN + "key-load-delay 20000\nloading-process-events-interval-bytes 1024\n", http=True, wait=False)
    expect(node, Reports(503, 503, {"loading"}, "loading its data"), "-LOADING")


def test_recovery_after_a_crash(space):
    node = space.node("node", PLAIN + "primary-recovery-timeout 600000\n")
    replica = space.node("replica", PLAIN + f"replicaof 127.0.0.1 {node.port}\n")
    poll(lambda: list(node.folder.glob("*.state")), 20, "the primary has noted its replica")
    replica.pause()
    node.kill()
    node = space.node("node", port=node.port, http=True, wait=False)
    expect(node, Reports(503, 503, {"loading"}, "loading its data"), "-LOADING")
    replica.resume()
    expect(node, WRITABLE, "+OK")


def test_a_replica(space):
    primary = space.node("primary", PLAIN)
    node = space.node("node", PLAIN + f"replicaof 127.0.0.1 {primary.port}\n", http=True)
    expect(node, Reports(503, 200, set(), "in sync"), "-READONLY")


def test_an_isolated_primary(space):
    group = Group(space, replicas=0, sentinels=1, http=True, node_conf=PLAIN + "isolated-primary-timeout 3000\n", down_after_ms=1000)
    poll(lambda: group.primary.info("replication")["known_sentinels"] == 1, 20, "the primary knows its sentinel")
    group.sentinels[0].pause()
    expect(group.primary, refusing("isolation", primary=503), "-NOREPLICAS")
    group.sentinels[0].resume()
    expect(group.primary, WRITABLE, "+OK")


def test_a_pause_delays_writes_and_fails_no_check(space):
    node = space.node("node", PLAIN, http=True)
    node.cli("CLIENT", "PAUSE", 600_000, "WRITE")
    with sent(node, "SET key value") as reply:
        wait_for_reports(node, Reports(200, 200, set(), "writes are paused"))
        assert node.cli("EXISTS", "key").strip() == "0"
        node.cli("CLIENT", "UNPAUSE")
        assert reply().startswith("+OK")
    expect(node, WRITABLE, "+OK")


@pytest.fixture
def strict_pair(space):
    """A strict-mode primary and its replica, after the first election."""
    primary = space.node("primary", STRICT, http=True)
    replica = space.node("replica", STRICT + f"replicaof 127.0.0.1 {primary.port}\n")
    expect(primary, refusing("replicas", primary=503), "-NOREPLICAS")  # no sentinel has confirmed it yet
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica is in sync")
    (own, position), (other, _) = fence(primary, 1), fence(replica, 1)
    order(primary, "NO", "ONE", 1, LEADER, position, record(1, [own, other]))
    order(replica, "127.0.0.1", primary.port, 1)
    poll(lambda: write(primary).startswith("+OK"), 20, "the primary accepts writes")
    expect(primary, WRITABLE, "+OK")
    return primary, replica


def test_a_fenced_strict_primary(strict_pair):
    primary, _ = strict_pair
    fence(primary, 2)
    expect(primary, refusing("replicas", primary=503), "-NOREPLICAS")


def test_a_partitioned_strict_primary(strict_pair):
    primary, replica = strict_pair
    replica.kill()
    wait_for_reports(primary, refusing("replicas", primary=503))  # although no client has tried to write
    with primary.client() as client, pytest.raises(redis.exceptions.ConnectionError):
        client.set("key", "value")  # waits for the voter until it is disconnected
    expect(primary, refusing("replicas", primary=503), "-NOREPLICAS")
