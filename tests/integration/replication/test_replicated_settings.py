"""replicate-settings: users and options that commands change on a primary. tests/unit/node/settings models the rules."""

import contextlib
import hashlib
import pathlib
import re
import resource
import time
from collections.abc import Callable, Iterator

import pytest

from harness import REDIS, Group, Server, Workspace, free_port, poll
from newer_servers import newer_server
from proxies import PlainClient, ScriptedSentinel, start_proxy
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours

PLAIN = "repl-diskless-sync-delay 0\nprimary-recovery-timeout 0\nshutdown-timeout 0\n"
ON = PLAIN + "replicate-settings yes\n"
AOF, RDB, CACHE = 'save ""\nappendonly yes\n', "save 3600 1\n", 'save ""\n'
FILES = "maxmemory 12mb\nuser contractor on >old ~* &* +@all\n"
CHANGES = ["ACL SETUSER billing on >secret ~* &* +@all", "ACL DELUSER contractor", "CONFIG SET maxmemory 64mb"]
CHANGED, AS_IN_FILES = ({"billing", "default"}, 64 << 20), ({"contractor", "default"}, 12 << 20)
HASH = hashlib.sha256(b"secret").hexdigest()


def call(node: Server, command: str | list) -> object:
    with PlainClient(node.port) as client:
        return client(command)


def succeed(node: Server, *commands: str | list) -> None:
    for command in commands:
        assert not isinstance(reply := call(node, command), PlainClient.ReplyError), reply


def state(node: Server) -> tuple[set[str], int]:
    return set(call(node, "ACL USERS")), int(call(node, "CONFIG GET maxmemory")[1])


def entries(node: Server) -> dict[str, dict]:
    listed = [dict(zip(entry[::2], entry[1::2])) for entry in call(node, "SETTINGS LIST")]
    return {entry["name"]: entry for entry in listed}


def conf_of(node: Server) -> pathlib.Path:
    return node.folder / f"{node.name}.conf"


def edit(node: Server, old: str, new: str) -> None:
    text = conf_of(node).read_text()
    assert old in text
    conf_of(node).write_text(text.replace(old, new))


def restart(space: Workspace, node: Server, **options: object) -> Server:
    node.stop()
    return space.node(node.name, port=node.port, **options)


def catch_up(primary: Server, *replicas: Server) -> None:
    for replica in replicas:
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 30, f"{replica.name} has synced")
    with PlainClient(primary.port) as client:
        assert client("INCR writes") > 0
        poll(lambda: client("WAIT", len(replicas), 100) >= len(replicas), 30, "the replicas have caught up")


def add_replica(space: Workspace, primary: Server, conf: str, name: str = "replica", **options: object) -> Server:
    replica = space.node(name, f"{conf}replicaof 127.0.0.1 {primary.port}\n", **options)
    catch_up(primary, replica)
    return replica


def pair(space: Workspace, conf: str = ON + AOF + FILES) -> tuple[Server, Server]:
    primary = space.node("primary", conf)
    return primary, add_replica(space, primary, conf)


def switch(primary: Server, replica: Server) -> None:
    catch_up(primary, replica)
    succeed(replica, "REPLICAOF NO ONE")
    succeed(primary, f"REPLICAOF 127.0.0.1 {replica.port}")
    catch_up(replica, primary)


@pytest.fixture
def connect() -> Iterator[Callable[..., PlainClient]]:
    clients = []

    def connected(port: int, *commands: str) -> PlainClient:
        clients.append(client := PlainClient(port))
        for command in commands:
            assert not isinstance(reply := client(command), PlainClient.ReplyError), reply
        return client

    yield connected
    for client in clients:
        client.close()


# --- Failovers.

