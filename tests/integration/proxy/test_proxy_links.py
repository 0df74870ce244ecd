"""A client of the proxy survives the loss of its link with its state, or is disconnected. It is never misled.

A scripted sentinel and a relay that drops the node's frames put each failure at an exact moment.
"""

import hashlib
import itertools
import random
import socket
import subprocess
from collections.abc import Callable

import pytest
from harness import REDIS, poll, rewrites_done
from newer_servers import newer_server
from proxies import PlainClient, ScriptedSentinel, ThreadedServer, encode, start_proxy
from proxy_site import NO_FILES, PASSWORD, Site

pytestmark = pytest.mark.ours


@pytest.fixture
def make_site(space, request):
    return lambda *arguments, **options: Site(space, request, *arguments, **options)


@pytest.fixture
def site(make_site):
    return make_site()


# --- Transparency.

SCRIPT = "return redis.call('incrby', KEYS[1], 10)"
CONVERSATIONS = {
    "data": [
        [f"AUTH app {PASSWORD}", "SELECT 3", "INCR n"],
        ["RPUSH l a b", "LRANGE l 0 -1", "DEL l", "INCR n", "INCR l l"],
        ["MULTI", "INCR n"],
        ["RPUSH l c", "EXEC", "BLPOP l 0"],
        [["EVAL", SCRIPT, 1, "n"], "CLIENT REPLY SKIP", "INCR n", "GET n", "ACL WHOAMI"],
    ],
    "state": [
        ["CLIENT SETNAME me", "CLIENT REPLY OFF", "INCR n", "CLIENT REPLY ON"],
        ["CLIENT GETNAME", "RESET", "CLIENT GETNAME", "INCR n"],
        ["SUBSCRIBE news", "PSUBSCRIBE n*"],
        ["UNSUBSCRIBE", "PING", "PUNSUBSCRIBE", "PUBLISH news x", "GET n"],
    ],
}


def converse(port, steps, lengths=None):
    """Returns the bytes that answer each step. Without `lengths`, a step ends with a marker that is not part of it."""
    answers = []
    with PlainClient(port) as client:
        for number, step in enumerate(steps):
            client.send(*step)
            answers.append(client.file.read(lengths[number]) if lengths else client.file.read1())
        client.send("QUIT")
        return answers + [client.file.read()]


@pytest.mark.parametrize("towards_node", [True, False], ids=["requests", "replies"])
@pytest.mark.parametrize("name", CONVERSATIONS)
def test_a_link_cut_at_any_byte_gives_the_client_the_bytes_of_a_direct_connection(make_site, name, towards_node):
    site, steps = make_site(replicas=0), CONVERSATIONS[name]
    expected = converse(site.primary.port, steps)  # Each step is one packet, and a node answers it with one.
    lengths = [len(answer) for answer in expected]
    with PlainClient(site.primary.port) as direct:
        for at in itertools.count():
            direct("FLUSHALL")
            site.cutter.cut_next(towards_node, at)
            assert converse(site.proxy.port, steps, lengths) == expected, f"cut after {at} bytes"
            if not site.cutter.was_cut:
                break
    assert at > sum(len(encode(*step)) for step in steps) if towards_node else at > sum(lengths)


def test_long_values_and_a_pipeline_that_is_sent_before_reading(make_site):
    site = make_site(replicas=0)
    site.sentinel.switch(site.primary.port)
    client, value = site.client(), "v" * 9_000_000
    assert client("SET", "long", value) == "OK"
    assert client("GET long") == value
    request = encode(["SET", "k", "x" * 100_000, "GET"], "INCR n")
    for _ in range(2000):  # 200 MB in each direction
        client.socket.sendall(request)
    assert [(len(client.read() or ""), client.read()) for _ in range(2000)] == [(100_000 if n else 0, n + 1) for n in range(2000)]


def test_requests_of_a_client_that_leaves_at_once_are_executed(site):
    for _ in range(20):
        with PlainClient(site.proxy.port) as client:
            client.send(f"AUTH app {PASSWORD}", "INCR n")
            client.socket.shutdown(socket.SHUT_WR)
            assert client.file.read().startswith(b"+OK\r\n:")
    assert site.direct("GET n") == "20"


def test_a_blocked_client_that_leaves_takes_no_element(site):
    client = site.client()
    client.send("BLPOP jobs 0")
    site.wait_blocked()
    client.close()
    site.wait_blocked(0)
    assert site.direct("RPUSH jobs a") == 1 and site.direct("LLEN jobs") == 1


