"""The Debian packages, made by the commands of docs/operating/install.md."""

import fcntl
import os
import re
import subprocess
import uuid

from guides import blocks
from harness import BIN, ROOT, Failure

RUN = os.environ.get("PYTEST_XDIST_TESTRUNUID", str(uuid.uuid4()))
# The last of the page's first commands installs what the others have made.
*MAKE, INSTALL = blocks("docs/operating/install.md")[0].text.splitlines()


def make_packages():
    """The folder of holdfast_*.deb and holdfast-redis_*.deb, made once for all workers of a run; `old.deb` is the former as version
    0.1.0 was: its sample conf files in /etc/holdfast were dpkg's."""
    folder = BIN.parent / "packages"
    with open(BIN.parent / "packages.made_by", "a+") as made_by:
        fcntl.flock(made_by, fcntl.LOCK_EX)
        made_by.seek(0)
        if made_by.read() != RUN:
            _type("\n".join(MAKE))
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


def _type(commands):
    done = subprocess.run(["bash", "-e", "-c", commands], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    if done.returncode:
        raise Failure(f"{commands}\n{done.stdout}")
