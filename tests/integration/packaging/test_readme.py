"""README.md leads a newcomer to a failover, and every page for operators is typed by some test."""

import contextlib
import pathlib
import re
import subprocess

import pytest

from guides import blocks
from harness import BIN, ROOT, SLOW
from hosts import Namespace, available

pytestmark = pytest.mark.ours
needs_namespaces = pytest.mark.skipif(available() is not None, reason=str(available()))


def output_of(commands: str, tmp_path: pathlib.Path) -> list[str]:
    """Types the commands in a checkout whose build is the one under test. They have a network of their own, so any port is free."""
    (tmp_path / "build/dev").mkdir(parents=True)
    (tmp_path / "build/dev/bin").symlink_to(BIN)
    (tmp_path / "tmp").mkdir()
    with contextlib.closing(Namespace()) as network, network:
        done = subprocess.run(
            ["timeout", str(60 * SLOW), "bash", "-e", "-c", f"trap 'kill $(jobs -p) || true; wait' EXIT\n{commands}"], cwd=tmp_path,
            capture_output=True, text=True, check=False, env={"PATH": "/usr/bin:/bin", "TMPDIR": str(tmp_path / "tmp")},
        )
    assert done.returncode == 0, done.stdout + done.stderr + "".join(log.read_text() for log in tmp_path.glob("tmp/*/*.log"))
    return done.stdout.splitlines()


@needs_namespaces
def test_readme_leads_to_a_failover(tmp_path):
    first, start, crash, *_ = blocks("README.md")
    assert [line.split()[0] for line in first.text.splitlines()] == ["deploy/demo", "tests/run"]  # test_demo.py, .ci/run
    commands = f"{start.text.strip()} &\nuntil build/dev/bin/holdfast status; do sleep 0.2; done\n{crash.text}"
    assert "bar" in output_of(commands, tmp_path)
    assert list((tmp_path / "tmp").iterdir()) == []


@needs_namespaces
def test_readme_starts_a_classic_group_in_one_directory(tmp_path: pathlib.Path) -> None:
    _, _, _, start, ask = blocks("README.md")
    has_started = ("redis-cli -p 6380 info replication | grep -q master_link_status:up",
                   "redis-cli -p 26379 sentinel ckquorum mymaster | grep -q 'OK 3 usable'",
                   "curl -s 127.0.0.1:9379/metrics | grep -q '^redis_connected_slaves [^0]'")
    wait = "".join(f"until {condition}; do sleep 0.2; done\n" for condition in has_started)
    printed = output_of(f"{start.text}{wait}{ask.text}wait", tmp_path)
    assert printed == " and ".join(re.findall(r"# prints (.*)", ask.text)).split(" and ") != []


def test_every_page_with_commands_is_typed_by_a_test():
    pages = [page.relative_to(ROOT).as_posix() for page in [ROOT / "README.md", *(ROOT / "docs/operating").glob("*.md")]]
    tests = "".join(path.read_text() for path in (ROOT / "tests").rglob("test_*.py"))
    assert [page for page in pages if blocks(page) and f'"{page}"' not in tests] == []