def test_a_replica_can_sync_through_the_proxy(site, space):
    site.direct("SET", "before", "x" * 3_000_000)
    replica = space.node("through", f'save ""\nreplicaof 127.0.0.1 {site.proxy.port}\n', kind=REDIS)
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 30, "the replica has synced")
    assert site.client()("INCR after") == 1
    poll(lambda: replica.cli("DBSIZE") == "2\n", 30, "the replica follows")


# --- Failovers.

def test_executed_requests_are_answered_from_receipts(site):
    client = site.client("SELECT 3", "RPUSH l a b")
    site.execute_unanswered(client, "LRANGE l 0 -1", "DEL l", "INCR n", "MULTI", "INCR n", "EXEC", ["EVAL", SCRIPT, 1, "n"])
    site.crash()
    assert [client.read() for _ in range(8)] == [["a", "b"], 1, 1, "OK", "QUEUED", [2], 12, 1]
    assert client("GET n") == "12"
    site.proxy.wait_log(r"1 client waited up to .* s, and \d+ replies came from receipts. No client was disconnected")


def test_requests_that_the_successor_lacks_are_executed_again(site):
    client = site.client("INCR n")
    site.wait_replicated()
    site.replicas[0].cli("REPLICAOF", "NO", "ONE")
    site.execute_unanswered(client, "INCR n")
    site.fail_over()
    assert [client.read(), client.read(), client("GET n")] == [2, 1, "2"]


def test_a_client_whose_answered_write_is_lost_is_disconnected(site):
    writer, reader = site.client(), site.client()
    site.wait_replicated()
    site.replicas[0].cli("REPLICAOF", "NO", "ONE")
    assert writer("INCR n") == 1
    site.fail_over()
    assert reader("GET n") is None
    site.expect_disconnect(writer, "write_lost")


def test_a_primary_with_other_data_resumes_nobody(site, space):
    client = site.client()
    site.sentinel.switch(space.node("stranger", NO_FILES).port)
    site.expect_disconnect(client, "unknown_history")


@pytest.mark.parametrize("conf, request_words", [("proxy-receipts-memory 0\n", ["INCR", "n"]), ("", ["GETDEL", "long"])],
                         ids=["evicted", "too-long"])
def test_a_write_without_its_receipt_is_not_repeated(make_site, conf, request_words):
    site = make_site(conf)
    site.direct("SET", "long", "x" * 2_000_000)
    client = site.client()
    site.cutter.deaf = True
    client.send(request_words)
    poll(lambda: site.direct("DBSIZE") != 1, 30, "the primary has executed it")
    site.crash()
    site.expect_disconnect(client, "receipt_gone")


def test_the_state_of_the_connection_is_restored(site):
    client = site.client(f"HELLO 3 AUTH app {PASSWORD} SETNAME me", "SELECT 3", "CLIENT SETINFO LIB-NAME lib", "CLIENT NO-TOUCH ON",
                         "CLIENT NO-EVICT ON", "MULTI", "INCR n")
    site.crash()
    assert client("INCR n") == "QUEUED" and client("EXEC") == [1, 2]
    fields = dict(field.split("=") for field in client("CLIENT INFO").split())
    assert {name: fields[name] for name in ("user", "name", "db", "resp", "lib-name", "flags")} == {
        "user": "app", "name": "me", "db": "3", "resp": "3", "lib-name": "lib", "flags": "eT"}
    assert fields["origin"] == "{}:{}".format(*client.socket.getsockname())


@pytest.mark.parametrize("login, change", [([f"AUTH app {PASSWORD}"], "ACL SETUSER app resetpass >other"),
                                           ([], "CONFIG SET requirepass other")], ids=["changed", "new"])
def test_a_login_that_the_successor_rejects_disconnects(site, login, change):
    client = site.client(*login)
    site.crash(lambda: site.direct(change))
    site.expect_disconnect(client, "state")


def test_a_watch_makes_the_next_transaction_fail_after_a_crash_in_plain_mode(site):
    client = site.client("WATCH n")
    site.crash()
    assert [client(command) for command in ("MULTI", "INCR n", "EXEC", "MULTI", "INCR n", "EXEC")] == [
        "OK", "QUEUED", None, "OK", "QUEUED", [1]]


