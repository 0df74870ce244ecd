"""A primary that crashed takes back from its replicas what its files lack, before it answers requests."""

import shutil

import pytest
import redis
from harness import REDIS, Group, poll

DUMPS = "repl-diskless-sync-delay 0\nsave 3600 1\n"
SAVES_NOTHING = 'repl-diskless-sync-delay 0\nsave ""\n'


def link(node):
    return node.info("replication").get("master_link_status")


def group(space, conf=DUMPS, replicas=2, kind=None, primary_conf=""):
    primary = space.node("primary", conf + primary_conf)
    nodes = [
        space.node(f"replica{i}", conf + f"replicaof 127.0.0.1 {primary.port}\n", kind=kind) for i in range(replicas)
    ]
    for node in nodes:
        poll(lambda node=node: link(node) == "up", 20, "in step")
    return primary, nodes


def wait_recorded(primary, replicas):
    """Waits until the state file, which is written in the background, lists that many replicas."""
    state = primary.folder / f"node-{primary.port}.state"
    poll(lambda: state.read_text().count("\nreplica ") >= replicas, 20, "the state file lists the replicas")


def write(node, prefix, count, replicas):
    with node.client() as client:
        pipe = client.pipeline(transaction=False)
        for i in range(count):
            pipe.set(f"{prefix}:{i}", "v" * 100)
        pipe.execute()
        assert client.wait(replicas, 10_000) == replicas
    wait_recorded(node, replicas)


def restart(space, node, conf=""):
    node.kill()
    return space.node("primary", conf, port=node.port)


def keys(node):
    """The number of keys, once the node answers such questions."""

    def ask():
        with node.client() as client:
            return str(client.dbsize())  # a text, since 0 is an answer too

    return int(poll(ask, 30, "it answers requests"))


def in_step(nodes, count):
    def same():
        return all(link(node) == "up" and keys(node) == count for node in nodes)

    poll(same, 30, f"the replicas follow with {count} keys")


@pytest.mark.ours
@pytest.mark.quick
def test_data_that_is_older_than_the_stream_comes_back(space):
    """The replica has the keys from its full sync alone, so its offset is still 0."""
    conf = SAVES_NOTHING + "repl-ping-replica-period 3600\n"
    primary = space.node("primary", conf)
    with primary.client() as client:
        client.mset({"a": 1, "b": 2, "c": 3})
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    in_step([replica], 3)
    wait_recorded(primary, 1)
    assert replica.info("replication")["master_repl_offset"] == 0
    primary = restart(space, primary)
    assert keys(primary) == 3
    in_step([replica], 3)


@pytest.mark.parametrize("replicas_kind", [None, REDIS], ids=["ours", "redis"])
def test_writes_behind_the_last_dump_come_back(space, replicas_kind):
    primary, replicas = group(space, kind=replicas_kind)
    write(primary, "before", 100, 2)
    with primary.client() as client:
        client.save()
    write(primary, "after", 500, 2)
    full_syncs = [node.info("stats")["sync_full"] for node in replicas]
    primary = restart(space, primary)
    assert keys(primary) == 600
    info = primary.info("replication")
    assert info["role"] == "master" and info["primary_recovery"] == "none" and info["primary_recovery_bytes"] > 500 * 100
    in_step(replicas, 600)
    assert [node.info("stats")["sync_full"] for node in replicas] == full_syncs, "only the missing bytes were sent"
    assert primary.info("stats")["sync_full"] == 0, "the replicas went on where they were"


@pytest.mark.parametrize("replicas_kind", [None, REDIS], ids=["ours", "redis"])
def test_a_primary_that_saves_nothing_gets_everything_back(space, replicas_kind):
    primary, replicas = group(space, SAVES_NOTHING, kind=replicas_kind)
    write(primary, "k", 300, 2)
    primary = restart(space, primary)
    assert keys(primary) == 300
    in_step(replicas, 300)


@pytest.mark.quick
def test_a_replica_that_was_promoted_does_so_too(space):
    old, (primary, replica) = group(space)
    write(old, "k", 100, 2)
    old.kill()
    with primary.client() as client:
        client.execute_command("REPLICAOF", "NO", "ONE")
        client.config_rewrite()
    with replica.client() as client:
        client.execute_command("REPLICAOF", "127.0.0.1", primary.port)
    poll(lambda: link(replica) == "up", 20, "it follows the new primary")
    write(primary, "new", 100, 1)
    primary.kill()
    primary = space.node("replica0", port=primary.port)
    assert keys(primary) == 200
    in_step([replica], 200)


