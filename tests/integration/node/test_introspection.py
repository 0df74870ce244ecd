"""What an operator looks at and turns while a server runs: pauses, shutdowns, loading, the log of slow commands, CONFIG."""

import contextlib
import re
import signal
import socket
import urllib.error
import urllib.request

import pytest
import redis

from differential import Bare
from harness import SLOW, free_port, poll

pytestmark = pytest.mark.quick


def lines(port, *commands):
    """A connection that has sent these inline commands."""
    connection = socket.create_connection(("127.0.0.1", port), timeout=5 * SLOW)
    connection.sendall("".join(f"{command}\r\n" for command in commands).encode())
    return connection


def test_a_pause_of_writes_holds_up_a_replicas_stream(space):
    primary = space.node("primary", "save ''\nrepl-diskless-sync-delay 0\n")
    replica = space.node("replica", f"save ''\nreplicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the link is up")
    with primary.client() as writer, replica.client() as reader:
        writer.set("a", "1")
        poll(lambda: reader.get("a") == "1", 10, "the replica follows")
        applied = reader.info("replication")["slave_repl_offset"]
        reader.execute_command("CLIENT PAUSE", 100_000, "WRITE")
        writer.set("a", "2")
        end = writer.info("replication")["master_repl_offset"]
        poll(lambda: reader.info("replication")["slave_read_repl_offset"] >= end, 10, "the write has arrived")
        assert reader.info("replication")["slave_repl_offset"] < end
        assert reader.info("replication")["slave_repl_offset"] >= applied
        assert reader.get("a") == "1"
        reader.execute_command("CLIENT UNPAUSE")
        poll(lambda: reader.get("a") == "2", 10, "the write is applied")


def test_the_link_to_the_primary_is_one_of_the_clients(space):
    primary = space.node("primary", "save ''\nrepl-diskless-sync-delay 0\n")
    replica = space.node("replica", f"save ''\nreplicaof 127.0.0.1 {primary.port}\n")
    address = f"127.0.0.1:{primary.port}"

    def link():
        with replica.client() as client:
            found = [row for row in client.client_list() if row["addr"] == address]
        return found[0] if found else None

    def resumed():
        return primary.info("stats")["sync_partial_ok"]

    poll(link, 20, "the link is up")
    with replica.client(single_connection_client=True) as client:
        row = link()
        assert row["flags"] == "M" and row["user"] == "(superuser)" and int(row["fd"]) > 0
        assert row["laddr"] in [other["addr"] for other in primary.client().client_list()]
        assert [each["addr"] for each in client.client_list(_type="master")] == [address]
        assert [each["addr"] for each in client.client_list(client_id=[row["id"]])] == [address]
        assert address not in [each["addr"] for each in client.client_list(_type="normal")]
        poll(lambda: client.info("clients")["connected_clients"] == len(client.client_list()) == 2, 10, "only these two are left")
        assert client.execute_command("CLIENT KILL TYPE normal") >= 0
        before = resumed()
        for words in (["TYPE", "master"], ["ADDR", address], ["ID", None], [address]):
            row = link()
            words = [row["id"] if word is None else word for word in words]
            assert client.execute_command("CLIENT KILL", *words) in (1, True, "OK", b"OK"), words
            before += 1
            poll(lambda: resumed() == before and link(), 10, f"it comes back after CLIENT KILL {words}")
        client.execute_command("REPLICAOF NO ONE")
        assert link() is None


@pytest.mark.parametrize("secret", ["requirepass", "masterauth", "masteruser", "tls-key-file-pass", "tls-client-key-file-pass"])
def test_values_of_sensitive_options_are_shown_to_nobody(space, secret):
    node = space.node("node", "slowlog-log-slower-than 0\nrename-command CONFIG tune\nrename-command AUTH enter\n")
    with node.client(single_connection_client=True) as client, lines(node.port, "MONITOR") as monitor:
        assert monitor.recv(100) == b"+OK\r\n"
        client.execute_command("tune", "SET", "maxmemory-samples", 7, secret.upper(), "sesame")
        client.execute_command("enter", "default", "sesame" if secret == "requirepass" else "any")
        client.echo("the end")
        seen = b""
        while b"the end" not in seen:
            seen += monitor.recv(10_000)
        assert b"enter" in seen and b"sesame" not in seen
        shown = str(client.execute_command("SLOWLOG", "GET", 100))
        assert secret.upper() in shown and "sesame" not in shown
    assert "sesame" not in node.log()


