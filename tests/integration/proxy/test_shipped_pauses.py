"""With the sample config files, a failure of the primary is only a short pause for a proxy's client. `-s` prints the pauses."""

import contextlib

import pytest

import hosts
from harness import Workspace, poll, time_limit
from shipped_group import CountingWriter, ShippedGroup
from sick_disk import CHANGES
from tiers import long

pytestmark = pytest.mark.ours
LIMITS = {"killed": 0.1, "silent": 1.2, "hung-disk": 5.0}  # seconds


@pytest.mark.parametrize("deployment, fault", [
    ("plain", "killed"), long("plain", "silent"), long("plain", "hung-disk"),
    long("recommended", "killed"), ("recommended", "silent"), ("recommended", "hung-disk"),
])
def test_a_failed_primary_costs_a_pause_and_no_error(space: Workspace, deployment: str, fault: str) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, recommended=deployment == "recommended")
        writer = CountingWriter(group.proxy_client(), interval=0.005)
        ends.callback(writer.stop)
        writer.wait_writes(200)
        old = poll(group.primary, 60, "all agree on a primary")
        ends.callback(old.process.kill)
        writer.longest_pause = 0
        if fault == "killed":
            old.process.kill()
        elif fault == "silent":
            old.host.unplug()
        else:
            old.disk(f"{CHANGES} hang *")
        with next(sentinel for sentinel in group.sentinels if sentinel.host is not old.host).client() as client:
            poll(lambda: client.sentinel_get_master_addr_by_name("g")[0] != old.host.address, 60, "a failover", 0.1)
        writer.wait_writes(200)
    print(f"\n{deployment}, {fault}: a pause of {writer.longest_pause * 1000:.0f} ms")
    assert not writer.problems
    time_limit(writer.longest_pause <= LIMITS[fault], f"the pause lasted {writer.longest_pause:.3f} s")
