"""tls-auth-clients-user logs clients in by their certificates: at a node, at a sentinel and through the proxy."""

import contextlib
import re
from collections.abc import Callable, Iterator

import pytest

from certificates import Certificates
from harness import HOLDFAST, REDIS, Group, Server, Workspace, free_port, patience, poll
from newer_servers import newer_server
from proxies import PlainClient, start_proxy
from proxy_reloads import reload

pytestmark = pytest.mark.ours

SUBJECTS = {
    "alice": ("/CN=alice", ""),
    "bob": ("/CN=bob", ""),
    "disabled": ("/CN=disabled", ""),
    "missing": ("/CN=missing", ""),
    "capitals": ("/CN=ALICE", ""),
    "nameless": ("/O=alice", ""),
    "two_names": ("/CN=alice/CN=bob", ""),
    "default": ("/CN=default", ""),
    "uris": ("/CN=bob", "URI:spiffe://x/missing,URI:spiffe://x/disabled,URI:spiffe://x/a,URI:spiffe://x/b"),
    "bad_uris": ("/CN=bob", "URI:spiffe://x/missing,URI:spiffe://x/disabled"),
}
USERS = "".join(f"user {name} on ~* &* +@all\n" for name in ("alice", "bob", "spiffe://x/a", "spiffe://x/b"))
USERS += "user disabled off +@all\nuser spiffe://x/disabled off +@all\n"
NOAUTH = "NOAUTH Authentication required."
Connect = Callable[[int, str], PlainClient]


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    files = Certificates(tmp_path_factory.mktemp("certificates"))
    for name, (subject, names) in SUBJECTS.items():
        files.sign(name, subject=subject, names=names)
    return files


@pytest.fixture
def connect(space: Workspace, files: Certificates) -> Iterator[Connect]:
    space.certificates = files
    with contextlib.ExitStack() as stack:
        yield lambda port, name: stack.enter_context(PlainClient(connected=files.connect(port, name, patience(30))))


def refused_certificates(admin: PlainClient) -> list[tuple]:
    entries = [dict(zip(entry[::2], entry[1::2], strict=True)) for entry in admin("ACL LOG 100")]
    assert all(entry.get("timestamp-created") != 0 != entry.get("timestamp-last-updated") for entry in entries)
    return [(entry["username"], entry["count"], entry["context"], entry["object"]) for entry in entries if entry["reason"] == "tls-cert"]


def count_refusals(admin: PlainClient) -> int:
    return int(re.search(r"acl_access_denied_tls_cert:(\d+)", admin("INFO stats"))[1])


def observe_logins(connect: Connect, port: int, node: Server) -> dict[str, object]:
    admin = connect(node.port, "nameless")
    assert [admin("AUTH secret"), admin("ACL LOG RESET")] == ["OK", "OK"]
    before = count_refusals(admin)
    seen: dict[str, object] = {}
    for name in SUBJECTS:
        client = connect(port, name)
        seen[name] = [client(command) for command in ("ACL WHOAMI", "AUTH wrong", "ACL WHOAMI", "AUTH secret", "ACL WHOAMI")]
        client = connect(port, name)
        seen[f"{name} after RESET"] = [client("RESET"), client("ACL WHOAMI")]
    seen["log"] = refused_certificates(admin)
    seen["counter"] = count_refusals(admin) - before
    client = connect(port, "uris")
    user = client("ACL WHOAMI")
    seen["disabled later"] = [admin("ACL", "SETUSER", user, "off"), client("PING")]
    seen["deleted"] = [admin("ACL", "DELUSER", user), client.is_closed()]
    return seen


@pytest.mark.parametrize("peer, field", [("valkey=9.1.0", "CN"), ("valkey=9.1.0", "URI"), ("redis=8.8.0", "CN")])
def test_logins_are_those_of_a_peer(space: Workspace, connect: Connect, peer: str, field: str) -> None:
    conf = f'save ""\nrequirepass secret\ntls-auth-clients-user {field}\n{USERS}'
    theirs = space.node("theirs", conf, argv0=newer_server(peer), password="secret")
    ours = space.node("ours", conf, kind=HOLDFAST, password="secret")
    assert observe_logins(connect, ours.port, ours) == observe_logins(connect, theirs.port, theirs)


