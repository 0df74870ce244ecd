"""Debian machines with systemd, on which tests type commands as an administrator does.

Each has what a folder has (/ unless HOLDFAST_DEBIAN names another), a loopback network of its own, keeps what it writes in
memory, and ends with this process. Needs root; `available()` says why there can be none.
"""

import os
import pathlib
import re
import subprocess

import hosts
from harness import ROOT, SLOW, sanitized


def available():
    """Nothing, or the reason why there can be no such machines."""
    cgroups = re.search(r"^\S+ (\S+) cgroup2 ", pathlib.Path("/proc/self/mounts").read_text(), re.M)
    if not cgroups or not os.access(cgroups[1], os.W_OK):
        return "no control groups to write to"
    return hosts.available() or (None if os.path.exists("/lib/systemd/systemd") else "no systemd is installed")


class Machine(hosts.Namespace):
    """`with` moves this thread into its network."""

    def __init__(self, name="debian"):
        self.name = name
        self._holder = subprocess.Popen(
            [ROOT / "tests/support/debian_machine", os.environ.get("HOLDFAST_DEBIAN", "/")], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE
        )

    def wait_up(self):
        line = self._holder.stdout.readline()
        assert line, f"{self.name} did not boot"
        self.pid = int(line)
        self._fd = os.open(f"/proc/{self.pid}/ns/net", os.O_RDONLY)
        self.root = pathlib.Path(f"/proc/{self.pid}/root")
        if sanitized():  # LeakSanitizer needs ptrace(2), which the services' sandbox forbids.
            self.run("systemctl set-environment ASAN_OPTIONS=detect_leaks=0")

    def run(self, commands, seconds=180, check=True):
        """What a root shell prints when somebody pastes these commands. A command that fails ends them."""
        done = subprocess.run(
            ["nsenter", "--all", "--target", str(self.pid), "env", "-i", "HOME=/root", "LC_ALL=C.UTF-8",
             "DEBIAN_FRONTEND=noninteractive", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
             "bash", "-e", "-c", f"cd; {commands}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=seconds * SLOW,
            check=False,
        )
        assert not check or done.returncode == 0, f"on {self.name}, exit {done.returncode}:\n{commands}\n{done.stdout}"
        return done.stdout
