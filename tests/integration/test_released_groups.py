"""Groups and clusters that a released version has written start with all their data, and can fail over afterwards."""

import contextlib
import json
import tarfile

import pytest

from event_run import happen
from hosts import available
from ledger import Ledger
from released_groups import CASES, HERE, setup_of

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize("archive", sorted(HERE.glob("*.tar.xz")), ids=lambda path: path.name.removesuffix(".tar.xz"))
def test_a_released_deployment_starts_with_all_its_data(space, archive, case):
    with tarfile.open(archive) as tar:
        tar.extractall(space.subfolder("archive"))
    for path in (space.folder / "archive" / case).iterdir():
        path.rename(space.folder / path.name)
    dataset = {key: tuple(value) for key, value in json.loads((space.folder / "dataset.json").read_text()).items()}
    with contextlib.ExitStack() as ends:
        deployment = setup_of(case).deploy(space, ends, start=False)
        for member in deployment.members:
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
