"""nodes.conf: its lock, its mistakes, slow and full disks; and a bus port at which strangers knock."""

import socket
import time

import pytest

from cluster import PLAIN, Cluster, node_id, node_lines
from faulty_disk import Disk, start_to_fail
from harness import HOLDFAST, REDIS, free_port, poll, time_limit

ALL_SLOTS = ("CLUSTER", "ADDSLOTSRANGE", 0, 16383)


def alone(space, name="node0", conf="", **options):
    return space.node(name, f"{PLAIN}cluster-enabled yes\ncluster-port {free_port()}\n{conf}", **options)


def refusal(space, name, conf, kind=None):
    """What a node says that does not start."""
    node = alone(space, name, conf, wait=False, kind=kind)
    assert node.wait_exit(20) != 0
    return node.log()


@pytest.mark.parametrize("first, second", [(None, None), (None, REDIS), (REDIS, None)], ids=["ours", "redis-later", "redis-first"])
def test_a_file_belongs_to_one_node(space, first, second):
    conf = f"cluster-config-file {space.folder}/nodes.conf\n"
    owner = alone(space, "owner", conf, kind=first)
    owner.cli(*ALL_SLOTS)  # replaces the file
    poll(lambda: "0-16383" in (space.folder / "nodes.conf").read_text(), 5, "the slots are saved")
    assert "nodes.conf" in refusal(space, "late", conf, second)
    owner.stop()
    again = alone(space, "late", conf, kind=second)
    assert "cluster_slots_assigned:16384" in again.cli("CLUSTER", "INFO")


@pytest.mark.ours
def test_a_file_that_cannot_be_read_ends_the_start(space):
    path = space.subfolder("node0") / "nodes.conf"
    path.write_text("what is this?\n")
    assert "nodes.conf" in refusal(space, "node0", "")
    assert path.read_text() == "what is this?\n"


@pytest.mark.ours
def test_a_file_that_cannot_be_written_ends_the_start(space):
    disk = Disk(space)
    conf = f"{PLAIN}cluster-enabled yes\ncluster-port {free_port()}\n"
    disk.rules("write ENOSPC *nodes.conf*")
    assert "nodes.conf" in start_to_fail(disk, conf)
    disk.rules()
    disk.start().stop()


@pytest.mark.ours
def test_clients_do_not_wait_for_a_slow_file(space):
    """Only a command that changes the cluster does."""
    disk = Disk(space)
    node = disk.start(f"{PLAIN}cluster-enabled yes\ncluster-node-timeout 500\ncluster-port {free_port()}\n")
    other = alone(space, "other")
    node.cli(*ALL_SLOTS)
    poll(lambda: "cluster_state:ok" in node.cli("CLUSTER", "INFO"), 10, "it serves")
    disk.rules("sync delay *nodes.conf* us=700000")
    bus = next(line.split("cluster-port ")[1] for line in (disk.home / "node.conf").read_text().splitlines() if "cluster-port" in line)
    other.cli("CLUSTER", "MEET", "127.0.0.1", node.port, bus)  # from outside: it has a member to save
    longest = 0.0
    with node.client() as client:
        end = time.monotonic() + 3
        while time.monotonic() < end:
            begun = time.monotonic()
            client.set("key", "value")
            longest = max(longest, time.monotonic() - begun)
    node.wait_log("slow disk", 5)
    time_limit(longest < 0.3, longest)

    # With an fsync that outlasts the test, writes are acknowledged while the next change is still unsaved.
    disk.rules("sync delay *nodes.conf* us=600000000")
    third = alone(space, "third")
    name = third.cli("CLUSTER", "MYID").strip()
    third.cli("CLUSTER", "MEET", "127.0.0.1", node.port, bus)
    poll(lambda: any(name in path.read_text() for path in disk.data.glob("*nodes.conf*")), 20, "the node writes its new file")
    with node.client() as client:
        assert all(client.set("key", i) for i in range(100))
    assert name not in (disk.data / "nodes.conf").read_text()
    node.kill()


@pytest.mark.ours
def test_a_full_disk_does_not_end_a_node(space):
    disk = Disk(space)
    node = disk.start(f"{PLAIN}cluster-enabled yes\ncluster-port {free_port()}\n")
    node.cli(*ALL_SLOTS)
    disk.rules("write ENOSPC *nodes.conf*")
    assert "ERR" in node.cli("CLUSTER", "SAVECONFIG")
    # Whoever gives a slot away forgets it when its taker says OK.
    assert "ERR" in node.cli("CLUSTER", "SETSLOT", 1, "NODE", node.cli("CLUSTER", "MYID").strip())
    disk.rules()
    poll(lambda: node.cli("CLUSTER", "SAVECONFIG") == "OK\n", 5, "the disk has room again")
    poll(lambda: "cluster_state:ok" in node.cli("CLUSTER", "INFO"), 10, "it serves again")


