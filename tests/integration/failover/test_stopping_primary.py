"""A primary that is told to stop hands over first, where sentinels watch it: clients go on within moments, whatever
down-after-milliseconds is."""

import signal
import time

import pytest
import redis

from harness import HOLDFAST, REDIS, SLOW, Group, Workspace, poll, time_limit
from notify_socket import Systemd
from planned_load import Load
from restores import AOF, BACKUP, MISTAKE, RDB, back_up_and_spoil, plant, wait_data

pytestmark = pytest.mark.ours
PATIENT = 60_000  # down-after-milliseconds that no test waits for


def replicaof_in_conf(node):
    return "\nreplicaof " in (node.folder / f"{node.name}.conf").read_text()


@pytest.mark.parametrize("how", ["SIGTERM", "SHUTDOWN"])
@pytest.mark.quick
def test_clients_go_on_elsewhere_and_lose_nothing(space, how):
    group = Group(space, down_after_ms=PATIENT)
    old = group.primary
    load = Load(group)
    try:
        poll(lambda: load.count() >= 500, 10, "the writers write")
        load.take_outage()
        if how == "SIGTERM":
            old.signal(signal.SIGTERM)
        else:
            old.cli("SHUTDOWN")
        assert old.wait_exit(10) == 0
        new = group.wait_new_primary(old, 5)
        before = load.count()
        poll(lambda: load.count() >= before + 1000, 10, "the writers go on")
        time_limit(load.take_outage() < 2 * SLOW)
    finally:
        load.stop()
    assert load.missing(new) == 0
    # It comes back as a replica, by its own conf file.
    assert replicaof_in_conf(old)
    back = space.node(old.name, port=old.port)
    poll(lambda: back.info("replication").get("master_link_status") == "up", 20, "it follows the new primary")
    assert back.info("replication")["master_port"] == new.port


def test_systemd_and_the_logs_tell_of_it(space, monkeypatch):
    systemd = Systemd(space)
    with systemd.socket:
        for name, value in systemd.environment.items():
            monkeypatch.setenv(name, value)
        group = Group(space, down_after_ms=PATIENT, node_conf='save ""\nrepl-diskless-sync-delay 0\nsupervised systemd\n')
        group.primary.signal(signal.SIGTERM)
        systemd.said_until("STATUS=Handing over to a replica before shutdown")
        assert group.primary.wait_exit(10) == 0
    assert "Handover before shutdown: a replica has taken over" in group.primary.log()
    time_limit("no sentinel has confirmed it" not in group.primary.log(), "the confirmation took more than two seconds")
    assert any("+leaving master" in sentinel.log() for sentinel in group.sentinels)


def test_now_or_the_option_ends_it_as_the_primary(space):
    group = Group(space, down_after_ms=PATIENT)
    with group.primary.client() as client:
        client.config_set("shutdown-handover-timeout", 0)
    group.primary.signal(signal.SIGTERM)
    assert group.primary.wait_exit(5) == 0
    back = space.node("primary", port=group.primary.port)
    group.wait_settled()
    back.cli("SHUTDOWN", "NOW")
    assert back.wait_exit(5) == 0
    assert "to promote a replica" not in back.log() and "Handover before shutdown" not in back.log()


@pytest.mark.parametrize("why", ["redis-sentinel", "no majority", "no replica answers"])
def test_it_does_not_wait_for_those_who_cannot_help(space, why):
    group = Group(space, down_after_ms=PATIENT, kind=REDIS if why == "redis-sentinel" else HOLDFAST, node_kind=HOLDFAST,
                  node_conf='save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 1\n')
    if why == "no majority":
        for sentinel in group.sentinels[1:]:
            sentinel.kill()
    if why == "no replica answers":
        for replica in group.nodes[1:]:
            replica.pause()
    with group.primary.client() as client:
        client.set("last", "write")
    begin = time.monotonic()
    group.primary.signal(signal.SIGTERM)
    assert group.primary.wait_exit(20) == 0
    time_limit(time.monotonic() - begin < (4 if why == "redis-sentinel" else 10) * SLOW)
    for replica in group.nodes[1:]:
        replica.resume()
        poll(lambda: replica.client().get("last") == "write", 10, f"{replica.name} has the last write")
        assert replica.info("replication")["role"] == "slave"


def test_it_keeps_asking_until_a_majority_of_the_sentinels_is_back(space):
    group = Group(space, down_after_ms=PATIENT, node_conf='save ""\nrepl-diskless-sync-delay 0\nshutdown-handover-timeout 600\n')
    old, late = group.primary, group.sentinels[1]
    poll(lambda: old.info("replication")["group_id"], 20, "the primary knows that its sentinels are Holdfast's")
    assert late.cli("SENTINEL", "FLUSHCONFIG").strip() == "OK"
    for sentinel in group.sentinels[1:]:
        sentinel.kill()
    old.signal(signal.SIGTERM)
    poll(lambda: old.log().count("Asking sentinel") > 3, 20, "the primary asks again")
    space.sentinel(late.name, port=late.port)
    assert old.wait_exit(30) == 0
    assert "Handover before shutdown: a replica has taken over" in old.log()


