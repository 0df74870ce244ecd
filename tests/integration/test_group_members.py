"""Which nodes count as members of a group under `sentinel monitor`, and whose data the group keeps."""

from collections.abc import Iterator

import pytest

from harness import Group, Server, Workspace, poll

KEYS = 100
NO_FILES = 'save ""\nrepl-diskless-sync-delay 0\n'
AOF = NO_FILES + "appendonly yes\n"


@pytest.fixture
def space() -> Iterator[Workspace]:
    with Workspace() as workspace:
        yield workspace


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
    group = Group(space, replicas=0, sentinels=1)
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
