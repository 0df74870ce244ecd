"""What trunks save and cost: the rows of `tests/bench/run trunks trunk-latency`, if HOLDFAST_PROXY_ROUNDS says how many rounds to measure.

Without that variable, one tiny round shows that the measurements work.
"""

import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import socket
import statistics
import subprocess
from collections.abc import Iterator

import hosts
import pytest
from bench_rows import record
from certificates import Certificates
from cpu_time import MEASURES, ROUNDS, cpu_us, pin
from harness import BIN, Group, Server, Workspace, free_port, poll
from lossy_wire import LossyWire
from newer_servers import newer_server
from proxies import PlainClient, ScriptedSentinel, start_proxy
from settling import settled
from tiers import missing_peer

pytestmark = pytest.mark.ours

NODES = 'save ""\nappendonly yes\nauto-aof-rewrite-percentage 0\nrepl-diskless-sync-delay 0\nclient-output-buffer-limit replica 0 0 0\n'
# The test of redis-benchmark, clients, pipeline and requests.
LOADS = (("set", 50, 1, 40_000), ("get", 50, 1, 50_000), ("set", 500, 1, 40_000), ("set", 50, 16, 300_000), ("set", 1, 1, 3_000))
PEERS = {"Redis 8.8": "redis=8.8.0", "Valkey 9.1": "valkey=9.1.0"}
ON_LOAD_CORE = ["taskset", "-c", "1"] if MEASURES else []


@dataclasses.dataclass
class Route:
    nodes: list[Server]  # the primary first
    proxies: list[Server]
    address: list[str]  # as options of redis-benchmark

    def cost(self, test: str, clients: int, pipeline: int, requests: int) -> tuple[float, float]:
        """Returns the µs of CPU time per request of the primary, and of all proxies."""
        if not MEASURES:
            clients = min(clients, 5)
            requests = 2 * clients * pipeline
        before = [cpu_us(process) for process in (self.nodes[0], *self.proxies)]
        options = f"-c {clients} -P {pipeline} -n {requests} -t {test} -r 200000 -d 64 -q".split()
        subprocess.run([*ON_LOAD_CORE, "redis-benchmark", *self.address, *options], capture_output=True, timeout=300, check=True)
        used = [(cpu_us(process) - earlier) / requests for process, earlier in zip((self.nodes[0], *self.proxies), before)]
        offset = self.nodes[0].info("replication")["master_repl_offset"]
        for replica in self.nodes[1:]:
            poll(lambda: replica.info("replication")["slave_repl_offset"] >= offset, 60, "the replica catches up")
        return used[0], sum(used[1:])


def on_port(port: int) -> list[str]:
    return ["-p", str(port)]


def start_peer(space: Workspace, name: str) -> Route:
    primary = space.node(name, NODES, argv0=newer_server(name))
    nodes = [primary, *(space.node(f"{name}-{n}", f"{NODES}replicaof 127.0.0.1 {primary.port}\n", argv0=newer_server(name)) for n in (1, 2))]
    poll(lambda: settled(nodes[1:]), 60, "the replicas have synced")
    return Route(nodes, [], on_port(primary.port))


def start_twemproxy(space: Workspace, group: Group) -> Route:
    if not (program := shutil.which("nutcracker", path=os.environ["PATH"] + ":/usr/sbin")):
        missing_peer("twemproxy (Debian's nutcracker) is not installed")
    port, folder = free_port(), space.subfolder("twemproxy")
    (folder / "pool.yml").write_text(
        f"pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  backlog: 1024\n  servers:\n   - 127.0.0.1:{group.primary.port}:1\n"
    )
    twemproxy = Server("twemproxy", [program, "-c", "pool.yml", "-a", "127.0.0.1", "-s", free_port()], folder, port)
    space.processes.append(twemproxy)
    return Route(group.nodes, [twemproxy.wait_ready()], on_port(port))


def start_proxies(space: Workspace, group: Group, count: int) -> Route:
    """The kernel spreads the clients over them."""
    port, conf = free_port(), "proxy-share-port yes\n"
    return Route(group.nodes, [start_proxy(space, group, conf, f"proxy-{port}-{n}", port) for n in range(count)], on_port(port))


