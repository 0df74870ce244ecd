"""`holdfast backup list`, `verify` and `restore`: their options, messages and targets. Most tests share one finished archive."""

import contextlib
import dataclasses
import json
import os
import pathlib
import pty
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator

import pytest

from archive import SOURCE, Archiver, digest_of, next_second
from certificates import Certificates
from cluster import Cluster
from harness import BIN, HOLDFAST, REDIS, Group, Process, Server, Workspace, patience, poll
from machines import available
from memory_limit import limited
from newer_servers import newer_server
from proxies import ScriptedSentinel, start_proxy
from sites import Sites
from tiers import long
from wrong_clock import WrongClock

pytestmark = pytest.mark.ours

LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
ITEMS = 5000  # several batches
EXPIRY = 4102444800123
KEYS = ITEMS + 9  # in database 0


def fill(node: Server) -> None:
    node.pipeline([("MSET", *(word for i in range(ITEMS) for word in (f"item:{i}", i))),
                   ("SET", "cart:1", "tea", "PXAT", EXPIRY), ("RPUSH", "cart:2", "a", "b"), ("SET", "\x1b[2J", "escape"),
                   ("HSET", "hash", *(word for i in range(600) for word in (f"field{i}", i))), ("PEXPIREAT", "hash", EXPIRY),
                   ("SADD", "set", *(f"member{i}" for i in range(600))), ("SADD", "small set", "b", "a"), ("ZADD", "ranks", 1.5, "a"),
                   ("XADD", "stream", "1-1", "a", "b"), ("SET", "large", os.urandom(1 << 20).hex()),
                   ("SELECT", 3), ("SET", "elsewhere", "3"), ("FUNCTION", "LOAD", LIBRARY)])


@dataclasses.dataclass
class History:
    """The node had `digest` at the second `filled`. Then database 3 was flushed in the second `flushed`, and later all."""

    location: str
    filled: int
    flushed: int
    digest: str


@pytest.fixture(scope="module")
def history() -> Iterator[History]:
    with Workspace() as space:
        node = space.node("source", SOURCE + "replicate-settings yes\n")
        archiver = Archiver(space, nodes=[node], group="shop").start()
        fill(node)
        node.pipeline([("ACL", "SETUSER", "reports", "on", ">secret", "~*", "+@read")])
        filled = archiver.settle(node)
        digest = digest_of(node)
        archiver.start()
        node.pipeline([("SELECT", 3), ("FLUSHDB",)])
        flushed = poll(lambda: archiver.listing()["flushes"], 60, "the archive has the FLUSHDB", 0.1)[0]["time"]
        next_second()
        node.pipeline([("FLUSHALL",)])
        poll(lambda: len(archiver.listing()["flushes"]) == 2, 60, "the archive has the FLUSHALL", 0.1)
        archiver.stop()
        yield History(archiver.location, filled, flushed, digest)


@contextlib.contextmanager
def terminal() -> Iterator[tuple[int, int]]:
    ends = pty.openpty()
    yield ends
    for end in ends:
        os.close(end)


@dataclasses.dataclass
class Command:
    """Runs `holdfast backup` with a TMPDIR of its own, which it must leave empty."""

    space: Workspace
    location: str
    second: int

    def __post_init__(self) -> None:
        self.temporary = self.space.subfolder("a directory whose name is too long for the address of a Unix socket, even without the rest")
        self.environment = {"TMPDIR": str(self.temporary), "HOLDFAST_MAXMEMORY": "1"}  # The temporary node must ignore this.
        self.prefix: list[object] = []

    def run(self, *arguments: object, status: int = 0, stdin: int = subprocess.DEVNULL) -> str:
        argv = [*self.prefix, BIN / "holdfast", "backup", *arguments]
        done = subprocess.run(list(map(str, argv)), stdin=stdin, stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.STDOUT, env=os.environ | self.environment, timeout=patience(120), check=False)
        assert done.returncode == status, done.stdout
        assert "\x1b" not in done.stdout and not list(self.temporary.iterdir()), done.stdout
        return done.stdout

    def restore(self, *options: object, status: int = 0, stdin: int = subprocess.DEVNULL) -> str:
        return self.run("restore", self.location, "--at", f"@{self.second}", *options, status=status, stdin=stdin)

    def into(self, target: Server, *options: object, status: int = 0) -> str:
        return self.restore("--into", address(target), "--yes", *options, status=status)

    def stop_after_first_batch(self, primary: Server, *options: object) -> Process:
        """Returns a restore that is paused by SIGSTOP, and of which the primary has executed the first writes."""
        with primary.client() as client, terminal() as (keyboard, stdin):
            argv = [*self.prefix, BIN / "holdfast", "backup", "restore", self.location, "--at", f"@{self.second}", *options]
            process = self.space.run("restore", argv, env=self.environment, stdin=stdin)
            process.wait_log("Continue", 60)
            client.execute_command("CLIENT", "PAUSE", 600_000, "WRITE")
            os.write(keyboard, b"y\n")
            poll(lambda: any(other["cmd"] == "restore" for other in client.client_list()), 60, "the restore sends its first keys")
            process.pause()
            client.execute_command("CLIENT", "UNPAUSE")
            poll(client.dbsize, 30, "the first keys arrive")
        return process


