"""Which nodes count as members of a group, and whose data the group keeps."""

import os

import pytest

from harness import Group, Server, Workspace, poll
from joined_group import NAME, JoinedGroup

pytestmark = pytest.mark.ours
KEYS = 100
NO_FILES = 'save ""\nrepl-diskless-sync-delay 0\n'
AOF = NO_FILES + "appendonly yes\n"


def keys_of(node: Server) -> int:
    with node.client() as client:
        return len(client.keys("key:*"))


def follows(replica: Server, primary: Server) -> bool:
    info = replica.info("replication")
    return info.get("master_port") == primary.port and info["master_link_status"] == "up"


def fill(group: Group) -> None:
    poll(lambda: all(node.info("replication")["group_members"] for node in group.nodes), 30, "the group has an ID")
    with group.primary.client() as client:
        client.mset({f"key:{i}": i for i in range(KEYS)})
        assert client.wait(len(group.nodes) - 1, 20_000) == len(group.nodes) - 1


def forget(group: Group, leaver: Server) -> None:
    for sentinel in group.sentinels:
        with sentinel.client() as client:
            client.execute_command("SENTINEL", "FORGET", group.name, *leaver.address)


def wait_until_all_have_the_keys(nodes: list[Server]) -> None:
    poll(lambda: any(all(node is primary or follows(node, primary) for node in nodes) for primary in nodes), 40,
         "the nodes follow one primary")
    poll(lambda: all(keys_of(node) == KEYS for node in nodes), 20, "all nodes have the keys")


def test_a_new_replica_is_found_without_polling(space: Workspace) -> None:
    group = Group(space, replicas=1, sentinels=1, down_after_ms=60_000)
    fill(group)
    with group.sentinels[0].client() as client:
        client.execute_command("SENTINEL", "DEBUG", "INFO-PERIOD", 3_600_000)
    new = space.node("new", NO_FILES + f"replicaof 127.0.0.1 {group.primary.port}\n")
    group.sentinels[0].wait_log(rf"\+slave slave 127.0.0.1:{new.port}")


def test_a_group_in_which_only_a_replica_persists_is_not_a_cache(space: Workspace) -> None:
    group = Group(space, replicas=0, sentinels=1, down_after_ms=1000)
    replica = space.node("replica", AOF + f"replicaof 127.0.0.1 {group.primary.port}\n")
    group.nodes.append(replica)
    fill(group)
    replica.stop()
    with group.primary.client() as client:
        client.set("missed", 1)
    uptime = group.primary.info("server")["uptime_in_seconds"]
    poll(lambda: group.primary.info("server")["uptime_in_seconds"] > uptime + 3, 20, "a cache would count the replica as stale")
    group.primary.kill()
    wait_until_all_have_the_keys([space.node(node.name, port=node.port) for node in group.nodes])


@pytest.mark.parametrize(("name", "strict"), [("jobs", False), pytest.param("myprimary", False, marks=pytest.mark.long),
                                              pytest.param("jobs", True, marks=pytest.mark.long)])
def test_a_former_member_and_its_old_group_leave_each_other_alone(space: Workspace, name: str, strict: bool) -> None:
    group = Group(space, down_after_ms=5000, node_conf=AOF, strict=strict)
    fill(group)
    leaver = group.nodes.pop()
    leaver.stop()
    forget(group, leaver)
    leaver = space.node(leaver.name, AOF, port=leaver.port)
    with leaver.client() as client:
        poll(client.flushall, 20, "the former member serves")
        client.set("key:new", 1)
    sentinel = space.sentinel("other", f"sentinel monitor {name} 127.0.0.1 {leaver.port} 1\n")
    with sentinel.client() as client:
        poll(lambda: "group-id" in (state := client.sentinel_master(name)) and "searching" not in state, 20,
             "the new sentinel has looked for members")
        assert client.sentinel_slaves(name) == []
    assert keys_of(leaver) == 1
    wait_until_all_have_the_keys(group.nodes)


@pytest.mark.long
def test_a_replica_that_missed_a_removal_does_not_bring_the_reused_node_back(space: Workspace) -> None:
    group = Group(space, node_conf=AOF + "appendfsync always\n", strict=True, replicas=3, down_after_ms=1000)
    fill(group)
    leaver = group.nodes.pop()
    group.nodes[2].stop()
    leaver.stop()
    forget(group, leaver)
    leaver = space.node(leaver.name, AOF, port=leaver.port)
    with leaver.client() as client:
        poll(client.flushall, 20, "the former member serves")
    for server in group.sentinels + group.nodes[:2]:
        server.kill()
    nodes = [space.node(node.name, port=node.port) for node in group.nodes]
    for sentinel in group.sentinels:
        space.sentinel(sentinel.name, port=sentinel.port)
    wait_until_all_have_the_keys(nodes)
    assert leaver.info("replication")["role"] == "master"


def test_new_sentinels_wait_for_the_last_replica_with_the_data(space: Workspace) -> None:
    group = Group(space, node_conf=AOF, down_after_ms=1000)
    fill(group)
    with group.sentinels[2].client() as client:
        poll(lambda: "group-id" in client.sentinel_master(group.name), 20, "the surviving sentinel knows the group ID")
    survivor = group.nodes[2]
    for server in group.sentinels[:2] + group.nodes[:2]:
        server.kill()
    survivor.pause()
    port = group.primary.port
    nodes = [space.node("new-primary", AOF, port=port),
             space.node("new-replica", AOF + f"replicaof 127.0.0.1 {port}\n", port=group.nodes[1].port)]
    for old in group.sentinels[:2]:
        new = space.sentinel(f"new-{old.name}", f"sentinel monitor {group.name} 127.0.0.1 {port} 2\n", port=old.port)
    with new.client() as client:
        poll(lambda: "group-id" in (state := client.sentinel_master(group.name)) and "searching" not in state, 20,
             "the new sentinels have looked for members")
    survivor.resume()
    wait_until_all_have_the_keys([*nodes, survivor])


@pytest.mark.parametrize("roles", [pytest.param(["node"], id="nodes", marks=pytest.mark.long),
                                   pytest.param(["sentinel", "node"], id="hosts")])
def test_a_joined_primary_with_older_files_waits_for_late_replicas(space: Workspace, roles: list[str]) -> None:
    group = JoinedGroup(space, down_after_ms=2000)
    primary = group.start()
    replicas = [member for member in group.members if member is not primary]
    for member in replicas:
        poll(lambda node=member.node: not any(node.info()[f"aof_rewrite_{state}"] for state in ("scheduled", "in_progress")), 20,
             "the replica's AOF is complete")
    for member in group.members:
        with member.sentinel.client() as client:
            poll(lambda client=client: all(each["master-link-status"] == "ok" for each in client.sentinel_slaves(NAME)), 20,
                 "the sentinel has seen both replicas in sync")
    sizes = {path: path.stat().st_size for path in primary.volume.rglob("*.incr.aof")}
    group.write(primary, [f"key:{i}" for i in range(KEYS)])
    for role in roles:
        for member in [primary, *replicas]:
            getattr(member, role).kill()
    for path, size in sizes.items():
        os.truncate(path, size)
    for member in group.members:
        member.start([role for role in roles if role == "sentinel" or member is primary])
    poll(lambda: primary.node.info()["uptime_in_seconds"] > 3, 20, "down-after-milliseconds has passed")
    assert primary.replication()["role_state"] == "unconfirmed"
    wait_until_all_have_the_keys([primary.node, *(member.start(["node"]).node for member in replicas)])
