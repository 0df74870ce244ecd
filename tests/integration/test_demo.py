"""deploy/demo: shows what a failover costs and the address of the live page, and leaves nothing behind."""

import os
import pathlib
import re
import signal
import subprocess
import urllib.request

import pytest

import harness
from harness import time_limit

pytestmark = pytest.mark.ours


def processes_with(word):
    """Processes whose command line or working directory contains word. (A node's title hides its arguments.)"""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            line = (process / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
            folder = os.readlink(process / "cwd")
        except OSError:
            continue  # it has ended
        if word in line or word in folder:
            found.append(f"{line} in {folder}")
    return found


@pytest.fixture
def demo(tmp_path):
    """Starts the demo at a terminal of its own, and expects that nothing of it stays."""
    terminal, stdin = os.openpty()
    environment = dict(os.environ, HOLDFAST_BIN=str(harness.BIN), TMPDIR=str(tmp_path))
    process = subprocess.Popen([harness.ROOT / "deploy/demo"], stdin=stdin, stdout=subprocess.PIPE, text=True, env=environment)
    yield process
    process.send_signal(signal.SIGINT)
    assert process.wait(30 * harness.SLOW) == 0
    os.close(terminal)
    os.close(stdin)
    assert list(tmp_path.iterdir()) == [] and processes_with(str(tmp_path)) == []


def test_says_what_a_failover_costs(demo):
    text = ""
    while "is back" not in text:
        line = demo.stdout.readline()
        assert line, text
        text += line
    ours, theirs = map(float, re.search(r"writes unavailable for +([\d.]+) s +([\d.]+) s", text).groups())
    assert ours > 0 and theirs > 0, text
    # The wait of 1 s counts from the sentinels' last reply, which may be a ping or two before the death.
    time_limit(0.8 <= ours < theirs, text)
    assert re.search(r"errors seen by clients +0 +[1-9]\d*\n", text), text
    assert re.search(r"writes applied twice +0 +\d+\n", text), text
    assert re.search(r"writes lost +0 of \d{3,} ", text), text
    assert re.search(r"old primary is back: .* the same \d+ keys", text), text
    with urllib.request.urlopen(re.search(r"http://\S+", text)[0], timeout=5) as answer:
        assert answer.status == 200


def test_may_be_interrupted_while_it_starts(demo, tmp_path):
    harness.poll(lambda: list(tmp_path.glob("*/holdfast/node1/log")), 30, "the first process starts")