def test_blocked_commands_go_on_waiting(site):
    site.direct("XADD s 1-1 f old")
    popper, reader = site.client(), site.client()
    popper.send("BLMOVE jobs taken LEFT RIGHT 0")
    reader.send("XREAD BLOCK 0 STREAMS s $")
    site.wait_blocked(2)
    assert site.client()("PING") == "PONG"  # The proxy has the note of the resolved ID, which the node sent before this.
    site.crash(lambda: (site.direct("RPUSH jobs a"), site.direct("XADD s 2-1 f new")))
    assert popper.read() == "a"
    assert reader.read() == [["s", [["2-1", ["f", "new"]]]]]


def test_a_blocked_command_that_was_served_is_not_served_again(site):
    client = site.client()
    client.send("BLPOP jobs 0")
    site.wait_blocked()
    site.cutter.deaf = True
    site.direct("RPUSH jobs a b")
    site.crash()
    assert client.read() == ["jobs", "a"] and client("LRANGE jobs 0 -1") == ["b"]


def test_subscribers_get_the_messages_that_they_missed(site):
    client = site.client("SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE shard")
    site.direct("PUBLISH news seen")
    assert [client.read()[-1] for _ in range(2)] == ["seen", "seen"]
    site.cutter.deaf = True
    for command in ("PUBLISH news before", "PUBLISH other x", "SPUBLISH shard before"):
        site.direct(command)
    site.crash(lambda: site.direct("PUBLISH next during"))
    assert [client.read() for _ in range(4)] == [["message", "news", "before"], ["pmessage", "n*", "news", "before"],
                                                 ["smessage", "shard", "before"], ["pmessage", "n*", "next", "during"]]
    assert client("PING") == ["pong", ""]


def test_a_subscriber_whose_messages_are_gone_is_disconnected(site):
    client = site.client("SUBSCRIBE news")
    site.crash(lambda: site.direct("PUBLISH", "other", "x" * 9_000_000))
    site.expect_disconnect(client, "state")


def test_a_caching_client_is_told_to_drop_everything(site):
    client = site.client("HELLO 3", "CLIENT TRACKING ON", "GET k")
    site.crash()
    assert client.read() == ["invalidate", None]
    assert client("GET k") is None and site.direct("SET k v") == "OK"
    assert client.read() == ["invalidate", ["k"]]


def test_an_option_disconnects_a_caching_client_instead(make_site: Callable[..., Site]) -> None:
    site = make_site(proxy_conf="proxy-disconnect-tracking yes\n")
    caching, former = site.client("HELLO 3", "CLIENT TRACKING ON"), site.client("CLIENT TRACKING ON", "CLIENT TRACKING OFF")
    site.crash()
    site.expect_disconnect(caching, "pinned")
    assert former("PING") == "PONG"


def test_state_with_a_gap_disconnects(site):
    client = site.client("MONITOR")
    site.crash()
    client.file.read()
    site.expect_disconnect(client, "pinned")


def test_scripts_reach_replicas_also_in_a_full_sync(make_site):
    site = make_site(replicas=0)
    client = site.client()
    flushed = client("SCRIPT", "LOAD", "return 0")
    client("SCRIPT FLUSH")
    early = client("SCRIPT", "LOAD", "return 1")
    site.add_replica()
    late = client("SCRIPT", "LOAD", "return 2")
    site.crash()
    assert [client("EVALSHA", digest, 0) for digest in (early, late)] == [1, 2]
    assert client("SCRIPT", "EXISTS", flushed) == [0]


def test_a_script_that_is_in_use_stays_on_the_replicas(make_site: Callable[..., Site]) -> None:
    site = make_site(replicas=1)
    client = site.client(["EVAL", "return -1", 0])
    digest = hashlib.sha1(b"return -1").hexdigest()
    for first in range(0, 1200, 200):
        numbers = range(first, first + 200)
        client.send(["EVALSHA", digest, 0], *(["EVAL", f"return {number}", 0] for number in numbers))
        assert [client.read() for _ in range(201)] == [-1, *numbers]
    site.crash()
    assert client("EVALSHA", digest, 0) == -1


def test_a_full_sync_carries_the_receipts(make_site):
    site = make_site(replicas=0)
    client = site.client()
    site.execute_unanswered(client, "INCR n")
    site.add_replica()
    site.crash()
    assert [client.read(), client.read(), client("GET n")] == [1, 1, "1"]


def test_writes_wait_for_the_replicas_of_a_new_primary(make_site):
    site = make_site("min-replicas-to-write 1\n")
    client = site.client()
    site.crash()
    assert client("GET n") is None
    client.send("INCR n")
    assert site.direct("INCR n").startswith("NOREPLICAS")
    site.add_replica()
    assert client.read() == 1


