"""holdfast-backup copies a running node into a file from which another node starts."""

import os
import subprocess

import pytest

from harness import BIN, ROOT, Workspace, patience

pytestmark = [pytest.mark.ours, pytest.mark.quick]


def test_a_node_starts_from_a_backup(space: Workspace) -> None:
    node, directory = space.node("node", 'save ""\nrepl-diskless-sync-delay 0\n'), space.subfolder("restored")
    assert node.cli("SET", "tea", "green") == "OK\n"
    subprocess.run([ROOT / "deploy/backup/holdfast-backup", directory, "-p", str(node.port)], check=True, timeout=patience(60),
                   env=os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}"})
    (backup,) = directory.glob("*.rdb")
    assert space.node("restored", f"dbfilename {backup.name}\n").cli("GET", "tea") == "green\n"
