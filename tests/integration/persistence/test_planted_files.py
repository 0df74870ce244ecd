"""A node tells a backup that was put in place of its files from its own files, and from damaged ones."""

import re
import shutil
import signal
import subprocess

import pytest

from faulty_disk import Disk, fix_aof
from harness import Workspace, poll
from replicas import wait_up
from restores import AOF, BACKUP, MISTAKE, PLAIN, RDB, back_up_and_spoil, plant, restore, wait_data

pytestmark = pytest.mark.ours

PLANTED = "treats them as a restored backup"


def replica_of(space, primary, conf=PLAIN):
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    return replica


def spoiled_pair(space, conf):
    primary = space.node("primary", conf)
    replica = replica_of(space, primary, conf)
    back_up_and_spoil(primary)
    wait_data([replica], MISTAKE)
    poll(lambda: "replica " in (primary.folder / f"node-{primary.port}.state").read_text(), 10, "the replica is recorded")
    return primary, replica


def increment_of(node):
    return max((node.folder / "appendonlydir").glob("*.incr.aof"))


@pytest.mark.parametrize("end", ["stop", "kill", "nosave"])
@pytest.mark.parametrize("conf", [RDB, AOF], ids=["rdb", "aof"])
def test_a_backup_at_the_primary_replaces_the_groups_data(space, conf, end):
    primary, replica = spoiled_pair(space, conf)
    primary.cli("SAVE")
    state = primary.folder / f"node-{primary.port}.state"
    poll(lambda: "rdb-saving" not in state.read_text(), 10, "the seal has forgotten the earlier file")
    if end == "nosave":  # the backup is put in place while the node runs
        shutil.copy(primary.folder / "backup.rdb", primary.folder / "dump.rdb")
        primary.cli("SHUTDOWN", "NOSAVE")
        primary.wait_exit()
    primary.kill() if end == "kill" else primary.stop()
    plant(primary, primary.folder / "backup.rdb")
    primary = space.node("primary", port=primary.port)
    wait_data([primary, replica], BACKUP)
    assert PLANTED in primary.log()


def test_writes_after_the_restore_of_another_groups_backup_survive_a_crash(space):
    other = space.node("other", RDB)
    wait_up(space.node("helper", PLAIN + f"replicaof 127.0.0.1 {other.port}\n"))  # so that the backup has a position
    back_up_and_spoil(other)
    primary, replica = spoiled_pair(space, RDB)
    primary.stop()
    plant(primary, other.folder / "backup.rdb")
    primary = space.node("primary", port=primary.port)
    wait_data([primary, replica], BACKUP)
    primary.cli("SET", "later", "2")
    wait_data([replica], {**BACKUP, "later": "2"})
    primary.kill()
    wait_data([space.node("primary", port=primary.port), replica], {**BACKUP, "later": "2"})


def test_removing_the_aof_after_a_clean_shutdown_returns_to_the_last_rdb_file(space):
    primary, replica = spoiled_pair(space, AOF)
    primary.stop()
    shutil.rmtree(primary.folder / "appendonlydir")
    wait_data([space.node("primary", port=primary.port), replica], BACKUP)


def test_another_aof_name_does_not_make_the_last_rdb_file_a_restore(space: Workspace) -> None:
    primary, _ = spoiled_pair(space, AOF)
    primary.stop()
    with (primary.folder / "primary.conf").open("a") as conf:
        conf.write("appenddirname other\n")
    assert PLANTED not in space.node("primary", port=primary.port).log()


@pytest.mark.parametrize("change", ["edit", "tear", "fix", "redis-fix"])
def test_an_edited_aof_is_a_restore_and_a_damaged_one_is_not(space, change):
    primary, replica = spoiled_pair(space, AOF)
    primary.stop()
    path = increment_of(primary)
    whole = path.read_bytes()
    at = whole.index(b"*2\r\n$3\r\nDEL")
    path.write_bytes({"edit": whole[:at], "tear": whole[: at + 9]}.get(change, whole[:at] + b"?" + whole[at + 1 :]))
    if change == "fix":
        fix_aof(path.parent)
    if change == "redis-fix":
        assert space.node("primary", port=primary.port, wait=False).wait_exit() == 1
        path.write_bytes(whole[:at])
    primary = space.node("primary", port=primary.port)
    assert (PLANTED in primary.log()) == (change == "edit")
    assert ("writes may be missing" in primary.log()) == (change != "edit")
    assert not list(path.parent.glob("*.repaired"))
    if change == "edit":
        wait_data([primary, replica], BACKUP)