# --- Restarts.

@pytest.mark.parametrize("conf, rewrite", [("", False), ("", True), ("aof-use-rdb-preamble no\n", True), ("appendfsync always\n", False)],
                         ids=["incremental", "rdb-base", "command-base", "always"])
def test_a_single_node_with_an_aof_restarts_unnoticed(make_site, conf, rewrite):
    site = make_site("appendonly yes\n" + conf, replicas=0)
    client = site.client(["SCRIPT", "LOAD", "return 1"])
    site.execute_unanswered(client, "INCR n", "PUBLISH news x", "INCR n")
    if rewrite:
        site.direct("BGREWRITEAOF")
        poll(lambda: rewrites_done(site.primary), 30, "the rewrite has ended")
    site.primary.kill()
    site.restart()
    assert [client.read() for _ in range(4)] == [1, 0, 2, 1]
    assert client("GET n") == "2" and client("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0") == 1


def test_an_orderly_restart_keeps_the_receipts_in_the_rdb_file(make_site):
    site = make_site("save 3600 1\n", replicas=0)
    client = site.client()
    site.execute_unanswered(client, "INCR n")
    site.primary.stop()
    site.restart()
    assert [client.read(), client.read(), client("GET n")] == [1, 1, "1"]


def test_writes_that_an_earlier_version_logged_without_receipts_are_not_repeated(make_site):
    site = make_site("appendonly yes\n", replicas=0)
    client = site.client()
    site.execute_unanswered(client, "INCR n")
    site.primary.stop()
    [log] = (site.primary.folder / "appendonlydir").glob("*.incr.aof")
    # An earlier version ends the file with the position too, but with no word of receipts.
    text = log.read_bytes()
    position = text[text.rindex(b"#REPL:"):].splitlines(keepends=True)[0]
    log.write_bytes(text + position + encode("INCR unreceipted") + position)
    site.restart()
    site.expect_disconnect(client, "receipt_gone")


@pytest.mark.parametrize("peer", [None, "redis=8.8.0", "valkey=9.1.0"], ids=["redis-7.0", "redis-8.8", "valkey-9.1"])
def test_redis_reads_our_stream_and_files_and_none_has_a_password(make_site, space, peer):
    program = newer_server(peer) if peer else space.binary("node", REDIS)
    site = make_site("appendonly yes\n", replicas=0)
    replica, client = site.add_replica(program), site.client()
    commands = [f"AUTH app {PASSWORD}", "INCR n", f"AUHT {PASSWORD}", "INCR n", f"CONFIG SET masterauth {PASSWORD}", "INCR n",
                "CONFIG GET masterauth", "INCR n", "MULTI", "CONFIG GET masterauth", "INCR n", "EXEC", "PUBLISH news x",
                ["EVAL", SCRIPT, 1, "n"]]
    client.send(*commands)
    assert [client.read() for _ in commands][-1] == 15
    site.wait_replicated()
    assert replica.cli("GET", "n") == "15\n" and replica.info("stats")["unexpected_error_replies"] == 0
    site.direct("CONFIG SET rdbcompression no")
    site.direct("SAVE")
    site.primary.kill()
    folder = site.primary.folder
    for path in [folder / "dump.rdb", *(folder / "appendonlydir").iterdir()]:
        assert PASSWORD.encode() not in path.read_bytes(), path
    assert b"holdfast-receipts" in (folder / "dump.rdb").read_bytes()
    subprocess.run(["redis-check-rdb", folder / "dump.rdb"], check=True, capture_output=True)
    subprocess.run(["redis-check-aof", folder / "appendonlydir/appendonly.aof.manifest"], check=True, capture_output=True)
    for name, conf in (("from-rdb", ""), ("from-aof", "appendonly yes\n")):
        loaded = space.node(name, 'save ""\n' + conf, "--dir", folder, argv0=program, port=site.primary.port)
        assert loaded.cli("GET", "n") == "15\n"
        loaded.stop()


def test_pipelined_writes_share_a_transaction_unless_redis_7_0_lacks_them(make_site):
    site = make_site("appendonly yes\n", replicas=0)
    client = site.client()
    client.send(*["INCR n"] * 40, "HSET h f v", "HEXPIRE h 100 FIELDS 1 f", "INCR n")
    assert [client.read() for _ in range(43)][-1] == 41
    [log] = (site.primary.folder / "appendonlydir").glob("*.incr.aof")
    transactions = log.read_bytes().split(encode("MULTI"))[1:]
    assert [(text.count(b"INCR"), b"HPEXPIREAT" in text) for text in transactions] == [(32, False), (8, False), (0, True), (1, False)]


