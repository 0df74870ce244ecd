"""Members of a cluster restart with old, lost or planted files, and other servers appear at their addresses."""

import re
import shutil

import pytest
import redis

from cluster import PLAIN, Cluster, info, node_id, node_lines
from harness import HOLDFAST, REDIS, free_port, poll

pytestmark = pytest.mark.ours

KEY = "{b}:key"  # in slot 3300, which the first primary has
RDB = "save 3600 1\n"


def one_replica(space, kinds=(HOLDFAST,) * 4, conf="", timeout=1000):
    """Returns a cluster of three primaries, the first of them, and its replica. Both have KEY."""
    cluster = Cluster(space, kinds[:3], conf, timeout).create(replicas=0)
    primary, replica = cluster.nodes[0], cluster.add(kinds[3])
    replica.cli("CLUSTER", "MEET", "127.0.0.1", primary.port, primary.bus)
    cluster.wait_acquainted()
    assert replica.cli("CLUSTER", "REPLICATE", node_id(primary)) == "OK\n"
    cluster.wait_ok()
    write(primary, "first")
    poll(lambda: all(str(replica.port) in node.cli("CLUSTER", "SLOTS") for node in cluster.nodes), 20, "all know that it has data")
    poll(lambda: node_id(replica) + " " in saved(primary) and "slave" in saved(primary), 10, "the primary has saved its replica")
    poll(lambda: "myself,slave" in saved(replica) and "primaryHeard 0" not in saved(replica), 10, "the replica has saved its role")
    return cluster, primary, replica


def saved(node):
    return (node.folder / "nodes.conf").read_text()


def write(primary, value):
    with primary.client() as client:
        assert client.set(KEY, value) and client.wait(1, 20000) == 1


def wipe(node, keep=()):
    for path in node.folder.iterdir():
        if path.name not in (f"{node.name}.conf", f"{node.name}.log", *keep):
            shutil.rmtree(path) if path.is_dir() else path.unlink()


def served_value(nodes):
    """Returns KEY's value once one of these nodes serves it."""
    not_yet = ("MOVED", "CLUSTERDOWN", "LOADING", "Could not connect")

    def replies():
        return [reply for node in nodes if not (reply := node.cli("GET", KEY).strip()).startswith(not_yet)]

    return poll(replies, 40, "the key's slot is served")[0]


@pytest.mark.parametrize("stranger", [HOLDFAST, REDIS, "standalone"])
def test_a_replica_does_not_copy_another_server_at_its_primarys_address(space, stranger):
    _, primary, replica = one_replica(space, timeout=3000)
    primary.kill()
    conf = PLAIN if stranger == "standalone" else f"{PLAIN}cluster-enabled yes\ncluster-port {primary.bus}\n"
    other = space.node("other", conf, port=primary.port, kind=HOLDFAST if stranger == HOLDFAST else REDIS)
    other.cli("FUNCTION", "LOAD", "#!lua name=other\nredis.register_function('f', function() end)")
    other.cli("SET", KEY, "foreign")
    assert served_value([replica]) == "first"


@pytest.mark.parametrize("replica_kind", [HOLDFAST, REDIS])
def test_a_primary_that_has_only_nodes_conf_is_replaced(space, replica_kind):
    """The node timeout is far longer than the test, so the primary must ask for that itself."""
    cluster, primary, replica = one_replica(space, (HOLDFAST,) * 3 + (replica_kind,), timeout=600000)
    poll(lambda: "hadKeys" in saved(primary), 10, "it has saved that it has keys")
    primary.kill()
    wipe(primary, keep=["nodes.conf"])
    primary = cluster.restart(primary)
    assert served_value([primary, replica]) == "first"
    cluster.wait_ok()
    assert info(replica)["role"] == "master" and primary.cli("DBSIZE") == "1\n"


def test_an_empty_primary_asks_its_replica_even_if_it_has_not_saved_that_it_had_keys(space):
    """Redis leaves such files, and so does version 0.3 if it stops soon after its first write."""
    cluster, primary, replica = one_replica(space, (HOLDFAST,) * 3 + (REDIS,), timeout=600000)
    primary.kill()
    wipe(primary, keep=["nodes.conf"])
    (primary.folder / "nodes.conf").write_text(saved(primary).replace(" hadKeys 1", ""))
    primary = cluster.restart(primary)
    assert served_value([primary, replica]) == "first"


def test_a_replica_takes_over_from_a_redis_that_restarts_empty(space):
    cluster, primary, replica = one_replica(space, (REDIS, HOLDFAST, REDIS, HOLDFAST), timeout=600000)
    primary.kill()
    wipe(primary, keep=["nodes.conf"])
    cluster.restart(primary)
    assert served_value([replica]) == "first"