@pytest.mark.parametrize("crash", [pytest.param(False, marks=pytest.mark.quick), pytest.param(True, marks=pytest.mark.timing)])
def test_changes_through_the_proxy_survive_a_failover(space: Workspace, connect: Callable, crash: bool) -> None:
    group = Group(space, node_conf=ON + AOF + FILES + "maxmemory-policy allkeys-lru\n", strict=True,
                  extra="sentinel fast-down myprimary yes\n")
    read_port = free_port()
    proxy = start_proxy(space, group, f"proxy-read-port {read_port}\n")
    revoked = [connect(port, "AUTH contractor old") for port in (proxy.port, read_port)]
    admin = connect(proxy.port, *CHANGES, "CONFIG REWRITE")
    assert all(client.is_closed() for client in revoked)
    writer = connect(proxy.port, "AUTH billing secret")
    writer.send(*(f"SETRANGE key{i} 9999 x" for i in range(3000)))
    assert {writer.read() for _ in range(3000)} == {10_000}
    catch_up(*group.nodes)
    reader = connect(read_port, "AUTH billing secret")

    if crash:
        group.primary.kill()
    else:
        poll(lambda: call(group.sentinels[0], "SENTINEL FAILOVER myprimary") == "OK", 30, "the failover begins")
    successor = group.wait_new_primary(group.primary)

    assert (writer("SET after failover"), writer("DBSIZE"), reader("STRLEN key0"), admin("PING")) == ("OK", 3002, 10_000, "PONG")
    assert state(successor) == CHANGED
    for port in (proxy.port, read_port):
        assert connect(port)("AUTH contractor old").startswith("WRONGPASS")


def test_in_strict_mode_the_reply_waits_for_a_voter(space: Workspace, connect: Callable) -> None:
    group = Group(space, node_conf=ON + AOF + FILES, strict=True)
    observer = connect(group.primary.port)
    for replica in group.nodes[1:]:
        replica.pause()
    client = connect(group.primary.port)
    client.send("ACL DELUSER contractor")
    poll(lambda: "contractor" not in observer("ACL USERS"), 30, "the primary has deleted the user")
    assert observer("PING") == "PONG"  # This takes another turn, so a reply that did not wait would have been sent.
    client.socket.setblocking(False)
    with pytest.raises(BlockingIOError):
        client.socket.recv(1)
    client.socket.settimeout(60)
    group.nodes[1].resume()
    assert client.read() == 1
    group.nodes[2].resume()


def test_a_change_waits_while_writes_are_paused_and_is_refused_by_a_former_primary(space: Workspace, connect: Callable) -> None:
    primary, replica = pair(space)
    clients = [connect(primary.port) for _ in CHANGES]
    succeed(primary, "CLIENT PAUSE 600000 WRITE", "CONFIG SET loglevel notice")
    for client, command in zip(clients, CHANGES):
        client.send(command)
    poll(lambda: primary.info("clients")["blocked_clients"] == 3, 30, "the commands wait")
    succeed(replica, "REPLICAOF NO ONE")
    succeed(primary, f"REPLICAOF 127.0.0.1 {replica.port}", "CLIENT UNPAUSE")
    assert [client.read().split()[0] for client in clients] == ["READONLY"] * 3
    assert state(primary) == AS_IN_FILES
    assert clients[2](CHANGES[2]) == "OK"


@pytest.mark.parametrize("replaced", [False, True])
def test_a_primary_that_refuses_writes_still_revokes_a_user(space: Workspace, replaced: bool) -> None:
    primary, replica = pair(space)
    succeed(primary, "CONFIG SET min-replicas-to-write 2")
    for command in (*CHANGES, CHANGES[1]):
        assert "has not been replicated, because it has too few replicas" in call(primary, command)
    assert call(primary, "SETTINGS RESET ALL").startswith("TRYAGAIN")
    assert (state(primary), entries(primary)) == (CHANGED, {})
    if replaced:
        succeed(replica, "REPLICAOF NO ONE")
        succeed(primary, f"REPLICAOF 127.0.0.1 {replica.port}")
        poll(lambda: state(primary) == AS_IN_FILES, 30, "the former primary has the group's settings")
    else:
        succeed(primary, "CONFIG SET min-replicas-to-write 0")
        poll(lambda: state(replica) == CHANGED, 30, "the replica has the changes")


# --- Files and syncs.

@pytest.mark.quick
@pytest.mark.parametrize("storage", ["aof", "rdb base", "base of commands", "rdb"])
def test_changes_survive_a_restart_and_reach_a_new_replica(space: Workspace, storage: str) -> None:
    conf = ON + FILES + {"rdb": RDB, "base of commands": AOF + "aof-use-rdb-preamble no\n"}.get(storage, AOF)
    node = space.node("node", conf)
    succeed(node, *CHANGES, "CONFIG SET hash-max-ziplist-value 1000", ["HSET", "hash", "field", "x" * 500])
    if "base" in storage:
        succeed(node, "BGREWRITEAOF")
        node.wait_log("Background AOF rewrite finished successfully")
    node = restart(space, node)
    for one in (node, add_replica(space, node, conf)):
        assert (state(one), call(one, "OBJECT ENCODING hash"), call(one, "AUTH billing secret")) == (CHANGED, "listpack", "OK")
    assert conf_of(node).read_text() == conf


