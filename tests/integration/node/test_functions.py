"""Libraries of functions, in both directions between redis-server and this node: files, links, payloads; and scripts in old logs."""

import hashlib
import shutil

import pytest
import redis

from differential import Bare
from harness import REDIS, poll, rewrites_done

pytestmark = pytest.mark.ours

CODE = "#!lua name={0}\nredis.register_function('{0}', function(keys, args) return '{0}' end)"
LOGGED = 'save ""\nappendonly yes\n'


def load(client, name, *options):
    client.execute_command("FUNCTION", "LOAD", *options, CODE.format(name))


def answers(client, *names):
    return [client.execute_command("FCALL", name, 0) for name in names] == list(names)


def moved(space, server, name, conf, kind):
    """A node of this kind with the files that `server` leaves."""
    assert server.stop() == 0
    folder = space.subfolder(name)
    for entry in server.folder.iterdir():
        if entry.name == "appendonlydir":
            shutil.copytree(entry, folder / entry.name)
        elif entry.suffix == ".rdb":
            shutil.copy(entry, folder)
    return space.node(name, conf, kind=kind)


@pytest.mark.parametrize("preamble", ["yes", "no"])
@pytest.mark.quick
def test_a_log_with_functions_goes_there_and_back(space, preamble):
    conf = LOGGED + f"aof-use-rdb-preamble {preamble}\n"
    server = space.node("redis", conf, kind=REDIS)
    with server.client() as client:
        load(client, "first")
        client.bgrewriteaof()
        poll(lambda: rewrites_done(client), 10, "the rewrite")
        load(client, "second")
        load(client, "third")
        load(client, "second", "REPLACE")
        client.execute_command("FUNCTION", "DELETE", "third")
        client.set("key", "value")
    ours = moved(space, server, "ours", conf, None)
    with ours.client() as client:
        assert client.get("key") == "value"
        assert answers(client, "first", "second")
        assert client.info("memory")["number_of_libraries"] == 2
        client.bgrewriteaof()
        poll(lambda: client.info("persistence")["aof_rewrites"] == 1, 10, "the rewrite")
        load(client, "fourth")
        client.execute_command("FUNCTION", "DELETE", "first")
    with moved(space, ours, "again", conf, REDIS).client() as client:
        assert answers(client, "second", "fourth")
        assert len(client.execute_command("FUNCTION", "LIST")) == 2


def names(client):
    return {library[1] for library in client.execute_command("FUNCTION", "LIST")}


def test_a_reload_without_a_flush_keeps_the_functions(space):
    with space.node("node", 'save ""\nenable-debug-command yes\n').client() as client:
        client.save()
        load(client, "first")
        client.execute_command("DEBUG", "RELOAD", "NOSAVE", "NOFLUSH")
        assert answers(client, "first")
        client.save()
        load(client, "second")
        with pytest.raises(redis.ResponseError, match="Error trying to load"):
            client.execute_command("DEBUG", "RELOAD", "NOSAVE", "NOFLUSH")
        assert answers(client, "first", "second")


@pytest.mark.quick
def test_functions_come_from_a_primary_and_go_to_replicas(space):
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\n', kind=REDIS)
    with primary.client() as client:
        load(client, "first")
        ours = space.node("ours", f"save 3600 1\nrepl-diskless-sync-delay 0\nreplicaof 127.0.0.1 {primary.port}\n")
        poll(lambda: ours.info("replication")["master_link_status"] == "up", 20, "the first replica")
        load(client, "second")
        client.set("key", "value")
    last = space.node("last", f'save ""\nreplicaof 127.0.0.1 {ours.port}\n', kind=REDIS)
    with last.client() as client, ours.client() as middle:
        poll(lambda: client.get("key") == "value", 20, "the last replica")
        assert names(client) == names(middle) == {"first", "second"}
        with pytest.raises(redis.ReadOnlyError):
            load(middle, "third")
        middle.execute_command("REPLICAOF", "NO", "ONE")
        assert answers(middle, "first", "second")
        load(middle, "third")
        payload = dump_of(ours)
        middle.execute_command("FUNCTION", "FLUSH")
        poll(lambda: names(client) == set(), 10, "FLUSH")
        middle.execute_command("FUNCTION", "RESTORE", payload)
        middle.execute_command("FUNCTION", "DELETE", "second")
        poll(lambda: names(client) == {"first", "third"}, 10, "RESTORE and DELETE")
    assert "CRITICAL" not in ours.log()
    with moved(space, ours, "again", "save 3600 1\n", REDIS).client() as client:
        assert answers(client, "first", "third")