@pytest.mark.quick
def test_the_option_can_be_set_while_the_node_runs(space: Workspace, connect: Connect) -> None:
    node = space.node("node", f'save ""\nio-threads 2\nredis-version 7.2.0\n{USERS}')
    before = connect(node.port, "alice")
    assert before("CONFIG SET tls-auth-clients-user cn") == "OK"
    assert [before("ACL WHOAMI"), connect(node.port, "alice")("ACL WHOAMI")] == ["default", "alice"]
    assert connect(node.port, "disabled")("ACL WHOAMI") == "default"
    assert refused_certificates(before) == [("disabled", 1, "toplevel", "")]
    assert before("CONFIG SET tls-auth-clients no") == "OK"
    node.wait_log("No client can log in by certificate")
    assert connect(node.port, "alice")("ACL WHOAMI") == "default"


def test_a_sentinel_logs_clients_in(space: Workspace, connect: Connect) -> None:
    sentinel = space.sentinel("sentinel", f"requirepass secret\ntls-auth-clients-user CN\n{USERS}", password="secret")
    alice = connect(sentinel.port, "alice")
    assert [alice("ACL WHOAMI"), connect(sentinel.port, "missing")("PING")] == ["alice", NOAUTH]
    assert ("missing", 1, "toplevel", "") in refused_certificates(alice)


def test_a_client_that_connects_during_the_load_gets_its_replicated_user(space: Workspace, connect: Connect) -> None:
    conf = "appendonly yes\nreplicate-settings yes\ntls-auth-clients-user CN\n"
    node = space.node("node", conf)
    admin = connect(node.port, "nameless")
    admin.send(*(f"SET {i} x" for i in range(2000)), "ACL SETUSER alice on +@all")
    assert {admin.read() for _ in range(2001)} == {"OK"}
    node.stop()
    node = space.node("node", conf + "key-load-delay 500\nloading-process-events-interval-bytes 1024\n", wait=False)
    alice = poll(lambda: connect(node.port, "alice"), 30, "the node listens")
    reset = connect(node.port, "alice")
    assert reset("RESET") == "RESET"
    node.wait_ready()
    assert [alice("ACL WHOAMI"), reset("ACL WHOAMI")] == ["alice", "default"]


# --- Through the proxy, whose own certificate is for "server". That is also a user, with which the members log in.

NODES = f'save ""\nrepl-diskless-sync-delay 0\ntls-auth-clients-user CN\n{USERS}user server on ~* &* +@all\nuser client on ~* &* +@all\n'


def start_group(space: Workspace, conf: str, replicas: int = 0) -> Group:
    return Group(space, replicas=replicas, sentinels=1, node_conf=f"{NODES}requirepass secret\n{conf}")


@pytest.mark.parametrize("field", ["CN", "URI"])
def test_logins_through_the_proxy_are_those_at_a_node(space: Workspace, connect: Connect, field: str) -> None:
    group = start_group(space, "tls-proxy-names other server\n")
    proxy = start_proxy(space, group, f"tls-auth-clients-user {field}\n", password="secret")
    node = space.node("direct", f'save ""\nrequirepass secret\ntls-auth-clients-user {field}\n{USERS}', password="secret")
    assert observe_logins(connect, proxy.port, group.primary) == observe_logins(connect, node.port, node)


@pytest.mark.quick
def test_only_a_listed_proxy_can_state_a_user(space: Workspace, connect: Connect) -> None:
    group, port = start_group(space, "tls-proxy-names other\n"), free_port()
    proxy = start_proxy(space, group, f"tls-auth-clients-user CN\nport {port}\n", wait=False)
    admin = connect(group.primary.port, "bob")
    with PlainClient(port) as plain:
        assert [plain("ACL WHOAMI"), connect(proxy.port, "nameless")("ACL WHOAMI")] == [NOAUTH, NOAUTH]
    refusal = connect(proxy.port, "alice").read()
    assert refusal.startswith("DENIED") and "tls-proxy-names" in refusal
    assert refused_certificates(admin) == [("alice", 1, "toplevel", "")]
    assert admin("CONFIG SET tls-proxy-names server") == "OK"
    assert connect(proxy.port, "alice")("ACL WHOAMI") == "alice"


