"""Long strings, which replies share with the dataset and which SET overwrites in place."""

import contextlib
import socket

import pytest

from differential import Bare
from harness import Workspace, poll

pytestmark = pytest.mark.ours

CONF = 'save ""\n'
SIZE = 70_000


@pytest.mark.parametrize("threads", [1, 2])
def test_a_later_write_does_not_change_an_unsent_reply(space: Workspace, threads: int) -> None:
    old, new = "a" * SIZE, "b" * SIZE
    writes = {("SETRANGE", "k", 0, "b"): "b" + old[1:], ("SETBIT", "k", 6, 1): "c" + old[1:], ("APPEND", "k", "b"): old + "b",
              ("SETRANGE", "k", 2 * SIZE, "b"): old + "\0" * SIZE + "b", ("UNLINK", "k"): None, ("FLUSHALL", "ASYNC"): None}
    with space.node("node", CONF + f"io-threads {threads}\n").client() as client:
        for write, result in writes.items():
            client.set("k", old)
            # The node executes this short pipeline before it sends a reply. The new key would reuse a freed block.
            pipeline = client.pipeline(transaction=False).get("k").getex("k").execute_command(*write)
            replies = pipeline.delete("other").setrange("other", SIZE, "x").getdel("k").execute()
            assert [*replies[:2], replies[-1]] == [old, old, result], write
        client.set("k", old)
        assert [client.getset("k", new), client.get("k")] == [old, new]


def test_replies_take_no_memory_for_the_value(space: Workspace) -> None:
    with space.node("node", CONF).client() as client:
        client.set("k", "a" * 3_000_000)
        before, _, after = client.pipeline(transaction=False).info("memory").get("k").info("memory").execute()
        assert after["used_memory"] - before["used_memory"] < 1_000_000


def test_the_reply_buffer_has_the_same_size_as_after_a_copied_reply(space: Workspace) -> None:
    with space.node("node", CONF).client() as client:
        client.set("k", "a" * SIZE)
        _, info = client.pipeline(transaction=False).get("k").client_info().execute()
        assert int(info["rbs"]) == 16384 and int(info["rbp"]) >= 16384


@pytest.mark.parametrize("threads", [1, 2])
def test_a_long_pipeline_of_reads_evicts_no_key(space: Workspace, threads: int) -> None:
    node = space.node("node", CONF + f"io-threads {threads}\nmaxmemory-policy allkeys-lru\n")
    keys = 400
    with node.client() as client:
        reads = client.pipeline(transaction=False)
        for key in range(keys):
            client.set(key, str(key).zfill(SIZE))
            reads.get(key)
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 2_000_000)
        replies = reads.execute()
        assert client.dbsize() == keys
        assert all(reply == str(key).zfill(SIZE) for key, reply in enumerate(replies))


@pytest.mark.parametrize("maxmemory", ["0", "200mb"])
def test_a_client_that_does_not_read_is_still_evicted(space: Workspace, maxmemory: str) -> None:
    node = space.node("node", CONF + f"maxmemory {maxmemory}\nmaxmemory-clients 8mb\n")
    with node.client() as client, socket.create_connection(("127.0.0.1", node.port)) as reader:
        client.set("k", "a" * SIZE)
        reader.sendall(b"GET k\r\n" * 1000)
        poll(lambda: client.info("stats")["evicted_clients"] == 1, 20, "the client is evicted")


@pytest.mark.parametrize("conf", ["io-threads 2\n", "appendonly yes\nappendfsync always\n"], ids=["threads", "gate"])
def test_a_value_that_has_been_sent_evicts_no_reader(space: Workspace, conf: str) -> None:
    node = space.node("node", CONF + conf + "maxmemory-clients 4mb\n")
    value = b"a" * 200_000
    with node.client() as client, contextlib.ExitStack() as ends:
        client.set("k", value)
        readers = [ends.enter_context(contextlib.closing(Bare(node.port))) for _ in range(40)]
        for _ in range(3):
            # The pause puts all replies into one turn.
            client.execute_command("CLIENT", "PAUSE", 600_000, "WRITE")
            for reader in readers:
                reader.send("GETEX", "k", "EX", 1000)
            poll(lambda: client.info("clients")["blocked_clients"] == len(readers), 20, "all readers wait")
            client.execute_command("CLIENT", "UNPAUSE")
            assert all(reader.read() == ("$", value) for reader in readers)
            assert client.info("stats")["evicted_clients"] == 0


def test_the_command_log_counts_shared_values(space: Workspace) -> None:
    with space.node("node", CONF).client() as client:
        for size in (2_000_000, 5_000_000):
            client.set("k", "a" * size)
            client.get("k")
            newest = client.execute_command("COMMANDLOG", "GET", 1, "large-reply")[0]
            assert newest[2:4] == [size + len(f"${size}\r\n\r\n"), ["GET", "k"]]


def test_an_overwritten_value_equals_a_new_one(space: Workspace) -> None:
    with space.node("node", CONF).client() as client:
        steps = [(SIZE, None), (SIZE + 9, None), (SIZE, 4_000_000_000), (SIZE - 9, 3_000_000_000), (SIZE, None), (SIZE // 2, None)]
        for number, (size, expiry) in enumerate(steps):
            value = str(number) * size
            client.pipeline().delete("new").set("new", value, exat=expiry).set("old", value, exat=expiry).execute()
            assert client.get("old") == value
            assert client.execute_command("EXPIRETIME", "old") == (expiry or -1)
            assert client.memory_usage("old") == client.memory_usage("new")