def test_features_that_are_missing_answer_as_if_switched_off(space):
    node = space.node("node")
    with node.client(single_connection_client=True) as client:
        for command in ("CLUSTER INFO", "CLUSTER SLOTS", "READONLY", "READWRITE", "ASKING"):
            with pytest.raises(redis.ResponseError, match="^This instance has cluster support disabled$"):
                client.execute_command(*command.split())
        with pytest.raises(redis.ResponseError, match="no modules"):
            client.execute_command("MODULE", "LOAD", "/a.so", "x")
        assert "cluster|help" in client.execute_command("COMMAND LIST", "FILTERBY", "PATTERN", "cl*help*")


def test_writers_wait_for_the_end_of_a_pause_and_count_as_blocked(space):
    node = space.node("node")
    with node.client() as client:
        client.execute_command("CLIENT PAUSE", 100_000, "WRITE")
        with lines(node.port, "SET a 1", "GET a") as writer, lines(node.port, "PUBLISH c m") as publisher:
            poll(lambda: client.info("clients")["blocked_clients"] == 2, 10, "both wait")
            assert client.get("a") is None
            client.execute_command("CLIENT UNPAUSE")
            assert writer.recv(100).startswith(b"+OK\r\n")
            poll(lambda: client.get("a") == "1", 10, "the write is done")
            assert publisher.recv(100) == b":0\r\n"
        assert client.info("clients")["blocked_clients"] == 0


def test_info_counts_many_clients(space):
    node = space.node("node")
    with contextlib.ExitStack() as stack, node.client(single_connection_client=True) as client:
        for _ in range(300):
            stack.enter_context(lines(node.port, "BLPOP key 1000"))
        poll(lambda: client.info("clients")["blocked_clients"] == 300, 10, "all wait")
        clients = client.info("clients")
        assert (clients["connected_clients"], clients["clients_in_timeout_table"]) == (301, 300)
        poll(lambda: client.info("memory")["mem_clients_normal"] > 300 * 1000, 10, "their memory counts")
        client.rpush("key", *range(300))
        poll(lambda: client.info("clients")["blocked_clients"] == 0, 10, "all are served")


def test_client_unblock_ends_a_wait(space):
    node = space.node("node")
    with node.client() as client, lines(node.port, "CLIENT ID", "WAIT 1 0") as waiting:
        number = int(waiting.recv(100).split(b"\r\n")[0].removeprefix(b":"))
        poll(lambda: client.info("clients")["blocked_clients"] == 1, 10, "it waits")
        assert client.info("clients")["clients_in_timeout_table"] == 0
        assert client.execute_command("CLIENT UNBLOCK", number) == 1
        assert waiting.recv(100) == b":0\r\n"
        waiting.sendall(b"PING\r\nWAIT 1 100000\r\n")
        assert waiting.recv(100) == b"+PONG\r\n"
        poll(lambda: client.info("clients")["blocked_clients"] == 1, 10, "it waits again")
        assert client.info("clients")["clients_in_timeout_table"] == 1
        assert client.execute_command("CLIENT UNBLOCK", number, "ERROR") == 1
        assert waiting.recv(100) == b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
        assert client.execute_command("CLIENT UNBLOCK", number) == 0


@pytest.mark.parametrize("attempt", range(8))
def test_nobody_gets_in_once_a_client_has_seen_the_end(space, attempt):
    node = space.node(f"node{attempt}", "save ''\n")
    with lines(node.port, "SHUTDOWN NOSAVE") as connection:
        assert connection.recv(100) == b""
        with pytest.raises(ConnectionRefusedError):
            lines(node.port, "PING")
    assert node.wait_exit() == 0


