"""Lua scripts: the same replies and data as redis-server's, and the same at replicas and after a restart.

HOLDFAST_SCRIPTS changes how many are compared (1,000), HOLDFAST_DIFFERENTIAL_SEED where they start.
"""

import os
import random
import re
import signal

import pytest
import redis

from differential import Bare
from harness import HOLDFAST, REDIS, Workspace, poll
from proxies import PlainClient
from script_generator import ScriptGenerator
from script_uses import PAGES, USES

pytestmark = pytest.mark.ours

SCRIPTS = int(os.environ.get("HOLDFAST_SCRIPTS", "1000"))
SEED = int(os.environ.get("HOLDFAST_DIFFERENTIAL_SEED", "1"))
CONF = 'save ""\nenable-debug-command yes\n'
KEYS = ["text", "list", "hash", "zset", "set"]

# What interpreters may say differently: a function that was called last has no line, and often no name.
WORDING = [(rb"user_(script|function):\d+: ", b""), (rb" script: ([0-9a-f]{40}|f)[,.].*$", b""), (rb"(bad argument #\d+) to '[^']*' ", rb"\1 "),
           (rb"(table|function): \S+", rb"\1"), (rb"-nan", b"nan"), (rb"got no value", b"got nil"), (rb"(attempt to perform arithmetic on) .*", rb"\1")]


