"""A sentinel group or a cluster on hosts of its own, with the tools that an operator has: files, configs and commands.

Both kinds offer the interface of FaultGroup, so the same events apply to them. In a cluster, primary() and replicas() refer to
the first shard, which has two replicas. Needs root, like hosts.py.
"""

import contextlib
import dataclasses
import functools
import pathlib
import shutil
from collections.abc import Iterator

import redis

from differential import Bare
from fault_group import DOWN_AFTER_MS, LAYERS, FaultGroup, Machine, Member
from harness import BIN, REDIS, SLOW, Failure, failover_timeout, poll
from hosts import Network
from settling import fields, settled

STANDALONE = 'protected-mode no\nsave ""\nrepl-diskless-sync-delay 0\n'
PORTS = {"node": 6379, "sentinel": 26379}
SPARE_HOSTS = 3
FILLER = "filler:"  # Keys with this prefix only take up memory, and may be evicted.
PATIENT_MS = int(10_000 * SLOW)
NODE = "protected-mode no\nrepl-diskless-sync-delay 0\nrdbcompression no\n"
PERSISTENCE = {
    "cache": 'save ""\nrdb-del-sync-files yes\n',
    "rdb": "save 3600 1\n",
    "aof": 'save ""\nappendonly yes\n',
    "always": 'save ""\nappendonly yes\nappendfsync always\n',
}


class Refused(redis.exceptions.RedisError):
    """An error reply."""


def decoded(reply):
    """Converts a reply of Bare to plain Python values, and raises Refused for an error."""
    if reply[0] == "-":
        raise Refused(reply[1].decode())
    if len(reply) == 1:
        return None
    if reply[0] == "*":
        return [decoded(item) for item in reply[1]]
    return int(reply[1]) if reply[0] == ":" else reply[1].decode("latin-1")


@dataclasses.dataclass(frozen=True)
class Setup:
    mode: str  # plain, strict or cluster
    persistence: str  # a key of PERSISTENCE
    joined: bool = False  # whether the members find each other by `group-name`
    proxied = False

    def __str__(self):
        return f"{self.mode}-{'joined-' if self.joined else ''}{self.persistence}"

    @classmethod
    def named(cls, name):
        return cls(*name.replace("-joined", "").split("-"), joined="-joined" in name)

    @property
    def conf(self):
        return NODE + PERSISTENCE[self.persistence] + ("strict-mode yes\n" if self.mode == "strict" else "")

    @property
    def kind(self) -> type:
        return ShardedCluster if self.mode == "cluster" else JoinedDeployment if self.joined else SentinelGroup

    def deploy(self, space, ends, programs=BIN, start=True):
        """`programs` is a directory with Holdfast's programs, or REDIS. `ends` is an ExitStack that removes the hosts."""
        deployment = self.kind(space, ends, self, programs)
        if start:
            deployment.create()
        return deployment


