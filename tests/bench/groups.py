"""The groups that measure servers: the function that runs one round of each, and what its figures mean."""

from collections.abc import Callable

import archive_costs
import deployed
import json_bloom
import memory_works
import persistence
import replication_costs
import site_costs
import threads
import works
from aof_works import aof
from bench import Bench
from caching import caching
from connections import connections
from failover import failover
from key_analysis import key_analysis
from loading import loading
from memory_kinds import memory_kinds
from saving import saving
from stalls import stalls
from syncing import syncing
from tls_works import tls

Groups = dict[str, tuple[Callable[[Bench], None], str]]

PAGE: Groups = {
    deployed.GROUP: (deployed.deployed, "A primary with two replicas, an AOF and three sentinels. CPU time and wakeups are the primary's."),
    "failover": (failover, "The total time without writes, including the `down-after-milliseconds` of 1000."),
    "string": (works.string, "Strings: 50 clients, 64-byte values, 1M keys, all reads hit."),
    "commands": (works.commands, "Collections, a script and large values: 50 clients."),
    "main-thread": (threads.main_thread, "CPU time per request with I/O threads, of the main thread and of all threads: 200 clients."),
    "strict": (replication_costs.strict, "SET with one replica. Synchronous means strict mode, or for the peers WAIT after each pipeline."),
    "proxy": (replication_costs.proxy, "Requests with and without the proxy. CPU time is that of the process that the clients connect to."),
    "durability": (persistence.durability, "SET with the AOF: 50 clients, 64-byte values."),
    "snapshot": (persistence.snapshot, "BGSAVE of keys with 100-byte values under writes, and the restart from that file."),
    "memory": (memory_kinds, "Resident memory for typical application data, on a fresh server for each row."),
    json_bloom.GROUP: (json_bloom.json_bloom, "JSON documents and Bloom filters: memory, CPU time of pipelined requests, and BGSAVE under writes."),
    site_costs.GROUP: (site_costs.site_costs, "Two sites: CPU time of SET, remote visibility, healing and metadata."),
}
# The default for a comparison of two builds.
COMPARISON = ["string", "commands", "durability"]

DEVELOPER: Groups = {
    "threads": (threads.threads, "Throughput by the number of I/O threads: at least 200 clients, 64-byte values, 1M keys."),
    "proxies": (threads.proxies, "Throughput by the number of proxies: a primary with two replicas and an AOF, at least 200 clients, 64-byte "
                "values, 1M keys. Holdfast is in strict mode. The peers replicate asynchronously, and get the same clients without a proxy."),
    "types": (works.types, "More commands: 50 clients, 64-byte values."),
    "scripts": (works.scripts, "Lua scripts: 50 clients."),
    "clients": (works.clients, "Many busy clients: no pipeline, 64-byte values, 1M keys."),
    "tls": (tls, "TLS: 50 clients with certificates, 64-byte values, 1M keys."),
    "caching": (caching, "The cost of tracking 1M keys for client-side caching: 50 clients, 64-byte values."),
    "memory-large": (memory_works.memory_large, "Resident memory per key with millions of keys."),
    "memory-types": (memory_works.memory_types, "Resident memory per member of a large collection."),
    "churn": (memory_works.churn, "Resident memory after most keys have been deleted."),
    "connections": (connections, "The cost of idle connections, and how many the server accepts."),
    "stalls": (stalls, "How long background work delays a client, with 16-byte keys and 100-byte values. The \"nothing\" rows are the baseline. "
               "FLUSHALL without ASYNC and an HSET that replaces a large value free memory synchronously."),
    "key-analysis": (key_analysis, "`holdfast memory` and `redis-cli --memkeys`, beside a client that pings. The typical keys include one large set."),
    "load": (loading, "Loading the data at startup."),
    "save": (saving, "Background saves while 50 clients write. Throughput is relative to an identical server that is not saving."),
    "sync": (syncing, "A full sync under write load."),
    archive_costs.GROUP: (archive_costs.archive_costs, "Continuous backup of 1M keys and 3.6M SETs at 50,000 per second, with 64-byte values. "
                          "The CPU time of the archiver includes rclone, but its memory does not."),
    "aof": (aof, "AOF throughput: no pipelining, 64-byte values, 1M keys. With `always`, 1 ms is added to each fsync, except in the rows marked "
                 "\"fsync as it is\". The redis-benchmark rows include the time during which the hypervisor paused a core."),
}  # fmt: skip

ALL = PAGE | DEVELOPER