def test_a_replica_that_was_away_gets_the_changes_and_stores_them(space: Workspace) -> None:
    primary, replica = pair(space)
    replica.stop()
    succeed(primary, *CHANGES)
    replica = restart(space, replica)
    catch_up(primary, replica)
    assert primary.info("stats")["sync_partial_ok"] == 1
    primary.kill()
    assert state(restart(space, replica)) == CHANGED


def test_flushing_reloading_and_restoring_keep_the_table(space: Workspace) -> None:
    primary, replica = pair(space, ON + AOF + FILES + "enable-debug-command yes\n")
    succeed(primary, "ACL SETUSER former on nopass", "SAVE", "ACL DELUSER former", *CHANGES)
    (primary.folder / "dump.rdb").rename(primary.folder / "backup.rdb")
    for command in ("FLUSHALL", "DEBUG LOADAOF", "DEBUG RELOAD", "DATASET RESTORE backup.rdb"):
        succeed(primary, command)
        catch_up(primary, replica)
        assert state(primary) == state(replica) == CHANGED
    assert state(restart(space, primary)) == CHANGED


@pytest.mark.parametrize("storage, name", [(RDB + "rdbchecksum no\nrdbcompression no\n", "dump.rdb"), (AOF, "*.incr.aof")])
def test_a_malformed_table_fails_the_load(space: Workspace, storage: str, name: str) -> None:
    node = space.node("node", ON + storage)
    succeed(node, CHANGES[0])
    node.stop()
    path = next(node.folder.rglob(name))
    path.write_bytes(path.read_bytes().replace(b"\x07billing\x01", b"\x07billing\x09"))
    node = space.node("node", wait=False)
    assert node.wait_exit() != 0 and "replicated user or option is malformed" in node.log() and HASH not in node.log()


def test_a_login_during_the_load_is_told_to_retry_or_is_ended(space: Workspace, connect: Callable) -> None:
    node = space.node("node", ON + RDB + FILES + "user rotated on >leaked +@all\nloading-process-events-interval-bytes 1024\n")
    succeed(node, *CHANGES, "ACL SETUSER rotated resetpass >new", ["MSET", *(f"word{i}" for i in range(100_000))])
    node.stop()
    node = space.node("node", "", "--key-load-delay", 200, wait=False)
    poll(lambda: node.info("persistence")["loading"], 30, "the node is loading")
    node.pause()  # The commands are all waiting when it continues.
    clients = [connect(node.port) for _ in range(4)]
    for client, command in zip(clients, ["AUTH billing secret", "ACL SETUSER rotated +get", "AUTH contractor old", "AUTH rotated leaked"]):
        client.send(command)
    node.resume()
    assert [client.read().split()[0] for client in clients] == ["LOADING", "LOADING", "OK", "OK"]
    succeed(node, "CONFIG SET key-load-delay 0")
    assert clients[2].is_closed() and clients[3].is_closed()
    assert clients[0]("AUTH billing secret") == "OK"


def test_a_replica_ends_the_logins_that_were_revoked_before_it_knew(space: Workspace, connect: Callable) -> None:
    conf = ON + CACHE + "user app on >leaked +@all\nuser former on >old +@all\nuser rotated on >old +@all\n"
    primary = space.node("primary", conf)
    succeed(primary, "ACL SETUSER app resetpass >new")
    replica = space.node("replica", conf)
    intruder, former, rotated = (connect(replica.port, f"AUTH {login}") for login in ("app leaked", "former old", "rotated old"))
    succeed(replica, f"REPLICAOF 127.0.0.1 {primary.port}")
    catch_up(primary, replica)
    assert intruder.is_closed() and former("PING") == "PONG"
    succeed(primary, "ACL SETUSER rotated resetpass >new", "ACL SETUSER former off")
    assert former.is_closed() and rotated("PING") == "PONG"


