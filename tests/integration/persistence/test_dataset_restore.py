"""DATASET RESTORE replaces the data of a running group with an RDB file, or changes nothing."""

import os
import re
import shutil
import signal

import pytest
import redis

from cluster import Cluster, node_id
from faulty_disk import Disk
from harness import HOLDFAST, REDIS, Group, Workspace, poll
from replicas import wait_up
from restores import AOF, BACKUP, MISTAKE, PLAIN, RDB, back_up_and_spoil, data_of, restore, wait_data

pytestmark = pytest.mark.ours


def refusal(node, file="backup.rdb"):
    with pytest.raises(redis.RedisError) as refused:
        restore(node, file)
    return str(refused.value)


def start_restore(node):
    """Sends the command, and returns the connection without waiting for the reply."""
    connection = redis.Connection("127.0.0.1", node.port, socket_timeout=60)
    connection.send_command("DATASET", "RESTORE", "backup.rdb")
    return connection


@pytest.mark.parametrize("conf", [RDB, AOF], ids=["rdb", "aof"])
@pytest.mark.quick
def test_a_restore_reaches_all_replicas_survives_a_crash_and_can_be_undone(space, conf):
    primary = space.node("primary", conf)
    replicas = [space.node(kind, PLAIN + f"replicaof 127.0.0.1 {primary.port}\n", kind=kind) for kind in (HOLDFAST, REDIS)]
    back_up_and_spoil(primary)
    wait_data(replicas, MISTAKE)
    assert restore(primary) == "OK"
    kept = primary.info("persistence")["kept_data_last_file"]
    primary.kill()
    primary = space.node("primary", port=primary.port)
    wait_data([primary, *replicas], BACKUP)
    assert restore(primary, f"kept-data/{kept}") == "OK"
    wait_data([primary, *replicas], MISTAKE)


def test_a_cache_restores_without_writing_its_data(space):
    node = space.node("node", PLAIN)
    back_up_and_spoil(node)
    (node.folder / "dump.rdb").unlink()
    assert restore(node, str(node.folder / "backup.rdb")) == "OK"
    assert data_of(node) == BACKUP
    assert [path.name for path in node.folder.rglob("*.rdb")] == ["backup.rdb"]


@pytest.mark.quick
def test_bad_files_and_paths_change_nothing(space):
    node = space.node("node", RDB)
    back_up_and_spoil(node)
    good = (node.folder / "backup.rdb").read_bytes()
    outside = space.subfolder("node-2") / "backup.rdb"
    outside.write_bytes(good)
    (node.folder / "link.rdb").symlink_to(outside)
    for path in (str(outside), "../node-2/backup.rdb", "../node-2/missing.rdb", "link.rdb", "backup.rdb\0", "."):
        assert "must be in the node's `dir`" in refusal(node, path)
    assert "No such file" in refusal(node, "missing.rdb")
    os.mkfifo(node.folder / "fifo")
    assert "not a regular file" in refusal(node, "fifo")
    for content in (b"", b"no RDB file", good[:-12], good.replace(b"apples", b"apfles"), b"REDIS0099" + good[9:],
                    good[:9] + b"\xfe\x20"):
        (node.folder / "bad.rdb").write_bytes(content)
        error = refusal(node, "bad.rdb")
        assert "cannot be loaded, so nothing was restored" in error and not re.search("(?i)abort|exiting|fatal", error)
    assert data_of(node) == MISTAKE
    assert node.info("persistence")["kept_data_files"] == 0


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
def test_a_file_must_fit_into_maxmemory(space: Workspace, policy: str) -> None:
    node = space.node("node", RDB + f"maxmemory-policy {policy}\n")
    with node.client() as client:
        client.mset({f"big:{i}": "x" * 4000 for i in range(3000)})
        for i in range(10):
            client.hset(f"hash:{i}", mapping={field: "x" * 4000 for field in range(200)})
        client.save()
        shutil.copy(node.folder / "dump.rdb", node.folder / "big.rdb")
        client.flushall()
        back_up_and_spoil(node)
        poll(lambda: node.info("memory")["mem_clients_normal"] < 1 << 20, 20, "the query buffer of the MSET has been freed")
        client.config_set("maxmemory", "16mb")
        advice = re.search(r"nothing was restored. Raise maxmemory to more than (\d+)mb", refusal(node, "big.rdb"))
        assert advice and data_of(node) == MISTAKE
        client.config_set("maxmemory", f"{int(advice[1]) + 1}mb")
        assert restore(node, "big.rdb") == "OK"
        assert client.set("one", "more") and client.dbsize() == 3011
        client.config_set("maxmemory", "16mb")
        if policy == "allkeys-lru":  # a full cache can restore its own backup
            poll(lambda: node.info("memory")["used_memory"] <= 16 << 20, 20, "the eviction has ended")
            client.save()
            assert restore(node, "dump.rdb") == "OK"
    assert restore(node) == "OK" and data_of(node) == BACKUP


