"""Clusters of real processes for tests, ours, Debian's redis-server or both, and clients that write to them."""

import re
import threading
import time

import redis

from harness import HOLDFAST, SLOW, free_port, poll
from settling import settled

PLAIN = 'save ""\nrepl-diskless-sync-delay 0\n'


def slots_of(node):
    """CLUSTER SLOTS as text that all nodes agree on once they know the same: ranges, and who serves them."""
    with node.client(2) as client:
        rows = client.execute_command("CLUSTER SLOTS")
    if isinstance(rows, dict):  # redis-py's form
        rows = [[*slots, entry["primary"][:2], *sorted(r[:2] for r in entry["replicas"])] for slots, entry in rows.items()]
    return sorted(map(str, rows))


class Cluster:
    """Nodes with `cluster-enabled yes`. kinds: one for each node."""

    def __init__(self, space, kinds=(HOLDFAST,) * 6, conf="", timeout=1000, names="node"):
        self.space = space
        self.conf = f"{PLAIN}cluster-enabled yes\ncluster-node-timeout {timeout}\n{conf}"
        self.nodes = []
        for kind in kinds:
            self.add(kind, names)

    def add(self, kind=HOLDFAST, names="node", conf=""):
        bus = free_port()
        node = self.space.node(f"{names}{len(self.nodes)}", f"{self.conf}cluster-port {bus}\n{conf}", kind=kind)
        node.bus = bus
        node.kind = kind
        self.nodes.append(node)
        return node

    def restart(self, node):
        """Starts a node that has ended again, as it was."""
        again = self.space.node(node.name, port=node.port, kind=node.kind)
        again.bus, again.kind = node.bus, node.kind
        self.nodes[self.nodes.index(node)] = again
        return again

    def create(self, replicas=1):
        places = [f"127.0.0.1:{node.port}@{node.bus}" for node in self.nodes]
        said = self.manage("create", *places, "--cluster-replicas", replicas, "--cluster-yes")
        assert "[OK] All 16384 slots covered" in said, said
        self.wait_ok()
        return self

    def manage(self, command, *arguments, seconds=60, stdin=None):
        """What redis-cli --cluster prints."""
        return self.nodes[0].cli("--cluster", command, *arguments, seconds=seconds, stdin=stdin)

    def running(self):
        return [node for node in self.nodes if node.running()]

    def wait_ok(self, seconds=30):
        """All that run serve, see the same owners and replicas, and have settled."""

        def serves():
            if any("cluster_state:ok" not in node.pipeline([("CLUSTER", "INFO")])[0] for node in self.running()):
                return False
            if len({tuple(slots_of(node)) for node in self.running()}) != 1:
                return False
            return settled(self.running())

        poll(serves, seconds, "the cluster serves, and all agree", 0.05)

    def wait_acquainted(self):
        """After add-node: all know all by their ids, and the new one takes keys, which a redis-server does after 2 s."""
        ids = {node_id(node) for node in self.running()}
        poll(lambda: all(node_lines(node).keys() == ids for node in self.running()), 20, "all know each other")
        self.wait_ok()

    def primaries(self):
        return [node for node in self.running() if info(node)["role"] == "master"]

    def replicas_of(self, primary):
        return [node for node in self.running() if info(node).get("master_port") == primary.port]

    def client(self, **options):
        return redis.RedisCluster("127.0.0.1", self.running()[0].port, decode_responses=True, **options)


def info(node):
    return node.info("replication")


def node_id(node):
    def ask():
        reply = node.cli("CLUSTER", "MYID").strip()
        return reply if re.fullmatch("[0-9a-f]{40}", reply) else None

    return poll(ask, 20, "it says who it is, and is not loading a copy")


def node_lines(node):
    """CLUSTER NODES by id: lists of the fields behind it."""
    return {line.split()[0]: line.split()[1:] for line in node.cli("CLUSTER", "NODES").splitlines() if line}


class Writer:
    """A client that writes new keys all over the slots and remembers which writes were acknowledged.

    Follows redirections, and repeats a write until it is acknowledged. `errors` has the other errors with their number, and
    `longest` the longest time that one write has taken."""

    def __init__(self, nodes, name="w"):
        self.ports = [node.port for node in nodes]
        self.name = name
        self.acknowledged = 0
        self.errors = {}
        self.longest = 0.0
        self._clients = {}
        self._owners = {}
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def key(self, number):
        return f"{self.name}:{number}"

    def _client(self, port):
        if port not in self._clients:
            self._clients[port] = redis.Redis("127.0.0.1", port, socket_timeout=1 * SLOW, socket_connect_timeout=1 * SLOW)
        return self._clients[port]

    def call(self, number, *command):
        """Runs a command that names the key of this number, wherever that is. Raises after half a minute."""
        deadline = time.monotonic() + 30 * SLOW
        port, asking = self._owners.get(number % 64, self.ports[0]), False
        tries = 0
        while True:
            try:
                client = self._client(port)
                if asking:
                    with client.pipeline(transaction=False) as pipe:
                        return pipe.execute_command("ASKING").execute_command(*command).execute()[1]
                return client.execute_command(*command)
            except redis.exceptions.RedisError as error:
                redirected = re.match(r"(MOVED|ASK) \d+ \S*:(\d+)", str(error))
                if redirected:
                    port, asking = int(redirected[2]), redirected[1] == "ASK"
                    if not asking:
                        self._owners[number % 64] = port
                    continue
                word = re.sub(r"[0-9.:]+", "#", str(error))[:60]
                self.errors[word] = self.errors.get(word, 0) + 1
                tries += 1
                port, asking = self.ports[tries % len(self.ports)], False
                if time.monotonic() > deadline or self._stopping.is_set() and tries > 100:
                    raise
                time.sleep(0.01)

    def _run(self):
        number = 0
        while not self._stopping.is_set():
            begun = time.monotonic()
            self.call(number, "SET", self.key(number), number)
            self.longest = max(self.longest, time.monotonic() - begun)
            number += 1
            self.acknowledged = number

    def wait_for_more(self, count=50):
        """The deadline applies to every 50 writes, so that a busy machine does not fail the test."""
        goal = self.acknowledged + count
        while self.acknowledged < goal:
            step = min(goal, self.acknowledged + 50)
            poll(lambda: self.acknowledged >= step, 40, "a client writes")

    def stop(self):
        self._stopping.set()
        self._thread.join()

    def missing(self):
        """How many acknowledged writes the cluster does not have."""
        return sum(self.call(n, "GET", self.key(n)) != str(n).encode() for n in range(self.acknowledged))
