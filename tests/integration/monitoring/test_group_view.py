"""The view of a group with real processes: each common mistake is named, and all sentinels list the same history."""

import contextlib
import json
import pathlib
import socket
from collections.abc import Callable

import pytest

import hosts
from harness import HOLDFAST, REDIS, Group, Workspace, poll
from joined_group import NAME, Member
from named_group import NamedGroup, problems, view_of, wait_view
from releases import PREVIOUS, needs_previous
from shipped_group import PoweredMember, ShippedGroup
from tiers import long

pytestmark = pytest.mark.ours


def row_of(view: dict, member: Member) -> dict:
    return next(row for row in view["members"] if row["name"] == member.name)


def cause_of(view: dict, member: Member) -> str:
    return row_of(view, member)["problems"][0]["cause"]


@pytest.mark.quick
def test_a_group_that_cannot_form_names_the_member_and_the_cause(space: Workspace) -> None:
    group = NamedGroup(space)
    first, second, third = group.members
    first.start()
    view = group.wait_problems(first, {"db2": ["member refused"], "db3": ["member refused"]})
    assert (view["health"], view["isolated"], view["primary"]) == ("down", True, None)

    second.start()
    summary = "The group has not elected its first primary: 2 of 3 nodes are ready, and the first election needs all of them."
    view = group.wait_problems(first, {"db3": ["member refused"]}, summary=summary, isolated=False)
    assert [row["name"] for row in view["members"]] == ["db1", "db2", "db3"]
    assert view["outlook"] == "The group will start by itself when db3 is back."
    assert view["next_step"].startswith("Start the node and the sentinel on db3.")
    assert not view["may_stop_host"] and not view["history"]

    group.more = dict.fromkeys(group.more, "requirepass another\n")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("joined_group.poll", lambda *_: None)  # The test cannot log in either.
        third.start()
    view = group.wait_problems(first, {"db3": ["member wrong_password"]})
    assert view["recovers"] == "needs_operator" and "password" in view["next_step"]
    third.kill()

    group.more = dict.fromkeys(group.more, "group-name other\n")
    group.conf = lambda role, conf=group.conf: conf(role).replace(f" {NAME} ", " other ")
    third.start()
    view = group.wait_problems(first, {"db3": ["node other_group", "sentinel not_a_sentinel"]})
    assert f"has the group-name other instead of {NAME}" in cause_of(view, third)
    third.kill(lose_volume=True)

    del group.conf
    group.more = dict.fromkeys(group.more, "")
    third.start()
    group.wait_healthy()


def test_a_mistyped_name_has_a_row(space: Workspace) -> None:
    group = NamedGroup(space)
    group.entries[2] = "bd3"
    first, second, _ = group.members
    first.start(), second.start()
    group.wait_problems(first, {"bd3": ["member unresolved"]}, isolated=False,
                        next_step="Correct the name in group-members, or add bd3 to DNS.")


def test_other_programs_on_the_port_of_a_node(space: Workspace) -> None:
    group = NamedGroup(space)
    primary, replica, _ = group.start_roles()
    replica.node.stop()
    group.wait_problems(primary, {replica.name: ["node refused"]}, health="degraded", recovers="when_members_return", may_stop_host=False)

    proxy = group.start_proxy(*replica.node.address)
    view = group.wait(primary, lambda view: problems(view) == {replica.name: ["node not_a_node"]} and view["proxies"], "the proxy is found")
    assert f"it leads to the node of {primary.name}, as a proxy" in cause_of(view, replica)
    assert [each["name"] for each in view["proxies"]] == [replica.host]
    proxy.stop()
    group.wait(primary, lambda view: not view["proxies"], "the proxy is gone")

    with socket.create_server(replica.node.address):
        view = group.wait(primary, lambda view: "accepts connections" in cause_of(view, replica), "the silent program is found")
        assert problems(view)[replica.name][0].endswith(" no_reply")
    replica.start(["node"])
    group.wait_healthy()


def test_a_proxy_on_the_port_of_a_node_before_the_first_election(space: Workspace) -> None:
    group = NamedGroup(space)
    first, second, third = group.members
    first.start(), second.start(), third.start(["sentinel"])
    group.start_proxy(third.host, third.ports["node"])
    view = group.wait(first, lambda view: list(problems(view)) == ["db3"] and "such as a proxy" in view["next_step"], "a proxy is suspected")
    assert view["health"] == "down"


def test_a_full_disk(space: Workspace) -> None:
    group = NamedGroup(space)
    primary, replica, _ = group.start_roles()
    replica.node.stop()
    small = 'conf=$(cat "$0/node.conf") && mount -t tmpfs -o size=16m tmpfs "$0" && echo "$conf" > "$0/node.conf" && exec "$@"'
    group.prefix += ["sh", "-c", small, replica.volume]
    replica.start(["node"])
    assert 0 < row_of(group.wait_healthy(), replica)["disk_free_bytes"] <= 16 << 20
    filler = pathlib.Path(f"/proc/{replica.node.pid}/root{replica.volume}/filler")
    with pytest.raises(OSError, match="No space"):
        filler.write_bytes(bytes(17 << 20))
    view = group.wait(primary, lambda view: "node disk_full" in problems(view).get(replica.name, []) and view["health"] == "degraded",
                      "the disk is reported")
    assert view["recovers"] == "needs_operator"
    assert view["next_step"].startswith(f"Free some space in the data directory on {replica.name}")
    filler.unlink()
    group.wait_healthy()


