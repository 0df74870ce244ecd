"""Several nodes in one folder: those with files of their own do not notice each other, others are told apart."""

import os
import subprocess

import pytest
import redis

from harness import poll

pytestmark = pytest.mark.ours

LOGGED = 'save ""\nappendonly yes\n'
SAVED = "save 3600 1\n"


def second(space, first, conf, **options):
    """A node in the folder of `first`, with this conf."""
    return space.node("second", conf, "--dir", first.folder, wait=False, **options)


@pytest.mark.parametrize("conf, what", [(LOGGED, "appendonlydir"), (SAVED, "dump.rdb")])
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
        assert client.get("key") == ("value" if conf == LOGGED else None)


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
    first = space.node("first", 'save ""\nenable-protected-configs yes\n')
    other = second(space, first, 'save ""\nenable-protected-configs yes\n').wait_ready()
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
        reader = space.node(name, SAVED, "--dir", first.folder, user=54321, group=54321, extra_groups=[])
        reader.wait_log("Can't lock .*Permission denied")
        with reader.client() as client:
            assert client.get("key") == "value"
        reader.kill()  # it does not end by itself while it cannot save
