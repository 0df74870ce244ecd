"""Gives processes their own /etc/hosts, in a private mount namespace."""

import os
import subprocess

import pytest

NAMES = ["db1.test", "db2.test", "db3.test", "s1.test", "s2.test", "s3.test"]


class HostsFile:
    """A hosts file that only the processes started through it see."""

    def __init__(self, space):
        if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
            pytest.skip("this machine allows no mount namespaces")
        self.space = space
        self.path = space.folder / "hosts"
        self.set({name: "127.0.0.1" for name in NAMES})

    def set(self, addresses):
        lines = ["127.0.0.1 localhost", *(f"{address} {name}" for name, address in addresses.items())]
        self.path.write_text("\n".join(lines) + "\n")  # in place: it is mounted

    def program(self, role, kind):
        """An executable that is the binary of that role, with these hosts."""
        path = self.space.folder / f"{role}-{kind}-with-hosts"
        binary = self.space.binary(role, kind)
        path.write_text(f"#!/bin/sh\nexec unshare -m sh -c 'mount --bind {self.path} /etc/hosts && exec {binary} \"$@\"' sh \"$@\"\n")
        path.chmod(0o755)
        return str(path)
