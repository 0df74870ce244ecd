"""A cluster on five hosts whose network is cut in several ways, with clients on both sides.

Each host has a primary and the replica of another. Whatever is cut: what a majority's side has acknowledged stays; a primary that
is cut off takes no write once cluster-node-timeout has passed; and all agree after the healing. HOLDFAST_LONG adds cases.
"""

import os
import re
import threading
import time
import warnings

import pytest
import redis
from redis.crc import key_slot

from harness import Server, Workspace, poll, redis_cli, time_limit
from hosts import Network, available

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
LONG = bool(os.environ.get("HOLDFAST_LONG"))
HOSTS = 5
TIMEOUT = 1.5  # seconds
CONF = f'save ""\nrepl-diskless-sync-delay 0\nprotected-mode no\ncluster-enabled yes\ncluster-node-timeout {TIMEOUT * 1000:.0f}\n'
IN_FLIGHT = 1  # seconds: how long before a cut a write may have been made that its replica does not have


def first_slot(shard):
    """redis-cli gives the first primary the first slots, and so on."""
    return round(shard * 16384 / HOSTS)


def tag_of(shard):
    """A hash tag among the first slots of a shard."""
    return next(str(n) for n in range(100_000) if 1 <= key_slot(str(n).encode()) - first_slot(shard) < 30)


class Cluster:
    """primaries[i] is on hosts[i], and its replica two hosts further on."""

    def __init__(self, space, hosts):
        self.hosts = hosts
        self.primaries = [self.start(space, f"primary{i}", host, 7000) for i, host in enumerate(hosts)]
        self.replicas = [self.start(space, f"replica{i}", hosts[(i + 2) % HOSTS], 7001) for i in range(HOSTS)]
        places = [f"{host.address}:7000" for host in hosts]
        said = self.manage("create", *places, "--cluster-yes")
        assert "[OK] All 16384 slots covered" in said, said
        for node in self.replicas:
            self.ask(self.primaries[0], "CLUSTER", "MEET", node.host.address, 7001)
        for node, primary in zip(self.replicas, self.primaries):
            name = self.ask(primary, "CLUSTER", "MYID")
            poll(lambda: self.ask(node, "CLUSTER", "REPLICATE", name) == "OK", 20, "the replica knows its primary")
        self.wait_agreed()

    def start(self, space, name, host, port):
        with host:
            node = space.node(name, CONF, port=port)
        node.host = host
        node.connection = redis.Redis("127.0.0.1", port, socket_timeout=20, decode_responses=True)
        node.connection.response_callbacks.clear()
        return node

    def ask(self, node, *command):
        """The reply as it comes."""
        with node.host:
            return node.connection.execute_command(*command)

    def manage(self, *command, at=0):
        with self.hosts[at]:
            return redis_cli(7000, "--cluster", *command, seconds=60)

    def role(self, node):
        return self.ask(node, "ROLE")[0]

    def refuses_writes(self, shard):
        try:
            self.ask(self.primaries[shard], "SET", f"{{{tag_of(shard)}}}:probe", "value")
        except redis.exceptions.ResponseError:
            return True
        return False

    def wait_agreed(self):
        """All serve, see the same owners and replicas, and each replica's link is up. Returns how long that took."""
        nodes, began = self.primaries + self.replicas, time.monotonic()

        def agreed():
            if any("cluster_state:ok" not in self.ask(node, "CLUSTER", "INFO") for node in nodes):
                return False
            views = {str(self.ask(node, "CLUSTER", "SLOTS")) for node in nodes}
            return len(views) == 1 and all("link_status:down" not in self.ask(node, "INFO", "replication") for node in nodes)

        poll(agreed, 60, "all agree", 0.05)
        return time.monotonic() - began

    def restore(self):
        """Every primary gets its place back."""
        for node in self.primaries:
            if self.role(node) == "slave" and not self.fail_over(node):
                warnings.warn(f"the manual failover to {node.name} is repeated:\n{node.log()[-4000:]}", stacklevel=1)
                assert self.fail_over(node), node.log()[-4000:]
        self.wait_agreed()

    def fail_over(self, node: Server) -> bool:
        """Returns false if the replica gave up, as it does after 5 s. An overloaded machine can need longer for the election."""
        self.wait_agreed()
        logged = len(node.log())
        assert self.ask(node, "CLUSTER", "FAILOVER") == "OK"
        poll(lambda: self.role(node) == "master" or "The manual failover timed out" in node.log()[logged:], 20,
             f"{node.name} takes over again, or gives up")
        return self.role(node) == "master"


