"""Podman in namespaces of its own: it has no route to anywhere, and keeps its images and volumes in one directory.

The containers share one network, in which the test connects to them `with podman.network:`. Needs root.
"""

import contextlib
import os
import pathlib
import subprocess

from harness import patience
from hosts import Namespace

# Podman's locks and caches go to /run, /dev/shm and /var/lib. When the input ends, so does every process in the namespace.
HOST = """for path in /run /dev/shm /var/lib; do mount -t tmpfs tmpfs $path || exit; done
echo ready
cat"""
CONF = """[containers]
default_ulimits = []
cgroups = "no-conmon"
netns = "host"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
"""


class Podman:
    def __init__(self, folder):
        self._folder = folder
        self._cgroup = f"holdfast-podman-{os.getpid()}"  # relative, so it lies below the test's own, whose limits still hold

    def __enter__(self):
        (self._folder / "containers.conf").write_text(CONF)
        (self._folder / "registries.conf").write_text("unqualified-search-registries = []\n")
        with contextlib.ExitStack() as ends:
            ends.callback(self._remove_cgroups)
            self.network = Namespace()
            ends.callback(self.network.close)
            with self.network:
                self._host = subprocess.Popen(
                    ["unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", HOST],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            ends.callback(self._host.communicate)
            assert self._host.stdout.readline() == b"ready\n"
            self._first = pathlib.Path(f"/proc/{self._host.pid}/task/{self._host.pid}/children").read_text().strip()
            self._ends = ends.pop_all()
        return self

    def __exit__(self, *error):
        self._ends.close()

    def _remove_cgroups(self):
        for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
            for root in pathlib.Path("/sys/fs/cgroup").iterdir():
                for path, _, _ in os.walk(root / line.split(":", 2)[2].lstrip("/") / self._cgroup, topdown=False):
                    os.rmdir(path)

    def __call__(self, *arguments, seconds=120):
        """Runs podman, which must succeed. Returns its output."""
        environment = {"PATH": os.environ["PATH"], "HOME": self._folder, "TMPDIR": self._folder,
                       "CONTAINERS_CONF": self._folder / "containers.conf",
                       "CONTAINERS_REGISTRIES_CONF": self._folder / "registries.conf"}
        argv = ["nsenter", "--target", self._first, "--net", "--mount", "--uts", "--ipc", "--pid",
                "podman", "--root", self._folder / "storage", *arguments]
        done = subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=patience(seconds), check=False)
        assert done.returncode == 0, f"podman {arguments}:\n{done.stdout[-6000:]}{done.stderr[-6000:]}"
        return done.stdout.strip()

    def run(self, *arguments):
        return self("run", "--pull=never", "--cgroup-parent", self._cgroup, *arguments)
