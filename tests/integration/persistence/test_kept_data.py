"""A data set that a full resync replaces is kept if its successor lacks writes of it, and only then."""

import contextlib
import shutil
import signal

import pytest
import redis
from faulty_disk import Disk
from harness import HOLDFAST, REDIS, poll
from client_load import PASSWORD
from guides import follow, section
from machine_network import Machines, start_holdfast
from machines import available
from replicas import Writer, populate, wait_up

pytestmark = pytest.mark.ours

CONF = 'save ""\nrepl-diskless-sync-delay 0\nenable-debug-command yes\nshutdown-timeout 0\nkept-data-without-persistence yes\n'


def kept(node):
    folder = node.folder / "kept-data"
    return sorted(path.name for path in folder.iterdir()) if folder.is_dir() else []


def follow_node(replica, primary):
    with replica.client() as client:
        client.replicaof("127.0.0.1", primary.port)
    wait_up(replica)


def pair(space, conf=CONF):
    old = space.node("old", conf)
    new = space.node("new", conf + f"replicaof 127.0.0.1 {old.port}\n")
    wait_up(new)
    with old.client() as client:
        client.set("shared", "1")
        assert client.wait(1, 10000) == 1
    return old, new


@pytest.mark.parametrize("successor", [HOLDFAST, REDIS])
@pytest.mark.quick
def test_writes_of_a_returning_primary_are_kept(space, successor):
    old = space.node("old", CONF)
    conf = CONF if successor != REDIS else 'save ""\nrepl-diskless-sync-delay 0\n'
    new = space.node("new", conf + f"replicaof 127.0.0.1 {old.port}\n", kind=successor)
    wait_up(new)
    with old.client() as mine, new.client() as other:
        mine.set("shared", "1")
        assert mine.wait(1, 10000) == 1
        other.replicaof("no", "one")
        other.set("theirs", "1")
        mine.set("mine", "acknowledged")
        follow_node(old, new)
        assert mine.get("mine") is None and mine.get("theirs") == "1"
    (name,) = kept(old)
    facts = old.info("persistence")
    assert (facts["kept_data_files"], facts["kept_data_last_file"]) == (1, name)
    assert f"a full resync from 127.0.0.1:{new.port} replaces 2 keys" in old.log()
    assert kept(new) == []
    for kind in (REDIS, HOLDFAST):  # both can open it
        folder = space.subfolder(f"look-{kind}")
        shutil.copy(old.folder / "kept-data" / name, folder / "dump.rdb")
        with space.node(f"look-{kind}", 'save ""\n', kind=kind).client() as look:
            assert sorted(look.keys()) == ["mine", "shared"] and look.get("mine") == "acknowledged"


@pytest.mark.parametrize("persistence", ["save 3600 1", "appendonly yes"])
def test_a_restarted_primary_without_writes_of_its_own_keeps_nothing(space, persistence):
    old, new = pair(space, CONF.replace('save ""', persistence))
    if "append" not in persistence:
        with old.client() as mine:
            mine.save()
    old.signal(signal.SIGKILL)
    old.wait_exit()
    with new.client() as other:
        other.replicaof("no", "one")
        other.set("theirs", "1")
    old = space.node("old")
    follow_node(old, new)
    assert kept(old) == []