class Instance(Member):
    """A member that can change its host and its programs. A node keeps its data apart from its config file and server log."""

    def __init__(self, space, role, name, host, programs, template):
        super().__init__(space, role, name, host)
        self.programs, self.template = programs, template
        self.launcher = None  # A function that returns the program to run in place of the given one.
        self.ran_other_programs = False  # since the ledger's round began
        self.conf = self.folder / f"{self.name}.conf"
        self.log = self.folder / f"{self.name}.log"
        self.data = self.folder / "data"
        self.data.mkdir(exist_ok=True)
        if all(layer.exists() for layer in LAYERS) and programs != REDIS:
            self.preload()
            self.environment["FAULTY_DISK_ROOT"] = str(self.data.resolve())
        if not self.conf.exists():
            self.regenerate()

    @property
    def address(self):
        return self.host.address

    def running(self):
        return self.process is not None and self.process.running()

    def note(self, text):
        """Adds a line to the server log, so that a failure shows what the test did in between."""
        with open(self.log, "a") as log:
            log.write(f"=== {text}\n")

    def start(self, *options):
        """Returns once the port is open. The node may be loading or unconfirmed for much longer."""
        kind = REDIS if self.programs == REDIS else str(self.programs / f"holdfast-{self.role}")
        if self.launcher:
            kind = self.launcher(kind)
        if self.role == "node":
            options = ("--dir", self.data, *options)
            # The ledger checks settings in every setup. No rewrite copies this to the files, which other programs must read too.
            self.environment["HOLDFAST_REPLICATE_SETTINGS"] = "yes"
        self.ran_other_programs |= self.programs != BIN
        self.note(f"start at {self.address}")
        with self.host:
            launch = getattr(self.space, self.role)
            self.process = launch(self.name, "", *options, port=PORTS[self.role], kind=kind, wait=False, env=self.environment)
        poll(self._listens, 30, f"{self} opens its port")

    def _listens(self):
        if not self.running():
            raise Failure(f"{self} exited with {self.process.child.returncode} at its start")
        with self.host:
            Bare(PORTS[self.role], 1, self.address).close()
        return True

    def stop(self):
        self.note("SIGTERM")
        code = self.process.stop()
        assert code == 0, f"{self} exited with {code}"

    def kill(self):
        self.note("SIGKILL")
        self.process.kill()

    @contextlib.contextmanager
    def connection(self, timeout: float) -> Iterator[Bare]:
        with self.host, contextlib.closing(Bare(PORTS[self.role], timeout, self.address)) as connection:
            yield connection

    def pipeline(self, commands, timeout=10):
        try:
            with self.connection(timeout * SLOW) as connection:
                connection.send_all(commands)
                return [decoded(connection.read()) for _ in commands]
        except EOFError as error:
            raise ConnectionResetError(error) from None

    def call(self, *words):
        return self.pipeline([words])[0]

    def insist(self, *words):
        """Repeats a command until it is accepted, as an operator would."""
        self.note(" ".join(map(str, words)))

        def accepted() -> list:
            try:
                return [self.call(*words)]
            except Refused as error:
                if "which this node does not save" not in str(error):
                    raise
                return ["OK"]  # A cache has rewritten its file, but has no place for the ledger's settings.

        return poll(accepted, 60, f"{self} accepts {' '.join(map(str, words))}", 0.1)[0]

    def info(self, section="replication"):
        lines = self.pipeline([("INFO", section)], 2)[0].splitlines()
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def follows(self, primary):
        info = self.info()
        return (info.get("master_host"), info.get("master_link_status")) == (primary.address, "up")

    def wait_rewritten(self):
        busy = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
        poll(lambda: all(self.info("persistence")[name] == "0" for name in busy), 60, f"{self} has rewritten its AOF")

    def dataset(self):
        """Returns all keys except the fillers. They are lists, and come with their elements."""
        first = [("READONLY",)] if "cluster-enabled yes" in self.template else []
        keys = [key for key in self.call("KEYS", "*") if not key.startswith(FILLER)]
        values = self.pipeline(first + [("LRANGE", key, 0, -1) for key in keys])[len(first):]
        return dict(zip(keys, map(tuple, values)))

    def regenerate(self, text=None):
        """Regenerates the config file, by default from its template, like a container's entry point. A sentinel loses its state."""
        self.note("config regenerated")
        for path in self.folder.glob(f"{self.conf.name}*"):
            path.unlink()
        self.conf.write_text(text or self.template)

    def remove(self, *patterns):
        self.note(f"removed {' '.join(patterns)}")
        for path in [path for pattern in patterns for path in self.data.glob(pattern)]:
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def plant(self, rdb):
        """Puts an RDB file in place of the data files."""
        self.remove("appendonlydir")
        self.note("RDB file planted")
        (self.data / "dump.rdb").write_bytes(rdb)


