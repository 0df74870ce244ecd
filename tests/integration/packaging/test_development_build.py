"""A development build says what it is, and an optimized one does not."""

import subprocess

import pytest

from harness import BIN, Group, Workspace
from proxies import start_proxy

CACHE = BIN.parent / "CMakeCache.txt"

pytestmark = [pytest.mark.ours, pytest.mark.quick, pytest.mark.skipif(not CACHE.exists(), reason="needs a build directory")]


def test_only_a_development_build_says_so_in_its_version_and_at_startup(space: Workspace) -> None:
    expected = "HOLDFAST_DEVELOPMENT:BOOL=ON" in CACHE.read_text()
    assert expected == {"dev": True, "release": False, "guided": False}.get(BIN.parent.name, expected)
    for program in ("holdfast-node", "holdfast-sentinel"):
        assert ("development build" in subprocess.check_output([BIN / program, "--version"], text=True)) == expected
    group = Group(space, replicas=0, sentinels=1)
    for process in (group.primary, group.sentinels[0], start_proxy(space, group)):
        process.stop()  # This flushes the server log.
        assert ("This is a development build" in process.log()) == expected
