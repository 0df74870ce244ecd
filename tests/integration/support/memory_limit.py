"""Gives processes the memory limit of a container."""

import os
import pathlib
import re

from harness import Process, Workspace


def limited(space: Workspace, megabytes: int, soft: bool = False) -> list:
    """Sets a limit that nothing enforces, in imitated files of cgroup v1 and v2. Returns a prefix that runs a command under it."""
    groups = space.subfolder("cgroup")
    (groups / "memory").mkdir(exist_ok=True)
    for name in ("memory.high", "memory/memory.high") if soft else ("memory.max", "memory/memory.limit_in_bytes"):
        (groups / "new").write_text(f"{megabytes << 20}\n")
        (groups / "new").replace(groups / name)
    return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"', groups]


def _memory_status(process: Process) -> dict[str, int]:
    lines = pathlib.Path(f"/proc/{process.pid}/status").read_text().splitlines()
    return {line.split(":")[0]: int(line.split()[1]) << 10 for line in lines if line.endswith("kB")}


def resident(process: Process) -> int:
    """Returns the resident memory in bytes, without mapped files."""
    return _memory_status(process)["RssAnon"]


def peak_resident(process: Process) -> int:
    """Returns the highest resident memory so far in bytes, without mapped files."""
    status = _memory_status(process)
    return status["VmHWM"] - status["RssFile"]


def own_memory_group() -> pathlib.Path | None:
    """Returns this process's memory cgroup, if it is of version 1 and this user can create groups in it."""
    found = re.search(r"^\d+:memory:(.*)$", pathlib.Path("/proc/self/cgroup").read_text(), re.MULTILINE)
    group = found and pathlib.Path("/sys/fs/cgroup/memory" + found[1])
    return group if group and os.access(group, os.W_OK) else None


class Containers:
    """Runs each command that has `prefix` in a new cgroup below own_memory_group(), so the kernel kills it at the limit.

    Without such a group, the limit is only reported to the command, as with limited().
    """

    ENTER = ('group=$0/$$ && mkdir "$group" && echo "$1" >"$group/memory.limit_in_bytes" && echo 0 >"$group/memory.swappiness" && '
             'echo $$ >"$group/cgroup.procs" && shift && exec "$@"')

    def __init__(self, space: Workspace, megabytes: int) -> None:
        own = own_memory_group()
        self.space, self.parent = space, own and own / space.folder.name
        if self.parent:
            self.parent.mkdir()
        self.prefix = ["sh", "-c", self.ENTER, self.parent, megabytes << 20] if self.parent else limited(space, megabytes)

    def _groups(self) -> dict[Process, pathlib.Path]:
        groups = {process: self.parent / str(process.pid) for process in self.space.processes if self.parent}
        return {process: group for process, group in groups.items() if group.exists()}

    def resize(self, megabytes: int) -> None:
        """Changes the limit of the running commands."""
        if not self.parent:
            limited(self.space, megabytes)
        for group in self._groups().values():
            (group / "memory.limit_in_bytes").write_text(str(megabytes << 20))

    def close(self) -> None:
        """Ends the commands and removes their groups. Fails if the kernel has killed any of them."""
        killed = []
        for process, group in self._groups().items():
            if "oom_kill 0" not in (group / "memory.oom_control").read_text():
                killed.append(process.name)
            process.kill()
            group.rmdir()
        if self.parent:
            self.parent.rmdir()
        assert not killed, f"the kernel has killed {killed} at the memory limit"