# --- Guards.

def test_a_restore_must_bypass_the_proxy_and_disconnects_its_clients(site):
    client = site.client("SET n 1", "SAVE", "SET n 2")
    assert "directly to the primary" in str(client("DATASET RESTORE dump.rdb"))
    assert client("INCR n") == 3
    assert site.direct("DATASET RESTORE dump.rdb") == "OK"
    site.expect_disconnect(client, "unknown_history")
    assert site.client()("INCR n") == 2


def test_shutdown_stops_only_one_primary(site):
    client = site.client()
    site.wait_replicated()
    client.send("SHUTDOWN NOSAVE NOW")
    site.primary.wait_exit()
    site.fail_over()
    site.expect_disconnect(client, "state")
    assert site.direct("PING") == "PONG"


@pytest.mark.parametrize("kill, survives", [("TYPE normal", True), ("NAME victim", False)])
def test_only_the_sentinels_kind_of_client_kill_is_survived(site, kill, survives):
    client = site.client("CLIENT SETNAME victim")
    assert site.direct(f"CLIENT KILL {kill}") >= 1
    assert client("CLIENT GETNAME") == "victim" if survives else client.is_closed()


def test_proxy_commands_give_a_client_nothing(make_site):
    site = make_site(replicas=0)
    other = site.client("INCR n")
    assert other("PROXY OPEN 1 x LOCAL 0").startswith("ERR PROXY must be the first")
    assert other("PROXY WATCHED").startswith("ERR unknown subcommand")
    assert other("PING", b"\0HFF") == "\0HFF"
    assert site.direct("PROXY OPEN 1 10.0.0.1:5 REMOTE 0").startswith("DENIED")
    assert site.direct("PROXY OPEN 2 x LOCAL 0").startswith("NOPROTO")
    assert site.direct("PROXY RESUME 1 x LOCAL 0 nonsense") == "ERR syntax error"
    site.direct("CONFIG SET requirepass other")
    with PlainClient(site.proxy.port) as stranger:
        assert stranger("GET n").startswith("NOAUTH")


def test_malformed_chunks_end_only_their_link(make_site):
    site, draw = make_site(replicas=0), random.Random(1)
    client = site.client()
    too_much = (b"\0\0\0\1" + bytes(8) + encode("BLPOP l 0").ljust(65536, b"\n")) + (b"\0\0\0\1" + bytes(8) + b"\n" * 65536) * 20
    for chunk in [b"\7" + bytes(11), b"\0\0\0\0" + b"\xff" * 8, b"\1\1\0\0" + bytes(9), too_much,
                  *(b"\xff" + draw.randbytes(40) for _ in range(20))]:
        with PlainClient(site.primary.port) as link:
            assert link("PROXY OPEN 1 x LOCAL 0") == "LINKED"
            try:
                link.socket.sendall(chunk)
                link.file.read()
            except ConnectionError:
                pass
    assert client("INCR n") == 1
    assert site.primary.info("clients")["proxy_links"] == 2  # The client's, and the proxy's own.


def test_a_malformed_receipt_in_the_aof_harms_no_data(space):
    folder = space.subfolder("node")
    (folder / "appendonly.aof").write_bytes(encode("MULTI", "INCR n", ["PING", b"\0HFWnonsense"], "EXEC", ["PING", b"\0HFS\xff"], "INCR n"))
    node = space.node("node", "appendonly yes\n")
    assert node.cli("GET", "n") == "2\n"
    assert "A receipt from the AOF is malformed" in node.log()


def test_malformed_frames_end_only_their_client(space, request):
    class Babbler(ThreadedServer):
        def serve(self, connection):
            connection.recv(1000)
            connection.sendall(b"+LINKED\r\n\3abc")
            connection.recv(1)

    babbler = Babbler()
    sentinel = ScriptedSentinel(babbler.port)
    request.addfinalizer(babbler.close)
    request.addfinalizer(sentinel.close)
    proxy = start_proxy(space, sentinel, wait=False)
    with PlainClient(proxy.port) as client:
        assert client.is_closed()
    proxy.wait_log("the primary sent a malformed frame")
    sentinel.switch(space.node("node", NO_FILES).port)
    proxy.wait_ready()
