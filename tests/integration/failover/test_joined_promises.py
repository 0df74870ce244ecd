"""A joined sentinel keeps its ID and promises when configuration management writes its config file again."""

import pathlib

import pytest

from harness import Workspace, poll
from joined_group import JoinedGroup, Member
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours


def identity(member: Member) -> str:
    return member.sentinel.cli("SENTINEL", "MYID")


def restart(member: Member, template: str | None = None, program: pathlib.Path | None = None) -> None:
    member.sentinel.stop()
    if template:
        (member.volume / "sentinel.conf").write_text(template)
    member.start(["sentinel"], program)


@pytest.mark.parametrize("more", ["", pytest.param("state-dir .\n", marks=pytest.mark.long)], ids=["unchanged", "adds state-dir"])
def test_a_group_fails_over_after_new_config_files_while_a_member_is_down(space: Workspace, more: str) -> None:
    group = JoinedGroup(space, strict=True, regenerate=False, down_after_ms=1000)
    primary = group.start()
    dead, replica = (member for member in group.members if member is not primary)
    dead.kill()
    poll(lambda: primary.replication()["strict_voters"] == 2, 30, "the dead node is no longer a voter")
    group.write(primary, ["key"], replicas=1)
    for member in (replica, primary):
        before = identity(member)
        restart(member, group.conf("sentinel") + more)
        assert identity(member) == before
    assert group.wait_primary() is primary
    primary.node.kill()
    poll(lambda: replica.node.cli("INCR", "key") == "2\n", 30, "the replica has taken over", 0.1)


@needs_previous
def test_promises_survive_a_rollback(space: Workspace) -> None:
    group = JoinedGroup(space, strict=True, regenerate=False)
    member = group.start()
    previous, template, first = PREVIOUS / "holdfast-sentinel", group.conf("sentinel"), identity(member)
    for step in ({"template": template}, {"program": previous}, {}, {"template": template, "program": previous}, {"template": template}):
        restart(member, **step)
        assert identity(member) == first, step
    group.wait_settled()
