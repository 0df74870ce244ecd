"""Enables strict mode in a classic group with the commands of docs/operating/classic.md."""

import subprocess

import pytest

from guides import only_block
from harness import Group, Workspace, poll

pytestmark = pytest.mark.ours
PAGE = "docs/operating/classic.md"


def test_a_running_group_is_switched_to_strict_mode():
    _, place, typed = only_block(PAGE, "Strict mode")
    assert place == "every host"
    with Workspace() as space:
        group = Group(space, node_conf='save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n')
        for node in [*(n for n in group.nodes if n is not group.primary), group.primary]:
            typed_here = f'redis-cli() {{ command redis-cli -p {node.port} "$@"; }}\n{typed}'
            said = subprocess.run(["bash", "-e", "-c", typed_here], capture_output=True, text=True, check=False, timeout=30).stdout
            assert said.split() == ["OK", "OK"], said
        poll(lambda: "strict_voters:3" in group.primary.cli("INFO", "replication"), 60, "all three copies count")
        with group.primary.client() as client:
            assert client.set("key", "value")
        for node in group.nodes:
            assert "strict-mode yes" in (space.folder / node.name / f"{node.name}.conf").read_text()