def test_a_payload_that_takes_longer_than_the_wait_to_begin(space):
    """Redis waits for its repl-diskless-sync-delay before it sends one."""
    primary = space.node("primary", SAVES_NOTHING + "primary-recovery-timeout 1500\n")
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n', kind=REDIS)
    poll(lambda: link(replica) == "up", 20, "in step")
    write(primary, "k", 300, 1)
    primary = restart(space, primary)
    assert keys(primary) == 300
    in_step([replica], 300)


def test_a_replica_serves_a_recovery_without_its_sync_delay(space):
    primary = space.node("primary", SAVES_NOTHING)
    replica = space.node("replica", f'save ""\nrepl-diskless-sync-delay 3600\nreplicaof 127.0.0.1 {primary.port}\n')
    write(primary, "k", 300, 1)
    assert keys(restart(space, primary)) == 300
    in_step([replica], 300)


@pytest.mark.parametrize("command", [("DEL", "k:1"), ("FLUSHDB",)], ids=["del", "flushdb"])
def test_a_cache_stays_empty_rather_than_copy_a_stale_replica(space, command):
    primary, (replica,) = group(space, SAVES_NOTHING, replicas=1, primary_conf="primary-recovery-timeout 60000\n")
    write(primary, "k", 100, 1)
    replica.pause()
    with primary.client() as client:
        client.execute_command("CLIENT", "KILL", "TYPE", "replica")
        client.execute_command(*command)
        offset = primary.info("replication")["master_repl_offset"]
    state = next(primary.folder.glob("node-*.state"))
    poll(lambda: f"stale-up-to {offset - 1}\n" in state.read_text(), 20, "the primary has noted that its replica lags")
    primary = restart(space, primary)
    replica.resume()
    assert keys(primary) == 0
    in_step([replica], 0)


def test_a_replica_that_is_promoted_meanwhile_stays_the_primary(space):
    primary = space.node("primary", SAVES_NOTHING + "primary-recovery-timeout 30000\n")
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n', kind=REDIS)  # which delays its sync
    poll(lambda: link(replica) == "up", 20, "in step")
    write(primary, "k", 300, 1)
    primary = restart(space, primary)
    primary.wait_log("Recovering missing writes from replica")
    with replica.client() as client:
        client.execute_command("REPLICAOF", "NO", "ONE")
        client.set("written at the new one", 1)
    primary.wait_log("has been promoted in the meantime", 30)
    poll(lambda: link(primary) == "up" and keys(primary) == 301, 20, "it follows the new primary")


def test_it_is_no_primary_meanwhile(space):
    primary, (replica, silent) = group(space, primary_conf="primary-recovery-timeout 60000\n")
    write(primary, "k", 10, 2)
    silent.pause()
    primary = restart(space, primary)
    with primary.client() as client:
        for command in (["PING"], ["GET", "k:1"], ["SET", "k:1", "new"], ["EVAL", "return 1", "0"]):
            with pytest.raises(redis.exceptions.BusyLoadingError):
                client.execute_command(*command)
        assert client.role()[0] == "master"
        info = client.info("everything")
        assert info["role"] == "master" and info["loading"] == 1
        assert info["primary_recovery"] == "waiting_for_replicas"
        assert client.config_get("replicaof") == {"replicaof": ""}
        client.execute_command("REPLICAOF", "NO", "ONE")  # an operator who knows better
        client.set("k:1", "new")
    silent.resume()


def test_a_replica_that_is_gone_is_waited_for_in_vain(space):
    primary, (first, second) = group(space, primary_conf="primary-recovery-timeout 1500\n")
    write(primary, "k", 200, 2)
    second.kill()
    primary = restart(space, primary)
    assert keys(primary) == 200
    assert "1 of 2 replicas did not reconnect in time" in primary.log()
    in_step([first], 200)


def test_a_late_replica_is_promoted_over_a_primary_that_no_client_has_written_to(space) -> None:
    members = Group(space, replicas=1, sentinels=1, node_conf=DUMPS + "primary-recovery-timeout 500\n", down_after_ms=1000)
    primary, replica = members.nodes
    members.wait_settled(identified=True)
    write(primary, "old", 10, 1)
    primary.cli("SET", "session", "value", "PX", 2000)
    primary.cli("SAVE")
    write(primary, "new", 10, 1)
    replica.stop()
    primary.kill()
    primary = space.node(primary.name, port=primary.port)
    poll(lambda: keys(primary) == 10, 20, "the primary serves its old file, and the session has expired")
    primary.cli("PUBLISH", "channel", "message")
    replica = space.node(replica.name, port=replica.port)
    poll(lambda: keys(primary) == keys(replica) == 20, 30, "both have the replica's data")