class Writer:
    """A client on a host that writes new keys of one shard, wherever that is served."""

    def __init__(self, cluster, host, shard):
        self.host, self.shard = cluster.hosts[host], shard
        self.acknowledged = []  # (key, when it was sent, by which address)
        self._places = [(self.host.address, 7000), *((other.address, 7000) for other in cluster.hosts)]
        self._tag = tag_of(shard)
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        clients, place, turn = {}, self._places[0], 0
        with self.host:
            while not self._stopping.is_set():
                if place not in clients:
                    clients[place] = redis.Redis(*place, socket_timeout=0.5, socket_connect_timeout=0.5)
                key, sent = f"{{{self._tag}}}:{self.host.address}:{time.monotonic_ns()}", time.monotonic()
                try:
                    clients[place].set(key, "value")
                    self.acknowledged.append((key, sent, place))
                    time.sleep(0.005)
                except redis.exceptions.RedisError as error:
                    moved = re.match(r"MOVED \d+ (\S+):(\d+)", str(error))
                    turn += 1
                    place = (moved[1], int(moved[2])) if moved else self._places[turn % len(self._places)]
                    time.sleep(0.01)

    def wait_for_more(self, what):
        began = time.monotonic()
        poll(lambda: self.acknowledged and self.acknowledged[-1][1] > began, 30, f"{what}: shard {self.shard} takes writes")

    def stop(self):
        self._stopping.set()
        self._thread.join()


def lost_writes(cluster, writers):
    """Acknowledged writes that are gone: (when they were sent, by which address)."""
    lost = []
    with cluster.hosts[0]:
        for writer in writers:
            place = next(place for _, _, place in reversed(writer.acknowledged))
            with redis.Redis(*place) as client, client.pipeline(transaction=False) as pipe:
                for key, _, _ in writer.acknowledged:
                    pipe.exists(key)
                lost += [(sent, place) for (_, sent, place), found in zip(writer.acknowledged, pipe.execute()) if not found]
    return lost


@pytest.fixture(scope="module")
def shared():
    network = Network(HOSTS)
    with network as hosts, Workspace() as space:
        network.add_switch("other")
        yield Cluster(space, hosts)


@pytest.fixture
def cluster(shared):
    shared.restore()
    return shared


def endure(cluster, cut_off, cut, heal, meanwhile=lambda: None):
    """Cuts these hosts off, and heals once the others serve all slots and `meanwhile` has returned."""
    outside = next(i for i in range(HOSTS) if i not in cut_off)
    inner = [Writer(cluster, i, i) for i in cut_off]
    outer = [Writer(cluster, outside, shard) for shard in {*cut_off, outside}]
    for writer in inner + outer:
        writer.wait_for_more("before the cut")
    cut()
    begun = time.monotonic()
    try:
        for i in cut_off:
            poll(lambda: cluster.role(cluster.replicas[i]) == "master", 30, "the replica takes over", 0.01)
        for writer in outer:
            writer.wait_for_more("at the majority's side")
        served = time.monotonic() - begun
        meanwhile()
        for i in cut_off:
            poll(lambda: cluster.refuses_writes(i), 30, "the isolated primary refuses writes")
        for writer in inner:
            _, sent, place = writer.acknowledged[-1]
            time_limit(sent < begun + TIMEOUT, f"{place} took a write {sent - begun:.3f} s after the cut")
    finally:
        heal()
    agreed = cluster.wait_agreed()
    for writer in inner + outer:
        writer.wait_for_more("after the healing")
        writer.stop()
    lost = lost_writes(cluster, inner + outer)
    print(f"cut off: {cut_off}; all slots served after {served:.2f} s, all agreed {agreed:.2f} s after the healing; "
          f"{sum(len(writer.acknowledged) for writer in inner + outer)} writes, {len(lost)} lost")
    isolated = {(cluster.hosts[i].address, 7000) for i in cut_off}
    assert all(place in isolated for _, place in lost), lost
    time_limit(all(begun - IN_FLIGHT < sent < begun + TIMEOUT for sent, _ in lost), lost)
    for i in cut_off:
        assert cluster.role(cluster.primaries[i]) == "slave"