def test_a_rebuilt_group_takes_the_changes_from_its_backup_when_asked(space: Workspace) -> None:
    lost = space.node("lost", ON + AOF + FILES + "user removed on >old +@all\n")
    succeed(lost, *CHANGES, "ACL SETUSER removed -keys", "CONFIG SET timeout 100", "SAVE")
    primary, replica = pair(space)
    (lost.folder / "dump.rdb").rename(primary.folder / "backup.rdb")
    succeed(primary, "CONFIG SET timeout 200", "DATASET RESTORE backup.rdb")
    assert state(primary) == AS_IN_FILES and "SETTINGS RESTORE applies them" in primary.log()
    assert [call(primary, "SETTINGS RESTORE") for _ in range(2)] == [3, 0]
    catch_up(primary, replica)
    assert (state(replica), call(replica, "CONFIG GET timeout")[1], state(restart(space, primary))) == (CHANGED, "200", CHANGED)


@pytest.mark.ci
def test_short_lived_users_leave_nothing_behind(space: Workspace, connect: Callable) -> None:
    primary, replica = pair(space)
    client = connect(primary.port)
    for batch in range(100):
        names = [f"user{batch}-{i}" for i in range(1000)]
        client.send(*(f"ACL SETUSER {name} on >{name} +get" for name in names), ["ACL", "DELUSER", *names])
        assert [client.read() for _ in range(1001)] == ["OK"] * 1000 + [1000]
    catch_up(primary, replica)
    for node in (primary, replica):
        assert (state(node), entries(node)) == (AS_IN_FILES, {})


def test_a_full_table_refuses_only_growth(space: Workspace) -> None:
    node = space.node("node", ON + CACHE + FILES.replace("12mb", "0"))
    succeed(node, f"ACL SETUSER large on ~{'x' * ((4 << 20) - 90)}")
    assert "limit of 4 MB" in call(node, CHANGES[0]) and "billing" not in state(node)[0]
    succeed(node, "ACL SETUSER contractor off", *CHANGES[1:], "ACL DELUSER large", CHANGES[0])


# --- Edits.

@pytest.mark.quick
def test_a_later_edit_wins_once_an_edited_node_is_the_primary(space: Workspace) -> None:
    primary, replica = pair(space)
    succeed(primary, *CHANGES)
    for node in (primary, replica):
        edit(node, "maxmemory 12mb", "maxmemory 32mb")
        edit(node, ">old ~* &* +@all", f"allkeys allchannels allcommands #{hashlib.sha256(b'old').hexdigest()}")  # the same user
    replica = restart(space, replica)
    catch_up(primary, replica)
    assert (state(replica), replica.info("server")["settings_edited"], entries(replica)["maxmemory"]["state"]) == (
        CHANGED, "maxmemory", "edited")
    switch(primary, replica)
    poll(lambda: state(primary) == state(replica) == (CHANGED[0], 32 << 20), 30, "both nodes use the edited files")
    assert [entry["author"] for entry in entries(primary).values()] == ["(config files)", "default", "default"]


def test_a_change_holds_on_a_node_whose_files_have_missed_its_copy(space: Workspace) -> None:
    primary, replica = pair(space)
    poll(lambda: time.time() > conf_of(replica).stat().st_ctime + 0.1, 30, "the file is older than the changes will be")
    succeed(primary, *CHANGES)
    edit(primary, FILES, "maxmemory 64mb\nuser billing on >secret ~* &* +@all\n")
    primary = restart(space, primary)
    replica = restart(space, replica)
    switch(primary, replica)
    assert state(primary) == state(replica) == CHANGED


@pytest.mark.parametrize("old, new", [("maxmemory", "acl-pubsub-default allchannels\nmaxmemory"), ("+@all", "+@all -flushall")])
def test_an_edit_of_permissions_revives_no_user_or_password(space: Workspace, old: str, new: str) -> None:
    node = space.node("node", ON + AOF + "maxmemory 12mb\nuser contractor on >old +@all\nuser app on >leaked +@all\n")
    succeed(node, CHANGES[1], "ACL SETUSER app resetpass >new")
    edit(node, old, new)
    node = restart(space, node)
    assert [call(node, f"AUTH {login}")[:2] for login in ("contractor old", "app leaked", "app new")] == ["WR", "WR", "OK"]
    assert re.search(r"user app .*(&\*|-flushall)", call(node, "ACL LIST")[0])


def test_a_later_command_wins_over_an_edit_that_was_not_yet_loaded(space: Workspace) -> None:
    node = space.node("node", ON + AOF + FILES)
    edit(node, ">old", ">new")
    edit(node, "12mb", "32mb")
    succeed(node, *CHANGES)
    assert state(restart(space, node)) == CHANGED


