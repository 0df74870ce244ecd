"""What deploy/install-toolchain reports. tests/systems/debian has it install the toolchain on a fresh system."""

import os
import pathlib
import subprocess

import pytest

from harness import ROOT

pytestmark = [pytest.mark.ours, pytest.mark.quick]
CURRENT = {"c++": "16.2.0", "cmake": "cmake version 4.4.0", "node": "v26.0.0"}


def run(directory: pathlib.Path, versions: dict[str, str], script: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Runs a script of deploy/ on a system whose programs print these versions."""
    for name, version in (CURRENT | versions).items():
        (directory / name).write_text(f"#!/bin/sh\necho {version}\n")
        (directory / name).chmod(0o755)
    return subprocess.run([ROOT / "deploy" / script, *arguments], env={"PATH": f"{directory}:{os.environ['PATH']}"},
                          capture_output=True, text=True, check=False)


@pytest.mark.parametrize("versions", [{}, {"c++": "16"}, {"c++": "100", "cmake": "cmake version 4.10.1"}, {"node": "v20.1.0"}])
def test_recent_programs_are_accepted(tmp_path: pathlib.Path, versions: dict[str, str]) -> None:
    done = run(tmp_path, versions, "install-toolchain", "--check")
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


@pytest.mark.parametrize("versions, message, command", [
    ({"c++": "9"}, "GCC 16 or later, but this system has 9.", "deploy/install-toolchain"),
    ({"c++": ""}, "GCC 16 or later, but this system has none.", "deploy/install-toolchain"),
    ({"cmake": "cmake version 3.25.1"}, "CMake 4.4 or later, but this system has 3.25.1.", "deploy/install-toolchain"),
    ({"node": "v20.1.0"}, "Node.js 26 or later, but this system has 20.1.0.", "deploy/install-toolchain --node"),
])
def test_an_old_program_is_named_before_any_package_is_installed(tmp_path: pathlib.Path, versions: dict[str, str], message: str,
                                                                 command: str) -> None:
    done = run(tmp_path, versions, "install-packages", "--node", "build")
    assert (done.returncode, done.stdout) == (3, "")
    assert done.stderr.splitlines() == [f"Holdfast needs {message}", f"Upgrade, or install micromamba and run this as root: {command}"]
