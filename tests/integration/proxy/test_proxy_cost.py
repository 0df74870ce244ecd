"""What the proxy costs beside HAProxy: the rows of `tests/bench/run proxy-haproxy proxy-clients`, if HOLDFAST_PROXY_ROUNDS says how
many rounds to measure.

Without that variable, one tiny round shows that the measurements work, and that every request is executed once.
"""

import contextlib
import json
import pathlib
import re
import resource
import socket
import statistics
import struct
import subprocess
import time

import pytest

from bench_rows import record
from cpu_time import MEASURES, ROUNDS, cpu_us, pin
from failing_group import FailingGroup
from harness import BIN, SLOW, Group, Server, free_port, poll
from proxies import start_proxy
from replicas import PLAIN

pytestmark = pytest.mark.ours
KEYS = 100_000 if MEASURES else 100
SPARE_FILES = 400
GET, SET = "GET key:{key}", "SET key:{key} {value}"
WORKS = {  # command, connections, pipeline, requests
    "GET, 1 client": (GET, 1, 1, 20_000),
    "GET, 50 clients": (GET, 50, 1, 100_000),
    "GET, 50 clients, pipeline 32": (GET, 50, 32, 1_600_000),
    "SET, 1 client": (SET, 1, 1, 20_000),
    "SET, 50 clients": (SET, 50, 1, 100_000),
    "SET, 50 clients, pipeline 32": (SET, 50, 32, 1_600_000),
}


def start_haproxy(space, primary, clients):
    port, folder = free_port(), space.subfolder("haproxy")
    (folder / "haproxy.cfg").write_text(
        f"global\n maxconn {clients}\n nbthread 1\n"
        "defaults\n mode tcp\n timeout connect 20s\n timeout client 1h\n timeout server 1h\n"
        f"listen primary\n bind 127.0.0.1:{port}\n server primary 127.0.0.1:{primary.port}\n"
    )
    space.processes.append(Server("haproxy", ["/usr/sbin/haproxy", "-db", "-f", "haproxy.cfg"], folder, port))
    return space.processes[-1].wait_ready()


def resident_bytes(process):
    return 1024 * int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1])


def load(server, command, connections, pipeline, requests):
    argv = [BIN / "bench_load", f"--port={server.port}", f"--connections={connections}", f"--pipeline={pipeline}", f"--keys={KEYS}",
            f"--requests={requests}", command]  # fmt: skip
    done = subprocess.run([*(["taskset", "-c", "1"] if MEASURES else []), *argv], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert figures["errors"] == 0, figures["first_error"]
    return figures


def cost(front, group, command, connections, pipeline, requests):
    """Returns the µs of CPU time per request at the front, the primary and the replica, and thousands of requests per second."""
    primary, replica = group.nodes
    name = f"cmdstat_{command.split()[0].lower()}"

    def calls():
        return primary.info("commandstats").get(name, {"calls": 0})["calls"]

    calls_before, before = calls(), {process: cpu_us(process) for process in (front, primary, replica)}
    figures = load(front, command, connections, pipeline, requests)
    offset = primary.info("replication")["master_repl_offset"]
    poll(lambda: replica.info("replication")["slave_repl_offset"] >= offset, 60, "the replica catches up")
    used = [(cpu_us(process) - earlier) / requests for process, earlier in before.items()]
    assert calls() - calls_before == requests
    return [*used, figures["requests_per_second"] / 1000]


def cell(ours, theirs):
    ratio = statistics.median(mine / other for mine, other in zip(ours, theirs))
    return f"{statistics.median(ours):.3g}/{statistics.median(theirs):.3g} **{ratio:.2f}**"


@pytest.mark.skipif(not (BIN / "bench_load").exists(), reason="this build has no bench_load")
def test_what_a_request_costs(space):
    unlimited = "client-output-buffer-limit replica 0 0 0\n"  # A replica that falls behind must not need a full sync.
    group = Group(space, replicas=1, sentinels=1, down_after_ms=600_000, node_conf=PLAIN + unlimited)
    fronts = [start_proxy(space, group), start_haproxy(space, group.primary, 200)]
    if MEASURES:
        for core, processes in enumerate((fronts, group.nodes)):
            for process in processes:
                pin(process, core)
    load(group.primary, "SET key:{seq} {value}", 1, 10, KEYS)
    for work, (command, connections, pipeline, requests) in WORKS.items():
        samples = {front: [] for front in fronts}
        for _ in range(ROUNDS):
            for front in fronts:
                samples[front].append(cost(front, group, command, connections, pipeline, requests if MEASURES else requests // 500))
            fronts.reverse()
        front, primary, replica, rate = map(cell, *(zip(*rounds) for rounds in samples.values()))
        record(work, front, primary, replica if command == SET else "", rate)


class Crowd(contextlib.ExitStack):
    """Many connections, each with a counter of its own."""

    def __init__(self, front, count):
        super().__init__()
        self.name, self.value, self.sockets = front.name.encode(), 0, []
        for _ in range(count):
            connection = self.enter_context(socket.create_connection(front.address, 60 * SLOW))
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no TIME_WAIT
            connection.sendall(b"PING\r\n")
            assert connection.recv(100) == b"+PONG\r\n"
            self.sockets.append(connection)

    def increment(self):
        self.value += 1
        for number, connection in enumerate(self.sockets):
            connection.sendall(b"INCR %s:%d\r\n" % (self.name, number))

    def check_replies(self):
        for connection in self.sockets:
            assert connection.recv(100) == b":%d\r\n" % self.value


@contextlib.contextmanager
def idle_crowd(front, count):
    """Yields clients that have each written once, and the front's resident bytes per client."""
    before = resident_bytes(front)
    with Crowd(front, count) as crowd:
        crowd.increment()
        crowd.check_replies()
        yield crowd, (resident_bytes(front) - before) / count


def resume_idle(group, crowd):
    began = time.monotonic()
    group.kill()
    with group.primary.client() as client:
        poll(lambda: client.info("clients")["proxy_links"] >= len(crowd.sockets), 60, "all clients are linked again", 0.01)
    return time.monotonic() - began


def resume_writing(group, crowd):
    group.primary.pause()
    crowd.increment()
    began = time.monotonic()
    group.kill()
    crowd.check_replies()
    return time.monotonic() - began


def test_what_many_clients_cost(space):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if MEASURES:
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    count = min(10_000, (files - SPARE_FILES) // 2) if MEASURES else 50
    room = f"maxclients {count + 50}\n"
    group = FailingGroup(space, strict=True, node_conf=PLAIN + f"maxclients {count + 1000}\n")
    haproxy = start_haproxy(space, group.primary, count + 50)
    with idle_crowd(haproxy, count) as (_, haproxy_bytes):
        haproxy.kill()
    with idle_crowd(start_proxy(space, group, room + "proxy-hold-time 120000\n"), count) as (crowd, proxy_bytes):
        record("Bytes per idle client", count, round(proxy_bytes), round(haproxy_bytes))
        for title, resume in (("idle clients", resume_idle), ("clients with a write in flight", resume_writing)):
            seconds = []
            for _ in range(ROUNDS):
                group.recover()
                seconds.append(resume(group, crowd))
                crowd.increment()
                crowd.check_replies()
            record(f"Time to resume {title}, median (max), ms", count, f"{statistics.median(seconds) * 1000:.0f} ({max(seconds) * 1000:.0f})", "")
