"""Connections: I/O threads, as many clients as the file limit allows, replies longer than a client may have."""

import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import threading

import pytest
import redis

import harness
from differential import Bare
from harness import SLOW, poll

pytestmark = pytest.mark.quick


@pytest.fixture
def space():
    with harness.Workspace() as workspace:
        yield workspace


@pytest.mark.parametrize("reads", ["no", "yes"])
def test_io_threads_serve_many_clients_at_once(space, reads):
    node = space.node("threaded", f"io-threads 3\nio-threads-do-reads {reads}\n")
    failures = []

    def work(number):
        client = node.client(timeout=30)
        for turn in range(20):
            pipe = client.pipeline(transaction=False)
            value = f"{number}:{turn}:" + "v" * (turn * 100)
            for i in range(10):
                pipe.set(f"key:{number}:{i}", value)
                pipe.get(f"key:{number}:{i}")
            answers = pipe.execute()
            if answers != [True, value] * 10:
                failures.append((number, turn, answers))

    workers = [threading.Thread(target=work, args=(number,)) for number in range(24)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    assert failures == []

    bench = subprocess.run(
        ["redis-benchmark", "-p", str(node.port), "-c", "60", "-n", str(60_000 // SLOW), "-P", "8", "-r", "1000", "-q",
         "-t", "set,get,incr"],
        capture_output=True, text=True, timeout=120 * SLOW, check=True,
    )  # fmt: skip
    assert "rror" not in bench.stdout + bench.stderr
    facts = node.info()
    assert facts["io_threaded_writes_processed"] > 0
    assert facts["io_threaded_reads_processed"] > 0, "io-threads-do-reads is accepted and has no effect"


@pytest.mark.ours
def test_a_blocked_client_that_has_disconnected_gets_no_element(space):
    """The two clients are on different threads, and the node learns of the close and the push in the same turn."""
    node = space.node("node", "io-threads 3\n")
    with node.client() as client:
        for attempt in range(20):
            first, second = Bare(node.port), Bare(node.port)
            worker, producer = (first, second) if attempt % 2 else (second, first)
            producer.call("PING")
            worker.send("BLPOP", "jobs", 0)
            poll(lambda: client.info("clients")["blocked_clients"] == 1, 10, "the worker waits")
            os.kill(node.pid, signal.SIGSTOP)
            worker.close()
            producer.send("RPUSH", "jobs", "job")
            os.kill(node.pid, signal.SIGCONT)
            producer.read()
            producer.close()
            assert client.lpop("jobs") == "job"
            poll(lambda: client.info("clients")["blocked_clients"] == 0, 10, "the worker has gone")


def io_thread_count(node):
    names = pathlib.Path(f"/proc/{node.pid}/task").glob("*/comm")
    return sum(name.read_text() == "io-thread\n" for name in names)


@pytest.mark.ours
@pytest.mark.parametrize("cpus, threads", [("0-2", 1), ("0-3", 3), ("0-63", 8)])
def test_io_threads_auto_follows_the_cpus(space, monkeypatch, cpus, threads):
    """The list may name CPUs that the machine lacks, and a control group's quota may lower the result."""
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)
    node = space.node("node", f"io-threads AUTO\nserver_cpulist {cpus}\n")
    usable = int(re.search(r"for a CPU count of (\d+)", node.log())[1])
    if usable != int(cpus.split("-")[1]) + 1:
        threads = 1 if usable < 4 else min(usable - 1, 8)
    with node.client() as client:
        assert client.config_get("io-threads") == {"io-threads": str(threads)}
        client.config_rewrite()
    poll(lambda: io_thread_count(node) == threads - 1, 10, "the threads have started")
    assert node.info()["io_threads_active"] == (threads > 1)
    assert "io-threads auto\n" in (node.folder / "node.conf").read_text().lower()


@pytest.mark.ours
def test_idle_io_threads_sleep(space):
    node = space.node("node", "io-threads 3\n")

    def wakeups():
        tasks = [task for task in pathlib.Path(f"/proc/{node.pid}/task").iterdir() if (task / "comm").read_text() == "io-thread\n"]
        return [re.findall(r"ctxt_switches:\s+(\d+)|State:\s+([^S\s])", (task / "status").read_text()) for task in tasks]

    def slept_since_last_call():
        seen.append(wakeups())
        return seen[-1] == seen[-2] and len(seen[-1]) >= 2 and not any(state for task in seen[-1] for _, state in task)

    with node.client() as client:
        client.ping()
        seen = [None]
        poll(slept_since_last_call, 20, "the threads stop running", interval=0.5)
        assert client.ping()


@pytest.mark.parametrize("threads, files", [(1, 160), (3, 164)])  # Each I/O thread needs two descriptors.
def test_a_low_file_limit_reduces_maxclients_and_the_one_too_many_is_refused(space, monkeypatch, threads, files):
    def limited():
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))

    monkeypatch.setenv("HOLDFAST_IO_THREADS", str(threads))
    node = space.node("limited", "maxclients 1000\n", preexec_fn=limited)
    node.wait_log(rf"Current maximum open files is {files}\. maxclients has been reduced to 128 to compensate for low ulimit\. "
                  r"If you need higher maxclients increase 'ulimit -n'\.")  # fmt: skip
    held = [node.client() for _ in range(128)]
    assert all(client.ping() for client in held[:-1])
    harness.poll(lambda: held[-1].ping(), 5, "the last client is served")
    refused = subprocess.run(["redis-cli", "-p", str(node.port), "ping"], capture_output=True, text=True, check=False)
    assert "max number of clients reached" in refused.stdout + refused.stderr
    held.pop().close()
    harness.poll(lambda: "PONG" in harness.redis_cli(node.port, "ping"), 5, "room for another client")


