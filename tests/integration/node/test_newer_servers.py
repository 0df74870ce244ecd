"""Commands of Redis after 7.0 and of Valkey: ours beside the servers that have them."""

import re

import pytest

from differential import Bare
from harness import HOLDFAST, poll, rewrites_done
from newer_servers import newer_server
from transcripts import FOLDER, answer, commands, text

pytestmark = pytest.mark.ours

CONF = 'save ""\nnotify-keyspace-events KEA\n'
SERVERS = {path.stem: re.match(r"# ([^\s:]+)", path.read_text())[1] for path in sorted(FOLDER.glob("*.txt"))}


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("name", SERVERS)
def test_replies_and_events_are_those_of_the_server(space, name, protocol):
    """Each line of a transcript to both: in RESP2 and RESP3, with the keyspace events that it causes."""
    theirs = space.node("theirs", CONF, argv0=newer_server(SERVERS[name]))
    ours = space.node("ours", CONF + "redis-version 7.4.1\n", kind=HOLDFAST)  # for the answers of later versions
    clients, listeners = [], []
    for server in (ours, theirs):
        clients.append(Bare(server.port))
        clients[-1].call("HELLO", protocol)
        listeners.append(Bare(server.port))
        listeners[-1].call("PSUBSCRIBE", "__keyevent@*")
    for line in commands(FOLDER / f"{name}.txt"):
        said = [answer(client, line) + events(listener) for client, listener in zip(clients, listeners, strict=True)]
        assert said[0] == said[1], line


@pytest.mark.parametrize("name", SERVERS)
def test_a_replica_follows_what_the_server_sends(space, name):
    theirs = space.node("theirs", CONF + "enable-debug-command yes\n", argv0=newer_server(SERVERS[name]))
    ours = space.node("ours", CONF + f"enable-debug-command yes\nreplicaof 127.0.0.1 {theirs.port}\n", kind=HOLDFAST)
    poll(lambda: ours.info("replication")["master_link_status"] == "up", 20, "the replica has the data")
    client = Bare(theirs.port)
    lines = [line for line in commands(FOLDER / f"{name}.txt") if line != "NEW"]
    for line in [*lines, "XADD s IDMP producer 1 * a 1", "XADD s IDMP producer 1 * a 1"]:
        answer(client, line)
    client.call("SET", "last", "1")
    poll(lambda: ours.cli("GET", "last").strip() == "1", 20, "the replica has all of it")
    assert ours.info("replication")["repl_unapplied_commands"] == 0
    keys = sorted(key[1] for key in client.call("KEYS", "*")[1])
    replica = Bare(ours.port)
    assert keys == sorted(key[1] for key in replica.call("KEYS", "*")[1])
    for key in keys:
        for question in (["DEBUG", "DIGEST-VALUE", key], ["PEXPIRETIME", key]):
            assert replica.call(*question) == client.call(*question), key
    client.close()
    replica.close()


def add(client, name):
    """Adds an entry as a producer, and returns its ID."""
    return client.call("XADD", "s", "IDMP", "producer", name, "*", "f", "v")


@pytest.mark.parametrize("ours_first", [False, True])
def test_what_producers_have_added_stays_known_when_another_server_takes_over(space, ours_first):
    """From a file, and from the stream behind it."""
    servers = [{"kind": HOLDFAST}, {"argv0": newer_server("redis=8.8.0")}]
    first, second = servers if ours_first else reversed(servers)
    old = space.node("old", CONF + "repl-diskless-sync-delay 0\n", **first)
    client = Bare(old.port)
    ids = [add(client, "a")]
    new = space.node("new", CONF + f"replicaof 127.0.0.1 {old.port}\n", **second)
    poll(lambda: new.info("replication")["master_link_status"] == "up", 20, "the replica has the data")
    ids.append(add(client, "b"))
    assert add(client, "a") == ids[0]
    client.call("SET", "last", "1")
    poll(lambda: new.cli("GET", "last").strip() == "1", 20, "the replica has all of it")
    successor = Bare(new.port)
    successor.call("REPLICAOF", "NO", "ONE")
    assert [add(successor, "a"), add(successor, "b")] == ids
    assert successor.call("XLEN", "s") == (":", b"2")
    client.close()
    successor.close()


@pytest.mark.parametrize("conf", ["", "appendonly yes\n", "appendonly yes\naof-use-rdb-preamble no\n"])
def test_what_producers_have_added_stays_known_after_a_restart(space, conf):
    node = space.node("node", conf)
    client = Bare(node.port)
    ids = [add(client, "a")]
    client.call("XCFGSET", "s", "IDMP-DURATION", "99")
    ids = [add(client, "a")]
    if conf:
        client.call("BGREWRITEAOF")
        poll(lambda: rewrites_done(node), 20, "the rewrite")
    ids.append(add(client, "b"))
    client.close()
    node.stop()
    client = Bare(space.node("node", conf, port=node.port).port)
    assert [add(client, "a"), add(client, "b")] == ids
    assert client.call("XLEN", "s") == (":", b"3")
    client.close()


def events(listener):
    """The keyspace events since the last call, in the order of their names."""
    listener.send("PING")
    heard = []
    while (message := listener.read())[1][0] != ("$", b"pong"):
        heard.append(text(message[1][2]) + text(message[1][3]))
    return "".join(sorted(heard))
