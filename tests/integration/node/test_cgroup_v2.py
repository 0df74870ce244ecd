"""Under cgroup v2, socket buffers count toward the memory limit. A full node survives clients that would fill them."""

import contextlib
import os
import select
import shutil
import socket
from collections.abc import Iterator

import pytest
import redis

import hosts
import tiers
from harness import Server, Workspace, patience, poll
from memory_limit import limited
from proxies import PlainClient, encode
from virtual_machine import ADDRESS, PROGRAMS, VirtualMachine

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc, pytest.mark.skipif(bool(hosts.available()), reason=hosts.available() or "")]
MB = 1 << 20
CACHE = "--maxmemory 75% --maxmemory-policy allkeys-lru"
PAGE = "p" * 500_000


def connect(ends: contextlib.ExitStack, address: tuple[str, int], count: int) -> list[PlainClient]:
    return [ends.enter_context(PlainClient(connected=socket.create_connection(address, patience(120)))) for _ in range(count)]


def wait_for_replies(clients: list[PlainClient]) -> None:
    """Waits until each client has some input, or has been disconnected."""
    sockets = select.poll()
    for client in clients:
        sockets.register(client.socket, select.POLLIN)
    poll(lambda: len(sockets.poll(0)) == len(clients), 120, "the node has begun every reply")


# --- With imitated files of a group.

def charge(space: Workspace, sockets: int) -> None:
    """Reports that many bytes in socket buffers to the nodes that run under limited()."""
    groups = space.subfolder("cgroup")
    for name in ("memory.stat", "memory/memory.stat"):
        (groups / "new").write_text(f"anon 1\nsock {sockets}\n")
        (groups / "new").replace(groups / name)


def start(space: Workspace, conf: str = "") -> Server:
    prefix = limited(space, 128)
    charge(space, 0)
    return space.node("node", f'save ""\nmaxmemory 75%\n{conf}', prefix=prefix)


def unsent_bytes(node: Server) -> list[int]:
    """Returns what the kernel has yet to send on each of the node's connections."""
    with open("/proc/net/tcp") as table:
        return [int(row[4].split(":")[0], 16) for row in map(str.split, table) if row[1].endswith(f":{node.port:04X}")]


@pytest.mark.parametrize("threads", [1, 3])
def test_unread_replies_wait_in_the_node_instead_of_its_sockets(space: Workspace, ends: contextlib.ExitStack, threads: int) -> None:
    node = start(space, f"io-threads {threads}\n")
    readers = connect(ends, node.address, 64)
    assert readers[-1]("SET", "page", PAGE) == "OK"
    for reader in readers:
        reader.send("GET page")
    wait_for_replies(readers)
    assert max(unsent_bytes(node)) < len(PAGE) / 2
    assert all(reader.read() == PAGE for reader in readers)


def test_the_fullest_sockets_are_reset_once_they_endanger_the_node(space: Workspace, ends: contextlib.ExitStack) -> None:
    node = start(space)
    other, *readers = connect(ends, node.address, 400)
    assert readers[-1]("SET", "page", PAGE) == "OK"
    for reader in readers:
        reader.send("GET page")
    wait_for_replies(readers)
    charge(space, 512 * MB)
    poll(lambda: "memory_pressure:critical" in other("INFO memory"), 30, "the node counts its sockets")
    node.wait_log("Closing a client that does not read its replies")
    poll(lambda: sum(unsent_bytes(node)) <= 4 * MB, 30, "the sockets fit an eighth of the headroom")
    charge(space, 0)
    poll(lambda: other("SET key value") == "OK", 30, "the node accepts writes")
    assert 0 < node.info("stats")["client_output_buffer_limit_disconnections"] < len(readers)


# --- In a virtual machine, where the kernel enforces the limit.

@pytest.fixture(scope="module")
def machine() -> Iterator[VirtualMachine]:
    if missing := [program for program in PROGRAMS if not shutil.which(program)]:
        tiers.missing_peer(f"{missing} not found: run deploy/install-packages gate")
    if os.uname().machine != "x86_64":
        pytest.skip("the virtual machine runs only programs for x86-64")
    with contextlib.closing(hosts.Namespace()) as network, Workspace() as space:
        yield VirtualMachine(space, network)


@pytest.fixture
def cache(machine: VirtualMachine) -> Iterator[redis.Redis]:
    """Returns a client of a full cache in 128 MB, which must still accept writes after the test."""
    with machine.network, machine.node(128, CACHE), redis.Redis(ADDRESS, socket_timeout=120) as client:
        client.set("seed", os.urandom(50_000))
        while client.info("stats")["evicted_keys"] == 0:
            pipeline = client.pipeline(transaction=False)
            for _ in range(100):
                pipeline.copy("seed", os.urandom(8).hex())
            pipeline.execute()
        client.set("page", PAGE)
        yield client
        assert all(client.set(f"later:{number}", PAGE) for number in range(10))


def keep_writing(cache: redis.Redis) -> None:
    """Replaces a sixth of the cache in many round trips, during which the kernel enlarges the other sockets' buffers."""
    assert all(cache.set(f"key:{number}", os.urandom(50_000)) and cache.touch("page") for number in range(300))


@pytest.mark.long
def test_slow_readers_get_their_replies(cache: redis.Redis, ends: contextlib.ExitStack) -> None:
    readers = connect(ends, (ADDRESS, 6379), 180)
    for reader in readers:
        reader.send("GET page")
    keep_writing(cache)
    assert all(reader.read() == PAGE for reader in readers[::10])


@pytest.mark.long
def test_too_many_slow_readers_are_disconnected(cache: redis.Redis, ends: contextlib.ExitStack) -> None:
    readers = connect(ends, (ADDRESS, 6379), 700)
    assert all(reader("PING") == "PONG" for reader in readers)
    cache.set("page", PAGE)  # It may have been evicted to make room for these clients.
    cache.client_pause(1000)
    for reader in readers:
        reader.send("GET page")
    wait_for_replies(readers)
    poll(lambda: cache.info("stats")["client_output_buffer_limit_disconnections"], 300, "the node resets some connections", interval=0.2)
    poll(lambda: cache.info("memory")["memory_pressure"] != "critical", 60, "the node has freed enough sockets", interval=0.2)


@pytest.mark.long
def test_slow_subscribers_get_their_messages(cache: redis.Redis, ends: contextlib.ExitStack) -> None:
    subscribers = connect(ends, (ADDRESS, 6379), 180)
    assert all(subscriber("SUBSCRIBE news") for subscriber in subscribers)
    assert cache.publish("news", PAGE) == len(subscribers)
    keep_writing(cache)
    assert all(subscriber.read()[2] == PAGE for subscriber in subscribers[::10])


@pytest.mark.long
def test_requests_that_the_node_does_not_read_yet_wait_at_their_clients(cache: redis.Redis, ends: contextlib.ExitStack) -> None:
    writers, request = connect(ends, (ADDRESS, 6379), 8), encode(("SET", "key", "v" * 100_000))
    for writer in writers:
        writer.socket.sendall(request * 200)  # The kernel enlarges the buffer of a connection that carries much.
        assert all(writer.read() == "OK" for _ in range(200))
    cache.execute_command("CLIENT", "PAUSE", 600_000, "WRITE")
    for writer in writers:
        writer.socket.settimeout(2)
        with pytest.raises(TimeoutError):
            writer.socket.sendall(request * 500)
    cache.execute_command("CLIENT", "UNPAUSE")
    assert cache.info("stats")["client_output_buffer_limit_disconnections"] == 0