def test_a_user_that_was_copied_into_the_files_can_be_removed_there(space: Workspace) -> None:
    node = space.node("node", ON + AOF + FILES)
    succeed(node, CHANGES[0])
    written = node.info("persistence")["rdb_changes_since_last_save"]
    line = CHANGES[0].replace("ACL SETUSER", "user") + "\n"
    edit(node, FILES, FILES + line)
    poll(lambda: node.info("persistence")["rdb_changes_since_last_save"] > written, 30, "the primary has noticed the line")
    edit(node, line, "")
    assert state(restart(space, node)) == AS_IN_FILES


@pytest.mark.parametrize("state_dir", ["", "state-dir .\n"])
def test_a_tool_may_change_and_rewrite_every_node(space: Workspace, state_dir: str) -> None:
    primary, replica = pair(space, ON + AOF + FILES + state_dir)
    succeed(replica, *CHANGES)
    assert (state(primary), replica.info("server")["settings_changed_locally"]) == (AS_IN_FILES, "maxmemory,acl-users")
    succeed(replica, "CONFIG REWRITE")
    replica.wait_log("options that were changed on this node alone are not saved")
    succeed(primary, *CHANGES, "CONFIG REWRITE")
    catch_up(primary, replica)
    succeed(replica, *CHANGES, "CONFIG REWRITE")
    for node in (primary, replica):
        assert FILES in conf_of(node).read_text() and "billing" not in conf_of(node).read_text()
    replica = restart(space, replica)
    switch(primary, replica)
    assert state(primary) == state(replica) == CHANGED


@pytest.mark.parametrize("case, error", [("cache", "which this node does not save"), ("promoted", "on this node alone")])
def test_saving_fails_if_nothing_keeps_a_change(space: Workspace, case: str, error: str) -> None:
    path = space.folder / "users.acl"
    path.write_text("user contractor on >old +@all\n")
    primary, replica = pair(space, f"{ON}{CACHE if case == 'cache' else AOF}aclfile {path}\n")
    succeed(primary if case == "cache" else replica, "ACL SAVE", "CONFIG REWRITE", *CHANGES)
    switch(primary, replica)
    assert error in call(replica, "ACL SAVE") and error in call(replica, "CONFIG REWRITE")


def test_turning_the_option_on_replicates_the_earlier_changes(space: Workspace) -> None:
    primary = space.node("primary", PLAIN + AOF + FILES)
    succeed(primary, *CHANGES, "CONFIG SET replicate-settings yes", "CONFIG REWRITE")
    assert entries(primary).keys() == {"billing", "contractor", "maxmemory"}
    assert state(restart(space, primary)) == CHANGED


def test_acl_load_revokes_a_changed_user_while_writes_are_refused(space: Workspace) -> None:
    path = space.folder / "users.acl"
    path.write_text("user contractor on >old +@all\n")
    primary, replica = pair(space, f"{ON}{AOF}aclfile {path}\n")
    succeed(primary, "ACL SETUSER contractor -keys", "CONFIG SET min-replicas-to-write 2")
    path.write_text("")
    succeed(primary, "ACL LOAD")
    assert state(primary)[0] == {"default"}
    succeed(primary, "CONFIG SET min-replicas-to-write 0")
    poll(lambda: state(replica)[0] == {"default"}, 30, "the replica has deleted the user")


def test_acl_load_does_not_lock_a_sentinel_out_of_the_replicas(space: Workspace) -> None:
    path = space.folder / "users.acl"
    path.write_text("user watcher on >old &* +@all\n")
    group = Group(space, replicas=1, sentinels=1, node_conf=f"{ON}{CACHE}aclfile {path}\n",
                  extra="sentinel auth-user myprimary watcher\nsentinel auth-pass myprimary old\n")
    path.write_text("user billing on >secret +@all\n")
    succeed(group.primary, "ACL LOAD")
    catch_up(*group.nodes)
    assert state(group.nodes[1])[0] == {"billing", "default", "watcher"}


