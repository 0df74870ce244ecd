"""Several nodes in one directory: default file names are made unique, and names that the user has written conflict."""

import os
import shutil
import subprocess

import pytest
import redis

from harness import Server, Workspace, free_port, poll

pytestmark = pytest.mark.ours

LOGGED = 'save ""\nappendonly yes\n'
SAVED = "save 3600 1\n"


def second(space, first, conf, **options):
    """A node in the folder of `first`, with this conf."""
    return space.node("second", conf, "--dir", first.folder, wait=False, **options)


def start(space, port, config=None, *options):
    """Starts a node in the directory `shared`, as a tutorial does. `config` names a config file there."""
    directory = space.subfolder("shared")
    if config:
        (directory / config).touch()
    argv = [space.binary("node"), *([f"./{config}"] if config else []), "--port", port, "--shutdown-timeout", 0, *options]
    server = Server(f"node-{len(space.processes)}", argv, directory, port)
    space.processes.append(server)
    return server.wait_ready()


def value_of(node):
    return node.cli("GET", "key").strip()


@pytest.mark.parametrize("configs", [pytest.param(("a.conf", "b.conf"), marks=pytest.mark.quick), ("a.conf", "a.conf"), (None, None)],
                         ids=["own-config", "one-config", "no-config"])
@pytest.mark.parametrize("options", [(), ("--appendonly", "yes")], ids=["rdb", "aof"])
def test_nodes_with_default_names_keep_their_data_in_any_order(space, configs, options):
    members = [(free_port(), config, *options) for config in configs]
    nodes = [start(space, *member) for member in members]
    for node in nodes:
        assert node.cli("SET", "key", node.port) == "OK\n"
        with node.client() as client:
            if configs[0] != configs[1]:
                client.config_rewrite()
    assert nodes[1].cli("CONFIG", "GET", "dbfilename").split() == ["dbfilename", f"dump-{nodes[1].port}.rdb"]
    assert not any("dump" in path.read_text() for path in nodes[0].folder.glob("*.conf"))
    assert [node.stop() for node in nodes] == [0, 0]
    for member in reversed(members):
        alone = start(space, *member)
        assert value_of(alone) == str(alone.port)
        alone.kill()
    for node in [start(space, *member) for member in reversed(members)]:
        assert value_of(node) == str(node.port)


def test_a_new_node_leaves_the_files_of_a_stopped_one_alone(space):
    first = start(space, free_port(), "a.conf", "--appendonly", "yes")
    first.cli("SET", "key", "first")
    first.stop()
    refused = subprocess.run([space.binary("node"), "--port", str(free_port())], cwd=first.folder, capture_output=True, text=True, timeout=60)
    assert refused.returncode == 1 and "If this is the same node, change that port" in refused.stdout + refused.stderr
    new = start(space, free_port(), "b.conf", "--appendonly", "yes", "--replicaof", "127.0.0.1", free_port())
    assert value_of(new) == "" and "dump.rdb belongs to another node in this directory" in new.log()
    new.stop()
    assert value_of(start(space, first.port, "a.conf")) == "first"


@pytest.mark.parametrize("options", [(), ("--appendonly", "yes")], ids=["rdb", "aof"])
def test_a_replica_that_starts_first_does_not_leave_its_primary_empty(space, options):
    port = free_port()
    primary = start(space, port, "primary.conf", *options)
    primary.cli("SET", "key", "1")
    primary.stop()
    (primary.folder / "file-owners").unlink()  # Redis and earlier releases write none
    replica = start(space, free_port(), "replica.conf", "--replicaof", "127.0.0.1", port, *options)
    primary = start(space, port, "primary.conf", "--repl-diskless-sync-delay", 0, *options)
    primary.cli("APPEND", "key", "2")
    poll(lambda: value_of(replica) == "12", 30, "the replica has the old data and the new write")
    assert [replica.stop(), primary.stop()] == [0, 0]
    assert value_of(start(space, port, "primary.conf", *options)) == "12"


def test_a_backup_that_is_copied_to_the_usual_name_reaches_a_primary_that_started_second(space: Workspace) -> None:
    port = free_port()
    members = [(free_port(), "replica.conf", "--replicaof", "127.0.0.1", port), (port, "primary.conf", "--repl-diskless-sync-delay", 0)]
    replica, primary = (start(space, *member) for member in members)
    primary.cli("SET", "key", "backup")
    poll(lambda: value_of(replica) == "backup", 30, "the replica has synced")
    primary.cli("SAVE")
    backup = (primary.folder / "dump.rdb").read_bytes()
    primary.cli("SET", "key", "mistake")
    assert [replica.stop(), primary.stop()] == [0, 0]
    (primary.folder / "dump.rdb").write_bytes(backup)
    assert value_of(start(space, *members[1])) == "backup"
    assert (primary.folder / f"dump-{replica.port}.rdb").exists()


