"""A node replays JSON commands as their writer meant them. No packaged server has the modules, so a script plays that part."""

import socket

import pytest

import tiers
from harness import SLOW, poll, rewrites_done
from proxies import encode
from replicas import start_replica

pytestmark = pytest.mark.ours
CONF = 'save ""\nrepl-diskless-sync-delay 0\nprimary-recovery-timeout 0\n'
HEADERS = {"redis-7": (b"redis-ver", b"7.4.2"), "redis-8": (b"redis-ver", b"8.8.0"), "valkey": (b"valkey-ver", b"9.1.0")}


def empty_rdb(writer):
    return b"REDIS0010\xfa" + b"".join(bytes([len(text)]) + text for text in HEADERS[writer]) + b"\xff" + bytes(8)


def disputed(name):
    """Returns commands whose result is different for each writer."""
    return [f"JSON.SET {name}:emptied $ [1]", f"JSON.DEL {name}:emptied $[0]",
            f"JSON.SET {name} $ 1", f"PEXPIREAT {name} 4000000000000", "MULTI", f"JSON.SET {name} $ 2", "EXEC"]


def replayed_as(node, name):
    with node.client() as client:
        poll(lambda: client.execute_command("JSON.GET", name) == "2", 10, f"{node.name} has {name}")
        result = client.exists(f"{name}:emptied"), client.ttl(name) > 0
    return {(1, True): "redis-7", (0, True): "redis-8", (1, False): "valkey"}[result]


def run(node, *commands):
    with node.client() as client:
        for command in commands:
            client.execute_command(*command.split())


def unapplied(node):
    return node.info("replication")["repl_unapplied_commands"]


class ScriptedPrimary:
    def __init__(self, listener):
        self.listener, self.link = listener, None
        self.conf = f"{CONF}replicaof 127.0.0.1 {listener.getsockname()[1]}\n"
        listener.settimeout(20 * SLOW)

    def accept(self, unknown_options=()):
        """Serves a handshake, and returns the replication ID in its PSYNC."""
        self.close()
        self.link, _ = self.listener.accept()
        self.link.settimeout(20 * SLOW)
        with self.link.makefile("rb") as lines:
            while True:
                words = [lines.read(int(lines.readline()[1:]) + 2)[:-2] for _ in range(int(lines.readline()[1:]))]
                if words[0] == b"PSYNC":
                    return words[1]
                unknown = [word for word in words if word in unknown_options]
                self.link.sendall(b"-ERR Unrecognized REPLCONF option: %s\r\n" % unknown[0] if unknown else b"+OK\r\n")

    def full_sync(self, writer):
        self.accept()
        self.link.sendall(b"+FULLRESYNC %s 1000\r\n$%d\r\n%s" % (b"a" * 40, len(empty_rdb(writer)), empty_rdb(writer)))

    def resume(self, new_id=b"a", unknown_options=()):
        assert self.accept(unknown_options) != b"?"
        self.link.sendall(b"+CONTINUE %s\r\n" % (new_id * 40))

    def send(self, *commands):
        self.link.sendall(encode(*commands))

    def close(self):
        if self.link:
            self.link.close()


@pytest.fixture
def primary():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        scripted = ScriptedPrimary(listener)
        yield scripted
        scripted.close()


@pytest.mark.parametrize("files", ["save 3600 1", "appendonly yes", tiers.long("appendonly yes\naof-use-rdb-preamble no")])
@pytest.mark.parametrize("writer", HEADERS)
def test_a_replica_follows_its_writer_across_a_restart_and_passes_it_on(space, primary, writer, files):
    node = space.node("node", f"{primary.conf}{files}\nredis-version 8.0.0\n")
    primary.full_sync(writer)
    poll(lambda: node.info()["master_link_status"] == "up" and rewrites_done(node), 10, "the full sync is on disk")
    primary.send(*disputed("before"))
    assert replayed_as(node, "before") == writer
    node.stop()
    node = space.node("node", port=node.port)
    primary.resume()
    below = start_replica(space, node, CONF, "below")
    primary.send(*disputed("after"))
    for replica in (node, below):
        assert (replayed_as(replica, "before"), replayed_as(replica, "after"), unapplied(replica)) == (writer, writer, 0)


