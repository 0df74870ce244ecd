"""Disks that hang or become slow when a test says so, for real nodes (see tests/support/disk_shim).

    disks = SickDisks(space)  # before the nodes start
    group = Group(space, node_conf="appendonly yes\\nappendfsync always\\n")
    with disks:               # heals all disks at the end, so that the nodes can shut down
        disks.hang(group.primary)
"""

import pathlib
from collections.abc import Callable
from typing import Any

from harness import BIN, Server, Workspace, poll

CHANGES = "open,write,sync,syncdir,truncate,rename,unlink,mkdir"  # reads come from the page cache
SYNCS = "sync,syncdir"


class SickDisk:
    """The disk that holds one directory. Start its node with `env` added to the environment."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.rules_path = directory.with_name(directory.name + ".disk-rules")
        self.env = {
            "LD_PRELOAD": str(BIN / "libfaulty_disk.so"),
            "FAULTY_DISK_ROOT": str(directory.resolve()),
            "FAULTY_DISK_JOURNAL": "/dev/null",
            "FAULTY_DISK_RULES": str(self.rules_path),
        }
        self.heal()

    def hang(self, operations: str = CHANGES) -> None:
        self._set(f"{operations} hang *\n")

    def hang_aof(self) -> None:
        """Blocks only the AOF's fsyncs, which never run on the executor."""
        self._set("sync hang *.incr*\nsync hang *.journal\n")

    def slow(self, seconds: float, operations: str = SYNCS) -> None:
        self._set(f"{operations} delay * us={int(seconds * 1e6)}\n")

    def fill(self) -> None:
        self._set("write ENOSPC *\n")

    def heal(self) -> None:
        self._set("")

    def _set(self, rules: str) -> None:
        temporary = self.rules_path.with_suffix(".new")
        temporary.write_text(rules)
        temporary.replace(self.rules_path)


class SickDisks:
    """Gives a SickDisk to every node that the workspace starts from now on. A restart heals it."""

    def __init__(self, space: Workspace) -> None:
        self.disks: dict[pathlib.Path, SickDisk] = {}
        start = space.node

        def node(name: str, *arguments: Any, env: dict[str, str] | None = None, **options: Any) -> Server:
            directory = space.subfolder(name)
            self.disks[directory] = SickDisk(directory)
            return start(name, *arguments, env=self.disks[directory].env | (env or {}), **options)

        space.node = node

    def __enter__(self) -> "SickDisks":
        return self

    def __exit__(self, *_: object) -> None:
        for disk in self.disks.values():
            disk.heal()

    def hang(self, node: Server, operations: str = CHANGES) -> None:
        self.disks[node.folder].hang(operations)

    def hang_at(self, node: Server, write: Callable[[], object]) -> None:
        """Hangs the AOF for this write, and the rest of the disk once the node has noticed.

        With hang(), an unrelated log line or state change may block the executor first, so that the node is simply down."""
        self.disks[node.folder].hang_aof()
        before = node.info()["write_wait_disk_ms"]
        write()
        poll(lambda: node.info()["write_wait_disk_ms"] > before + 500, 40, f"{node.name} waits for its disk", 0.05)
        self.hang(node)

    def slow(self, node: Server, seconds: float, operations: str = SYNCS) -> None:
        self.disks[node.folder].slow(seconds, operations)

    def fill(self, node: Server) -> None:
        self.disks[node.folder].fill()

    def heal(self, node: Server) -> None:
        self.disks[node.folder].heal()
