"""Files as a release leaves them on the disk: how they are made, and what they say when a node or a sentinel opens them.

`released_files.py <folder of a release's binaries>` writes `released/<version>.tar.xz`: the folder `dump` of a node that was
stopped, `log` of one that was killed under `appendfsync always`, `sentinel` of one that was killed after a failover and a
vote, and `said.json`: what the three answered. test_released_files.py opens them all.

Since 0.4.0, an archive also has `sentinel-state-dir` and the directories of released_state.py. If a version has two archives, the
one with a commit in its name is from the release, and the other is from an earlier build.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import time
import uuid

import redis

HERE = pathlib.Path(__file__).resolve().parents[1] / "released"
# Small forms end early, so that little data has them all.
CONF = """hash-max-listpack-entries 4
zset-max-listpack-entries 4
set-max-intset-entries 4
list-max-listpack-size 4
stream-node-max-entries 4
enable-debug-command yes
"""
LIBRARY = "#!lua name=kept\nredis.register_function('kept', function() return 1 end)"
FAR = 4102444800000  # 2100, in ms
PRIMARY = "quiet"
HOST = "127.77.0.1"  # where nothing listens when the files are opened
VOTED, OTHER = "a" * 40, "b" * 40


def connect(server):
    return redis.Redis("127.0.0.1", server.port, encoding="latin-1", decode_responses=True, socket_timeout=10)


def plain(value):
    """As it comes back from JSON."""
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):
        return sorted(value)
    return [plain(item) for item in value] if isinstance(value, (list, tuple)) else value


def fill(client):
    """Values of every type, in every form, in two databases, and changes of them."""
    for db in (0, 9):
        client.select(db)
        client.mset({"number": 12345, "negative": -7, "text": f"text in {db}", "bytes": "\x00\xff\r\n", "empty": "", "": "no name"})
        client.set("long", "abc" * 2000)
        client.set("expires", "late", pxat=FAR)
        client.setbit("bits", 1000, 1)
        client.pfadd("visitors", *range(50))
        client.rpush("list", *range(3))
        client.rpush("nodes", *(f"element {i}" for i in range(20)), "x" * 9000)
        client.lpop("nodes")
        client.sadd("integers", 3, 1, 2)
        client.sadd("members", *(f"member {i}" for i in range(9)))
        client.zadd("scores", {"a": 1.5, "b": float("-inf"), "c": 1e100})
        client.zadd("ranks", {f"player {i}": i / 7 for i in range(9)})
        client.hset("fields", mapping={"a": 1, "b": "two"})
        client.hset("table", mapping={f"field {i}": i for i in range(9)})
        client.execute_command("HPEXPIREAT", "table", FAR, "FIELDS", 1, "field 3")
        client.pexpireat("table", FAR + 5)
        for i in range(1, 11):
            client.xadd("stream", {"item": f"tea {i}", "count": i} if i % 3 else {"other": "fields"}, id=f"{i}-1")
        client.xdel("stream", "2-1", "9-1")
        client.xgroup_create("stream", "group", "0")
        client.xreadgroup("group", "alice", {"stream": ">"}, count=3)
        client.xreadgroup("group", "bob", {"stream": ">"}, count=2)
        client.xack("stream", "group", "1-1")
        client.xgroup_create("emptied", "group", "$", mkstream=True)
        client.set("gone", 1)
        client.delete("gone")
        fill_documents_and_filters(client.execute_command)


def fill_documents_and_filters(call):
    call("JSON.SET", "document", "$", json.dumps({"text": "\u00e9\n", "numbers": [-1, 2**64 - 1, 0.1, 1e100], "flag": True, "none": None}))
    call("JSON.NUMINCRBY", "document", "$.numbers[2]", 0.2)
    call("JSON.SET", "large document", "$", json.dumps([{"id": i, "name": f"item {i}"} for i in range(500)]))
    call("JSON.DEL", "large document", "$[?@.id < 3]")
    call("JSON.SET", "empty document", "$", "{}")
    call("BF.MADD", "filter", *range(150))
    call("BF.RESERVE", "empty filter", 0.001, 10, "NONSCALING")


def value_of(client, key, kind):
    if kind == "hash":
        fields = client.hgetall(key)
        return [fields, dict(zip(fields, client.execute_command("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)))]
    if kind == "stream":
        full = client.execute_command("XINFO", "STREAM", key, "FULL", "COUNT", 0)
        return [[name, value] for name, value in zip(full[::2], full[1::2]) if not name.startswith("radix-tree")]
    if kind == "MBbloom--":
        return [client.execute_command("BF.INFO", key), client.execute_command("BF.MEXISTS", key, *range(300))]
    read = {"string": ["GET", key], "list": ["LRANGE", key, 0, -1], "set": ["SMEMBERS", key],
            "zset": ["ZRANGE", key, 0, -1, "WITHSCORES"], "ReJSON-RL": ["JSON.GET", key]}
    return client.execute_command(*read[kind])


def all_values(server):
    """Of a node: each database's keys with type, time of expiry, digest and value; and the users."""
    said = {"users": {}}
    with connect(server) as client:
        for user in client.acl_users():
            said["users"][user] = client.execute_command("ACL", "GETUSER", user)
        for db in (0, 9):
            client.select(db)
            keys = said[str(db)] = {}
            for key in client.keys():
                kind = client.type(key)
                keys[key] = [kind, client.pexpiretime(key), client.execute_command("DEBUG", "DIGEST-VALUE", key),
                             value_of(client, key, kind)]
    return plain(said)