def test_a_client_that_left_during_a_stall_frees_its_place(space):
    node = space.node("node", "maxclients 2\n")

    def connect() -> socket.socket:
        connection = socket.create_connection(node.address, harness.patience(20))
        connection.sendall(b"PING\r\n")
        return connection

    def served() -> socket.socket | None:
        connection = connect()
        return connection if connection.recv(100) == b"+PONG\r\n" else connection.close()

    with harness.poll(served, 10, "the first client is served"):
        leaving = harness.poll(served, 10, "the second client is served")
        node.pause()
        leaving.close()
        with connect() as next_one:
            node.resume()
            assert next_one.recv(100) == b"+PONG\r\n"


@pytest.mark.parametrize("command", ["HRANDFIELD h", "SRANDMEMBER s", "ZRANDMEMBER z"])
def test_a_reply_without_end_stops_at_the_output_limit(space, command):
    """Such a reply would be gigabytes long, and everybody would wait for it."""
    node = space.node("limited", 'client-output-buffer-limit normal 1000000 0 0\nsave ""\n')
    with node.client() as client:
        client.hset("h", "field", "value")
        client.sadd("s", "member")
        client.zadd("z", {"member": 1})
        with pytest.raises(redis.ConnectionError):
            node.client(timeout=10 * SLOW).execute_command(*command.split(), -200_000_000)
        assert client.info("memory")["used_memory_peak"] < 50_000_000
        assert client.info("stats")["client_output_buffer_limit_disconnections"] == 1


@pytest.mark.parametrize("files", [5, 10, 32])
@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_a_file_limit_that_is_too_low_to_start_is_named(space, role, files):
    conf = {"node": "", "sentinel": "sentinel monitor m 127.0.0.1 6379 1\n"}[role]
    other = {}
    if os.getuid() == 0:  # who may raise the limit
        user = 54323
        other = {"user": user, "group": user, "extra_groups": []}
        os.chown(space.subfolder(role), user, user)
        (space.subfolder(role) / f"{role}.conf").touch()
        os.chown(space.subfolder(role) / f"{role}.conf", user, user)
    server = getattr(space, role)(role, conf, wait=False, **other,
                                  preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (files, files)))
    assert server.wait_exit() == 1
    assert f"Your current 'ulimit -n' of {files} is not enough for the server to start. Please increase" in server.log()