def test_what_a_request_costs(space: Workspace, tmp_path: pathlib.Path) -> None:
    routes = {title: start_peer(space, name) for title, name in PEERS.items()}
    group = Group(space, strict=True, node_conf=NODES)
    unix_socket = space.folder / "proxy.sock"
    routes |= {
        "Strict, directly": Route(group.nodes, [], on_port(group.primary.port)),
        "Proxy": start_proxies(space, group, 1),
        "twemproxy": start_twemproxy(space, group),
        "5 proxies": start_proxies(space, group, 5 if MEASURES else 2),
        "25 proxies": start_proxies(space, group, 25 if MEASURES else 2),
        "Proxy, Unix socket": Route(group.nodes, [start_proxy(space, group, f"unixsocket {unix_socket}\n")], ["-s", str(unix_socket)]),
    }
    with Workspace() as encrypted:
        encrypted.certificates = Certificates(tmp_path)
        group = Group(encrypted, strict=True, node_conf=NODES)
        port = free_port()
        routes["Proxy, TLS"] = Route(group.nodes, [start_proxy(encrypted, group, f"port {port}\n")], on_port(port))
        primaries = [route.nodes[0] for route in routes.values()]
        for process in (*space.processes, *encrypted.processes) if MEASURES else ():
            pin(process, 0 if process in primaries else 1)
        rounds = [{(title, load): route.cost(*load) for load in LOADS for title, route in routes.items()} for _ in range(ROUNDS)]
    assert all(primary > 0 for costs in rounds for primary, _ in costs.values())
    for title in routes:
        record(title, *(cell(rounds, title, load) for load in LOADS))


def cell(rounds: list[dict], title: str, load: tuple) -> str:
    primary, proxies = map(statistics.median, zip(*(costs[title, load] for costs in rounds)))
    peer = min(statistics.median(costs[name, load][0] for costs in rounds) for name in PEERS)
    if not proxies:
        return f"{primary:.3g} (**{primary / peer:.2f}**)"
    return f"{primary:.3g} + {proxies:.3g} (**{primary / peer:.2f}**, {(primary + proxies) / peer:.2f})"


# --- Latency.

def bench_load(port: int, *arguments: str) -> list:
    return [*ON_LOAD_CORE, BIN / "bench_load", f"--port={port}", *arguments]


def p99_us(port: int, seconds: float) -> float:
    """Measures small GETs of 50 clients, which arrive at random, 2,000 per second."""
    length = f"--seconds={seconds}" if MEASURES else "--requests=20"
    figures = json.loads(subprocess.check_output(bench_load(port, "--random-rate=2000", length, "GET small"), timeout=300))
    assert figures["errors"] == 0, figures["first_error"]
    return figures["p99_us"]


@contextlib.contextmanager
def large_reader(port: int) -> Iterator[None]:
    with subprocess.Popen(bench_load(port, "--connections=1", "--seconds=600", "GET large"), stdout=subprocess.DEVNULL) as reader:
        try:
            yield
            assert reader.poll() is None
        finally:
            reader.kill()


@contextlib.contextmanager
def client_that_never_reads(port: int) -> Iterator[None]:
    with PlainClient(port) as client:
        client.send(*["GET large"] * 8)
        client.socket.recv(1, socket.MSG_PEEK)
        yield


def record_p99(title: str, rounds: list[float]) -> None:
    record(title, f"{statistics.median(rounds):,.0f}")


@pytest.mark.skipif(not (BIN / "bench_load").exists(), reason="this build has no bench_load")
def test_latency_beside_other_clients(space: Workspace) -> None:
    group = Group(space, replicas=0, sentinels=1)
    group.primary.cli("SETRANGE", "large", 8_000_000 - 1, "x")
    proxy = start_proxy(space, group)
    for process in space.processes if MEASURES else ():
        pin(process, 0 if process is group.primary else 1)
    for title, neighbour in (("Alone", contextlib.nullcontext), ("Beside a reader of 8 MB values", large_reader),
                             ("Beside a client that never reads", client_that_never_reads)):
        with neighbour(proxy.port):
            record_p99(title, [p99_us(proxy.port, 1.5) for _ in range(ROUNDS)])


@pytest.mark.skipif(not (BIN / "bench_load").exists(), reason="this build has no bench_load")
def test_latency_when_packets_are_lost(space: Workspace) -> None:
    if reason := hosts.available() or (not os.path.exists("/dev/net/tun") and "there is no /dev/net/tun"):
        pytest.skip(reason)
    with LossyWire() as wire:
        with wire.hosts[0]:
            node = space.node("node", f'save ""\nprotected-mode no\nbind 127.0.0.1 {wire.ADDRESSES[0]}\n')
        with wire.hosts[1], contextlib.closing(ScriptedSentinel(node.port)) as sentinel:
            sentinel.primary_host = wire.ADDRESSES[0]
            proxy = start_proxy(space, sentinel)
            for wire.loss in (0.001, 0.01):
                record_p99(f"With {wire.loss:.1%} packet loss", [p99_us(proxy.port, 4) for _ in range(ROUNDS)])
            wire.loss = 0
            proxy.stop()
