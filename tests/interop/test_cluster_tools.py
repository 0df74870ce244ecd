"""redis-cli --cluster at work on a cluster under load: no acknowledged write may be lost."""

import pytest

from cluster import PLAIN, Cluster, Writer, info, node_id, node_lines
from harness import HOLDFAST, REDIS, poll
from newer_servers import newer_server

KINDS = [(HOLDFAST,) * 3, (HOLDFAST, REDIS, HOLDFAST)]


@pytest.fixture(params=KINDS, ids=["ours", "mixed"])
def cluster(request, space, kind):
    # Nobody dies here, and a machine with much to do must not look as if.
    return Cluster(space, request.param if kind == HOLDFAST else (REDIS,) * 3, timeout=5000).create(replicas=0)


@pytest.fixture
def writer(cluster):
    """Writes while the test does its work, and then finds everything."""
    writer = Writer(cluster.nodes)
    writer.wait_for_more(500)
    yield writer
    writer.wait_for_more()
    writer.stop()
    assert writer.missing() == 0
    assert not any("CROSSSLOT" in error or "ERR" in error for error in writer.errors), writer.errors


def place(node):
    return f"127.0.0.1:{node.port}"


def checked(cluster):
    said = cluster.manage("check", place(cluster.nodes[0]))
    assert "[OK] All nodes agree about slots configuration" in said and "[OK] All 16384 slots covered" in said, said
    assert "ing state" not in said, said


def owned(node):
    return sum(b - a + 1 for a, b in (map(int, (r.split("-") * 2)[:2]) for r in node_lines(node)[node_id(node)][7:]))


def test_reshard(cluster, writer):
    source, target = cluster.nodes[:2]
    for there, back in ((source, target), (target, source)):
        before = owned(back)
        said = cluster.manage("reshard", place(source), "--cluster-from", node_id(there), "--cluster-to", node_id(back),
                              "--cluster-slots", 400, "--cluster-yes", seconds=120)
        assert "Moving slot" in said and "ERR" not in said, said[-2000:]
        assert owned(back) == before + 400
    checked(cluster)


@pytest.mark.ours
def test_the_tool_of_valkey_moves_slots(space):
    """It first asks how many databases there are. The conf file of one node is from a Valkey that had more."""
    tool = newer_server("valkey=9.1.0").with_name("valkey-cli")
    cluster = Cluster(space, (HOLDFAST,) * 2, timeout=5000)
    assert "without effect here: cluster-databases" in cluster.add(conf="cluster-databases 16\n").log()
    cluster.create(replicas=0)
    with cluster.client() as client:
        assert all(client.set(number, number) for number in range(300))
    target = cluster.nodes[1]
    before = owned(target), int(target.cli("DBSIZE"))
    moving = space.run("valkey-cli", [tool, "--cluster", "reshard", place(target), "--cluster-from", "all", "--cluster-to", node_id(target),
                                      "--cluster-slots", 100, "--cluster-yes"])
    assert moving.wait_exit(60) == 0
    assert owned(target) > before[0] and int(target.cli("DBSIZE")) > before[1]
    with cluster.client() as client:
        assert all(client.get(number) == str(number) for number in range(300))


def test_nodes_come_and_go(cluster, writer):
    """add-node, rebalance onto it, empty it again, del-node."""
    fresh = cluster.add(cluster.nodes[0].kind, "fresh")
    bus = cluster.nodes[0]
    said = cluster.manage("add-node", f"{place(fresh)}@{fresh.bus}", place(bus))
    assert "[OK] New node added correctly" in said, said
    cluster.wait_acquainted()
    said = cluster.manage("rebalance", place(bus), "--cluster-use-empty-masters", "--cluster-weight", f"{node_id(fresh)}=0.1",
                          seconds=200)
    assert "Moving" in said and "ERR" not in said, said[-2000:]
    assert 500 < owned(fresh) < 550
    said = cluster.manage("rebalance", place(bus), "--cluster-weight", f"{node_id(fresh)}=0", seconds=200)
    assert "ERR" not in said, said[-2000:]
    name = node_id(fresh)
    said = cluster.manage("del-node", place(bus), name)
    assert "CLUSTER RESET" in said and "ERR" not in said, said
    poll(lambda: all(name not in node_lines(n) for n in cluster.nodes[:3]), 10, "it is forgotten")
    assert "cluster_known_nodes:1" in fresh.cli("CLUSTER", "INFO")
    cluster.nodes.remove(fresh)
    checked(cluster)