class Deployment(FaultGroup):
    """`shards` lists the nodes of each shard, and `tags` has a hash tag for each."""

    OTHER_HOSTS = 0

    def __init__(self, space, ends, setup, programs, members):
        self.space, self.setup, self.programs = space, setup, programs
        self.strict, self.cluster = setup.mode == "strict", setup.mode == "cluster"
        self.logged, self.synced = setup.persistence in ("aof", "always"), setup.persistence == "always"
        self.hosts = ends.enter_context(Network(members + SPARE_HOSTS + self.OTHER_HOSTS))
        self.nodes, self.sentinels, self.shards, self.proxies = [], [], [], []
        self.guests = []  # Processes that do not belong to the deployment, or only for a while.
        ends.callback(self.kill_all)

    @property
    def members(self):
        return self.nodes + self.sentinels

    @functools.cached_property
    def machines(self):
        sentinels = self.sentinels or [None] * 3
        return [Machine(f"machine{i + 1}", node, sentinel) for i, (node, sentinel) in enumerate(zip(self.shards[0], sentinels))]

    def instance(self, *arguments: object) -> Instance:
        return Instance(self.space, *arguments)

    def fill(self) -> None:
        """Fills the memory of a deployment that evicts keys."""

    def complaints(self) -> list[str]:
        """Returns what has gone wrong since the last call, apart from the data."""
        return []

    def kill_all(self):
        for member in self.members + self.guests + self.proxies:
            if member.process:
                member.process.kill()

    def spare_host(self):
        used = [member.host for member in self.members + self.guests]
        return next(host for host in self.hosts if host not in used)

    @contextlib.contextmanager
    def guest(self, role, name, template, programs=None, host=None):
        """Yields another instance, not yet started, and removes it with its files afterwards."""
        guest = self.instance(role, f"-{name}", host or self.spare_host(), programs or self.programs, template)
        guest.remove("*")
        guest.regenerate()
        self.guests.append(guest)
        yield guest
        if guest.process:
            guest.kill()
        self.guests.remove(guest)

    def add(self, node):
        """Counts a guest as a node of the first shard."""
        self.nodes.append(node)
        self.shards[0].append(node)

    def drop(self, node):
        self.nodes.remove(node)
        self.shards[0].remove(node)

    def primary(self):
        return self.primary_of(self.shards[0])

    def primaries(self):
        return [poll(lambda shard=shard: self.primary_of(shard), 60, "all agree on a primary", 0.05) for shard in self.shards]

    def replicas(self):
        primary = self.wait_primary()
        return [node for node in self.shards[0] if node is not primary]

    def wait_successor(self, old):
        return poll(lambda: (new := self.primary()) is not old and new, 90, f"a replica takes over from {old}", 0.05)

    def wait_replicated(self, without=()):
        """Waits until the replicas have all that their primaries have now."""
        if all(node in without for node in self.nodes):
            return
        for shard, primary in zip(self.shards, self.primaries()):
            offset = int(poll(primary.info, 60, f"{primary} replies")["master_repl_offset"])
            for node in shard:
                if node is not primary and node not in without:
                    poll(lambda: int(node.info()["master_repl_offset"]) >= offset, 60, f"{node} catches up with {primary}")

    def dataset(self):
        parts = [poll(lambda node=node: [node.dataset()], 30, f"{node} serves reads")[0] for node in self.primaries()]
        return {key: value for part in parts for key, value in part.items()}

    def without_fast_down(self) -> contextlib.AbstractContextManager:
        """Gives a crashed primary the time to restart before it is replaced."""
        return contextlib.nullcontext()

    @contextlib.contextmanager
    def patient(self):
        """Lengthens the failure detection, so that a busy machine cannot turn planned work into an unplanned failover."""
        self.set_timeout(PATIENT_MS)
        yield
        self.set_timeout(DOWN_AFTER_MS)


