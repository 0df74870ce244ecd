"""An archiver as a real process, and the verbs of `holdfast backup` on its archive.

    archiver = Archiver(space, nodes=[node]).start()  # or sentinels=..., group=...; s3=S3Server(space) for a bucket
    second = archiver.settle(node)
    assert archiver.restored_digest(second) == digest_of(node)
"""

import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Iterable, Iterator

import pytest

import hosts
from harness import BIN, Failure, Process, Server, Workspace, free_port, patience, poll
from s3_server import ENVIRONMENT, S3Server, rclone_program
from settling import Member, fields

# A source needs these lines for digest_of(), and for full syncs that start immediately.
SOURCE = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
DIGEST_COMMANDS = [("DEBUG", "DIGEST"), ("FUNCTION", "LIST", "WITHCODE")]
# The commands under which the archiver and `holdfast backup` can run. In a container, each of them is PID 1.
PARENTS = {"host": [], "container": ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"],
           "ignoring": ["env", "--ignore-signal=CHLD", "--block-signal=CHLD"]}
_numbers = itertools.count(1)


def next_second() -> int:
    """Waits until the next second has begun, and returns it."""
    second = int(time.time()) + 1
    while (left := second - time.time()) > 0:
        time.sleep(left)
    return second


def digest_from(data: str, libraries: list) -> str:
    """Combines the replies to DIGEST_COMMANDS, because DEBUG DIGEST ignores functions."""
    code = sorted(fields(library)["library_code"] for library in libraries)
    return f"{data}+{hashlib.sha256(repr(code).encode()).hexdigest()[:8]}"


def digest_of(node: Member) -> str:
    return digest_from(*node.pipeline(DIGEST_COMMANDS))


def _children_of(pid: int) -> list[int]:
    return [int(child) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]


class _ArchiverProcess(Process):
    """unshare passes on no signals, so they go to its child."""

    def _own_pid(self) -> int:
        return next(iter(_children_of(self.pid)), self.pid) if self.argv[0] == "unshare" else self.pid

    def children(self) -> list[int]:
        return _children_of(self._own_pid())

    def signal(self, number: int) -> None:
        self.expected_signals.add(int(number))
        if self.running():
            os.kill(self._own_pid(), number)