def dump_of(server):
    client = Bare(server.port)
    payload = client.call("FUNCTION", "DUMP")[1]
    client.close()
    return payload


def test_payloads_and_backups_go_there_and_back(space):
    """FUNCTION DUMP, and `redis-cli --functions-rdb`, with which people back them up."""
    servers = space.node("ours", 'save ""\n'), space.node("theirs", 'save ""\n', kind=REDIS)
    for server, other in (servers, servers[::-1]):
        with server.client() as client, other.client() as there:
            load(client, "first")
            load(client, "a_name_that_is_there_twice_and_so_compressed")
            client.set("key", "value")
            payload = dump_of(server)
            assert there.execute_command("FUNCTION", "RESTORE", payload) in (True, "OK", b"OK")
            assert answers(there, "first", "a_name_that_is_there_twice_and_so_compressed")
            there.execute_command("FUNCTION", "FLUSH")
        server.cli("--functions-rdb", space.subfolder(f"from-{server.name}") / "dump.rdb")
        with space.node(f"from-{server.name}", 'save ""\n', kind=REDIS if server is servers[0] else None).client() as client:
            assert answers(client, "first")
            assert client.dbsize() == 0
        with server.client() as client:
            client.execute_command("FUNCTION", "FLUSH")


REGISTER = "redis.register_function"
BODIES = [
    f"{REGISTER}('f', function(k, a) return {{#k, #a, k[1], a[1]}} end)", "x=", "", "return 1", "x = 1", "redis.x = 1", "redis.call('ping')", "math.abs(1)",
    "local x = nil; x.y = 1", "redis.log()", "redis.log('x', 'y')", "redis.log(9, 'y')", f"{REGISTER}('f', function() end) error('x')",
    *(f"{REGISTER}{arguments}" for arguments in (
        "()", "(nil)", "('f')", "('f', 1)", "(1, function() end)", "({}, function() end)", "('f', function() end, {})", "('f g', function() end)",
        "('', function() end)", "{}", "{function_name='f'}", "{callback=function() end}", "{FUNCTION_NAME='f', callback=function() end, description=5}",
        "{function_name='f', callback=function() end, flags={x='y'}}", "{function_name='f', callback=function() end, flags={'x'}}",
        "{function_name='f', callback=function() end, flags=5}", "{function_name={}}", "{callback=5}", "{description={}}", "{[5]='f'}", "{[{}]=5}",
        "{function_name='f', callback=function() redis.call('set', 'a', 1) end, flags={'no-writes', 'ALLOW-STALE', 'allow-oom', 'no-cluster'}}",
    )),
    f"{REGISTER}('f', function() end) {REGISTER}('f', function() end)", f"{REGISTER}('f', function() redis.call('get') end)",
    f"{REGISTER}('f', function() error('x') end)", f"{REGISTER}('f', function() error({{err='MY x'}}) end)", f"{REGISTER}('f', function() return KEYS end)",
    f"local r = redis {REGISTER}('f', function() r.register_function('g', function() end) end)", f"{REGISTER}('f', function() x = 1 end)",
    f"local r = redis {REGISTER}('f', function() return r.call end)", f"{REGISTER}('f', function() return {{redis.breakpoint, redis.debug, 1}} end)",
]  # fmt: skip
HEADERS = ["", "#!", "#!\n", "#!lua\n", "#!lua name=a", "#!lua name='a\n", "#! lua name=a\n", "#!lua name=\n", "#!lua NAME=a name=b\n", "#!lua x=y\n", "#!x name=b\n",
           "#!x\n", "#!Lua name=b-c\n", "#!lua name=b\n"]  # fmt: skip