def beside(other, disk):
    """A node on this disk that has joined the other one."""
    bus = free_port()
    node = disk.start(f"{PLAIN}cluster-enabled yes\ncluster-port {bus}\n")
    other.cli("CLUSTER", "MEET", "127.0.0.1", node.port, bus)
    poll(lambda: node_id(other) in node_lines(node) and node_id(node) in node_lines(other), 10, "they know each other")
    return node


@pytest.mark.ours
def test_a_slot_is_migrating_on_disk_before_its_keys_leave(space):
    """Else its source would, after a crash, answer for the keys that have left that they do not exist."""
    disk, target = Disk(space), alone(space, "target")
    source = beside(target, disk)
    source.cli(*ALL_SLOTS)
    disk.rules("sync delay *nodes.conf* us=300000")
    assert source.cli("CLUSTER", "SETSLOT", 1, "MIGRATING", node_id(target)) == "OK\n"
    assert "[1->-" in next(disk.home.rglob("nodes.conf")).read_text()
    disk.rules("write ENOSPC *nodes.conf*")
    assert "ERR" in source.cli("CLUSTER", "SETSLOT", 2, "MIGRATING", node_id(target))
    assert "[2->-" not in source.cli("CLUSTER", "NODES")
    disk.rules()


@pytest.mark.ours
def test_a_takeover_that_cannot_be_saved_is_refused(space):
    """Told only when the disk has room again, it would undo what the primary has written until then."""
    disk, primary = Disk(space), alone(space, "primary")
    primary.cli(*ALL_SLOTS)
    replica = beside(primary, disk)
    replica.cli("CLUSTER", "REPLICATE", node_id(primary))
    poll(lambda: replica.info("replication").get("master_link_status") == "up", 20, "it follows")
    disk.rules("write ENOSPC *nodes.conf*")
    assert "ERR" in replica.cli("CLUSTER", "FAILOVER", "TAKEOVER")
    assert primary.cli("SET", "key", "later") == "OK\n"
    disk.rules()
    poll(lambda: replica.cli("CLUSTER", "SAVECONFIG") == "OK\n", 5, "the disk has room again")
    poll(lambda: replica.cli("DBSIZE") == "1\n", 5, "it has gone on following")
    assert primary.info("stats")["sync_full"] == 1
    assert replica.cli("CLUSTER", "FAILOVER", "TAKEOVER") == "OK\n"
    poll(lambda: replica.cli("GET", "key") == "later\n", 5, "it serves")


@pytest.mark.ours
def test_links_count_for_maxclients(space):
    me, others = "a" * 40, [digit * 40 for digit in "bcde"]
    lines = [f"{me} 127.0.0.1:1@1 myself,master - 0 0 1 connected 0-16383"]
    lines += [f"{other} 127.0.0.1:{free_port()}@{free_port()} master - 0 0 0 connected" for other in others]
    (space.subfolder("node0") / "nodes.conf").write_text("\n".join([*lines, "vars currentEpoch 1 lastVoteEpoch 0\n"]))
    node = alone(space, conf="maxclients 10\n")
    node.wait_log("The 8 cluster bus links .* leave room for 2 clients", 5)
    with node.client() as one, node.client() as another:
        assert one.info("clients")["maxclients"] == 10 and another.ping()
        assert "max number of clients + cluster connections reached" in node.cli("PING")
        for other in others:
            one.execute_command("CLUSTER FORGET", other)
        poll(lambda: node.cli("PING") == "PONG\n", 10, "there is room again")


def test_strangers_at_the_bus_port_change_nothing(space, kind):
    cluster = Cluster(space, [kind] * 3).create(replicas=0)
    before = node_id(cluster.nodes[0])
    strangers = []
    for node in cluster.nodes:
        for text in (b"GET / HTTP/1.1\r\n\r\n", b"\0" * 5000, b"RCmb\xff\xff\xff\xff" + b"x" * 3000, b"RCmb", b""):
            stranger = socket.create_connection(("127.0.0.1", node.bus))
            stranger.sendall(text)
            strangers.append(stranger)
    time.sleep(1.5)  # longer than cluster-node-timeout
    cluster.wait_ok()
    assert node_id(cluster.nodes[0]) == before
    assert all("cluster_known_nodes:3" in node.cli("CLUSTER", "INFO") for node in cluster.nodes)
    for stranger in strangers:
        stranger.close()


@pytest.mark.ours
def test_new_nodes_know_each_other_without_waiting_for_gossip(space):
    """The guide has slots moved once a new node says that it is ok. PINGs are a second apart here."""
    cluster = Cluster(space, [HOLDFAST] * 8, timeout=15000)
    first = cluster.nodes[0]
    first.cli(*ALL_SLOTS)
    for count, node in enumerate(cluster.nodes[1:], 2):
        node.cli("CLUSTER", "MEET", "127.0.0.1", first.port, first.bus)
        poll(lambda: "cluster_state:ok" in node.cli("CLUSTER", "INFO"), 10, "it says that it is ok")
        members = cluster.nodes[:count]
        poll(lambda: all(len(node_lines(member)) == count for member in members), 0.3, "all know each other")
