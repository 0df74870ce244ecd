"""The Debian packages, made by the commands of docs/operating/install.md, and machines to install them on."""

import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import uuid

import pytest

import machines
from guides import blocks
from harness import BIN, ROOT, Failure, poll

RUN = os.environ.get("PYTEST_XDIST_TESTRUNUID", str(uuid.uuid4()))
needs_release_build = pytest.mark.skipif(BIN.parent.name not in ("dev", "release", "guided"), reason="this build cannot be packaged")


def _block_with(text):
    return next(block.text for page in ("docs/operating/install.md", "docs/reference/packages.md") for block in blocks(page) if text in block.text)


MAKE = _block_with("--target deb").splitlines()


def make_packages():
    """The folder of holdfast_*.deb and holdfast-redis_*.deb, made once for all workers of a run; `old.deb` is the former as version
    0.1.0 was: its sample conf files in /etc/holdfast were dpkg's."""
    folder = BIN.parent / "packages"
    with open(BIN.parent / "packages.made_by", "a+") as made_by:
        fcntl.flock(made_by, fcntl.LOCK_EX)
        made_by.seek(0)
        if made_by.read() != RUN:
            # The guided build already has the packages that a release ships, and the gate may be compiling tests in its directory.
            if BIN.parent.name != "guided":
                _type("\n".join(MAKE) if BIN.parent.name == "release" else f"cmake --build {BIN.parent} --target deb")
            (package,) = folder.glob("holdfast_*.deb")
            _type(f"cd {folder} && rm -rf old && dpkg-deb -R {package} old")
            control = folder / "old/DEBIAN/control"
            control.write_text(re.sub("(?m)^Version: .*", "Version: 0.0.1", control.read_text()))
            _type(f"cd {folder}/old && mkdir -p etc/holdfast && cp usr/share/holdfast/*.conf etc/holdfast")
            with open(folder / "old/DEBIAN/conffiles", "a") as conffiles:
                for sample in (folder / "old/etc/holdfast").iterdir():
                    sample.write_text(sample.read_text() + "# That was the earlier sample.\n")
                    conffiles.write(f"/etc/holdfast/{sample.name}\n")
            _type(f"cd {folder} && dpkg-deb -Znone --root-owner-group -b old old.deb && rm -r old")
            made_by.truncate(0)
            made_by.write(RUN)
    return folder


def make_previous_package(programs: pathlib.Path, directory: pathlib.Path, commit: str) -> pathlib.Path:
    """Packs an earlier release's programs with its own units, maintainer scripts and samples, which come from Git."""
    _type(f"""
        cd {directory}
        git -C {ROOT} archive {commit} | tar -x
        cmake --preset release
        cd build/release
        install -D -t bin {programs}/holdfast-{{node,sentinel}}
        cpack -B packages""")
    (package,) = directory.glob("build/release/packages/holdfast_*.deb")
    return package


@contextlib.contextmanager
def machine_with_packages():
    """Boots a machine that has the packages in root's home directory. Skips the test if no machine can run here."""
    if obstacle := machines.available():
        pytest.skip(obstacle)
    packages = make_packages()
    with contextlib.closing(machines.Machine()) as machine:
        machine.wait_up()
        # A container image may configure dpkg never to ask about config files, which would hide such a question.
        machine.run("find /etc/dpkg/dpkg.cfg.d -type f -exec sed -i /force-conf/d {} +")
        for package in packages.glob("*.deb"):
            shutil.copy(package, machine.root / "root")
        yield machine


def start_group(machine):
    """Starts install.md's group on one host, and waits until it is complete. The primary has port 6379 and the replica 6380."""
    assert machine.run(_block_with("systemctl enable --now holdfast-node@6379\n")).endswith("PONG\n")
    machine.run(_block_with("26381.conf"))
    poll(lambda: machine.run("redis-cli -p 26381 sentinel ckquorum mymaster").startswith("OK 3 usable"), 60, "three sentinels", 0.2)
    poll(lambda: "state=online" in machine.run("redis-cli info replication"), 60, "the replica is in sync", 0.2)


def _type(commands):
    """Runs the commands in the checkout whose build is under test."""
    done = subprocess.run(["bash", "-e", "-c", commands], cwd=BIN.parents[2], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    if done.returncode:
        raise Failure(f"{commands}\n{done.stdout}")