WORDS = [
    "LOAD", "LOAD x", "LOAD x y", "LIST x", "LIST WITHCODE", "LIST WITHCODE WITHCODE", "LIST LIBRARYNAME", "LIST LIBRARYNAME L* withcode", "LIST LIBRARYNAME x",
    "STATS", "STATS x", "DELETE", "DELETE L", "DELETE l", "DELETE l", "FLUSH x", "FLUSH sync x", "FLUSH async", "KILL", "KILL x", "x", "DUMP", "DUMP x", "RESTORE x",
    "RESTORE x y", "RESTORE x flush y", "RESTORE x flush",
]  # fmt: skip


@pytest.mark.quick
def test_both_servers_answer_alike(space):
    servers = space.node("ours", 'save ""\n'), space.node("theirs", 'save ""\n', kind=REDIS)
    clients = [Bare(server.port) for server in servers]
    different = []

    def compare(*words):
        ours, theirs = (client.call(*words) for client in clients)
        if ours != theirs:
            different.append(f"{words}\nours   {ours}\ntheirs {theirs}")

    for protocol in (2, 3):
        for client in clients:
            client.call("HELLO", protocol)
        for header in HEADERS:
            compare("FUNCTION", "LOAD", header)
        for body in BODIES:
            compare("FUNCTION", "LOAD", "REPLACE", f"#!lua name=l\n{body}")
            compare("FUNCTION", "LIST")
            for call in ("FCALL f 0", "FCALL F 1 a b", "FCALL_RO f 0", "FCALL f x", "FCALL f 2 a", "FCALL f -1", "FCALL g 0"):
                compare(*call.split())
        compare("FUNCTION", "LOAD", f"#!lua name=other\n{REGISTER}('F', function() end)")
        for words in WORDS:
            compare("FUNCTION", *words.split())
    assert not different, "\n".join(different)


@pytest.mark.quick
def test_a_long_function_can_be_watched_and_ended(space):
    node = space.node("node", 'save ""\nbusy-reply-threshold 50\n')
    with node.client() as client:
        client.execute_command("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('spin', function() while true do end end)")
        for command, kill, other in ((["FCALL", "spin", 0], "FUNCTION", "SCRIPT"), (["EVAL", "while true do end", 0], "SCRIPT", "FUNCTION")):
            runaway = Bare(node.port)
            runaway.send(*command)
            poll(lambda: is_busy(client), 10, "BUSY")
            with pytest.raises(redis.ResponseError, match=f"only call {kill} KILL"):
                client.execute_command(other, "KILL")
            if kill == "FUNCTION":
                running = client.execute_command("FUNCTION", "STATS")[1]
                assert running[1] == "spin" and running[3] == ["FCALL", "spin", "0"] and running[5] >= 50
            client.execute_command(kill, "KILL")
            assert b"killed by user" in runaway.read()[1]
            runaway.close()
        assert client.execute_command("FUNCTION", "STATS")[1] is None


def is_busy(client):
    try:
        return not client.ping()
    except redis.ResponseError as error:
        return str(error).startswith("BUSY")


def log_of(space, *commands):
    folder = space.subfolder("node")
    (folder / "appendonly.aof").write_text(
        "".join(f"*{len(words)}\r\n" + "".join(f"${len(w)}\r\n{w}\r\n" for w in words) for words in commands))


def test_scripts_loaded_by_an_old_log_do_not_keep_it_from_loading(space):
    log_of(space, ["SELECT", "0"], ["SCRIPT", "LOAD", "return 1"], ["SET", "key", "value"], ["SCRIPT", "FLUSH"])
    with space.node("node", LOGGED).client() as client:
        assert client.get("key") == "value"


def test_scripts_in_an_old_log_are_run(space):
    text = "redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 1000)"
    digest = hashlib.sha1(text.encode()).hexdigest()
    log_of(space, ["SELECT", "0"], ["SET", "n", "1"], ["EVAL", text, "1", "n"], ["EVALSHA", digest, "1", "n"], ["INCR", "n"])
    with space.node("node", LOGGED).client() as client:
        assert client.get("n") == "4"


def test_an_unknown_script_in_a_log_is_named(space):
    log_of(space, ["SELECT", "0"], ["SET", "n", "1"], ["EVALSHA", "a" * 40, "1", "n"])
    server = space.node("node", LOGGED, wait=False)
    assert server.wait_exit() == 1
    assert "The AOF runs a script (EVALSHA) whose source it does not contain" in server.log()