def state_of_primary(client):
    state = client.execute_command("SENTINEL", "MASTER", PRIMARY)
    return dict(zip(state[::2], state[1::2]))


def all_known(sentinel):
    """Of a sentinel: who it is, whom it follows, the past failovers, and its vote."""
    with connect(sentinel) as client:
        ask = client.execute_command
        state = state_of_primary(client)
        return plain({
            "id": ask("SENTINEL", "MYID"), "primary": ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", PRIMARY),
            "state": {name: state[name] for name in ("config-epoch", "quorum", "num-slaves", "failover-timeout")},
            "failovers": ask("SENTINEL", "FAILOVER-HISTORY", PRIMARY),
            "vote": ask("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", HOST, 6380, 7, OTHER)[1:],
        })


def make_nodes(space, said):
    from harness import BIN

    # The log's journal counts only after a reboot, so the nodes get a boot ID that no machine has.
    (boot_id := space.folder / "boot-id").write_text(f"{uuid.uuid4()}\n")
    other_boot = {"LD_PRELOAD": str(BIN / "libfaulty_disk.so"), "FAULTY_DISK_KERNEL": str(boot_id)}
    for name, conf in (("dump", "save 3600 1\n"), ("log", 'save ""\nappendonly yes\nappendfsync always\n')):
        server = space.node(name, conf + CONF, env=other_boot)
        with connect(server) as client:
            client.execute_command("ACL", "SETUSER", "alice", "on", ">password", "~a*", "+get")
            client.config_set("maxmemory-policy", "allkeys-lru")
            client.config_rewrite()
            fill(client)
            if name == "log":
                client.bgrewriteaof()
                while client.info("persistence")["aof_rewrite_in_progress"]:
                    time.sleep(0.01)
                fill(client.flushall() and client)
            client.function_load(LIBRARY, replace=True)
            said["functions"] = client.execute_command("FUNCTION", "LIST")
            said[name] = all_values(server)
            client.select(0)
            for i in range(5):
                client.incr("number")
                said[name]["0"]["number"][2:] = [client.execute_command("DEBUG", "DIGEST-VALUE", "number"), client.get("number")]
        server.kill() if name == "log" else server.stop()


def make_sentinel(space, said, name, conf=""):
    from harness import poll

    where = f'save ""\nbind {HOST} 127.0.0.1\nreplica-announce-ip {HOST}\nrepl-diskless-sync-delay 0\n'
    primary = space.node(f"{name}-primary", where, port=6379)
    replica = space.node(f"{name}-replica", where + f"replicaof {HOST} 6379\n", port=6380)
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica")
    sentinel = space.sentinel(name, f"{conf}sentinel monitor {PRIMARY} {HOST} 6379 1\n"
                              f"sentinel down-after-milliseconds {PRIMARY} 1000\nsentinel failover-timeout {PRIMARY} 99000\n")
    with connect(sentinel) as client:
        poll(lambda: state_of_primary(client)["num-slaves"] == "1", 20, "the replica is known")
        primary.kill()
        poll(lambda: client.execute_command("SENTINEL", "FAILOVER-HISTORY", PRIMARY), 20, "the failover")
        client.execute_command("SENTINEL", "SET", PRIMARY, "down-after-milliseconds", 10**9)
        replica.kill()
        poll(lambda: next(sentinel.folder.rglob("*.journal")).read_text() == "", 20, "its conf file has caught up")
        client.execute_command("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", HOST, 6380, 7, VOTED)
        said[name] = all_known(sentinel)
    sentinel.kill()
    path = sentinel.folder / f"{name}.conf"  # With `state-dir`, SENTINEL SET does not change this file.
    path.write_text(path.read_text().replace(f"{PRIMARY} 1000\n", f"{PRIMARY} {10**9}\n"))


def make(binaries):
    os.environ["HOLDFAST_BIN"] = binaries
    from harness import Workspace
    from released_state import RECEIPTS, SETTINGS, make_receipt, make_role, make_settings

    shown = subprocess.run([f"{binaries}/holdfast-node", "--version"], capture_output=True, text=True, check=True).stdout
    version = re.search(r"holdfast=(\S+)", shown)[1]
    said = {}
    with Workspace() as space:
        make_nodes(space, said)
        make_sentinel(space, said, "sentinel")
        make_sentinel(space, said, "sentinel-state-dir", "state-dir state\n")
        make_role(space, (HOST, 6380))
        said |= {name: make_receipt(space, name) for name in RECEIPTS}
        said |= {name: make_settings(space, name) for name in SETTINGS}
        (space.folder / "said.json").write_text(json.dumps(said, indent=1))
        with tarfile.open(HERE / f"{version}.tar.xz", "w:xz") as tar:
            for name in ("dump", "log", "sentinel", "sentinel-state-dir", "role", *RECEIPTS, *SETTINGS, "said.json"):
                tar.add(space.folder / name, name, filter=lambda info: None if info.name.endswith(".log") else info)


if __name__ == "__main__":
    make(sys.argv[1])
