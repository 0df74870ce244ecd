"""A primary that replies but cannot write hands over to a healthier replica, and loses no acknowledged write."""

import contextlib
import threading
import time
import types
from collections.abc import Iterator

import pytest

from harness import Group, Server, Workspace, poll, time_limit
from joined_group import NAME, JoinedGroup
from proxies import PlainClient, start_proxy
from sick_disk import SickDisk, SickDisks
from tiers import long

pytestmark = pytest.mark.ours

DURABLE = 'save ""\nrepl-diskless-sync-delay 0\nappendonly yes\nappendfsync always\n'
DOWN_AFTER_MS = 10000  # so that a busy test machine causes no ordinary failover


class Counter:
    """Increments a key through the proxy, on one connection and without retries."""

    def __init__(self, proxy: Server) -> None:
        self.client = PlainClient(proxy.port)
        self.replies: list[object] = []
        self.longest_wait = 0.0
        self.done = threading.Event()

    def run(self) -> None:
        with self.client, contextlib.suppress(OSError):
            while not self.done.wait(0.02):
                sent = time.monotonic()
                self.replies.append(self.client("INCR n"))
                self.longest_wait = max(self.longest_wait, time.monotonic() - sent)

    def wait_progress(self) -> None:
        wanted = len(self.replies) + 5
        poll(lambda: len(self.replies) >= wanted, 40, "more writes are acknowledged")


@contextlib.contextmanager
def counting(space: Workspace, group: object) -> Iterator[Counter]:
    """Checks at the end that writes continue, and that none has failed, been lost or been applied twice."""
    counter = Counter(start_proxy(space, group))
    thread = threading.Thread(target=counter.run, daemon=True)
    thread.start()
    try:
        counter.wait_progress()
        yield counter
        counter.wait_progress()
    finally:
        counter.done.set()
    thread.join()
    assert counter.replies == list(range(1, len(counter.replies) + 1))


def durable_group(space: Workspace, strict: bool, sick_timeout_ms: int = 3000) -> Group:
    return Group(space, node_conf=DURABLE, strict=strict, down_after_ms=DOWN_AFTER_MS,
                 extra=f"sentinel sick-timeout myprimary {sick_timeout_ms}\n")


def sick_reasons(group: Group) -> list[str]:
    """Returns the reason of each completed handover, as its leader recorded it."""
    entries = []
    for sentinel in group.sentinels:
        with PlainClient(sentinel.port) as client:
            entries += [dict(zip(entry[::2], entry[1::2])) for entry in client("SENTINEL", "FAILOVER-HISTORY", group.name)]
    return [e["reason"] for e in entries if (e["role"], e["trigger"], e["result"]) == ("leader", "sick", "success")]


def wait_obstacle(group: Group, *texts: str) -> None:
    """Waits until each sentinel has given one of these reasons against a handover."""
    for sentinel in group.sentinels:
        with PlainClient(sentinel.port) as client:
            poll(lambda c=client: set(texts).intersection(c("SENTINEL", "MASTER", group.name)), 40,
                 f"the sentinel reports that {' or '.join(texts)}", 0.1)


@pytest.mark.parametrize("strict", [False, long(True)])
@pytest.mark.timing
def test_a_slow_disk_causes_a_handover_that_the_history_explains(space: Workspace, strict: bool) -> None:
    with SickDisks(space) as disks:
        group = durable_group(space, strict)
        with counting(space, group):
            disks.slow(group.primary, 1.5)
            group.wait_new_primary(group.primary, 90)
            disks.heal(group.primary)
        assert poll(lambda: sick_reasons(group), 40, "the history has the handover")[0].endswith("ms for the disk")


