"""tests/run fails if a test needs something that it does not install, even on a machine that has it."""

import importlib.util
import os
import pathlib
import re
import shutil
import subprocess
import xml.etree.ElementTree

import pytest

from harness import ROOT
from hosts import available
from tiers import missing_peer

pytestmark = pytest.mark.ours

# Selenium, rclone and Tcl come from the section `ci` of packages.txt, and micromamba from no package.
NEEDS = {
    "module": "import selenium",
    "module_in_a_subprocess": "subprocess.run(['/usr/bin/python3', '-I', '-c', 'import selenium'], env={}, check=True)",
    "program": "subprocess.run(['rclone', 'version'], check=True)",
    "program_by_its_path": "subprocess.run(['/usr/bin/tclsh', '/dev/null'], env={}, check=True)",
    "program_of_no_package": "assert shutil.which('micromamba')",
    "skip": "pytest.importorskip('selenium')",
    "listed": "import redis; subprocess.run('redis-cli --version | awk 1 && which ps curl cmake', shell=True, check=True)",
}


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_a_quick_test_fails_if_it_needs_a_package_that_is_not_listed(tmp_path: pathlib.Path) -> None:
    if not importlib.util.find_spec("selenium") or not all(map(shutil.which, ("rclone", "tclsh", "micromamba"))):
        missing_peer("needs the packages of CI")
    for directory in ("tests/integration/node", "deploy/demo.d", "build"):
        (tmp_path / directory).mkdir(parents=True)
    for name in ("tests/run", "tests/support", "tests/conftest.py", "tests/pytest.ini"):
        (tmp_path / name).symlink_to(ROOT / name)
    (tmp_path / "deploy/demo.d/build").symlink_to("/usr/bin/true")
    planted = "".join(f"@pytest.mark.quick\ndef test_{name}():\n    {code}\n" for name, code in NEEDS.items())
    (tmp_path / "tests/integration/node/test_planted.py").write_text(f"import shutil, subprocess, pytest\n{planted}")

    done = subprocess.run([tmp_path / "tests/run", "integration"], env=os.environ | {"WORKERS": "0", "STEP": "planted"},
                          capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "These stages failed: integration" in done.stdout, done.stdout + done.stderr
    cases = xml.etree.ElementTree.parse(tmp_path / "build/logs/planted.xml").iter("testcase")
    assert {case.get("name"): [result.tag for result in case] for case in cases} == {
        f"test_{name}": [] if name == "listed" else ["failure"] for name in NEEDS}, done.stdout


@pytest.mark.quick
def test_no_unit_test_skips_itself_for_a_missing_package() -> None:
    """CTest takes a binary with skipped cases for a success. Only the kernel and a user's permissions may cause such a skip."""
    search = ["grep", "-r", "GTEST_SKIP", "--include=*.cc", "--include=*.h", "tests"]
    skips = subprocess.check_output(search, cwd=ROOT, text=True).splitlines()
    assert [skip for skip in skips if not re.search(r"kernel|io_uring|not readable", skip)] == []