@pytest.mark.parametrize("conf", [RDB, AOF], ids=["rdb", "aof"])
def test_a_directory_that_was_copied_is_the_nodes_own(space, conf):
    primary, replica = spoiled_pair(space, conf)
    primary.kill()
    moved = primary.folder.rename(primary.folder.with_name("old-disk"))
    subprocess.run(["cp", "-r", moved, primary.folder], check=True)  # with new inodes and times
    primary = space.node("primary", port=primary.port)
    wait_data([primary, replica], MISTAKE)
    assert PLANTED not in primary.log()


@pytest.mark.parametrize("conf, command, rule", [
    (RDB, "BGSAVE", "rename kill-after *dump.rdb"),
    (RDB, "SAVE", "rename kill-after *dump.rdb"),
    (RDB, "BGSAVE", "rename kill *dump.rdb"),
    (AOF, "BGREWRITEAOF", "rename kill *.manifest after=1"),
    (AOF, "BGREWRITEAOF", "rename kill-after *.manifest after=1"),
], ids=["after-bgsave", "after-save", "before-bgsave", "before-manifest", "after-manifest"])  # fmt: skip
def test_a_crash_around_a_rename_leaves_the_nodes_own_files(space, conf, command, rule):
    disk = Disk(space)
    primary = disk.start(conf)
    replica = replica_of(space, primary)
    back_up_and_spoil(primary, disk.data)
    wait_data([replica], MISTAKE)
    state = disk.data / f"node-{primary.port}.state"
    poll(lambda: "replica " in state.read_text(), 10, "the replica is recorded")
    primary.expected_signals.add(signal.SIGKILL)
    disk.rules(rule, "rename delay *.state us=100000")
    primary.cli(command)
    disk.ended(primary)
    disk.rules()
    primary = disk.start()
    wait_data([primary, replica], MISTAKE)
    assert PLANTED not in primary.log()


def test_a_save_under_another_name_does_not_make_the_nodes_own_file_a_backup(space):
    primary, replica = spoiled_pair(space, RDB + "enable-protected-configs yes\n")
    with primary.client() as client:
        client.config_set("dbfilename", "copy.rdb")
        client.save()
        client.config_set("dbfilename", "dump.rdb")
    state = primary.folder / f"node-{primary.port}.state"
    poll(lambda: "rdb-saving" not in state.read_text(), 10, "the save is sealed")
    primary.kill()
    primary = space.node("primary", port=primary.port)
    wait_data([primary, replica], MISTAKE)


def test_the_rdb_file_of_a_neighbor_in_the_same_directory_is_no_restore(space):
    conf = PLAIN + "dbfilename dump.rdb\n"
    primary = space.node("primary", conf)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n", "--dir", primary.folder)
    wait_up(replica)
    with primary.client() as client:
        client.mset(BACKUP)
        wait_data([replica], BACKUP)
        assert replica.cli("SAVE").strip() == "OK"
        client.set("later", "1")
    wait_data([replica], {**BACKUP, "later": "1"})
    poll(lambda: "replica " in (primary.folder / f"node-{primary.port}.state").read_text(), 10, "the replica is recorded")
    primary.kill()
    primary = space.node("primary", port=primary.port)
    wait_data([primary, replica], {**BACKUP, "later": "1"})
    assert PLANTED not in primary.log()


@pytest.mark.parametrize("sync", ["full", "partial"])
def test_a_sync_keeps_a_backup_that_it_replaces_and_logs_how_to_restore_it(space, sync):
    primary, replica = spoiled_pair(space, RDB)
    replica.stop()
    if sync == "full":
        primary.cli("SAVE")
        restore(primary, "dump.rdb")
    plant(replica, primary.folder / "backup.rdb")
    replica = space.node("replica", port=replica.port)
    wait_data([replica], MISTAKE)
    replica.wait_log("DATASET RESTORE kept-data/")
    file = re.search(r"DATASET RESTORE (kept-data/\S+)", replica.log())[1]
    (primary.folder / "kept-data").mkdir(exist_ok=True)
    shutil.copy(replica.folder / file, primary.folder / file)
    assert restore(primary, file) == "OK"
    wait_data([primary, replica], BACKUP)
