"""deploy/demo: shows what a failover costs and the address of the live page, and leaves nothing behind."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import urllib.request

import pytest

import harness
from harness import time_limit

sys.path.insert(0, str(harness.ROOT / "deploy/demo.d"))
from products import installed_peer  # noqa: E402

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


@pytest.mark.quick
def test_says_what_a_failover_costs(demo):
    text = ""
    while text.count("is back") < 2:
        line = demo.stdout.readline()
        assert line, text
        text += line
    settings, crash, silence = re.split(r"\nA crash:|\nA silent host:", text)
    for row in ("down-after-milliseconds +1000 +1000", "fast-down +yes +not available", "strict-mode +yes +not available"):
        assert re.search(row, settings), text
    # Only a silent host costs the wait of 1 s. It counts from the sentinels' last reply, which may be a ping or two before the fault.
    for result, least, most in ((crash, 0, 0.5), (silence, 0.8, 1.5)):
        ours, theirs = map(float, re.search(r"writes unavailable for +([\d.]+) s +([\d.]+) s", result).groups())
        assert ours > 0 and theirs > 0, text
        time_limit(least <= ours < min(most, theirs), text)
        assert re.search(r"errors seen by clients +0 +[1-9]\d*\n", result), text
        assert re.search(r"writes applied twice +0 +\d+\n", result), text
        assert re.search(r"writes lost +0 of \d{3,} ", result), text
        assert re.search(r"old primary is back: .* the same \d+ keys", result), text
    with urllib.request.urlopen(re.search(r"http://\S+", text)[0], timeout=5) as answer:
        assert answer.status == 200


@pytest.mark.quick
def test_two_sites_differ_in_a_partition_and_then_converge(tmp_path: pathlib.Path) -> None:
    environment = dict(os.environ, HOLDFAST_BIN=str(harness.BIN), TMPDIR=str(tmp_path))
    text = subprocess.check_output([harness.ROOT / "deploy/demo", "--sites", "--script"], env=environment, text=True, timeout=300)

    def rows(name: str) -> list[list[str]]:
        return [re.split(r"  +", cells) for cells in re.findall(rf"^ +{name}  +(.*)", text, re.M)]

    total = re.search(r"acknowledged (\d+) increments", text)[1]
    apart, healed = rows("visits")
    assert all(0 < int(count) < int(total) for count in apart) and healed == [total, total], text
    assert rows("cart") == [["book cheese", "book peanuts"], ["book cheese peanuts"] * 2], text
    assert rows("session") == [["(deleted)", "alice"], ["(deleted)"] * 2], text
    assert [len(set(digests)) for digests in rows("digest of all data")] == [2, 1], text
    assert rows("keys with metadata")[1] == ["0", "0"], text
    assert list(tmp_path.iterdir()) == [] and processes_with(str(tmp_path)) == []


def test_may_be_interrupted_while_it_starts(demo, tmp_path):
    harness.poll(lambda: list(tmp_path.glob("*/holdfast/node1/log")), 30, "the first process starts")


def test_the_clients_of_the_proxy_never_retry():
    """A server that disconnects after every write receives each write once, and the client counts each as an error."""
    keys = []

    def serve(listener):
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as connection:
                    while (request := connection.recv(4096)) and b"INCR" not in request:
                        connection.sendall(b"+OK\r\n" * request.count(b"*"))
                    keys.extend(re.findall(rb"writer:\d+", request))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=[listener], daemon=True).start()
        # The writer needs a process of its own, because the harness turns off redis-py's retries in this one.
        program = f"import writer; w = writer.PlainWriter('writer', {listener.getsockname()[1]}); input(); w.stop(); print(w.errors)"
        with subprocess.Popen([sys.executable, "-B", "-c", program], cwd=harness.ROOT / "deploy/demo.d", stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as writer:
            harness.poll(lambda: len(keys) >= 3, 30, "three writes arrive")
            errors, _ = writer.communicate(b"\n")
        listener.shutdown(socket.SHUT_RDWR)
    assert len(keys) == len(set(keys)) == int(errors)


def script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def test_compares_with_redis_or_else_valkey_but_never_with_itself(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert installed_peer() is None
    (tmp_path / "redis-server").symlink_to(harness.BIN / "holdfast-node")
    assert installed_peer() is None
    script(tmp_path / "valkey-server", "echo Server v=7.2.5")
    assert installed_peer().name == "Valkey"
    (tmp_path / "redis-server").unlink()
    script(tmp_path / "redis-server", "echo Redis server v=8.0.2")
    assert installed_peer().name == "Redis"


def test_the_build_shows_its_progress_and_fits_into_memory(tmp_path):
    """Builds a project of two empty targets, on a machine that claims to have far more cores than its memory can serve."""
    shutil.copytree(harness.ROOT / "deploy/demo.d", tmp_path / "deploy/demo.d")
    shutil.copy(harness.ROOT / "CMakePresets.json", tmp_path)
    (tmp_path / "CMakeLists.txt").write_text(
        "cmake_minimum_required(VERSION 4.4)\nproject(empty NONE)\n"
        "add_custom_target(holdfast-node true)\nadd_custom_target(holdfast-sentinel true)\n")
    script(tmp_path / "nproc", "echo 10000")
    command = [tmp_path / "deploy/demo.d/build", "dev", "holdfast-node", "holdfast-sentinel"]
    text = subprocess.check_output(command, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, text=True)
    gigabytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 30
    assert 1 <= int(re.search(r"parallel jobs: (\d+)", text)[1]) <= max(1, gigabytes // 2)
    assert "50%, 1 of 2" in text and "100%, 2 of 2" in text