def test_acl_load_on_the_primary_reaches_the_replicas(space: Workspace) -> None:
    path = space.folder / "users.acl"
    path.write_text("user contractor on >old +@all\nuser same on >old +@all\n")
    primary, replica = pair(space, f"{ON}{AOF}aclfile {path}\n")
    path.write_text("user billing on >secret +@all\nuser same on >old +@all\n")
    succeed(primary, "ACL LOAD")
    catch_up(primary, replica)
    assert (state(replica)[0], entries(replica).keys()) == ({"billing", "default", "same"}, {"billing", "contractor"})
    succeed(replica, "ACL SETUSER local on")
    assert call(primary, "ACL DELUSER local") == 0
    poll(lambda: "local" not in state(replica)[0], 30, "the replica has deleted its own user")


def test_an_acl_file_is_not_saved_over_and_its_edits_win_when_it_is_loaded(space: Workspace, connect: Callable) -> None:
    path = space.folder / "users.acl"
    lines = "user contractor on >old +@all\nuser reports on >old +@all\n"
    path.write_text(lines)
    primary, replica = pair(space, f"{ON}{AOF}aclfile {path}\n")
    succeed(primary, *CHANGES[:2], "ACL SETUSER reports >extra", "ACL SAVE")
    assert path.read_text() == lines + "user default on nopass ~* &* +@all\n"
    billing = connect(primary.port, "AUTH billing secret")
    path.write_text(lines.replace("reports on >old", "reports on >new"))
    succeed(primary, "ACL LOAD")
    catch_up(primary, replica)
    assert billing("PING") == "PONG"
    for node in (primary, replica):
        assert state(node)[0] == {"billing", "default", "reports"}
        assert [call(node, f"AUTH reports {password}")[:2] for password in ("new", "old", "extra")] == ["OK", "WR", "WR"]


# --- Commands.

@pytest.mark.quick
def test_changes_are_listed_and_reset(space: Workspace) -> None:
    primary, replica = pair(space)
    succeed(primary, *CHANGES, "CONFIG SET lua-time-limit 7000 maxmemory-clients 10% loglevel warning")
    for invalid in ("CONFIG SET timeout 5 maxmemory much", "ACL SETUSER billing off +nonsense", "ACL DELUSER billing default"):
        assert call(primary, invalid).startswith("ERR")
    catch_up(primary, replica)
    assert {name: (entry["type"], entry["value"], entry["author"]) for name, entry in entries(replica).items()} == {
        "billing": ("user", "on ~* &* +@all", "default"), "contractor": ("user", None, "default"),
        "maxmemory": ("option", "64mb", "default"), "maxmemory-clients": ("option", "10%", "default"),
        "busy-reply-threshold": ("option", "7000", "default")}
    assert call(replica, "CONFIG GET loglevel")[1] == "notice"
    assert call(replica, "SETTINGS RESET ALL").startswith("READONLY")
    resets = ["OPTION MAXMEMORY timeout", "USER billing contractor", "ALL", "ALL"]
    assert [call(primary, f"SETTINGS RESET {what}") for what in resets] == [1, 2, 2, 0]
    catch_up(primary, replica)
    assert (state(primary), state(replica), entries(replica)) == (AS_IN_FILES, AS_IN_FILES, {})


def test_a_transaction_and_wait_treat_a_change_as_a_write(space: Workspace, connect: Callable) -> None:
    primary, replica = pair(space)
    replica.pause()
    client = connect(primary.port, "MULTI", *CHANGES, "EXEC")
    assert client("WAIT 1 1") == 0
    replica.resume()
    assert (client("WAIT 1 0"), state(replica)) == (1, CHANGED)


def test_no_command_locks_out_the_members(space: Workspace) -> None:
    users = "user watcher on >old &* +@all\nuser copier on >old +psync +replconf +ping\n"
    group = Group(space, replicas=1, sentinels=1, node_conf=ON + CACHE + users + "masteruser copier\nmasterauth old\n",
                  extra="sentinel auth-user myprimary watcher\nsentinel auth-pass myprimary old\n")
    primary, replica = group.nodes
    for rules in ("off", "resetpass >new", "-@admin", "resetchannels"):
        assert re.match(r"ERR .* lock the sentinel at 127.0.0.1:\d+ out", call(primary, f"ACL SETUSER watcher {rules}"))
    assert "lock the sentinel" in call(primary, "ACL DELUSER watcher")
    for limit in (["maxclients", 33], ["maxmemory-clients", 100], ["client-output-buffer-limit", "normal 1 0 0"]):
        assert "could lock the sentinels and replicas out" in call(primary, ["CONFIG", "SET", *limit])
    succeed(primary, "ACL SETUSER copier off", "ACL SETUSER default -keys")
    assert entries(primary) == {}

    succeed(primary, "ACL SETUSER watcher >new")
    succeed(group.sentinels[0], "SENTINEL SET myprimary auth-pass new")
    poll(lambda: call(primary, "CLIENT KILL USER watcher"), 30, "the sentinel has logged in")
    poll(lambda: call(primary, "ACL SETUSER watcher <old") == "OK", 30, "the old password is no longer in use")
    poll(lambda: re.search(r"name=sentinel-\w+-cmd ", call(primary, "CLIENT LIST")), 30, "the sentinel has logged in again")
    assert "lock the sentinel" in call(primary, "SETTINGS RESET ALL")
    poll(lambda: call(replica, "AUTH watcher old").startswith("WRONGPASS"), 30, "the replica has the change")
    assert call(replica, "AUTH copier old") == "OK"


