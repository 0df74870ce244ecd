"""A node with damaged files sets them aside and resyncs, but only once it knows that its group has the data."""

from pathlib import Path

import pytest

from cluster import Cluster
from harness import HOLDFAST, REDIS, Group, Server, Workspace, poll
from replicas import wait_up
from restores import AOF, PLAIN, RDB, wait_data

pytestmark = pytest.mark.ours
LONG = pytest.mark.long
DATA = {f"key:{i}": f"value {i}" for i in range(100)}
INCREMENT = "appendonlydir/*.incr.aof"


def fill(primary: Server, replicas: list[Server]) -> None:
    for replica in replicas:
        wait_up(replica)
        poll(lambda replica=replica: not any(map(replica.info().get, ["aof_rewrite_in_progress", "aof_rewrite_scheduled"])),
             20, "the AOF has its base")
    with primary.client() as client:
        for key, value in DATA.items():
            client.set(key, value)
    wait_data(replicas, DATA)


def damage(node: Server, pattern: str) -> Path:
    path = max(node.folder.glob(pattern))
    content = path.read_bytes()
    middle = len(content) // 2
    path.write_bytes(content[:middle] + bytes(40) + content[middle + 40:])
    return path


def set_aside(node: Server) -> list[bytes]:
    return [path.read_bytes() for path in node.folder.glob("kept-data/*-damaged.*")]


def stopped_replica(space: Workspace, conf: str, kind: str = HOLDFAST) -> tuple[Server, Server]:
    primary = space.node("primary", PLAIN, kind=kind)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    fill(primary, [replica])
    replica.stop()
    return primary, replica


@pytest.mark.parametrize("conf, pattern, source", [
    (AOF, INCREMENT, HOLDFAST),
    pytest.param(RDB, "dump.rdb", HOLDFAST, marks=LONG),
    pytest.param(AOF, "appendonlydir/*.manifest", HOLDFAST, marks=LONG),
    pytest.param(AOF, "appendonlydir/*.base.rdb", REDIS, marks=LONG),
], ids=["increment", "rdb", "manifest", "base"])
def test_a_replica_serves_nothing_until_it_has_resynced(space: Workspace, conf: str, pattern: str, source: str) -> None:
    primary, replica = stopped_replica(space, conf, source)
    content = damage(replica, pattern).read_bytes()
    primary.cli("ACL", "SETUSER", "default", "-psync", "-sync")
    for restarted in (False, True):
        replica = space.node("replica", port=replica.port, wait=False)
        poll(lambda: "MASTERDOWN" in replica.cli("GET", "key:1"), 20, "the replica refuses reads")
        assert replica.info("replication")["slave_priority"] == 0 and content in set_aside(replica)
        if not restarted:
            replica.kill()
    primary.cli("ACL", "SETUSER", "default", "+@all")
    wait_data([replica], DATA)
    poll(lambda: replica.info("replication")["slave_priority"] == 100, 20, "the replica can be promoted again")


@LONG
def test_the_last_copy_stays_in_place(space: Workspace) -> None:
    primary, replica = stopped_replica(space, AOF)
    path = damage(replica, INCREMENT)
    primary.kill()
    space.node("primary", port=primary.port)
    replica = space.node("replica", port=replica.port, wait=False)
    assert replica.wait_exit(90) == 1
    assert path.exists() and not set_aside(replica) and "its files stay in place" in replica.log()


def test_a_file_of_a_newer_version_is_not_damaged(space: Workspace) -> None:
    _, replica = stopped_replica(space, RDB)
    (replica.folder / "dump.rdb").write_bytes(b"REDIS0099")
    assert space.node("replica", port=replica.port, wait=False).wait_exit() == 1
    assert not set_aside(replica)


@LONG
@pytest.mark.parametrize("conf", ["", "primary-recovery-timeout 0\n", "strict-mode yes\n"])
def test_a_damaged_primary_is_replaced_and_rejoins(space: Workspace, conf: str) -> None:
    group = Group(space, node_conf=AOF + conf, strict="strict" in conf, down_after_ms=1000)
    old = group.primary
    fill(old, group.nodes[1:])
    group.wait_settled(identified=True)
    voter = old.info("replication").get("strict_copy")
    old.kill()
    damage(old, INCREMENT)
    back = space.node("primary", port=old.port, wait=False)
    wait_data([group.wait_new_primary(old), back], DATA)
    assert set_aside(back) and back.info("replication")["role"] == "slave"
    assert not group.strict or back.info("replication")["strict_copy"] != voter


@LONG
@pytest.mark.parametrize("role", ["primary", "replica"])
def test_a_damaged_cluster_node_rejoins_its_shard(space: Workspace, role: str) -> None:
    cluster = Cluster(space, conf=AOF).create()
    primary = next(node for node in cluster.primaries() if node.cli("SET", "{a}", 1).strip() == "OK")
    (replica,) = cluster.replicas_of(primary)
    poll(lambda: replica.cli("KEYS", "*").split() == ["{a}"], 20, "the replica has the key")
    poll(lambda: "\nreplica " in next(primary.folder.glob("*.state")).read_text(), 20, "the replica is recorded")
    node = primary if role == "primary" else replica
    node.kill()
    damage(node, "appendonlydir/*.manifest")
    back = space.node(node.name, port=node.port, wait=False)
    poll(lambda: back.cli("KEYS", "*").split() == ["{a}"], 30, "the node has the key again")
    assert set_aside(back) and back.info("replication")["role"] == "slave"
