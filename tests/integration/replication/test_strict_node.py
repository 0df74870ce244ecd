"""A node in strict mode obeys orders that name their epoch. This test gives them as a sentinel would."""

import shutil
import signal
import time

import pytest
import redis
from harness import Workspace, erase_boot_memory, free_port, poll, rewrites_done, time_limit
from strict_orders import CONF, KEEPERS, LEADER, Group, ask, fence, order, refuses, strict

pytestmark = pytest.mark.ours


def test_takes_no_write_before_it_is_confirmed(space):
    group = Group(space)
    first = group.nodes[0]
    assert strict(first)["state"] == "starting"
    assert refuses(first, "SET", "key", "1")
    assert refuses(first, "GET", "key"), "its data may be older than the group's"
    assert group.elect() is first
    assert ask(first, "SET", "key", "1") == "OK"
    assert ask(first, "GET", "key") == "1"
    assert strict(first)["state"] == "on"
    assert strict(first)["voters"] == "3"
    assert ask(first, "WAIT", 1, 20_000) >= 1, "who has written nothing learns that this is still the primary"


def test_a_reply_waits_until_a_replica_has_the_write(space):
    group = Group(space)
    primary = group.elect()
    assert ask(primary, "MSET", "old", "1", "key", "1") == "OK"
    for replica in group.nodes[1:]:
        replica.pause()
    with pytest.raises(redis.exceptions.ConnectionError):
        ask(primary, "SET", "key", "2")  # executed, but nobody can say whether it will last
    poll(lambda: refuses(primary, "SET", "key", "3"), 20, "writes are refused")
    assert refuses(primary, "GET", "key")
    assert ask(primary, "GET", "old") == "1"
    for replica in group.nodes[1:]:
        replica.resume()
    poll(lambda: ask(primary, "GET", "key") == "2", 20, "the replicas have it now")
    assert ask(primary, "SET", "key", "3") == "OK"


def test_a_slow_command_is_not_taken_for_the_silence_of_the_replicas(space):
    group = Group(space, conf=CONF + "enable-debug-command yes\n")
    primary = group.elect()
    assert ask(primary, "SET", "key", "1") == "OK"
    for node in group.nodes[1:]:
        poll(lambda node=node: ask(node, "GET", "key") == "1", 20, "the replicas follow")
    with primary.client() as client:
        connection = client.connection_pool.get_connection("SET")
        for node in group.nodes[1:]:
            node.pause()
        # BLPOP ends the turn, so the write waits for the replicas when the sleep begins.
        requests = [("SET", "key", "2"), ("BLPOP", "nothing", "0.001"), ("DEBUG", "SLEEP", "2")]
        connection.send_packed_command(connection.pack_commands(requests))
        assert not connection.can_read(timeout=0.3)
        for node in group.nodes[1:]:
            node.resume()
        assert [connection.read_response() for _ in requests] == ["OK", None, "OK"]
    assert strict(primary)["record"].split(":")[2] == "0", "no voter was struck"


