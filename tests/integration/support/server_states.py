"""The states in which a server may be when a request comes: how to bring it there, and how it gets out. For ours and Redis's.

A state is a context manager over a Bed. Inside, the server `bed.node` is in that state; afterwards it must be as it was before.
"""

import contextlib
import threading

import redis
from faulty_disk import Disk
from harness import HOLDFAST, SLOW, poll

CONF = """save ""
enable-debug-command yes
loading-process-events-interval-bytes 1024
repl-diskless-sync yes
repl-diskless-sync-delay 0
rdbcompression no
busy-reply-threshold 50
shutdown-timeout 10
"""
KEYS = 3000
SLOWLY = 700  # microseconds for each key: two seconds for all
# A save sleeps for each key, and a busy machine adds its own wait each time: so there are few, for two seconds as well.
SAVED_KEYS, SAVED_SLOWLY = 100, 20_000
TYPED = [("SET", "text", "hello"), ("RPUSH", "list", "a", "b"), ("HSET", "hash", "f", 1), ("SADD", "set", 1, 2), ("ZADD", "sorted", 1, "a"),
         ("XADD", "stream", "1-1", "f", "v")]  # fmt: skip


class Bed:
    """The servers of one side. `node` is the one that is asked, `role` its role."""

    def __init__(self, space, kind, conf=""):
        self.space, self.kind, self.conf = space, kind, CONF + conf + ("redis-version 7.0.15\n" if kind == HOLDFAST else "")
        self.node = self.primary = self.replica = None
        self.role = "master"
        self.keys = KEYS
        self.ordered = False  # the test has told the node to end, or to change its role

    def start(self, name, conf="", **options):
        return self.space.node(f"{self.kind}-{name}", self.conf + conf, kind=self.kind, http=self.kind == HOLDFAST, **options)

    def filled(self, name, conf="", **options):
        server = self.start(name, conf, **options)
        with server.client() as client:
            with client.pipeline(transaction=False) as pipeline:
                for i in range(self.keys):
                    pipeline.set(f"key:{i}", "x" * 1000)  # of the size after which a loading server looks at its clients
                for words in TYPED:
                    pipeline.execute_command(*words)
                pipeline.execute()
        return server

    def start_again(self):
        """Starts `node`, which has ended, from its files."""
        return self.space.node(self.node.name, port=self.node.port, kind=self.kind)

    def pair(self, asked="master", conf="", replica_conf=""):
        self.primary = self.filled("primary", conf)
        self.replica = self.start("replica", f"replicaof 127.0.0.1 {self.primary.port}\n" + replica_conf)
        self.wait_linked()
        self.role = asked
        self.node = self.primary if asked == "master" else self.replica

    def wait_linked(self):
        if self.ordered:
            return
        poll(lambda: self.replica.info("replication")["master_link_status"] == "up", 30, "the replica follows")


def persistence(server, field):
    return server.info("persistence")[field]


def wait_over(server, *fields):
    def over():
        return not server.running() or not any(map(server.info("persistence").get, fields))

    poll(over, 90, f"{fields} are over")  # a save has a low priority


def order(server, *words):
    """Sends a command whose answer comes much later, if at all."""

    def send():
        with contextlib.suppress(redis.RedisError, OSError):
            server.client(60).execute_command(*words)

    thread = threading.Thread(target=send, daemon=True)
    thread.start()
    return thread


@contextlib.contextmanager
def ready(bed):
    bed.node = bed.filled("node")
    yield


@contextlib.contextmanager
def replica(bed):
    bed.pair("slave")
    yield


def _loads(bed, conf):
    former = bed.filled("node")
    former.client().save()
    former.kill()
    bed.node = bed.start("node", conf + f"key-load-delay {SLOWLY}\n", wait=False)
    poll(lambda: persistence(bed.node, "loading"), 10, "it loads", 0.002)
    yield
    if bed.node.running():
        bed.node.client().config_set("key-load-delay", 0)
        wait_over(bed.node, "loading")


@contextlib.contextmanager
def loads_as_primary(bed):
    yield from _loads(bed, "")


@contextlib.contextmanager
def loads_as_replica(bed):
    bed.primary = bed.filled("primary")
    bed.role = "slave"
    yield from _loads(bed, f"replicaof 127.0.0.1 {bed.primary.port}\n")
    bed.replica = bed.node
    if bed.node.running():
        bed.wait_linked()


@contextlib.contextmanager
def first_sync(bed):
    bed.keys = SAVED_KEYS
    bed.primary = bed.filled("primary", f"rdb-key-save-delay {SAVED_SLOWLY}\n")
    bed.replica = bed.node = bed.start("replica", f"replicaof 127.0.0.1 {bed.primary.port}\n")
    bed.role = "slave"
    poll(lambda: bed.node.info("replication")["master_sync_in_progress"], 20, "it receives", 0.002)
    bed.primary.pause()  # however long the requests take
    try:
        yield
    finally:
        bed.primary.resume()
    bed.wait_linked()


