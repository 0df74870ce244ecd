"""An archive's files over time: daily bases, retention, lost files, and the files of each format version."""

import json
import os
import pathlib
import shutil
import tarfile

import pytest

import tiers
from archive import SOURCE, Archiver, digest_of, next_second
from harness import Workspace, poll
from released_files import HERE
from s3_server import S3Server, rclone_program
from wrong_clock import WrongClock

pytestmark = [pytest.mark.ours, pytest.mark.ci]
DAY = 86_400


@pytest.mark.parametrize("version", sorted(path.name for path in (HERE / "archives").iterdir()))
def test_archives_of_each_format_version_restore(space: Workspace, version: str) -> None:
    with tarfile.open(HERE / "archives" / version) as tar:
        tar.extractall(space.folder)
    reader = Archiver(space)
    digests = json.loads((pathlib.Path(reader.location) / "digests.json").read_text())
    assert len(digests) == 4
    # The archive has ended long ago, so the last flush needs a time.
    flush = f"--at=@{reader.listing()['flushes'][-1]['time']}"
    assert {moment: reader.restored_digest(moment, *[flush] * (moment == "--before-flush")) for moment in digests} == digests
    reader.backup("verify")


@pytest.mark.parametrize("store", tiers.cases(["directory", "bucket"], ci=["directory"]))
def test_retention_deletes_only_the_expired_files_of_its_own_group(space: Workspace, store: str) -> None:
    s3 = S3Server(space) if store == "bucket" else None
    namesake = Archiver(space, nodes=[space.node("namesake", SOURCE)], name="other", s3=s3).start()
    namesake.finish(next_second())
    (foreign,) = namesake.listing()["spans"]

    # A ping before a base would make the first seconds of that day need the base of the day before.
    node, clock = space.node("node", SOURCE + "repl-ping-replica-period 3000\nrepl-timeout 3600\n"), WrongClock(space)
    archiver = Archiver(space, nodes=[node], conf="archive-keep-days 2\n", location=namesake.location, s3=s3)
    archiver.environment |= clock.env
    days = []
    for day in (1, 3, 5, 6):
        ahead = day * DAY + len(days) * 600
        clock.set_ahead(ahead)
        bases = node.info("stats")["sync_full"]
        archiver.start()
        poll(lambda: archiver.process.log().count("Fetched a new base") == bases, 60, f"the base of day {day}")  # noqa: B023
        node.pipeline([("SET", "day", day)])
        days.append((archiver.settle(node, ahead), digest_of(node)))

    def is_expired() -> bool:
        return not {second for second, _ in days[:2]} & set(archiver.listed_seconds())

    archiver.start()
    poll(is_expired, 60, "the first two days have been deleted")
    assert [(second, archiver.restored_digest(second)) for second, _ in days[2:]] == days[2:]
    assert archiver.listing()["spans"][0] == foreign
    archiver.stop()
    archiver.backup("verify")


def test_the_archiver_replaces_a_base_that_the_store_has_lost(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    node.pipeline([("SET", "key", "value")])
    archiver = Archiver(space, nodes=[node]).start()
    archiver.stop()
    next(path for path in archiver.files() if path.suffix == ".rdb").unlink()
    archiver.start()
    poll(lambda: "Fetched a new base" in archiver.process.log(), 60, "a new base")
    assert archiver.restored_digest(archiver.settle(node)) == digest_of(node)


@pytest.mark.parametrize("parent", tiers.cases(["host", "container"], ci=["container"]))
def test_retention_makes_room_in_a_store_that_refuses_uploads(space: Workspace, parent: str) -> None:
    node, clock, programs = space.node("node", SOURCE), WrongClock(space), space.subfolder("programs")
    archiver = Archiver(space, nodes=[node], location=f":local:{space.subfolder('store')}", parent=parent)
    archiver.environment |= clock.env
    clock.set_ahead(-3 * DAY)
    archiver.start().finish(old := next_second() - 3 * DAY)
    clock.set_ahead(0)
    (archiver.spool / "recording").unlink()
    archiver.start().finish(new := next_second())

    (programs / "rclone").write_text(f'#!/bin/sh\ncase "$*" in *" copy "*) exit 1;; esac\nexec {rclone_program()} "$@"\n')
    (programs / "rclone").chmod(0o755)
    archiver.environment["PATH"] = f"{programs}:{os.environ['PATH']}"
    archiver.start()
    node.pipeline([("FLUSHALL",)])
    poll(lambda: archiver.metric("upload_failures_total"), 60, "an upload fails")
    archiver.kill()
    archiver.start("--archive-keep-days", 1)
    poll(lambda: old not in archiver.listed_seconds(), 60, "the old period has been deleted")
    assert archiver.metric("spool_bytes") > 0
    poll(lambda: archiver.metric("newest_timestamp_seconds") >= new, 60, "the metric has the store's newest second")
    archiver.kill()


def test_a_new_location_gets_a_base_although_files_were_waiting_for_the_old_one(space: Workspace) -> None:
    node = space.node("node", SOURCE)
    archiver = Archiver(space, nodes=[node])
    archiver.start().finish(next_second())
    shutil.rmtree(archiver.location)
    pathlib.Path(archiver.location).write_text("This is not a directory, so uploads fail.")
    archiver.start()
    node.pipeline([("FLUSHALL",), ("SET", "key", "value")])
    poll(lambda: archiver.metric("upload_failures_total"), 60, "an upload fails")
    archiver.kill()
    archiver.conf.write_text(archiver.conf.read_text() + f"archive-to {space.subfolder('moved')}\n")
    archiver.start()
    poll(lambda: "Fetched a new base" in archiver.process.log(), 60, "a new base")
    assert archiver.restored_digest(archiver.settle(node)) == digest_of(node)
