"""The archiver with a real S3 server that stops, freezes, fills up and loses objects, through two builds of rclone.

The archiver runs both as an ordinary process and as PID 1 of a container.
"""

import itertools
import random
import re
import subprocess

import pytest

import tiers
from archive import SOURCE, Archiver, digest_of, next_second
from archive_load import archived_state, close_segment, write_every_kind
from harness import Server, Workspace, poll
from s3_server import RCLONES, S3Server, rclone_program

pytestmark = [pytest.mark.ours, pytest.mark.ci]
DENIED = "Forbidden|SignatureDoesNotMatch"  # The reply to a HEAD request has no body with the exact cause.
BOTH_PARENTS = pytest.mark.parametrize("parent", ["host", "container"])


@pytest.fixture
def node(space: Workspace) -> Server:
    server = space.node("node", SOURCE)
    write_every_kind(server)
    return server


@pytest.fixture
def s3(space: Workspace) -> S3Server:
    return S3Server(space)


def write_during_outage(archiver: Archiver, node: Server) -> tuple[int, str]:
    """Returns a second that only the spool has, and its digest."""
    write_every_kind(node)
    stored, spooled = archiver.metric("newest_timestamp_seconds"), set(archiver.spool.rglob("*"))
    close_segment(node)
    poll(lambda: set(archiver.spool.rglob("*")) - spooled and archiver.metric("spool_bytes"), 60, "the spool has a new segment")
    second = next_second()
    close_segment(node)
    assert stored < second
    return second, digest_of(node)


def assert_caught_up(archiver: Archiver, node: Server, states: list[tuple[int, str]]) -> None:
    write_every_kind(node)
    archived_state(archiver, node)
    assert [(second, archiver.restored_digest(second)) for second, _ in states] == states
    assert node.info("stats")["sync_full"] == 1
    archiver.backup("verify")


@BOTH_PARENTS
@pytest.mark.parametrize("rclone", tiers.cases(RCLONES, ci=["debian"]))
def test_wrong_credentials_are_explained_and_lose_nothing(space: Workspace, node: Server, s3: S3Server, rclone: str, parent: str) -> None:
    archiver = Archiver(space, nodes=[node], s3=s3, rclone=rclone, parent=parent)
    s3.config.write_text(s3.config_text(secret="wrong"))
    for refused in (archiver.check_config(), archiver.backup("list", check=False)):
        assert refused.returncode != 0 and re.search(DENIED, refused.stdout), refused.stdout
    archiver.start()
    poll(lambda: archiver.metric("upload_failures_total"), 60, "an upload fails")
    archiver.process.wait_log(DENIED)
    state = write_during_outage(archiver, node)
    assert archiver.metric("newest_timestamp_seconds") == 0
    s3.config.write_text(s3.config_text())
    assert archiver.check_config().returncode == 0
    assert_caught_up(archiver, node, [state])


@pytest.mark.long
@pytest.mark.parametrize("rclone", RCLONES)
@pytest.mark.parametrize("outage", ["stopped", "frozen", "full"])
@BOTH_PARENTS
def test_the_spool_bridges_an_outage_of_the_store(space: Workspace, node: Server, outage: str, rclone: str, parent: str) -> None:
    s3 = S3Server(space, volumes=2, volume_mb=1) if outage == "full" else S3Server(space)
    archiver = Archiver(space, nodes=[node], s3=s3, rclone=rclone, parent=parent).start()
    states = [archived_state(archiver, node)]
    if outage == "full":
        numbers = itertools.count()
        poll(lambda: not s3.accepts(f"store:backups/filler{next(numbers)}", random.randbytes(1 << 20)), 120, "the store is full")
    else:
        s3.process.stop() if outage == "stopped" else s3.process.pause()
    states.append(write_during_outage(archiver, node))
    # The archiver gives a frozen rclone two minutes.
    poll(lambda: archiver.metric("upload_failures_total"), 300, "an upload fails", 0.5)
    assert archiver.metric("following") and archiver.metric("newest_timestamp_seconds") < states[-1][0]
    if outage == "frozen":
        s3.process.resume()
    else:
        s3.process.stop()
        s3.start()
    assert_caught_up(archiver, node, states)


