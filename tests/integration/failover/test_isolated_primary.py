"""A primary that is cut off refuses writes before its successor takes any, and goes on by itself when it need not have."""

import os
import threading
import time

import pytest
import redis

import tiers
from differential import Bare
from faulty_disk import LAYER, Disk
from harness import HOLDFAST, REDIS, Group, poll, time_limit
from hosts import Network, available

CUT_SECONDS = float(os.environ.get("HOLDFAST_CUT_SECONDS", "20"))
GUARDED = os.environ.get("HOLDFAST_CUT_GUARD", "yes") != "no"  # without it this test must fail
DOWN_AFTER_MS = 3000
NODE = "save \"\"\nrepl-diskless-sync-delay 0\n"


class Writer:
    """A client on one host that writes to the primary which the sentinel there names, a new key each time."""

    def __init__(self, host, stop):
        self.host, self.stop = host, stop
        self.acknowledged = []  # (key, when it was sent, by which address)
        self.refusals = set()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        options = {"socket_timeout": 1, "socket_connect_timeout": 1, "decode_responses": True}
        with self.host:
            sentinel, primary, address = redis.Redis(self.host.address, 26379, **options), None, None
            while not self.stop.is_set():
                try:
                    if primary is None:
                        address = sentinel.sentinel_get_master_addr_by_name("g")
                        primary = redis.Redis(address[0], int(address[1]), **options)
                    sent = time.monotonic()  # not when the answer was read: this thread may have had to wait for that
                    key = f"{self.host.address}:{len(self.acknowledged)}:{sent}"
                    primary.set(key, 1)
                    self.acknowledged.append((key, sent, address[0]))
                    time.sleep(0.002)
                except (redis.exceptions.RedisError, OSError) as error:
                    self.refusals.add(str(error))
                    primary = None
                    time.sleep(0.05)


def start_group(space, hosts, sentinel_kind, conf):
    nodes, sentinels = [], []
    first = hosts[0].address
    for number, host in enumerate(hosts, 1):
        with host:
            follows = f"replicaof {first} 6379\n" if number > 1 else ""
            nodes.append(space.node(f"node{number}", NODE + "protected-mode no\nshutdown-timeout 0\n" + conf + follows, port=6379))
    for number, host in enumerate(hosts, 1):
        with host:
            sentinels.append(space.sentinel(
                f"sentinel{number}",
                f"port 26379\nsentinel monitor g {first} 6379 2\nsentinel down-after-milliseconds g {DOWN_AFTER_MS}\n",
                port=26379, kind=sentinel_kind))

    def settled():
        for host, sentinel in zip(hosts, sentinels):
            with host, sentinel.client() as client:
                state = client.sentinel_master("g")
                if (state["num-slaves"], state["num-other-sentinels"]) != (2, 2):
                    return False
        return True

    poll(settled, 30, "the sentinels know the group")
    return nodes


def info(host, node, section="replication"):
    with host, node.client() as client:
        return client.info(section)


@pytest.mark.ours
@pytest.mark.skipif(available() is not None, reason=str(available()))
@pytest.mark.parametrize("sentinel_kind", [HOLDFAST, tiers.long(REDIS)])
@pytest.mark.timing
def test_a_cut_loses_nothing_after_one_period(space, sentinel_kind):
    conf = f"isolated-primary-timeout {DOWN_AFTER_MS}\n" if GUARDED else ""
    with Network(3) as hosts:
        nodes = start_group(space, hosts, sentinel_kind, conf)
        stop = threading.Event()
        writers = [Writer(host, stop) for host in hosts]
        poll(lambda: all(len(writer.acknowledged) > 100 for writer in writers), 20, "clients write at every host")
        if GUARDED:
            poll(lambda: info(hosts[0], nodes[0])["known_sentinels"] == 3, 20, "the primary knows its sentinels")
        hosts[0].unplug()
        cut = time.monotonic()
        time.sleep(CUT_SECONDS)
        hosts[0].plug()
        healed = time.monotonic()

        def all_write_to_one():
            last = [writer.acknowledged[-1] for writer in writers]
            return min(when for _, when, _ in last) > healed + 1 and len({by for _, _, by in last}) == 1

        poll(all_write_to_one, 30, "writes go on at every host, to one primary")
        time.sleep(1)
        stop.set()
        for writer in writers:
            writer.thread.join()

        new = next(host for host in hosts if host.address == writers[0].acknowledged[-1][2])
        assert new is not hosts[0]
        with new, nodes[hosts.index(new)].client(timeout=40) as client:
            assert client.wait(2, 30000) == 2
            there = set(client.scan_iter(count=10000))
        acknowledged = [each for writer in writers for each in writer.acknowledged]
        lost = [(when - cut, by) for key, when, by in acknowledged if key not in there]
        late = [each for each in lost if each[0] > DOWN_AFTER_MS / 1000]
        print(f"{sentinel_kind}: {len(acknowledged)} writes acknowledged, {len(lost)} lost, {len(late)} of them later than "
              f"{DOWN_AFTER_MS} ms after the cut; the last one after {max(lost, default=(0, ''))[0]:.2f} s")
        time_limit(not late, late)
        assert {by for _, by in lost} <= {hosts[0].address}
        assert any("NOREPLICAS" in text for text in writers[0].refusals)
        for host, node in zip(hosts, nodes):
            with host, node.client() as client:
                assert set(client.scan_iter(count=10000)) == there