def test_is_refused_in_a_cluster_and_warns_of_eviction(space):
    cluster = f"cluster-enabled yes\ncluster-port {free_port()}\n"
    both = space.node("both", CONF + cluster, wait=False)
    assert both.wait_exit() != 0 and "does not work in a cluster" in both.log()
    with pytest.raises(redis.exceptions.ResponseError, match="does not work in a cluster"):
        ask(space.node("member", cluster), "CONFIG", "SET", "strict-mode", "yes")
    node = space.node("node", CONF + "maxmemory 1gb\n")
    assert "evicted" not in node.log()
    ask(node, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    node.wait_log("does not prevent eviction")


def reader_of(space, upstream, name="reader", conf="replica-priority 0\n"):
    """A replica that does not count, once it shows the key."""
    node = space.node(name, CONF + conf + f"replicaof 127.0.0.1 {upstream.port}\n")
    poll(lambda: ask(node, "GET", "key") == "1", 20, f"{name} has the data")
    return node


def test_replicas_show_nothing_that_may_be_lost(space):
    group = Group(space)
    old = group.elect()
    copies = [strict(node)["copy"] for node in group.nodes]
    assert ask(old, "MSET", "old", "1", "key", "1") == "OK"
    reader = reader_of(space, old)
    readers = [reader, reader_of(space, reader, "behind", "")]
    with reader.client() as client:
        listener = client.pubsub()
        client.config_set("notify-keyspace-events", "E$")
        listener.subscribe("__keyevent@0__:set")
        assert listener.get_message(timeout=20)["type"] == "subscribe"
        new = group.elect(group.nodes[1:], voters=copies)
        with pytest.raises((redis.exceptions.ConnectionError, redis.exceptions.ResponseError)):
            ask(old, "SET", "key", "lost")
        # On a busy machine the old primary may have stalled before this write, which shows less.
        executed = old.info("commandstats").get("cmdstat_set", {}).get("calls") == 1
        for node in readers if executed else []:
            poll(lambda node=node: refuses(node, "GET", "key"), 20, "a replica refuses to show the write")
            assert strict(node)["missing"] == "primary"
            assert refuses(node, "DBSIZE")
            assert ask(node, "GET", "old") == "1"
        if executed:
            with pytest.raises(redis.exceptions.ConnectionError):
                listener.get_message(timeout=20)

    # Nor does the old primary show it as a replica, before it has the data of the new one.
    order(old, "127.0.0.1", 1, group.epoch)
    if executed:
        poll(lambda: refuses(old, "GET", "key"), 20, "the old primary refuses to show the write")
    order(old, "127.0.0.1", new.port, group.epoch)
    for node in [old, *readers]:
        assert poll(lambda node=node: ask(node, "GET", "key"), 30, "it shows the key again") == "1"


def test_a_replica_asks_what_is_committed_when_a_client_waits(space):
    group = Group(space)
    primary = group.elect()
    assert ask(primary, "SET", "key", "1") == "OK"
    behind = reader_of(space, group.nodes[1], "behind", "")
    for replica in group.nodes[1], behind:
        with primary.client() as writer, replica.client() as reader:
            waits = []
            for value in map(str, range(31)):
                writer.set("key", value)
                begin = time.monotonic()
                poll(lambda value=value: reader.get("key") == value, 20, "the replica shows the write", 0.001)
                waits.append(time.monotonic() - begin)
        time_limit(min(waits[1:]) < 0.05, "unasked, the primary tells it each 100 ms")


def test_a_replica_that_restarts_shows_nothing_until_its_primary_is_there(space):
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n')
    ask(primary, "SET", "key", "1")
    replica = reader_of(space, primary, conf="appendonly yes\n")
    ask(replica, "SAVE")
    poll(lambda: rewrites_done(replica), 20, "the log has the data")
    assert replica.stop() == 0
    primary.pause()
    again = space.node(replica.name, port=replica.port)
    poll(lambda: refuses(again, "GET", "key"), 20, "it cannot know whether its data was committed")
    primary.resume()
    poll(lambda: ask(again, "GET", "key") == "1", 20, "a primary without strict mode commits nothing, and is believed")


def test_a_fenced_copy_stays_where_it_is_and_obeys_no_lower_epoch(space):
    group = Group(space, conf=CONF + "enable-debug-command yes\n")
    primary = group.elect()
    ask(primary, "DEBUG", "SET-ACTIVE-EXPIRE", "0")  # An expiry just before the fence would stay uncommitted.
    ask(primary, "SET", "key", "1", "PX", "50")
    replica = group.nodes[1]
    copy, position = fence(replica, 7)
    assert (copy, position) == (strict(replica)["copy"], strict(replica)["position"])
    assert fence(replica, 7) == (copy, position), "the answer is repeated to the same leader"
    for words in ["FENCE", 6, LEADER], ["FENCE", 7, KEEPERS[1]], ["127.0.0.1", primary.port, 6]:
        with pytest.raises(redis.exceptions.ResponseError, match="STALEEPOCH 7 "):
            order(replica, *words)
    # Time changes nothing in a fenced primary either: neither pings nor expired keys.
    _, position = fence(primary, 7)
    ask(primary, "DEBUG", "SET-ACTIVE-EXPIRE", "1")
    assert refuses(primary, "SET", "key", "2")
    poll(lambda: ask(primary, "GET", "key") is None, 20, "the key has expired")
    assert strict(primary)["position"] == position


def test_is_promoted_only_at_the_position_that_it_has_answered(space):
    group = Group(space)
    group.elect()
    replica = group.nodes[1]
    poll(lambda: strict(replica)["position"].startswith("1:"), 20, "the replica has the marker")
    copy, position = fence(replica, 2)
    epoch, offset = position.split(":")
    group.epoch = 2
    for wrong in f"{epoch}:{int(offset) + 1}", f"0:{offset}":
        with pytest.raises(redis.exceptions.ResponseError, match="cannot be promoted"):
            group.promote(replica, wrong, [copy])
    with pytest.raises(redis.exceptions.ResponseError, match="does not include"):
        group.promote(replica, position, ["d" * 40])
    group.promote(replica, position, [copy, "d" * 40])
    assert replica.info("replication")["role"] == "master"
    with pytest.raises(redis.exceptions.ResponseError, match="STALEEPOCH"):
        group.promote(replica, position, [copy, "d" * 40])


def test_an_old_primary_comes_back_as_a_replica(space):
    group = Group(space)
    old = group.elect()
    ask(old, "SET", "kept", "1")
    poll(lambda: strict(old)["uncommitted_bytes"] == "0", 20, "the write is with a replica")
    copies = [strict(node)["copy"] for node in group.nodes]
    new = group.elect(group.nodes[1:], voters=copies)
    group.wait_state("on")
    ask(new, "SET", "key", "new")
    # The old one does not know of that yet. Nobody confirms what it takes, so it soon takes nothing.
    poll(lambda: refuses(old, "SET", "key", "old"), 20, "the old primary refuses writes")
    group.wait_state("waiting", old)
    order(old, "127.0.0.1", new.port, group.epoch)
    poll(lambda: ask(old, "GET", "key") == "new", 20, "the old primary has the new one's data")
    assert ask(old, "GET", "kept") == "1"
    assert strict(old)["state"] == "following"


def test_a_node_alone_goes_on_with_what_its_log_has(space):
    group = Group(space, 2, CONF + "appendonly yes\n")
    primary = group.elect()
    group.wait_state("on")
    group.nodes[1].kill()

    def alone():
        group.save_records()
        return strict(primary)["state"] == "alone"

    poll(alone, 20, "the primary is alone")
    for i in range(20):
        assert ask(primary, "RPUSH", "list", i) == i + 1
    copy = strict(primary)["copy"]
    primary.kill()
    again = space.node(primary.name, "", port=primary.port)
    assert strict(again)["copy"] == copy, "it is the same copy of the data"
    assert strict(again)["state"] == "fenced"
    group.nodes = [again]
    assert group.elect() is again
    assert ask(again, "LLEN", "list") == 20
    poll(lambda: ask(again, "RPUSH", "list", "x") == 21, 20, "it takes writes again")


def test_a_copy_that_syncs_each_write_survives_its_process(space):
    group = Group(space, 3, CONF + "appendonly yes\nappendfsync always\n")
    primary = group.elect()
    group.wait_state("on")
    ask(primary, "SET", "key", "1")
    replica = group.nodes[1]
    state = replica.folder / f"node-{replica.port}.state"
    poll(lambda: state.exists() and "\nstrict: " in state.read_text(), 20, "the voter state is saved")
    poll(lambda: strict(replica)["position"] == strict(primary)["position"], 20, "the replica has all")
    before = strict(replica)
    replica.kill()
    again = space.node(replica.name, "", port=replica.port)
    after = strict(again)
    assert (after["copy"], after["promised"]) == (before["copy"], before["promised"])
    assert int(after["position"].split(":")[0]) == 1
    with pytest.raises(redis.exceptions.ResponseError, match="STALEEPOCH 1"):
        order(again, "127.0.0.1", primary.port, 0)
    # Without the syncs it is a new copy after a crash of its host.
    ask(again, "CONFIG", "SET", "appendfsync", "everysec")
    poll(lambda: "\nstrict: " not in state.read_text(), 20, "the voter state is gone")
    again.kill()
    erase_boot_memory(replica.folder)
    assert strict(space.node(replica.name, "", port=replica.port))["copy"] != before["copy"]


SNAPSHOT_BESIDE_AOF = CONF + "appendonly yes\nappendfsync everysec\nsave 3600 1\n"


def group_with_a_key(space: Workspace) -> Group:
    group = Group(space, 2, SNAPSHOT_BESIDE_AOF)
    group.elect()
    group.wait_state("on")
    ask(group.primary, "SET", "key", "1")
    for node in group.nodes:
        poll(lambda node=node: rewrites_done(node), 20, "the AOF has its base")
    return group


@pytest.mark.quick
@pytest.mark.parametrize("index", [0, 1], ids=["primary", "replica"])
def test_a_voter_that_is_killed_during_its_final_snapshot_keeps_its_vote(space: Workspace, index: int) -> None:
    node = group_with_a_key(space).nodes[index]
    before = strict(node)
    ask(node, "CONFIG", "SET", "rdb-key-save-delay", 600_000_000)
    node.signal(signal.SIGTERM)
    node.wait_log("Saving the final RDB snapshot")
    node.kill()
    again = space.node(node.name, "", port=node.port)
    after = strict(again)
    assert (after["copy"], after["promised"]) == (before["copy"], before["promised"])
    assert again.info("keyspace")["db0"]["keys"] == 1


@pytest.mark.parametrize("index", [0, 1], ids=["primary", "replica"])
def test_a_voter_whose_shutdown_fails_loses_its_vote_in_a_later_power_failure(space: Workspace, index: int) -> None:
    group = group_with_a_key(space)
    node = group.nodes[index]
    voter = strict(node)["copy"]
    snapshot = node.folder / "dump.rdb"
    snapshot.unlink(missing_ok=True)
    (snapshot / "occupied").mkdir(parents=True)
    with pytest.raises(redis.exceptions.ResponseError, match="Errors trying to SHUTDOWN"):
        ask(node, "SHUTDOWN")
    assert "\nstrict: " not in (node.folder / f"node-{node.port}.state").read_text()
    assert ask(group.primary, "INCR", "key") == 2
    node.kill()
    erase_boot_memory(node.folder)
    shutil.rmtree(snapshot)
    assert strict(space.node(node.name, "", port=node.port))["copy"] != voter


def test_a_restarted_voter_does_not_remove_its_saved_state(space):
    group = Group(space, 2, CONF + "appendonly yes\nappendfsync always\n")
    primary, replica = group.elect(), group.nodes[1]
    group.wait_state("on")
    ask(primary, "SET", "key", "1")
    state = replica.folder / f"node-{replica.port}.state"
    poll(lambda: state.exists() and "\nstrict: " in state.read_text(), 20, "the voter state is saved")
    voter = strict(replica)["copy"]
    replica.kill()
    # From now on the state file cannot be replaced, so a state that is removed even for a moment stays removed.
    temporary = state.with_suffix(".state.tmp")
    temporary.unlink(missing_ok=True)
    (temporary / "occupied").mkdir(parents=True)
    for _ in range(2):
        again = space.node(replica.name, "", port=replica.port)
        assert strict(again)["copy"] == voter
        again.kill()


def test_other_ways_to_change_the_role_are_refused(space):
    group = Group(space)
    replica = group.nodes[1]
    with pytest.raises(redis.exceptions.ResponseError, match="wrong number|syntax"):
        order(replica, "127.0.0.1", 1, "x")
    primary = group.elect()
    poll(lambda: strict(replica)["promised"] == "1", 20, "the replica knows the epoch")
    for node, words in (replica, ["REPLICAOF", "NO", "ONE"]), (replica, ["SLAVEOF", "127.0.0.1", 1]), (primary, ["FAILOVER"]):
        with pytest.raises(redis.exceptions.ResponseError, match="SENTINEL FAILOVER"):
            ask(node, *words)
