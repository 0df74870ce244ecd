"""Groups that are measured by tests with real processes: how each is run, and what its section of the page says."""

import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import tempfile

import machine
from servers import Failure


@dataclasses.dataclass(frozen=True)
class Group:
    test: str  # below tests/
    environment: dict[str, str]
    method: str
    columns: tuple[str, ...]


GROUPS = {
    "failover": Group(
        "integration/test_failover_time.py",
        {"HOLDFAST_FAILOVER_ROUNDS": "20", "HOLDFAST_FAILOVER_REDIS_ROUNDS": "3"},
        "How long writers stand still when the primary dies. Three sentinels, two replicas; `kill -9` or SIGSTOP of the primary, with "
        "`down-after-milliseconds` behind the dash. Milliseconds from the fault to the first write accepted through discovery, less "
        "down-after. That counts from the last good reply, up to a ping period before the fault, so a figure may be below 0. `fast`: with "
        "`sentinel fast-down`, from the kill itself.",
        ("fault", "", "median", "least", "most", "rounds"),
    ),
    "mass-failover": Group(
        "integration/test_mass_failover.py",
        {"HOLDFAST_MASS_PRIMARIES": "20"},
        "The same for primaries that are killed at once, each with a replica, watched by the same three sentinels; down-after 1000.",
        ("", "primaries", "median", "last"),
    ),
    "planned-failover": Group(
        "integration/test_planned_failover.py",
        {"HOLDFAST_PLANNED_ROUNDS": "20"},
        "`SENTINEL FAILOVER` under 2,000 writes a second from 8 connections that stay open: how long writers stood still, in ms, and "
        "acknowledged writes that were missing afterwards. A redis-server waits for its replica's acknowledgement, which comes once a second.",
        ("", "rounds", "median", "most", "acknowledged", "lost"),
    ),
    "mixed-quorum": Group(
        "interop/test_mixed_quorum.py",
        {"HOLDFAST_MIXED_FAILOVERS": "30"},
        "Three sentinels and three data nodes of both makes; `kill -9` of the primary, down-after 1500. Milliseconds from the kill until all "
        "three sentinels agree, in the same epoch, and the new primary says so itself. Where ours are stopped, redis-sentinel leads.",
        ("of the sentinels ours", "failovers", "led by ours", "ms, led by ours", "ms, led by redis-sentinel"),
    ),
    "client-failover": Group(
        "interop/test_clients.py",
        {},
        "Client libraries in Sentinel mode, one failover each, `kill -9`, down-after 1000. Milliseconds from the kill.",
        ("library", "first write at the new primary", "read back from a replica"),
    ),
    "cluster-failover": Group(
        "integration/test_cluster_failover_time.py",
        {"HOLDFAST_CLUSTER_ROUNDS": "10", "HOLDFAST_CLUSTER_REDIS_ROUNDS": "3"},
        "How long the slots of a dead primary take no writes in a cluster of three shards with a replica each; `kill -9`, with "
        "`cluster-node-timeout` behind the dash. Milliseconds from the kill to the first accepted write, less that timeout. `fast`: with "
        "`cluster-fast-failover`, from the kill itself.",
        ("fault", "", "median", "least", "most", "rounds"),
    ),
    "strict": Group(
        "integration/test_strict_cost.py::test_what_a_write_costs",
        {"HOLDFAST_STRICT_ROUNDS": "3"},
        "SET of 64 bytes in [strict mode](operating/strict-mode.md), beside plain mode without and with `WAIT 1 0` behind each pipeline. "
        "The primary has core 0; its one replica shares core 1 with the load, three sentinels run where they may. Medians of three rounds. "
        "In a pipeline strict mode misses its goal of 0.9: each reply waits until the replica has executed the batch, on the core of the "
        "load, so the primary idles half of the time. Its CPU time also has the acknowledgements, and the keys that it notes as uncommitted.",
        ("", "", "primary's CPU, µs a SET", "thousand a second", "of plain mode's", "p50, µs", "p99, µs"),
    ),
    "strict-failover": Group(
        "integration/test_strict_cost.py::test_what_a_fault_costs",
        {"HOLDFAST_STRICT_ROUNDS": "8"},
        "Three nodes and three sentinels, down-after 1000, in strict mode and without. Milliseconds for which 8 writers of "
        "2,000 writes a second stood still; after `kill -9` and the cut less down-after. The cut leaves the primary "
        "with one sentinel and one of three clients; the times are those of the other two.",
        ("fault", "", "rounds", "median", "most", "answered writes", "lost"),
    ),
    "sentinel-scale": Group(
        "integration/test_sentinel_scale.py",
        {"HOLDFAST_SCALE_PRIMARIES": "1000"},
        "One sentinel watches 1,000 primaries with 2,000 replicas, light fake nodes. CPU is that of the sentinel: until it knows all groups, "
        "and over 30 s at rest. Then nine primaries die; from the death to the event, less down-after, ms: median (least to most).",
        ("", "down-after", "s until all are known", "CPU s for that", "CPU at rest, %", "PING a second", "INFO", "PUBLISH", "+sdown", "+switch-master"),
    ),
}


def measure(name: str) -> dict:
    """Runs the group's test; raises Failure if it fails, for then its figures mean nothing."""
    group = GROUPS[name]
    print(f"{name}: tests/{group.test}", flush=True)
    with tempfile.TemporaryDirectory(prefix="bench-") as folder:
        file = pathlib.Path(folder, "rows")
        file.touch()
        command = [sys.executable, "-m", "pytest", "-q", "-s", "-c", "tests/pytest.ini", "--rootdir", "tests", f"tests/{group.test}"]
        done = subprocess.run(
            command, cwd=machine.ROOT, env={**os.environ, **group.environment, "HOLDFAST_BENCH_ROWS": str(file)}, check=False
        )  # fmt: skip
        rows = [json.loads(line) for line in file.read_text(encoding="utf-8").splitlines()]
    if done.returncode != 0 or not rows:
        raise Failure(f"tests/{group.test} ended with {done.returncode}, and {len(rows)} rows")
    return {"commit": machine.commit(), "date": machine.today(), "machine": machine.describe(), "rows": rows}
