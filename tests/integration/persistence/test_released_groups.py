"""Groups and clusters that a released version has written start with all their data, and can fail over afterwards."""

import contextlib
import json
import re
import tarfile

import pytest

from event_run import happen
from harness import poll
from hosts import available
from ledger import Ledger
from released_groups import HERE, setup_of

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
FAST = ("plain-aof-killed", "strict-always-killed", "cluster-rdb-stopped")


def stored_cases():
    for archive in sorted(HERE.glob("*.tar.xz")):
        with tarfile.open(archive) as tar:
            cases = sorted({name.partition("/")[0] for name in tar.getnames()})
        for case in cases:
            yield pytest.param(archive.name.removesuffix(".tar.xz"), case, marks=() if case in FAST else pytest.mark.ci)


def check_state_file(node):
    """A node that starts alone can know its group only from its state file, which exists since version 0.4.0."""
    group = re.search(r"^group (\S+)", (node.data / "node-6379.state").read_text(), re.M)[1]
    node.start()
    poll(lambda: node.info()["group_id"] == group, 20, f"{node} belongs to the group {group}")


@pytest.mark.parametrize("version, case", list(stored_cases()))
def test_a_released_deployment_starts_with_all_its_data(space, version, case):
    with tarfile.open(HERE / f"{version}.tar.xz") as tar:
        tar.extractall(space.subfolder("archive"))
    for path in (space.folder / "archive" / case).iterdir():
        path.rename(space.folder / path.name)
    dataset = {key: tuple(value) for key, value in json.loads((space.folder / "dataset.json").read_text()).items()}
    with contextlib.ExitStack() as ends:
        deployment = setup_of(case).deploy(space, ends, start=False)
        if version != "0.3.0" and not deployment.cluster:
            check_state_file(deployment.nodes[0])
        for member in deployment.members:
            if not member.running():
                member.start()
        deployment.wait_whole()
        assert [node.dataset() for shard in deployment.shards for node in shard] == [
            {key: value for key, value in dataset.items() if tag in key}
            for shard, tag in zip(deployment.shards, deployment.tags) for _ in shard
        ]
        ledger = Ledger(deployment)
        ends.callback(ledger.stop)
        ledger.becomes(dataset)
        happen(deployment, ledger, "replace_a_primary_that_crashed", 1)
