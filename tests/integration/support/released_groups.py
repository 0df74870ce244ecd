"""Stores the directories of whole groups and clusters as a release leaves them, for test_released_groups.py.

`released_groups.py <directory with a release's programs>` writes `released/groups/<version>.tar.xz`. It needs root. Each
deployment has had a failover, and its first primary has missed the last writes, so a later version must find the right node to
start from. Then all members were either stopped or killed.
"""

import contextlib
import json
import pathlib
import re
import subprocess
import sys
import tarfile
import time

from deployments import Setup
from faults import PERIOD
from harness import Workspace

HERE = pathlib.Path(__file__).resolve().parents[1] / "released/groups"
CASES = ["plain-rdb-stopped", "plain-aof-killed", "strict-rdb-stopped", "strict-aof-stopped", "strict-always-killed",
         "cluster-rdb-stopped", "cluster-aof-killed"]


def setup_of(case):
    return Setup.named(case.rpartition("-")[0])


def write(deployment, name, lagging=()):
    for primary, tag in zip(deployment.primaries(), deployment.tags):
        for i in range(5):
            primary.insist("RPUSH", f"list:{tag}{name}{i}", name, i)
    deployment.wait_replicated(lagging)


def store(case, programs, tar):
    with Workspace() as space, contextlib.ExitStack() as ends:
        deployment = setup_of(case).deploy(space, ends, programs)
        first = deployment.wait_primary()
        write(deployment, "before")
        deployment.fail_over(deployment.replicas()[0])
        deployment.wait_whole()
        write(deployment, "after")
        first.stop()
        write(deployment, "last", lagging=[first])
        time.sleep(12 * PERIOD)  # The sentinels ask for INFO every ten seconds, and then note who has the newest data.
        (space.folder / "dataset.json").write_text(json.dumps(deployment.dataset(), indent=1))
        for member in [member for member in deployment.members if member.running()]:
            if case.endswith("killed"):
                member.kill()
            else:
                member.stop()
        tar.add(space.folder / "dataset.json", f"{case}/dataset.json")
        for member in deployment.members:
            member.conf.write_text(re.sub(r"^dir .*\n", "", member.conf.read_text(), flags=re.M))
            tar.add(member.folder, f"{case}/{member}", filter=lambda info: None if info.name.endswith(".log") else info)


def make(programs):
    shown = subprocess.run([programs / "holdfast-node", "--version"], capture_output=True, text=True, check=True).stdout
    version = re.search(r"holdfast=(\S+)", shown)[1]
    HERE.mkdir(exist_ok=True)
    with tarfile.open(HERE / f"{version}.tar.xz", "w:xz") as tar:
        for case in CASES:
            store(case, programs, tar)


if __name__ == "__main__":
    make(pathlib.Path(sys.argv[1]).resolve())