class SentinelGroup(Deployment):
    """Three nodes and three sentinels. Their templates name the first node as the primary."""

    tags = ["{g}"]

    def __init__(self, space, ends, setup, programs):
        super().__init__(space, ends, setup, programs, 6)
        first = self.hosts[0].address
        for i in range(3):
            template = self.node_conf(first if i else None)
            self.nodes.append(self.instance("node", i + 1, self.hosts[i], programs, template))
            self.sentinels.append(self.instance("sentinel", i + 1, self.hosts[3 + i], programs, self.sentinel_conf(first)))
        self.shards = [list(self.nodes)]

    def node_conf(self, primary):
        return self.setup.conf + (f"replicaof {primary} 6379\n" if primary else "")

    def sentinel_conf(self, primary):
        return f"port 26379\nsentinel monitor g {primary} 6379 2\n{self.timeouts()}"

    def lone_sentinel_conf(self, primary):
        """Returns the config for the only sentinel of another group with the same name."""
        return f"port 26379\nsentinel monitor g {primary} 6379 1\n{self.timeouts()}"

    def timeouts(self):
        return f"sentinel down-after-milliseconds g {DOWN_AFTER_MS}\nsentinel failover-timeout g {failover_timeout(self.programs)}\n"

    def create(self):
        for node in self.nodes:
            node.start()
        if self.programs == REDIS:  # Its sentinels look for new replicas only every ten seconds.
            poll(lambda: all(node.follows(self.nodes[0]) for node in self.nodes[1:]), 60, "the replicas are in sync")
        for sentinel in self.sentinels:
            sentinel.start()
        self.wait_whole(saved=True)

    def primary_of(self, shard):
        """Returns the node that all running sentinels name, if it agrees. Without sentinels, only the nodes are asked."""
        named = {(one.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "g") or [None])[0] for one in self.sentinels if one.running()}
        found = [node for node in shard if named <= {node.address} and node.running() and node.info()["role"] == "master"]
        return found[0] if len(found) == 1 else None

    def counts(self, nodes):
        infos = [node.info() for node in nodes]
        primary = next((info for info in infos if info.get("strict_state") in ("on", "alone")), None)
        return (primary is not None and int(primary["strict_voters"]) == len(nodes)
                and all(info.get("strict_copy", "none") in primary["strict_record"] for info in infos))

    def known(self, sentinel):
        """Returns the replicas and the other sentinels that a sentinel knows."""
        return [fields(one) for kind in ("REPLICAS", "SENTINELS") for one in sentinel.call("SENTINEL", kind, "g")]

    def trouble(self, saved=False):
        primary = self.primary()
        if primary is None:
            return "there is no primary that all agree on"
        primary.call("DBSIZE")
        if pending := settled(self.nodes, primary, self.sentinels, "g", strict=self.strict, saved=saved, identified=saved).pending:
            return pending
        for sentinel in self.sentinels:
            sentinel.call("SENTINEL", "CKQUORUM", "g")
        return None

    def set_timeout(self, milliseconds):
        for sentinel in self.sentinels:
            sentinel.insist("SENTINEL", "SET", "g", "down-after-milliseconds", milliseconds)

    def fail_over(self, replica):
        old = self.wait_primary()
        choice = () if self.programs == REDIS else ("TO", replica.address, 6379)
        self.sentinels[0].insist("SENTINEL", "FAILOVER", "g", *choice)
        return self.wait_successor(old)

    def forget_departed(self):
        """Makes the sentinels forget the addresses that no member has any more."""
        present = {member.address for member in self.members}

        def forgotten():
            gone = [(sentinel, one) for sentinel in self.sentinels for one in self.known(sentinel) if one["ip"] not in present]
            for sentinel, one in gone:
                if sentinel.programs == REDIS:
                    sentinel.call("SENTINEL", "RESET", "g")
                else:
                    sentinel.call("SENTINEL", "FORGET", "g", one["ip"], one["port"])
            return not gone

        poll(forgotten, 60, "the sentinels forget the members that have left", 0.2)

    def replica_conf(self):
        return self.node_conf(self.wait_primary().address)

    def admit(self, node):
        """Waits for a node that was started with replica_conf()."""
        poll(lambda: node.follows(self.wait_primary()), 60, f"{node} is in sync", 0.05)


class JoinedDeployment(SentinelGroup):
    """All members have the same config. One name resolves to their addresses, through a hosts file that only they see."""

    JOIN = "group-name g\ngroup-members members.test\ngroup-size 3\n"
    EXEC = "exec"

    def __init__(self, space, ends, setup, programs):
        super().__init__(space, ends, setup, programs)
        self.hosts_file = space.folder / "hosts"
        self.dns_is_current = True  # whether each start of a member updates the name
        for member in self.members:
            member.launcher = self.launcher
            member.environment["RESOLV_MULTI"] = "on"

    def node_conf(self, primary):
        return self.setup.conf + self.JOIN

    def sentinel_conf(self, primary):
        return f"port 26379\n{self.JOIN}{self.timeouts()}"

    def names(self, members: list[Instance]) -> str:
        return "".join(f"{member.address} members.test\n" for member in members)

    def publish(self, members):
        self.hosts_file.write_text(self.names(members))  # The file is mounted.

    def launcher(self, program):
        if self.dns_is_current:
            self.publish(self.members)
        path = self.space.folder / f"{pathlib.Path(program).name}-with-hosts"
        script = f'mount --bind {self.hosts_file} /etc/hosts && {self.EXEC} {program} "$@"'
        new = path.with_name(f"{path.name}.new")  # A process that is still starting must not read a truncated script.
        new.write_text(f"#!/bin/sh\nexec unshare -m sh -c '{script}' sh \"$@\"\n")
        new.chmod(0o755)
        return str(new.replace(path))


