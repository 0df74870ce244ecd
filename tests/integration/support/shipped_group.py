"""Runs the sample config files on three hosts, with a proxy and its clients on a fourth. Needs what hosts.py needs."""

import contextlib
import itertools
import random
import re
import subprocess
import threading
import time

import samples
from fault_group import FaultGroup, Machine, Member
from faulty_disk import LAYER, power_cut
from harness import ROOT, Server, Workspace, patience, poll
from hosts import Host, Network
from proxies import PlainClient

OPEN = "bind *\nprotected-mode no\n"  # in namespaces that reach only each other
NO_WAITING = "repl-diskless-sync-delay 0\nshutdown-timeout 0\n"
THREADS = "io-threads 2\n"  # `auto` starts none on a small machine.
KEY = re.compile(rb"write:(\d+);")


def classic(role: str, addresses: list[str], is_first: bool = False) -> str:
    """Returns a sample of configs/ for a classic group on these hosts, of which the first has the primary."""
    text = (ROOT / f"configs/{role}.conf").read_text().replace("mymaster", "g")
    if role == "proxy":
        return re.sub(r"(?m)^proxy-sentinel .*\n", "".join(f"proxy-sentinel {address} 26379\n" for address in addresses), text)
    if role == "sentinel":
        return re.sub(r"(?m)^sentinel monitor .*", f"sentinel monitor g {addresses[0]} 6379 2", text) + OPEN
    return text + OPEN + ("" if is_first else f"replicaof {addresses[0]} 6379\n")


class PoweredMember(Member):
    """Its disk records what was synced, and its config file is on that disk."""

    def __init__(self, space: Workspace, role: str, number: int, host: Host) -> None:
        super().__init__(space, role, number, host)
        self.journal, self.boot_id = (space.folder / f"{self.name}.{suffix}" for suffix in ("journal", "boot"))
        self.boot_id.write_text("0")
        self.starts = 0
        self.disk()
        self.environment = {"LD_PRELOAD": str(LAYER), "FAULTY_DISK_ROOT": str(self.folder.resolve()),
                            "FAULTY_DISK_JOURNAL": str(self.journal), "FAULTY_DISK_KERNEL": str(self.boot_id),
                            "FAULTY_DISK_RULES": f"{self.folder}.rules"}

    def start(self, conf: str = "", wait: bool = False) -> None:
        path = self.folder / f"{self.role}.conf"
        if conf:
            path.write_text(conf)
        self.starts += 1
        argv = [self.space.binary(self.role), path, "--dir", self.folder]
        with self.host:
            self.process = Server(f"{self.name}-{self.starts}", argv, self.space.folder,
                                  {"node": 6379, "sentinel": 26379}[self.role], env=self.environment)
            self.space.processes.append(self.process)
            if wait:
                self.process.wait_ready()

    def kill(self) -> None:
        """A call that the journal has missed would leave a gap in it, so all files count as written back in that case."""
        self.process.kill()
        if self.journal.exists() and power_cut.Disk.read(self.journal).differences(self.folder):
            self.journal.unlink()

    def lose_power(self, rng: random.Random | None) -> set[int]:
        """Discards some unsynced bytes of the killed process, or all without `rng`. Returns the writes that it had synced."""
        disk = power_cut.Disk.read(self.journal)
        synced = {int(n) for path, file in disk.durable.items() if file and ".aof" in path for n in KEY.findall(file.durable)}
        durable = {path: file and bytes(file.durable) for path, file in disk.durable.items()}
        power_cut.replace_folder(self.folder, disk.power_cut(rng)[0] if rng else durable)
        self.journal.unlink()
        self.boot_id.write_text(str(int(self.boot_id.read_text()) + 1))
        return synced

    def written(self, files: str = "*.aof") -> set[int]:
        found: set[int] = set()
        for path in self.folder.glob(f"appendonlydir/{files}"):
            with contextlib.suppress(FileNotFoundError):
                found |= set(map(int, KEY.findall(path.read_bytes())))
        return found


