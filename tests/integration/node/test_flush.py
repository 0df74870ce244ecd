"""A flush frees its keys on another thread, and only its caller waits for that."""

import socket

import pytest
from harness import Server, Workspace, poll
from proxies import PlainClient
from proxy_site import Site

pytestmark = [pytest.mark.quick, pytest.mark.ours]

CONF = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
KEYS = 100_000
POPULATE = f"DEBUG POPULATE {KEYS} key 100"
FLUSHES = {"plain": ["FLUSHDB"], "sync": ["FLUSHALL SYNC"], "transaction": ["MULTI", "FLUSHALL", "EXEC"],
           "script": [("EVAL", "return redis.call('FLUSHDB')", "0")]}


def freed_in_background(node: Server) -> int:
    return int(node.info("memory")["lazyfreed_objects"])


@pytest.mark.parametrize("form", FLUSHES)
def test_the_reply_comes_after_another_thread_has_freed_the_keys(space: Workspace, form: str) -> None:
    node = space.node("node", CONF)
    with PlainClient(node.port) as client:
        assert client(POPULATE) == "OK"
        for command in FLUSHES[form]:
            client.send(command)
            reply = client.read()
        assert reply in ("OK", ["OK"])
        assert freed_in_background(node) == KEYS


def test_pipelined_requests_wait_even_if_the_client_has_closed_its_direction(space: Workspace) -> None:
    with PlainClient(space.node("node", CONF).port) as client:
        assert client(POPULATE) == "OK"
        client.send("FLUSHDB", "INFO memory")
        client.socket.shutdown(socket.SHUT_WR)
        assert client.read() == "OK"
        assert f"lazyfreed_objects:{KEYS}\r\n" in client.read()


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
def test_memory_that_is_being_freed_refuses_and_evicts_nothing(space: Workspace, policy: str) -> None:
    node = space.node("node", CONF + f"maxmemory-policy {policy}\n")
    with PlainClient(node.port) as client:
        assert client(POPULATE) == "OK"
        assert client(f"CONFIG SET maxmemory {node.info('memory')['used_memory'] + 200_000}") == "OK"
        writes = [f"SET new:{i} {'v' * 1000}" for i in range(1000)]
        client.send("MULTI", "FLUSHALL ASYNC", "EXEC", *writes, "FLUSHDB", *writes)
        assert [client.read() for _ in range(2 * len(writes) + 4)][3:] == ["OK"] * (2 * len(writes) + 1)
    assert node.info("stats")["evicted_keys"] == 0


def test_a_replica_frees_in_the_background_for_a_full_sync_and_for_a_replayed_flush(space: Workspace) -> None:
    primary, replica = space.node("primary", CONF), space.node("replica", CONF)
    with PlainClient(primary.port) as writer, PlainClient(replica.port) as reader:
        assert writer(POPULATE) == reader(POPULATE) == reader(f"REPLICAOF 127.0.0.1 {primary.port}") == "OK"
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 30, "the full sync has ended")
        assert freed_in_background(replica) == KEYS
        assert writer("FLUSHALL SYNC") == "OK"
        poll(lambda: freed_in_background(replica) == 2 * KEYS, 30, "the replica has freed the keys")


def test_a_client_of_the_proxy_waits_and_continues(space: Workspace, request: pytest.FixtureRequest) -> None:
    site = Site(space, request)
    client = site.client()
    assert client("EVAL", f"for i = 1, {KEYS} do redis.call('SET', i, i) end", "0") is None
    client.send("FLUSHDB", "SET after 1")
    assert [client.read(), client.read()] == ["OK", "OK"]
    assert f"lazyfreed_objects:{KEYS}\r\n" in client("INFO memory")
    assert client("DBSIZE") == 1