@pytest.mark.parametrize("has_owner", [False, True])
def test_a_node_that_has_found_the_data_first_does_not_leave_its_owner_empty(space: Workspace, has_owner: bool) -> None:
    primary = start(space, free_port())
    primary.cli("SET", "key", "1")
    primary.stop()
    if not has_owner:
        (primary.folder / "file-owners").unlink()  # Redis and earlier releases write none
    start(space, free_port())
    assert value_of(start(space, primary.port)) == "1"


def test_one_of_two_nodes_does_not_start_empty_under_another_port(space: Workspace) -> None:
    primary = start(space, free_port())
    primary.cli("SET", "key", "1")
    replica = start(space, free_port(), None, "--replicaof", "127.0.0.1", primary.port)
    assert [replica.stop(), primary.stop()] == [0, 0]
    port, owners = free_port(), primary.folder / "file-owners"
    refused = subprocess.run([space.binary("node"), "--port", str(port)], cwd=primary.folder, capture_output=True, text=True, timeout=60)
    assert refused.returncode == 1 and f"change that port in {owners}" in refused.stdout + refused.stderr
    owners.write_text(owners.read_text().replace(f"\n{primary.port} ", f"\n{port} "))
    assert value_of(start(space, port)) == "1"


def test_a_single_node_finds_its_data_under_any_port_and_config_file(space):
    node = start(space, free_port(), "a.conf")
    node.cli("SET", "key", "1")
    node.stop()
    (node.folder / "file-owners").unlink()  # Redis and earlier releases write none
    for port, config in ((free_port(), "b.conf"), (port := free_port(), "b.conf"), (port, "c.conf")):
        node = start(space, port, config)
        assert value_of(node) == "1"
        node.stop()
    (node.folder / "c.conf").unlink()
    node = start(space, free_port(), "d.conf")
    assert value_of(node) == "1"
    node.stop()
    shutil.copytree(node.folder, space.folder / "copy")
    assert value_of(space.node("copy")) == "1"


def test_a_default_name_that_the_user_has_written_is_avoided_too(space):
    first = start(space, free_port(), "a.conf", "--dbfilename", "dump.rdb")
    first.cli("SET", "key", "first")
    first.stop()
    assert value_of(start(space, free_port(), "b.conf", "--replicaof", "127.0.0.1", free_port())) == ""


def test_files_that_are_enabled_at_run_time_get_names_of_their_own(space):
    members = [(free_port(), config, "--save", "") for config in ("a.conf", "b.conf")]
    for node in [start(space, *member) for member in members]:
        with node.client() as client:
            client.set("key", node.port)
            client.save()
            client.config_set("appendonly", "yes")
        assert node.stop() == 0
    for options in ((), ("--appendonly", "yes")):
        for member in reversed(members):
            node = start(space, *member, *options)
            assert value_of(node) == str(node.port) and "Creating AOF base" not in node.log()
            node.stop()


def test_cluster_nodes_keep_their_identities(space):
    members = [(free_port(), config, "--cluster-enabled", "yes", "--cluster-port", free_port()) for config in ("a.conf", "b.conf")]
    nodes = [start(space, *member) for member in members]
    names = [node.cli("CLUSTER", "MYID") for node in nodes]
    assert [node.stop() for node in nodes] == [0, 0] and names[0] != names[1]
    assert [start(space, *member).cli("CLUSTER", "MYID") for member in reversed(members)] == names[::-1]


def test_a_node_that_is_started_twice_does_not_get_other_files(space):
    first = space.node("first", SAVED)
    owners = (first.folder / "file-owners").read_text()
    assert second(space, first, SAVED, port=first.port).wait_exit() == 1
    assert (first.folder / "file-owners").read_text() == owners


@pytest.mark.parametrize("conf, what", [(LOGGED + "appenddirname appendonlydir\n", "appendonlydir"),
                                        (LOGGED + "appendfilename mine.aof\n", "appendonlydir"),
                                        (SAVED + "dbfilename dump.rdb\n", "dump.rdb")])