def test_writes_acknowledged_beside_a_shutdown_are_in_its_save(space):
    node = space.node("node", "save 3600 1\n")
    clients = [lines(node.port, "PING") for _ in range(60)]
    for client in clients:
        assert client.recv(100) == b"+PONG\r\n"
    node.pause()  # so that all of it is there when the node looks next
    for i, client in enumerate(clients):
        client.sendall(b"SHUTDOWN\r\n" if i == 20 else b"SET k%d x\r\n" % i)
    node.resume()
    acknowledged = []
    for i, client in enumerate(clients):
        with client, contextlib.suppress(ConnectionResetError):
            if client.recv(100) == b"+OK\r\n":
                acknowledged.append(f"k{i}")
    assert node.wait_exit() == 0
    with space.node("node").client() as client:
        assert [key for key in acknowledged if not client.exists(key)] == []


def test_a_second_interrupt_ends_the_final_save(space):
    node = space.node("node", "save 3600 1\n")
    with node.client() as client:
        for i in range(50):
            client.set(f"k{i}", i)
        client.config_set("rdb-key-save-delay", 1_000_000)
    temporary = node.folder / f"temp-{node.pid}.rdb"
    node.signal(signal.SIGINT)
    poll(temporary.exists, 10, "the final save has begun")
    node.signal(signal.SIGINT)
    assert node.wait_exit() == 1
    assert not temporary.exists()
    assert not (node.folder / "dump.rdb").exists()


def test_a_final_save_that_fails_leaves_the_server_as_it_was(space):
    node = space.node("node", "save 3600 1\n")
    (node.folder / "dump.rdb").mkdir()
    with node.client() as client:
        client.set("a", "1")
        node.signal(signal.SIGTERM)
        node.wait_log("Error trying to save the DB, can't exit")
        with pytest.raises(redis.ResponseError, match="Errors trying to SHUTDOWN"):
            client.execute_command("SHUTDOWN")
        assert client.ping()
        assert client.set("a", "2")
    (node.folder / "dump.rdb").rmdir()


def test_a_shutdown_that_waits_for_a_replica_is_seen_and_called_off(space):
    primary = space.node("primary", "save ''\nrepl-diskless-sync-delay 0\nshutdown-timeout 100\n")
    replica = space.node("replica", f"save ''\nreplicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the link is up")
    with primary.client() as client:
        replica.pause()
        client.set("a", "1")
        assert "shutdown_in_milliseconds" not in client.info("server")
        primary.signal(signal.SIGTERM)
        poll(lambda: 0 < client.info("server").get("shutdown_in_milliseconds", 0) <= 100_000, 10, "it waits")
        assert client.execute_command("SHUTDOWN ABORT")
        assert "shutdown_in_milliseconds" not in client.info("server")
        replica.resume()


def test_one_abort_ends_a_shutdown_that_waits_and_one_that_will_be_tried_again(space):
    primary = space.node("primary", "save ''\nrepl-diskless-sync-delay 0\nshutdown-timeout 100\nenable-debug-command yes\n")
    replica = space.node("replica", f"save ''\nreplicaof 127.0.0.1 {primary.port}\n")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the link is up")
    other = Bare(primary.port)
    with primary.client() as client:
        replica.pause()
        client.set("a", "1")
        client.execute_command("DEBUG PAUSE-CRON", 1)  # the signal's shutdown waits for it
        primary.signal(signal.SIGTERM)
        other.send("SHUTDOWN")
        poll(lambda: "shutdown_in_milliseconds" in client.info("server"), 10, "it waits")
        assert client.execute_command("SHUTDOWN ABORT")
        assert "shutdown_in_milliseconds" not in client.info("server")
        client.execute_command("DEBUG PAUSE-CRON", 0)
        replica.resume()
        assert client.ping()
    other.close()


def test_a_signals_shutdown_can_be_taken_back_while_cron_is_held_up(space):
    node = space.node("node", "enable-debug-command yes\n")
    with node.client() as client:
        client.execute_command("DEBUG PAUSE-CRON", 1)
        node.signal(signal.SIGTERM)

        def aborted():
            try:
                return client.execute_command("SHUTDOWN ABORT") in (b"OK", "OK", True)
            except redis.ResponseError as error:
                assert str(error) == "No shutdown in progress."
                return False

        poll(aborted, 10, "the signal was seen")
        node.wait_log("Shutdown manually aborted")
        client.execute_command("DEBUG PAUSE-CRON", 0)
        assert client.ping()