@pytest.fixture
def command(space: Workspace, history: History) -> Command:
    return Command(space, history.location, history.filled)


def address(server: Server) -> str:
    return f"127.0.0.1:{server.port}"


def own_archive(space: Workspace, node: Server, name: str = "own") -> Command:
    """Archives what the node has now."""
    archiver = Archiver(space, nodes=[node], name=name, location=str(space.subfolder(f"{name}-archive"))).start()
    archiver.finish(second := next_second())
    return Command(space, archiver.location, second)


def test_list_shows_times_that_restore_accepts(command: Command, history: History) -> None:
    listing = json.loads(command.run("list", history.location, "--json"))
    assert any(span["group"] == "shop" and span["first"] <= history.filled <= span["last"] for span in listing["spans"])
    assert listing["bytes"] == sum(path.stat().st_size for path in pathlib.Path(history.location).glob("*/*"))
    shown = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(history.flushed))
    assert f"  {shown} (" in command.run("list", history.location)
    assert f"Time:     {shown}" in command.run("restore", history.location, "--at", shown, "--output", command.space.folder / "out")

    assert "has no archive" in command.run("list", command.space.folder / "mistyped")
    assert "has no archive" in command.run("verify", command.space.folder / "mistyped", status=1)
    assert "Only a shell expands" in command.run("list", "~/backups", status=1)
    assert "--group: shop" in command.run("list", history.location, "--group", "cache", status=1)
    assert "needs a zone" in command.run("restore", history.location, "--at", "2027-01-03 09:41", status=64)
    assert "oldest time that can be restored" in command.run("restore", history.location, "--at", "@1", status=1)
    command.environment |= {"HOLDFAST_ARCHIVE_TO": history.location, "HOLDFAST_ARCHIVE_GROUP": "shop"}
    assert json.loads(command.run("list", "--json", "--config", os.devnull)) == listing


def test_damage_is_found_and_never_reaches_the_target(command: Command, history: History, space: Workspace) -> None:
    assert "is intact" in command.run("verify", history.location)
    command.location = shutil.copytree(history.location, str(space.folder / "damaged"))
    largest = max(pathlib.Path(command.location).glob("*/*"), key=lambda path: path.stat().st_size)
    os.truncate(largest, largest.stat().st_size - 1)
    text = command.run("verify", command.location, status=1)
    assert largest.name in text and "can still be restored" in text
    target = space.node("target", SOURCE)
    assert largest.name in command.into(target, status=1)
    assert target.info("keyspace") == {}


def test_it_shows_the_changes_and_asks(command: Command, history: History, space: Workspace) -> None:
    target = space.node("target", SOURCE)
    text = command.restore("--into", address(target), status=1)
    assert f"Create {KEYS + 1} keys: " in text and "Create 1 function library: shop" in text and "add --yes" in text
    for answer, status in ((b"n\n", 1), (b"y\n", 0)):
        assert target.info("keyspace") == {}
        with terminal() as (keyboard, stdin):
            os.write(keyboard, answer)
            assert "Continue?" in command.restore("--into", address(target), status=status, stdin=stdin)
    assert digest_of(target) == history.digest
    assert target.pipeline([("PEXPIRETIME", "cart:1"), ("PEXPIRETIME", "cart:2")]) == [EXPIRY, -1]