class Archiver:
    """Archives into the directory `archive`, into a bucket of `s3`, or to `location`. `conf` has further lines of its config file.

    `rclone` is one of s3_server.RCLONES. `host` is the network namespace in which the archiver runs, and `parent` one of PARENTS."""

    process: _ArchiverProcess

    def __init__(self, space: Workspace, nodes: Iterable[Member] = (), sentinels: Iterable[Member] = (), group: str = "mymaster",
                 conf: str = "", name: str = "archiver", location: str = "", s3: S3Server | None = None, rclone: str = "debian",
                 host: contextlib.AbstractContextManager = contextlib.nullcontext(), parent: str = "host") -> None:
        if parent == "container" and (reason := hosts.available()):
            pytest.skip(reason)
        self.space, self.name, self.host, self.parent = space, name, host, PARENTS[parent]
        self.directory, self.http_port = space.subfolder(name), free_port()
        self.spool, self.conf = self.directory / "spool", self.directory / f"{name}.conf"
        self.location = location or (f"store:backups/{name}-{next(_numbers)}" if s3 else str(space.subfolder("archive")))
        self.program, self.environment = str(BIN / "holdfast-node"), dict(ENVIRONMENT)
        lines = [f"archive-to {self.location}", f"archive-group {group}", f"dir {self.directory}",
                 f"http-port {self.http_port}", "http-bind 127.0.0.1"]
        for option, members in (("archive-node", nodes), ("archive-sentinel", sentinels)):
            lines += ["{} {} {}".format(option, *member.endpoints[0]) for member in members]
        if s3:
            lines.append(f"archive-rclone-config {s3.config}")
            self.environment["PATH"] = f"{rclone_program(rclone).parent}:{os.environ['PATH']}"
        self.conf.write_text("\n".join(lines) + "\n" + (space.certificates.conf() if space.certificates else "") + conf)

    def start(self, *options: object, wait: bool = True) -> "Archiver":
        """Starts the archiver, which continues from its spool. With `wait`, this returns once it receives the stream."""
        with self.host:
            self.process = _ArchiverProcess(self.name, [*self.parent, self.program, "--archive", self.conf, *options], self.directory,
                                            env=self.environment)
        self.space.processes.append(self.process)
        if wait:
            self.wait_following()
        return self

    def kill(self) -> None:
        self.process.kill()

    def stop(self) -> None:
        """Sends SIGTERM, on which the archiver closes its segment and uploads it."""
        status = self.process.stop()
        assert status == 0, f"{self.name} exited with {status}:\n{self.process.log()[-3000:]}"

    def check_config(self, *options: object) -> subprocess.CompletedProcess:
        return self._run([self.program, "--archive", self.conf, *options, "--check-config"])

    def metric(self, name: str) -> float:
        """Returns the value of holdfast_archive_<name>."""
        if not self.process.running():
            raise Failure(f"{self.name} has exited with {self.process.child.returncode}:\n{self.process.log()[-3000:]}")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with self.host, opener.open(f"http://127.0.0.1:{self.http_port}/metrics", timeout=patience(10)) as reply:
            found = re.search(rf"(?m)^holdfast_archive_{name}(?:{{.*}})? (\S+)$", reply.read().decode())
        if not found:
            raise ConnectionError(f"{self.name} has not published holdfast_archive_{name}")
        return float(found[1])

    def peak_memory(self) -> int:
        return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) << 10

    def wait_following(self) -> None:
        poll(lambda: self.metric("following"), 60, f"{self.name} follows a node", 0.05)

    def wait_archived(self, second: int, seconds: float = 60) -> None:
        """Waits until the store has this second. That takes up to 10 s after a write, and 5 minutes in an idle group."""
        poll(lambda: self.metric("newest_timestamp_seconds") >= second, seconds, f"{self.name} has stored the second {second}", 0.1)

    def finish(self, second: int) -> None:
        """Stops the archiver once the store has this second, which must have begun. It is much quicker than wait_archived()."""

        def stored() -> bool:
            if not self.process.running():
                self.start()
            self.wait_following()
            self.stop()
            return any(span["last"] >= second for span in self.listing()["spans"])

        poll(stored, 120, f"{self.name} has stored the second {second}", 0.1)

    def settle(self, node: Member, ahead: int = 0) -> int:
        """Stops the archiver once it has stored the node's data, and returns a second that has it. Its clock is `ahead` by so much."""

        def complete() -> int | None:
            self.finish(second := next_second() + ahead)
            return second if self.restored_digest(second) == digest_of(node) else None  # A write may have arrived late.

        return poll(complete, 120, "the archive has all writes")

    def backup(self, verb: str, *arguments: object, check: bool = True, stdin: str = "") -> subprocess.CompletedProcess:
        """Runs `holdfast backup` with the archiver's config file. The result's `stdout` has both output streams."""
        done = self._run([BIN / "holdfast", "backup", verb, "--config", self.conf, *arguments], stdin)
        assert not check or done.returncode == 0, f"holdfast backup {verb} {arguments} exited with {done.returncode}:\n{done.stdout}"
        return done

    def listing(self) -> dict:
        """The exit status is ignored, because an empty archive is not an error here."""
        text = self.backup("list", "--json", check=False).stdout
        assert text.startswith("{"), text
        return json.loads(text)

    def listed_seconds(self) -> list[int]:
        return sorted({second for span in self.listing()["spans"] for second in range(span["first"], span["last"] + 1)})

    def files(self) -> list[pathlib.Path]:
        """Returns the files of an archive that is a directory."""
        return sorted(path for path in pathlib.Path(self.location).rglob("*") if path.is_file())

    @contextlib.contextmanager
    def restored(self, *moment: object) -> Iterator[Server]:
        """Yields a temporary node with the data of a moment, which is a Unix time or the options of `restore`."""
        name = f"restored{next(_numbers)}"
        directory = self.space.subfolder(name)
        options = ("--at", f"@{moment[0]}", *moment[1:]) if isinstance(moment[0], int) else moment
        self.backup("restore", *options, "--output", directory / "dump.rdb", "--yes")
        node = self.space.node(name, SOURCE)
        yield node
        node.stop()
        assert not node.complaints(), node.complaints()
        self.space.processes.remove(node)
        shutil.rmtree(directory)

    def restored_digest(self, *moment: object) -> str:
        with self.restored(*moment) as node:
            return digest_of(node)

    def _run(self, argv: list, stdin: str = "") -> subprocess.CompletedProcess:
        with self.host:
            return subprocess.run([*self.parent, *map(str, argv)], input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  env=os.environ | self.environment, cwd=self.directory, timeout=patience(300), check=False)
