"""What an operator sees while a strict-mode group with `auto-accept-loss no` waits, because all of its nodes have crashed."""

import os
import re
import subprocess

import pytest

from harness import BIN, Workspace, patience, poll
from joined_group import NAME, JoinedGroup, Member

pytestmark = [pytest.mark.quick, pytest.mark.ours]


class EverysecGroup(JoinedGroup):
    def __init__(self, space: Workspace) -> None:
        super().__init__(space, strict=True, down_after_ms=5000)

    def conf(self, role: str) -> str:
        waits = f"sentinel auto-accept-loss {NAME} no\n" if role == "sentinel" else ""
        return super().conf(role).replace("appendfsync always", "appendfsync everysec") + waits

    def cut_power(self) -> None:
        """Kills the sentinels first, so that no node becomes the only voter and keeps its vote."""
        for member in self.members:
            member.sentinel.kill()
        for member in self.members:
            member.node.kill()


def status_of(member: Member) -> str:
    argv = [BIN / "holdfast-sentinel", "--status", f"127.0.0.1:{member.sentinel.port}"]
    return subprocess.run(argv, capture_output=True, text=True, timeout=patience(20), check=False).stdout


@pytest.mark.parametrize("regenerate", [False, True], ids=["kept-configs", "regenerated-configs"])
def test_the_status_names_the_node_with_the_newest_data(space: Workspace, regenerate: bool) -> None:
    group = EverysecGroup(space)
    group.regenerate = regenerate
    primary = group.start()
    wiped, newest = sorted(set(group.members) - {primary}, key=lambda member: member.node.port)
    for key in ("early-key", "late-key"):
        group.write(primary, [key])
    files = [poll(lambda m=member: next((f for f in m.volume.glob("*/*.incr.aof") if b"late-key" in f.read_bytes()), None),
                  20, "the AOF has the last write") for member in (primary, newest)]
    group.cut_power()
    os.truncate(files[0], files[0].read_bytes().index(b"late-key"))
    wiped.kill(lose_volume=True)
    for member in group.members:
        member.start()

    command = f"SENTINEL FAILOVER {NAME} TO 127.0.0.1 {newest.node.port} ACCEPT-LOSS"
    poll(lambda: command in (text := status_of(newest)) and all(f"\n127.0.0.1:{m.node.port} " in text for m in group.members),
         30, "the status lists all nodes and names the newest", 0.2)
    if not regenerate:
        poll(lambda: command in newest.sentinel.cli("SENTINEL", "FAILOVER", NAME), 20, "a refused failover names it too", 0.2)

    def promoted() -> bool:
        newest.sentinel.cli(*command.split())
        return newest.replication()["strict_state"] in ("alone", "on")

    poll(promoted, 60, "the named node serves", 0.5)
    group.assert_has(["early-key", "late-key"])


def test_replicas_of_an_unknown_primary_do_not_look_up_to_date(space: Workspace) -> None:
    present = [member.start() for member in EverysecGroup(space).members[:2]]
    row = poll(lambda: re.search(rf"^127.0.0.1:{present[0].node.port} .*", status_of(present[0]), re.M), 20, "the node is listed", 0.2)
    assert re.split(r"\s{2,}", row.group())[4] == "-"


def test_an_empty_member_gives_no_backup_until_it_has_joined(space: Workspace) -> None:
    group = EverysecGroup(space)
    first = group.members[0].start()
    first.node.wait_log("Ready to accept connections")
    assert "LOADING" in first.node.cli("--rdb", space.folder / "backup.rdb")
    for member in group.members[1:]:
        member.start()
    for member in {group.wait_settled(), first}:
        assert "finished with success" in member.node.cli("--rdb", space.folder / "backup.rdb")
