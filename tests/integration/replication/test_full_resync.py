"""Full resyncs under conditions that are not good: loads longer than any timeout, replicas that stand still, no descriptors,
disks that take nothing; with Redis at either end."""

import os
import resource
import socket
import time

import pytest
import tiers
from faulty_disk import Disk
from harness import HOLDFAST, REDIS, poll
from hosts_file import HostsFile
from newer_servers import newer_server
from replicas import Writer, populate, wait_up

PRIMARY = 'save ""\nrepl-diskless-sync-delay 0\nenable-debug-command yes\nshutdown-timeout 0\n'
MB = 1 << 20


def wait_same_keys(primary, replica, seconds=20):
    def same():
        with primary.client() as one, replica.client() as other:
            return one.dbsize() == other.dbsize()

    poll(same, seconds, "the replica has the primary's keys")


@pytest.mark.parametrize("diskless", [tiers.long("no"), "yes"])
@pytest.mark.parametrize("ends", [(HOLDFAST, HOLDFAST), (HOLDFAST, REDIS), (REDIS, HOLDFAST)], ids="-".join)
def test_a_load_longer_than_the_timeout_needs_one_full_resync(space, ends, diskless):
    conf = f"repl-diskless-sync {diskless}\nrepl-timeout 5\nrepl-ping-replica-period 1\nrepl-backlog-size 16kb\n"
    primary = space.node("primary", PRIMARY + conf, kind=ends[0])
    populate(primary, 1000)
    with Writer(primary):
        # Both sides have timeouts; the load takes 8 s.
        slow = "key-load-delay 8000\nloading-process-events-interval-bytes 1024\nrepl-timeout 5\n"
        replica = space.node("replica", f'save ""\n{slow}replicaof 127.0.0.1 {primary.port}\n', kind=ends[1], wait=False)
        wait_up(replica, 40)
    assert primary.info("stats")["sync_full"] == 1


def test_keys_that_expired_while_the_primary_was_down_leave_its_replicas(space):
    conf = PRIMARY + "save 3600 1\n"
    primary = space.node("primary", conf)
    replicas = [space.node(kind, f'save ""\nreplicaof 127.0.0.1 {primary.port}\n', kind=kind) for kind in (HOLDFAST, REDIS)]
    with primary.client() as client:
        for replica in replicas:
            wait_up(replica)
        pipe = client.pipeline(transaction=False)
        for i in range(500):
            pipe.set(f"key:{i}", "v", px=1500)
        pipe.set("stays", 1)
        pipe.execute()
    for replica in replicas:
        wait_same_keys(primary, replica)
    assert primary.stop() == 0
    time.sleep(1.5)  # the keys' time, which nothing shows
    primary = space.node("primary", port=primary.port)
    for replica in replicas:
        wait_up(replica)
        wait_same_keys(primary, replica)
        with replica.client() as client:
            poll(lambda: client.dbsize() == 1, 10, "the expired keys are gone")
    assert primary.info("stats")["sync_full"] == 0


@pytest.mark.quick
def test_flushed_data_does_not_come_back_after_a_crash(space):
    """The dump is emptied with it, whoever is being sent the data."""
    primary = space.node("node", PRIMARY + "save 3600 1\n")
    populate(primary, 1000)
    with primary.client() as client:
        client.save()
        client.config_set("rdb-key-save-delay", 5000)
        space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
        poll(lambda: client.info("persistence")["rdb_bgsave_in_progress"], 10, "the data is being sent", 0.01)
        client.flushall()
    primary.kill()
    assert space.node("node").client().dbsize() == 0


@pytest.mark.ours
@pytest.mark.parametrize("disk", ["", "repl-spill-limit 0\n"], ids=["disk", "no-disk"])
def test_a_replica_that_stands_still_takes_no_other_with_it(space, disk):
    """Redis streams at the pace of the slowest: the others time out with it."""
    primary = space.node("primary", PRIMARY + disk + "repl-timeout 8\nrepl-diskless-sync-delay 5\nrepl-diskless-sync-max-replicas 2\n")
    populate(primary, 6000, 10_000)
    stuck = socket.create_connection(primary.address)
    stuck.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    stuck.sendall(b"REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n")
    replica = space.node("replica", f'save ""\nrepl-timeout 8\nreplicaof 127.0.0.1 {primary.port}\n')
    wait_up(replica)
    assert primary.info("stats")["sync_full"] == 2
    poll(lambda: primary.info("replication")["connected_slaves"] == 1, 25, "the other is given up")
    stuck.close()


