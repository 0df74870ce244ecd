"""Groups that are measured by tests with real processes: how each is run, and what its table means."""

import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import tempfile

import machine
from servers import BIN, Failure

# Tests assert durations on the real clock only with HOLDFAST_TIME_LIMITS, and would use the development build without HOLDFAST_BIN.
MEASURING = {"HOLDFAST_TIME_LIMITS": "1", "HOLDFAST_BIN": str(BIN)}
PYTEST = [sys.executable, "-m", "pytest", "-q", "-c", "tests/pytest.ini", "--rootdir", "tests"]


@dataclasses.dataclass(frozen=True)
class Group:
    test: str  # below tests/
    environment: dict[str, str]
    method: str
    columns: tuple[str, ...]


GROUPS = {
    "small-shapes": Group(
        "integration/node/test_small_shapes.py",
        {"HOLDFAST_SHAPE_SIZES": "1,3,10,30,100,250,500"},
        "Bytes of `used_memory` per key for Holdfast/Redis 8.8/Valkey 9.1, by the length of values or members and their number.",
        ("", "1", "3", "10", "30", "100", "250", "500"),
    ),
    "failover-timeouts": Group(
        "integration/failover/test_failover_time.py",
        {"HOLDFAST_FAILOVER_ROUNDS": "20", "HOLDFAST_FAILOVER_REDIS_ROUNDS": "3"},
        "The write outage when the primary dies, with three sentinels and two replicas. The fault is `kill -9` or SIGSTOP, and the number after "
        "it is `down-after-milliseconds`. Times are in milliseconds from the fault to the first accepted write, **minus that timeout**. They can be "
        "negative because the timeout starts at the last valid reply. The `fast` row uses `sentinel fast-down` and shows the total time.",
        ("fault", "", "median", "min", "max", "rounds"),
    ),
    "mass-failover": Group(
        "integration/failover/test_mass_failover.py",
        {"HOLDFAST_MASS_PRIMARIES": "20"},
        "The write outage in milliseconds when many primaries under the same three sentinels are killed at once, minus the "
        "`down-after-milliseconds` of 1000.",
        ("", "primaries", "median", "last"),
    ),
    "planned-failover": Group(
        "integration/failover/test_planned_failover.py",
        {"HOLDFAST_PLANNED_ROUNDS": "20"},
        "`SENTINEL FAILOVER` while 8 persistent connections send 2,000 writes per second: the write pause in milliseconds, and the number of "
        "acknowledged and lost writes. Each row names the sentinels and then the nodes. Redis nodes wait for a replica's acknowledgement, which "
        "comes once a second.",
        ("", "rounds", "median", "max", "acknowledged", "lost"),
    ),
    "mixed-quorum": Group(
        "interop/test_mixed_quorum.py",
        {"HOLDFAST_MIXED_FAILOVERS": "30"},
        "Groups that mix Holdfast and Redis, with three sentinels, three nodes and `down-after-milliseconds` 1500. Times are in milliseconds from "
        "`kill -9` until all sentinels and the new primary agree. Holdfast's sentinels are paused in some rounds so that Redis leads.",
        ("Holdfast sentinels", "failovers", "led by Holdfast", "ms, led by Holdfast", "ms, led by Redis"),
    ),
    "client-failover": Group(
        "interop/test_clients.py",
        {},
        "One failover for each client library, with `down-after-milliseconds` 1000. Times are in milliseconds from `kill -9`.",
        ("library", "first write at the new primary", "read back from a replica"),
    ),
    "cluster-failover": Group(
        "integration/cluster/test_cluster_failover_time.py",
        {"HOLDFAST_CLUSTER_ROUNDS": "10", "HOLDFAST_CLUSTER_REDIS_ROUNDS": "3"},
        "The write outage of one shard in a cluster of three, each with one replica. The number after the fault is `cluster-node-timeout`. Times "
        "are in milliseconds from `kill -9` to the first accepted write, **minus that timeout**. The `fast` row uses `cluster-fast-failover` and "
        "shows the total time.",
        ("fault", "", "median", "min", "max", "rounds"),
    ),
    "strict-failover": Group(
        "integration/failover/test_strict_cost.py::test_what_a_fault_costs",
        {"HOLDFAST_STRICT_ROUNDS": "8"},
        "The write pause in milliseconds, with three nodes, three sentinels and 2,000 writes per second. For `kill -9` and the network partition "
        "alike, the `down-after-milliseconds` of 1000 is subtracted. The partition isolates the primary with one sentinel and one of three "
        "clients, and the times are those of the other two clients.",
        ("fault", "", "rounds", "median", "max", "acknowledged writes", "lost"),
    ),
    "trunks": Group(
        "integration/proxy/test_trunk_cost.py::test_what_a_request_costs",
        {"HOLDFAST_PROXY_ROUNDS": "5"},
        "CPU time per request in µs, of the primary + the proxies, as medians. In parentheses are the primary's time and the sum, relative to the "
        "faster peer on direct connections. Each primary has two replicas and an AOF, and Holdfast's is in strict mode. It has one core, and all "
        "else shares the other with redis-benchmark. TLS is used between the proxy and the nodes, and among the nodes.",
        ("", "SET, 50 clients", "GET, 50 clients", "SET, 500 clients", "SET, pipeline 16", "SET, 1 client"),
    ),
    "trunk-latency": Group(
        "integration/proxy/test_trunk_cost.py",
        {"HOLDFAST_PROXY_ROUNDS": "5", "PYTEST_ADDOPTS": "-k latency"},
        "The p99 latency in µs of 2,000 small GETs per second from 50 clients of one proxy, as medians. "
        "Packets are lost in both directions between the proxy and the node.",
        ("", "p99"),
    ),
    "proxy-haproxy": Group(
        "integration/proxy/test_proxy_cost.py::test_what_a_request_costs",
        {"HOLDFAST_PROXY_ROUNDS": "5"},
        "CPU time per request in µs, through the proxy/through HAProxy in TCP mode, followed by the median ratio within a round. Values have 64 "
        "bytes, and the group is in plain mode with one replica. The proxy or HAProxy has one core, and the nodes share the other with the load "
        "generator. The goal for the proxy is a ratio of 1.1. For the nodes it is 1.05 for reads, 1.15 for writes and 1.5 for pipelined writes.",
        ("", "proxy", "primary", "replica", "1000 requests/s"),
    ),
    "proxy-clients": Group(
        "integration/proxy/test_proxy_cost.py::test_what_many_clients_cost",
        {"HOLDFAST_PROXY_ROUNDS": "5"},
        "Many clients of one proxy in front of three nodes in strict mode. Memory is the growth of the resident size, without the kernel's socket "
        "buffers. The time to resume runs from `kill -9` until the last client is served, so it includes the failover with `fast-down`. The goals "
        "are 4 KB and one second for 10,000 clients. There are fewer clients if the file limit does not allow two descriptors for each. "
        "All processes share two cores.",
        ("", "clients", "proxy", "HAProxy"),
    ),
    "hot-keys": Group(
        "integration/command/test_top.py::test_top_beside_redis_cli",
        {"HOLDFAST_TOP_KEYS": "1000000"},
        "The time to find one hot key, which a client reads about 5,000 times a second. The server's CPU time includes that load. `top` measures "
        "for one second, however many keys there are. `redis-cli --hotkeys` scans them all, and needs an LFU eviction policy.",
        ("", "keys", "seconds", "server CPU, s", "names the client"),
    ),
    "sentinel-scale": Group(
        "integration/failover/test_sentinel_scale.py",
        {"HOLDFAST_SCALE_PRIMARIES": "1000"},
        "One sentinel monitors 1,000 simulated primaries with 2,000 replicas. Then nine primaries die. The last two columns give the milliseconds "
        "until each event, minus `down-after-milliseconds`, as median (range).",
        ("", "down-after", "discovery, s", "discovery CPU, s", "idle CPU, %", "PING/s", "INFO/s", "PUBLISH/s", "+sdown", "+switch-master"),
    ),
}


