"""Clusters of Holdfast alone, and with every second node a redis-server 7.0, as redis-cli and clients see them."""

import re
import socket
import ssl

import pytest

from certificates import Certificates
from cluster import Cluster, Writer, info, node_id, node_lines, slots_of
from harness import HOLDFAST, REDIS, free_port, poll, time_limit

KINDS = [(HOLDFAST,) * 6, (HOLDFAST, REDIS) * 3]


@pytest.fixture(params=KINDS, ids=["ours", "mixed"])
def cluster(request, space, kind):
    kinds = request.param if kind == HOLDFAST else (REDIS,) * 6
    return Cluster(space, kinds).create()


def test_redis_cli_finds_the_cluster_whole(cluster):
    first = cluster.nodes[0]
    for node in cluster.nodes:
        assert "[OK] All 16384 slots covered" in cluster.manage("check", f"127.0.0.1:{node.port}")
    said = cluster.manage("info", f"127.0.0.1:{first.port}")
    assert "[OK] 0 keys in 3 masters" in said, said
    assert cluster.manage("call", f"127.0.0.1:{first.port}", "PING").count("PONG") == 6
    flags = sorted(line[1].replace("myself,", "") for line in node_lines(first).values())
    assert flags == ["master"] * 3 + ["slave"] * 3


def test_a_killed_primary_is_replaced_and_comes_back_as_a_replica(cluster):
    writer = Writer(cluster.nodes)
    writer.wait_for_more()
    for victim in cluster.primaries()[:2]:
        heir = cluster.replicas_of(victim)[0]
        victim.kill()
        poll(lambda: info(heir)["role"] == "master", 20, "the replica takes over")
        writer.wait_for_more()
        again = cluster.restart(victim)
        poll(lambda: info(again)["role"] == "slave" and info(again)["master_link_status"] == "up", 20, "it follows")
        cluster.wait_ok()
    writer.stop()


def test_a_manual_failover_loses_nothing(cluster):
    writer = Writer(cluster.nodes)
    for how in ([], [], ["TAKEOVER"]):
        writer.wait_for_more()
        primary = cluster.primaries()[0]
        heir = cluster.replicas_of(primary)[0]
        assert heir.cli("CLUSTER", "FAILOVER", *how) == "OK\n"
        poll(lambda: info(heir)["role"] == "master" and info(primary)["role"] == "slave", 10, "the roles change")
        cluster.wait_ok()
        if not how:
            writer.wait_for_more()
            assert writer.missing() == 0
    writer.stop()


@pytest.mark.ours
@pytest.mark.quick
def test_a_primary_that_is_told_to_end_hands_over_first(space):
    """A redis-server does not, and its replica waits until it counts as dead."""
    cluster = Cluster(space, timeout=15000).create()
    writer = Writer(cluster.nodes)
    writer.wait_for_more()
    for primary in cluster.primaries():
        heir = cluster.replicas_of(primary)[0]
        poll(lambda: f"{heir.port}" in "".join(slots_of(primary)), 10, "the primary knows that its replica has data")
        assert primary.stop() == 0
        assert info(heir)["role"] == "master"
        writer.wait_for_more()
        cluster.restart(primary)
        cluster.wait_ok()
    writer.stop()
    assert writer.missing() == 0
    time_limit(writer.longest < 5)
    for node in cluster.nodes:  # all at once: nobody is left to take over
        node.child.terminate()
    assert [node.wait_exit(20) for node in cluster.nodes] == [0] * 6


def test_all_nodes_come_back_as_they_were(cluster):
    writer = Writer(cluster.nodes)
    writer.wait_for_more()
    writer.stop()
    before = {node.port: (node_id(node), info(node)["role"]) for node in cluster.nodes}
    for node in cluster.nodes:
        assert node.cli("SAVE") == "OK\n"
    for node in list(cluster.nodes):
        node.kill()
    for node in list(cluster.nodes):
        cluster.restart(node)
    cluster.wait_ok()
    assert {node.port: (node_id(node), info(node)["role"]) for node in cluster.nodes} == before
    assert writer.missing() == 0


