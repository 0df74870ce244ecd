"""A primary with its replicas, and optionally sentinels of the same make and Holdfast's proxy."""

import contextlib
import pathlib
import tempfile
from collections.abc import Collection, Sequence
from typing import Any

import machine
from bench import wait_until
from servers import Make, Server
from sick_disk import SickDisk

NAME = "bench"
# A Redis sentinel whose election was split tries again after twice this time. The default would make that six minutes.
FAILOVER_TIMEOUT_MS = 5000
# A replica that falls behind must not need a full sync.
NODE_OPTIONS = {"client_output_buffer_limit": "replica 0 0 0", "repl_diskless_sync_delay": 0}


class Sentinel(Server):
    """Runs the make's sentinel with these config lines, or Holdfast's proxy."""

    def __init__(self, make: Make, lines: list[str], proxy: bool = False, **place: Any) -> None:
        super().__init__(make, **place)
        self.lines, self.proxy = lines, proxy

    def command(self) -> list[str | pathlib.Path]:
        conf = pathlib.Path(self.folder.name, "sentinel.conf")
        conf.write_text("\n".join([f"port {self.port}", "bind 127.0.0.1", *self.lines, ""]))
        if self.make.is_holdfast:
            return [self.make.binary.with_name("holdfast-sentinel"), conf, *(["--proxy"] if self.proxy else [])]
        return [self.make.binary, conf, "--sentinel"]

    def primary_port(self) -> int:
        return int(self.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1])

    def members(self, kind: str) -> list[dict[str, str]]:
        return [dict(zip(fields[::2], fields[1::2])) for fields in self.call("SENTINEL", kind, NAME)]


class ReplicatedGroup:
    """Its processes end with `stack`. The first node runs on `cores` and under `launcher`, and everything else on `other_cores`.

    `durable` nodes have `appendfsync always`, and an entry in `disks`."""

    def __init__(
        self, stack: contextlib.ExitStack, make: Make, replicas: int, strict: bool = False,
        cores: Collection[int] = (machine.SERVER_CORE,), other_cores: Collection[int] = (machine.LOAD_CORE,), durable: bool = False,
        launcher: Sequence[str] = (), **node_options: Any,
    ) -> None:  # fmt: skip
        self.stack, self.make, self.strict, self.other_cores = stack, make, strict, other_cores
        options = NODE_OPTIONS | node_options | ({"strict_mode": "yes"} if strict else {})
        self.disks: dict[Server, SickDisk] = {}
        self.primary = self._start_node(durable, cores=cores, launcher=launcher, **options)
        self.nodes = [self.primary]
        for _ in range(replicas):
            self.nodes.append(self._start_node(durable, cores=other_cores, replicaof=f"127.0.0.1 {self.primary.port}", **options))
        self.sentinels: list[Sentinel] = []

    def _start_node(self, durable: bool, **options: Any) -> Server:
        if not durable:
            return self.stack.enter_context(Server(self.make, **options))
        directory = pathlib.Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-")), "disk")
        directory.mkdir()
        disk = SickDisk(directory)
        node = Server(self.make, environment=disk.env, folder=directory, **(options | {"appendonly": "yes", "appendfsync": "always"}))
        self.disks[node] = disk
        return self.stack.enter_context(node)

    def servers(self) -> list[Server]:
        return [*self.nodes, *self.sentinels]

    def sentinel_settings(self) -> dict[str, object]:
        return {}

    def start_sentinels(self, down_after_ms: int) -> None:
        """The replicas attach first, because a Redis sentinel looks for new ones only every ten seconds."""
        wait_until(self._replicating, "the replicas are in sync")
        timeouts = {"sentinel down-after-milliseconds": down_after_ms, "sentinel failover-timeout": FAILOVER_TIMEOUT_MS}
        lines = [f"sentinel monitor {NAME} 127.0.0.1 {self.primary.port} 2"]
        lines += [f"{name} {NAME} {value}" for name, value in (self.sentinel_settings() | timeouts).items()]
        self.sentinels = [self.stack.enter_context(Sentinel(self.make, lines, cores=self.other_cores)) for _ in range(3)]

    def start_proxy(self, **place: Any) -> Server:
        lines = [f"proxy-group {NAME}", *(f"proxy-sentinel 127.0.0.1 {sentinel.port}" for sentinel in self.sentinels)]
        return self.stack.enter_context(Sentinel(self.make, lines, proxy=True, **({"cores": self.other_cores} | place)))

    def wait_until_settled(self) -> None:
        wait_until(self._settled, "the sentinels know the whole group and the replicas are in sync")

    def wait_for_replicas(self) -> None:
        """Returns once they have applied all earlier writes, so that they take no time from the next measurement."""
        offset = int(self.primary.info("replication")["master_repl_offset"])
        for replica in self._replicas():
            wait_until(lambda: int(replica.info("replication")["slave_repl_offset"]) >= offset, "the replica has caught up")

    def _replicas(self) -> list[Server]:
        return [node for node in self.nodes if node is not self.primary]

    def _replicating(self) -> bool:
        return all(replica.info("replication").get("master_link_status") == "up" for replica in self._replicas())

    def _settled(self) -> bool:
        with contextlib.suppress(ConnectionResetError):  # A node drops its clients when a sentinel assigns its role.
            return self._everyone_agrees()
        return False

    def _everyone_agrees(self) -> bool:
        for sentinel in self.sentinels[:1]:  # On a busy machine, the group may have failed over by itself.
            port = sentinel.primary_port()
            self.primary = next(node for node in self.nodes if node.port == port)
        for sentinel in self.sentinels:
            replicas = [(member["flags"], member["master-link-status"]) for member in sentinel.members("REPLICAS")]
            others = [member["flags"] for member in sentinel.members("SENTINELS")]
            if replicas != [("slave", "ok")] * len(self._replicas()) or others != ["sentinel"] * 2:
                return False
            if sentinel.primary_port() != self.primary.port:
                return False
        state = self.primary.info("replication")
        if self.strict and (state.get("strict_state"), state.get("strict_voters")) != ("on", str(len(self.nodes))):
            return False
        return self._replicating()
