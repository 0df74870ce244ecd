"""A WATCH through the proxy outlives its link, and its EXEC fails only if a watched key may have changed."""

from collections.abc import Callable

import pytest
from failing_group import FailingGroup
from harness import Workspace, poll
from planned_changes import PROMOTIONS, failover_command, restart_replica, unreachable
from proxies import PlainClient, start_proxy
from proxy_site import NO_FILES, Site
from releases import PREVIOUS, needs_previous
from settling import settled

pytestmark = pytest.mark.ours

Move = Callable[..., None]
TRANSACTION = ["MULTI", "INCR commits", "EXEC"]


@pytest.fixture
def site(space: Workspace, request: pytest.FixtureRequest) -> Site:
    return Site(space, request)


def break_links(site: Site, meanwhile: Callable[[], object] = lambda: None) -> None:
    with unreachable(site):
        site.cutter.cut_all()
        poll(lambda: site.primary.info("clients")["watching_clients"] == 0, 30, "the primary has closed the links")
        meanwhile()


def commits(client: PlainClient) -> bool:
    client.send(*TRANSACTION)
    replies = [client.read() for _ in TRANSACTION]
    assert replies[:2] == ["OK", "QUEUED"] and not isinstance(replies[2], PlainClient.ReplyError), replies
    return replies[2] is not None


def run_directly(site: Site, *commands: str) -> None:
    with PlainClient(site.primary.port) as client:
        for command in commands:
            assert not isinstance(reply := client(command), PlainClient.ReplyError), reply


# Each case has its own database, in which `key` is 1. Its client watches `key` and `absent`.
CHANGES = {
    "another key": (["SET other 1"], True),
    "a write without effect": (["SET key 2 NX", "DEL absent"], True),
    "a write": (["SET key 2"], False),
    "a change and its reversal": (["INCR key", "DECR key"], False),
    "a key that came and went": (["SET absent 1", "DEL absent"], False),
    "a new expiry": (["EXPIRE key 9000"], False),
    "FLUSHDB": (["FLUSHDB", "SET key 1"], False),
    "SWAPDB": (["SWAPDB {db} 15", "SWAPDB {db} 15"], False),
}


@pytest.mark.parametrize("move", [pytest.param(break_links, marks=pytest.mark.quick), *PROMOTIONS])
def test_exec_fails_only_after_a_change(site: Site, move: Move) -> None:
    def watchers() -> dict[str, PlainClient]:
        return {name: site.client(f"SELECT {db}", "SET key 1", "WATCH key", "WATCH absent", "SELECT 0")
                for db, name in enumerate(CHANGES, 1)}

    def change() -> None:
        for db, (commands, _) in enumerate(CHANGES.values(), 1):
            run_directly(site, f"SELECT {db}", *(command.format(db=db) for command in commands))

    clients = watchers()
    change()
    changed_before = clients
    # These clients watch the same keys, which change again while no link is watching them.
    clients = watchers()
    move(site, change)
    assert {name: commits(client) for name, client in clients.items()} == {name: kept for name, (_, kept) in CHANGES.items()}
    assert not any(commits(changed_before[name]) for name in CHANGES)
    assert all(commits(client) for client in clients.values())


@pytest.mark.parametrize("move", [break_links, failover_command])
@pytest.mark.parametrize("removal", ["expiry", "eviction", "FLUSHALL"])
def test_a_key_that_is_removed_while_the_client_has_no_link_has_changed(site: Site, move: Move, removal: str) -> None:
    def remove() -> None:
        if removal == "eviction":
            run_directly(site, "CONFIG SET maxmemory-policy allkeys-random maxmemory 1")
        elif removal == "FLUSHALL":
            run_directly(site, "FLUSHALL")
        poll(lambda: site.direct("EXISTS key") == 0, 30, "the key is gone")
        run_directly(site, "CONFIG SET maxmemory 0")

    client = site.client(f"SET key 1 PX {1000 if removal == 'expiry' else 9_000_000}")
    client.send("WATCH key", "GET key")
    was_alive = [client.read(), client.read()] == ["OK", "1"]
    move(site, remove)
    assert commits(client) != was_alive


def test_a_restored_watch_continues_through_further_failovers(site: Site) -> None:
    kept, changed, extended = site.client("WATCH a"), site.client("WATCH b"), site.client("WATCH a")
    in_multi = site.client("WATCH a", "MULTI", "INCR n")
    failover_command(site)
    assert [kept("PING"), changed("PING"), extended("WATCH c"), in_multi("INCR n")] == ["PONG", "PONG", "OK", "QUEUED"]
    site.replicas[0].cli("CONFIG", "REWRITE")
    restart_replica(site)
    failover_command(site, lambda: site.direct("SET c 1"))
    assert changed("PING") == "PONG" and site.direct("SET b 1") == "OK"
    assert [commits(kept), commits(changed), commits(extended), in_multi("EXEC")] == [True, False, False, [1, 2]]


