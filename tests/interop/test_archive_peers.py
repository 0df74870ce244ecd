"""Redis, Valkey and the previous release as the sources of an archive, and as the targets of a restore."""

import shutil

import pytest

import tiers
from archive import SOURCE, Archiver, digest_of
from archive_load import NOT_IN_REDIS_7, archived_state, write_every_kind
from harness import REDIS, Group, Server, Workspace, poll
from newer_servers import newer_server
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours
OTHERS = [REDIS, tiers.long("redis=8.8.0"), "valkey=9.1.0"]
PEERS = [*OTHERS, pytest.param("previous", marks=needs_previous)]


def kind_of(peer: str) -> str:
    return REDIS if peer == REDIS else str(PREVIOUS / "holdfast-node" if peer == "previous" else newer_server(peer))


def write(node: Server, peer: str) -> None:
    write_every_kind(node, without={REDIS: NOT_IN_REDIS_7, "previous": ()}.get(peer, {"json", "bloom"}))


def archived(space: Workspace, archiver: Archiver, peer: Server) -> tuple[int, str]:
    """Valkey's digest differs from Holdfast's, so Holdfast computes it from the peer's RDB file."""
    peer.pipeline([("SAVE",)])
    shutil.copy(peer.data / "dump.rdb", space.subfolder("reader"))
    reader = space.node("reader", SOURCE)
    digest = digest_of(reader)
    reader.stop()
    return archived_state(archiver, peer, digest=digest)


@pytest.mark.parametrize("peer", PEERS)
def test_a_peers_archive_restores_into_the_peer_and_into_holdfast(space: Workspace, peer: str) -> None:
    source = space.node("source", SOURCE, kind=kind_of(peer))
    write(source, peer)
    archiver = Archiver(space, nodes=[source]).start()
    write(source, peer)
    (second, digest), own_digest = archived(space, archiver, source), digest_of(source)
    source.pipeline([("FLUSHALL",), ("FUNCTION", "FLUSH")])
    for target, expected in ((source, own_digest), (space.node("holdfast", SOURCE), digest)):
        archiver.backup("restore", "--at", f"@{second}", "--into", f"127.0.0.1:{target.port}", "--yes")
        assert digest_of(target) == expected
    archiver.backup("restore", "--at", f"@{second}", "--output-aof", space.subfolder("loaded") / "appendonlydir", "--yes")
    assert digest_of(space.node("loaded", SOURCE + "appendonly yes\n", kind=kind_of(peer))) == own_digest


@pytest.mark.long
@pytest.mark.parametrize("peer", PEERS)
def test_a_peers_group_is_archived_from_a_replica_across_failovers(space: Workspace, peer: str) -> None:
    group = Group(space, node_kind=kind_of(peer), node_conf=SOURCE)
    archiver = Archiver(space, sentinels=group.sentinels, group=group.name).start()
    states = []
    for _ in range(3):
        write(group.primary, peer)
        states.append(archived(space, archiver, group.primary))
        # Such a primary would count the archiver for WAIT.
        assert group.primary.info("replication")["connected_slaves"] == 2
        poll(lambda: group.sentinels[0].pipeline([("SENTINEL", "FAILOVER", group.name)]), 60, "the failover begins", 0.2)
        group.primary = group.wait_new_primary(group.primary, 60)
        group.wait_settled(60)
    states.append(archived(space, archiver, group.primary))
    print(f"{peer}: {archiver.metric('full_syncs_total'):g} full syncs")
    assert [(second, archiver.restored_digest(second)) for second, _ in states] == states


@pytest.mark.parametrize("peer", OTHERS)
def test_a_peers_primary_neither_waits_for_the_archiver_nor_hands_over_to_it(space: Workspace, peer: str) -> None:
    primary = space.node("primary", SOURCE, kind=kind_of(peer))
    archiver = Archiver(space, nodes=[primary]).start()
    replica = space.node("replica", SOURCE + f"replicaof 127.0.0.1 {primary.port}\n", kind=kind_of(peer))
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 60, "the replica is in sync")
    poll(lambda: primary.pipeline([("INCR", "writes"), ("WAIT", 2, 2500)])[1] == 1, 60, "WAIT counts only the replica")
    assert archiver.metric("following") == 1
    primary.pipeline([("INCR", "writes"), ("FAILOVER",)])
    poll(lambda: replica.info("replication")["role"] == "master", 60, "the replica has taken over")
