"""A strict-mode group whose disks are all full keeps serving reads, and recovers when space is freed."""

import contextlib
import re
import shutil
import subprocess

import pytest
import redis

import hosts
from fault_group import Member
from harness import Workspace, poll
from shipped_group import ShippedGroup
from tiers import long

pytestmark = pytest.mark.ours
SYNCED = "appendfsync always\n"


def report_of(sentinel: Member) -> dict:
    with sentinel.client(30) as client:
        return client.sentinel_master("g")


@pytest.mark.parametrize("crashes", [False, long(True)], ids=["running", "crashed"])
def test_full_disks_cause_no_series_of_elections(space: Workspace, crashes: bool) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, node_conf=SYNCED)
        client, sentinel = ends.enter_context(group.proxy_client()), group.sentinels[0]
        assert client("SET k v") == "OK"
        primary = poll(group.primary, 60, "all agree on a primary")
        replicas = [node for node in group.nodes if node is not primary]
        first_epoch = report_of(sentinel)["config-epoch"]
        for node in group.nodes:
            node.disk("write ENOSPC *")
            ends.callback(node.process.kill)
        poll(lambda: str(client("INCR n")).startswith("MISCONF"), 60, "the primary refuses writes")
        if crashes:
            primary.process.kill()
        poll(lambda: report_of(sentinel).get("o-down-time", 0) > 3000, 60, "the primary has counted as down for 3 s")
        assert client("GET k") == "v"
        assert report_of(sentinel)["config-epoch"] - first_epoch <= 5  # A saturated machine can cause a few.
        for node in replicas:
            node.disk()
        poll(lambda: client("SET k new") == "OK", 60, "the group accepts writes")


def test_a_replica_with_a_new_volume_takes_over(space: Workspace) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, node_conf=SYNCED)
        client, sentinel = ends.enter_context(group.proxy_client()), group.sentinels[0]
        assert client("SET k v") == "OK"
        for node in group.nodes:
            node.disk("write ENOSPC *")
            ends.callback(lambda node=node: node.process.kill())
        poll(lambda: str(client("INCR n")).startswith("MISCONF"), 60, "the primary refuses writes")
        poll(lambda: report_of(sentinel).get("o-down-time", 0) > 3000, 60, "the primary has counted as down for 3 s")

        def status() -> str:
            with sentinel.host:
                command = [space.binary("sentinel"), "--status", "127.0.0.1:26379"]
                return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout

        primary = poll(group.primary, 60, "all agree on a primary")
        replica = next(node for node in group.nodes if node is not primary)
        replica.process.kill()
        shutil.rmtree(replica.folder / "appendonlydir")
        (replica.folder / "node-6379.state").unlink(missing_ok=True)
        replica.disk()
        replica.start(wait=False)
        poll(lambda: client("SET other v") == "OK", 60, "the group accepts writes", 0.1)
        assert client("GET k") == "v"
        poll(lambda: len(re.findall(r"  disk (?:full|error)  ", status())) == 2, 60, "the status names the full disks", 0.2)


@pytest.mark.parametrize("files", ["*", long("*.state*")], ids=["all-files", "state-file"])
def test_a_lone_primary_with_a_full_disk_adds_the_replicas_that_return(space: Workspace, files: str) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, node_conf=SYNCED)
        client = ends.enter_context(group.proxy_client())
        primary = poll(group.primary, 60, "all agree on a primary")
        replicas = [node for node in group.nodes if node is not primary]
        for node in replicas:
            node.process.kill()
        poll(lambda: client("SET k alone") == "OK" and primary.info()["strict_state"] == "alone", 60, "the primary is alone", 0.1)
        primary.disk(f"write ENOSPC {files}")
        ends.callback(primary.process.kill)
        if files == "*":
            with primary.client() as direct:
                with contextlib.suppress(redis.RedisError):
                    direct.incr("n")
                poll(lambda: direct.info("persistence")["aof_last_write_status"] == "err", 60, "the AOF has no room")
        for node in replicas:
            node.start(wait=False)
        poll(lambda: (now := group.primary()) and now.info()["strict_state"] == "on", 60, "a replica is a voter", 0.1)
        with group.proxy_client() as client:
            poll(lambda: client("SET other v") == "OK", 60, "the group accepts writes", 0.1)
            assert client("GET k") == "alone"