@pytest.mark.long
@BOTH_PARENTS
def test_at_the_spool_limit_the_archiver_disconnects_until_the_store_returns(space: Workspace, node: Server, s3: S3Server, parent: str) -> None:
    node.cli("CONFIG", "SET", "maxmemory", "128mb")  # This limits the backlog to 4 MB.
    archiver = Archiver(space, nodes=[node], s3=s3, conf="archive-spool-limit 4mb\n", parent=parent).start()
    before = archived_state(archiver, node)
    s3.process.stop()

    def disconnected() -> bool:
        node.pipeline([("SET", "large", random.randbytes(1 << 20))])
        close_segment(node)
        return not archiver.metric("following")

    poll(disconnected, 120, "the archiver disconnects", 0.5)
    poll(lambda: node.info("replication")["connected_observers"] == 0, 30, "the node keeps nothing for the archiver")
    for _ in range(20):  # These writes are beyond the node's backlog.
        disconnected()
    assert sum(path.stat().st_size for path in archiver.spool.rglob("*")) < 12 << 20
    s3.start()
    poll(lambda: archiver.metric("following"), 300, "the archiver follows again", 0.5)
    archived_state(archiver, node)
    assert archiver.restored_digest(before[0]) == before[1]
    archiver.backup("verify")


@pytest.mark.long
@pytest.mark.parametrize("rclone", RCLONES)
def test_damaged_objects_are_refused_before_the_target_is_touched(space: Workspace, node: Server, s3: S3Server, rclone: str) -> None:
    archiver = Archiver(space, nodes=[node], s3=s3, rclone=rclone).start()
    good = archived_state(archiver, node)
    early = s3.objects(archiver.location)
    for _ in range(2):
        write_every_kind(node)
        second, digest = archived_state(archiver, node)
    archiver.stop()
    base = next(path for path in early if path.endswith(".rdb"))
    segment = next(path for path in s3.objects(archiver.location) if path not in early)
    target = space.node("target", SOURCE)
    for path, damage in itertools.product((segment, base), ("truncated", "changed", "deleted")):
        remote = f"{archiver.location}/{path}"
        content = s3.rclone("cat", remote)
        middle = len(content) // 2
        if damage == "deleted":
            s3.rclone("deletefile", remote)
        else:
            assert s3.accepts(remote, content[:middle] + (bytes([content[middle] ^ 1]) + content[middle + 1:] if damage == "changed" else b""))
        refused = archiver.backup("restore", "--at", f"@{second}", "--into", f"127.0.0.1:{target.port}", "--yes", check=False)
        verified = archiver.backup("verify", check=False)
        print(f"{path} was {damage}:\n{refused.stdout}{verified.stdout}")
        assert (refused.returncode, verified.returncode, target.info("keyspace")) == (1, 1, {})
        if path == segment:
            assert " UTC" in refused.stdout and archiver.restored_digest(good[0]) == good[1]
        assert s3.accepts(remote, content)
    assert archiver.restored_digest(second) == digest


@pytest.mark.parametrize("parent", tiers.cases(["host", "container"], ci=["container"]))
def test_after_a_change_of_the_passphrase_the_archiver_fetches_another_base(space: Workspace, node: Server, parent: str) -> None:
    config, storage = space.subfolder("rclone") / "rclone.conf", space.subfolder("storage")

    def set_passphrase(passphrase: str) -> None:
        subprocess.run([rclone_program("debian"), "--config", config, "config", "create", "secret", "crypt", f"remote={storage}",
                        "filename_encryption=off", f"password={passphrase}", "--obscure"], check=True, capture_output=True)

    set_passphrase("first")
    archiver = Archiver(space, [node], location="secret:shop", conf=f"archive-rclone-config {config}\n", parent=parent).start()
    archived_state(archiver, node)
    archiver.stop()
    assert "Cannot read back" not in archiver.process.log()

    set_passphrase("second")
    archiver.start()

    def restores_again() -> bool:
        close_segment(node)
        return archiver.backup("restore", "--at", "latest", "--output", config.with_name("dump.rdb"), "--yes", check=False).returncode == 0

    poll(restores_again, 60, "the newest second can be restored", 0.5)
    assert "If the remote's passphrase has changed" in archiver.process.log()
    archived_state(archiver, node)
    assert not list(archiver.spool.glob("read-back/*"))