@pytest.mark.parametrize("second, kept", [(failover_command, True), (Site.crash, False)])
def test_a_watch_passes_through_a_primary_that_its_client_never_reaches(site: Site, second: Move, kept: bool) -> None:
    unchanged, changed = site.client("WATCH a"), site.client("WATCH b")

    def fail_over_again() -> None:
        run_directly(site, "SET b 1", "DEL b")
        poll(lambda: settled(site.replicas), 30, "the former primary has synced")
        second(site)

    failover_command(site, fail_over_again)
    assert [commits(unchanged), commits(changed)] == [kept, False]


def test_a_replica_that_syncs_after_the_watch_can_continue_it(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0)
    unchanged, changed = site.client("WATCH a"), site.client("WATCH b")
    run_directly(site, "SET b 1", "DEL b")
    site.add_replica()
    failover_command(site)
    assert [commits(unchanged), commits(changed)] == [True, False]


def test_a_watch_during_a_pause_waits_for_the_successor(site: Site) -> None:
    client = site.client()
    assert site.direct("CLIENT PAUSE 600000 WRITE") == "OK"
    client.send("WATCH key")
    site.crash()
    assert client.read() == "OK" and commits(client)


def test_an_exec_whose_reply_is_lost_is_judged_by_its_own_keys(site: Site) -> None:
    reader, loser = site.client("WATCH a"), site.client("WATCH b")
    site.direct("SET b 1")
    site.cutter.deaf = True
    reader.send("MULTI", "GET a", "EXEC")
    loser.send(*TRANSACTION, "WATCH c")
    poll(lambda: site.primary.info("commandstats").get("cmdstat_watch", {}).get("calls") == 3, 30, "the next WATCH has run")
    poll(lambda: site.primary.info("commandstats")["cmdstat_exec"]["calls"] == 2, 30, "both transactions have run")
    site.cutter.cut_all()
    assert [reader.read() for _ in range(3)] == ["OK", "QUEUED", [None]]
    assert [loser.read() for _ in range(4)] == ["OK", "QUEUED", None, "OK"]


def test_a_change_that_a_crash_loses_fails_the_transaction(site: Site) -> None:
    client = site.client("SET key 1", "WATCH key")
    site.wait_replicated()
    site.replicas[0].cli("REPLICAOF", "127.0.0.1", "1")
    site.direct("SET key 2")
    site.fail_over()
    assert client("GET key") == "1" and not commits(client)


@pytest.mark.parametrize("replica_hears_of_it", [True, False])
def test_a_pause_that_has_ended_no_longer_vouches_for_the_keys(site: Site, replica_hears_of_it: bool) -> None:
    client = site.client("SET key 1", "WATCH key")
    run_directly(site, "CLIENT PAUSE 600000 WRITE")
    if replica_hears_of_it:
        run_directly(site, "CLIENT UNPAUSE")
    site.wait_replicated()
    site.replicas[0].cli("REPLICAOF", "127.0.0.1", "1")
    run_directly(site, "CLIENT UNPAUSE", "SET key 2")
    site.client()  # Its replies reach the proxy after the frame with which the pause ended.
    site.fail_over()
    assert client("GET key") == "1" and not commits(client)


def test_ended_watches_take_no_memory(site: Site) -> None:
    def bookkeeping() -> list[int]:
        return [node.info("memory")["mem_proxy_bookkeeping"] for node in (site.primary, *site.replicas)]

    client = site.client(["WATCH", *(f"key:{n}" for n in range(10_000))])
    site.wait_replicated()
    assert min(bookkeeping()) > 1_000_000
    assert client("UNWATCH") == "OK"
    poll(lambda: max(bookkeeping()) < 100_000, 30, "both nodes have forgotten the keys")


def test_strict_mode_keeps_a_watch_through_a_handover_and_a_crash(space: Workspace) -> None:
    group = FailingGroup(space, True, node_conf=NO_FILES)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    with PlainClient(proxy.port) as kept, PlainClient(proxy.port) as changed, PlainClient(proxy.port) as writer:
        for fail_over in (group.hand_over, group.kill):
            group.recover()
            assert [kept("WATCH a"), changed("WATCH b"), writer("SET b 1")] == ["OK"] * 3
            fail_over()
            assert commits(kept) and not commits(changed)


@needs_previous
def test_a_watch_survives_failovers_to_the_previous_release_and_back(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request, replicas=0)
    site.add_replica(PREVIOUS / "holdfast-node")
    early, late = site.client("WATCH a"), site.client("WATCH a")
    failover_command(site)
    assert commits(early) and late("WATCH b") == "OK" and site.direct("SET b 1") == "OK"
    failover_command(site)
    assert not commits(late)


@needs_previous
def test_a_proxy_of_the_previous_release_keeps_a_watch_too(site: Site) -> None:
    site.proxy = start_proxy(site.space, site.sentinel, name="previous", program=PREVIOUS / "holdfast-sentinel")
    client = site.client("WATCH key")
    failover_command(site)
    assert commits(client)
