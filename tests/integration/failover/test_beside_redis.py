"""The same scripts of ordinary operations run on Redis 7.0.15 and on Holdfast, and Holdfast must not end with worse data.

A script records which keys its operator expects to exist at the end, and which not. Holdfast may disappoint only those
expectations that Redis disappoints too. CI runs the scripts in SHORT and a share of the others, and the release gate runs all.
"""

import concurrent.futures
import contextlib
import shutil
import time

import pytest

import tiers
from deployments import PATIENT_MS, STANDALONE, Setup
from event_run import LOGS, save_logs
from fault_group import DOWN_AFTER_MS
from faults import PERIOD
from harness import BIN, REDIS, Workspace, poll
from hosts import available
from operational_events.registry import crash_after_missed_writes, replace_in_cluster

SCRIPTS = {}
SHORT = ["restore_with_the_primary_stopped_first-plain-rdb", "crash_after_a_flush_that_the_replicas_missed-plain-cache"]
DRAWN_IN_CI = 4

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]


class Operator:
    """Changes the data of a deployment, and remembers what it should contain."""

    def __init__(self, deployment):
        self.deployment = deployment
        self.expected = set()

    def write(self, name, lagging=()):
        for primary, tag in zip(self.deployment.primaries(), self.deployment.tags):
            for key in (f"{tag}{name}{i}" for i in range(10)):
                primary.insist("RPUSH", key, name)
                self.expected.add(key)
        self.deployment.wait_replicated(lagging)

    def delete(self, *command):
        """Deletes keys of the first shard with a DEL of one key, or with the given command."""
        keys = sorted(key for key in self.expected if self.deployment.tags[0] in key)
        self.deployment.wait_primary().insist(*command or ("DEL", keys[0]))
        self.expected -= set(keys if command else keys[:1])

    def back_up_and_make_a_mistake(self):
        """Returns an RDB file for each primary. From now on, the operator expects the data of that backup."""
        files = {}
        for primary in self.deployment.primaries():
            primary.insist("SAVE")
            files[primary] = (primary.data / "dump.rdb").read_bytes()
        expected = set(self.expected)
        self.delete("FLUSHALL")
        self.write("mistake")
        self.expected = expected
        return files

    def detect_failures(self):
        """Scripts begin with a long timeout, like Redis's default, so that both servers fail over at the same steps."""
        self.deployment.set_timeout(DOWN_AFTER_MS)


def script(*setups):
    def register(function):
        SCRIPTS.update({f"{function.__name__}-{setup}": (function, Setup.named(setup)) for setup in setups})
        return function

    return register


def stop(members):
    for member in members:
        member.stop()


def start(members):
    for member in members:
        member.start()


def restore(deployment, operator, take_down, everywhere=False):
    files = operator.back_up_and_make_a_mistake()
    replicas = [node for node in deployment.nodes if node not in files]
    take_down(list(files), replicas)
    for shard, (primary, file) in zip(deployment.shards, files.items()):
        for node in shard if everywhere else [primary]:
            node.plant(file)
    start([member for member in [*files, *replicas, *deployment.sentinels] if not member.running()])


@script("plain-rdb", "cluster-rdb")
def restore_with_the_replicas_stopped_first(deployment, operator):
    restore(deployment, operator, lambda primaries, replicas: stop(replicas + primaries))


@script("plain-rdb", "cluster-rdb")
def restore_with_the_primary_stopped_first(deployment, operator):
    restore(deployment, operator, lambda primaries, replicas: stop(primaries + replicas))


@script("plain-rdb", "cluster-rdb")
def restore_with_only_the_primary_stopped(deployment, operator):
    restore(deployment, operator, lambda primaries, replicas: stop(primaries))


@script("plain-rdb", "cluster-rdb")
def restore_into_every_directory(deployment, operator):
    restore(deployment, operator, lambda primaries, replicas: stop(primaries + replicas), everywhere=True)


@script("plain-rdb")
def restore_with_the_sentinels_stopped(deployment, operator):
    restore(deployment, operator, lambda primaries, replicas: stop(deployment.sentinels + primaries + replicas))


@script("plain-rdb", "cluster-rdb")
def restore_after_killing_the_nodes(deployment, operator):
    def kill(primaries, replicas):
        for node in primaries + replicas:
            node.insist("SAVE")
        for node in primaries + replicas:
            node.kill()

    restore(deployment, operator, kill)


@script("plain-rdb", "plain-aof", "plain-cache")
def restore_by_pointing_the_primary_at_another_server(deployment, operator):
    ((primary, file),) = operator.back_up_and_make_a_mistake().items()
    with deployment.guest("node", "backup", STANDALONE) as source:
        source.plant(file)
        source.start()
        primary.insist("REPLICAOF", source.address, 6379)
        poll(lambda: primary.follows(source), 60, "the primary has the backup")
        primary.insist("REPLICAOF", "NO", "ONE")


@script("plain-cache", "cluster-cache", "plain-rdb", "plain-aof")
def crash_and_restart_the_primary(deployment, operator):
    primary = deployment.wait_primary()
    primary.kill()
    primary.start()


