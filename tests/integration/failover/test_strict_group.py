"""Sentinels lead a group in strict mode: they begin it, replace a dead primary, and move the role on order."""

import shutil
import socket

import pytest

from harness import Group, Workspace, poll
from planned_load import Load
from strict_orders import strict

pytestmark = pytest.mark.ours
CONF = 'strict-mode yes\nsave ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n'


def wait_on(node, copies, seconds=60):
    poll(lambda: (now := strict(node)).get("state") == "on" and now["voters"] == str(copies), seconds,
         f"strict mode is on, with {copies} copies", 0.05)


def master(sentinel, name):
    with sentinel.client() as client:
        client.response_callbacks.clear()
        words = client.execute_command("SENTINEL", "MASTER", name)
    return dict(zip(words[::2], words[1::2]))


@pytest.mark.quick
def test_a_new_group_begins_and_replaces_its_primary(space):
    group = Group(space, node_conf=CONF, down_after_ms=1000)
    first = group.primary
    wait_on(first, 3)
    with first.client() as client:
        client.set("key", "1")
    epoch = int(strict(first)["record"].split(":")[1])
    first.kill()
    second = group.wait_new_primary(first, 60)
    poll(lambda: strict(second)["state"] in ("on", "alone"), 60, "writes are answered again")
    assert int(strict(second)["record"].split(":")[1]) > epoch
    with second.client() as client:
        assert client.get("key") == "1"
        client.set("key", "2")
    poll(lambda: strict(second)["voters"] == "2", 60, "the other replica counts")

    answer = group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name)
    assert answer.strip() == "OK", answer
    third = group.wait_new_primary(second, 60)
    poll(lambda: strict(second)["state"] == "following", 60, "the former primary follows")
    with third.client() as client:
        assert client.get("key") == "2"


def test_nodes_without_config_and_client_form_a_group_and_fail_over(space: Workspace) -> None:
    group = Group(space, node_conf=CONF + 'rename-command CONFIG ""\nrename-command CLIENT ""\n', down_after_ms=1000)
    first = group.primary
    wait_on(first, 3)
    first.kill()
    wait_on(group.wait_new_primary(first, 60), 2)


@pytest.mark.quick
def test_hosts_are_restarted_in_turn_while_clients_write(space):
    """As an upgrade does it, with the default of shutdown-timeout: the primary hands over before it ends."""
    group = Group(space, node_conf='appendonly yes\nrepl-diskless-sync-delay 0\n', strict=True, down_after_ms=1000)
    load, first = Load(group, writers=2, per_second=500), group.primary
    try:
        for host in (1, 2, 0):
            node, sentinel = group.nodes[host], group.sentinels[host]
            assert node.stop() == 0
            if node is first:
                group.primary = group.wait_new_primary(first, 60)
            assert sentinel.stop() == 0
            group.sentinels[host] = space.sentinel(sentinel.name, port=sentinel.port)
            again = group.nodes[host] = space.node(node.name, port=node.port)
            poll(lambda: strict(again)["copy"] in strict(group.primary)["record"], 60, "the record names the node again")
            group.wait_settled(60)
            before = load.count()
            poll(lambda: load.count() > before + 50, 30, "clients write")
    finally:
        load.stop()
    assert load.missing(group.primary) == 0


def test_a_primary_of_two_is_seen_by_its_successor_before_it_ends(space):
    """For a copy that it has never seen, the successor would wait a second, and then disconnect its clients."""
    group = Group(space, replicas=1, node_conf="appendonly yes\nrepl-diskless-sync-delay 0\n", strict=True)
    first = group.primary
    assert first.stop() == 0
    second = group.wait_new_primary(first, 60)
    assert second.info("stats")["sync_partial_ok"] == 1
    assert second.cli("SET", "key", "1") == "OK\n"


def test_a_sentinel_finishes_its_failover_before_it_ends(space):
    group = Group(space, node_conf=CONF)
    wait_on(group.primary, 3)
    leader = group.sentinels[0]
    with socket.create_connection(("127.0.0.1", leader.port)) as client:

        def ordered():
            client.sendall(f"SENTINEL FAILOVER {group.name}\r\n".encode())
            return client.recv(1000) == b"+OK\r\n"

        poll(ordered, 20, "it knows a replica that counts")
        client.sendall(b"SHUTDOWN\r\n")
        assert leader.wait_exit(10) == 0
    assert "+switch-master" in leader.log()


