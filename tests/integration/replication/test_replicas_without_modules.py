"""A replica that cannot apply JSON and Bloom filter commands never loses them unnoticed.

HOLDFAST_0_4_BIN names a directory with the programs of version 0.4.0.
"""

import pytest
import redis

from harness import REDIS, Group, Workspace, poll, rewrites_done
from releases import V0_4, needs_0_4

pytestmark = pytest.mark.ours
OLD = V0_4 and V0_4 / "holdfast-node"
CONF = 'save ""\nrepl-diskless-sync-delay 0\n'
WRITES = {"json": ("JSON.SET", "key", "$", "[1]"), "bloom": ("BF.ADD", "key", "item")}
REFUSED_SYNC = "Upgrade the replica, or delete those keys"


def in_sync(node):
    poll(lambda: node.info("replication")["master_link_status"] == "up", 10, f"{node.name} is in sync")
    return node


def replica_of(space, source, name, conf="", **options):
    return in_sync(space.node(name, f"{CONF}{conf}replicaof 127.0.0.1 {source.port}\n", **options))


def is_refused(client, old):
    """Tries a JSON write, and returns whether it is refused because of that node."""
    try:
        client.execute_command(*WRITES["json"])
    except redis.ResponseError as error:
        assert str(error).startswith("NOREPLICAS") and f"127.0.0.1:{old.port} " in str(error)
        return True
    return False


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


@needs_0_4
@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
def test_writes_are_refused_while_an_old_replica_is_connected(space, write):
    primary = space.node("primary", CONF)
    client, queued = primary.client(), primary.client(single_connection_client=True)
    client.execute_command(*write)
    payload = client.dump("key")
    client.delete("key")
    queued.execute_command("MULTI")
    queued.execute_command(*write)
    old = replica_of(space, primary, "old", argv0=OLD)
    assert "NOREPLICAS" in str(queued.execute_command("EXEC")[0])
    script = "redis.call('SET', 'plain', 1) return redis.call(unpack(ARGV))"
    for command in (write, ("RESTORE", "key", 0, payload), ("EVAL", script, 0, *write)):
        with pytest.raises(redis.ResponseError, match=f"NOREPLICAS Replica 127.0.0.1:{old.port} .* Upgrade"):
            client.execute_command(*command)
    assert client.execute_command("JSON.GET", "key") is None
    assert client.wait(1, 0) == 1
    assert old.info()["repl_unapplied_commands"] == 0


@needs_0_4
def test_the_first_key_waits_for_an_old_node_that_may_return(space):
    old = space.node("old", CONF, argv0=OLD)
    node = replica_of(space, old, "node")
    client = node.client()
    old.kill()
    client.replicaof("NO", "ONE")
    assert is_refused(client, old)
    replica_of(space, node, "upgraded", port=old.port)
    assert not is_refused(client, old)


