"""Where a sentinel's files lie: folders that it may not write to, disks that are full, paths relative to `dir`."""

import errno
import os
import pathlib
import subprocess

import pytest
import redis

from harness import Group, free_port, poll

pytestmark = pytest.mark.ours
NOBODY = 65534


def without_rights():
    """How to start a process for which the rights of files count."""
    return {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}


class ClosedFolders(Group):
    """A group whose sentinels may write their conf files, and nothing beside them."""

    def __init__(self, space):
        super().__init__(space, sentinels=0)
        for number in range(3):
            folder = space.subfolder(f"sentinel{number}")
            conf = folder / f"sentinel{number}.conf"
            conf.write_text(
                f"sentinel monitor {self.name} 127.0.0.1 {self.primary.port} 2\n"
                f"sentinel down-after-milliseconds {self.name} 1000\nsentinel failover-timeout {self.name} 60000\n"
            )
            conf.chmod(0o666)
            folder.chmod(0o555)
            self.sentinels.append(self.start(number, free_port()))
        self.wait_settled()

    def start(self, number, port):
        return self.space.sentinel(f"sentinel{number}", "", "--port", port, port=port, **without_rights())


def test_a_conf_file_in_a_folder_that_takes_no_new_file(space):
    group = ClosedFolders(space)
    group.primary.kill()
    successor = group.wait_new_primary(group.primary)
    for number, sentinel in enumerate(group.sentinels):
        assert "can only be written in place" in sentinel.log()
        sentinel.kill()
        assert not (sentinel.folder / f"sentinel{number}.conf.journal").exists()
    again = [group.start(number, sentinel.port) for number, sentinel in enumerate(group.sentinels)]
    for sentinel in again:
        poll(lambda: group.address_by(sentinel) == successor.address, 15, "it knows the new primary")


def test_paths_are_relative_to_dir(space):
    """As SENTINEL SET leaves them: the sentinel must start again, from whatever folder it is started in."""
    data = space.subfolder("data")
    for name in ("told.sh", "moved.sh"):
        (data / name).write_text('#!/bin/sh\necho "$1" >> told\n')
        (data / name).chmod(0o755)
    (data / "users").write_text("user default on nopass ~* &* +@all\nuser eve on >secret +ping\n")
    monitored = free_port()
    sentinel = space.sentinel(
        "sentinel",
        f"dir {data}\naclfile users\npidfile run.pid\nlogfile out.txt\nsentinel deny-scripts-reconfig no\n"
        f"sentinel monitor mymaster 127.0.0.1 {monitored} 1\nsentinel down-after-milliseconds mymaster 200\n"
        "sentinel notification-script mymaster ./told.sh\n",
    )
    poll(lambda: "+sdown" in (data / "told").read_text(), 10, "the script has run in dir")
    assert (data / "run.pid").exists() and "Sentinel ID is" in (data / "out.txt").read_text()
    with sentinel.client() as client:
        assert client.execute_command("ACL", "WHOAMI") == "default" and "eve" in client.acl_users()
        client.execute_command("SENTINEL", "SET", "mymaster", "client-reconfig-script", "moved.sh")
    assert sentinel.stop() == 0
    again = space.sentinel("sentinel", port=sentinel.port)
    with again.client() as client:
        assert client.sentinel_master("mymaster")["client-reconfig-script"] == "moved.sh"


class SmallDisk:
    """A sentinel whose conf file is on a disk of its own, of 256 KB, that can be filled."""

    def __init__(self, space):
        if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
            pytest.skip("this machine allows no mount namespaces")
        disk = space.subfolder("disk")
        script = (
            f'mount -t tmpfs -o size=256k tmpfs {disk} && cp "$1" {disk}/sentinel.conf && shift && '
            f'exec {space.binary("sentinel")} {disk}/sentinel.conf "$@"'
        )
        self.monitored = free_port()
        self.sentinel = space.sentinel(
            "sentinel", f"sentinel monitor mymaster 127.0.0.1 {self.monitored} 2\n", argv=["unshare", "-m", "sh", "-c", script, "sh"]
        )
        self.folder = pathlib.Path(f"/proc/{self.sentinel.pid}/root{disk}")

    def fill(self):
        with open(self.folder / "filler", "wb", buffering=0) as filler:
            for size in (4096, 1):
                try:
                    while True:
                        filler.write(b"x" * size)
                except OSError as error:
                    assert error.errno == errno.ENOSPC

    def vote(self, client, epoch, candidate="a" * 40):
        command = ("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", self.monitored, epoch, candidate)
        return client.execute_command(*command)[1:] == [candidate, epoch]


def test_a_full_disk_takes_no_vote_away(space):
    disk = SmallDisk(space)
    with disk.sentinel.client() as client:
        assert disk.vote(client, 1)
        disk.fill()
        for epoch in range(2, 40):
            assert disk.vote(client, epoch)
        with pytest.raises(redis.exceptions.ResponseError, match="Failed to save config file"):
            client.execute_command("SENTINEL", "SET", "mymaster", "quorum", "1")
        assert disk.vote(client, 40) and not disk.vote(client, 40, "b" * 40)
        assert "leader-epoch mymaster 40" not in (disk.folder / "sentinel.conf").read_text()
        (disk.folder / "filler").unlink()
        poll(lambda: "leader-epoch mymaster 40\n" in (disk.folder / "sentinel.conf").read_text(), 10, "the file has caught up")
        assert f"monitor mymaster 127.0.0.1 {disk.monitored} 1\n" in (disk.folder / "sentinel.conf").read_text()
