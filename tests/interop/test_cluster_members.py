"""What clusters have had since Redis 7.2, among Holdfast nodes and beside Redis 8 and Valkey: shard IDs, both ports of a member,
addresses for clients, and a FORGET that spreads. Also MEET by name, and what a clean shutdown saves."""

import pytest
import redis

from certificates import Certificates
from cluster import Cluster, info, node_id, node_lines
from harness import HOLDFAST, REDIS, free_port, poll
from newer_servers import newer_server

pytestmark = pytest.mark.ours
REDIS_8, VALKEY = "redis=8.8.0", "valkey=9.1.0"


def program(name):
    return name if name in (HOLDFAST, REDIS) else str(newer_server(name))


def with_both_ports(space, kinds, conf=""):
    """Returns unconnected nodes whose `port` is the plain one, and their certificates."""
    files = Certificates(space.folder)
    options = files.options()
    conf += "".join(f"{name} {value}\n" for name, value in zip(options[::2], options[1::2]))
    cluster = Cluster(space, (), conf, timeout=2000)
    for kind in kinds:
        port = free_port()
        cluster.add(program(kind), conf=f"tls-port {port}\n").tls_port = port
    return cluster, files


def join(cluster, primary, host="127.0.0.1"):
    """Gives one node all slots, and introduces the others to it."""
    assert primary.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383) == "OK\n"
    for node in cluster.nodes:
        if node is not primary:
            assert node.cli("CLUSTER", "MEET", host, primary.port, primary.bus) == "OK\n"
    cluster.wait_acquainted()


def replicate(replica, primary):
    assert replica.cli("CLUSTER", "REPLICATE", node_id(primary)) == "OK\n"
    poll(lambda: info(replica).get("master_link_status") == "up", 20, "the replica has its link")


def shown_ports(port, **tls):
    with redis.Redis("127.0.0.1", port, decode_responses=True, **tls) as client:
        lines = client.execute_command("CLUSTER", "NODES").splitlines()
    return sorted(int(line.split()[1].split("@")[0].rsplit(":", 1)[1]) for line in lines)


@pytest.mark.parametrize("peer", [HOLDFAST, REDIS_8, VALKEY])
def test_ports_shard_ids_and_forget_are_shared(space, peer):
    cluster, files = with_both_ports(space, (HOLDFAST, peer, HOLDFAST, HOLDFAST))
    first, other, replica, spare = cluster.nodes
    join(cluster, first)
    plain, encrypted = sorted(n.port for n in cluster.nodes), sorted(n.tls_port for n in cluster.nodes)
    for node in cluster.nodes:
        poll(lambda n=node: shown_ports(n.tls_port, **files.client()) == encrypted, 20, "TLS clients are shown the TLS ports")
        assert shown_ports(node.port) == plain

    replicate(other, first)
    replicate(replica, first)
    poll(lambda: len({n.cli("CLUSTER", "MYSHARDID") for n in (first, other, replica)}) == 1, 20, "the shard has one ID")
    assert spare.cli("CLUSTER", "MYSHARDID") != first.cli("CLUSTER", "MYSHARDID")

    for victim, told, witness in ((spare, first, other), (replica, other, first)):
        name = node_id(victim)
        victim.kill()
        assert told.cli("CLUSTER", "FORGET", name) == "OK\n"
        poll(lambda: name not in node_lines(witness), 20, "the FORGET spreads")


@pytest.mark.parametrize("peer", [REDIS, REDIS_8, VALKEY])
def test_a_peer_and_holdfast_start_from_each_others_file(space, peer):
    cluster = Cluster(space, (HOLDFAST, HOLDFAST), timeout=2000)
    primary, node = cluster.nodes
    join(cluster, primary)
    replicate(node, primary)
    for kind in (program(peer), HOLDFAST):
        node.stop()
        node.kind = kind
        node = cluster.restart(node)
        cluster.wait_ok()
        assert info(node)["master_port"] == primary.port
    assert node.cli("CLUSTER", "MYSHARDID") == primary.cli("CLUSTER", "MYSHARDID")


@pytest.mark.parametrize("kinds", [(HOLDFAST, HOLDFAST), (HOLDFAST, VALKEY), (VALKEY, HOLDFAST)], ids="-".join)
def test_clients_are_given_their_own_address(space, kinds):
    cluster = Cluster(space, (), timeout=2000)
    primary = cluster.add(program(kinds[0]))
    replica = cluster.add(program(kinds[1]))
    join(cluster, primary)
    assert primary.cli("CONFIG", "SET", "cluster-announce-client-ipv4", "127.0.0.9", "cluster-announce-client-port", 7) == "OK\n"
    poll(lambda: "MOVED 15495 127.0.0.9:7" in replica.cli("SET", "a", 1), 20, "clients are sent to the announced address")
    replicate(replica, primary)


def test_a_restarted_replica_finds_the_plain_port_beside_an_encrypted_bus(space):
    cluster, _ = with_both_ports(space, (HOLDFAST, HOLDFAST), "tls-cluster yes\n")
    primary, replica = cluster.nodes
    join(cluster, primary)
    replicate(replica, primary)
    replica.stop()
    again = cluster.restart(replica)
    poll(lambda: info(again)["master_link_status"] == "up", 20, "the replica has its link again")


def test_the_bus_cannot_be_changed_while_it_runs(space):
    (node,) = with_both_ports(space, (HOLDFAST,))[0].nodes
    assert "cannot switch" in node.cli("CONFIG", "SET", "tls-cluster", "yes")
    assert node.cli("CONFIG", "GET", "tls-cluster").split() == ["tls-cluster", "no"]
    assert node.cli("CONFIG", "SET", "tls-port", free_port()) == "OK\n"


def test_nodes_that_met_by_name_know_each_other_after_an_immediate_shutdown(space):
    cluster = Cluster(space, (HOLDFAST,) * 2, "bind 127.0.0.1\n", timeout=2000)
    first, second = cluster.nodes
    name = node_id(second)
    with first.client() as client:
        client.execute_command("CLUSTER", "MEET", "localhost", second.port, second.bus)
        poll(lambda: name in client.execute_command("CLUSTER", "NODES"), 20, "they meet", 0.002)
    assert first.stop() == 0
    assert f"{name} 127.0.0.1:{second.port}@" in (first.folder / "nodes.conf").read_text()
