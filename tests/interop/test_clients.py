"""Client libraries in Sentinel mode go on writing and reading through a failover, and end on the right nodes.

redis-py in this process; ioredis, node-redis (npm) and redigo (Go, built offline with Debian's packages) in their own. Each
writes the next number again and again, and reads it from replicas; `at` is when an answer came. The reconnect times are
printed: from the kill to the first write that the new primary acknowledged.
"""

import json
import os
import pathlib
import shutil
import subprocess
import threading
import time

import pytest
import redis
import redis.sentinel

from bench_rows import record
from certificates import Certificates
from harness import ROOT, SLOW, Group, poll, time_limit
from node_scripts import node_script

HERE = pathlib.Path(__file__).resolve().parent


class PythonClient:
    """redis-py's Sentinel client, as an application uses it: write, and on an error try again."""

    key = title = "redis-py"

    def __init__(self, space, group):
        tls = space.certificates.client() if space.certificates else {}
        self._port = "tls-port" if tls else "port"
        sentinel = redis.sentinel.Sentinel([s.address for s in group.sentinels], sentinel_kwargs=tls, socket_timeout=0.5, **tls)
        self._answers, self._stop = [], threading.Event()
        self._threads = [
            threading.Thread(target=self._repeat, args=(one,), daemon=True)
            for one in (self._writing(sentinel.master_for(group.name, socket_timeout=0.5)),
                        self._reading(sentinel.slave_for(group.name, socket_timeout=0.5)))
        ]
        for thread in self._threads:
            thread.start()

    def _repeat(self, once):
        while not self._stop.is_set():
            try:
                self._answers.append(once())
            except redis.exceptions.RedisError as error:
                self._answers.append({"error": repr(error)})
            time.sleep(0.005)

    def _writing(self, client):
        written = 0

        def once():
            nonlocal written
            client.set(self.key, written + 1)
            written += 1
            at = time.time() * 1000  # before the question for the port, which may fail
            return {"ok": written, "port": int(client.config_get(self._port)[self._port]), "at": at}

        return once

    def _reading(self, client):
        def once():
            value = int(client.get(self.key) or 0)
            port = int(client.config_get(self._port)[self._port])
            return {"read": value, "port": port, "at": time.time() * 1000}

        return once

    def answers(self):
        return list(self._answers)

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()


class ProcessClient:
    """A client in a process of its own, that prints one JSON line for each answer."""

    def __init__(self, space, group):
        argv = [*self.argv(space), group.name, *[str(s.port) for s in group.sentinels]]
        tls = {"HOLDFAST_TLS": " ".join(map(str, space.certificates.client_files()))} if space.certificates else {}
        self._process = space.run(self.key, argv, env=tls, stdin=subprocess.PIPE)
        # Loading a library takes up to a second of CPU time, which must not count against the deadline for its first writes.
        poll(self.answers, 120, f"{self.key} has started")

    def order(self, what):
        self._process.child.stdin.write(what + b"\n")
        self._process.child.stdin.flush()

    def answers(self):
        return [json.loads(line) for line in self._process.log().split("\n")[:-1] if line.startswith("{")]

    def stop(self):
        assert self._process.running(), self._process.log()[-2000:]
        self._process.stop()


class IoredisClient(ProcessClient):
    key = title = "ioredis"
    resp2 = False

    def argv(self, space):
        return node_script("ioredis", "ioredis_writer.js", self.resp2)


class IoredisResp2Client(IoredisClient):
    title, resp2 = "ioredis-resp2", True


class NodeRedisClient(ProcessClient):
    key = title = "node-redis"
    resp2 = False

    def __init__(self, space, group, at_once=True):
        super().__init__(space, group)
        if at_once:
            self.order(b"write and read")

    def argv(self, space):
        return node_script("redis", "node_redis_writer.js", self.resp2)


class NodeRedisResp2Client(NodeRedisClient):
    title, resp2 = "node-redis-resp2", True


class RedigoClient(ProcessClient):
    key = title = "redigo"

    def argv(self, space):
        program = space.folder / "redigo_writer"
        environment = dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode", GOFLAGS="")
        # Since version 1.20, Go first has to compile its standard library, so the cache outlives the test.
        environment.setdefault("GOCACHE", str(ROOT / "build/go-cache"))
        if not shutil.which("go"):
            pytest.fail("there is no go: install the packages that deploy/packages.txt names for tests")
        subprocess.run(["go", "build", "-o", program, HERE / "redigo_writer.go"], env=environment, check=True, timeout=500)
        return [program]


NODE_CLIENTS = (IoredisClient, IoredisResp2Client, NodeRedisClient, NodeRedisResp2Client)


def last(client, kind):
    return next((line for line in reversed(client.answers()) if kind in line), {kind: 0, "port": 0, "at": 0})