def plain(reply):
    """The reply without what is only wording."""
    if isinstance(reply, bytes):
        for pattern, text in WORDING:
            reply = re.sub(pattern, text, reply)
        return reply
    if isinstance(reply, tuple) and reply and reply[0] in ("+", "-"):  # Redis cuts these at a zero byte
        return (reply[0], plain(reply[1].split(b"\0")[0]))
    if isinstance(reply, (tuple, list)):
        return type(reply)(plain(item) for item in reply)
    return reply


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.quick
def test_replies_and_data_are_the_same(space, protocol):
    servers = space.node("ours", CONF + "redis-version 7.0.15\n", kind=HOLDFAST), space.node("theirs", CONF, kind=REDIS)
    clients = [Bare(server.port) for server in servers]
    for client in clients:
        client.call("HELLO", protocol)
    generator = ScriptGenerator(SEED * 10 + protocol)
    wrong = []
    for count in range(SCRIPTS // 2):
        script = generator.script()
        ours, theirs = (plain(client.call("EVAL", script, len(KEYS), *KEYS, "7", "a b")) for client in clients)
        if ours != theirs:
            wrong.append(f"seed {SEED}, script {count}:\n{script}\nours   {ours}\ntheirs {theirs}")
        if count % 5 == 0:
            function = f"#!lua name=l\nredis.register_function('f', function(KEYS, ARGV)\n{script}\nend)"
            for client in clients:
                assert client.call("FUNCTION", "LOAD", "REPLACE", function) == ("$", b"l")
            ours, theirs = (plain(client.call("FCALL", "f", len(KEYS), *KEYS, "7", "a b")) for client in clients)
            if ours != theirs:
                wrong.append(f"seed {SEED}, script {count} as a function:\n{script}\nours   {ours}\ntheirs {theirs}")
        if count % 100 == 99:
            ours, theirs = (client.call("DEBUG", "DIGEST") for client in clients)
            assert ours == theirs, f"the data differs after script {count}"
            for client in clients:
                client.call("FLUSHALL")
    assert not wrong, f"{len(wrong)} differ:\n" + "\n\n".join(wrong[:20])


@pytest.mark.parametrize("protocol", [2, 3])
def test_scripts_as_applications_have_them_do_the_same(space, protocol):
    servers = space.node("ours", CONF + "redis-version 7.0.15\n", kind=HOLDFAST), space.node("theirs", CONF, kind=REDIS)
    clients = [Bare(server.port) for server in servers]
    for client in clients:
        client.call("HELLO", protocol)
    dice = random.Random(SEED * 10 + protocol)
    wrong = []
    for count in range(SCRIPTS * 2):
        name, (arguments, script) = dice.choice(list(USES.items()))
        words = arguments(dice)
        ours, theirs = (client.call("EVAL", script, *words) for client in clients)
        if ours != theirs:
            wrong.append(f"{name} {words}:\nours   {ours}\ntheirs {theirs}")
        if count % 100 == 99:
            ours, theirs = (client.call("DEBUG", "DIGEST") for client in clients)
            assert ours == theirs, f"the data differs after call {count}"
    assert not wrong, f"{len(wrong)} differ:\n" + "\n\n".join(wrong[:20])


@pytest.mark.parametrize("command", ["SSCAN", "HSCAN", "ZSCAN"])
def test_a_script_may_keep_a_cursor_as_a_number(space, command):
    fill = {"SSCAN": lambda name: ["SADD", "all", name], "HSCAN": lambda name: ["HSET", "all", name, "v"], "ZSCAN": lambda name: ["ZADD", "all", 1, name]}
    with space.node("node", CONF).client() as client:
        pipe = client.pipeline(transaction=False)
        for i in range(30000):
            pipe.execute_command(*fill[command](f"member{i}"))
        pipe.execute()
        calls = 0
        while (seen := client.eval(PAGES, 3, "at", "all", "seen", command, 100)) is None:
            calls += 1
            assert calls < 1000, "the walk goes round in circles"
        assert seen == 30000


@pytest.mark.quick
def test_replicas_and_logs_get_what_scripts_did(space):
    conf = CONF + "repl-diskless-sync-delay 0\n"
    primary = space.node("primary", conf + "appendonly yes\n")
    replicas = [space.node(name, conf + f"replicaof 127.0.0.1 {primary.port}\n", kind=kind)
                for name, kind in (("ours", HOLDFAST), ("theirs", REDIS))]
    for replica in replicas:
        poll(lambda replica=replica: replica.info("replication")["master_link_status"] == "up", 20, "the link")
    generator = ScriptGenerator(SEED)
    client = Bare(primary.port)
    for count in range(300):
        if count % 10 == 0:
            client.call("MULTI")
        client.call("EVAL", generator.script(), len(KEYS), *KEYS, "7", "a b")
        if count % 10 == 5:
            client.call("EXEC")
    client.call("SET", "last", "1")
    digest = client.call("DEBUG", "DIGEST")
    for replica in replicas:
        poll(lambda replica=replica: Bare(replica.port).call("DEBUG", "DIGEST") == digest, 10, f"{replica.name} to have the data")
    client.close()
    assert primary.stop() == 0
    again = space.node("primary", conf + "appendonly yes\n")
    assert Bare(again.port).call("DEBUG", "DIGEST") == digest


@pytest.mark.quick
def test_a_lock_and_a_rate_limiter_work(space):
    with space.node("node").client() as client:
        lock = client.lock("resource", timeout=10)
        assert lock.acquire(blocking=False)
        assert not client.lock("resource").acquire(blocking=False)
        lock.extend(10)
        lock.release()
        assert client.get("resource") is None
        limit = client.register_script(
            "local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('expire', KEYS[1], ARGV[1]) end return n <= tonumber(ARGV[2])")
        assert [bool(limit(keys=["calls"], args=[100, 3])) for _ in range(5)] == [True] * 3 + [False] * 2
        assert 0 < client.ttl("calls") <= 100


def wait_busy(client):
    def busy():
        try:
            client.ping()
        except redis.ResponseError as error:
            return str(error).startswith("BUSY")
        return False

    poll(busy, 10, "BUSY")


@pytest.mark.quick
def test_a_long_script_can_be_ended(space):
    node = space.node("node", CONF + "busy-reply-threshold 50\n")
    with node.client() as client:
        for script in ("while true do end", "while true do pcall(function() while true do redis.call('get', 'a') end end) end",
                       "return string.find(('a'):rep(30000), ('.-'):rep(20) .. 'b')"):
            runaway = Bare(node.port)
            runaway.send("EVAL", script, 0)
            wait_busy(client)
            with pytest.raises(redis.ResponseError, match="BUSY"):
                client.set("a", "1")
            assert client.execute_command("SCRIPT", "KILL") in (True, b"OK", "OK")
            assert b"killed by user" in runaway.read()[1]
            runaway.close()
        assert client.set("a", "1")
        with pytest.raises(redis.ResponseError, match="NOTBUSY|No scripts in execution"):
            client.execute_command("SCRIPT", "KILL")


@pytest.mark.quick
def test_half_of_a_script_is_never_kept(space):
    conf = CONF + "appendonly yes\nappendfsync always\nbusy-reply-threshold 50\n"
    node = space.node("node", conf)
    with node.client() as client:
        client.set("before", "1")
        runaway = Bare(node.port)
        runaway.send("EVAL", "redis.call('set', 'half', 1) redis.call('set', 'other', 1) while true do end", 0)
        wait_busy(client)
        with pytest.raises(redis.ResponseError, match="UNKILLABLE|already executed write"):
            client.execute_command("SCRIPT", "KILL")
        with pytest.raises(redis.ResponseError, match="BUSY"):
            client.execute_command("SHUTDOWN")
        client.connection_pool.disconnect()
        Bare(node.port).send("SHUTDOWN", "NOSAVE")
    assert node.wait_exit() == 0
    with space.node("node", conf).client() as client:
        assert client.keys() == ["before"]


def test_no_snapshot_begins_in_a_long_script(space):
    primary = space.node("primary", CONF + "busy-reply-threshold 50\nrepl-diskless-sync-delay 1\nsave 1 1\n")
    replica = space.node("replica", 'save ""\n')
    with primary.client() as client, replica.client() as other:
        client.ping()
        other.execute_command("REPLICAOF", "127.0.0.1", primary.port)
        primary.wait_log("asks for synchronization")
        client.eval("""local function uptime() return tonumber(redis.call('info', 'server'):match('uptime_in_seconds:(%d+)')) end
                    redis.call('incr', 'n')
                    local begin = uptime()
                    while uptime() < begin + 3 do end
                    redis.call('incr', 'n')""", 0)
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "in sync")
        assert client.wait(1, 5000) == 1
        assert other.get("n") == "2"