@pytest.mark.parametrize("strict", [long(False), True])
@pytest.mark.quick
def test_a_member_whose_node_and_sentinel_share_a_hung_volume_is_replaced(space: Workspace, strict: bool) -> None:
    group = JoinedGroup(space, strict=strict, regenerate=False, down_after_ms=3000)
    disks = {member: SickDisk(member.volume) for member in group.members}
    for member, disk in disks.items():
        (member.volume / "node.conf").write_text(group.conf("node") + "appendfsync always\nio-threads 2\nmaxmemory 100mb\n")
        group.prefix = ["env", *(f"{name}={value}" for name, value in disk.env.items())]
        member.start()
    sick = group.wait_settled()
    others = [member for member in group.members if member is not sick]
    try:
        with counting(space, types.SimpleNamespace(name=NAME, sentinels=[m.sentinel for m in (sick, *others)])) as counter:
            disks[sick].hang()
            poll(lambda: all(member.named() != sick.node.address for member in others), 60, "another member is the primary")
    finally:
        disks[sick].heal()
    time_limit(counter.longest_wait < 5, f"writes paused for {counter.longest_wait:.1f} s")
    group.wait_settled()
    with sick.node.client() as client:
        poll(lambda: client.get("n") == str(len(counter.replies)), 20, "the former primary has every write")


@pytest.mark.long
@pytest.mark.parametrize("strict", [False, True])
def test_shared_slowness_causes_no_handover_but_a_hung_disk_still_does(space: Workspace, strict: bool) -> None:
    with SickDisks(space) as disks:
        group = durable_group(space, strict)
        with counting(space, group):
            for node in group.nodes:
                disks.slow(node, 0.6)
            # A write that reaches the voters during an fsync waits for two of theirs, so they may count as the cause.
            wait_obstacle(group, "no replica is clearly healthier", "the voters are slow, but still confirm writes")
            assert not any("+sick-handover" in sentinel.log() for sentinel in group.sentinels)
            disks.hang_at(group.primary, lambda: None)  # the counter is writing
            group.wait_new_primary(group.primary, 60)


@pytest.mark.long
@pytest.mark.parametrize("strict", [False, True])
def test_slowness_that_follows_the_role_causes_one_handover(space: Workspace, strict: bool) -> None:
    with SickDisks(space) as disks:
        group = durable_group(space, strict)
        with counting(space, group):
            disks.slow(group.primary, 0.8)
            successor = group.wait_new_primary(group.primary, 90)
            disks.heal(group.primary)
            disks.slow(successor, 0.8)
            wait_obstacle(group, "the last handover did not help")
            disks.hang_at(successor, lambda: None)  # the counter is writing
            group.wait_new_primary(successor, 60)


@pytest.mark.long
@pytest.mark.parametrize("strict", [False, True])
def test_a_successor_whose_disk_hangs_unnoticed_is_replaced_in_turn(space: Workspace, strict: bool) -> None:
    with SickDisks(space) as disks:
        # A strict voter with `appendfsync always` cannot be fenced without its disk.
        conf = DURABLE + ("appendfsync everysec\n" if strict else "")
        group = Group(space, node_conf=conf, strict=strict, extra="sentinel fast-down myprimary yes\n", down_after_ms=1000)
        hung, healthy = group.nodes[1:]
        with hung.client() as client:
            client.config_set("replica-priority", 1)
        disks.hang(hung)
        group.primary.kill()
        with counting(space, group):
            poll(lambda: group.wait_new_primary(group.primary) is healthy, 60, "the healthy replica is the primary")


@pytest.mark.long
def test_handovers_can_be_turned_off_and_on(space: Workspace) -> None:
    with SickDisks(space) as disks:
        group = durable_group(space, strict=False, sick_timeout_ms=0)
        with counting(space, group):
            disks.hang_at(group.primary, lambda: None)  # the counter is writing
            wait_obstacle(group, "sick-timeout is 0")
            for sentinel in group.sentinels:
                with sentinel.client() as client:
                    client.execute_command("SENTINEL", "SET", group.name, "sick-timeout", "default")
                    client.execute_command("SENTINEL", "FLUSHCONFIG")
                assert "sick-timeout" not in (sentinel.folder / f"{sentinel.name}.conf").read_text()  # Redis would refuse it
            group.wait_new_primary(group.primary, 60)