def crash_with_stale_replicas(deployment, operator, *command):
    with crash_after_missed_writes(deployment):
        operator.delete(*command)


@script("plain-cache", "cluster-cache")
def crash_a_cache_after_a_deletion_that_its_replicas_missed(deployment, operator):
    crash_with_stale_replicas(deployment, operator)


@script("plain-cache", "cluster-cache", "plain-aof")
def crash_after_a_flush_that_the_replicas_missed(deployment, operator):
    crash_with_stale_replicas(deployment, operator, "FLUSHDB")


@script("plain-cache", "cluster-cache")
def empty_a_cache_by_restarting_all_nodes(deployment, operator):
    stop(deployment.nodes)
    operator.expected.clear()
    start(deployment.nodes)


@script("plain-cache", "plain-aof", "cluster-aof")
def lose_the_host_of_the_primary(deployment, operator):
    operator.detect_failures()
    primary = deployment.wait_primary()
    primary.kill()
    deployment.wait_successor(primary)
    operator.write("later", lagging=[primary])
    primary.remove("*")
    primary.start()
    replace_in_cluster(deployment, primary)


@script("plain-rdb", "plain-aof")
def regenerate_all_configs_after_a_failover(deployment, operator):
    deployment.fail_over(deployment.replicas()[0])
    deployment.wait_whole()
    operator.write("later")
    stop(deployment.members)
    for member in deployment.members:
        member.regenerate()
    start(deployment.members)


@script("plain-rdb", "cluster-rdb", "plain-aof", "cluster-aof")
def stop_and_start_everything(deployment, operator):
    stop(deployment.members)
    start(reversed(deployment.members))


@script("plain-aof", "plain-cache", "cluster-aof")
def scale_down_to_one_node_and_up_again(deployment, operator):
    primary, replicas = deployment.wait_primary(), deployment.replicas()
    stop(replicas)
    operator.delete()
    operator.write("alone", lagging=replicas)
    primary.kill()
    primary.start()
    operator.write("restarted", lagging=replicas)
    start(replicas)


@script("plain-aof", "cluster-aof")
def start_outdated_replicas_before_their_primary(deployment, operator):
    primary, replicas = deployment.wait_primary(), deployment.replicas()
    operator.detect_failures()
    stop(replicas)
    operator.write("alone", lagging=replicas)
    time.sleep(3 * PERIOD)
    primary.kill()
    start(replicas)
    time.sleep(5 * PERIOD)
    primary.start()


@script("plain-rdb", "plain-cache")
def promote_a_replica_by_hand(deployment, operator):
    """The sentinels are stopped meanwhile, and get configs that name the new primary."""
    old, (new, other) = deployment.wait_primary(), deployment.replicas()
    stop(deployment.sentinels)
    new.insist("REPLICAOF", "NO", "ONE")
    for node in (old, other):
        node.insist("REPLICAOF", new.address, 6379)
    operator.write("later")
    for sentinel in deployment.sentinels:
        sentinel.regenerate(deployment.sentinel_conf(new.address))
    start(deployment.sentinels)


@script("plain-rdb")
def clone_the_volume_of_the_primary_to_staging(deployment, operator):
    primary = deployment.wait_primary()
    primary.insist("SAVE")
    with deployment.guest("node", "staging", deployment.setup.conf) as clone:
        primary.process.pause()
        shutil.copytree(primary.data, clone.data, dirs_exist_ok=True)
        primary.process.resume()
        clone.start()
        with deployment.guest("sentinel", "staging", deployment.lone_sentinel_conf(clone.address)) as sentinel:
            sentinel.start()
            assert set(poll(clone.dataset, 60, "staging serves")) == operator.expected
            clone.insist("FLUSHALL")
            operator.write("later")
            time.sleep(5 * PERIOD)
            assert clone.dataset() == {}


def wrong_keys(name, programs):
    """Runs a script. Returns the keys that are missing although the operator expects them, or the other way round."""
    function, setup = SCRIPTS[name]
    with Workspace() as space, contextlib.ExitStack() as ends:
        deployment = setup.deploy(space, ends, programs)
        ends.callback(save_logs, deployment, f"{name}-{'redis' if programs == REDIS else 'holdfast'}")
        deployment.set_timeout(PATIENT_MS)
        operator = Operator(deployment)
        operator.write("first")
        function(deployment, operator)
        deployment.wait_whole(150)
        operator.write("last")
        return set(deployment.dataset()) ^ operator.expected


@pytest.mark.parametrize("name", tiers.cases(SCRIPTS, fast=SHORT, ci=tiers.draw(SCRIPTS.keys() - SHORT, DRAWN_IN_CI)))
def test_holdfast_ends_with_no_less_data_than_redis(name):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with_redis, with_holdfast = pool.map(lambda programs: wrong_keys(name, programs), (REDIS, BIN))
    print(f"{name}: {len(with_redis)} keys are wrong with Redis, and {len(with_holdfast)} with Holdfast")
    assert with_holdfast <= with_redis, f"the server logs are in {LOGS}"