def test_publications_reach_all_nodes(cluster):
    with cluster.nodes[0].client() as client:
        listener = client.pubsub()
        listener.subscribe("news")
        assert listener.get_message(timeout=5)["type"] == "subscribe"
        for node in cluster.nodes:
            node.cli("PUBLISH", "news", f"from {node.port}")
        heard = [listener.get_message(timeout=5)["data"] for _ in cluster.nodes]
        assert sorted(heard) == sorted(f"from {node.port}" for node in cluster.nodes)


def test_a_member_at_a_new_port_is_found(cluster):
    replica = cluster.replicas_of(cluster.primaries()[0])[0]
    name = node_id(replica)
    replica.stop()
    cluster.space.processes.remove(replica)
    conf = replica.folder / f"{replica.name}.conf"
    conf.write_text(re.sub(r"cluster-port \d+", f"cluster-port {free_port()}", conf.read_text()))
    moved = cluster.space.node(replica.name, kind=replica.kind)
    cluster.nodes[cluster.nodes.index(replica)] = moved
    cluster.wait_ok()
    assert all(f":{moved.port}@" in node_lines(node)[name][0] for node in cluster.nodes)


def test_members_may_announce_names_as_their_addresses(space, kind):
    """As in compose files, where addresses change."""
    kinds = (HOLDFAST, REDIS, HOLDFAST, REDIS) if kind == HOLDFAST else (REDIS,) * 4
    cluster = Cluster(space, kinds, "cluster-announce-ip localhost\n", timeout=2000)
    replica = cluster.nodes.pop(2)
    cluster.create(replicas=0)
    cluster.manage("add-node", f"127.0.0.1:{replica.port}@{replica.bus}", f"127.0.0.1:{cluster.nodes[0].port}", "--cluster-slave")
    cluster.nodes.append(replica)
    cluster.wait_ok()
    assert all(line[0].startswith("localhost:") for node in cluster.nodes for line in node_lines(node).values())


def test_an_encrypted_bus_wants_certificates(space, kind):
    """Whatever is asked of clients."""
    space.certificates = Certificates(space.folder)
    kinds = (HOLDFAST, REDIS, HOLDFAST) if kind == HOLDFAST else (REDIS,) * 3
    cluster = Cluster(space, kinds, "tls-cluster yes\ntls-auth-clients no\n", timeout=2000).create(replicas=0)
    context = ssl.create_default_context(cafile=space.certificates.authority)
    context.check_hostname = False
    for node, ports in ((node, (node.port, node.bus)) for node in cluster.nodes):
        for port in ports:
            with socket.create_connection(("127.0.0.1", port), 5) as plain, context.wrap_socket(plain) as stranger:
                if port == node.port:
                    stranger.sendall(b"PING\r\n")
                    assert stranger.recv(100) == b"+PONG\r\n"
                else:
                    with pytest.raises(ssl.SSLError, match="certificate required"):
                        stranger.recv(100)


@pytest.mark.ours
def test_replication_goes_without_tls_beside_an_encrypted_bus(space):
    """The replicas of redis-server 7.0 try the TLS port and stay without a link."""
    options = Certificates(space.folder).options()
    conf = "".join(f"{name} {value}\n" for name, value in zip(options[::2], options[1::2])) + "tls-cluster yes\n"
    # A node abandons CLUSTER MEET after the node timeout, and redis-cli then waits forever. No node fails in this test, so
    # it uses the default timeout, which leaves a busy machine enough time for the TLS handshakes.
    cluster = Cluster(space, (), conf, timeout=15000)
    for _ in range(6):
        cluster.add(conf=f"tls-port {free_port()}\n")
    cluster.create()
    for node in cluster.primaries():
        assert len(cluster.replicas_of(node)) == 1  # by the plain port