GUARD_MS = 2000


def guarded_group(space, sentinel_kind=HOLDFAST, guard=GUARD_MS, http=False, conf=""):
    """On loopback; whoever is stopped by a signal is silent, and its connections stay open."""
    conf += NODE + f"isolated-primary-timeout {guard}\nenable-debug-command yes\n"
    group = Group(space, down_after_ms=GUARD_MS, kind=sentinel_kind, node_kind=HOLDFAST, node_conf=conf, http=http)
    if guard:
        poll(lambda: group.primary.info("replication")["known_sentinels"] == len(group.sentinels), 10, "knows its sentinels")
    return group


def refused(client):
    try:
        client.set("key", "value")
        return None
    except redis.exceptions.ResponseError as error:
        return str(error) if str(error).startswith("NOREPLICAS") else None


class Steady:
    """Writes all the time, to whatever is the primary. Counts what the guard has refused."""

    def __init__(self, group):
        self.group, self.refused, self.written, self.stop = group, [], 0, threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self):
        clients = [node.client() for node in self.group.nodes]
        while not self.stop.is_set():
            for client in clients:
                try:
                    client.set("steady", self.written)
                    self.written += 1
                except redis.exceptions.ReadOnlyError:
                    pass
                except redis.exceptions.ResponseError as error:
                    self.refused.append(str(error))
                except (redis.exceptions.RedisError, OSError):
                    pass
            time.sleep(0.005)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *error):
        self.stop.set()
        self.thread.join()


@pytest.mark.ours
@pytest.mark.parametrize("sentinel_kind", [HOLDFAST, REDIS])
@pytest.mark.timing
def test_nothing_is_refused_while_all_is_well(space, sentinel_kind):
    """What an operator does to a running group, and what happens to one."""
    group = guarded_group(space, sentinel_kind, guard=0)
    with Steady(group) as load:
        for node in group.nodes:
            with node.client() as client:
                client.config_set("isolated-primary-timeout", GUARD_MS)
        time.sleep(GUARD_MS / 1000 + 1)
        with group.primary.client() as client:
            client.execute_command("DEBUG", "SLEEP", "1")  # as a disk that stops the executor
            for _ in range(30):
                client.execute_command("CLIENT", "KILL", "TYPE", "replica")
                time.sleep(0.1)
        for process in [*group.sentinels, *(node for node in group.nodes if node is not group.primary)]:
            process.pause()  # one after the other, as in a rolling restart
            time.sleep(0.7)
            process.resume()
            time.sleep(0.3)
        group.wait_settled()
        old = group.primary
        with group.sentinels[0].client() as client:
            client.execute_command("SENTINEL", "FAILOVER", group.name)
        new = group.wait_new_primary(old)
        time.sleep(GUARD_MS / 1000 + 1)
        assert new.info("replication")["isolated_primary_times"] == 0
    assert load.written > 100
    assert load.refused == []


