"""The append-only file of a running node: what each directive promises, and WAITAOF. Disks that fail: test_disk_faults.py."""

import re
import shutil
import signal
import socket
import time

import pytest
import redis

import faulty_disk
import harness
from harness import poll, rewrites_done
from proxies import encode

PLAIN = 'save ""\nappendonly yes\n'
LOG = "appendonlydir/appendonly.aof.*.incr.aof"


@pytest.fixture
def disk(space):
    return faulty_disk.Disk(space)


@pytest.fixture
def quiet_disk():
    """In memory, so that only its rules make it slow: a real one that other tests sync may hold a write back."""
    with harness.Workspace(within="/dev/shm") as space:
        yield faulty_disk.Disk(space)


def log_folder(node, name="appendonlydir"):
    return node.folder / name


def files(node, name="appendonlydir"):
    return sorted(path.name for path in log_folder(node, name).iterdir())


def increment(node):
    return next(log_folder(node).glob("*.incr.aof"))


def kill_with_all_written(node, last, policy="everysec"):
    """kill -9 once `last` is in the file. With redis-server only `always` promises that with the reply."""
    def written():
        return any(last in path.read_bytes() for path in node.folder.parent.glob("*/*/*.incr.aof"))

    if policy != "always":
        poll(written, 10, f"{last} in the log")
    node.kill()


# --- The directives of redis.conf's section, each against its comment.


def test_names_of_the_file_and_its_folder(space):
    node = space.node("node", PLAIN + 'appendfilename "log.aof"\nappenddirname "logs"\n')
    node.client().set("key", "value")
    assert files(node, "logs") == ["log.aof.1.base.rdb", "log.aof.1.incr.aof", "log.aof.manifest"]
    kill_with_all_written(node, b"value")
    assert space.node("node").client().get("key") == "value"


@pytest.mark.quick
def test_is_switched_on_and_off_while_clients_write(space):
    node = space.node("node", 'save ""\n')
    client = node.client()
    client.set("before", "1")
    client.config_set("appendonly", "yes")
    client.set("during", "2")
    poll(lambda: rewrites_done(node), 20, "the first base")
    client.set("after", "3")
    assert node.info()["aof_enabled"] == 1
    poll(lambda: b"after" in increment(node).read_bytes(), 10, "the write in the log")
    node.kill()
    node = space.node("node", PLAIN)
    client = node.client()
    assert client.mget("before", "during", "after") == ["1", "2", "3"]
    client.config_set("appendonly", "no")
    assert node.info()["aof_enabled"] == 0
    client.set("unlogged", "4")
    node.kill()
    assert space.node("node").client().get("unlogged") is None


@pytest.mark.ours
def test_switched_on_a_moment_before_the_end_it_is_whole(space):
    """Redis refuses to end until its first base is written."""
    node = space.node("node", 'appendonly yes\nsave ""\nenable-debug-command yes\n')
    with node.client() as client:
        client.set("old", 1)
        client.config_set("appendonly", "no")
        client.execute_command("DEBUG", "POPULATE", 100_000)
        client.config_set("appendonly", "yes")
    assert node.stop() == 0
    node = space.node("node", port=node.port)
    with node.client() as client:
        assert client.dbsize() == 100_001


@pytest.mark.parametrize("policy", ["always", "everysec", "no"])
@pytest.mark.quick
def test_each_policy_keeps_what_the_process_wrote(space, policy):
    node = space.node("node", PLAIN + f"appendfsync {policy}\n")
    client = node.client()
    for i in range(100):
        client.set(f"key:{i}", i)
    kill_with_all_written(node, b"key:99", policy)
    client = space.node("node").client()
    assert [client.get(f"key:{i}") for i in range(100)] == [str(i) for i in range(100)]