@needs_0_4
def test_an_old_connection_that_outlasts_the_upgrade_does_not_delay_the_first_key(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    old = replica_of(space, primary, "old", argv0=OLD)
    replica_of(space, primary, "upgraded", f"replica-announce-port {old.port}\n")
    assert is_refused(primary.client(), old)
    old.kill()
    poll(lambda: not is_refused(primary.client(), old), 10, "the primary accepts the write")


@needs_0_4
def test_a_locked_out_replica_does_not_keep_the_only_key_from_being_replaced(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    client = primary.client()
    client.execute_command(*WRITES["json"])
    space.node("old", f"{CONF}replicaof 127.0.0.1 {primary.port}\n", argv0=OLD).wait_log(REFUSED_SYNC)
    assert client.pipeline().delete("key").execute_command(*WRITES["json"]).execute() == [1, "OK"]


@needs_0_4
@pytest.mark.parametrize("remedy", ["upgrade", "delete"])
def test_an_old_replica_of_a_replica_stops_before_the_command(space, remedy):
    primary = space.node("primary", CONF)
    middle = replica_of(space, primary, "middle")
    last = replica_of(space, middle, "last", "save 3600 1\n", argv0=OLD)
    client = primary.client()
    client.pipeline().set("plain", 1).execute_command(*WRITES["json"]).execute()
    last.wait_log(REFUSED_SYNC)
    middle.wait_log(REFUSED_SYNC)
    assert (last.client().keys(), last.info()["master_link_status"]) == ([], "down")
    if remedy == "upgrade":
        last.stop()
        last = space.node("last", port=last.port)
    else:
        client.delete("key")
    poll(lambda: set(last.client().keys()) == set(client.keys()), 10, "the replica has all keys")
    assert last.info()["repl_unapplied_commands"] == 0
    assert middle.info()["sync_full"] == (1 if remedy == "upgrade" else 2)


@needs_0_4
def test_an_old_voter_keeps_its_vote_and_no_acknowledged_write_is_lost(space):
    conf = "appendonly yes\nstrict-mode yes\n"
    group = Group(space, strict=True, node_conf=CONF + conf, down_after_ms=1000)
    old = replica_of(space, group.primary, "old", conf + "replica-priority 1\n", argv0=OLD)
    poll(lambda: group.primary.info()["strict_voters"] == 4, 20, "the old replica votes")
    voter, client = old.info()["strict_copy"], group.primary.client()
    with pytest.raises(redis.ResponseError, match="Upgrade or stop that replica"):
        client.execute_command(*WRITES["json"])
    assert old.info()["strict_copy"] == voter
    old.stop()
    poll(lambda: group.primary.info()["connected_slaves"] == 2, 10, "the old replica is gone")
    assert is_refused(client, old)
    client.config_set("repl-timeout", 2)
    poll(lambda: not is_refused(client, old), 20, "the primary no longer expects the old replica")
    client.config_set("repl-timeout", 60)
    space.node("old", port=old.port, argv0=OLD).wait_log(REFUSED_SYNC)
    group.primary.kill()
    successor = group.wait_new_primary(group.primary).client()
    assert poll(lambda: successor.execute_command("JSON.GET", "key"), 10, "the successor serves") == "[1]"


@pytest.mark.parametrize("deleted", [False, True])
def test_sentinels_pass_over_redis_without_the_modules(space, deleted):
    group = Group(space, replicas=1, sentinels=1, down_after_ms=1000)
    other = replica_of(space, group.primary, "redis", "replica-priority 1\n", kind=REDIS)
    group.nodes.append(other)
    group.wait_settled()
    client = group.primary.client()
    client.execute_command(*WRITES["json"])
    group.primary.wait_log(f"Replica 127.0.0.1:{other.port} does not report its modules")
    backup = space.subfolder("backup") / "dump.rdb"
    group.primary.cli("--rdb", str(backup))
    assert b"[1]" in backup.read_bytes()
    if deleted:
        sentinel = group.sentinels[0].client()
        for command, required in ((WRITES["json"], "json"), (("DEL", "key"), "")):
            client.execute_command(*command)
            line = f"repl_required_modules:{required}\r\n"
            poll(lambda: line in sentinel.execute_command("SENTINEL", "INFO-CACHE", group.name)[1][0][1], 30, "the sentinel knows")
    group.primary.kill()
    assert group.wait_new_primary(group.primary) is group.nodes[1]


def test_a_skipped_transaction_is_logged_even_if_it_leaves_no_such_key(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    other = replica_of(space, primary, "redis", kind=REDIS)
    client = primary.client()
    client.pipeline().set("plain", 1).execute_command(*WRITES["json"]).delete("key").execute()
    assert client.wait(1, 0) == 1
    assert other.client().keys() == []
    primary.wait_log(f"Replica 127.0.0.1:{other.port} does not report its modules")


def test_failover_waits_for_a_replica_that_has_the_types(space: Workspace) -> None:
    primary = space.node("primary", CONF)
    replica_of(space, primary, "redis", kind=REDIS)
    successor = replica_of(space, primary, "successor")
    client = primary.client()
    client.execute_command(*WRITES["json"])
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
    primary.client().execute_command(*WRITES["json"])
    offset = primary.info()["master_repl_offset"]
    poll(lambda: all(each.info()["slave_repl_offset"] == offset for each in replicas), 10, "both replicas have caught up")
    poll(lambda: any("localhost" in path.read_text() for path in primary.folder.glob("*.state")), 10, "both are recorded")
    primary.kill()
    client = space.node("primary", port=primary.port).client()
    assert poll(lambda: client.execute_command("JSON.GET", "key"), 10, "the key is recovered") == "[1]"


@needs_0_4
@pytest.mark.parametrize("files", ["save 3600 1", "appendonly yes"])
@pytest.mark.parametrize("write, module", [(WRITES["json"], "ReJSON-RL"), (WRITES["bloom"], "MBbloom--")], ids=WRITES)
def test_a_rollback_is_refused_until_the_keys_are_deleted(space, write, module, files):
    node = space.node("node", f"{CONF}{files}\n")
    node.client().pipeline().set("plain", 1).execute_command(*write).execute()
    node.stop()
    old = space.node("node", port=node.port, argv0=OLD, wait=False)
    assert old.wait_exit() != 0
    assert ("Unknown command" if "appendonly" in files else module) in old.log()
    node = space.node("node", port=node.port)
    client = node.client()
    assert client.delete(*client.scan_iter(_type=module)) == 1
    if "appendonly" in files:
        client.bgrewriteaof()
        poll(lambda: rewrites_done(node), 10, "the AOF is rewritten")
    node.stop()
    assert space.node("node", port=node.port, argv0=OLD).client().keys() == ["plain"]
