"""The workflows for GitHub pass actionlint, which also runs shellcheck on their scripts.

HOLDFAST_ACTIONLINT_BIN may name a directory with actionlint. Otherwise micromamba installs it."""

import os
import pathlib
import subprocess

import pytest

from conda_forge import installed
from harness import ROOT

pytestmark = [pytest.mark.ours, pytest.mark.ci]
ACTIONLINT, VARIABLE = "actionlint=1.7.12", "HOLDFAST_ACTIONLINT_BIN"


def test_actionlint_finds_nothing() -> None:
    directory = os.environ.get(VARIABLE) or installed(ACTIONLINT, [ACTIONLINT], VARIABLE) / "bin"
    workflows = sorted((ROOT / ".github/workflows").glob("*.y*ml"))
    assert workflows
    done = subprocess.run([pathlib.Path(directory, "actionlint"), *workflows], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