def test_a_failover_to_another_kind_of_server_changes_the_dialect(space, primary):
    node = space.node("node", primary.conf)
    primary.full_sync("redis-7")
    below = start_replica(space, node, CONF, "below")
    for new_id, writer, unknown_options in [(b"b", "redis-8", [b"version"]), (b"c", "valkey", [b"plain-port"]),
                                            (b"d", "redis-7", [b"version", b"rdb-channel"])]:
        primary.resume(new_id, unknown_options)
        primary.send(*disputed(writer))
        assert replayed_as(node, writer) == replayed_as(below, writer) == writer
    assert node.info("stats")["sync_full"] == 1


def test_a_lagging_replica_gets_the_commands_of_both_writers(space, primary):
    node = space.node("node", primary.conf)
    primary.full_sync("valkey")
    lagging = start_replica(space, node, CONF, "lagging")
    run(lagging, "SAVE")
    lagging.stop()
    primary.send("JSON.SET list $ [1]", "JSON.CLEAR list", *disputed("old"))
    assert replayed_as(node, "old") == "valkey"
    run(node, "REPLICAOF NO ONE", "JSON.SET list $ [1]", "JSON.SET list $[*] 2", *disputed("new"))
    lagging = space.node("lagging", port=lagging.port)
    assert (replayed_as(lagging, "old"), replayed_as(lagging, "new")) == ("valkey", "redis-8")
    assert unapplied(lagging) == 1
    assert node.info("stats")["sync_full"] == 1


UNSUPPORTED = ["JSON.SET doc $[?(@+1==2)] 0", f"BF.INSERT filter CAPACITY 9 TIGHTENING 0.5 SEED {'s' * 32} ITEMS a",
               f"BF.INSERT filter SEED {'s' * 32} ITEMS a", "BF.LOAD filter bytes"]


@pytest.mark.parametrize("writer, differing", [("valkey", 3), ("redis-8", 0)])
def test_failed_and_differing_commands_count_as_unapplied(space, primary, writer, differing):
    node = space.node("node", primary.conf)
    primary.full_sync(writer)
    commands = ["JSON.SET doc $ [1,2]", "JSON.ARRTRIM doc $ 0 -2", *UNSUPPORTED]
    primary.send("BF.RESERVE full 0.001 1 NONSCALING", "BF.ADD full a", "BF.ADD full b")
    primary.send(*commands, "MULTI", *commands, "EXEC", *disputed("end"))
    assert replayed_as(node, "end") == writer
    assert unapplied(node) == differing + 2 * len(UNSUPPORTED)


@pytest.mark.parametrize("writer", [*HEADERS, None])
def test_another_servers_aof_can_be_continued(space, writer):
    wildcard = ["JSON.SET list $ [1]", "JSON.SET list $[*] 2"]
    preamble = empty_rdb(writer) if writer else b""
    (space.subfolder("node") / "appendonly.aof").write_bytes(preamble + encode(*wildcard, *disputed("old")))
    node = space.node("node", CONF + "appendonly yes\n")
    run(node, *wildcard, *disputed("new"))
    node.stop()
    node = space.node("node", port=node.port)
    assert (replayed_as(node, "old"), replayed_as(node, "new")) == (writer or "redis-7", "redis-8")
    assert node.info("stats")["unexpected_error_replies"] == (writer == "valkey")


@pytest.mark.parametrize("command", UNSUPPORTED)
def test_an_aof_with_an_unsupported_command_is_refused(space, command):
    (space.subfolder("node") / "appendonly.aof").write_bytes(encode("JSON.SET doc $ [1]", command))
    node = space.node("node", CONF + "appendonly yes\n", wait=False)
    assert node.wait_exit() != 0
    assert command.split()[0] in node.log()