def test_live_keys_stay_unless_they_are_to_be_replaced(command: Command, space: Workspace) -> None:
    target = space.node("target", SOURCE)
    target.pipeline([("MSET", "cart:1", "coffee", "cart:3", "new", "\x1b[2J", "live")])
    text = command.into(target, "--keys", "cart:*")
    assert "Created 1 key.\nKept 1 key that the target has:\n  cart:1\n" in text
    assert target.pipeline([("DBSIZE",), ("GET", "cart:1"), ("FUNCTION", "LIST")]) == [4, "coffee", []]
    assert "\n  \\x1b[2J\n" in command.into(target)
    assert "There is nothing to change." in command.into(target)
    assert "Replaced 2 keys." in command.into(target, "--keys", "cart:*", "--replace")
    assert target.pipeline([("MGET", "cart:1", "cart:3", "\x1b[2J"), ("PEXPIRETIME", "cart:1")]) == [["tea", "new", "live"], EXPIRY]
    assert "no key that matches 'crat:*'" in command.into(target, "--keys", "crat:*", status=1)


@pytest.mark.parametrize("server", ["holdfast", REDIS, long("redis=8.8.0"), long("valkey=9.1.0")])
def test_a_suffix_is_given_once_and_only_to_other_values(command: Command, space: Workspace, server: str) -> None:
    target = space.node("target", SOURCE, kind=str(newer_server(server)) if "=" in server else server)
    target.pipeline([("MSET", "cart:1", "coffee", "cart:2", "live", "cart:2:old", "taken"), ("SADD", "small set", "a", "b")])
    text = command.into(target, "--suffix", ":old")
    assert f"Created {KEYS - 2} keys.\nAdded 1 key with the suffix.\nLeft 1 key with the archived value.\nSkipped 1 key" in text
    assert target.pipeline([("MGET", "cart:1", "cart:1:old", "cart:2:old"), ("FCALL", "answer", 0)]) == [["coffee", "tea", "taken"], 42]
    assert "There is nothing to change." in command.into(target, "--suffix", ":old")
    target.pipeline([("HSET", "hash", "field7", "changed")])
    assert "Added 1 key with the suffix." in command.into(target, "--suffix", ":old")
    assert target.pipeline([("HGET", "hash:old", "field7"), ("DBSIZE",)]) == ["7", KEYS + 3]


def test_before_a_flushdb_only_that_database_is_copied(command: Command, history: History, space: Workspace) -> None:
    target = space.node("target", SOURCE)
    command.second = history.flushed
    assert "just before the FLUSHDB of database 3" in command.into(target, "--before-flush")
    assert list(target.info("keyspace")) == ["db3"]


def test_patterns_and_databases_add_up(command: Command, space: Workspace) -> None:
    target, options = space.node("target", SOURCE), ("--keys", "cart:*", "--keys", "*:1", "--keys", "else*")
    assert "no key in database 4 that matches 'cart:*' or '*:1' or 'else*'" in command.into(target, *options, "--db", 4, status=1)
    assert "Wrote 1 key " in command.restore("--db", 3, "--db", 4, "--output", space.folder / "database.rdb")
    assert "Wrote 4 keys" in command.restore(*options, "--output", space.folder / "patterns.rdb")
    command.into(target, *options, "--db", 0)
    assert sorted(target.pipeline([("KEYS", "*")])[0]) == ["cart:1", "cart:2", "item:1"] and list(target.info("keyspace")) == ["db0"]
    command.into(target, "--db", 3)
    assert target.pipeline([("DBSIZE",), ("SELECT", 3), ("GET", "elsewhere")])[::2] == [3, "3"]


def test_an_old_flush_needs_its_time_if_a_later_one_may_be_missing(command: Command, history: History, space: Workspace) -> None:
    clock = WrongClock(space)
    clock.set_ahead(3600)
    command.environment |= clock.env
    options = ("restore", history.location, "--before-flush", "--output", space.folder / "out")
    text = command.run(*options, status=1)
    assert "The archive ends at" in text
    assert "another flush" in command.run(*options, "--at", text.split("--at '")[1].split("'")[0])


