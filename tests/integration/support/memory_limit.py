"""Gives a process the cgroup files of a container with a memory limit. Nothing enforces that limit."""

import pathlib

from harness import Process, Workspace


def limited(space: Workspace, megabytes: int) -> list:
    """Sets the limit, in the files of cgroup v1 and v2. Returns a prefix that runs a command under it."""
    groups = space.subfolder("cgroup")
    (groups / "memory").mkdir(exist_ok=True)
    for name in ("memory.max", "memory/memory.limit_in_bytes"):
        (groups / "new").write_text(f"{megabytes << 20}\n")
        (groups / "new").replace(groups / name)
    return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"', groups]


def peak_resident(process: Process) -> int:
    """Returns the highest resident memory so far in bytes, without mapped files."""
    lines = pathlib.Path(f"/proc/{process.pid}/status").read_text().splitlines()
    kilobytes = {line.split(":")[0]: int(line.split()[1]) for line in lines if line.endswith("kB")}
    return (kilobytes["VmHWM"] - kilobytes["RssFile"]) << 10
