"""The programs of the previous release, for upgrades, rollbacks and mixed versions. HOLDFAST_PREVIOUS_BIN names their directory."""

import os
import pathlib

import pytest

from harness import ROOT

PREVIOUS = pathlib.Path(directory).resolve() if (directory := os.environ.get("HOLDFAST_PREVIOUS_BIN")) else None
PREVIOUS_COMMIT = (ROOT / "tests/support/previous_release").read_text().strip()

needs_previous = pytest.mark.skipif(not PREVIOUS, reason="HOLDFAST_PREVIOUS_BIN is not set")