def test_a_message_never_comes_in_the_middle_of_a_reply(space):
    node = space.node("node", "notify-keyspace-events KEAn\n")
    client = Bare(node.port)
    client.call("HELLO", 3)
    client.call("SUBSCRIBE", "news")
    client.call("PSUBSCRIBE", "ne*")
    channel, text = ("$", b"news"), ("$", b"x")
    messages = [(">", [("$", b"message"), channel, text]), (">", [("$", b"pmessage"), ("$", b"ne*"), channel, text])]

    def replies(count):
        return [client.read() for _ in range(count)]

    client.send("PUBLISH", "news", "x")
    assert replies(3) == [(":", b"2"), *messages]

    client.send_all([["MULTI"], ["PUBLISH", "news", "x"], ["GET", "k"], ["EXEC"], ["PING"]])
    assert replies(7)[3:] == [("*", [(":", b"2"), ("_", b"")]), *messages, ("+", b"PONG")]

    client.send_all([["CLIENT", "REPLY", "OFF"], ["MULTI"], ["PUBLISH", "news", "x"], ["EXEC"], ["CLIENT", "REPLY", "ON"]])
    assert replies(3) == [*messages, ("+", b"OK")]

    # A command that was waiting when another client wrote.
    client.call("SUBSCRIBE", "__keyspace@0__:s")
    writer = node.client()
    writer.execute_command("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
    client.read()
    client.read()
    client.send("XREADGROUP", "GROUP", "g", "me", "BLOCK", 0, "STREAMS", "s", ">")
    poll(lambda: node.info()["blocked_clients"] == 1, 10, "it waits")
    writer.xadd("s", {"a": "b"})
    arrived = []
    while not arrived or arrived[-1][0] == ">":
        arrived.append(client.read())
    (stream, entries), = arrived[-1][1]
    assert stream == ("$", b"s") and len(entries[1]) == 1
    client.close()


SLOW_SCRIPT = """
local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end
local begin = now()
while now() - begin < 200 do end
return 'done'
"""


def test_a_long_script_leaves_the_replies_before_it_alone(space):
    node = space.node("node", "busy-reply-threshold 10\n")
    client = Bare(node.port)
    client.call("HELLO", 3)
    client.call("CLIENT", "TRACKING", "ON")
    client.call("GET", "k")
    client.send_all([["ECHO", "x" * 200], ["SET", "k", "2"], ["EVAL", SLOW_SCRIPT, 0]])
    told = (">", [("$", b"invalidate"), ("*", [("$", b"k")])])
    assert [client.read() for _ in range(4)] == [("$", b"x" * 200), ("+", b"OK"), told, ("$", b"done")]

    # Evicted for its memory while its script runs: the connection ends, and nothing else.
    node.client().config_set("maxmemory-clients", 1_000_000)
    with pytest.raises((EOFError, ConnectionError)):  # on a slow machine before all of it is sent
        client.send_all([["ECHO", "x" * 200], ["EVAL", SLOW_SCRIPT + "-- " + "x" * 2_000_000, 0]])
        while True:
            client.read()
    assert node.client().ping()
    client.close()


def test_many_long_scripts_in_one_packet_do_not_end_the_node(space):
    node = space.node("node", "busy-reply-threshold 1\n")
    client = Bare(node.port)
    client.send_all([["EVAL", SLOW_SCRIPT.replace("200", "5"), 0]] * 30)
    assert [client.read() for _ in range(30)] == [("$", b"done")] * 30
    client.close()
    assert node.running()


def test_clients_that_leave_get_no_messages(space):
    """QUIT of a subscriber that does not read: what others publish must not wait for it."""
    node = space.node("node")
    client, publisher = Bare(node.port), node.client()
    client.call("SUBSCRIBE", "x")
    for _ in range(60):
        assert publisher.publish("x", "m" * 100_000) == 1
    client.send("QUIT")
    poll(lambda: publisher.info("commandstats").get("cmdstat_quit"), 10, "QUIT")
    before = publisher.info("memory")["used_memory"]
    for _ in range(300):
        publisher.publish("x", "m" * 100_000)
    assert publisher.info("memory")["used_memory"] < before + 5_000_000
    client.close()


def test_nobody_pops_for_a_client_that_has_gone(space):
    node = space.node("node")
    client = Bare(node.port)
    client.send_all([["BLPOP", "jobs", 0]] + [["PING"]] * 200_000)  # more than is read behind a command that waits
    poll(lambda: node.info()["blocked_clients"] == 1, 10, "it waits")
    client.close()
    poll(lambda: node.info()["blocked_clients"] == 0, 10, "its end is seen")
    assert node.client().rpush("jobs", 1) == 1
    assert node.client().llen("jobs") == 1


def test_messages_to_a_waiting_client_take_no_memory_once_sent(space):
    node = space.node("node")
    client, publisher = Bare(node.port), node.client()
    client.call("HELLO", 3)
    client.call("SUBSCRIBE", "x")
    client.send("BLPOP", "jobs", 0)
    for _ in range(100):  # there is always some that it has not read
        publisher.publish("x", "m" * 100_000)
    for _ in range(300):
        publisher.publish("x", "m" * 100_000)
        assert client.read()[0] == ">"
    waiting = next(row for row in publisher.client_list() if row["cmd"] == "blpop")
    assert int(waiting["tot-mem"]) < 20_000_000, waiting
    client.close()


@pytest.mark.parametrize("mode, answers", [("SKIP", ["pong"]), ("OFF", [])])
@pytest.mark.parametrize("waits", [["BLPOP", "jobs", 0], ["BLPOP", "jobs", 0.05], ["WAIT", 1, 50]])
def test_client_reply_holds_for_a_command_that_waits(space, mode, answers, waits):
    node = space.node("node")
    client = Bare(node.port)
    client.call("SET", "k", "v")
    client.send_all([["CLIENT", "REPLY", mode], waits])
    poll(lambda: node.info()["blocked_clients"] == 1 or waits[-1] != 0, 10, "it waits")
    node.client().rpush("jobs", 1)
    client.send_all([["ECHO", "pong"], ["CLIENT", "REPLY", "ON"]])
    assert [client.read() for _ in answers] + [client.read()] == [("$", b"pong") for _ in answers] + [("+", b"OK")]
    client.close()


@pytest.mark.parametrize("mode, answers", [("SKIP", [("$", b"pong")]), ("OFF", [])])
def test_client_reply_holds_for_what_a_sentinel_answers_later(space, mode, answers):
    client = Bare(space.sentinel("sentinel", "").port)
    client.send_all([["CLIENT", "REPLY", mode], ["SENTINEL", "API", "topology"], ["PING", "pong"], ["CLIENT", "REPLY", "ON"]])
    assert [client.read() for _ in answers] + [client.read()] == [*answers, ("+", b"OK")]
    client.close()


def test_a_paused_client_is_slowed_down(space):
    node = space.node("node")
    admin = node.client()
    admin.execute_command("CLIENT", "PAUSE", 100_000, "WRITE")
    client = Bare(node.port)
    sender = threading.Thread(target=client.send_all, args=([["SET", "k", "v" * 100_000]] * 200,))
    sender.start()
    waiting = poll(lambda: [r for r in admin.client_list() if r["cmd"] == "set" and int(r["qbuf"]) > 900_000], 20, "input")
    assert int(waiting[0]["qbuf"]) < 3_000_000
    admin.execute_command("CLIENT", "UNPAUSE")
    sender.join()
    assert [client.read() for _ in range(200)] == [("+", b"OK")] * 200
    client.close()