def read_payload(connection):
    """The bytes of a streamed payload, from its header to its end mark."""
    data = b""
    while b"$EOF:" not in data or data.count(data[data.index(b"$EOF:") + 5 :][:40]) < 2:
        data += connection.recv(65536) or pytest.fail("it was disconnected")
    return data


def test_a_replica_that_falls_silent_after_its_payload_is_given_up(space):
    primary = space.node("primary", PRIMARY + "repl-timeout 2\n")
    with socket.create_connection(primary.address, timeout=10) as silent:
        silent.sendall(b"REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n")
        read_payload(silent)
        poll(lambda: primary.info("replication")["connected_slaves"] == 0, 10, "it is given up")


def test_a_client_that_came_by_sync_need_not_acknowledge(space):
    primary = space.node("primary", PRIMARY + "repl-timeout 1\n")
    with socket.create_connection(primary.address, timeout=10) as old, primary.client() as client:
        old.sendall(b"SYNC\r\n")
        poll(lambda: primary.info("replication").get("slave0", {}).get("state") == "online", 10, "it has its payload")
        time.sleep(3)  # it is longer silent than repl-timeout
        client.set("key", "after-all")
        data = b""
        while b"after-all" not in data:
            data += old.recv(65536) or pytest.fail("it was disconnected")


@pytest.mark.ours
def test_keys_are_not_sent_to_who_wants_none(space):
    """`redis-cli --functions-rdb` and its like. Redis refuses the filter together with an answer that is still on its way."""
    primary = space.node("primary", PRIMARY)
    populate(primary, 1000)
    for wanted in ("", "functions"):
        with socket.create_connection(primary.address, timeout=10) as reader:
            reader.sendall(f'REPLCONF rdb-filter-only "{wanted}" rdb-only 1\r\nSYNC\r\n'.encode())
            data = b""
            while more := reader.recv(65536):
                data += more
        assert data.startswith(b"+OK\r\n$") and b"REDIS" in data and b"key:" not in data
    out = space.folder / "functions.rdb"
    primary.cli("--functions-rdb", out)
    assert out.read_bytes().startswith(b"REDIS") and b"key:" not in out.read_bytes()


@pytest.mark.ours
@pytest.mark.parametrize("order", ["no one", "no one in MULTI", "another", "shutdown"])
def test_a_payload_that_is_still_checked_makes_way_for_an_order(space, order):
    primary, other = space.node("primary", PRIMARY), space.node("other", PRIMARY)
    with primary.client() as client:
        for i in range(20):
            client.set(i, os.urandom(MB))
    disk = Disk(space, "replica")
    replica = disk.start("save 3600 1\n")
    client = replica.client()
    client.set("mine", 1)
    disk.rules("read delay *temp-sync* us=20000")
    client.replicaof("127.0.0.1", primary.port)
    replica.wait_log("Loading DB in memory")
    if order == "shutdown":
        client.shutdown(save=True)
        assert replica.wait_exit() == 0
    elif order == "another":
        assert client.replicaof("127.0.0.1", other.port) == "OK"
        assert client.role()[:3] == ["slave", "127.0.0.1", other.port]
        wait_up(replica)
        assert client.dbsize() == 0
        return
    else:
        with client.pipeline(transaction="MULTI" in order) as orders:  # as sentinels send them
            orders.execute_command("SLAVEOF", "NO", "ONE").execute_command("CONFIG", "REWRITE")
            assert orders.execute_command("ROLE").execute()[2][0] == "master"
        client.set("written", 1)
        assert client.save()
        replica.kill()
    assert "replicaof" not in (disk.home / "node.conf").read_text()
    disk.rules()
    assert disk.start().client().dbsize() == (1 if order == "shutdown" else 2)