def test_settings_while_the_data_set_loads(space):
    node = space.node("node", "save ''\nenable-debug-command yes\nenable-protected-configs yes\nrdbcompression no\n")
    with node.client(30) as client:
        client.execute_command("DEBUG POPULATE", 3000, "key", 1000)
        client.save()
    node.stop()
    loading = space.node(
        "node", "", "--key-load-delay", 2000, "--loading-process-events-interval-bytes", 1024, wait=False
    )
    with loading.client() as client:
        poll(lambda: client.info("persistence")["loading"] == 1, 10, "it loads")
        assert client.config_set("loglevel", "debug")
        assert client.config_get("loglevel") == {"loglevel": "debug"}
        with pytest.raises(redis.BusyLoadingError):
            client.config_set("dir", ".")
        assert client.info("persistence")["loading"] == 1


def test_protected_settings_for_clients_of_this_machine(space):
    refused = space.node("refused", "enable-protected-configs no\n")
    with refused.client() as client, pytest.raises(redis.ResponseError, match="can't set protected config"):
        client.config_set("dbfilename", "other.rdb")
    local = space.node("local", "enable-protected-configs local\n")
    with local.client() as client:
        assert client.config_set("dbfilename", "other.rdb")


def test_binding_to_nothing_and_back(space):
    node = space.node("node")
    path = space.folder / "s.sock"
    other = space.node("other", f"unixsocket {path}\n")
    with redis.Redis(unix_socket_path=str(path), decode_responses=True) as client:
        with pytest.raises(redis.ResponseError, match="Failed to bind to specified addresses"):
            client.config_set("bind", "999.999.999.999")
        with pytest.raises(redis.ResponseError, match="Unable to listen on this port"):
            client.config_set("port", node.port)
        assert client.config_get("port") == {"port": str(other.port)}
        assert client.config_set("bind", "")
        assert client.config_get("bind") == {"bind": ""}
        with pytest.raises(ConnectionRefusedError):
            lines(other.port, "PING")
        assert client.config_set("bind", "*")
        with lines(other.port, "PING") as connection:
            assert connection.recv(100) == b"+PONG\r\n"


def test_the_oom_score_follows_the_role_and_the_child(space):
    node = space.node("node", "save ''\n")

    def score(pid=node.pid):
        return int(open(f"/proc/{pid}/oom_score_adj").read())

    before = score()
    with node.client() as client:
        client.execute_command("CONFIG SET", "oom-score-adj", "yes", "oom-score-adj-values", "10 20 30")
        assert score() == before + 10
        client.execute_command("REPLICAOF", "127.0.0.1", 1)
        assert score() == before + 20
        client.execute_command("REPLICAOF", "NO", "ONE")
        assert score() == before + 10
        with pytest.raises(redis.ResponseError, match="related to argument 'port'"):
            client.execute_command("CONFIG SET", "oom-score-adj-values", "40 40 40", "port", other_port(space))
        assert score() == before + 10
        client.config_set("oom-score-adj", "no")
        assert score() == before


def other_port(space):
    return space.node("other").port


def test_the_latency_monitor_tells_of_slow_commands(space):
    node = space.node("node", "enable-debug-command yes\n")
    with node.client() as client:
        assert "Latency monitoring is off" in client.execute_command("LATENCY DOCTOR")
        client.config_set("latency-monitor-threshold", 100)  # a busy machine is to make nothing else as slow
        assert "No event has reached" in client.execute_command("LATENCY DOCTOR")
        client.execute_command("DEBUG SLEEP", 0.1)
        (event,) = client.execute_command("LATENCY LATEST")
        assert event[0] == "command" and event[2] >= 100 and event[3] == event[2]
        assert client.execute_command("LATENCY HISTORY", "command") == [event[1:3]]
        assert "1. command: 1 latency spikes" in client.execute_command("LATENCY DOCTOR")
        assert client.execute_command("LATENCY GRAPH", "command").startswith("command - high 1")
        with pytest.raises(redis.ResponseError, match="No samples available for event 'fork'"):
            client.execute_command("LATENCY GRAPH", "fork")
        assert client.execute_command("LATENCY RESET") == 1
        assert client.execute_command("LATENCY LATEST") == []