@pytest.mark.quick
def test_rewrites_itself_when_it_has_grown_by_the_percentage(space):
    node = space.node("node", PLAIN + "auto-aof-rewrite-percentage 100\nauto-aof-rewrite-min-size 32kb\n")
    client = node.client()

    def grow():
        for _ in range(60):
            client.set("key", "x" * 1000)

    client.config_set("auto-aof-rewrite-percentage", "0")
    grow()
    time.sleep(0.5)  # several rounds of its cron
    assert node.info()["aof_rewrites"] == 0
    client.config_set("auto-aof-rewrite-min-size", "10mb")
    client.config_set("auto-aof-rewrite-percentage", "100")
    time.sleep(0.5)
    assert node.info()["aof_rewrites"] == 0
    client.config_set("auto-aof-rewrite-min-size", "32kb")
    poll(lambda: node.info()["aof_rewrites"] == 1, 20, "the rewrite")
    assert re.search(r"Starting automatic rewriting of AOF on \d+% growth", node.log())
    poll(lambda: rewrites_done(node), 20, "its end")
    assert node.info()["aof_current_size"] < 32 * 1024
    client.config_resetstat()
    assert node.info()["aof_rewrites"] == 0


@pytest.mark.parametrize("policy", ["always", "everysec"])
def test_moves_to_another_dir_with_the_next_rewrite(space, policy):
    node = space.node("node", PLAIN + f"appendfsync {policy}\nenable-protected-configs yes\n")
    client = node.client()
    client.set("before", "1")
    other = space.subfolder("other")
    client.config_set("dir", str(other))
    client.set("between", "2")
    client.bgrewriteaof()
    poll(lambda: node.info()["aof_rewrites"] == 1 and rewrites_done(node), 20, "the rewrite")
    assert node.info()["aof_last_bgrewrite_status"] == "ok"
    client.set("after", "3")
    kill_with_all_written(node, b"after", policy)
    client = space.node("other", PLAIN).client()
    assert client.mget("before", "between", "after") == ["1", "2", "3"]


def test_an_end_on_the_way_to_another_dir_leaves_all_in_the_new_one(space):
    node = space.node("node", PLAIN + "appendfsync always\nenable-protected-configs yes\n")
    client = node.client()
    client.set("before", "1")
    other = space.subfolder("other")
    client.config_set("rdb-key-save-delay", 1_000_000)
    client.config_set("dir", str(other))
    client.bgrewriteaof()
    client.set("during", "2")
    assert node.stop() == 0
    assert space.node("other", PLAIN).client().mget("before", "during") == ["1", "2"]


@pytest.mark.ours
def test_nobody_takes_a_folder_that_the_log_has_not_left(space):
    node = space.node("node", PLAIN + "enable-protected-configs yes\n")
    node.client().config_set("dir", str(space.subfolder("other")))
    node.client().set("key", "1")
    time.sleep(0.5)  # claims are given up a few times a second
    second = space.node("second", PLAIN + "appenddirname appendonlydir\n", "--dir", node.folder, wait=False)
    assert second.wait_exit() == 1
    assert "belongs to another node" in second.log()


@pytest.mark.ours
@pytest.mark.parametrize("log", [True, False], ids=["log", "dump"])
def test_options_may_change_while_the_data_is_loaded(space, log):
    node = space.node("node", (PLAIN if log else "save 3600 1\n"))
    node.client().mset({f"key:{i}": i for i in range(3000)})
    if log:
        node.client().bgrewriteaof()
        poll(lambda: node.info()["aof_rewrites"] == 1 and rewrites_done(node), 20, "the rewrite")
    assert node.stop() == 0
    slow = "key-load-delay 1000\nloading-process-events-interval-bytes 1024\n"
    node = space.node("node", PLAIN + slow, wait=False)
    client = node.client()
    poll(lambda: client.info("persistence")["loading"] == 1, 20, "it loads")
    client.config_set("save", "3600 1")
    client.config_set("appendfsync", "always")
    assert client.info("persistence")["loading"] == 1
    node.wait_ready()
    assert client.dbsize() == 3000
    node.kill()
    assert space.node("node", PLAIN).client().dbsize() == 3000


