"""How long the slots of a dead primary take no writes in a cluster: ours, and redis-server beside it in the same run.

3 shards with a replica each; `kill -9` of a primary. The figure is from the kill to the first accepted write to its slots, less
cluster-node-timeout; with cluster-fast-failover from the kill itself. Normally one failover runs, which only has to work.
With HOLDFAST_TIME_LIMITS a few run and are compared with Redis's. HOLDFAST_CLUSTER_ROUNDS then sets their number, adds more cases
and applies the full goal: a median of at most 60 ms and a maximum of 200 ms.
"""

import os
import statistics
import time

import pytest

import harness
from bench_rows import record
from cluster import Cluster, info
from harness import HOLDFAST, REDIS, TIME_LIMITS, Workspace, time_limit

GOAL_MEDIAN_MS, GOAL_MAX_MS = 60, 200
ASKED_ROUNDS = int(os.environ.get("HOLDFAST_CLUSTER_ROUNDS", "0"))
REDIS_ROUNDS = int(os.environ.get("HOLDFAST_CLUSTER_REDIS_ROUNDS", "1"))
CASES = [("kill-1000", 1000, "")]
if ASKED_ROUNDS:
    CASES += [("kill-5000", 5000, ""), ("kill-5000-fast", 5000, "cluster-fast-failover yes\n")]


def first_write(node, key, seconds):
    """Asks the replica until it accepts a write: from then on clients that follow redirections get there too."""
    deadline = time.monotonic() + seconds
    with node.client() as client:
        while time.monotonic() < deadline:
            try:
                client.set(key, "written")
                return time.monotonic()
            except harness.redis.exceptions.RedisError:
                time.sleep(0.002)
    raise AssertionError("the replica has not taken over")


def one_round(kind, timeout_ms, conf):
    with Workspace(kind) as space:
        cluster = Cluster(space, (kind,) * 6, conf, timeout=timeout_ms).create()
        victim = cluster.primaries()[0]
        successor = cluster.replicas_of(victim)[0]
        with victim.client() as client:
            key = next(k for k in map(str, range(10_000)) if accepts(client, k))
            assert client.wait(1, 5000) == 1
        killed = time.monotonic()
        victim.kill()
        written = first_write(successor, key, 30 * harness.SLOW)
        assert info(successor)["role"] == "master"
        return (written - killed) * 1000 - (0 if "fast" in conf else timeout_ms)


def accepts(client, key):
    try:
        return client.set(key, "before the kill")
    except harness.redis.exceptions.RedisError:
        return False


@pytest.mark.parametrize("case", CASES, ids=lambda case: case[0])
def test_a_replica_takes_over(case, capsys):
    name, timeout_ms, conf = case
    rounds = {HOLDFAST: ASKED_ROUNDS or (3 if TIME_LIMITS else 1)}
    if TIME_LIMITS and not conf:
        rounds[REDIS] = REDIS_ROUNDS
    samples = {kind: [] for kind in rounds}
    for turn in range(max(rounds.values())):
        for kind, taken in samples.items():
            if turn < rounds[kind]:
                taken.append(one_round(kind, timeout_ms, conf))
    with capsys.disabled():
        print()
        for kind, taken in samples.items():
            print(f"{kind:9s} {name:15s} ms: median {statistics.median(taken):.0f}  all {' '.join(f'{x:.0f}' for x in taken)}")
            record(name, kind, *(round(f(taken)) for f in (statistics.median, min, max)), len(taken))
    ours = samples[HOLDFAST]
    if ASKED_ROUNDS:
        time_limit(max(ours) <= GOAL_MAX_MS and (conf or statistics.median(ours) <= GOAL_MEDIAN_MS))
    time_limit(statistics.median(ours) <= GOAL_MAX_MS)  # of a few rounds one may have met a busy machine
    if REDIS in samples:
        time_limit(statistics.median(ours) < statistics.median(samples[REDIS]))
