"""Ordinary workloads get the same replies through the proxy as directly, and cost the node about the same memory.

Each workload runs on two new nodes. Through the proxy, the evictions and the peak memory may be 10 % higher, and the peak may also
include what docs/operating/proxy.md allows for receipts. A workload runs on one thread, so its replies do not depend on timing.
`pytest -s` shows the figures.
"""

import contextlib
import dataclasses
import pathlib
import random
import re
import zlib

import pytest

import tiers
from differential import Bare
from harness import Group, Workspace, patience, poll, sanitized
from proxies import ScriptedSentinel, start_proxy

pytestmark = pytest.mark.ours

KB, MB = 1 << 10, 1 << 20
TOLERANCE = 1.1
RECEIPTS, BACKLOG = 2 * MB, MB
PAGES, PAGE_SIZE = 500, 20_000
NODE_CONF = f"""save ""
repl-diskless-sync-delay 0
repl-backlog-size {BACKLOG}
maxmemory-policy volatile-lru
proxy-receipts-memory {RECEIPTS}
"""


def value(seed, size):
    return random.Random(seed).randbytes(size)


def abridged(reply):
    """Replaces the long strings of a reply with their checksums."""
    if isinstance(reply, (list, tuple)):
        return [abridged(part) for part in reply]
    return reply if len(reply) < 200 else (len(reply), zlib.crc32(reply))


class Application:
    """Connects to `port` and records all replies. The node starts with cached pages, which it evicts if it runs short of memory."""

    def __init__(self, node, port, cleanup):
        self.port, self.cleanup, self.replies = port, cleanup, []
        self.admin = cleanup.enter_context(node.client())
        for page in range(PAGES):
            self.admin.set(f"page:{page}", value(page, PAGE_SIZE), ex=86400)

    def limit_memory(self, headroom):
        """The headroom must cover the buffers of direct connections, whose size depends on timing."""
        memory = self.admin.info("memory")
        self.admin.config_set("maxmemory", memory["used_memory"] - memory["mem_not_counted_for_evict"] + headroom)

    def connect(self):
        client = self.cleanup.enter_context(contextlib.closing(Bare(self.port, patience(60))))
        self.call(client, ["PING"])
        return client

    def read(self, client):
        self.replies.append(abridged(client.read()))

    def call(self, client, *pipeline):
        client.send_all(pipeline)
        for _ in pipeline:
            self.read(client)

    def wait_info(self, field, expected):
        """INFO also updates the peak, which the node otherwise only samples."""
        poll(lambda: self.admin.info()[field] == expected, 60, f"{field} is {expected}", 0.005)


def cache(app):
    """Eviction is random, so the clients read only keys without an expiry, and keys that the same transaction has written."""
    clients = [app.connect() for _ in range(8)]
    app.call(clients[0], ["SET", "layout", value(0, 6 * KB)])
    app.limit_memory(0)
    for n in range(400):
        store = [["MULTI"], ["SET", f"new:{n}", value(n, PAGE_SIZE), "EX", 86400], ["GET", f"new:{n}"], ["EXEC"]]
        app.call(clients[n % len(clients)], ["GET", f"new:{n}"], ["GET", "layout"], ["INCR", "misses"], *store)
    assert app.admin.info("stats")["evicted_keys"] > 0