@pytest.mark.ours
def test_a_log_is_switched_on_during_a_rewrite_without_one(space):
    node = space.node("node", 'save ""\nrdb-key-save-delay 20000\n')
    client = node.client()
    client.mset({f"key:{i}": i for i in range(50)})
    client.bgrewriteaof()
    client.config_set("appendonly", "yes")
    client.config_set("rdb-key-save-delay", 0)
    client.set("later", 1)
    poll(lambda: (facts := node.info())["aof_rewrite_in_progress"] == facts["aof_rewrite_scheduled"] == 0, 30, "the rewrite")
    kill_with_all_written(node, b"later")
    assert space.node("node", PLAIN).client().dbsize() == 51


def test_a_crash_on_the_way_to_another_dir_leaves_all_in_both(space):
    node = space.node("node", PLAIN + "enable-protected-configs yes\n")
    client = node.client()
    client.mset({f"key:{i}": i for i in range(100)})
    other = space.subfolder("other")
    client.config_set("rdb-key-save-delay", 1_000_000)  # the rewrite will not end
    client.config_set("dir", str(other))
    client.bgrewriteaof()
    poll(lambda: node.info()["aof_rewrite_in_progress"] == 1, 20, "the rewrite")
    client.set("during", "1")
    kill_with_all_written(node, b"during")
    for path in log_folder(node).iterdir():
        if path.suffix in (".rdb", ".aof") and not (other / "appendonlydir" / path.name).exists():
            shutil.copy(path, other / "appendonlydir")
    assert space.node("other", PLAIN).client().mget("key:99", "during") == ["99", "1"]


def test_a_base_that_no_manifest_names_is_not_taken_for_newer_than_the_dump(space):
    """As it is left when the disk is full while the log is switched on."""
    node = space.node("node", PLAIN)
    node.client().set("a", "old")
    node.client().bgrewriteaof()
    poll(lambda: rewrites_done(node), 20, "the rewrite")
    assert node.stop() == 0
    log = node.folder / "appendonlydir"
    (log / "appendonly.aof.2.base.rdb").rename(log / "appendonly.aof.1.base.rdb")
    for name in ("appendonly.aof.manifest", "appendonly.aof.2.incr.aof"):
        (log / name).unlink()
    node = space.node("node", "appendonly no\nsave 3600 1\n")
    node.client().mset({"a": "new", "b": "2"})
    assert node.stop() == 0
    assert space.node("node", PLAIN).client().mget("a", "b") == ["new", "2"]


def test_a_dump_may_be_saved_during_a_rewrite(space):
    node = space.node("node", PLAIN + "enable-debug-command yes\n")
    with node.client() as client:
        client.execute_command("DEBUG", "POPULATE", 6)
        client.hset("hash", mapping={f"field:{i}": i for i in range(1000)})
        client.rpush("list", *range(1000))
        client.config_set("rdb-key-save-delay", 200_000)
        client.bgrewriteaof()
        client.config_set("rdb-key-save-delay", 0)  # of the dump; the rewrite keeps its own
        client.hset("hash", "field:1", "changed")
        client.lpop("list")
        saved = client.execute_command("DEBUG", "DIGEST")
        assert client.save()
        client.hset("hash", "field:2", "changed")
        client.delete("key:1")
        logged = client.execute_command("DEBUG", "DIGEST")
        poll(lambda: rewrites_done(node), 60, "the rewrite")
    assert node.stop() == 0
    shutil.copy(node.folder / "dump.rdb", space.subfolder("other"))
    for name, conf, digest in (("other", 'save ""\n', saved), ("node", PLAIN, logged)):
        with space.node(name, conf + "enable-debug-command yes\n").client() as client:
            assert client.execute_command("DEBUG", "DIGEST") == digest