def test_a_full_cache_restores_a_backup_that_grows_when_it_is_loaded(space: Workspace) -> None:
    node = space.node("node", RDB + "maxmemory 24mb\nmaxmemory-policy allkeys-lru\n")
    with node.client() as client:
        for key in range(2600):
            client.execute_command("ZADD", key, *range(300))
        client.save()
    assert node.info("stats")["evicted_keys"] > 0 and restore(node, "dump.rdb") == "OK"


def test_a_fault_that_only_the_load_finds_brings_the_previous_data_back(space):
    node = space.node("node", AOF)
    back_up_and_spoil(node)
    good = (node.folder / "backup.rdb").read_bytes()
    (node.folder / "twice.rdb").write_bytes(good.replace(b"\4user", b"\4cart")[:-8] + bytes(8))  # without a checksum
    assert "The previous data has been loaded again" in refusal(node, "twice.rdb")
    node.kill()
    assert data_of(space.node("node")) == MISTAKE


def test_a_failed_restore_that_empties_the_dataset_leaves_no_functions(space):
    node = space.node("node", RDB + "kept-data-max-files 0\n")
    (node.folder / "twice.rdb").write_bytes(b"REDIS0010" + b"\0\1k\1v" * 2 + b"\xff" + bytes(8))
    with node.client() as client:
        client.execute_command("FUNCTION", "LOAD", "#!lua name=old\nredis.register_function('old', function() end)")
    assert "The dataset is empty now" in refusal(node, "twice.rdb")
    assert node.info("memory")["number_of_libraries"] == 0


@pytest.mark.quick
def test_only_an_administrator_restores_and_only_where_writes_are_accepted(space):
    node = space.node("node", RDB + "user writer on nopass ~* +@write +@read +@connection\n")
    back_up_and_spoil(node)
    with redis.Redis("127.0.0.1", node.port, username="writer", password="any") as writer:
        with pytest.raises(redis.exceptions.NoPermissionError):
            writer.execute_command("DATASET", "RESTORE", "backup.rdb")
    for category in ("admin", "dangerous"):
        assert "dataset|restore" in node.cli("ACL", "CAT", category).split()
    assert "file" in node.cli("COMMAND", "DOCS", "dataset|restore").split()
    assert "not allowed inside a transaction" in node.cli(stdin="MULTI\nDATASET RESTORE backup.rdb\n")
    assert "not allowed from script" in node.cli("EVAL", "return redis.call('DATASET', 'RESTORE', 'backup.rdb')", 0)
    assert "only at the primary" in refusal(space.node("replica", PLAIN + f"replicaof 127.0.0.1 {node.port}\n"))
    node.cli("CLIENT", "PAUSE", 600_000, "WRITE")
    assert "TRYAGAIN" in refusal(node)
    node.cli("CLIENT", "UNPAUSE")
    assert data_of(node) == MISTAKE


def test_clients_learn_that_their_keys_have_changed(space):
    node = space.node("node", RDB)
    back_up_and_spoil(node)
    blocked = redis.Connection("127.0.0.1", node.port, socket_timeout=60)
    blocked.send_command("BLPOP", "queue", 0)
    poll(lambda: node.info("clients")["blocked_clients"] == 1, 10, "the client is blocked")
    with node.client() as client, client.pipeline() as transaction:
        transaction.watch("user")  # it exists only in the backup
        restore(node)
        transaction.multi()
        transaction.set("user", "bob")
        with pytest.raises(redis.WatchError):
            transaction.execute()
    with pytest.raises(redis.ResponseError, match="UNBLOCKED"):
        blocked.read_response()


def test_a_shutdown_while_the_present_data_is_kept_saves_it(space):
    node = space.node("node", RDB)
    back_up_and_spoil(node)
    node.cli("CONFIG", "SET", "rdb-key-save-delay", 600_000_000)
    connection = start_restore(node)
    node.wait_log("Keeping the old data")
    assert node.cli("SET", "lost", "1").startswith("LOADING")
    node.cli("CONFIG", "SET", "rdb-key-save-delay", 0)
    assert node.stop() == 0
    connection.disconnect()
    assert data_of(space.node("node")) == MISTAKE


def test_a_full_disk_is_reported(space):
    disk = Disk(space)
    node = disk.start(RDB)
    back_up_and_spoil(node, disk.data)
    disk.rules("write ENOSPC *kept-data*")
    assert "The present data cannot be kept, so nothing was restored" in refusal(node)
    assert data_of(node) == MISTAKE
    node.cli("CONFIG", "SET", "kept-data-max-files", 0)
    disk.rules("write ENOSPC *temp-*")
    assert "restored but could not be saved" in refusal(node)
    assert data_of(node) == BACKUP
    disk.rules()


