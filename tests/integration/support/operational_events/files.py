"""Files are lost, damaged and swapped, and disks fail."""

import os
import re
import subprocess

from deployments import STANDALONE
from harness import SLOW, poll

from .registry import (accept_loss_if_needed, any_node, cache, classic, cluster, event, from_faults, group, linger, not_strict, persistent,
                       replace_in_cluster, shuffled, start_in_any_order, take_down, with_aof)

from_faults(["slow_syncs_at_the_primary"], with_aof)
from_faults(["full_disk_at_the_primary"], with_aof, refusals=["MISCONF"])
from_faults(["slow_syncs_at_a_replica", "full_disk_at_a_replica"], with_aof, harmless=True)


@event()
def lose_a_directory(deployment, ledger, rng):
    """A container returns without its volume. Its config file may have been on the volume too."""
    node = any_node(deployment, rng)
    ledger.at_risk()
    take_down(node, rng)
    if deployment.cluster or deployment.setup.joined:
        ledger.safe_again()  # Only a classic group lets the empty node accept writes.
    node.remove("*")
    if rng.random() < 0.5 and node is deployment.nodes[0]:
        node.regenerate()
    linger(rng)
    node.start()
    replace_in_cluster(deployment, node)


@event()
def lose_the_directories_of_a_majority(deployment, ledger, rng):
    """One replica still has the data."""
    primary, (other, survivor) = deployment.wait_primary(), shuffled(rng, deployment.replicas())
    ledger.at_risk(even_if_strict=True)
    for node in (primary, other):
        node.kill()
        node.remove("*")
    linger(rng)
    start_in_any_order(rng, [primary, other])
    accept_loss_if_needed(deployment, ledger, survivor)
    replace_in_cluster(deployment, primary, other)


@event(persistent)
def lose_the_data_files(deployment, ledger, rng):
    """The node crashes, and its other files remain."""
    node = any_node(deployment, rng)
    ledger.at_risk()
    node.kill()
    node.remove("dump.rdb", "appendonlydir")
    linger(rng)
    node.start()


@event(persistent)
def lose_the_state_file(deployment, ledger, rng):
    """A data file without a state file may count as a restore, so the node saves first."""
    node = any_node(deployment, rng)
    ledger.at_risk()
    node.insist("SAVE")
    take_down(node, rng)
    node.remove("*.state", "*.record", "*.copy")
    linger(rng)
    node.start()


@event(cluster)
def lose_nodes_conf(deployment, ledger, rng):
    node = any_node(deployment, rng)
    ledger.at_risk()
    take_down(node, rng)
    node.remove("nodes.conf")
    node.start("--cluster-require-full-coverage", "no")
    replace_in_cluster(deployment, node)


def last_aof(node):
    return max(node.data.glob("appendonlydir/*.incr.aof"), key=lambda path: int(path.name.split(".")[2]))


def wait_for_synced_offset(node):
    """Waits until a voter's state file vouches for more than half of its last AOF file.

    An AOF that loses only the writes after that offset cannot be told from an intact one."""

    def position():
        return last_aof(node).stat().st_size, int(node.info()["master_repl_offset"])

    positions = [position()]

    def vouches():
        synced = re.search(r"^strict: synced (\d+)", (node.data / "node-6379.state").read_text(), re.M)
        positions.append(position())
        return synced and any(offset < int(synced[1]) and size > 0.6 * positions[-1][0] for size, offset in positions)

    poll(vouches, 60, f"{node} saves how far its AOF is synced", 0.1)


@event(with_aof)
def truncate_or_repair_an_aof(deployment, ledger, rng):
    """After a crash of one node, or in strict mode with `appendfsync always` of all, an AOF is missing half of its writes."""
    node = any_node(deployment, rng)
    nodes = deployment.nodes if deployment.strict and deployment.synced and rng.random() < 0.5 else [node]
    ledger.at_risk()
    if len(nodes) > 1:
        wait_for_synced_offset(node)
    for one in nodes:
        one.kill()
    last = last_aof(node)
    directory = last.parent
    content = last.read_bytes()
    middle = content.find(b"\r\n*", len(content) // 2) + 2
    node.remove("appendonlydir/*.journal")
    if middle > 1 and rng.random() < 0.5:
        node.note("AOF damaged and repaired")
        last.write_bytes(content[:middle] + b"?" + content[middle + 1:])
        subprocess.run([node.programs / "holdfast-node", "--check-aof", "--fix", "--yes", directory / "appendonly.aof.manifest"],
                       capture_output=True, timeout=60 * SLOW, check=True)
    else:
        node.note("AOF truncated")
        os.truncate(last, len(content) // 2)
    for one in sorted(nodes, key=lambda one: one is not node):
        one.start()
        linger(rng)


@event(persistent, classic, planned=True)
def restore_by_replacing_files(deployment, ledger, rng):
    """As with Redis: stop the nodes in any order, put the backup into the primary's directory, and start the primary first."""
    backup = ledger.backup()
    ledger.settle()
    primaries = deployment.primaries()
    sentinels = rng.choice([[], deployment.sentinels])
    everywhere = rng.random() < 0.3
    for member in sentinels + shuffled(rng, deployment.nodes):
        member.stop()
    for shard, primary, file in zip(deployment.shards, primaries, backup.files):
        for node in shard if everywhere else [primary]:
            node.plant(file)
    ledger.becomes(backup.dataset)
    for member in primaries + shuffled(rng, [node for node in deployment.nodes if node not in primaries]) + sentinels:
        member.start()


@event(persistent)
def plant_an_old_backup_after_a_failover(deployment, ledger, rng):
    """An init container fetches last night's backup for a primary that crashed and was replaced."""
    backup = ledger.backup()
    primary = deployment.wait_primary()
    ledger.at_risk()
    primary.kill()
    deployment.wait_successor(primary)
    ledger.wait_served(every=False)
    primary.plant(backup.files[0])
    primary.start()


@event(persistent, planned=True)
def plant_a_backup_at_a_replica(deployment, ledger, rng):
    """The backup is an old one of this deployment, or comes from another server."""
    file = ledger.backup().files[0]
    if rng.random() < 0.5:
        with deployment.guest("node", "other", STANDALONE) as other:
            other.start()
            other.insist("RPUSH", f"list:{deployment.tags[0]}foreign", "foreign")
            other.insist("SAVE")
            file = (other.data / "dump.rdb").read_bytes()
    replica = rng.choice(deployment.replicas())
    take_down(replica, rng)
    replica.plant(file)
    replica.start()


@event(group, with_aof)
def kill_the_primary_while_a_replica_has_a_full_disk(deployment, ledger, rng):
    primary, replica = deployment.wait_primary(), rng.choice(deployment.replicas())
    ledger.may_refuse("MISCONF")  # That replica takes over for a moment if it alone has the last write.
    replica.disk(rng.choice(["write ENOSPC *", "open,write,rename,unlink,truncate EROFS *"]))
    linger(rng)
    ledger.at_risk(lagging=[replica])
    primary.kill()
    deployment.wait_successor(primary)
    replica.disk()
    primary.start()


@event(cache, group, not_strict)
def lose_a_cache_before_its_replicas_have_synced(deployment, ledger, rng):
    """A cache must serve again without an operator, even if no replica has any data."""
    primary, replicas = deployment.wait_primary(), deployment.replicas()
    primary.insist("CONFIG", "SET", "repl-diskless-sync-delay", 60)
    ledger.may_become({})
    for replica in replicas:
        replica.kill()
        replica.start()
    linger(rng)
    primary.kill()
    deployment.wait_successor(primary)
    primary.start("--repl-diskless-sync-delay", 0)
