"""A replica uses the snapshot of a full sync as its AOF's base, and needs no rewrite."""

import signal

import pytest

from faulty_disk import Disk
from harness import REDIS, Group, Server, Workspace, poll, rewrites_done
from newer_servers import newer_server

pytestmark = pytest.mark.ours

PRIMARY = 'save ""\nrepl-diskless-sync-delay 0\n'
AOF = 'save ""\nappendonly yes\nshutdown-timeout 0\n'
ENDLESS_REWRITES = "rdb-key-save-delay 600000000\n"


def filled_primary(space: Workspace, conf: str = "", **options) -> Server:
    primary = space.node("primary", PRIMARY + conf, **options)
    primary.pipeline([("SET", "synced", "1"), ("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 7 end)")])
    return primary


def wait_key(node: Server, key: str, value: str) -> None:
    poll(lambda: node.cli("GET", key) == f"{value}\n", 30, f"{node.name} has {key}")


def wait_base(node: Server) -> None:
    poll(lambda: node.info("persistence")["aof_base_missing"] == 0, 30, "the AOF has its base")


@pytest.mark.parametrize("peer, primary_conf, conf", [
    pytest.param(None, "", "", marks=pytest.mark.quick),
    (None, "repl-diskless-sync no\n", "repl-diskless-load on-empty-db\n"),
    (None, "", "aof-use-rdb-preamble no\n"),
    (REDIS, "", ""),
    ("redis=8.8.0", "", ""),
    ("valkey=9.1.0", "", ""),
])
def test_the_aof_is_complete_without_a_rewrite(space: Workspace, peer: str | None, primary_conf: str, conf: str) -> None:
    program = {"kind": peer} if peer in (None, REDIS) else {"argv0": newer_server(peer)}
    primary = filled_primary(space, primary_conf, **program)
    replica = space.node("replica", AOF + ENDLESS_REWRITES + conf + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_key(replica, "synced", "1")
    wait_base(replica)
    primary.cli("INCR", "streamed")
    wait_key(replica, "streamed", "1")
    assert not (replica.folder / "dump.rdb").exists()
    replica.kill()
    primary.cli("INCR", "streamed")
    replica = space.node("replica", port=replica.port)
    wait_key(replica, "streamed", "2")
    assert replica.cli("GET", "synced") == "1\n" and "lib" in replica.cli("FUNCTION", "LIST").split()
    assert primary.info("stats")["sync_full"] == 1 and "The data files" not in replica.log()


def test_a_base_of_another_format_is_rewritten_afterwards(space: Workspace) -> None:
    primary = filled_primary(space)
    replica = space.node("replica", AOF + f"aof-use-rdb-preamble no\nreplicaof 127.0.0.1 {primary.port}\n")
    replica.wait_log("Background AOF rewrite finished successfully")
    assert [path.suffix for path in replica.folder.glob("appendonlydir/*.base.*")] == [".aof"]


def replica_with_old_data(space: Workspace, primary: Server, *rules: str) -> tuple[Disk, Server]:
    disk = Disk(space, "replica")
    replica = disk.start(AOF + "appendfsync always\nkept-data-max-files 0\n")
    assert replica.cli("SET", "old", "1") == "OK\n"
    disk.rules(*rules)
    replica.expected_signals.add(signal.SIGKILL)
    replica.cli("REPLICAOF", *primary.address)
    return disk, replica


def keys_after_power_cut(disk: Disk, replica: Server, seed: int) -> list[str]:
    replica.kill()
    disk.ended(replica)
    disk.rules()
    disk.power_cut(seed)
    again = disk.start()
    keys = sorted(again.cli("KEYS", "*").split())
    again.kill()
    disk.ended(again)
    return keys


def test_the_base_is_named_only_after_it_is_synced(space: Workspace) -> None:
    primary = filled_primary(space)
    disk, replica = replica_with_old_data(space, primary, "sync hang *temp-sync*", "sync hang *temp-rewriteaof*")
    wait_key(replica, "synced", "1")
    assert replica.info("persistence")["aof_base_missing"] == 1
    assert keys_after_power_cut(disk, replica, 1) == ["old"]


def test_a_shutdown_waits_for_the_base(space: Workspace) -> None:
    primary = filled_primary(space)
    disk, replica = replica_with_old_data(space, primary, "sync hang *temp-sync*", "sync hang *temp-rewriteaof*")
    primary.cli("SET", "streamed", "1")
    wait_key(replica, "streamed", "1")
    replica.signal(signal.SIGTERM)
    replica.wait_log("writing it before exiting")
    disk.rules()
    assert replica.wait_exit() == 0
    assert keys_after_power_cut(disk, replica, 1) == ["streamed", "synced"]


@pytest.mark.parametrize("rule", ["rename EIO *temp-rewriteaof* times=1", "open EROFS *temp-sync*",
                                  pytest.param("sync EIO *temp-[sr]* times=1", marks=pytest.mark.ci)])
def test_a_rewrite_steps_in_if_the_file_cannot_be_used(space: Workspace, rule: str) -> None:
    disk, replica = replica_with_old_data(space, filled_primary(space), rule)
    replica.wait_log("Background AOF rewrite finished successfully")
    assert keys_after_power_cut(disk, replica, 1) == ["synced"]


@pytest.mark.ci
def test_a_power_cut_at_any_step_leaves_the_old_or_the_new_data(space: Workspace) -> None:
    primary = filled_primary(space)
    outcomes = []
    for step in range(100):
        disk, replica = replica_with_old_data(space, primary, f"rename,unlink,sync,syncdir kill-after *appendonlydir* after={step}")
        poll(lambda: not replica.running() or "is now the AOF's base" in replica.log(), 30, "the crash or the base")
        finished = "is now the AOF's base" in replica.log()
        outcomes.append(keys_after_power_cut(disk, replica, step))
        disk.close()
        if finished:
            break
    assert (outcomes[0], outcomes[-1]) == (["old"], ["synced"]) and all(keys in (["old"], ["synced"]) for keys in outcomes), outcomes


def test_a_successor_that_has_just_synced_serves_alone(space: Workspace) -> None:
    group = Group(space, replicas=1, node_conf=AOF + "repl-diskless-sync-delay 0\n", strict=True)
    primary, replica = group.nodes
    assert primary.cli("SET", "key", "1") == "OK\n"
    replica.stop()
    for path in (*replica.folder.glob("appendonlydir/*"), *replica.folder.glob("*.state")):
        path.unlink()
    group.nodes[1] = replica = space.node(replica.name, "", "--rdb-key-save-delay", 600_000_000, port=replica.port)
    group.wait_settled()
    assert rewrites_done(replica)
    primary.kill()
    for sentinel in group.sentinels:
        sentinel.cli("SENTINEL", "SET", group.name, "down-after-milliseconds", 1000)
    poll(lambda: replica.cli("INCR", "key") == "2\n", 60, "the successor accepts writes")