@pytest.mark.ours
def test_without_descriptors_a_full_resync_waits(space):
    log = space.folder / "primary.txt"
    primary = space.node("primary", PRIMARY + f"repl-diskless-sync-delay 1000\nlogfile {log}\n")
    with primary.client() as client, socket.create_connection(primary.address, timeout=10) as replica:
        client.set("key", 1)
        replica.sendall(b"REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n")
        poll(lambda: client.info("replication")["connected_slaves"] == 1, 10, "it asks")
        poll(lambda: client.info("clients")["connected_clients"] == 1, 10, "no other will give a descriptor back")
        used = {int(fd) for fd in os.listdir(f"/proc/{primary.pid}/fd")}
        free = next(fd for fd in range(9999) if fd not in used)
        before = resource.prlimit(primary.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(primary.pid, resource.RLIMIT_NOFILE, (free, before[1]))
        client.config_set("repl-diskless-sync-delay", 0)
        data = b""
        while more := replica.recv(4096):
            data += more
        assert b"-ERR BGSAVE failed" in data
        assert client.get("key") == "1"
        assert "Too many open files" in log.read_text()
        resource.prlimit(primary.pid, resource.RLIMIT_NOFILE, before)
    follower = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    wait_up(follower)


@pytest.mark.ours
@pytest.mark.parametrize("rule", ["open EROFS *temp-sync*", "write ENOSPC *temp-sync* bytes=20000"])
@pytest.mark.quick
def test_a_payload_that_the_disk_does_not_take_is_loaded_from_memory(space, rule):
    primary = space.node("primary", PRIMARY)
    populate(primary, 2000, 10_000)
    disk = Disk(space, "replica")
    disk.rules(rule)
    replica = disk.start(f'save ""\nenable-debug-command yes\nreplicaof 127.0.0.1 {primary.port}\n')
    wait_up(replica)
    digests = []
    for server in (primary, replica):
        with server.client(60) as client:
            digests.append(client.execute_command("DEBUG", "DIGEST"))
    assert digests[0] == digests[1]
    assert "It is received in memory" in replica.log()
    assert primary.info("stats")["sync_full"] == 1
    assert not list(disk.data.glob("temp-sync*"))


@pytest.mark.ours
@pytest.mark.parametrize("rule", ["open EROFS *", "write ENOSPC *"])
def test_a_snapshot_that_the_primarys_disk_does_not_take_is_streamed(space, rule):
    disk = Disk(space, "primary")
    primary = disk.start(PRIMARY + "repl-diskless-sync no\n")
    populate(primary, 1000)
    disk.rules(rule)
    for kind in (HOLDFAST, REDIS):
        wait_up(space.node(kind, f'save ""\nreplicaof 127.0.0.1 {primary.port}\n', kind=kind))


@pytest.mark.ours
def test_a_name_with_several_addresses_is_tried_at_each(space):
    hosts = HostsFile(space)
    hosts.path.write_text("127.0.0.1 localhost db.test\n127.0.0.2 db.test\n")
    primary = space.node("primary", PRIMARY + "bind 127.0.0.2\n", wait=False)
    replica = space.node("replica", f'save ""\nreplicaof db.test {primary.port}\n', argv0=hosts.program("node", HOLDFAST))
    wait_up(replica)


@pytest.mark.ours
def test_a_source_address_that_cannot_be_bound_is_not_used(space):
    primary = space.node("primary", PRIMARY)
    replica = space.node("replica", f'save ""\nbind-source-addr 192.0.2.1\nreplicaof 127.0.0.1 {primary.port}\n')
    wait_up(replica)
    assert "bind-source-addr 192.0.2.1" in replica.log()


def test_a_save_for_replicas_is_a_save_to_those_who_wait_for_one(space):
    primary = space.node("primary", PRIMARY + "rdb-key-save-delay 100000\n")
    populate(primary, 100)
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')

    def saving():
        facts = primary.info("persistence")
        return facts["rdb_bgsave_in_progress"] == 1 and facts["rdb_current_bgsave_time_sec"] >= 0

    poll(saving, 10, "a save is under way")
    assert "Background save already in progress" in primary.cli("BGSAVE")
    replica.kill()  # it need not be written to its end
    poll(lambda: primary.info("persistence")["rdb_bgsave_in_progress"] == 0, 20, "it ends")
    assert primary.info("persistence")["rdb_last_bgsave_time_sec"] >= 0


def groups_of(server):
    with server.client() as client:
        return client.xinfo_groups("s"), client.xinfo_stream("s")["max-deleted-entry-id"]


@pytest.mark.quick
def test_what_a_group_has_read_is_the_same_everywhere(space):
    """A replica of each kind, of a primary of each kind, and the log."""
    primary = space.node("primary", PRIMARY + "appendonly yes\nappendfsync always\n")
    replicas = [space.node(kind, f'save ""\nreplicaof 127.0.0.1 {primary.port}\n', kind=kind) for kind in (HOLDFAST, REDIS)]
    for replica in replicas:
        wait_up(replica)
    with primary.client() as client:
        ids = [client.xadd("s", {"n": i}) for i in range(20)]
        client.xgroup_create("s", "g", 0)
        client.xgroup_create("s", "late", "$")
        client.xreadgroup("g", "c", {"s": ">"}, count=7)
        client.xdel("s", ids[3])
        client.xreadgroup("g", "c", {"s": ">"}, count=3)
        client.xadd("s", {"n": 20}, maxlen=15, approximate=False)
        client.xreadgroup("late", "c", {"s": ">"})
        wanted = groups_of(primary)
        assert wanted[0][0]["lag"] is not None
        offset = client.info("replication")["master_repl_offset"]
    for replica in replicas:
        poll(lambda: replica.info("replication")["slave_repl_offset"] >= offset, 10, "it has everything")
        assert groups_of(replica) == wanted
    primary.kill()
    primary = space.node("primary", port=primary.port)
    poll(lambda: groups_of(primary) == wanted, 10, "it answers, and has everything")


def test_a_replica_that_missed_flushall_gets_a_full_resync(space):
    """The empty dump stands before the command in the stream: nobody may continue from there."""
    primary = space.node("primary", PRIMARY + "save 3600 1\n")
    replica = space.node("replica", f"save 3600 1\nenable-debug-command yes\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    primary.client().mset({n: n for n in range(100)})
    wait_same_keys(primary, replica)
    assert replica.stop() == 0
    primary.client().flushall()
    primary.kill()
    primary = space.node("primary", port=primary.port)
    replica = space.node("replica")
    wait_up(replica)
    poll(lambda: "LOADING" not in primary.cli("GET", "n"), 10, "the primary has taken back what it lacks")
    primary.client().set("n", 1)
    wait_same_keys(primary, replica)
    assert replica.client().keys() == ["n"]


@pytest.mark.ours
def test_a_primary_that_crashes_just_after_its_first_replica_has_come_takes_its_data_back(space):
    disk = Disk(space, "primary")
    disk.rules("sync delay *.state* us=3000000")
    primary = disk.start(PRIMARY)
    space.node("replica", f"repl-diskless-sync-delay 0\nreplicaof 127.0.0.1 {primary.port}\n")
    with primary.client() as client:
        client.set("key", 1)
        assert client.wait(1, 10_000) == 1
    primary.kill()
    disk.rules()
    primary = disk.start()
    poll(lambda: primary.info("replication")["primary_recovery"] == "none", 20, "the primary has heard its replica")
    assert primary.client().keys() == ["key"]


@pytest.mark.ours
def test_a_primary_that_crashes_again_just_after_its_return_takes_its_data_back(space):
    disk = Disk(space, "primary")
    primary = disk.start(PRIMARY)
    replica = space.node("replica", f"repl-diskless-sync-delay 0\nreplicaof 127.0.0.1 {primary.port}\n")
    for key in ("first", "second"):
        with primary.client() as client:
            client.set(key, 1)
            assert client.wait(1, 10_000) == 1
        primary.kill()
        disk.rules(*(["sync delay *.state* us=1500000"] if key == "first" else []))
        primary = disk.start()
        poll(lambda: primary.info("replication")["primary_recovery"] == "none", 20, "the primary has heard its replica")
    assert sorted(primary.client().keys()) == sorted(replica.client().keys()) == ["first", "second"]


@pytest.mark.ours
def test_a_crash_behind_flushall_takes_no_keys_back_though_the_disk_is_slow(space):
    disk = Disk(space, "primary")
    primary = disk.start(PRIMARY + "save 3600 1\n")
    replica = space.node("replica", f"save 3600 1\nrepl-diskless-sync-delay 0\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    primary.client().mset({n: n for n in range(100)})
    wait_same_keys(primary, replica)
    poll(lambda: list(disk.data.glob("node-*.state")), 10, "the primary has noted its replica")
    assert replica.stop() == 0
    disk.rules("sync delay *.state* us=500000")
    primary.client().flushall()
    primary.kill()
    disk.rules()
    primary = disk.start()
    replica = space.node("replica", port=replica.port)
    poll(lambda: primary.info("replication")["primary_recovery"] == "none", 20, "the primary has heard its replica")
    wait_up(replica)
    assert primary.client().dbsize() == replica.client().dbsize() == 0


def test_flushall_empties_a_replicas_dump(space):
    primary = space.node("primary", PRIMARY)
    populate(primary, 100)
    replica = space.node("replica", f"save 3600 1\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    replica.client().save()
    primary.client().flushall()
    wait_same_keys(primary, replica)
    replica.client().execute_command("REPLICAOF", "NO", "ONE")
    replica.kill()
    assert space.node("replica", "save 3600 1\n").client().dbsize() == 0


@pytest.mark.ours
def test_a_save_of_the_old_data_ends_with_a_full_resync(space):
    primary = space.node("primary", PRIMARY)
    populate(primary, 100)
    conf = "save 3600 1\nenable-debug-command yes\nrdb-key-save-delay 100000\nkept-data-max-files 0\n"
    replica = space.node("replica", conf)
    populate(replica, 300)
    with replica.client() as client:
        client.bgsave()
        client.execute_command("REPLICAOF", "127.0.0.1", primary.port)
        wait_up(replica)
        facts = client.info("persistence")
        assert facts["rdb_bgsave_in_progress"] == 0 and facts["rdb_changes_since_last_save"] == 0
    replica.kill()  # its last save would take 10 s


def replica_on_a_slow_disk(space, conf=""):
    """It has loaded 100 keys, and has not yet kept the payload as its dump."""
    primary = space.node("primary", PRIMARY)
    populate(primary, 100)
    disk = Disk(space, "replica")
    disk.rules("sync delay *.kept us=3000000")
    replica = disk.start(f"save 3600 1\n{conf}replicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    return disk, replica


@pytest.mark.ours
def test_a_payload_that_is_kept_late_replaces_no_newer_dump(space):
    disk, replica = replica_on_a_slow_disk(space)
    with replica.client() as client:
        client.execute_command("REPLICAOF", "NO", "ONE")
        client.flushall()
        client.set("new", 1)
    assert replica.stop() == 0
    disk.rules()
    assert disk.start("save 3600 1\n").client().keys() == ["new"]


def test_data_whose_payload_was_not_kept_is_saved(space):
    """The dump is older than the data then, and the next save point counts that."""
    primary = space.node("primary", PRIMARY)
    populate(primary, 100)
    replica = space.node("replica", f"save 1 1\nrepl-diskless-load swapdb\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    poll((replica.folder / "dump.rdb").exists, 20, "a save")


@pytest.mark.ours
@pytest.mark.parametrize("dialect, header", [("redis", b"REDIS0012"), ("valkey", b"VALKEY080")])
def test_a_replicas_dump_is_of_its_own_dialect(space, dialect, header):
    """The payload is of the dialect that the replica says it reads."""
    primary = space.node("primary", PRIMARY)
    with primary.client() as client:
        client.hset("h", mapping={"a": 1, "b": 2})
        client.execute_command("HEXPIRE", "h", 1000, "FIELDS", 1, "a")
    replica = space.node("replica", f"save ''\nrdb-dialect {dialect}\nreplicaof 127.0.0.1 {primary.port}\n")
    wait_up(replica)
    dump = replica.folder / "dump.rdb"
    poll(lambda: dump.exists() and dump.read_bytes().startswith(header), 20, "a dump of this dialect")


@pytest.mark.ours
def test_a_replicas_dump_lacks_what_the_replica_left_out(space):
    """Else the replica could not start from it without load-foreign-values."""
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\n', argv0=newer_server("redis=8.8.0"))
    with primary.client() as client:
        client.set("plain", 1)
        client.execute_command("VADD", "vectors", "VALUES", 2, 1, 0, "element")
    conf = f"save ''\nload-foreign-values skip\nreplicaof 127.0.0.1 {primary.port}\n"
    replica = space.node("replica", conf)
    wait_up(replica)
    dump = replica.folder / "dump.rdb"
    poll(lambda: dump.exists() and dump.read_bytes().startswith(b"REDIS0010"), 20, "a dump without the vectors")


@pytest.mark.ours
def test_a_payload_is_kept_while_a_newer_dump_is_written(space):
    """Which may take long, and fail."""
    disk, replica = replica_on_a_slow_disk(space, "rdb-key-save-delay 1000000\n")
    replica.client().bgsave()
    poll((disk.data / "dump.rdb").exists, 20, "the payload is the dump")
    assert replica.info("persistence")["rdb_bgsave_in_progress"] == 1
    replica.kill()  # its last save would take long