def test_groups_that_share_a_name_and_a_location_are_kept_apart(space: Workspace) -> None:
    nodes = [space.node(name, SOURCE) for name in ("production", "staging")]
    location, archivers = str(space.subfolder("shared")), []
    for name, node in zip(("production", "staging"), nodes):
        node.pipeline([("SET", "group", name)])
        archivers.append(Archiver(space, nodes=[node], name=f"{name}-archiver", location=location).start())
        poll(lambda: archivers[-1].metric("newest_timestamp_seconds"), 60, "the archive has the base", 0.1)
    first = next_second()
    poll(lambda: time.time() > first + 2, 10, "both groups have been recorded for some seconds", 0.1)
    for node in nodes:
        node.pipeline([("FLUSHALL",)])
        next_second()
    poll(lambda: len(list(pathlib.Path(location).glob("*/*_flush_*.zst"))) == 2, 60, "the archive has both flushes", 0.1)
    production, staging = archivers
    flush = ("--before-flush", "--at", f"@{next_second()}", "--yes")
    for archiver in archivers:
        archiver.stop()
    production.backup("restore", *flush)
    assert nodes[0].pipeline([("GET", "group")]) == ["production"]

    elsewhere, target = Command(space, location, first), space.node("target", SOURCE)
    assert "--branch" in elsewhere.into(target, status=1)
    (owner,) = {span["owner"] for span in staging.listing()["spans"]}
    production.backup("restore", *flush, "--branch", owner, "--into", address(target))
    assert target.pipeline([("GET", "group")]) == ["staging"]