def test_keyspace_events_reach_subscribers(space):
    node = space.node("node", "notify-keyspace-events Ex\n")
    with node.client() as client, node.client() as listener:
        heard = listener.pubsub()
        heard.psubscribe("__key*")
        poll(lambda: client.execute_command("PUBSUB NUMPAT") == 1, 10, "it listens")
        client.set("a", "1", px=50)
        poll(lambda: (heard.get_message(timeout=1) or {}).get("channel") == "__keyevent@0__:expired", 10, "the key expired")
        assert client.config_set("notify-keyspace-events", "KEA")
        assert client.config_get("notify-keyspace-events") == {"notify-keyspace-events": "AKE"}
        client.set("b", "1")
        seen = []
        poll(lambda: seen.append(heard.get_message(timeout=1)) or len([s for s in seen if s]) == 2, 10, "two messages")
        assert [(s["channel"], s["data"]) for s in seen if s] == [
            ("__keyspace@0__:b", "set"), ("__keyevent@0__:set", "b")
        ]  # fmt: skip


@pytest.mark.ours
def test_the_http_port_moves_while_the_node_runs(space):
    node = space.node("node")
    first, second = free_port(), free_port()

    def status(port):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=5 * SLOW) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code
        except urllib.error.URLError:
            return None

    with node.client() as client:
        assert client.config_set("http-port", first)
        poll(lambda: status(first) == 200, 10, "metrics are served")
        with pytest.raises(redis.ResponseError, match="Unable to listen on this port"):
            client.config_set("http-port", node.port)
        assert client.config_get("http-port") == {"http-port": str(first)}
        poll(lambda: status(first) == 200, 10, "they are still served")
        assert client.config_set("http-port", second)
        poll(lambda: status(second) == 200, 10, "and at the new port")
        assert status(first) is None
        assert client.config_set("http-port", 0)
        assert status(second) is None


@pytest.mark.ours
def test_clients_are_found_by_what_they_are(space):
    """The filters that CLIENT LIST and KILL have in Valkey 9 and Redis 7.4."""
    node = space.node("node", "save \"\"\n")
    worker, listener, asker = (Bare(node.port) for _ in range(3))
    worker.call("CLIENT", "SETNAME", "worker")
    worker.call("CLIENT", "SETINFO", "LIB-NAME", "mylib")
    worker.call("SELECT", "3")
    listener.call("SUBSCRIBE", "news")

    def found(*filters):
        rows = asker.call("CLIENT", "LIST", *filters)[1].decode().splitlines()
        return [int(re.match(r"id=(\d+)", row)[1]) for row in rows]

    ids = {name: client.call("CLIENT", "ID") for name, client in (("worker", worker), ("asker", asker))}
    one, me = (int(ids[name][1]) for name in ("worker", "asker"))
    for filters in (["NAME", "worker"], ["DB", 3], ["LIB-NAME", "mylib"], ["ID", one, 9999, "TYPE", "normal"], ["DB", 3, "IP", "127.0.0.1"]):
        assert found(*filters) == [one], filters
    assert found("NOT-NAME", "worker", "TYPE", "normal") == [me]
    assert one not in found("FLAGS", "P") and len(found("FLAGS", "P")) == 1
    assert one not in found("NOT-ID", one) and len(found("NOT-ID", one)) == 2
    assert found("MAXAGE", 1000) == found("IDLE", 1000) == []
    assert asker.call("CLIENT", "KILL", "MAXAGE", 1000) == (":", b"0")
    assert asker.call("CLIENT", "KILL", "NAME", "worker", "NOT-DB", 0) == (":", b"1")
    assert found("NAME", "worker") == []
    for client in (worker, listener, asker):
        client.close()
