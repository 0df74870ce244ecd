"""The programs of earlier releases, and the marks for tests that need them.

HOLDFAST_PREVIOUS_BIN  A directory with the programs of the previous release, for upgrades, rollbacks and mixed versions.
HOLDFAST_0_4_BIN       A directory with the programs of 0.4.0, for tests that need a version in which a later feature is missing.
                       Only the release gate builds them, so these tests are marked `long`.
"""

import os
import pathlib
from collections.abc import Callable

import pytest

from harness import ROOT


def _programs(variable: str) -> pathlib.Path | None:
    directory = os.environ.get(variable)
    return pathlib.Path(directory).resolve() if directory else None


PREVIOUS, PREVIOUS_COMMIT = _programs("HOLDFAST_PREVIOUS_BIN"), (ROOT / "tests/support/previous_release").read_text().strip()
V0_4, V0_4_COMMIT = _programs("HOLDFAST_0_4_BIN"), "517ba414"

needs_previous = pytest.mark.skipif(not PREVIOUS, reason="HOLDFAST_PREVIOUS_BIN is not set")
_skip_without_0_4 = pytest.mark.skipif(not V0_4, reason="HOLDFAST_0_4_BIN is not set")


def needs_0_4(test: Callable) -> Callable:
    return pytest.mark.long(_skip_without_0_4(test))


def with_0_4(*values: object, id: str | None = None) -> object:
    """Returns one set of a test's parameters that needs 0.4.0."""
    return pytest.param(*values, id=id, marks=[pytest.mark.long, _skip_without_0_4])


# These parameters run a test with the programs of each release.
RELEASES = [pytest.param(PREVIOUS, id="previous", marks=needs_previous), with_0_4(V0_4, id="0.4.0")]