def test_a_signal_in_a_long_script_waits_for_its_end(space):
    conf = CONF + "busy-reply-threshold 50\nsave 3600 1\n"
    node = space.node("node", conf)
    with node.client() as client:
        runs_while_the_other_is_there = """redis.call('set', 'half', 1)
            repeat local info = redis.call('info', 'clients') until info:find('connected_clients:1\\r')
            redis.call('set', 'other', 1)"""
        client.ping()  # is there before the script looks
        Bare(node.port).send("EVAL", runs_while_the_other_is_there, 0)
        wait_busy(client)
        node.signal(signal.SIGTERM)
        wait_busy(client)
        client.connection_pool.disconnect()
    assert node.wait_exit() == 0
    with space.node("node", conf).client() as client:
        assert sorted(client.keys()) == ["half", "other"]


def test_a_long_script_on_a_replica_keeps_the_data_still(space):
    conf = CONF + "busy-reply-threshold 50\nrepl-diskless-sync-delay 0\n"
    primary = space.node("primary", conf)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the link")
    with primary.client() as writer, replica.client() as client:
        writer.set("n", "0")
        poll(lambda: client.get("n") == "0", 10, "the first value")
        reader = Bare(replica.port)
        reader.send("EVAL", "while redis.call('get', 'n') == '0' do end return 'it moved'", 0)
        wait_busy(client)
        writer.set("n", "1")
        writer.set("last", "1")
        wait_busy(client)
        client.execute_command("SCRIPT", "KILL")
        assert b"killed by user" in reader.read()[1]
        poll(lambda: client.get("last") == "1", 10, "what came meanwhile")


def test_a_long_script_sees_that_its_replica_has_gone(space):
    conf = CONF + "busy-reply-threshold 50\nrepl-diskless-sync-delay 0\n"
    primary = space.node("primary", conf)
    replica = space.node("replica", conf + f"replicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the link")
    with primary.client() as client:
        waiting = Bare(primary.port)
        waiting.send("EVAL", "repeat local info = redis.call('info', 'replication') until info:find('connected_slaves:0') return 'gone'", 0)
        wait_busy(client)
        replica.kill()
        assert waiting.read() == ("$", b"gone")


def test_evicted_scripts_are_counted_until_the_statistics_are_reset(space: Workspace) -> None:
    with space.node("node", CONF).client() as client:
        for number in range(503):
            client.eval(f"return {number}", 0)
        client.script_load("return 'loaded'")
        assert client.info("stats")["evicted_scripts"] == 3
        client.script_flush()
        assert client.info("stats")["evicted_scripts"] == 3
        client.config_resetstat()
        assert client.info("stats")["evicted_scripts"] == 0


@pytest.mark.ours
def test_a_script_cannot_forge_lines_of_the_server_log(space):
    node = space.node("node")
    node.cli("EVAL", r"redis.log(redis.LOG_WARNING, 'first\r\nsecond')", 0)
    node.wait_log("first  second")


@pytest.mark.ours
def test_only_a_sentinel_ends_a_function_with_script_kill(space):
    node = space.node("node", "busy-reply-threshold 1\n")
    with PlainClient(node.port) as caller, PlainClient(node.port) as sentinel:
        assert sentinel("CLIENT SETNAME sentinel-0123abcd-cmd") == "OK"
        assert caller("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('spin', function() while true do end end)") == "lib"
        caller.send("FCALL spin 0")
        poll(lambda: node.cli("SCRIPT", "KILL").startswith("BUSY"), 30, "the function runs")
        assert sentinel("SCRIPT KILL") == "OK" and "killed" in caller.read()