def hold_to_time_limits() -> bool:
    """Runs the unit tests and the tests with real processes one at a time, with their time limits. Returns whether all passed."""
    commands = (
        ["ctest", "--test-dir", "build/release", "-L", "^unit$", "--output-on-failure"],
        [*PYTEST, "tests/integration", "tests/interop"],
    )
    environment = {**os.environ, **MEASURING, "CTEST_PARALLEL_LEVEL": "1"}
    statuses = [subprocess.run(command, cwd=machine.ROOT, env=environment, check=False).returncode for command in commands]
    return not any(statuses)


def measure(name: str) -> list[list[str | float]]:
    """Runs the group's test and returns its rows. Raises Failure if it fails, for then its figures mean nothing."""
    group = GROUPS[name]
    print(f"{name}: tests/{group.test}", flush=True)
    with tempfile.TemporaryDirectory(prefix="bench-") as folder:
        file = pathlib.Path(folder, "rows")
        file.touch()
        command = [*PYTEST, "-s", f"tests/{group.test}"]
        done = subprocess.run(
            command, cwd=machine.ROOT, env={**os.environ, **MEASURING, **group.environment, "HOLDFAST_BENCH_ROWS": str(file)}, check=False
        )  # fmt: skip
        rows = [json.loads(line) for line in file.read_text(encoding="utf-8").splitlines()]
    if done.returncode != 0 or not rows:
        raise Failure(f"tests/{group.test} ended with {done.returncode}, and {len(rows)} rows")
    return rows