class ShardedCluster(Deployment):
    """Three shards, of three, two and two nodes."""

    tags = ["{b}", "{c}", "{a}"]
    SLOTS = [(0, 5460), (5461, 10922), (10923, 16383)]

    def __init__(self, space, ends, setup, programs):
        super().__init__(space, ends, setup, programs, 7)
        self.nodes = [self.instance("node", i + 1, self.hosts[i], programs, self.replica_conf()) for i in range(7)]
        self.shards = [self.nodes[:3], self.nodes[3:5], self.nodes[5:]]

    def replica_conf(self):
        return self.setup.conf + f"cluster-enabled yes\ncluster-node-timeout {DOWN_AFTER_MS}\ncluster-allow-replica-migration no\n"

    def create(self):
        for node in self.nodes:
            node.start()
        for epoch, (shard, slots) in enumerate(zip(self.shards, self.SLOTS), 1):
            shard[0].insist("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            shard[0].insist("CLUSTER", "ADDSLOTSRANGE", *slots)
        for i, node in enumerate(self.nodes):
            for other in self.nodes[:i]:
                node.insist("CLUSTER", "MEET", other.address, 6379)
        for primary, *replicas in self.shards:
            for replica in replicas:
                replica.insist("CLUSTER", "REPLICATE", primary.call("CLUSTER", "MYID"))
        self.wait_whole(saved=True)

    @staticmethod
    def known(node):
        """Returns the lines of CLUSTER NODES, split into fields."""
        return [line.split() for line in node.call("CLUSTER", "NODES").splitlines()]

    def primary_of(self, shard):
        """Returns the node that owns the shard's slots in its own view and in that of the other shards' nodes."""
        slots = "-".join(map(str, self.SLOTS[self.shards.index(shard)]))
        witnesses = [node for node in self.nodes if node not in shard and node.running()]
        named = {line[0] for node in witnesses for line in self.known(node) if slots in line[8:]}
        for node in shard:
            if node.running():
                own = next(line for line in self.known(node) if "myself" in line[2])
                if named == {own[0]} and slots in own[8:]:
                    return node
        return None

    def trouble(self, saved=False):
        roles = {}
        for shard in self.shards:
            primary = self.primary_of(shard)
            if primary is None:
                return f"there is no primary among {shard} that all agree on"
            primary.call("DBSIZE")
            if pending := settled(shard, primary, saved=saved).pending:
                return pending
            for node in shard:
                roles[node.call("CLUSTER", "MYID")] = "master" if node is primary else "slave"
        for node in self.nodes:
            if "cluster_state:ok" not in node.call("CLUSTER", "INFO"):
                return f"the cluster is down at {node}"
            known = self.known(node)
            if {line[0]: line[2].removeprefix("myself,") for line in known} != roles or any(l[7] != "connected" for l in known):
                return f"{node} knows {[(line[1], line[2], line[7]) for line in known]}"
        return None

    def set_timeout(self, milliseconds):
        for node in self.nodes:
            node.insist("CONFIG", "SET", "cluster-node-timeout", milliseconds)
            node.insist("CONFIG", "REWRITE")

    def fail_over(self, replica):
        old = self.wait_primary()
        replica.insist("CLUSTER", "FAILOVER")
        return self.wait_successor(old)

    def forget_departed(self):
        """Makes the nodes forget the IDs that no member has any more."""
        present = {node.insist("CLUSTER", "MYID") for node in self.nodes}

        def forgotten():
            gone = [(node, line[0]) for node in self.nodes for line in self.known(node) if line[0] not in present]
            for node, name in gone:
                node.call("CLUSTER", "FORGET", name)
            return not gone

        poll(forgotten, 60, "the cluster forgets the nodes that have left", 0.2)

    def admit(self, node):
        """Adds an empty node as a replica of the first shard."""
        primary = self.wait_primary()
        for other in self.nodes:
            if other is not node and other.running():
                node.insist("CLUSTER", "MEET", other.address, 6379)
        node.insist("CLUSTER", "REPLICATE", primary.insist("CLUSTER", "MYID"))
        poll(lambda: node.follows(primary), 60, f"{node} is in sync", 0.05)
