"""The archiver beside single nodes: what it stores, and what kills and changes of its source do to that.

test_archive_events.py has the groups, test_archive_stores.py the failing stores, and test_archive_guide.py the manual's commands.
"""

import random
import shutil
import time

import pytest

import tiers
from archive import SOURCE, Archiver, digest_of, next_second
from archive_load import PREFIX, History, archived_state, write_every_kind
from certificates import Certificates
from harness import Server, Workspace, poll, sanitized
from sites import Sites

pytestmark = pytest.mark.ours


def details_of(node: Server) -> dict:
    """Returns what a digest leaves out: the times of expiry and the consumer groups."""
    found = {}
    for database in (0, 1, 15):
        for key in node.pipeline([("SELECT", database), ("KEYS", "*")])[1]:
            commands = [("SELECT", database), ("PEXPIRETIME", key)]
            if "stream" in key:
                commands.append(("XPENDING", key, "readers"))
            if "expiring-hash" in key:
                commands.append(("HPEXPIRETIME", key, "FIELDS", 5, *range(5)))
            found[database, key] = node.pipeline(commands)
    return found


@pytest.mark.quick
def test_every_kind_of_value_returns_from_the_base_and_from_the_stream(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    write_every_kind(node)
    archiver = Archiver(space, nodes=[node]).start()
    states = []
    for _ in range(2):
        states.append((*archived_state(archiver, node), details_of(node)))
        write_every_kind(node)
    for second, digest, details in states:
        target = space.node(f"target{second}", SOURCE)
        archiver.backup("restore", "--at", f"@{second}", "--into", f"127.0.0.1:{target.port}", "--yes")
        assert (digest_of(target), details_of(target)) == (digest, details)
    assert archiver.metric("full_syncs_total") == 1
    archiver.backup("verify")


@pytest.mark.long
def test_a_segment_is_stored_without_a_flush_or_a_signal(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    archiver = Archiver(space, nodes=[node]).start()
    with History(lambda: [node], flushes=False) as history:
        archiver.wait_archived(next_second() + 2)
    print(history.check(archiver, archiver.listed_seconds()[-3:]))


@pytest.mark.long
def test_a_huge_value_does_not_pass_through_the_archivers_memory(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    node.pipeline([("SET", "in the base", random.randbytes(120 << 20))])
    archiver = Archiver(space, nodes=[node]).start()
    states = [archived_state(archiver, node)]
    node.pipeline([("MULTI",), ("SET", "in the stream", random.randbytes(150 << 20)), ("INCR", "counter"), ("EXEC",)])
    states.append(archived_state(archiver, node))
    target = space.node("target", SOURCE)
    archiver.backup("restore", "--at", "latest", "--into", f"127.0.0.1:{target.port}", "--yes")
    assert [archiver.restored_digest(states[0][0]), digest_of(target)] == [digest for _, digest in states]
    assert sanitized() or archiver.peak_memory() < 64 << 20


def test_the_default_backlog_covers_a_restart_of_the_archiver(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    archiver = Archiver(space, nodes=[node]).start()
    archived_state(archiver, node)
    poll(lambda: "backup_archived_until_ms" in node.info("replication"), 30, "the archiver reports")
    archiver.kill()
    node.pipeline([("SET", "large", random.randbytes(10_000))] * 800)
    archiver.start()
    second, digest = archived_state(archiver, node)
    assert archiver.metric("full_syncs_total") == 0 and archiver.restored_digest(second) == digest
    memory = node.info("memory")
    assert memory["mem_replication_backlog"] == memory["mem_total_replication_buffers"] > 8_000_000
    archiver.stop()
    poll(lambda: node.info("replication")["connected_observers"] == 0, 30, "the archiver is gone")
    node.cli("REPLCONF", "BACKUP", "NONE")
    assert node.info("memory")["mem_replication_backlog"] < 2 << 20


@pytest.mark.parametrize("kills", [10, tiers.long(200)])
def test_kills_damage_nothing_and_wait_never_counts_the_archiver(space: Workspace, kills: int) -> None:
    node = space.node("node", SOURCE + "repl-backlog-size 64mb\n")
    archiver, rng = Archiver(space, nodes=[node]), random.Random(kills)

    def observers_after_wait() -> int:
        _, replicas, info = node.pipeline([("PUBLISH", "news", 1), ("WAIT", 1, 10), ("INFO", "replication")])
        assert replicas == 0 and "connected_slaves:0" in info, info
        return int("connected_observers:0" not in info)

    with History(lambda: [node]) as history:
        for kill in range(kills):
            archiver.start(wait=False)
            if kill % 10 == 0:  # WAIT outlasts the archiver's acknowledgement, which comes once a second.
                archiver.wait_following()
                assert node.pipeline([("PUBLISH", "news", 1), ("WAIT", 1, 1500)])[1] == 0 and observers_after_wait()
            end = time.monotonic() + rng.uniform(0, rng.choice([0.05, 0.3, 1.5]))
            while time.monotonic() < end:
                observers_after_wait()
            archiver.kill()
            if kill % 25 == 7:  # The next kills then hit a full sync.
                shutil.rmtree(archiver.spool, ignore_errors=True)
        archiver.start()
    archived_state(archiver, node)
    archiver.backup("verify")
    seconds = archiver.listed_seconds()
    print(history.check(archiver, rng.sample(seconds, min(len(seconds), 3 + kills // 4))), f"after {kills} kills and",
          node.info("stats")["sync_full"], "full syncs")
    assert node.info("stats")["sync_full"] < kills


@pytest.mark.long
def test_a_node_that_returns_empty_leaves_the_earlier_seconds_restorable(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    archiver = Archiver(space, nodes=[node]).start()
    write_every_kind(node)
    second, digest = archived_state(archiver, node)
    node.kill()
    node = space.node("node", port=node.port)
    assert archived_state(archiver, node)[1] != digest
    archiver.backup("restore", "--at", f"@{second}", "--into", f"127.0.0.1:{node.port}", "--yes")
    assert digest_of(node) == digest


@pytest.mark.long
def test_the_archiver_uses_tls_and_follows_a_change_of_the_password(space: Workspace) -> None:
    space.certificates = Certificates(space.folder)
    secret = space.folder / "password"
    secret.write_text("first\n")
    node = space.node("node", SOURCE + "requirepass first\n", password="first")
    archiver = Archiver(space, nodes=[node], conf=f"masterauth-file {secret}\n").start()
    write_every_kind(node)
    node.pipeline([("CONFIG", "SET", "requirepass", "second"), ("CLIENT", "KILL", "USER", "default")])
    node.password = "second"
    archiver.process.wait_log("nothing is being archived.*WRONGPASS", 60)
    assert not archiver.metric("following")
    write_every_kind(node)
    secret.write_text("second\n")
    archived_state(archiver, node)
    assert node.info("stats")["sync_full"] == 1


@pytest.mark.long
def test_a_site_is_archived_with_its_peers_writes_and_a_flush_is_undone_everywhere(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        archiver = Archiver(space, nodes=paris.nodes).start()
        with sites.load() as load:
            with sites.partition(paris):
                load.wait_writes()
            load.wait_writes()
        virginia("SET", f"{PREFIX}session", 1, "EX", 86_400)
        sites.wait_settled()
        second, digest = archived_state(archiver, paris.primary, flush=False)
        virginia("FLUSHALL")
        poll(lambda: paris("DBSIZE") == 0, 60, "the flush reaches the other site")
        archiver.backup("restore", "--at", f"@{second}", "--into", f"127.0.0.1:{paris.primary.port}", "--yes")
        sites.wait_settled()
        assert digest_of(virginia.primary) == digest