@pytest.mark.parametrize("preamble, suffix", [("yes", "rdb"), ("no", "aof")])
@pytest.mark.quick
def test_base_is_an_rdb_or_commands(space, preamble, suffix):
    node = space.node("node", PLAIN + f"aof-use-rdb-preamble {preamble}\n")
    client = node.client()
    client.set("key", "value")
    client.bgrewriteaof()
    poll(lambda: node.info()["aof_rewrites"] == 1 and rewrites_done(node), 20, "the rewrite")
    poll(lambda: f"appendonly.aof.2.base.{suffix}" in files(node), 10, "the base")
    base = (log_folder(node) / f"appendonly.aof.2.base.{suffix}").read_bytes()
    assert base.startswith(b"REDIS" if suffix == "rdb" else b"*")
    node.kill()
    assert space.node("node").client().get("key") == "value"


@pytest.mark.quick
def test_timestamps_are_annotated_when_asked_for(space):
    node = space.node("node", PLAIN)
    client = node.client()
    client.set("key", "1")
    poll(lambda: b"SET" in increment(node).read_bytes(), 10, "the write")
    assert b"#TS:" not in increment(node).read_bytes()
    client.config_set("aof-timestamp-enabled", "yes")
    before = int(time.time())
    client.set("key", "2")
    poll(lambda: b"#TS:" in increment(node).read_bytes(), 10, "the annotation")
    stamp = int(re.search(rb"#TS:(\d+)\r\n", increment(node).read_bytes()).group(1))
    assert before <= stamp <= time.time()
    node.kill()
    assert space.node("node").client().get("key") == "2"


@pytest.mark.quick
def test_a_torn_tail_is_cut_off_only_when_that_is_allowed(space):
    node = space.node("node", PLAIN)
    node.client().set("whole", "1")
    node.stop()
    with open(increment(node), "ab") as log:
        log.write(b"*3\r\n$3\r\nSET\r\n$4\r\ntorn\r\n$10\r\nabc")
    refused = space.node("node", PLAIN + "aof-load-truncated no\n", wait=False)
    assert refused.wait_exit() == 1
    assert "Unexpected end of file reading the append only file" in refused.log()
    node = space.node("node", PLAIN + "aof-load-truncated yes\n")
    assert node.client().keys() == ["whole"]


@pytest.mark.ours
@pytest.mark.parametrize("rewrite", [False, True], ids=["", "during a rewrite"])
def test_a_killed_process_has_written_what_it_answered_also_during_a_slow_sync(quiet_disk, rewrite):
    disk = quiet_disk
    node = disk.start(PLAIN)
    client = node.client()
    disk.rules(f"sync delay {LOG} us=60000000")  # longer than the client's timeout, so a reply that waited for it fails
    written = 0

    def write():
        nonlocal written
        client.set(f"key:{written}", written)
        written += 1
        return client.info("persistence")

    poll(lambda: write()["aof_pending_bio_fsync"] == 1, 20, "an fsync begins", 0)
    if rewrite:
        client.bgrewriteaof()
    poll(lambda: write()["aof_delayed_fsync"] > 0, 20, "the fsync counts as delayed", 0)
    assert write()["aof_pending_bio_fsync"] == 1
    node.kill()
    disk.ended(node)
    disk.rules()
    assert disk.start().client().dbsize() == written


@pytest.mark.ours
@pytest.mark.parametrize("command, text", [
    (("SELECT", "20"), "The AOF uses database 20, but `databases` is 16: raise it"),
    (("SET", "key", "2", "SOMEHOW"), "This version cannot apply a command SET in the AOF (ERR syntax error)"),
    (("HDEL", "key"), "cannot apply a command HDEL in the AOF (ERR wrong number of arguments"),
    (("FUNCTION", "IMPROVE"), "cannot apply a command FUNCTION in the AOF (ERR unknown subcommand 'IMPROVE'"),
    (("NOVELTY", "key"), "Unknown command 'NOVELTY' reading the append only file"),
])  # fmt: skip
def test_what_this_version_cannot_apply_ends_the_start(space, command, text):
    log = space.subfolder("node") / "appendonly.aof"
    log.write_bytes(encode(("SELECT", "0"), ("SET", "key", "1"), command, ("SET", "key", "3")))
    before = log.read_bytes()
    node = space.node("node", PLAIN, wait=False)
    assert node.wait_exit() == 1
    assert text in node.log()
    assert (log_folder(node) / "appendonly.aof").read_bytes() == before