@contextlib.contextmanager
def later_sync(bed):
    bed.primary = bed.filled("primary")
    bed.replica = bed.node = bed.filled("replica", f"key-load-delay {SLOWLY}\n")
    bed.role = "slave"
    bed.node.client().replicaof("127.0.0.1", bed.primary.port)
    bed.node.client().config_rewrite()
    poll(lambda: persistence(bed.node, "loading"), 20, "it loads what it has received", 0.002)
    yield
    bed.node.client().config_set("key-load-delay", 0)
    bed.wait_linked()


def _writes(bed, command, field):
    bed.keys = SAVED_KEYS
    bed.pair()
    client = bed.node.client()
    client.config_set("rdb-key-save-delay", SAVED_SLOWLY)
    client.execute_command(command)
    poll(lambda: persistence(bed.node, field), 10, f"{command} runs", 0.002)
    yield
    if bed.node.running():
        client.config_set("rdb-key-save-delay", 0)
        wait_over(bed.node, field)


@contextlib.contextmanager
def saves(bed):
    yield from _writes(bed, "BGSAVE", "rdb_bgsave_in_progress")


@contextlib.contextmanager
def rewrites(bed):
    yield from _writes(bed, "BGREWRITEAOF", "aof_rewrite_in_progress")


@contextlib.contextmanager
def runs_a_script(bed):
    bed.pair()
    running = order(bed.node, "EVAL", "while true do end", 0)

    def busy():
        try:
            return not bed.node.client().ping()
        except redis.ResponseError as error:
            return "BUSY" in str(error)

    poll(busy, 10, "the script is called long", 0.002)
    yield
    with contextlib.suppress(redis.ResponseError):  # NOTBUSY: one of the requests was SCRIPT KILL
        bed.node.client().script_kill()
    running.join(10 * SLOW)


@contextlib.contextmanager
def pauses_all(bed):
    bed.pair()
    bed.node.client().client_pause(1500)
    yield
    bed.node.client().ping()


@contextlib.contextmanager
def pauses_writes(bed):
    bed.pair()
    bed.node.client().client_pause(3_600_000, all=False)
    yield
    bed.node.client().client_unpause()


@contextlib.contextmanager
def hands_over(bed):
    """FAILOVER waits for a replica that stands still; then it is called off."""
    bed.pair()
    bed.replica.pause()
    bed.node.client().set("not there yet", 1)
    bed.node.client().execute_command("FAILOVER")
    yield
    with contextlib.suppress(redis.ResponseError):  # one of the requests has done it
        bed.node.client().execute_command("FAILOVER", "ABORT")
    bed.replica.resume()


@contextlib.contextmanager
def memory_is_full(bed):
    bed.pair()
    bed.node.client().config_set("maxmemory", "1kb")
    yield
    bed.node.client().config_set("maxmemory", 0)


@contextlib.contextmanager
def disk_is_full(bed):
    disk = Disk(bed.space)
    bed.start_again = disk.start
    bed.node = disk.start(bed.conf.replace('save ""', "save 3600 1"))
    client = bed.node.client()
    for words in TYPED:
        client.execute_command(*words)
    disk.rules("write ENOSPC *")
    client.bgsave()
    poll(lambda: persistence(bed.node, "rdb_last_bgsave_status") == "err", 10, "a save has failed")
    yield
    disk.rules()
    client.save()


@contextlib.contextmanager
def waits_to_shut_down(bed):
    """SHUTDOWN waits for a replica that stands still; then it is called off."""
    bed.pair()
    bed.replica.pause()
    bed.node.client().set("not there yet", 1)
    bed.node.client().config_set("shutdown-timeout", 3600)
    waiting = order(bed.node, "SHUTDOWN")
    poll(lambda: "Waiting for replicas before shutting down" in bed.node.log(), 10, "it waits", 0.002)
    yield
    if not bed.ordered:
        with contextlib.suppress(redis.ResponseError):  # one of the requests was SHUTDOWN ABORT
            bed.node.client().execute_command("SHUTDOWN", "ABORT")
    bed.replica.resume()
    waiting.join(10 * SLOW)


STATES = {
    state.__name__: state
    for state in (ready, replica, loads_as_primary, loads_as_replica, first_sync, later_sync, saves, rewrites, runs_a_script, pauses_all,
                  pauses_writes, hands_over, memory_is_full, disk_is_full, waits_to_shut_down)
}  # fmt: skip
OURS_ONLY = {"disk_is_full"}  # Redis is not run on the faulty disk