class ShippedGroup(FaultGroup):
    """With `recommended`, the group runs configs/recommended, and otherwise the samples for a classic group.

    A `powered` group can lose its power, and its nodes keep the samples' own delays and threads.
    """

    def __init__(self, space: Workspace, ends: contextlib.ExitStack, recommended: bool = True, node_conf: str = "",
                 sentinel_conf: str = "", powered: bool = False) -> None:
        self.space, self.strict = space, recommended
        *hosts, self.client_host = ends.enter_context(Network(4))
        member_type = PoweredMember if powered else Member
        self.nodes = [member_type(space, "node", i, host) for i, host in enumerate(hosts, 1)]
        self.sentinels = [member_type(space, "sentinel", i, host) for i, host in enumerate(hosts, 1)]
        self.members = self.nodes + self.sentinels
        self.machines = [Machine(f"machine{i}", *pair) for i, pair in enumerate(zip(self.nodes, self.sentinels), 1)]
        addresses = [host.address for host in hosts]

        def sample(role: str, is_first: bool = False) -> str:
            return samples.on_hosts(role, addresses) if recommended else classic(role, addresses, is_first)

        if powered:
            for member in self.members:  # A shutdown would wait for a handover.
                ends.callback(lambda member=member: member.process and member.process.kill())
        else:
            node_conf = NO_WAITING + (THREADS if recommended else "") + node_conf
            for node in self.nodes:
                node.preload()
        for node in self.nodes:
            node.start(sample("node", node is self.nodes[0]) + node_conf, wait=True)
        for sentinel in self.sentinels:
            sentinel.start(sample("sentinel") + sentinel_conf, wait=True)
        self.wait_whole(saved=True)
        self._start_proxy(sample("proxy"))

    def _start_proxy(self, conf: str) -> None:
        path = self.space.subfolder("proxy") / "proxy.conf"
        path.write_text(conf)
        with self.client_host:
            proxy = Server("proxy", [self.space.binary("sentinel"), path, "--proxy"], path.parent, 6379)
            self.space.processes.append(proxy)
            proxy.wait_ready()

    def proxy_client(self) -> PlainClient:
        with self.client_host:
            return PlainClient(6379)

    @staticmethod
    def sentinel_call(sentinel: Member, *words: object) -> object:
        with sentinel.host, PlainClient(26379) as client:
            return client("SENTINEL", *words)

    def status(self, machine: Machine) -> str:
        with machine.sentinel.host:
            argv = [self.space.binary("sentinel"), "--status", "127.0.0.1:26379"]
            return subprocess.run(argv, capture_output=True, text=True, timeout=patience(20), check=False).stdout

    def cut_power(self, machines: list[Machine], rng: random.Random | None = None, settled: bool = False) -> set[int]:
        """Stops the machines at one instant, and tells nobody. Returns the writes that their nodes had synced.

        If the group has `settled`, the kernel has written back the files of its sentinels.
        """
        members = [member for machine in machines for member in machine.members]
        for member in members:
            member.process.pause()
        for machine in machines:
            machine.node.host.unplug()
        for member in members:
            member.process.kill()
        return set().union(*(member.lose_power(rng) for member in members if member.role == "node" or not settled))

    @staticmethod
    def boot(machines: list[Machine]) -> None:
        for machine in machines:
            machine.node.host.plug()
            for member in machine.members:
                member.start()


class CountingWriter(threading.Thread):
    """Increments a counter on one connection, and notes each error and each lost or repeated write in `problems`."""

    def __init__(self, client: PlainClient, interval: float) -> None:
        super().__init__(daemon=True)
        self.client, self.interval = client, interval
        self.count, self.longest_pause = 0, 0.0
        self.problems: list[str] = []
        self._done = threading.Event()
        self.start()

    def run(self) -> None:
        with self.client:
            while not self._done.wait(self.interval):
                sent = time.monotonic()
                try:
                    reply = self.client("INCR counter")
                except OSError as error:
                    self.problems.append(f"{time.strftime('%X')}: {error!r}")
                    return
                self.longest_pause = max(self.longest_pause, time.monotonic() - sent)
                if reply != self.count + 1:
                    self.problems.append(f"{time.strftime('%X')}: {reply} after {self.count}")
                if isinstance(reply, int):
                    self.count = reply

    def wait_writes(self, count: int) -> None:
        wanted = self.count + count
        poll(lambda: self.count >= wanted or self.problems, 60, f"{count} more writes")

    def stop(self) -> None:
        self._done.set()
        self.join()


class NumberingWriter(threading.Thread):
    """Sets one numbered key after another through the proxy. It reconnects, but never repeats a write."""

    def __init__(self, group: ShippedGroup) -> None:
        super().__init__(daemon=True)
        self.group = group
        self.acknowledged: dict[int, tuple[float, int]] = {}  # This has the Unix time and the connection of each write.
        self.last, self.began = (0.0, 0), time.time()
        self._done = threading.Event()
        self.start()

    def run(self) -> None:
        numbers = itertools.count(1)
        for connection in itertools.count(1):
            with contextlib.suppress(OSError), self.group.proxy_client() as client:
                while not self._done.wait(0.01):
                    if client("SET", f"write:{(number := next(numbers))};", 1) == "OK":
                        self.last = self.acknowledged[number] = (time.time(), connection)
            if self._done.wait(0.05):
                return

    def wait_write(self, after: float) -> float:
        """Returns the time of the first acknowledgement after this Unix time."""
        poll(lambda: self.last[0] > after, 60, "a write is acknowledged")
        return min(at for at, _ in list(self.acknowledged.values()) if at > after)

    def take_lost(self) -> dict[int, tuple[float, int]]:
        """Returns the acknowledged writes that the group does not have, and forgets them."""
        numbers = list(self.acknowledged)
        with self.group.proxy_client() as client:
            present = {int(key[6:-1]) for key in client("KEYS", "write:*")}
        return {number: self.acknowledged.pop(number) for number in numbers if number not in present}

    def stop(self) -> None:
        self._done.set()
        self.join()