def test_a_replica_is_added(cluster, writer):
    fresh = cluster.add(cluster.nodes[0].kind, "fresh")
    said = cluster.manage("add-node", f"{place(fresh)}@{fresh.bus}", place(cluster.nodes[0]), "--cluster-slave")
    assert "[OK] New node added correctly" in said, said
    poll(lambda: info(fresh)["role"] == "slave" and info(fresh)["master_link_status"] == "up", 20, "it follows")
    cluster.wait_ok()


@pytest.mark.ours
def test_a_replica_is_seen_and_deleted_while_it_loads(cluster):
    writer = Writer(cluster.nodes)
    writer.wait_for_more(4500)
    writer.stop()
    delay_us = 8_000_000 // int(cluster.nodes[0].cli("DBSIZE"))
    fresh = cluster.add(conf=f"key-load-delay {delay_us}\nloading-process-events-interval-bytes 1024\n")
    said = cluster.manage("add-node", f"{place(fresh)}@{fresh.bus}", place(cluster.nodes[0]), "--cluster-slave")
    assert "[OK] New node added correctly" in said, said
    poll(lambda: fresh.info("persistence")["loading"], 20, "it loads", 0.002)
    assert "1 additional replica(s)" in cluster.manage("check", place(fresh))
    said = cluster.manage("del-node", place(cluster.nodes[0]), node_id(fresh))
    assert "CLUSTER RESET" in said and "ERR" not in said and "LOADING" not in said, said
    assert "cluster_known_nodes:1" in fresh.cli("CLUSTER", "INFO")
    poll(lambda: info(fresh)["role"] == "master" and fresh.cli("DBSIZE") == "0\n", 60, "it is empty and alone")
    cluster.nodes.remove(fresh)
    assert writer.missing() == 0


def test_fix_ends_what_a_broken_reshard_left(cluster, writer):
    source, target = cluster.nodes[:2]
    slot = int(node_lines(source)[node_id(source)][7].split("-")[0])
    assert target.cli("CLUSTER", "SETSLOT", slot, "IMPORTING", node_id(source)) == "OK\n"
    assert source.cli("CLUSTER", "SETSLOT", slot, "MIGRATING", node_id(target)) == "OK\n"
    assert "in importing state" in cluster.manage("check", place(source))
    cluster.manage("fix", place(source), seconds=60)
    poll(lambda: "ing state" not in cluster.manage("check", place(source)), 10, "no slot is open")
    checked(cluster)


def test_import_backup_and_timeout(cluster, space):
    alone = space.node("alone", PLAIN, kind=REDIS)
    with alone.client() as client:
        for i in range(300):
            client.set(f"old:{i}", i)
        client.rpush("a list", *range(500))
    said = cluster.manage("import", place(cluster.nodes[0]), "--cluster-from", place(alone), "--cluster-copy", seconds=60)
    assert "Migrating" in said and "ERR" not in said, said[-2000:]
    with cluster.client() as client:
        assert all(client.get(f"old:{i}") == str(i) for i in range(300))
        assert client.llen("a list") == 500
    folder = space.subfolder("backup")
    said = cluster.manage("backup", place(cluster.nodes[0]), folder, seconds=60)
    assert "[OK] Backup created into" in said, said
    assert len(list(folder.glob("*.rdb"))) == 3
    said = cluster.manage("set-timeout", place(cluster.nodes[0]), 3000)
    assert "3 OK, 0 ERR" in said, said
    assert all("3000" in node.cli("CONFIG", "GET", "cluster-node-timeout") for node in cluster.nodes)
