"""The benchmarks' harness runs from end to end with tiny sizes, and its page shows what was measured.

HOLDFAST_LONG adds the groups that take long even so."""

import json
import os
import re
import select
import socket
import subprocess

import pytest

import harness
from harness import BIN, ROOT

pytestmark = pytest.mark.ours
LONG = bool(os.environ.get("HOLDFAST_LONG"))
WITH_DEBIANS_REDIS = ("--redis=/usr/bin/redis-server", "--valkey=")


def run(folder, *arguments, status=0):
    done = subprocess.run(
        [ROOT / "tests/bench/run", "--smoke", "--no-build", f"--output={folder}", *arguments],
        capture_output=True, text=True, timeout=600 * harness.SLOW, check=False,
    )  # fmt: skip
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def values(group, metric):
    return {(sample["work"], sample["make"]): sample[metric] for sample in group["samples"] if metric in sample}


def written(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_compares_two_builds_and_writes_no_page(tmp_path):
    output = run(tmp_path, f"--against={BIN / 'holdfast-node'}", "durability")
    assert re.search(r"^\| `appendfsync always` \| requests per second \| [\d.,]+ \| [\d.,]+ \| [\d.,]+ \(", output, re.M)
    assert [path.name for path in written(tmp_path)] == ["samples.json"]


def test_named_groups_print_their_tables_and_write_no_page(tmp_path):
    groups = ["threads", "load", "aof", *(["types", "tls", "caching", "memory-large", "stalls", "save", "sync"] if LONG else [])]
    output = run(tmp_path, *WITH_DEBIANS_REDIS, *groups)
    assert [path.name for path in written(tmp_path)] == ["samples.json"]
    results = json.loads((tmp_path / "samples.json").read_text())
    assert results.keys() == set(groups)
    for work in {sample["work"] for group in results.values() for sample in group["samples"]}:
        assert f"| {work} |" in output, "a table shows it"
    assert "of redis-server's time to load: " in output

    assert values(results["threads"], "per_second")["GET, `io-threads 2`", "holdfast"] > 0
    loaded = {(work.split()[0], make) for work, make in values(results["load"], "load_seconds")}
    assert loaded == {(kind, make) for kind in ("RDB", "AOF") for make in ("redis", "holdfast")}
    if LONG:
        ours = [work for work, make in values(results["stalls"], "max_ms") if make == "holdfast"]
        for kind in ("growth", "BGSAVE", "full sync", "BGREWRITEAOF", "eviction", "FLUSHALL", "defragmentation", "purge", "DEL", "SET"):
            assert any(work.startswith(kind) for work in ours), kind
        assert {make for (_, make), seconds in values(results["sync"], "sync_seconds").items() if seconds > 0} == {"redis", "holdfast"}


def test_the_command_that_ends_a_pipeline_is_no_request(space):
    node = space.node("node")
    command = [BIN / "bench_load", f"--port={node.port}", "--pipeline=32", "--requests=3200", "--last=WAIT 0 0", "SET key:{key} {value}"]
    assert json.loads(subprocess.run(command, capture_output=True, check=True).stdout)["requests"] == 3200
    assert node.info("commandstats")["cmdstat_wait"]["calls"] == 100


def train(port):
    return subprocess.run(
        [harness.ROOT / "deploy/package/train", harness.BIN], env=os.environ | {"HOLDFAST_TRAINING_PORT": str(port)},
        capture_output=True, text=True, timeout=300 * harness.SLOW, check=False,
    )  # fmt: skip


if LONG:

    def test_the_training_of_the_guided_build_meets_no_error():
        done = train(harness.free_port())
        assert done.returncode == 0, done.stdout + done.stderr


def test_the_training_sends_nothing_to_a_server_that_holds_its_port():
    with socket.create_server(("127.0.0.1", harness.free_port())) as other:
        done = train(other.getsockname()[1])
        assert done.returncode == 1 and "in use" in done.stderr, done.stderr
        assert not select.select([other], [], [], 0)[0], "nobody has connected"