def test_a_write_that_a_failed_hand_over_has_held_back_is_not_accepted(space):
    group = Group(space, down_after_ms=PATIENT,
                  node_conf='save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 1\nshutdown-handover-timeout 1\n')
    for replica in group.nodes[1:]:
        replica.pause()
    group.primary.signal(signal.SIGTERM)
    group.primary.wait_log("FAILOVER requested")
    with group.primary.client(single_connection_client=True) as client, pytest.raises(redis.ConnectionError):
        client.set("key", "held")
    assert group.primary.wait_exit(20) == 0
    assert "no replica took over in time" in group.primary.log()


def test_a_whole_group_can_be_stopped_at_once(space):
    """As when all hosts shut down. Whoever has the last word, nothing is lost, and nobody ends as a second primary."""
    group = Group(space, down_after_ms=PATIENT, node_conf="appendonly yes\nrepl-diskless-sync-delay 0\n")
    with group.primary.client() as client:
        for number in range(100):
            client.rpush("list", number)
    for server in group.nodes + group.sentinels:
        server.signal(signal.SIGTERM)
    for server in group.nodes + group.sentinels:
        assert server.wait_exit(20) == 0
    nodes = [space.node(node.name, port=node.port, wait=False) for node in group.nodes]
    for node in nodes:
        node.wait_ready()
    primaries = [node for node in nodes if node.info("replication")["role"] == "master"]
    assert len(primaries) == 1
    assert primaries[0].client().lrange("list", 0, -1) == [str(number) for number in range(100)]


def test_a_replica_that_stops_as_well_does_not_take_over(space):
    group = Group(space, down_after_ms=PATIENT)
    best, other = group.nodes[1:]
    with best.client() as client:
        client.config_set("replica-priority", 1)
    poll(lambda: all(any(r["slave-priority"] == 1 for r in s.client().sentinel_slaves(group.name)) for s in group.sentinels), 20,
         "the sentinels prefer it")
    best.signal(signal.SIGTERM)
    group.primary.signal(signal.SIGTERM)
    assert best.wait_exit(20) == group.primary.wait_exit(20) == 0
    assert group.wait_new_primary(group.primary, 5) is other


def test_a_node_that_cannot_save_hands_over_all_the_same(space):
    group = Group(space, down_after_ms=PATIENT, node_conf="save 3600 1\nrepl-diskless-sync-delay 0\n")
    old = group.primary
    with old.client() as client:
        client.set("key", "value")
    dump = old.folder / "dump.rdb"
    dump.unlink(missing_ok=True)
    (dump / "in the way").mkdir(parents=True)
    old.signal(signal.SIGTERM)
    new = group.wait_new_primary(old, 10)
    old.wait_log("Can't shut down")
    with new.client() as client:
        assert client.get("key") == "value" and client.set("key", "newer")
    poll(lambda: old.client().get("key") == "newer", 10, "the old primary lives on as a replica")
    old.cli("SHUTDOWN", "NOSAVE", "FORCE")
    assert old.wait_exit() == 0


@pytest.mark.parametrize("strict", [False, pytest.param(True, marks=pytest.mark.long)])
def test_it_stays_the_primary_while_failovers_are_paused(space: Workspace, strict: bool) -> None:
    group = Group(space, strict=strict, node_conf=AOF + "shutdown-handover-timeout 600\n", down_after_ms=1000)
    old = group.primary
    group.wait_settled(identified=True)
    for sentinel in group.sentinels:
        sentinel.cli("SENTINEL", "SET", group.name, "quorum", 99)
    old.stop()
    assert "Handover before shutdown: failovers are paused" in old.log()
    back = space.node(old.name, port=old.port)
    poll(lambda: back.client().set("key", "value"), 20, "it accepts writes again")
    wait_data(group.nodes[1:], {"key": "value"})


@pytest.mark.parametrize("late_sentinels", [False, pytest.param(True, marks=pytest.mark.long)])
def test_handovers_do_not_undo_a_restore(space: Workspace, late_sentinels: bool) -> None:
    group = Group(space, node_conf=RDB, down_after_ms=1000)
    old = group.primary
    group.wait_settled(identified=True)
    back_up_and_spoil(old)
    wait_data(group.nodes, MISTAKE)
    old.stop()
    time.sleep(1.5)  # the successor serves for longer than down-after-milliseconds
    late = group.sentinels if late_sentinels else []
    for server in group.nodes[1:] + late:
        server.stop()
    plant(old, old.folder / "backup.rdb")
    nodes = [space.node(node.name, port=node.port) for node in group.nodes]
    if late:
        time.sleep(5)  # longer than primary-recovery-timeout
    for sentinel in late:
        space.sentinel(sentinel.name, port=sentinel.port)
    wait_data(nodes[::-1], BACKUP)