def test_a_second_crash_before_any_save_loses_nothing(space):
    primary, replicas = group(space)
    with primary.client() as client:
        client.save()
    for count in range(1, 5):
        write(primary, f"round{count}", 50, 2)
        primary = restart(space, primary)
        assert keys(primary) == 50 * count
        in_step(replicas, 50 * count)


def test_after_an_orderly_end_the_files_count(space):
    """So that a backup can be put back, and a cache be emptied by a restart."""
    primary, replicas = group(space)
    write(primary, "old", 100, 2)
    with primary.client() as client:
        client.save()
    backup = space.folder / "backup.rdb"
    shutil.copy(primary.folder / "dump.rdb", backup)
    write(primary, "mistake", 100, 2)
    assert primary.stop() == 0
    shutil.copy(backup, primary.folder / "dump.rdb")
    primary = space.node("primary", port=primary.port)
    assert keys(primary) == 100
    in_step(replicas, 100)


def test_an_end_without_the_data_counts_as_a_crash(space):
    primary, _ = group(space, SAVES_NOTHING, replicas=1)
    write(primary, "k", 100, 1)
    with primary.client() as client:
        client.config_set("rdb-key-save-delay", 1_000_000)  # the first base takes long
        client.config_set("appendonly", "yes")
    primary.cli("SHUTDOWN", "NOSAVE", "FORCE")
    assert primary.wait_exit() == 0
    assert "writes that are not in the AOF are lost" in primary.log()
    assert keys(restart(space, primary)) == 100


def test_other_data_than_before_the_crash_counts(space):
    primary, replicas = group(space, replicas=1)
    write(primary, "k", 100, 1)
    other = space.node("other", DUMPS)
    helper = space.node("helper", DUMPS + f"replicaof 127.0.0.1 {other.port}\n")
    poll(lambda: link(helper) == "up", 20, "the other node has a history of its own")
    write(other, "other", 7, 1)
    with other.client() as client:
        client.save()
    primary.kill()
    shutil.copy(other.folder / "dump.rdb", primary.folder / "dump.rdb")
    primary = space.node("primary", port=primary.port)
    assert keys(primary) == 7
    in_step(replicas, 7)


@pytest.mark.parametrize("conf", [DUMPS, SAVES_NOTHING], ids=["dumps", "nothing saved"])
def test_what_flushall_took_does_not_come_back(space, conf):
    primary, (replica,) = group(space, conf, replicas=1)
    write(primary, "k", 100, 1)
    assert replica.stop() == 0
    with primary.client() as client:
        client.flushall()
        assert "stale-up-to" in next(primary.folder.glob("node-*.state")).read_text()
    primary = restart(space, primary)
    replica = space.node("replica0", port=replica.port)
    assert keys(primary) == 0
    in_step([replica], 0)


def test_it_can_be_switched_off(space):
    primary, replicas = group(space, SAVES_NOTHING, primary_conf="primary-recovery-timeout 0\n")
    write(primary, "k", 100, 2)
    primary = restart(space, primary)
    assert keys(primary) == 0
    in_step(replicas, 0)


def test_a_key_that_was_kept_from_expiring_after_the_dump(space):
    primary, replicas = group(space, replicas=1)
    with primary.client() as client:
        client.set("kept", 1, px=5000)  # This leaves the SAVE enough time on a busy machine.
        client.set("gone", 1, px=5000)
        client.save()
        client.persist("kept")
        assert client.wait(1, 10_000) == 1
        poll(lambda: client.exists("gone") == 0, 10, "one has expired")
    primary = restart(space, primary)
    poll(lambda: keys(primary) == 1, 10, "the other has expired")
    with primary.client() as client:
        assert client.get("kept") == "1"
    in_step(replicas, 1)


def test_a_replica_that_becomes_a_primary_meanwhile_is_followed(space):
    primary, (replica,) = group(space, replicas=1, primary_conf="primary-recovery-timeout 60000\n")
    write(primary, "k", 100, 1)
    primary.kill()
    with replica.client() as client:
        client.execute_command("REPLICAOF", "NO", "ONE")
        client.set("new", 1)
    primary = space.node("primary", port=primary.port)
    with primary.client() as client:  # as sentinels do
        client.execute_command("REPLICAOF", "127.0.0.1", replica.port)
        poll(lambda: link(primary) == "up", 20, "it follows")
        assert client.dbsize() == 101
        assert client.role()[0] == "slave"
