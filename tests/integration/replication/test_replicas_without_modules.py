"""A replica that cannot apply JSON and Bloom filter commands never loses them unnoticed."""

import pytest

from harness import REDIS, Group, Workspace, poll

pytestmark = pytest.mark.ours
CONF = 'save ""\nrepl-diskless-sync-delay 0\n'
WRITE = ("JSON.SET", "key", "$", "[1]")


def in_sync(node):
    poll(lambda: node.info("replication")["master_link_status"] == "up", 10, f"{node.name} is in sync")
    return node


def replica_of(space, source, name, conf="", **options):
    return in_sync(space.node(name, f"{CONF}{conf}replicaof 127.0.0.1 {source.port}\n", **options))


def test_info_names_the_modules_that_the_keys_require(space):
    client = space.node("node", CONF + "enable-debug-command yes\n").client()
    large = "[" + '"element",' * 1000 + "0]"
    for command, required in [
            ("JSON.SET a $ []", "json"), (f"JSON.ARRAPPEND a $ {large}", "json"), ("BF.ADD b x", "json,bloom"),
            ("COPY a c", "json,bloom"), ("DEBUG RELOAD", "json,bloom"), ("RENAME c b", "json"), ("JSON.SET a $ 1", "json"),
            ("SET a 1", "json"), ("MOVE b 1", "json"), ("SWAPDB 0 1", "json"), ("JSON.DEL b $[0]", ""),
            ("BF.ADD b x", "bloom"), ("FLUSHDB", "")]:
        client.execute_command(*command.split())
        assert client.info("replication")["repl_required_modules"] == required, command[:30]


@pytest.mark.parametrize("deleted", [False, True])
def test_sentinels_pass_over_redis_without_the_modules(space, deleted):
    group = Group(space, replicas=1, sentinels=1, down_after_ms=1000)
    other = replica_of(space, group.primary, "redis", "replica-priority 1\n", kind=REDIS)
    group.nodes.append(other)
    group.wait_settled()
    client = group.primary.client()
    client.execute_command(*WRITE)
    group.primary.wait_log(f"Replica 127.0.0.1:{other.port} does not report its modules")
    backup = space.subfolder("backup") / "dump.rdb"
    group.primary.cli("--rdb", str(backup))
    assert b"[1]" in backup.read_bytes()
    if deleted:
        sentinel = group.sentinels[0].client()
        for command, required in ((WRITE, "json"), (("DEL", "key"), "")):
            client.execute_command(*command)
            line = f"repl_required_modules:{required}\r\n"
            poll(lambda: line in sentinel.execute_command("SENTINEL", "INFO-CACHE", group.name)[1][0][1], 30, "the sentinel knows")
    group.primary.kill()
    assert group.wait_new_primary(group.primary) is group.nodes[1]


def test_a_skipped_transaction_is_logged_even_if_it_leaves_no_such_key(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    other = replica_of(space, primary, "redis", kind=REDIS)
    client = primary.client()
    client.pipeline().set("plain", 1).execute_command(*WRITE).delete("key").execute()
    assert client.wait(1, 0) == 1
    assert other.client().keys() == []
    primary.wait_log(f"Replica 127.0.0.1:{other.port} does not report its modules")


def test_failover_waits_for_a_replica_that_has_the_types(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    replica_of(space, primary, "redis", kind=REDIS)
    successor = replica_of(space, primary, "successor")
    client = primary.client()
    client.execute_command(*WRITE)
    assert client.wait(2, 0) == 2
    successor.pause()
    client.execute_command("FAILOVER", "TIMEOUT", 300)
    primary.wait_log("Replica never caught up before timeout")
    successor.resume()
    client.execute_command("FAILOVER")
    poll(lambda: successor.info()["role"] == "master", 10, "the Holdfast replica is promoted")
    assert successor.client().execute_command("JSON.GET", "key") == "[1]"


def test_a_crashed_primary_recovers_from_the_replica_that_has_the_types(space: Workspace) -> None:
    conf = "save 3600 1\nrepl-ping-replica-period 3600\nprimary-recovery-timeout 60000\n"
    primary = space.node("primary", CONF + conf)
    # Redis has the address that sorts first.
    replicas = [replica_of(space, primary, "redis", kind=REDIS),
                replica_of(space, primary, "holdfast", "replica-announce-ip localhost\n")]
    primary.client().execute_command(*WRITE)
    offset = primary.info()["master_repl_offset"]
    poll(lambda: all(each.info()["slave_repl_offset"] == offset for each in replicas), 10, "both replicas have caught up")
    poll(lambda: any("localhost" in path.read_text() for path in primary.folder.glob("*.state")), 10, "both are recorded")
    primary.kill()
    client = space.node("primary", port=primary.port).client()
    assert poll(lambda: client.execute_command("JSON.GET", "key"), 10, "the key is recovered") == "[1]"
