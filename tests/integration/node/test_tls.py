"""TLS on every link, what keeps a handshake from succeeding, and new certificates."""

import contextlib
import datetime
import pathlib
import random
import re
import socket
import ssl
import subprocess
import threading
import time

import pytest
import redis

from certificates import Certificates
from failover_probe import FailoverProbe
from harness import HOLDFAST, REDIS, SLOW, Group, free_port, poll, redis_cli, time_limit


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp("certificates"))


def open_tls(port, files, name="client", version=None):
    """A connection to this port, its handshake done."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(files.authority)
    if name:
        context.load_cert_chain(files.folder / f"{name}.crt", files.folder / f"{name}.key")
    if version:
        context.minimum_version = context.maximum_version = version
    return context.wrap_socket(socket.create_connection(("127.0.0.1", port), 10 * SLOW))


@pytest.mark.quick
def test_plain_and_encrypted_clients_side_by_side(space, files):
    tls_port = free_port()
    node = space.node("node", files.conf() + f"tls-port {tls_port}\nio-threads 3\nio-threads-do-reads yes\n")
    with node.client() as plain, redis.Redis("127.0.0.1", tls_port, **files.client()) as encrypted:
        values = {f"k{i}": "x" * size for i, size in enumerate((0, 1, 16_383, 16_384, 100_000, 3_000_000))}
        encrypted.mset(values)
        with redis.Redis("127.0.0.1", node.port, **files.client()) as at_the_plain_port:
            assert at_the_plain_port.get("k5") == encrypted.get("k5")
        assert plain.mget(values) == [value.decode() for value in encrypted.mget(values)] == list(values.values())
        pipeline = encrypted.pipeline(transaction=False)
        for i in range(5000):
            pipeline.incr("counter")
        assert pipeline.execute() == list(range(1, 5001))
        assert redis_cli(tls_port, *files.cli(), "GET", "counter") == "5000\n"
        done = subprocess.run(["redis-benchmark", "-p", str(tls_port), *map(str, files.cli()), "-n", "2000", "-P", "16", "-q", "-t",
                               "set,get"], capture_output=True, text=True, timeout=60 * SLOW, check=True)
        assert "GET" in done.stdout and "rror" not in done.stdout + done.stderr


def test_tls_alone_serves_and_can_change_places_with_a_plain_port(space, files):
    space.certificates = files
    node = space.node("node", "save \"\"\n")
    with node.client() as client:
        assert client.config_get("port") == {"port": "0"}
        assert client.info("server")["tcp_port"] == node.port
        assert f"port={node.port}" in node.log()
        client.config_set("tls-port", 0)
        client.config_set("port", node.port)
        with redis.Redis("127.0.0.1", node.port) as plain:
            assert plain.ping()
            plain.config_set("port", 0)
            plain.config_set("tls-port", node.port)
        assert node.client().ping()


@pytest.mark.ours
def test_the_log_says_why_a_client_is_refused(space, files, tmp_path):
    space.certificates = files
    node = space.node("node", "tls-protocols TLSv1.3\n")
    stranger = Certificates(tmp_path, "stranger")
    files.sign("late")
    files.sign_for("late", datetime.datetime(2020, 1, 1), datetime.datetime(2020, 1, 2))

    def refused(reason, attempt):
        with pytest.raises((ssl.SSLError, ConnectionError, redis.exceptions.ConnectionError)):
            attempt()
        node.wait_log(r"TLS connection with 127\.0\.0\.1:\d+ failed: .*" + reason)

    def read(connection):
        connection.sendall(b"PING\r\n")
        assert connection.recv(100) == b"+PONG\r\n"

    read(open_tls(node.port, files))
    refused("certificate has expired", lambda: read(open_tls(node.port, files, "late")))
    refused("presented no certificate", lambda: read(open_tls(node.port, files, None)))
    refused("no TLS version in common", lambda: open_tls(node.port, files, version=ssl.TLSVersion.TLSv1_2))
    refused("does not speak TLS", lambda: redis.Redis("127.0.0.1", node.port).ping())
    refused("does not trust the CA", lambda: open_tls(node.port, stranger))


@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.ours
def test_both_sides_are_told_of_tls_at_a_plain_port(space, files, role):
    server = getattr(space, role)(role, "protected-mode no\n")
    with pytest.raises(ssl.SSLError, match="wrong version number"):
        open_tls(server.port, files)
    server.wait_log(r"127\.0\.0\.1:\d+ attempted a TLS handshake on a plaintext port")
    assert server.client().ping()


@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.ours
def test_a_certificate_that_expires_is_reported_while_the_server_runs(space, tmp_path, role):
    files = Certificates(tmp_path)
    now = datetime.datetime.now(datetime.UTC)
    files.sign_for("server", now - datetime.timedelta(days=1), now + datetime.timedelta(seconds=6 * SLOW))
    server = getattr(space, role)(role, f"tls-port {free_port()}\n{files.conf()}")
    server.wait_log(r"WARNING: The certificate \S+server.crt expires in 0 days")
    server.wait_log(r"WARNING: The certificate \S+server.crt has expired: peers will reject it", 15)
    assert server.log().count("has expired") == 1
    check = space.run("check", [space.binary(role), server.argv[1], "--check-config"])
    assert check.wait_exit() == 0
    assert "warning: The certificate" in check.log()


def test_silent_and_slow_peers_delay_nobody(space, files):
    space.certificates = files
    node = space.node("node", "maxclients 100\n")
    silent = [socket.create_connection(node.address) for _ in range(300)]  # more than there is room for
    for peer in silent[-50:]:
        peer.send(b"\x16\x03\x01\x02")  # the beginning of a hello
    begin = time.monotonic()
    with node.client() as client:
        assert client.ping()
    time_limit(time.monotonic() - begin < 2 * SLOW)
    with pytest.raises(BlockingIOError):  # The client was served before the last handshake timed out.
        silent[-1].recv(1, socket.MSG_DONTWAIT)
    for peer in silent:
        peer.close()


@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_broken_peers_end_their_own_connection_only(space, files, role):
    space.certificates = files
    server = getattr(space, role)(role, "protected-mode no\n")
    chance = random.Random(1)
    hello = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="x").do_handshake()
    hello = hello.read()
    with server.client(single_connection_client=True) as witness:
        for i in range(200):
            sent = bytearray(hello)
            for _ in range(chance.randrange(1, 20)):
                sent[chance.randrange(len(sent))] = chance.randrange(256)
            with socket.create_connection(server.address) as peer:
                peer.sendall(chance.choice([bytes(sent), hello[: chance.randrange(len(hello))], chance.randbytes(300)]))
        for _ in range(20):  # after the handshake: no record, and an end without notice
            with open_tls(server.port, files) as peer, socket.socket(fileno=peer.detach()) as raw:
                raw.sendall(chance.randbytes(100))
        again = subprocess.run(  # R asks for another handshake, which Redis's clients never do
            ["openssl", "s_client", "-tls1_2", "-connect", f"127.0.0.1:{server.port}", "-cert", files.folder / "client.crt",
             "-key", files.folder / "client.key"], input="R\n", capture_output=True, text=True, timeout=20 * SLOW, check=False)
        assert "RENEGOTIATING" in again.stdout + again.stderr
        assert "no renegotiation" in again.stdout + again.stderr
        assert witness.ping()


@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.ours
def test_a_start_names_the_line_at_fault(space, files, role):
    other = files.sign("other")[1]
    for lines, at_fault, reason in [
        (f"tls-key-file {other}", 5, "does not belong to the certificate"),
        ("tls-cert-file /nonexistent.crt", 5, "/nonexistent.crt: No such file or directory"),
        ("tls-protocols SSLv3", 5, "'SSLv3' is not a TLS version"),
    ]:
        conf = space.folder / f"{role}.conf"
        conf.write_text(f"{files.conf()}{lines}\ntls-port {free_port()}\nport {free_port()}\n")
        for arguments in ([], ["--check-config"]):
            process = space.run(role, [space.binary(role), conf, *arguments])
            assert process.wait_exit() == 1
            assert reason in process.log()
            assert re.search(rf"at line {at_fault}$|conf:{at_fault}: ", process.log(), re.M), process.log()


@pytest.mark.ours
def test_what_does_not_work_is_not_switched_on(space, files):
    with space.node("node").client() as client:
        with pytest.raises(redis.ResponseError, match="Unable to update TLS configuration: TLS needs a certificate"):
            client.config_set("tls-port", free_port())
        assert client.config_get("tls-port") == {"tls-port": "0"}


@pytest.mark.quick
def test_replicas_and_migrate_use_tls(space, files):
    space.certificates = files
    primary = space.node("primary", "tls-cluster yes\nrepl-diskless-sync-delay 0\n")
    with primary.client() as client:
        client.mset({f"k{i}": "x" * 100 for i in range(20_000)})
        client.set("large", "y" * 3_000_000)
        # half an identity for outgoing links has no effect
        conf = f"replicaof 127.0.0.1 {primary.port}\ntls-client-cert-file /nonexistent.crt\n"
        replica = space.node("replica", conf)
        redis_replica = space.node("redis", conf, kind=REDIS)
        for one in (replica, redis_replica):
            poll(lambda: one.info("replication")["master_link_status"] == "up", 20, f"{one.name} is in sync")
        assert primary.info("replication")["slave0"]["port"] in (replica.port, redis_replica.port)
        client.set("last", "one")
        assert client.wait(2, 5000) == 2
        assert redis_replica.client().get("last") == "one"
        other = space.node("other")
        assert client.execute_command("MIGRATE", "127.0.0.1", other.port, "large", 0, 5000) == "OK"
        assert client.exists("large") == 0
    assert replica.client().get("last") == "one"
    assert other.client().get("large") == "y" * 3_000_000


@pytest.mark.parametrize("made_by", [HOLDFAST, REDIS])
@pytest.mark.ours
def test_a_replica_says_that_it_may_be_at_the_wrong_port(space, files, made_by):
    tls_port = free_port()
    primary = space.node("primary", f"{files.conf()}tls-port {tls_port}\n", kind=made_by)
    replica = space.node("replica", f"{files.conf()}tls-replication no\nreplicaof 127.0.0.1 {tls_port}\n")
    replica.wait_log(r"Connection lost during the handshake: .* \(is it a TLS port\? tls-replication is no\)")
    with replica.client() as client:
        client.config_set("tls-replication", "yes")
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 10, "the link is up")
    assert primary.info("replication")["connected_slaves"] == 1


def test_a_pause_ends_while_the_primary_has_not_answered_the_handshake(space, files):
    with socket.create_server(("127.0.0.1", 0)) as mute:
        space.certificates = files
        replica = space.node("replica", f"replicaof 127.0.0.1 {mute.getsockname()[1]}\n")
        mute.accept()
        with replica.client() as client:
            client.client_pause(50)
            assert client.ping()


def test_a_replica_that_leaves_during_the_handshake_closes_its_socket(space, files):
    with socket.create_server(("127.0.0.1", 0)) as mute:
        space.certificates = files
        replica = space.node("replica", f"replicaof 127.0.0.1 {mute.getsockname()[1]}\n")
        connection, _ = mute.accept()
        with connection, replica.client() as client:
            connection.settimeout(5 * SLOW)
            assert connection.recv(4096)  # its hello
            client.replicaof("NO", "ONE")
            assert connection.recv(4096) == b""


def test_a_reply_waits_for_what_a_slow_replica_has_been_promised(space, files):
    space.certificates = files
    node = space.node("node", 'save ""\nrepl-diskless-sync no\n')
    value = "x" * 100_000
    with open_tls(node.port, files) as replica, replica.makefile("rb") as stream, node.client() as client:
        replica.sendall(b"SYNC\r\n")
        while not (line := stream.readline()).startswith(b"$"):
            pass
        stream.read(int(line[1:]))
        for _ in range(200):  # more than the socket takes
            client.set("k", value)
        replica.sendall(b"PING\r\n")
        poll(lambda: "cmdstat_ping" in client.info("commandstats"), 10, "the replica's PING")
        client.set("end", 1)
        received = bytearray()
        while not received.endswith(b"end\r\n$1\r\n1\r\n"):
            more = stream.read1()
            assert more, node.log()
            received += more
    command = f"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n{value}\r\n".encode()
    assert bytes(received).replace(b"+PONG\r\n", b"").count(command) == 200


@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.ours
def test_replaced_files_are_used_without_a_restart(space, tmp_path, role):
    files = space.certificates = Certificates(tmp_path)
    server = getattr(space, role)(role, "protected-mode no\n")

    def serial():
        with open_tls(server.port, files) as connection:
            return connection.getpeercert()["serialNumber"]

    before = serial()
    with server.client(single_connection_client=True) as client:
        certificate, key = files.sign("new")
        certificate.replace(tmp_path / "server.crt")
        server.wait_log("cannot be used, so the previous ones stay in use: The key .* does not belong", 15)
        assert serial() == before
        key.replace(tmp_path / "server.key")
        poll(lambda: serial() != before, 15, "the new certificate is shown")
        assert client.ping()
        if role == "node":  # at once, and all or nothing
            before = serial()
            files.sign("server")  # with a new key, of the same name
            client.config_set("tls-cert-file", str(tmp_path / "server.crt"))
            assert serial() != before
            with pytest.raises(redis.ResponseError, match="Unable to update TLS configuration: Failed to load the cert"):
                client.config_set("tls-cert-file", str(tmp_path / "none.crt"))
            assert client.config_get("tls-cert-file") == {"tls-cert-file": str(tmp_path / "server.crt")}
            assert serial() != before


@pytest.mark.parametrize("sentinels", [[None] * 3, [None, REDIS, REDIS]], ids=["ours", "mixed"])
@pytest.mark.ours
def test_a_failover_with_everything_on_tls(space, files, sentinels, capsys):
    space.certificates = files
    group = Group(space, sentinels=0)
    conf = (f"sentinel monitor {group.name} 127.0.0.1 {group.primary.port} 2\n"
            f"sentinel down-after-milliseconds {group.name} 1500\nsentinel failover-timeout {group.name} 20000\n")
    group.sentinels = [space.sentinel(f"sentinel{i}", conf, kind=make) for i, make in enumerate(sentinels)]
    group.wait_settled()
    probe = FailoverProbe([s.address for s in group.sentinels], group.name, group.primary.address, certificates=files)
    probe.mark()
    group.primary.kill()
    seconds, address = probe.wait(30 * SLOW)
    assert group.wait_new_primary(group.primary).address == address
    with capsys.disabled():
        print(f"\nfailover over TLS: {seconds * 1000 - 1500:.0f} ms past down-after")


@pytest.mark.ours
@pytest.mark.quick
def test_sentinels_need_no_new_handshake_after_a_promotion(space, files):
    space.certificates = files
    node = space.node("node")
    with node.client() as leader, node.client() as follower, node.client() as application:
        leader.client_setname("sentinel-01234567-cmd")
        follower.client_setname("sentinel-89abcdef-cmd")
        application.client_setname("application")
        leader.client_kill_filter(_type="normal")
        assert {client["name"] for client in leader.client_list()} == {"sentinel-01234567-cmd", "sentinel-89abcdef-cmd"}
        with node.client() as operator:
            assert operator.client_kill_filter(_type="normal") == 2


@pytest.mark.ours
def test_plain_sentinels_lead_nodes_that_replicate_over_tls(space, files):
    """The nodes have both ports. Sentinels know the plain ones, which they also name in their orders to replicas."""
    secure = [free_port() for _ in range(3)]
    confs = [files.conf() + f"tls-port {port}\ntls-replication yes\nrepl-diskless-sync-delay 0\n" for port in secure]
    group = Group(space, replicas=0, sentinels=0, node_conf=confs[0])
    group.nodes += [space.node(f"replica{i}", confs[i] + f"replicaof 127.0.0.1 {secure[0]}\n") for i in (1, 2)]
    for node, port in zip(group.nodes, secure):
        node.tls_port = port
    conf = (f"sentinel monitor {group.name} 127.0.0.1 {group.primary.port} 2\n"
            f"sentinel down-after-milliseconds {group.name} 1000\nsentinel failover-timeout {group.name} 20000\n")
    group.sentinels = [space.sentinel(f"sentinel{i}", conf) for i in range(3)]
    group.wait_settled()
    with group.sentinels[0].client() as client:
        assert {replica["port"] for replica in client.sentinel_slaves(group.name)} == {node.port for node in group.nodes[1:]}
    old = group.primary
    old.kill()
    group.primary = group.wait_new_primary(old)
    group.nodes[0] = space.node(old.name, port=old.port)
    group.wait_settled()
    group.primary.client().set("k", "v")
    for node in group.nodes:
        poll(lambda n=node: n.client().get("k") == "v", 10, f"{node.name} has the write")
    for port in (group.primary.port, secure[group.nodes.index(group.primary)]):
        with pytest.raises(redis.exceptions.ResponseError, match="replica of itself"):
            group.primary.client().execute_command("REPLICAOF", "127.0.0.1", port)


@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.ours
@pytest.mark.quick
def test_metrics_over_tls(space, files, role):
    server = getattr(space, role)(role, files.conf() + "http-tls yes\n", http=True)
    curl = ["curl", "-s", "-m", str(5 * SLOW), "--cacert", files.authority, "--resolve", f"server:{server.http_port}:127.0.0.1"]
    url, (_, certificate, key) = f"https://server:{server.http_port}/metrics", files.client_files()

    def metrics():
        return subprocess.run([*curl, "--cert", certificate, "--key", key, url], capture_output=True, text=True, check=False).stdout

    poll(lambda: "redis_up 1" in metrics() or "redis_sentinel" in metrics(), 10, "metrics")
    assert subprocess.run([*curl, url], capture_output=True, check=False).stdout == b""


@contextlib.contextmanager
def counting(server):
    """A client that increments `writes` while the body runs; yields a list with its latest answer."""
    last, ended = [0], threading.Event()

    def run():
        with server.client() as client:
            while not ended.wait(0.001):
                last[0] = client.incr("writes")

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield last
    finally:
        ended.set()
        thread.join()


@pytest.mark.ours
def test_a_group_changes_from_plain_to_tls_while_clients_write(space, files):
    """The steps of docs/operating/tls.md."""
    group = Group(space, down_after_ms=1000)
    ports = {node: free_port() for node in group.nodes}
    secure = ports[group.primary]
    with counting(group.primary) as last:
        for node in group.nodes:
            node.client().execute_command("CONFIG", "SET", *files.options(), "tls-port", ports[node])
            node.tls_port = ports[node]
        for sentinel in group.sentinels:
            sentinel.stop()
        for node in group.nodes:
            node.client().config_set("tls-replication", "yes")
        for replica in group.nodes[1:]:
            replica.client().execute_command("REPLICAOF", "127.0.0.1", secure)
        for node in group.nodes:
            node.client().config_rewrite()
        for i, sentinel in enumerate(group.sentinels):
            conf = pathlib.Path(sentinel.argv[1])
            text = re.sub(r"(?m)^sentinel known-.*\n", "", conf.read_text())
            text = re.sub(r"(?m)^(sentinel monitor \S+ \S+) \d+", rf"\1 {secure}", text)
            conf.write_text(re.sub(r"(?m)^port (\d+)\n", rf"port 0\ntls-port \1\n{files.conf()}", text))
            space.certificates = files
            group.sentinels[i] = space.sentinel(sentinel.name, port=sentinel.port)
        group.wait_settled()
        before = last[0]
        poll(lambda: last[0] > before, 5, "the client still writes")
    assert group.primary.info("stats")["sync_full"] == 2  # those of the beginning
    for replica in group.nodes[1:]:
        poll(lambda: int(replica.client().get("writes")) == last[0], 5, "the replica has every write")
    group.primary.kill()
    secure = [ports[node] for node in group.nodes[1:]]
    poll(lambda: group.address_by(group.sentinels[0])[1] in secure, 20, "a new primary, by its TLS port")