def test_a_quick_user_gets_the_flush_that_has_just_happened(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    archiver = Archiver(space, nodes=[node]).start()
    poll(lambda: archiver.metric("full_syncs_total"), 60, "the archiver has its base", 0.05)
    node.pipeline([("SET", "first", 1), ("FLUSHALL",)])
    poll(lambda: archiver.listing()["flushes"], 60, "the archive has the first flush", 0.1)
    node.pipeline([("SET", "second", 2)])
    next_second()
    archiver.process.pause()
    node.pipeline([("FLUSHALL",)])
    restore = space.run("restore", [BIN / "holdfast", "backup", "restore", "--config", archiver.conf, "--before-flush", "--yes"])
    restore.wait_log("Waiting a few seconds")
    restore.pause()
    archiver.process.resume()
    poll(lambda: len(archiver.listing()["flushes"]) == 2, 60, "the archive has the second flush", 0.1)
    restore.resume()
    assert restore.wait_exit() == 0, restore.log()
    assert node.pipeline([("KEYS", "*")]) == [["second"]]


def test_a_refusal_stops_it_with_counts_and_a_remedy(command: Command, history: History, space: Workspace) -> None:
    target = space.node("target", SOURCE + "maxmemory 1\n")
    text = command.into(target, "--ignore-maxmemory", status=1)
    assert "OOM" in text and "Raise the target's maxmemory" in text and f"stopped after 0 of {KEYS + 1} keys" in text
    small = space.node("small", SOURCE + "databases 2\n")
    assert "refused database 3" in command.into(small, status=1)
    assert small.info("keyspace") == {}
    replica = space.node("replica", SOURCE + f"replicaof 127.0.0.1 {small.port}\n")
    assert "is a replica" in command.into(replica, status=1)
    replica.stop()
    assert "Cannot reach" in command.into(replica, status=1)
    assert "--into" in command.restore("--config", os.devnull, status=1)


def test_it_evicts_live_keys_only_when_told_to(command: Command, space: Workspace) -> None:
    target = space.node("target", SOURCE + "maxmemory-policy allkeys-lru\n")
    target.pipeline([("SET", f"live:{i}", os.urandom(5000)) for i in range(1000)])
    target.pipeline([("CONFIG", "SET", "maxmemory", target.info("memory")["used_memory"] + (1 << 20))])
    text = command.into(target, status=1)
    assert "Raise its maxmemory" in text and "--ignore-maxmemory" in text and target.pipeline([("DBSIZE",)]) == [1000]
    assert "the target has evicted" in command.into(target, "--ignore-maxmemory")
    target.pipeline([("CONFIG", "SET", "maxmemory", 0), ("SET", "large", os.urandom(3 << 20))])
    target.pipeline([("CONFIG", "SET", "maxmemory", target.info("memory")["used_memory"] + (1 << 20))])
    assert "Replaced 1 key." in command.into(target, "--keys", "large", "--replace")


@pytest.mark.parametrize("server", ["holdfast", REDIS])
def test_a_value_that_the_target_refuses_is_skipped(command: Command, space: Workspace, server: str) -> None:
    target = space.node("target", SOURCE + "proto-max-bulk-len 1mb\n", kind=server)
    text = command.into(target, status=1)
    assert f"Created {KEYS} keys.\nSkipped 1 key that the target has refused:\n  large: ERR Protocol error" in text
    assert target.pipeline([("DBSIZE",), ("FCALL", "answer", 0)]) == [KEYS - 1, 42]


@pytest.mark.jemalloc
@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_a_key_that_does_not_fit_beside_its_payload_is_skipped(space: Workspace) -> None:
    source = space.node("source", SOURCE)
    source.pipeline([("SET", "small", 1), *(("RPUSH", "queue", os.urandom(1 << 19).hex()) for _ in range(52))])
    command = own_archive(space, source)
    target = space.node("target", SOURCE + "maxmemory 75%\n", prefix=limited(space, 96))
    text = command.into(target, status=1)
    assert "queue: OOM" in text and "--output and DATASET RESTORE" in text
    assert target.pipeline([("KEYS", "*")]) == [["small"]]


def test_expired_keys_come_back_with_the_time_to_live_that_they_had(space: Workspace) -> None:
    node, clock, day = space.node("node", SOURCE), WrongClock(space), 86_400
    node.pipeline([("SET", "lasting", 1), ("HSET", "hash", "a", 1, "b", 2), ("HEXPIRE", "hash", 2000, "FIELDS", 1, "a"),
                   ("SELECT", 5), ("SET", "cart", "tea", "EX", 1000)])
    command = own_archive(space, node)
    clock.set_ahead(day)
    command.environment |= clock.env
    target = space.node("target", SOURCE)
    text = command.into(target, "--keys", "cart", status=1)
    assert "unless it has expired since" in text and "--renew-ttl" in text
    text = command.restore("--output", space.folder / "expired.rdb")
    assert "Wrote 2 keys" in text and "--renew-ttl" in text

    command.into(target, "--renew-ttl", "--keys", "*", "--keys", "cart")  # A key that matches twice is renewed once.
    command.restore("--output", space.subfolder("loaded") / "dump.rdb", "--renew-ttl")
    for server in target, space.node("loaded", SOURCE):
        lasting, fields, _, cart = server.pipeline([("TTL", "lasting"), ("HTTL", "hash", "FIELDS", 2, "a", "b"), ("SELECT", 5), ("TTL", "cart")])
        assert (lasting, fields[1]) == (-1, -1) and 1700 < fields[0] - day <= 2001 and 700 < cart - day <= 1001


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_temporary_files_leave_room_on_the_disk(command: Command) -> None:
    small = 'mount -t tmpfs -o size=100m tmpfs "$TMPDIR" && fallocate -l 94m "$TMPDIR/member" && exec "$@"'
    restore = [BIN / "holdfast", "backup", "restore", command.location, "--at", f"@{command.second}", "--output", command.space.folder / "out"]
    process = command.space.run("restore", ["unshare", "-m", "sh", "-c", small, "sh", *restore], env=command.environment)
    assert process.wait_exit(60) == 1 and "less than 5 MB free" in process.log() and "set TMPDIR" in process.log()


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_it_leaves_this_host_a_reserve_of_memory(command: Command, history: History, space: Workspace) -> None:
    target = space.node("target", SOURCE)
    meminfo, member = space.folder / "meminfo", space.folder / "member.conf"
    command.prefix = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', meminfo]

    def leave(kilobytes: int) -> None:
        """The reserve is 50,000 kB. A bind mount needs the same file, and a reader must never find it empty."""
        with open(meminfo, "r+" if meminfo.exists() else "w") as file:
            file.write(f"MemTotal: 1000000 kB\nMemAvailable: {kilobytes:7} kB\nSwapFree: 0 kB\n")

    leave(49_000)
    assert "running out of memory" in command.restore("--output", space.folder / "out.rdb", status=1)
    with contextlib.closing(ScriptedSentinel(target.port)) as sentinel:
        member.write_text(f"group-members 127.0.0.1:{target.port}:{sentinel.port}\n")
        leave(51_000)
        assert "member would grow" in command.restore("--config", member, "--yes", status=1)
        assert target.pipeline([("DBSIZE",)]) == [0]

        process = command.stop_after_first_batch(target, "--into", address(target))
        leave(49_000)
        process.resume()
        assert process.wait_exit(60) == 1 and "running out of memory" in process.log() and "has stopped after" in process.log()
        leave(500_000)
        command.restore("--config", member, "--yes")
    assert digest_of(target) == history.digest


def test_it_says_how_to_reach_a_target_without_this_hosts_tls(command: Command, history: History, space: Workspace) -> None:
    target, own = space.node("target", SOURCE), space.folder / "archive.conf"
    own.write_text(f"archive-to {command.location}\narchive-group shop\n" + Certificates(space.subfolder("tls")).conf())
    assert "add --config /dev/null" in command.into(target, "--config", own, status=1)
    command.into(target, "--config", "/dev/null")
    assert digest_of(target) == history.digest


def test_it_logs_in_over_tls(command: Command, history: History, space: Workspace) -> None:
    space.certificates = Certificates(space.subfolder("tls"))
    target = space.node("target", SOURCE + "requirepass secret\n", password="secret")
    files = space.certificates.client()
    tls = ["--tls-cert", files["ssl_certfile"], "--tls-key", files["ssl_keyfile"], "--tls-ca", files["ssl_ca_certs"]]
    assert "--password-file" in command.into(target, *tls, status=1)
    command.environment["REDISCLI_AUTH"] = "secret"
    command.into(target, *tls)
    assert digest_of(target) == history.digest


def test_an_interrupted_restore_leaves_nothing_and_can_be_repeated(command: Command, history: History, space: Workspace) -> None:
    target = space.node("target", SOURCE)
    restore = command.stop_after_first_batch(target, "--into", address(target), "--suffix", ":old")
    children = pathlib.Path(f"/proc/{restore.pid}/task/{restore.pid}/children").read_text().split()
    assert len(children) == 1 and [path.stat().st_mode & 0o777 for path in command.temporary.iterdir()] == [0o700]
    assert pathlib.Path("/proc", children[0], "oom_score_adj").read_text() == "1000\n"
    restore.signal(signal.SIGINT)
    restore.resume()
    assert restore.wait_exit() == 1 and "interrupted" in restore.log() and "run the command again" in restore.log()
    assert not list(command.temporary.iterdir()) and not pathlib.Path("/proc", children[0]).exists()
    command.into(target, "--suffix", ":old")
    assert digest_of(target) == history.digest


def test_it_restores_again_what_a_failover_has_lost(command: Command, history: History, space: Workspace) -> None:
    old, new = space.node("old", SOURCE), space.node("new", SOURCE)
    with contextlib.closing(ScriptedSentinel(old.port)) as sentinel:
        restore = command.stop_after_first_batch(old, "--host", f"127.0.0.1:{sentinel.port}")
        sentinel.switch(new.port)
        old.pipeline([("REPLICAOF", "127.0.0.1", new.port)])
        restore.resume()
        assert restore.wait_exit(120) == 0, restore.log()
    assert "runs once more" in restore.log()
    assert digest_of(new) == history.digest


@pytest.mark.parametrize("through_proxy", [False, long(True)])
def test_it_follows_a_strict_group_through_a_crash(command: Command, history: History, space: Workspace, through_proxy: bool) -> None:
    group = Group(space, node_conf=SOURCE, strict=True)
    target = ("--into", address(start_proxy(space, group))) if through_proxy else ("--host", address(group.sentinels[0]))
    restore = command.stop_after_first_batch(group.primary, *target)
    group.primary.kill()
    for sentinel in group.sentinels:
        sentinel.pipeline([("SENTINEL", "SET", group.name, "down-after-milliseconds", 500)])
    restore.resume()
    assert restore.wait_exit(120) == 0, restore.log()
    assert digest_of(group.wait_new_primary(group.primary)) == history.digest


def test_an_rdb_file_brings_back_the_data_and_the_users(command: Command, history: History, space: Workspace) -> None:
    node = space.node("node", SOURCE + "replicate-settings yes\n")
    output = node.data / "backup.rdb"
    assert f"Wrote {KEYS + 1} keys" in command.restore("--output", output)
    assert output.stat().st_mode & 0o777 == 0o600 and not list(node.data.glob("holdfast-restore-*"))
    assert "exists" in command.restore("--output", output, "--yes", status=1)
    node.pipeline([("DATASET", "RESTORE", output.name)])
    node.pipeline([("SETTINGS", "RESTORE")])
    assert digest_of(node) == history.digest and "reports" in node.pipeline([("ACL", "USERS")])[0]

    command.restore("--output", space.subfolder("carts") / "dump.rdb", "--keys", "cart:*")
    assert sorted(space.node("carts", SOURCE).pipeline([("KEYS", "*")])[0]) == ["cart:1", "cart:2"]


def test_redis_loads_an_aof_directory(command: Command, history: History, space: Workspace) -> None:
    output = space.subfolder("redis") / "appendonlydir"
    command.restore("--output-aof", output)
    assert "not an empty directory" in command.restore("--output-aof", output, status=1)
    node = space.node("redis", SOURCE + "appendonly yes\n", kind=REDIS)
    assert node.pipeline([("DBSIZE",), ("FCALL", "answer", 0)]) == [KEYS, 42]


def test_many_databases_are_loaded_and_expired_keys_replace_nothing(space: Workspace) -> None:
    node = space.node("node", SOURCE + "databases 2000\n")
    node.pipeline([("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("SET", "session", "old", "PX", 1), ("SELECT", 1999), ("SET", "far", 1)])
    command = own_archive(space, node)
    node.pipeline([("FLUSHALL",), ("SET", "session", "new")])
    assert "Created 1 key.\n" in command.into(node, "--replace")
    assert node.pipeline([("GET", "session"), ("SELECT", 1999), ("GET", "far")]) == ["new", "OK", "1"]


def test_the_archive_of_a_site_is_restored(space: Workspace) -> None:
    with Sites(space, SOURCE) as sites:
        paris, virginia = sites.start()
        paris("MSET", "cart:1", "tea", "other", "x")
        paris("EXPIRE", "other", 10_000)
        archiver = Archiver(space, nodes=[paris.primary]).start()
        virginia("INCRBY", "cart:2", 5)
        poll(lambda: paris("GET", "cart:2"), 30, "the write reaches the other site")
        command = Command(space, archiver.location, archiver.settle(paris.primary))
        assert "Wrote 2 keys" in command.restore("--output", space.folder / "carts.rdb", "--keys", "cart:*")
        assert "Warning" not in command.restore("--output", space.folder / "renewed.rdb", "--renew-ttl")
        paris("FLUSHALL")
        command.into(paris.primary)
        poll(lambda: virginia("MGET", "cart:1", "cart:2", "other") == ["tea", "5", "x"], 30, "the other site gets the keys")


@pytest.mark.long
def test_it_waits_for_a_second_that_is_not_archived_yet(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    node.pipeline([("SET", "cart", "tea")])
    archiver = Archiver(space, nodes=[node]).start()
    poll(lambda: archiver.listing()["spans"], 60, "the archive has its base", 0.1)
    second = next_second()
    node.pipeline([("DEL", "cart")])
    archiver.backup("restore", "--at", f"@{second}", "--yes")
    assert node.pipeline([("GET", "cart")]) == ["tea"]


@pytest.mark.long
def test_each_shard_gets_the_keys_of_its_slots(space: Workspace) -> None:
    nodes = Cluster(space, kinds=(HOLDFAST,) * 3, timeout=60_000).create(replicas=0).nodes
    source = space.node("source", SOURCE)
    source.pipeline([("SET", "b", "in slot 3300"), ("SET", "c", "in slot 7365")])
    command = own_archive(space, source)
    for node in nodes[:2]:
        text = command.into(node, status=1)
        assert "Created 1 key." in text and "MOVED" in text and node.pipeline([("DBSIZE",)]) == [1]
    assert "nothing to change" in command.into(nodes[2], status=1)
    command = own_archive(space, nodes[0], "shard")
    nodes[0].pipeline([("FLUSHALL",)])
    assert "Created 1 key." in command.into(nodes[0])


@pytest.mark.long
def test_a_type_that_holdfast_is_missing_points_to_the_aof(space: Workspace) -> None:
    node = space.node("redis", SOURCE, kind=str(newer_server("redis=8.8.0")))
    node.pipeline([("ARSET", "array", 0, "a")])
    text = own_archive(space, node).restore("--output", space.folder / "out.rdb", status=1)
    assert "--output-aof" in text and "redis-version" not in text