@pytest.mark.ours
def test_a_logged_command_that_fails_is_counted_and_named(space):
    log = space.subfolder("node") / "appendonly.aof"
    log.write_bytes(encode(("SELECT", "0"), ("SET", "key", "text"), *[("INCR", "key")] * 20, ("SET", "other", "1")))
    node = space.node("node", PLAIN)
    assert node.client().dbsize() == 2
    assert node.info("stats")["unexpected_error_replies"] == 20
    assert node.log().count("after processing the command 'INCR'") == 10


@pytest.mark.ours
def test_a_backup_that_is_put_beside_the_log_is_named_and_kept(space):
    node = space.node("source", "")
    node.client().mset({"cup": "tea", "glass": "water"})
    node.client().save()
    backup = (node.folder / "dump.rdb").read_bytes()
    node = space.node("node", "appendonly yes\n")
    node.client().set("other", "1")
    node.stop()
    node = space.node("node")
    warning = "dump.rdb is newer than the append-only file, and was not read"
    assert warning not in node.log(), "it is the node's own"
    node.stop()
    dump = node.folder / "dump.rdb"
    time.sleep(0.01)  # more than the resolution of a file's time
    dump.write_bytes(backup)
    node = space.node("node")
    assert warning in node.log()
    assert node.client().keys() == ["other"]
    node.stop()
    assert dump.read_bytes() == backup, "there was nothing new to save"
    node = space.node("node")
    node.client().set("new", "1")
    node.kill()
    node = space.node("node")
    node.client().set("new", "1")
    node.client().save()
    kept = list((node.folder / "kept-data").iterdir())
    assert [path.read_bytes() for path in kept] == [backup]


@pytest.mark.ours
@pytest.mark.parametrize("log", ["no", "yes"])
def test_a_backup_that_is_restored_under_a_running_node_is_kept(space, log):
    node = space.node("node", f"appendonly {log}\n")
    client = node.client()
    client.set("key", "1")
    client.save()
    client.set("key", "2")
    (node.folder / "dump.rdb").write_bytes(b"a backup")
    node.stop()
    kept = list((node.folder / "kept-data").iterdir())
    assert [path.read_bytes() for path in kept] == [b"a backup"]
    assert kept[0].name in node.log()
    node = space.node("node")
    assert node.client().get("key") == "2"
    node.client().set("key", "3")
    node.client().save()
    node.stop()
    assert len(list((node.folder / "kept-data").iterdir())) == 1, "the other dumps are the node's own"


@pytest.mark.ours
@pytest.mark.parametrize("log", ["no", "yes"])
@pytest.mark.parametrize("replica", [False, True])
def test_a_node_that_is_told_to_end_while_it_loads_ends_well(space, log, replica):
    node = space.node("node", f'save ""\nappendonly {log}\nenable-debug-command yes\n')
    node.client().execute_command("DEBUG", "POPULATE", 10000)
    node.client().bgrewriteaof() if log == "yes" else node.client().save()
    poll(lambda: rewrites_done(node), 10, "the rewrite")
    node.stop()
    more = ["--key-load-delay", 1000, "--loading-process-events-interval-bytes", 1024]
    if replica:
        more += ["--replicaof", f"127.0.0.1 {harness.free_port()}"]
    node = space.node("node", "", *more, wait=False)
    poll(lambda: node.info("persistence")["loading"] == 1, 20, "it loads")
    node.signal(signal.SIGTERM)
    assert node.wait_exit(10) == 0
    assert "Fatal" not in node.log()