def test_a_minority_with_two_primaries(cluster):
    """They go on talking to each other."""
    def cut():
        for host in cluster.hosts[:2]:
            host.plug("other")

    def heal():
        for host in cluster.hosts[:2]:
            host.plug()

    endure(cluster, [0, 1], cut, heal)


@pytest.mark.parametrize("how", ["mute", "deaf"] if LONG else ["deaf"])
def test_one_direction(cluster, how):
    """A primary that others do not hear, or that does not hear them."""
    victim, others = cluster.hosts[2], [host for host in cluster.hosts if host is not cluster.hosts[2]]

    def lose(between):
        for sender, receivers in between:
            sender.lose(receivers)

    cut, heal = {
        "mute": ([(victim, others)], [(victim, [])]),
        "deaf": ([(host, [victim]) for host in others], [(host, []) for host in others]),
    }[how]
    endure(cluster, [2], lambda: lose(cut), lambda: lose(heal))


def test_a_cable_that_comes_and_goes(cluster):
    """Each write that is lost was taken behind the cut cable."""
    host, cuts = cluster.hosts[4], []
    writers = [Writer(cluster, 4, 4), Writer(cluster, 0, 4), Writer(cluster, 0, 0)]
    for writer in writers:
        writer.wait_for_more("before")
    for share in (0.1, 0.5, 0.9, 1.1, 2, 0.3, 1.5, 0.7, 1, 1.2) if LONG else (0.9, 1.1):  # of the timeout
        host.unplug()
        cuts.append(time.monotonic())
        time.sleep(share * TIMEOUT)
        host.plug()
        time.sleep((1.3 - share / 2) * TIMEOUT)
    agreed = cluster.wait_agreed()
    for writer in writers:
        writer.wait_for_more("afterwards")
        writer.stop()
    lost = lost_writes(cluster, writers)
    print(f"{len(cuts)} cuts; all agreed after {agreed:.2f} s; {sum(len(w.acknowledged) for w in writers)} writes, {len(lost)} lost")
    for sent, place in lost:
        assert place[0] == host.address, place
        time_limit(any(begun - IN_FLIGHT < sent < begun + TIMEOUT for begun in cuts), sent)


def test_a_primary_alone_whose_slots_move_meanwhile(cluster):
    """It comes back to a cluster in which another shard has some of them. The last test: it may follow either."""
    def reshard():
        """As redis-cli does it, which would wait for the nodes that are cut off."""
        source, target = cluster.replicas[0], cluster.primaries[1]
        names = {node: cluster.ask(node, "CLUSTER", "MYID") for node in (source, target)}
        for slot in range(30):
            cluster.ask(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", names[source])
            cluster.ask(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", names[target])
            while keys := cluster.ask(source, "CLUSTER", "GETKEYSINSLOT", slot, 1000):
                cluster.ask(source, "MIGRATE", target.host.address, 7000, "", 0, 10000, "KEYS", *keys)
            for node in (target, source):
                cluster.ask(node, "CLUSTER", "SETSLOT", slot, "NODE", names[target])

    endure(cluster, [0], cluster.hosts[0].unplug, cluster.hosts[0].plug, reshard)