def test_a_sentinel_whose_user_is_only_in_the_data_logs_in_after_the_load(space: Workspace) -> None:
    node = space.node("node", ON + RDB + "loading-process-events-interval-bytes 1024\n")
    succeed(node, "ACL SETUSER watcher on >secret &* +@all", ["MSET", *(f"word{i}" for i in range(20_000))])
    node.stop()
    node = space.node("node", "", "--key-load-delay", 5000, wait=False)
    poll(lambda: node.info("persistence")["loading"], 30, "the node is loading")
    space.sentinel("sentinel", f"sentinel monitor g 127.0.0.1 {node.port} 1\nsentinel auth-user g watcher\nsentinel auth-pass g secret\n")
    poll(lambda: "cmdstat_auth:" in call(node, "INFO commandstats"), 30, "the sentinel has tried to log in")
    succeed(node, "CONFIG SET key-load-delay 0")
    poll(lambda: re.search("-cmd .*user=watcher", call(node, "CLIENT LIST")), 30, "the sentinel has logged in")


def test_a_client_cannot_protect_its_user_by_taking_the_name_of_a_sentinel(space: Workspace, connect: Callable) -> None:
    node = space.node("node", ON + CACHE + "user contractor on >old ~* +@all -@admin\n")
    client = connect(node.port, "AUTH contractor old", "CLIENT SETNAME sentinel-12345678-cmd")
    assert call(node, "ACL DELUSER contractor") == 1 and client.is_closed()


def test_a_masteruser_that_a_command_has_created_is_replicated_and_protected(space: Workspace) -> None:
    conf = ON + AOF + "masteruser copier\nmasterauth secret\n"
    primary = space.node("primary", conf)
    succeed(primary, "ACL SETUSER copier on >secret +psync +replconf +ping")
    replica = add_replica(space, primary, conf)
    switch(primary, replica)
    assert "lock the replica" in call(replica, "ACL DELUSER copier")


def test_a_client_cannot_forge_a_record(space: Workspace) -> None:
    source, node = space.node("source", ON + AOF), space.node("node", ON + AOF)
    succeed(source, CHANGES[0])
    source.stop()
    record = re.search(rb"(?s)\0HFG.*(?=\r\n$)", next(source.folder.rglob("*.incr.aof")).read_bytes())[0]
    succeed(node, ["PING", record], ["EVAL", "redis.call('PING', ARGV[1])", 0, record])
    assert state(node)[0] == {"default"}


def test_no_password_or_hash_is_shown(space: Workspace, connect: Callable) -> None:
    primary, replica = pair(space, ON + AOF + "loglevel debug\nslowlog-log-slower-than 0\ncommandlog-request-larger-than 0\n")
    monitors = [connect(node.port, "MONITOR") for node in (primary, replica)]
    connect(primary.port, CHANGES[0], "MULTI", "ACL SETUSER other >secret", "SET the end", "EXEC")
    catch_up(primary, replica)
    for node, monitor in zip((primary, replica), monitors):
        shown = [node.log(), *(call(node, command) for command in ("SLOWLOG GET -1", "COMMANDLOG GET -1 large-request",
                                                                   "SETTINGS LIST", "INFO everything"))]
        while '"writes"' not in shown[-1]:
            shown.append(monitor.read())
        assert HASH[:16] not in str(shown) and "secret" not in str(shown)