@pytest.mark.ours
def test_refuses_when_all_others_are_gone_and_says_so(space):
    group = guarded_group(space, http=True)
    others = [*group.sentinels, *group.nodes[1:]]
    with group.primary.client() as client, group.primary.client() as blocked:
        client.set("expiring", 1, px=1500)
        last_heard = time.monotonic()
        for process in others:
            process.pause()
        silent = accepted = time.monotonic()

        def ended():
            nonlocal accepted
            sent = time.monotonic()
            if refused(client):
                return True
            accepted = sent
            return False

        poll(ended, 10, "writes are refused", 0.01)
        time_limit(time.monotonic() - last_heard > GUARD_MS / 1000 * 0.5)
        time_limit(accepted - silent < GUARD_MS / 1000)
        state = client.info("replication")
        assert (state["isolated_primary"], state["isolated_primary_cause"]) == (1, "silence")
        assert state["known_sentinels"] == 3 and state["heard_sentinels"] < 2
        assert client.get("key") == "value"
        poll(lambda: client.get("expiring") is None, 10, "a key expires all the same")
        with pytest.raises(redis.exceptions.ResponseError, match="NOREPLICAS"):
            blocked.blpop("list", 1)
        queue = client.pipeline()
        queue.incr("counter").incr("counter")
        with pytest.raises(redis.exceptions.ResponseError):
            queue.execute()
        assert client.get("counter") is None
        group.primary.wait_log("Refusing writes: all replicas and a majority")

        group.sentinels[0].resume()  # one of three is not enough
        group.sentinels[0].wait_ready()
        time.sleep(2)
        assert refused(client)
        client.config_set("isolated-primary-timeout", 0)
        assert not refused(client)
        client.config_set("isolated-primary-timeout", GUARD_MS)
        poll(lambda: refused(client), 10, "writes are refused again", 0.01)
        group.nodes[1].resume()
        poll(lambda: not refused(client), 10, "a replica that is back confirms the primary")
        group.primary.wait_log("Accepting writes again")


@pytest.mark.ours
def test_a_process_that_stood_still_does_not_trust_its_sockets(space):
    """No other can be promoted here, so it is still the primary; but it cannot know that."""
    group = guarded_group(space, conf="replica-priority 0\n")
    others = [*group.sentinels, *group.nodes[1:]]
    writer = Bare(group.primary.port, 30)
    with group.primary.client(timeout=30) as client:
        client.set("key", 0)
        group.primary.pause()
        time.sleep(GUARD_MS / 1000 + 1)
        writer.send("SET", "key", "value")  # lies in the socket when the process goes on
        for process in others:
            process.pause()  # so that nobody confirms it before all this is seen
        group.primary.resume()
        assert writer.read()[1].startswith(b"NOREPLICAS")
        assert client.get("key") == "0"
        assert client.info("replication")["isolated_primary_cause"] == "standstill"
        for process in others:
            process.resume()
        poll(lambda: not refused(client), 15, "confirmed by those who still name it")
    writer.close()


@pytest.mark.ours
@pytest.mark.skipif(not LAYER.exists(), reason="the layer is not built")
def test_a_write_that_the_disk_confirms_too_late_is_not_acknowledged(space):
    """Under `always` an answer waits for the disk. When that has it, somebody else may be the primary."""
    disk_seconds = 2 * GUARD_MS // 1000
    disk = Disk(space)
    node = disk.start(f"save \"\"\nappendonly yes\nappendfsync always\naof-journal no\nisolated-primary-timeout {GUARD_MS}\n")
    with node.client(timeout=20, single_connection_client=True) as writer, node.client() as sentinel:
        writer.set("key", "old")
        sentinel.publish("__sentinel__:hello", f"127.0.0.1,26379,{'5' * 40},1,g,127.0.0.1,{node.port},1")
        disk.rules(f"sync delay appendonlydir/* us={1_000_000 * disk_seconds}")
        began = time.monotonic()
        with pytest.raises(redis.exceptions.ConnectionError, match="closed"):
            writer.set("key", "new")
        time_limit(time.monotonic() - began < disk_seconds)
        disk.rules()
        node.wait_log("Refusing writes: all replicas .* 0 of 1 sentinels. Disconnected 1 clients")
        with node.client() as reader:
            assert reader.get("key") == "new", "nobody was told that it was not executed"
            assert refused(reader)


@pytest.mark.ours
@pytest.mark.parametrize("replicas", [0, 1])
def test_a_primary_with_a_shorter_time_than_its_sentinels_takes_writes_again(space, replicas):
    conf = 'save ""\nrepl-diskless-sync-delay 0\nisolated-primary-timeout 1000\n'
    group = Group(space, replicas=replicas, down_after_ms=30_000, node_conf=conf)
    others = [*group.sentinels, *group.nodes[1:]]
    with group.primary.client() as client:
        # A sentinel looks at INFO each 10 s, and pings by the primary's time from then on.
        poll(lambda: client.info("replication")["heard_sentinels"] == 3 and not refused(client), 30, "it takes writes")
        for process in others:
            process.pause()
        poll(lambda: refused(client), 10, "writes are refused")
        for process in others:
            process.resume()
        poll(lambda: not refused(client), 10, "writes are taken again")
        times = client.info("replication")["isolated_primary_times"]
        for _ in range(30):
            assert not refused(client)
            time.sleep(0.1)
        assert client.info("replication")["isolated_primary_times"] == times
