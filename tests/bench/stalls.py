"""Each kind of background work beside a client that pings: how long that client has to wait."""

import contextlib
import time
from collections.abc import Callable, Iterator

import machine
import syncing
from bench import Bench
from clients import load, pinging
from servers import Failure, Make, ReplyError, Server
from syncing import Writing

# What the machine and the load cause by themselves.
IDLE, WRITES = "nothing, no load", f"nothing, {syncing.RATE:,} writes a second"
FILL, WRITE = "SET key:{seq} {value:100}", "SET key:{key} {value:100}"
# A load that leaves the servers some breath: what stalls then is the server's doing, not its queue.
GROWTH = {"connections": 4, "pipeline": 8, "rate": 250_000}
PATIENCE = 120


class Stalls:
    """The works of one make."""

    def __init__(self, bench: Bench, make: Make) -> None:
        self.bench, self.make = bench, make
        self.keys = bench.size(3_000_000, 1_000_000, 20_000)
        self.many = f"{self.keys / 1e6:g}M"

    @contextlib.contextmanager
    def row(self, work: str, server: Server, *others: Server, timed: bool = True) -> Iterator[None]:
        """Pings while the body runs, and a moment longer: a work may end with its worst."""
        with pinging(server, others=others) as figures:
            time.sleep(0.1)  # until the first ping
            begin = time.monotonic()
            yield
            took = {"work_seconds": time.monotonic() - begin} if timed else {}
            time.sleep(self.bench.size(0.5, 0.5, 0))
        self.bench.record(work, self.make, figures["noise"], max_ms=figures["longest_ms"], p999_ms=figures["p999_ms"], **took)
        worst = (f"{stall['ms']:.1f} at {stall['at_s']:.1f} s (waited {stall['waited_ms']:.1f})" for stall in figures["worst"])
        aside = ", ".join(f"{stall['ms']:.1f}" for stall in figures["stolen"][:10])
        print(f"             longest, ms: {', '.join(worst)}; set aside: {aside or 'none'}", flush=True)

    def until(self, condition: Callable[[], bool], what: str) -> None:
        deadline = time.monotonic() + PATIENCE
        while not condition():
            if time.monotonic() > deadline:
                raise Failure(f"{self.make.name}: no end of {what} after {PATIENCE} s")
            time.sleep(0.05)

    def until_written(self, server: Server, running: str, status: str) -> None:
        self.until(lambda: server.info("persistence")[running] == "0", running)
        if server.info("persistence")[status] != "ok":
            raise Failure(f"{self.make.name} did not write its file:\n{server.log_text()[-2000:]}")

    def writing(self, server: Server) -> Writing:
        return Writing(server, self.keys, WRITE)

    def copies(self) -> None:
        """One data set grows, is copied in each way under writes, and is cut down."""
        with Server(self.make, **syncing.OPTIONS, auto_aof_rewrite_percentage=0) as server:
            with self.row(IDLE, server, timed=False):
                time.sleep(self.bench.size(5, 3, 0.1))
            with self.row(f"growth to {self.many} keys, {GROWTH['rate']:,} a second", server):
                load(server, FILL, requests=self.keys, **GROWTH)
            with self.writing(server):
                with self.row(WRITES, server, timed=False):
                    time.sleep(self.bench.size(5, 3, 0.1))
                with self.row("BGSAVE, under these writes", server):
                    self.save(server)
                self.sync(server)
                self.rewrite(server)
                self.evict(server)

    def save(self, server: Server) -> None:
        server.call("BGSAVE")
        self.until_written(server, "rdb_bgsave_in_progress", "rdb_last_bgsave_status")

    def sync(self, primary: Server) -> None:
        with Server(self.make, cores={machine.LOAD_CORE}, niceness=5, **syncing.OPTIONS) as replica:
            with self.row("full sync of a replica, under these writes", primary, replica):
                replica.call("REPLICAOF", "127.0.0.1", primary.port)
                self.until(lambda: replica.info("replication")["master_link_status"] == "up", "the full sync")

    def rewrite(self, server: Server) -> None:
        """The second one, which also has files to delete."""
        server.call("CONFIG", "SET", "appendonly", "yes")
        self.until_written(server, "aof_rewrite_in_progress", "aof_last_bgrewrite_status")
        with self.row("BGREWRITEAOF, under these writes", server):
            server.call("BGREWRITEAOF")
            self.until_written(server, "aof_rewrite_in_progress", "aof_last_bgrewrite_status")
        server.call("CONFIG", "SET", "appendonly", "no")

    def evict(self, server: Server) -> None:
        limit = int(server.info("memory")["used_memory"]) * 3 // 4
        with self.row("eviction of a quarter by `allkeys-lru`, under these writes", server):
            server.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit)
            self.until(lambda: int(server.info("memory")["used_memory"]) < 1.01 * limit, "the eviction")

    def expiry(self) -> None:
        """Two fills are flushed. They tell how long the third takes, whose keys all expire a little later."""
        with Server(self.make) as server:
            fill_seconds = max(self.flush(server, "FLUSHALL ASYNC"), self.flush(server, "FLUSHALL"))
            instant = time.time() + 1.5 * fill_seconds + 1
            load(server, f"{FILL} PXAT {int(instant * 1000)}", requests=self.keys, pipeline=32)
            if time.time() > instant:
                self.bench.note(f"{self.make.name} was not filled before its keys expired; not measured")
                return
            time.sleep(max(0, instant - 0.2 - time.time()))
            with self.row(f"expiry of {self.many} keys at one instant", server):
                self.until(lambda: server.call("DBSIZE") == 0, "the expiry")

    def flush(self, server: Server, command: str) -> float:
        """Returns the seconds that the fill took."""
        filled = load(server, f"{FILL} EX 100000", requests=self.keys, pipeline=32)
        with self.freeing(f"{command} of {self.many} keys", server):
            server.call(*command.split())
        return float(filled["seconds"])

    @contextlib.contextmanager
    def freeing(self, work: str, server: Server) -> Iterator[None]:
        """A row that lasts until the server has next to nothing left."""
        with self.row(work, server):
            yield
            self.until(lambda: int(server.info("memory")["used_memory"]) < 20e6, work)

    def holes(self) -> None:
        """Memory goes back to the kernel: pages that deletes have left three quarters empty, then pages that are free."""
        options = {"active_defrag_ignore_bytes": "100kb", "active_defrag_cycle_min": 25, "activedefrag": "no"}
        with Server(self.make, **options) as server:
            load(server, FILL, requests=self.keys // 2, pipeline=32)
            for first in range(1, 4):
                load(server, "DEL key:{seq}", requests=self.keys // 8, sequence=f"{first}:4", pipeline=32)
            self.defragment(server)
            load(server, "SET large:{seq} {value:4000}", requests=self.keys // 32, pipeline=8)
            full = machine.resident_bytes(server.pid)
            large_bytes = self.keys // 32 * 4000
            with self.row(f"purge: {large_bytes / 1e6:g} MB of deleted values go back to the kernel", server):
                load(server, "DEL large:{seq}", requests=self.keys // 32, **GROWTH)
                if self.bench.scale != "smoke":  # allocators take ten seconds over it
                    self.until(lambda: machine.resident_bytes(server.pid) < full - 0.9 * large_bytes, "the purge")

    def defragment(self, server: Server) -> None:
        if not server.info("memory")["mem_allocator"].startswith("jemalloc"):
            self.bench.note(f"This build of {self.make.name} has no jemalloc, so it cannot defragment.")
            return
        try:
            with self.row(f"defragmentation of {self.keys / 2e6:g}M keys, three of four deleted", server):
                server.call("CONFIG", "SET", "activedefrag", "yes")
                self.until(lambda: server.info("stats")["active_defrag_hits"] != "0", "the wait for defragmentation")
                self.until(lambda: server.info("memory")["active_defrag_running"] == "0", "the defragmentation")
        except ReplyError:
            self.bench.note(f"This build of {self.make.name}-server cannot defragment.")

    def large_values(self) -> None:
        length = self.bench.size(100_000_000, 100_000_000, 5_000_000)
        value = "v" * length
        with Server(self.make) as server:
            load(server, "SADD set member:{seq}", requests=self.keys, pipeline=32)
            saving = self.row(f"BGSAVE of a set of {self.many} members that gets {syncing.RATE:,} more a second", server)
            with Writing(server, self.keys, "SADD set new:{key}"), saving:
                self.save(server)
            with self.freeing("DEL of that set", server):
                server.call("DEL", "set")
            for command, *words in (("SET", "key", value), ("GET", "key"), ("APPEND", "other", value), ("HSET", "hash", "field", value)):
                with self.row(f"{command} of {length / 1e6:g} MB", server, timed=False):
                    for _ in range(self.bench.size(3, 3, 1)):
                        server.call("DEL", "other")
                        server.call(command, *words)


def stalls(bench: Bench) -> None:
    for part in (Stalls.copies, Stalls.expiry, Stalls.holes, Stalls.large_values):
        for make in bench.in_turn(floor=False):
            part(Stalls(bench, make))
