"""The page for those who run a cluster, as typed; and a node with data that becomes one."""

import contextlib
import subprocess

import pytest

from cluster import Cluster, node_lines
from guides import blocks
from harness import BIN, HOLDFAST, SLOW, free_port, redis_cli
from hosts import Namespace, available

pytestmark = pytest.mark.ours


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_the_first_cluster(tmp_path):
    typed = "".join(block.text for block in blocks("docs/operating/cluster.md"))
    leave = "for port in 700{0..5}; do redis-cli -p $port shutdown nosave; done"
    with contextlib.closing(Namespace()) as network, network:
        done = subprocess.run(
            ["timeout", str(60 * SLOW), "bash", "-e", "-c", f"trap '{leave}' EXIT\n{typed}"], capture_output=True, text=True, check=False,
            env={"PATH": f"{BIN}:/usr/bin:/bin", "TMPDIR": str(tmp_path)},
        )
    assert done.returncode == 0 and "[OK] All 16384 slots covered" in done.stdout.splitlines()[-1], done.stdout + done.stderr


def test_one_node_becomes_a_cluster(space):
    alone = space.node("alone", "save 3600 1\n")
    alone.cli("EVAL", "for i = 1, 500 do redis.call('SET', 'k' .. i, i) end", "0")
    alone.cli("SAVE")
    alone.stop()
    cluster = Cluster(space, (), "save 3600 1\n")
    first = space.node("alone", f"{cluster.conf}cluster-port {free_port()}\n", port=alone.port)
    first.kind, first.bus = HOLDFAST, None
    cluster.nodes.append(first)
    ranges = [field.split("-") for field in node_lines(first).popitem()[1][7:]]
    taken = {slot for ends in ranges for slot in range(int(ends[0]), int(ends[-1]) + 1)}
    free = [slot for slot in range(16384) if slot not in taken]
    first.cli("CLUSTER", "ADDSLOTS", *free[100:])  # leaves less for redis-cli, which gives them one by one
    redis_cli(first.port, "--cluster", "fix", f"127.0.0.1:{first.port}", stdin="yes\n", seconds=60)
    cluster.wait_ok()
    assert first.cli("DBSIZE").strip() == "500"