def test_a_greeting_needs_a_listed_certificate_and_valid_names(space: Workspace, connect: Connect) -> None:
    node, port = space.node("node", f"{NODES}tls-proxy-names server\n"), free_port()
    assert connect(node.port, "bob")("CONFIG", "SET", "port", port) == "OK"
    greeting = ["PROXY", "OPEN", 1, "x", "LOCAL", 0, "CERTIFIED"]
    with PlainClient(port) as plain:
        assert plain(*greeting, b"\5alice").startswith("DENIED")
    assert connect(node.port, "bob")(*greeting, b"\5alice").startswith("DENIED")
    for names in (b"", b"\6alice", b"\xff" * 20, b"\1a" * 17):
        assert connect(node.port, "server")(*greeting, names) == "ERR syntax error"
    assert connect(node.port, "server")("PROXY", "RESUME", *greeting[2:], b"\5alice") == "ERR syntax error"
    # A proxy relays its client after this reply.
    relayed = connect(node.port, "server")
    assert relayed("PROXY OPEN 99 x LOCAL 0").startswith("NOPROTO") and relayed("ACL WHOAMI") == "default"


def test_a_proxy_needs_exactly_a_listed_name(space: Workspace, connect: Connect, files: Certificates) -> None:
    node = space.node("node", f"{NODES}tls-proxy-names proxy.example.com .example.com\n")
    for name, host in (("wildcard", "*.example.com"), ("neighbor", "web.example.com"), ("exact", "proxy.example.com")):
        files.sign(name, names=f"DNS:{host}")
        reply = connect(node.port, name)("PROXY", "OPEN", 1, "x", "LOCAL", 0, "CERTIFIED", b"\5alice")
        assert isinstance(reply, PlainClient.ReplyError) == str(reply).startswith("DENIED") == (name != "exact"), (name, reply)


def test_a_client_with_a_user_name_is_not_relayed(space: Workspace, connect: Connect) -> None:
    group = Group(space, replicas=0, sentinels=1, node_kind=REDIS)
    proxy = start_proxy(space, group, "tls-auth-clients-user URI\n")
    assert connect(proxy.port, "uris").read().startswith("DENIED The primary does not support proxy links")
    assert connect(proxy.port, "alice")("ACL WHOAMI") == "default"


@pytest.mark.quick
def test_logins_survive_a_failover_and_a_takeover(space: Workspace, connect: Connect) -> None:
    group, port, read_port = start_group(space, "tls-proxy-names server\n", replicas=1), free_port(), free_port()
    proxy = start_proxy(space, group, f"tls-auth-clients-user CN\nport {port}\nproxy-read-tls-port {read_port}\n")
    alice, reset, other, bob, late = (connect(proxy.port, name) for name in ("alice", "alice", "alice", "bob", "missing"))
    reader = connect(read_port, "alice")
    client_id = alice("CLIENT ID")
    assert [reset("RESET"), other("AUTH secret"), bob("ACL WHOAMI"), late("PING"), reader("ACL WHOAMI")] == [
        "RESET", "OK", "bob", NOAUTH, "alice"]
    successor = connect(group.nodes[1].port, "alice")
    assert [successor("ACL SETUSER bob off"), successor("ACL SETUSER missing on +@all")] == ["OK", "OK"]
    with PlainClient(port) as plain:
        assert plain("PING") == NOAUTH
        assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name).strip() == "OK"
        group.wait_new_primary(group.primary)
        poll(lambda: "role:master" in alice("INFO replication") and alice("ACL GETUSER missing"), 30, "alice is on the new primary")
        assert [client("ACL WHOAMI") for client in (alice, reset, other, late, reader)] == ["alice", NOAUTH, "default", NOAUTH, "alice"]
        assert alice("CLIENT ID") == client_id and bob.is_closed()
        reload(proxy.pid)
        assert [plain("PING"), connect(proxy.port, "alice")("ACL WHOAMI")] == [NOAUTH, "alice"]


def test_a_successor_that_does_not_trust_the_proxy_ends_only_the_certified_clients(space: Workspace, connect: Connect) -> None:
    group = start_group(space, "tls-proxy-names server\n", replicas=1)
    proxy = start_proxy(space, group, "tls-auth-clients-user CN\nproxy-hold-time 3600000\n")
    alice, other = connect(proxy.port, "alice"), connect(proxy.port, "nameless")
    assert [alice("ACL WHOAMI"), other("AUTH secret")] == ["alice", "OK"]
    assert connect(group.nodes[1].port, "bob")("CONFIG", "SET", "tls-proxy-names", "") == "OK"
    assert group.sentinels[0].cli("SENTINEL", "FAILOVER", group.name).strip() == "OK"
    assert alice.is_closed() and other("SET key value") == "OK"