@pytest.mark.parametrize("promoted", [0, 1, 3], ids=["same-primary", "new-primary", "several-failovers"])
def test_a_replica_that_lags_keeps_nothing(space, promoted):
    conf = CONF.replace('save ""', "save 3600 1") + "repl-backlog-size 16kb\n"
    old, new = pair(space, conf)
    late = space.node("late", conf + f"replicaof 127.0.0.1 {old.port}\n")
    wait_up(late)
    with late.client() as client:
        client.save()
    late.signal(signal.SIGKILL)
    late.wait_exit()
    primary, other = old, new
    for failover in range(promoted):
        if failover > 0:
            follow_node(other, primary)
        primary, other = other, primary
        with primary.client() as client:
            client.replicaof("no", "one")
    with primary.client() as client:
        for number in range(40):  # more than the stream keeps
            client.set(f"more:{number}", "x" * 1000000)
    late = space.node("late", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    wait_up(late)
    assert primary.info("stats")["sync_full"] == (1 if promoted else 3)
    assert kept(late) == []


def test_a_replica_killed_while_it_follows_keeps_nothing(space):
    conf = CONF.replace('save ""', "appendonly yes")
    old, new = pair(space, conf)
    new.wait_log("is now the AOF's base")  # until then, its AOF has nothing of the primary
    with Writer(old):
        poll(lambda: new.info("stats")["total_net_repl_input_bytes"] > 100_000, 20, "the replica follows")
        new.signal(signal.SIGKILL)
        new.wait_exit()
    wait_up(space.node("new", conf + f"replicaof 127.0.0.1 {old.port}\n"))
    assert old.info("stats")["sync_full"] == 1, "its log tells where it stands"
    assert kept(new) == []


def test_clients_read_while_a_dump_is_kept_and_the_link_lasts(space):
    old, new = pair(space, CONF + "repl-timeout 2\nrepl-ping-replica-period 1\n")
    populate(old, 200)
    with old.client() as mine, new.client() as other:
        other.replicaof("no", "one")
        mine.set("mine", "1")
        mine.config_set("rdb-key-save-delay", 20_000)  # 4 s: twice the timeout
        mine.replicaof("127.0.0.1", new.port)
        poll(lambda: "Keeping the old dataset started" in old.log(), 10, "the dump is written")
        reads = 0
        with contextlib.suppress(redis.BusyLoadingError):
            while mine.get("mine") == "1":
                reads += 1
        assert not kept(old)[0].startswith("temp-"), "the old data is served until its file is complete"
        assert reads > 100
    wait_up(old)
    assert new.info("stats")["sync_full"] == 1


def test_a_node_killed_again_and_again_keeps_its_data_once(space):
    old, new = pair(space, CONF.replace('save ""', "appendonly yes"))
    populate(new, 5000)
    with new.client() as other:
        other.replicaof("no", "one")
    with old.client() as mine:
        mine.set("mine", "1")
    conf = CONF.replace('save ""', "appendonly yes") + f"replicaof 127.0.0.1 {new.port}\n"
    old.stop()
    for delay in ("--rdb-key-save-delay 1000000", "--key-load-delay 1000", "--key-load-delay 1000"):
        loads = old.log().count("Flushing old data")
        old = space.node("old", conf, *delay.split(), wait=False)
        if "save" in delay:
            poll(lambda: any(name.startswith("temp-") for name in kept(old)), 20, "a dump is being written")
        else:
            poll(lambda: old.log().count("Flushing old data") > loads, 20, "the new data is loaded")
        old.signal(signal.SIGKILL)
        old.wait_exit()
    old = space.node("old", conf)
    wait_up(old)
    (name,) = kept(old)
    assert name.endswith(".rdb") and "-replaced." in name


@pytest.mark.parametrize("rule", ["mkdir EROFS *", "open EACCES *kept-data*", "write ENOSPC *kept-data* bytes=20000"])
def test_a_disk_that_takes_nothing_holds_no_resync_up(space, rule):
    primary = space.node("primary", CONF)
    disk = Disk(space, "node")
    node = disk.start(CONF)
    populate(node, 2000)
    disk.rules(rule)
    follow_node(node, primary)
    assert "Can't keep data in" in node.log()
    assert node.info("persistence")["kept_data_last_status"] == "err"
    assert not list(disk.data.glob("kept-data/*"))


@pytest.mark.parametrize("command", ["SAVE", "BGSAVE", "BGREWRITEAOF", "SET"])
def test_kept_data_gives_way_when_the_disk_is_full(space, command):
    disk = Disk(space, "node")
    (disk.data / "kept-data").mkdir()
    older, newer = (disk.data / "kept-data" / f"2999010{day}-000000-replaced.a-1.rdb" for day in (1, 2))
    older.write_text("older")
    newer.write_text("newer")
    node = disk.start("save 3600 1\nappendonly yes\n")
    with node.client() as client:
        client.set("key", "1")
        disk.rules("write ENOSPC *.aof times=1" if command == "SET" else "write ENOSPC *temp-* times=1")
        assert client.execute_command(command, *(["key", "2"] if command == "SET" else []))
    node.wait_log(f"Removed the kept file {older.resolve()}, because the disk is full")
    poll(lambda: not any(node.info("persistence")[name] for name in ("rdb_bgsave_in_progress", "aof_rewrite_in_progress")), 10, "the end")
    facts = node.info("persistence")
    assert [facts[f"{name}_status"] for name in ("rdb_last_bgsave", "aof_last_bgrewrite", "aof_last_write")] == ["ok"] * 3
    assert facts["kept_data_files"] == 1 and newer.exists()
    assert "MISCONF" not in node.log()


def test_a_node_without_persistence_writes_no_dataset(space):
    conf = 'save ""\nrepl-diskless-sync-delay 0\nrdb-del-sync-files yes\n'
    node, other = space.node("node", conf), space.node("other", conf)
    with node.client() as client:
        client.set("card", "private-value")
    follow_node(node, other)
    assert "The dataset is not kept" in node.log()
    assert not [path for path in node.folder.rglob("*") if path.is_file() and b"private-value" in path.read_bytes()]


def test_wrong_primaries_in_turns_do_not_fill_the_disk(space):
    one, other = space.node("one", CONF), space.node("other", CONF)
    node = space.node("node", CONF + "kept-data-max-files 3\n")
    for server in (one, other, node):
        populate(server, 100)
    for _ in range(4):
        for primary in (one, other):
            follow_node(node, primary)
    assert 2 <= len(kept(node)) <= 3


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_the_guide_brings_keys_back():
    with Machines("db1", "db2") as machines:
        start_holdfast(machines, password=PASSWORD)
        login = f"export REDISCLI_AUTH='{PASSWORD}'; "
        first, second = machines
        second.run("systemctl stop holdfast-sentinel@26379")
        first.run("systemctl stop holdfast-sentinel@26379")
        second.run(login + "until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done; "
                           "redis-cli replicaof no one")
        first.run(login + "redis-cli mset cart:1 apples cart:2 pears; "
                          f"redis-cli replicaof {second.address} 6379; "
                          "until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done")
        assert first.run(login + "redis-cli exists cart:1") == "0\n"
        page = "docs/operating/backups.md"
        follow(page, machines, password=PASSWORD, only=section(page, "Kept data"))
        assert second.run(login + "redis-cli mget cart:1 cart:2") == "apples\npears\n"