def test_a_crashed_primary_at_a_new_address_does_not_overwrite_its_replica(space):
    cluster, primary, replica = one_replica(space, conf=RDB, timeout=600000)
    primary.cli("SAVE")
    write(primary, "second")
    primary.kill()
    moved = space.node(primary.name, f"{cluster.conf}cluster-port {free_port()}\n")
    assert served_value([moved, replica]) == "second"


def test_an_empty_primary_waits_for_a_replica_that_starts_late_and_loads_slowly(space):
    cluster, primary, replica = one_replica(space, conf=RDB, timeout=500)
    poll(lambda: "hadKeys" in saved(primary), 10, "it has saved that it has keys")
    replica.stop()
    primary.kill()
    (primary.folder / "dump.rdb").unlink(missing_ok=True)
    primary = space.node(primary.name, port=primary.port, wait=False)
    primary.wait_log("may have the only copy")
    assert primary.cli("GET", KEY).startswith(("LOADING", "CLUSTERDOWN"))
    assert node_id(primary) in node_lines(primary)
    replica = space.node(replica.name, "", "--key-load-delay", 1000000, port=replica.port)
    assert served_value([primary, replica]) == "first"


@pytest.mark.quick
def test_a_primary_that_has_lost_its_aof_yields_to_a_replica_that_missed_writes(space):
    cluster, primary, replica = one_replica(space, conf="appendonly yes\n", timeout=600000)
    poll(lambda: "hadKeys" in saved(primary), 10, "it has saved that it has keys")
    state = primary.folder / f"node-{primary.port}.state"
    poll(lambda: "\nreplica " in state.read_text(), 10, "it has saved its replica")
    replica.stop()
    primary.cli("SET", "{b}:missed", "x" * 1000)
    written = info(primary)["master_repl_offset"]

    def stale_up_to():
        return max(map(int, re.findall(r"stale-up-to (\d+)", state.read_text())), default=0)

    poll(lambda: stale_up_to() > written - 1000, 10, "it has saved that its replica is stale")
    primary.kill()
    shutil.rmtree(primary.folder / "appendonlydir")
    primary = space.node(primary.name, port=primary.port, wait=False)
    replica = cluster.restart(replica)
    assert served_value([primary, replica]) == "first"


def test_a_primary_without_nodes_conf_acknowledges_no_write(space):
    cluster, primary, replica = one_replica(space, conf=f"{RDB}cluster-require-full-coverage no\n")
    primary.cli("SAVE")
    primary.kill()
    (primary.folder / "nodes.conf").unlink()
    primary = cluster.restart(primary)
    assert served_value([replica]) == "first"
    assert primary.cli("SET", KEY, "lost").startswith("CLUSTERDOWN")


@pytest.mark.parametrize("timeout, expected", [(600000, "first"), (1000, "second")], ids=["in-time", "late"])
def test_a_backup_wins_unless_the_successor_has_served_for_the_node_timeout(space, timeout, expected):
    cluster, primary, replica = one_replica(space, conf=RDB, timeout=timeout)
    primary.cli("SAVE")
    backup = (primary.folder / "dump.rdb").read_bytes()
    write(primary, "second")
    primary.stop()
    assert info(replica)["role"] == "master"
    if expected == "second":
        poll(lambda: "fail" in replica.cli("CLUSTER", "NODES"), 20, "the node timeout has passed")
    (primary.folder / "dump.rdb").write_bytes(backup)
    primary = cluster.restart(primary)
    poll(lambda: "up" in (info(primary).get("master_link_status"), info(replica).get("master_link_status")), 30, "one follows the other")
    assert served_value([primary, replica]) == expected


def test_nodes_on_one_port_at_two_addresses_of_a_host_replicate(space):
    bus = free_port()
    conf = f"{PLAIN}cluster-enabled yes\ncluster-port {bus}\n"
    primary = space.node("primary", f"{conf}bind 127.0.0.1\n")
    primary.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    second = space.node("replica", f"{conf}bind 127.0.0.2\nbind-source-addr 127.0.0.2\n", port=primary.port, wait=False)
    second.wait_log("Ready to accept")
    with redis.Redis("127.0.0.2", primary.port, decode_responses=True) as replica:
        replica.execute_command("CLUSTER MEET", "127.0.0.1", primary.port, bus)
        poll(lambda: replica.execute_command("CLUSTER REPLICATE", node_id(primary)), 10, "it knows the primary")
        poll(lambda: replica.info("replication").get("master_link_status") == "up", 20, "it follows")


def test_a_replica_syncs_with_a_redis_that_refuses_to_tell_its_id(space):
    user = "user sync on >secret +psync +replconf +ping\nmasteruser sync\nmasterauth secret\n"
    _, primary, replica = one_replica(space, (REDIS, HOLDFAST, HOLDFAST, HOLDFAST), conf=user)
    assert replica.cli("DBSIZE") == "1\n" and "myid" in primary.cli("ACL", "LOG")