def test_a_replica_that_cannot_apply_a_change_reports_it(space: Workspace) -> None:
    conf = ON + AOF + "maxclients 100\n"
    primary = space.node("primary", conf)
    replica = add_replica(space, primary, conf, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (300, 300)))
    succeed(primary, "CONFIG SET maxclients 500 timeout 900")
    catch_up(primary, replica)
    assert call(replica, "CONFIG GET maxclients")[1] == "100" and call(replica, "CONFIG GET timeout")[1] == "900"
    assert (replica.info("server")["settings_not_applied"], entries(replica)["maxclients"]["state"]) == ("maxclients", "not-applied")
    assert replica.log().count("cannot apply the change") == 1


# --- Other servers.

@pytest.mark.quick
def test_without_the_option_nothing_is_recorded_or_accepted(space: Workspace) -> None:
    primary, replica = pair(space, PLAIN + AOF + FILES)
    succeed(primary, *CHANGES, "SAVE")
    catch_up(primary, replica)
    assert state(replica) == AS_IN_FILES
    assert not any(re.search(b"\0HF|holdfast-settings", path.read_bytes()) for path in primary.folder.rglob("*.[ar][od][fb]"))

    succeed(primary, "CONFIG SET replicate-settings yes")
    catch_up(primary, replica)
    assert (state(replica), replica.info("server")["settings_ignored"]) == (AS_IN_FILES, 3)
    succeed(replica, "CONFIG SET replicate-settings yes")
    assert state(replica) == CHANGED


@pytest.mark.parametrize("peer", ["debian", "redis=8.8.0", "valkey=9.1.0"])
def test_redis_and_valkey_replicas_ignore_the_changes(space: Workspace, connect: Callable, peer: str) -> None:
    primary = space.node("primary", ON + AOF + FILES)
    succeed(primary, CHANGES[0])
    replica = add_replica(space, primary, CACHE + FILES, **({"kind": REDIS} if peer == "debian" else {"argv0": newer_server(peer)}))
    connect(primary.port, CHANGES[1], "MULTI", CHANGES[2], "SET key value", "EXEC")
    catch_up(primary, replica)
    assert (state(replica), call(replica, "GET key"), replica.info("stats")["unexpected_error_replies"]) == (AS_IN_FILES, "value", 0)
    primary.wait_log(f"The replica 127.0.0.1:{replica.port} ignores this change")


@needs_previous
def test_a_replica_of_the_previous_release_gets_the_changes_and_keeps_them_in_its_upgrade(space: Workspace) -> None:
    primary = space.node("primary", ON + AOF + FILES)
    succeed(primary, *CHANGES[:2])
    replica = add_replica(space, primary, ON + AOF + FILES, argv0=PREVIOUS / "holdfast-node")
    succeed(primary, CHANGES[2], "CONFIG SET notify-keyspace-events Ex")
    catch_up(primary, replica)
    assert (state(replica), call(replica, "CONFIG GET notify-keyspace-events")[1]) == (CHANGED, "xE")
    primary.kill()
    assert state(restart(space, replica)) == CHANGED


@needs_previous
def test_keyspace_events_that_the_previous_release_has_replicated_are_passed_on(space: Workspace) -> None:
    primary = space.node("primary", PLAIN + CACHE, argv0=PREVIOUS / "holdfast-node")
    replica = add_replica(space, primary, PLAIN + CACHE)
    with contextlib.closing(ScriptedSentinel(primary.port)) as sentinel:
        succeed(start_proxy(space, sentinel), "CONFIG SET notify-keyspace-events Ex")
    catch_up(primary, replica)
    succeed(replica, "REPLICAOF NO ONE")
    added = add_replica(space, replica, PLAIN + CACHE, "added", argv0=PREVIOUS / "holdfast-node")
    assert [call(node, "CONFIG GET notify-keyspace-events")[1] for node in (replica, added)] == ["xE", "xE"]


@needs_previous
@pytest.mark.parametrize("storage", [AOF, AOF + "aof-use-rdb-preamble no\n", RDB], ids=["aof", "base of commands", "rdb"])
def test_a_rollback_keeps_the_changes(space: Workspace, storage: str) -> None:
    node = space.node("node", ON + storage + FILES)
    succeed(node, CHANGES[0], "SET key value")
    if storage != RDB:
        succeed(node, "BGREWRITEAOF")
        node.wait_log("Background AOF rewrite finished successfully")
    succeed(node, *CHANGES[1:])
    node = restart(space, node, argv0=PREVIOUS / "holdfast-node")
    assert (state(node), call(node, "GET key")) == (CHANGED, "value")