def test_a_second_node_on_the_same_files_does_not_start(space, conf, what):
    pid_file = space.folder / "node.pid"
    first = space.node("first", conf + f"pidfile {pid_file}\n")
    with first.client() as client:
        client.set("key", "value")
    other = second(space, first, conf + f"pidfile {pid_file}\n")
    assert other.wait_exit() == 1
    last = other.log().splitlines()[-1]
    assert f"{first.folder}/{what} belongs to another node that is running (pid {first.pid}, port {first.port})" in last
    assert pid_file.read_text() == f"{first.pid}\n"
    first.kill()  # what a crash leaves keeps nobody out
    with second(space, first, conf).wait_ready().client() as client:
        assert client.get("key") == ("value" if conf.startswith(LOGGED) else None)


@pytest.mark.parametrize("conf, what", [(LOGGED, "appendonlydir"), (SAVED, "dump.rdb")])
def test_links_to_the_files_of_another_node_are_followed(space, conf, what):
    first = space.node("first", conf)
    (space.subfolder("second") / what).symlink_to(first.folder / what)
    other = space.node("second", conf, wait=False)
    assert other.wait_exit() == 1
    assert f"{other.folder}/{what} belongs to another node that is running (pid {first.pid}, port {first.port})" in other.log()
    first.kill()
    space.node("second")


def test_nodes_with_names_of_their_own_share_a_folder(space):
    first = space.node("first", SAVED + "dbfilename first.rdb\n")
    others = [
        second(space, first, SAVED + "dbfilename second.rdb\n").wait_ready(),
        space.node("third", LOGGED + "appenddirname third\n", "--dir", first.folder),
        space.node("fourth", LOGGED + "appenddirname third\nappendfilename fourth.aof\n", "--dir", first.folder),
    ]
    for server in [first, *others]:
        with server.client() as client:
            client.set("key", server.name)
            assert server.stop() == 0
    assert not list(first.folder.glob(".*.lock"))
    for server in [first, *others]:
        conf = (space.folder / server.name / f"{server.name}.conf").read_text()
        with space.node(f"{server.name}-again", conf, "--dir", first.folder).client() as client:
            assert client.get("key") == server.name


def test_without_save_points_the_dump_is_claimed_when_it_is_written(space):
    conf = 'save ""\nenable-protected-configs yes\ndbfilename dump.rdb\n'
    first = space.node("first", conf)
    other = second(space, first, conf).wait_ready()
    with first.client() as client, other.client() as second_client:
        client.save()
        for attempt in (lambda: second_client.save(), lambda: second_client.config_set("save", "1 1")):
            with pytest.raises(redis.exceptions.ResponseError):
                attempt()
        other.wait_log(f"dump.rdb belongs to another node that is running .pid {first.pid}, port {first.port}")
        assert second_client.config_get("save") == {"save": ""}
        second_client.config_set("dbfilename", "second.rdb")
        second_client.save()
        second_client.config_set("save", "3600 1")
        elsewhere = space.subfolder("elsewhere")
        client.config_set("dir", str(elsewhere))
        client.save()
        poll(lambda: not (first.folder / ".dump.rdb.lock").exists(), 15, "the old claim's end")
        second_client.config_set("dbfilename", "dump.rdb")
        with pytest.raises(redis.exceptions.ResponseError):
            second_client.config_set("dir", str(elsewhere))
        assert second_client.config_get("dir") == {"dir": str(first.folder)}


def test_a_log_is_not_mended_below_a_running_node(space):
    first = space.node("first", LOGGED)
    manifest = first.folder / "appendonlydir/appendonly.aof.manifest"

    def check(*options):
        done = subprocess.run([space.binary("node"), "--check-aof", *options, manifest], capture_output=True, text=True,
                              timeout=20, check=False)
        return done.returncode, done.stdout

    code, said = check("--fix", "--yes")
    assert code == 1 and f"belongs to a node that is running (pid {first.pid}, port {first.port})" in said, said
    assert check()[0] == 0
    first.stop()
    assert check("--fix", "--yes")[0] == 0


@pytest.mark.skipif(os.getuid() != 0, reason="only root starts processes of another user")
def test_a_folder_that_cannot_be_written_keeps_nobody_from_reading(space):
    first = space.node("first", SAVED)
    with first.client() as client:
        client.set("key", "value")
    first.stop()
    (first.folder / "dump.rdb").chmod(0o644)
    for name in ("reader", "another"):
        reader = space.node(name, SAVED + "dbfilename dump.rdb\n", "--dir", first.folder, user=54321, group=54321, extra_groups=[])
        reader.wait_log("Can't lock .*Permission denied")
        with reader.client() as client:
            assert client.get("key") == "value"
        reader.kill()  # it does not end by itself while it cannot save
