"""README.md leads a newcomer to a failover, and every page for operators is typed by some test."""

import contextlib
import subprocess

import pytest

from guides import blocks
from harness import BIN, ROOT, SLOW
from hosts import Namespace, available

pytestmark = pytest.mark.ours


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_readme_leads_to_a_failover(tmp_path):
    first, start, crash = blocks("README.md")
    assert [line.split()[0] for line in first.text.splitlines()] == ["deploy/demo", "tests/run"]  # test_demo.py, .ci/run
    commands = f"trap 'kill $!; wait' EXIT\n{start.text.strip()} &\nuntil holdfast status; do sleep 0.2; done\n{crash.text}"
    commands = commands.replace("build/dev/bin/", "")
    with contextlib.closing(Namespace()) as network, network:
        done = subprocess.run(
            ["timeout", str(60 * SLOW), "bash", "-e", "-c", commands], cwd=ROOT, capture_output=True, text=True, check=False,
            env={"PATH": f"{BIN}:/usr/bin:/bin", "TMPDIR": str(tmp_path)},
        )
    assert done.returncode == 0 and "bar" in done.stdout.splitlines(), done.stdout + done.stderr
    assert list(tmp_path.iterdir()) == []


def test_every_page_with_commands_is_typed_by_a_test():
    pages = [page.relative_to(ROOT).as_posix() for page in [ROOT / "README.md", *(ROOT / "docs/operating").glob("*.md")]]
    tests = "".join(path.read_text() for path in (ROOT / "tests").glob("*/test_*.py"))
    assert [page for page in pages if blocks(page) and f'"{page}"' not in tests] == []