def has_written(client, more):
    """Waits until so many more writes have been acknowledged."""
    before = last(client, "ok")["ok"]
    poll(lambda: last(client, "ok")["ok"] >= before + more, 20, f"{client.key} writes")


@pytest.fixture
def group(space):
    return Group(space)


@pytest.mark.parametrize("library, mode", [
    *((library, "plain") for library in (PythonClient, *NODE_CLIENTS, RedigoClient)),
    *((library, "tls") for library in (PythonClient, *NODE_CLIENTS)),
    *(pytest.param(library, "strict", marks=pytest.mark.ours) for library in (PythonClient, *NODE_CLIENTS)),
], ids=lambda value: value.title if isinstance(value, type) else value)  # fmt: skip
def test_clients_keep_writing_and_reading_through_a_failover(space, library, mode, capsys, tmp_path):
    if mode == "tls":
        space.certificates = Certificates(tmp_path)
    group = Group(space, strict=mode == "strict", down_after_ms=1000)
    client = library(space, group)
    has_written(client, 30)
    assert last(client, "ok")["port"] == group.primary.port
    poll(lambda: last(client, "read")["read"] > 0, 10, "a replica is read")
    assert last(client, "read")["port"] != group.primary.port, "a read that was to go to a replica went to the primary"
    killed_at = time.time() * 1000
    group.primary.kill()
    new = group.wait_new_primary(group.primary)
    poll(lambda: last(client, "ok")["port"] == new.port, 20, f"{client.key} writes to the new primary")
    has_written(client, 30)
    written = last(client, "ok")["ok"]
    poll(lambda: last(client, "read")["read"] >= written, 20, "what was written after the failover is read from a replica")
    answers = client.answers()
    client.stop()
    with new.client() as direct:
        assert int(direct.get(client.key)) >= written
    first = next(a["at"] for a in answers if "ok" in a and a["port"] == new.port)
    first_read = next(a["at"] for a in answers if a.get("read", 0) >= written)
    gaps = [a["at"] for a in answers if "ok" in a and a["at"] <= first]
    time_limit(max(b - a for a, b in zip(gaps, gaps[1:])) > 100, "the fault went unnoticed: it cannot have hit the writer")
    with capsys.disabled():
        print(f"\n{client.title}: wrote to the new primary {first - killed_at:.0f} ms after the kill "
              f"(down-after 1000), read that back from a replica by {first_read - killed_at:.0f} ms")
    if mode == "plain":
        record(client.title, round(first - killed_at), round(first_read - killed_at))


@pytest.mark.ours
@pytest.mark.parametrize("library", [NodeRedisClient, NodeRedisResp2Client], ids=lambda library: library.title)
def test_clients_that_ask_while_a_replica_is_slow_to_move(space, library):
    """The new primary is presented as healthy as soon as there is one, though a replica stands still on its way to it."""
    group = Group(space, down_after_ms=600_000)  # whoever stands still is not down for long
    slow = group.nodes[2]
    node_redis = library(space, group, at_once=False)
    slow.pause()
    group.primary.kill()
    assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name, "TO", "127.0.0.1", group.nodes[1].port).strip() == "OK"
    new = group.wait_new_primary(group.primary)
    assert new is group.nodes[1]

    def moving():
        states = []
        for sentinel in group.sentinels:
            with sentinel.client() as client:
                states += [s for s in client.sentinel_slaves(group.name) if s["port"] == slow.port]
        return [s for s in states if "reconf_sent" in s["flags"]] and all("s_down" not in s["flags"] for s in states)

    assert moving(), "the replica has been given up: this shows nothing"
    node_redis.order(b"write")
    for sentinel in group.sentinels:
        with sentinel.client() as client:
            state = client.sentinel_master(group.name)
            assert (state["flags"], state["port"]) == ("master", new.port)
    python = redis.sentinel.Sentinel([s.address for s in group.sentinels], socket_timeout=2 * SLOW)
    assert python.discover_master(group.name) == new.address
    assert python.master_for(group.name).set("asked", "while it moves")
    has_written(node_redis, 10)
    assert last(node_redis, "ok")["port"] == new.port
    assert moving(), "the replica has moved: this shows nothing"
    slow.resume()
    poll(lambda: slow.info("replication").get("master_port") == new.port, 20, "the slow replica moves")
    node_redis.stop()


def test_clients_find_replicas(group):
    sentinel = redis.sentinel.Sentinel([s.address for s in group.sentinels], socket_timeout=2 * SLOW)
    assert sentinel.discover_master(group.name) == group.primary.address
    assert set(sentinel.discover_slaves(group.name)) == {n.address for n in group.nodes[1:]}
    with group.primary.client() as client:
        client.set("shared", "value")
    reader = sentinel.slave_for(group.name, socket_timeout=2 * SLOW)
    poll(lambda: reader.get("shared") == b"value", 15, "a replica serves the value")
