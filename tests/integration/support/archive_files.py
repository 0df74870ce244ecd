"""Writes an archive that every later version must be able to restore: archive_files.py tests/integration/released/archives/NAME.tar.xz"""

import json
import pathlib
import sys
import tarfile

from archive import SOURCE, Archiver, digest_of, next_second
from harness import Server, Workspace, free_port, poll
from wrong_clock import WrongClock

YEAR_2100 = 4_102_444_800


def write_values(node: Server, name: str) -> None:
    node.pipeline([("SELECT", 3), ("RPUSH", "list", name), ("XADD", "stream", "*", "name", name), ("SELECT", 0),
                   ("SET", f"session:{name}", name, "EXAT", YEAR_2100), ("HSET", "hash", name, 1), ("SADD", "set", name),
                   ("ZADD", "ranks", len(name), name), ("JSON.SET", f"json:{name}", "$", '{"a":[1]}'), ("BF.ADD", "bloom", name),
                   ("FUNCTION", "LOAD", f"#!lua name={name}\nredis.register_function('{name}', function() return 1 end)")])


def record(space: Workspace) -> pathlib.Path:
    """The archive has a flush, a change of the replication ID, a gap and a second base."""
    node, clock = space.node("node", SOURCE), WrongClock(space)
    archiver = Archiver(space, nodes=[node], conf="archive-keep-days 0\n")
    archiver.environment |= clock.env
    digests = {}

    def step(name: str, ahead: int = 0) -> None:
        write_values(node, name)
        next_second()
        digests[f"--at=@{next_second() + ahead}"] = digest_of(node)

    write_values(node, "base")
    archiver.start()
    step("stream")
    digests["--before-flush"] = digest_of(node)
    node.cli("FLUSHALL")
    node.cli("REPLICAOF", "127.0.0.1", free_port())
    node.cli("REPLICAOF", "NO", "ONE")
    poll(lambda: archiver.process.log().count("Following") == 2, 60, "the archiver continues")
    step("promoted")
    archiver.stop()
    clock.set_ahead(86_400)
    archiver.start()
    poll(lambda: "Fetched a new base" in archiver.process.log(), 60, "the daily base")
    step("later", 86_400)
    archiver.stop()
    location = pathlib.Path(archiver.location)
    (location / "digests.json").write_text(json.dumps(digests))
    return location


if __name__ == "__main__":
    with Workspace() as workspace, tarfile.open(sys.argv[1], "w:xz") as tar:
        tar.add(record(workspace), "archive")