@pytest.mark.quick
def test_is_switched_on_and_off_in_a_running_group(space):
    group = Group(space, node_conf=CONF.replace("yes", "no", 1))
    for node in [*(n for n in group.nodes if n is not group.primary), group.primary]:
        node.cli("CONFIG", "SET", "strict-mode", "yes")
    wait_on(group.primary, 3)
    poll(lambda: all("strict-record" in master(s, group.name) for s in group.sentinels), 60, "all sentinels keep the record")
    group.primary.cli("CONFIG", "SET", "strict-mode", "no")
    poll(lambda: not any("strict-record" in master(s, group.name) for s in group.sentinels), 60, "the record is gone")


def test_a_primary_that_crashes_right_after_remove_and_monitor_is_replaced(space: Workspace) -> None:
    group = Group(space, node_conf=CONF, strict=True)
    first = group.primary
    assert first.cli("SET", "key", "1") == "OK\n"
    keepers = strict(first)["record"].split(":")[4]
    for sentinel in group.sentinels:
        assert sentinel.cli("SENTINEL", "REMOVE", group.name) == "OK\n"
    for sentinel in group.sentinels:
        assert sentinel.cli("SENTINEL", "MONITOR", group.name, *first.address, 2) == "OK\n"
        assert sentinel.cli("SENTINEL", "SET", group.name, "down-after-milliseconds", 1000) == "OK\n"
    poll(lambda: all(master(each, group.name)["num-slaves"] == "2" for each in group.sentinels), 20, "the replicas are known")
    first.kill()
    second = group.wait_new_primary(first, 60)
    poll(lambda: second.cli("GET", "key") == "1\n", 20, "the new primary serves")
    assert strict(second)["record"].split(":")[4] == keepers


@pytest.mark.parametrize("source", ["stopped replica", *(pytest.param(f"running {role}", marks=pytest.mark.long)
                                                         for role in ("replica", "primary"))])
def test_a_copy_of_a_voter_becomes_a_voter_of_its_own(space: Workspace, source: str) -> None:
    conf = CONF + "appendonly yes\nappendfsync always\n"
    group = Group(space, replicas=1, node_conf=conf, strict=True)
    primary = group.primary
    assert primary.cli("SET", "key", "1") == "OK\n"
    original = primary if source == "running primary" else group.nodes[1]
    voter = strict(original)["copy"]
    if source == "stopped replica":
        assert original.stop() == 0
    # With file-owners, a replica would leave its primary's files alone, and start as a new voter.
    shutil.copytree(original.folder, space.folder / "copy", ignore=shutil.ignore_patterns("*.tmp", "temp-*", "*.log", "file-owners"))
    if source == "stopped replica":
        original = space.node(original.name, port=original.port)
        poll(lambda: original.info("replication")["master_link_status"] == "up", 20, "the original is back")
    copy = space.node("copy", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_on(primary, 3)
    assert strict(original)["copy"] == voter != strict(copy)["copy"]
    assert strict(primary)["twins_refused"] == "1"
    assert copy.cli("GET", "key") == "1\n"


def test_a_rebooted_voter_keeps_its_id_while_its_former_connection_is_half_open(space: Workspace) -> None:
    group = Group(space, replicas=1, node_conf=CONF + "appendonly yes\nappendfsync always\n", strict=True)
    primary, replica = group.nodes
    assert primary.cli("SET", "key", "1") == "OK\n"
    voter = strict(replica)["copy"]
    assert replica.stop() == 0
    poll(lambda: int(primary.info("replication")["connected_slaves"]) == 0, 20, "the replica is disconnected")
    # This connection stands for the one that a host leaves behind when it loses power.
    with socket.create_connection(primary.address, timeout=20) as former, former.makefile("rb") as replies:
        former.sendall(f"REPLCONF listening-port {replica.port}\r\nREPLCONF voter {voter} epoch 0\r\n".encode())
        assert replies.readline() == b"+OK\r\n"
        assert replies.readline().startswith(b"+VOTER")
        replica = space.node(replica.name, port=replica.port)
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica is back")
    assert strict(replica)["copy"] == voter
    wait_on(primary, 2)