@pytest.mark.parametrize("conf, rule, outcome", [
    (RDB, "rename kill-after *kept-data*", MISTAKE),
    (RDB, "rename kill *dump.rdb", MISTAKE),
    (RDB, "rename kill-after *dump.rdb", BACKUP),
    (AOF, "rename kill *.manifest", MISTAKE),
    (AOF, "rename kill-after *.manifest", BACKUP),
], ids=["kept", "before-rdb", "after-rdb", "before-manifest", "after-manifest"])  # fmt: skip
def test_a_crash_during_a_restore_leaves_one_dataset_everywhere(space, conf, rule, outcome):
    disk = Disk(space)
    primary = disk.start(conf)
    replica = space.node("replica", PLAIN + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    back_up_and_spoil(primary, disk.data)
    wait_data([replica], MISTAKE)
    primary.expected_signals.add(signal.SIGKILL)
    disk.rules(rule)
    connection = start_restore(primary)
    disk.ended(primary)
    connection.disconnect()
    disk.rules()
    primary = disk.start()
    with primary.client() as client:
        poll(lambda: client.set("after", "1"), 30, "the primary accepts writes")
    wait_data([primary, replica], {**outcome, "after": "1"})


@pytest.mark.parametrize("conf", [PLAIN, AOF], ids=["memory", "aof"])
def test_a_restore_in_strict_mode_survives_the_loss_of_the_primary(space, conf):
    group = Group(space, node_conf=conf, strict=True, down_after_ms=1000)
    primary = group.primary
    back_up_and_spoil(primary)
    assert restore(primary) == "OK"
    assert group.address_by(group.sentinels[0]) == primary.address
    if conf == AOF:  # its own AOF may be the only voter for a moment
        group.wait_settled()
    primary.kill()
    wait_data([group.wait_new_primary(primary, 60)], BACKUP)


def test_strict_mode_refuses_writes_and_withholds_the_reply_until_a_voter_has_the_restore(space):
    group = Group(space, replicas=1, node_conf=PLAIN, strict=True)
    primary, replica = group.nodes
    back_up_and_spoil(primary)
    primary.cli("CONFIG", "SET", "repl-diskless-sync-delay", 600)
    connection = start_restore(primary)
    primary.wait_log("the dataset is now")
    for command in (["SET", "early", "1"], ["GET", "cart"]):
        assert primary.cli(*command).startswith("NOREPLICAS")
    primary.wait_log("Refusing writes until the voters have the new dataset")
    assert not connection.can_read()
    primary.cli("CONFIG", "SET", "repl-diskless-sync-delay", 0)
    assert connection.read_response() == b"OK"
    wait_data([replica], BACKUP)


def test_a_shard_restores_the_keys_of_its_own_slots(space):
    source = space.node("source", PLAIN)
    files = {}
    for name, key in (("foreign", "{b}1"), ("mixed", "{a}1")):
        source.cli("SET", key, "restored")
        source.cli("SAVE")
        files[name] = (source.folder / "dump.rdb").read_bytes()
    cluster = Cluster(space, conf="appendonly yes\n").create()
    primary = next(node for node in cluster.primaries() if node.cli("SET", "{a}2", "mistake").strip() == "OK")
    other = next(node for node in cluster.primaries() if node is not primary)
    for name, content in files.items():
        (primary.folder / name).write_bytes(content)
    assert "None of the file's 1 keys is in this node's slots" in refusal(primary, "foreign")
    primary.cli("CLUSTER", "SETSLOT", 15495, "MIGRATING", node_id(other))
    assert "is migrating" in refusal(primary, "mixed")
    primary.cli("CLUSTER", "SETSLOT", 15495, "STABLE")
    assert restore(primary, "mixed") == "OK"
    (replica,) = cluster.replicas_of(primary)
    for node in (primary, replica):
        poll(lambda node=node: node.cli("KEYS", "*").split() == ["{a}1"], 30, f"{node.name} has the restored key")


def test_a_restore_that_begins_during_a_disk_stall_ends_when_the_disk_recovers(space: Workspace) -> None:
    disk = Disk(space)
    node = disk.start(AOF)
    back_up_and_spoil(node, disk.data)
    disk.rules("sync hang *.incr.aof")
    assert node.cli("SET", "unsynced", "1") == "OK\n"
    poll(lambda: int(node.info("replication")["write_wait_disk_ms"]) > 0, 30, "the node has noticed the stall")
    connection = start_restore(node)
    node.wait_log("Keeping the old data")
    disk.rules()
    assert connection.read_response() == b"OK"
    assert data_of(node) == BACKUP
