"""A group on machines of its own, any of whose processes and lines can fail. Needs what hosts.py needs."""

import contextlib
import os
import struct

import redis

from differential import Bare
from harness import BIN, SLOW, poll
from hosts import Network
from recording_clients import RecordingClient, RecordingReader
from settling import settled

DOWN_AFTER_MS = int(os.environ.get("HOLDFAST_DOWN_AFTER", "1000"))
LAYERS = [BIN / "libfaulty_disk.so", BIN / "libfaulty_clock.so"]
NODE = "protected-mode no\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n"


class Member:
    """A node or a sentinel, on a host of its own: so the two of a machine can lose sight of each other."""

    def __init__(self, space, role, number, host):
        self.space, self.role, self.name, self.host = space, role, f"{role}{number}", host
        self.folder = self.data = space.subfolder(self.name)
        self.environment = {}
        self.process = None

    def __repr__(self):
        return self.name

    def start(self, conf="", wait=True):
        """With the conf file that it has, unless another is given."""
        port = {"node": 6379, "sentinel": 26379}[self.role]
        with self.host:
            self.process = getattr(self.space, self.role)(self.name, conf, port=port, wait=wait, env=self.environment)

    def preload(self):
        """From its next start on its disk and clock obey disk() and clock()."""
        self.disk()
        self.clock(0)
        self.environment = {
            "LD_PRELOAD": " ".join(map(str, LAYERS)),
            "FAULTY_DISK_ROOT": str(self.folder.resolve()),
            "FAULTY_DISK_JOURNAL": "/dev/null",
            "FAULTY_DISK_RULES": f"{self.folder}.rules",
            "FAULTY_CLOCK": f"{self.folder}.clock",
        }

    def disk(self, *rules):
        """Rules of tests/support/disk_shim; none: it is well."""
        with open(f"{self.folder}.rules.new", "w") as file:
            file.writelines(rule + "\n" for rule in rules)
        os.replace(file.name, f"{self.folder}.rules")

    def clock(self, seconds):
        """From now on its calendar is off by so much."""
        with open(f"{self.folder}.clock", "ab+"):
            pass
        with open(f"{self.folder}.clock", "rb+") as file:
            file.write(struct.pack("q", seconds))

    @contextlib.contextmanager
    def client(self, timeout=2):
        with self.host, self.process.client(timeout) as client:
            yield client

    @property
    def endpoints(self) -> list[tuple[str, int]]:
        return [(self.host.address, self.process.port)]

    def pipeline(self, commands: list[tuple]) -> list:
        with self.host:
            return self.process.pipeline(commands, 2)

    def info(self):
        with self.client() as client:
            return client.info("replication")


class Machine:
    def __init__(self, name, node, sentinel):
        self.name, self.node, self.sentinel = name, node, sentinel
        self.members = [member for member in (node, sentinel) if member]

    def __repr__(self):
        return self.name


class FaultGroup:
    """Three machines with a sentinel each; the first `data` of them have a node. `layers`: disks and clocks can fail."""

    def __init__(self, space, ends, data=3, conf='save ""\n', layers=False):
        self.strict, self.logged = "strict-mode yes" in conf, "appendonly yes" in conf
        self.synced = "appendfsync always" in conf
        self.runs = 0
        hosts = ends.enter_context(Network(data + 3))
        self.nodes = [Member(space, "node", i + 1, hosts[i]) for i in range(data)]
        self.sentinels = [Member(space, "sentinel", i + 1, hosts[data + i]) for i in range(3)]
        self.members = self.nodes + self.sentinels
        self.machines = [
            Machine(f"machine{i + 1}", self.nodes[i] if i < data else None, self.sentinels[i]) for i in range(3)
        ]
        if layers:
            for member in self.members:
                member.preload()
        first = self.nodes[0].host.address
        for node in self.nodes:
            node.start(NODE + conf + (f"replicaof {first} 6379\n" if node is not self.nodes[0] else ""))
        for sentinel in self.sentinels:
            sentinel.start(f"port 26379\nsentinel monitor g {first} 6379 2\nsentinel down-after-milliseconds g {DOWN_AFTER_MS}\n")
        self.wait_whole(saved=True)

    def clients(self):
        """One on each machine, beside its node if it has one. They begin at once."""
        self.runs += 1
        clients = []
        for number, machine in enumerate(self.machines, 1):
            nearest = sorted(self.sentinels, key=lambda one: one is not machine.sentinel)
            addresses = [sentinel.host.address for sentinel in nearest]
            clients.append(RecordingClient(f"client{number}", machine.members[0].host, addresses, number / 2, f"run{self.runs}"))
        return clients

    def readers(self):
        """One at each node, for the keys of the last clients()."""
        return [RecordingReader(f"reader{i}", node.host, 1.5, f"run{self.runs}") for i, node in enumerate(self.nodes, 1)]

    def primary(self):
        """The node that says so itself and that all sentinels name; nothing while there is none."""
        named = set()
        for sentinel in self.sentinels:
            with sentinel.client() as client:
                address = client.sentinel_get_master_addr_by_name("g")
            named.add(address and address[0])
        node = next((node for node in self.nodes if {node.host.address} == named), None)
        return node if node and node.info()["role"] == "master" else None

    def wait_primary(self):
        return poll(self.primary, 60, "all agree on a primary", 0.05)

    def connect(self):
        """A connection to the primary, once all agree on one."""
        host = poll(self.primary, 60, "all agree on a primary").host
        with host:
            return Bare(6379, 30 * SLOW, host.address)

    def replicas(self):
        primary = self.primary()
        return [node for node in self.nodes if node is not primary]

    def counts(self, nodes):
        """Whether the copies that count are those of these nodes, and writes are answered."""
        infos = [node.info() for node in nodes]
        record = next((info["strict_record"] for info in infos if info.get("strict_state") in ("on", "alone", "unguarded")), "")
        return bool(record) and sorted(record.split(":")[3].split(",")) == sorted(info["strict_copy"] for info in infos)

    def machine_of(self, member):
        return next(machine for machine in self.machines if member in machine.members)

    def trouble(self, saved=False):
        """What is missing until all are up, in sync and known to each other; nothing if the group is whole."""
        primary = self.primary()
        if primary is None:
            return "no primary that all agree on"
        return settled(self.nodes, primary, self.sentinels, "g", strict=self.strict, saved=saved).pending

    def wait_whole(self, seconds=90, saved=False):
        """By default, this does not wait for state files and AOF rewrites, so that the next fault can interrupt them."""
        trouble = None

        def whole():
            nonlocal trouble
            try:
                trouble = self.trouble(saved)
            except (redis.exceptions.RedisError, OSError) as error:
                trouble = str(error)
            return trouble is None

        try:
            poll(whole, seconds, "the group is whole", 0.1)
        except AssertionError as failure:
            raise type(failure)(f"{failure}: {trouble}") from None

    def connect_only(self, *sides):
        """From now on two members reach each other only if a side has both. Nobody is told."""
        for one in self.members:
            one.host.lose(
                other.host for other in self.members
                if other is not one and not any(one in side and other in side for side in sides)
            )

    def heal(self):
        for member in self.members:
            member.host.lose([])