def test_one_node_left_and_then_an_offered_recovery(space: Workspace) -> None:
    group = NamedGroup(space)
    primary, first, second = group.start_roles()
    group.write(primary, ["kept"])
    first.node.stop(), second.node.stop()
    view = group.wait(primary, lambda view: "one more failure would stop the group" in view["summary"], "the primary is alone")
    assert (view["health"], view["may_stop_host"], view["recovery"]) == ("degraded", False, None)

    primary.node.kill()
    first.start(["node"])
    view = group.wait(first, lambda view: view["recovery"] and primary.name in problems(view), "a recovery is offered")
    assert (view["health"], view["recovers"]) == ("down", "when_members_return")
    assert view["recovery"]["member"] == first.name and view["recovery"]["loses_writes"]
    assert "with 1 key" in view["recovery"]["loss"] and primary.name in view["recovery"]["loss"]
    with first.sentinel.client() as client:
        client.execute_command(*view["recovery"]["command"])
    view = group.wait(first, lambda view: view["health"] == "degraded", "the group serves again")
    assert view["primary"]["member"] == first.name


def same_history(members: list[Member], length: int) -> list[dict]:
    def agreed() -> list[dict] | None:
        first, *others = (view_of(member.sentinel)["history"] for member in members)
        return first if len(first) == length and all(other == first for other in others) else None

    return poll(agreed, 40, f"all sentinels list the same {length} changes", 0.2)


def test_every_sentinel_lists_the_same_changes_of_primary(space: Workspace) -> None:
    group = NamedGroup(space)
    old, *_ = group.start_roles()
    assert [change["text"] for change in same_history(group.members, 1)] == [f"{old.name} became the first primary."]

    old.kill()
    new = poll(lambda: (now := group.wait_primary()) is not old and now, 40, "a failover")
    old.start()
    group.wait_healthy()
    history = same_history(group.members, 2)
    assert history[0]["text"].startswith(f"{new.name} replaced {old.name}, which was down. Writes paused for ")

    for member in group.members:
        member.sentinel.stop()
    old.start(["sentinel"])
    assert view_of(old.sentinel)["history"] == history


@needs_previous
def test_sentinels_of_the_previous_release_do_not_hinder_the_history(space: Workspace) -> None:
    group = NamedGroup(space)
    older, *newer = group.members
    older.start(["node"]).start(["sentinel"], PREVIOUS / "holdfast-sentinel")
    for member in newer:
        member.start()
    old = group.wait_settled()
    old.node.kill()
    new = poll(lambda: (now := group.wait_primary()) is not old and now, 40, "a failover")

    def agreed() -> bool:
        first, second = (view_of(member.sentinel)["history"][:1] for member in newer)
        return first == second and [(each["from"] and each["from"]["member"], each["to"]["member"]) for each in first] == [(old.name, new.name)]

    poll(agreed, 40, "the newer sentinels list the failover", 0.2)
    old.start(["node"])
    group.wait(newer[0], lambda view: view["may_stop_host"], "the mixed group is healthy")


@pytest.mark.parametrize("node_kind", [HOLDFAST, long(REDIS)])
def test_a_classic_group(space: Workspace, node_kind: str) -> None:
    group = Group(space, down_after_ms=2000, node_kind=node_kind)
    absent, *present = group.sentinels
    view = wait_view(lambda: view_of(absent), lambda view: view["may_stop_host"], "the group is healthy")
    assert {row["name"] for row in view["members"]} == {f"127.0.0.1:{each.port}" for each in group.nodes + group.sentinels}
    absent.kill()
    group.primary.kill()
    gone = {f"127.0.0.1:{absent.port}": ["sentinel refused"], f"127.0.0.1:{group.primary.port}": ["node refused"]}
    view = wait_view(lambda: view_of(present[0]), lambda view: view["history"] and problems(view) == gone and view["health"] == "degraded",
                     "the group has failed over")
    returned = space.sentinel(absent.name, port=absent.port)
    poll(lambda: view_of(returned)["history"] == view_of(present[0])["history"] == view_of(present[1])["history"], 40,
         "the sentinel that was down lists the failover", 0.2)
    assert [(each["from"]["port"], each["cause"]) for each in view_of(returned)["history"]] == [(group.primary.port, "crash")]


def test_a_lost_host_seen_from_both_sides_and_a_power_failure(space: Workspace) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        group = ShippedGroup(space, ends, powered=True)

        def wait(sentinel: PoweredMember, holds: Callable[[dict], object], what: str) -> dict:
            return wait_view(lambda: json.loads(group.sentinel_call(sentinel, "API", "status"))["groups"][0], holds, what)

        primary = poll(group.primary, 60, "all agree on a primary")
        lost = next(each for each in group.sentinels if each.host is primary.host)
        other = next(each for each in group.sentinels if each is not lost)
        wait(other, lambda view: view["may_stop_host"], "the group is healthy")
        lost.host.unplug()
        wait(other, lambda view: view["health"] == "degraded" and problems(view) == {lost.host.address: ["member no_reply"]}, "a failover")
        view = wait(lost, lambda view: view["isolated"] and view["health"] == "down", "the sentinel knows that it is isolated")
        assert (view["recovers"], view["recovery"]) == ("unknown", None)
        assert view["next_step"].startswith("Check the status on another member.")
        lost.host.plug()
        wait(lost, lambda view: view["may_stop_host"], "the group is healthy again")

        group.cut_power(group.machines, settled=True)
        group.boot(group.machines[:2])
        poll(lambda: group.sentinel_call(group.sentinels[0], "MYID"), 30, "the sentinel listens")
        view = wait(group.sentinels[0], lambda view: view["recovery"] and view["recovers"] == "by_itself", "the group waits for the third host")
        assert view["health"] == "down" and "when the other voters are back, or in" in view["outlook"]
        group.boot(group.machines[2:])
        view = wait(group.sentinels[0], lambda view: view["health"] == "healthy" and view["notes"], "the group has recovered")
        assert "lost" in view["notes"][0]