def sessions(app):
    """A pool of connections reads sessions, extends their expiry in three ways, and changes some."""
    clients = [app.connect() for _ in range(60)]
    app.limit_memory(6 * MB)
    for n in range(4 * len(clients)):
        key = f"page:{n % 100}"
        pipelines = [
            [["GET", key], ["SET", key, value(n + 1, PAGE_SIZE), "EX", 1440]],
            [["GET", key], ["EXPIRE", key, 1440]],
            [["MULTI"], ["GET", key], ["EXPIRE", key, 1440], ["EXEC"]],
            [["GETEX", key, "EX", 1440]],
        ]
        app.call(clients[n % len(clients)], *pipelines[n // len(clients)])


def queues(app):
    """Blocked workers get jobs from a list and from a stream in the order of their arrival. In each round, the first one leaves."""
    producer, *workers = [app.connect() for _ in range(40)]
    app.call(producer, ["XGROUP", "CREATE", "events", "workers", 0, "MKSTREAM"])
    app.limit_memory(3 * MB)

    def block(*command):
        for count, worker in enumerate(workers, 1):
            worker.send(*command)
            app.wait_info("blocked_clients", count)
        workers.pop(0).close()
        app.wait_info("blocked_clients", len(workers))

    block("XREADGROUP", "GROUP", "workers", "worker", "COUNT", 1, "BLOCK", 0, "STREAMS", "events", ">")
    for n, worker in enumerate(workers, 1):
        app.call(producer, ["XADD", "events", "MAXLEN", 5, n, "job", value(n, 10 * KB)])
        app.read(worker)
        app.call(worker, ["XACK", "events", "workers", n])
    block("BLPOP", "jobs", 0)
    for n, worker in enumerate(workers):
        app.call(producer, ["RPUSH", "jobs", value(n, 60 * KB)])
        app.read(worker)
    app.call(producer, ["LLEN", "jobs"], ["XPENDING", "events", "workers"])


def fan_out(app):
    publisher, *subscribers = [app.connect() for _ in range(301)]
    for subscriber in subscribers:
        app.call(subscriber, ["SUBSCRIBE", "news"])
    app.limit_memory(6 * MB)
    for n in range(15):
        app.call(publisher, ["PUBLISH", "news", value(n, 4000)])
        for subscriber in subscribers:
            app.read(subscriber)


def large_values(app):
    """The node executes every GET before the first client reads its reply."""
    readers = [app.connect() for _ in range(12)]
    app.call(readers[0], ["SET", "model", value(0, 8 * MB)])
    app.limit_memory(4 * MB)
    hits = app.admin.info("stats")["keyspace_hits"]
    for reader in readers:
        reader.send("GET", "model")
    app.wait_info("keyspace_hits", hits + len(readers))
    for reader in readers:
        app.read(reader)


def short_connections(app):
    """Each client leaves after a write with a large reply, and then the node saves a snapshot."""
    app.limit_memory(4 * MB)
    for n in range(300):
        client, key = app.connect(), f"page:{n}"
        app.call(client, ["GETEX", key, "EX", 1440] if n % 2 else ["SET", key, value(n + 1, PAGE_SIZE), "GET", "KEEPTTL"])
        client.close()
    app.admin.bgsave()
    app.wait_info("rdb_bgsave_in_progress", 0)
    app.wait_info("rdb_changes_since_last_save", 0)


@dataclasses.dataclass
class Outcome:
    replies: list = dataclasses.field(repr=False)
    evictions: int
    peak: int
    resident_peak: int

    def __str__(self):
        return f"{self.evictions} evictions and a peak of {self.peak / MB:.1f} MB ({self.resident_peak / MB:.1f} resident)"


def resident_peak(node):
    """Unlike the node's own peak, this includes brief spikes. It is 0 under a sanitizer, whose allocator keeps freed memory."""
    if sanitized():
        return 0
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())[1]) * KB


def run(workload, threads, strict, proxied):
    with Workspace() as space, contextlib.ExitStack() as cleanup:
        conf = f"{NODE_CONF}io-threads {threads}\n"
        if strict:  # Every write waits for the only replica, so the primary's memory does not depend on a replica's lag.
            group = Group(space, replicas=1, down_after_ms=120_000, node_conf=conf, strict=True)
            node = group.primary
        else:
            node = space.node("node", conf)
            group = cleanup.enter_context(contextlib.closing(ScriptedSentinel(node.port)))
        app = Application(node, (start_proxy(space, group) if proxied else node).port, cleanup)
        workload(app)
        app.call(app.connect(), ["SET", "writable", "yes"])
        info = app.admin.info()
        assert bool(info["proxy_links"]) == proxied
        return Outcome(app.replies, info["evicted_keys"], info["used_memory_peak"], resident_peak(node))


@pytest.mark.parametrize("strict", [False, tiers.long(True)], ids=["plain", "strict"])
@pytest.mark.parametrize("threads", [1, 3])
@pytest.mark.parametrize("workload", [cache, sessions, queues, fan_out, large_values, short_connections])
def test_the_proxy_is_no_worse_than_a_direct_connection(monkeypatch, workload, threads, strict):
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)
    direct, proxied = (run(workload, threads, strict, proxied) for proxied in (False, True))
    print(f"\n{workload.__name__}, io-threads {threads}, {len(direct.replies)} replies: {direct} directly, {proxied} through the proxy")
    assert [reply for reply in direct.replies if reply[0] == "-"] == []
    assert proxied.evictions <= direct.evictions * TOLERANCE
    # A snapshot copies the receipts, and a node without replicas has a backlog only behind a proxy.
    bound = RECEIPTS * (2 if workload is short_connections else 1) + (0 if strict else BACKLOG)
    assert proxied.peak <= direct.peak * TOLERANCE + bound
    assert proxied.resident_peak <= direct.resident_peak * TOLERANCE + bound
    assert proxied.replies == direct.replies