@pytest.mark.ours
def test_nothing_is_synced_while_a_snapshot_is_written_if_so_asked(disk):
    node = disk.start(PLAIN + "appendfsync always\nno-appendfsync-on-rewrite yes\n")
    client = node.client(timeout=30)
    client.mset({f"key:{i}": i for i in range(100)})
    client.config_set("rdb-key-save-delay", "50000")
    client.bgsave()
    disk.rules(f"sync EIO {LOG}")  # one would be the end of it
    client.set("during", "1")
    assert client.get("during") == "1"
    assert node.info()["rdb_bgsave_in_progress"] == 1
    disk.rules()


@pytest.mark.ours
def test_what_a_failed_log_does_not_take_holds_no_reply_back(disk):
    node = disk.start(PLAIN + "appendfsync always\naof-journal no\nenable-debug-command yes\n")
    client = node.client()
    client.set("stays", "1")
    client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 0)  # it is to expire once the log has failed
    client.set("brief", "1", px=1)
    disk.rules(f"sync EIO {LOG}")
    with socket.create_connection(node.address, 20) as writer:
        writer.sendall(b"DEL nothing\r\nSET key 1\r\n")
        while received := writer.recv(100):
            assert received == b":0\r\n"
    client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
    poll(lambda: client.dbsize() == 2, 10, "the key to expire")
    node.kill()  # it would not end by itself while its data is nowhere else


# --- WAITAOF.


@pytest.mark.quick
def test_waitaof_counts_this_nodes_and_its_replicas_files(space):
    primary = space.node("primary", PLAIN + "repl-diskless-sync-delay 0\n")
    replica = space.node("replica", f"{PLAIN}replicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info()["master_link_status"] == "up", 20, "the replica to be in sync")
    poll(lambda: rewrites_done(replica), 20, "its base")
    client = primary.client(timeout=30)
    assert client.execute_command("WAITAOF", 0, 0, 0)[0] == 1
    for i in range(3):
        client.set("key", i)
        assert client.execute_command("WAITAOF", 1, 1, 15_000) == [1, 1]
    client.set("key", "last")
    assert client.execute_command("WAITAOF", 1, 2, 100)[1] <= 1
    replica.client().config_set("appendonly", "no")
    client.set("key", "without it")
    assert client.execute_command("WAITAOF", 1, 0, 15_000)[0] == 1
    assert client.execute_command("WAITAOF", 1, 1, 1500) == [1, 0]


def test_waitaof_says_what_it_cannot_do(space):
    node = space.node("node", 'save ""\n')
    client = node.client()
    disabled = "WAITAOF cannot be used when numlocal is set but appendonly is disabled."
    for words, error in [
        ((1, 0, 0), disabled),
        ((2, 0, 0), "value is out of range, value must between 0 and 1"),
        ((0, -1, 0), "value is out of range, must be positive"),
        ((0, 0, -1), "timeout is negative"),
    ]:
        with pytest.raises(redis.ResponseError, match=re.escape(error)):
            client.execute_command("WAITAOF", *words)
    assert client.execute_command("WAITAOF", 0, 0, 0) == [0, 0]
    assert client.execute_command("WAITAOF", 0, 1, 50) == [0, 0]
    client.slaveof("127.0.0.1", harness.free_port())
    with pytest.raises(redis.ResponseError, match="WAITAOF cannot be used with replica instances"):
        client.execute_command("WAITAOF", 0, 0, 0)


def test_waitaof_for_the_own_file_ends_when_that_is_switched_off(space):
    node = space.node("node", PLAIN + "appendfsync no\n")
    waiting = socket.create_connection(("127.0.0.1", node.port), 20)
    waiting.sendall(b"SET key value\r\nWAITAOF 1 0 0\r\n")
    client = node.client()
    poll(lambda: any(row["cmd"] == "waitaof" for row in client.client_list()), 10, "it to wait")
    client.config_set("appendonly", "no")
    received = b""
    while received.count(b"\r\n") < 2:
        received += waiting.recv(1000) or pytest.fail(f"disconnected after {received}")
    assert received == b"+OK\r\n-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.\r\n"
