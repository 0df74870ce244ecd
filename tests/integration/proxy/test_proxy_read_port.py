"""The proxy's read port: which node serves a client, that it never writes, and what it notices when its node fails."""

import collections
import contextlib
import functools
import re
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable

import pytest
import redis
from certificates import Certificates
from harness import HOLDFAST, REDIS, ROOT, Group, free_port, patience, poll
from proxies import LinkCutter, PlainClient, is_refused, proxy_metrics, start_proxy, wait_notice, watch
from read_site import NODE_CONF, ReadSite, port_of, wait_states

pytestmark = pytest.mark.ours

READONLY = "READONLY You can't write against a read only replica."
HARMFUL = "ERR This command was not executed, because it or an identical one"
ENDLESS = ["EVAL_RO", "while true do end", 0]
LIBRARY = """#!lua name=lib
redis.register_function('put', function() return redis.call('SET', 'k', 'x') end)
redis.register_function{function_name='get', callback=function() return redis.call('GET', 'k') end, flags={'no-writes'}}"""
WRITES = ["SET k x", "GETEX k EX 100", "BLPOP list 0", "SORT list STORE k", "FLUSHALL", "FCALL put 0", "FUNCTION FLUSH", "SCRIPT FLUSH",
          "PUBLISH news x", "SPUBLISH news x", "REPLICAOF NO ONE", "CONFIG SET maxmemory 1", "DEBUG POPULATE 1", "SHUTDOWN", "SYNC",
          "ACL SETUSER other", ["EVAL", "return redis.call('SET', 'k', 'x')", 0], ["EVAL", "return redis.pcall('DEL', 'k')", 0],
          ["EVAL", "#!lua\nreturn 1", 0], ["EVAL", "return redis.call('PUBLISH', 'news', 'x')", 0], "JSON.SET j $ 1", "BF.ADD b x"]


def long(*values):
    return pytest.param(*values, marks=pytest.mark.long)


@pytest.fixture
def make_site(space, ends):
    return functools.partial(ReadSite, space, ends)


def page(proxy, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{proxy.http_port}{path}", timeout=patience(20)) as response:
        return response.read().decode()


def is_ready(proxy):
    try:
        return "ok" in page(proxy, "/readyz")
    except urllib.error.HTTPError as error:
        error.close()
        return False


# --- Writes


@pytest.mark.parametrize("role", ["primary", "writable replica", "promoted replica"])
@pytest.mark.quick
def test_no_write_is_accepted(make_site, role):
    site = make_site(replicas=int(role != "primary"), conf="replica-read-only no\n")
    client = site.client()
    node = site.node_of(client)
    assert (node is site.primary) == (role == "primary")
    site.primary.cli("FUNCTION", "LOAD", LIBRARY)
    site.primary.cli("PFADD", "visitors", "a")
    poll(lambda: client("EXISTS visitors"), 20, "the node has the data")
    if role == "promoted replica":
        site.primary.kill()
        node.cli("REPLICAOF", "NO", "ONE")
        site.primary = site.replicas.pop()
    changes = node.info()["rdb_changes_since_last_save"]
    for preparation in ("PING", "RESET", "READWRITE", "HELLO 3", "CLIENT CAPA redirect", "PROXY OPEN 1 me LOCAL 1000"):
        client(preparation)
        assert [write for write in WRITES if not str(client(write)).startswith(READONLY)] == []
        assert [client("MULTI"), client("SET k x"), client("EXEC")[:9]] == ["OK", READONLY, "EXECABORT"]
        assert [client("MULTI"), client("EVAL", "return redis.pcall('DEL', 'k')", 0), client("EXEC")] == ["OK", "QUEUED", [READONLY]]
        assert "not allowed from read-only scripts" in client("EVAL_RO", "return redis.call('DEL', 'k')", 0)
        assert [client("GET k"), client("FCALL get 0"), client("EVAL", "return redis.call('GET', 'k')", 0)] == ["v"] * 3
        assert [client("JSON.GET j"), client("BF.CARD b")] == [None, 0]
        assert [client("PFCOUNT visitors"), client("CONFIG GET maxmemory")] == [1, ["maxmemory", "0"]]
    assert node.info()["rdb_changes_since_last_save"] == changes


def test_nodes_that_cannot_refuse_writes_are_not_used(make_site):
    site = make_site(replicas=0, kind=REDIS)
    assert site.client()("SET k x").startswith("ERR No node of this group can make a connection read-only")
    site.add_replica()
    wait_states(site.proxy, in_sync=1, unsupported=1)
    client = site.client()
    assert [client("SET k x"), client("GET k")] == [READONLY, "v"]


# --- The choice of a node


@pytest.mark.quick
def test_clients_are_spread_fall_back_to_the_primary_and_return(make_site):
    site = make_site()
    clients = [site.client() for _ in range(6)]

    def are_spread():
        return collections.Counter(map(port_of, clients)) == {node.port: 3 for node in site.replicas}

    assert are_spread()
    poll(lambda: page(site.proxy, "/").count("in sync, 3 clients") == 2, 20, "the page shows the clients")
    while site.replicas:
        site.replicas.pop().kill()
    assert set(map(port_of, clients)) == {site.primary.port}
    for count in (1, 2):  # The second one appears before the clients move to the first.
        site.add_replica()
        wait_states(site.proxy, in_sync=count)
    poll(are_spread, 60, "the clients are spread again")
    poll(lambda: proxy_metrics(site.proxy)["read_moves_total"] >= 6, 20, "the moves are counted")


def test_the_guides_proxy_prefers_its_zone_and_needs_no_sentinel_to_leave_it(make_site):
    zone = re.search(r"^availability-zone .*\n", (ROOT / "docs/operating/replica-reads.md").read_text(), re.M)[0]
    site = make_site(replicas=1, proxy_conf=zone)
    near = site.add_replica(zone)
    wait_states(site.proxy, in_sync=2)
    site.sentinel.responds = False
    poll(lambda: proxy_metrics(site.proxy)["sentinels_up"] == 0, 20, "no sentinel responds")
    clients = [site.client() for _ in range(3)]
    assert set(map(port_of, clients)) == {near.port}
    near.cli("CONFIG", "SET", "replica-announced", "no")
    for client in clients:
        site.wait_served(client, site.replicas[0])


@pytest.mark.parametrize("fault", ["behind", long("disconnected"), long("refuses stale data"), long("stalled"), long("loading")])
def test_clients_leave_a_replica_that_falls_out_of_sync(make_site, ends, fault):
    site = make_site(replicas=0, proxy_conf="proxy-read-max-lag 1000\n" * (fault == "behind"), down_after_ms=1000)
    line = ends.enter_context(contextlib.closing(LinkCutter(site.primary.port)))
    replica = site.add_replica(f"replica-serve-stale-data {'no' if 'stale' in fault else 'yes'}\n", source=line.port)
    ends.callback(replica.kill)
    wait_states(site.proxy, in_sync=1)
    client = site.client()
    site.wait_served(client, replica)
    if fault == "behind":
        line.deaf = True
    elif fault == "stalled":
        replica.pause()
    elif fault == "loading":
        replica.cli("CONFIG", "SET", "key-load-delay", "1000", "loading-process-events-interval-bytes", "1024")
        site.primary.cli(stdin="DEBUG POPULATE 100000\nDEBUG CHANGE-REPL-ID\nCLIENT KILL TYPE replica\n")
    else:
        replica.cli("REPLICAOF", "127.0.0.1", str(free_port()))
    site.primary.cli("SET", "k", "new")
    assert poll(lambda: {client("GET k")} - {"v"}, 30, "the client reads something else") == {"new"}
    site.wait_served(client, site.primary)


@pytest.mark.long
def test_a_full_replica_is_passed_over(make_site):
    site = make_site()
    site.replicas[0].cli("CONFIG", "SET", "maxclients", "1")
    assert set(map(port_of, [site.client() for _ in range(20)])) == {site.replicas[1].port}


def test_reads_continue_while_the_primary_is_down(make_site):
    site = make_site(replicas=1, proxy_conf="proxy-hold-time 2000\n")
    client = site.client()
    assert client("GET k") == "v"
    site.primary.kill()
    poll(lambda: "has no primary" in page(site.proxy, "/"), 20, "the hold time is over")
    wait_states(site.proxy, detached=1)
    assert client("GET k") == site.client()("GET k") == "v"
    assert not is_ready(site.proxy), "the sentinel still reaches the primary, so other proxies may too"
    site.sentinel.fields += ["flags", "s_down,master"]
    poll(lambda: is_ready(site.proxy), 20, "the sentinel confirms the outage")
    site.sentinel.responds = False
    poll(lambda: not is_ready(site.proxy), 20, "the proxy is cut off with its replica")
    site.replicas[0].kill()
    site.space.node("empty", f"{NODE_CONF}replicaof 127.0.0.1 {site.primary.port}\n", port=site.replicas[0].port)
    assert client.is_closed()
    poll(lambda: is_refused(site.port), 20, "the read port refuses new clients")


# --- What clients notice


@pytest.mark.quick
def test_a_dying_replica_is_only_a_pause(make_site):
    site = make_site(replicas=1, conf="user reader on >secret ~* &* +@all\nnotify-keyspace-events E$\nio-threads 2\n")
    reader, in_multi, watcher, cache, blocked, subscriber, listener = (site.client() for _ in range(7))
    assert [reader("AUTH reader secret"), in_multi("MULTI"), in_multi("GET k"), watcher("WATCH k")] == ["OK", "OK", "QUEUED", "OK"]
    assert cache("HELLO 3") and cache("CLIENT TRACKING ON") and subscriber("SUBSCRIBE news") and listener("PSUBSCRIBE __key*")
    blocked.send("XREAD BLOCK 0 STREAMS events $")
    old = site.replicas[0]
    poll(lambda: old.info()["blocked_clients"] == 1, 20, "the client blocks")
    site.add_replica()
    wait_states(site.proxy, in_sync=2)
    site.primary.cli("PUBLISH", "news", "first")
    assert subscriber.read()[2] == "first"
    old.pause()
    site.primary.cli(stdin="PUBLISH news missed\nXADD events 1-1 a b\n")
    reader.send(*[["ECHO", i] for i in range(500)])
    old.kill()
    assert [reader.read() for _ in range(500)] == list(map(str, range(500))) and reader("ACL WHOAMI") == "reader"
    assert in_multi("EXEC") == ["v"] and [watcher("MULTI"), watcher("EXEC")] == ["OK", None]
    assert cache.read() == ["invalidate", None] and blocked.read() == [["events", [["1-1", ["a", "b"]]]]]
    assert subscriber.read()[2] == "missed" and subscriber("PING") == ["pong", ""] and listener.is_closed()


@pytest.mark.long
@pytest.mark.parametrize("scan", ["SCAN", "HSCAN hash", "SSCAN set", "ZSCAN zset"])
def test_a_scan_continues_on_any_connection_of_a_pool(make_site: Callable[..., ReadSite], scan: str) -> None:
    site = make_site()
    fill = ("for i = 1, 1000 do redis.call('SET', 'e' .. i, 1) redis.call('HSET', 'hash', 'e' .. i, 1) "
            "redis.call('SADD', 'set', 'e' .. i) redis.call('ZADD', 'zset', 1, 'e' .. i) end")
    with PlainClient(site.primary.port) as writer:
        assert [writer("EVAL", fill, 0), writer("WAIT 2 0")] == [None, 2]
    pool = [site.client() for _ in range(4)]
    assert len({port_of(client) for client in pool}) == 2
    cursor, found = "0", []
    for page in range(100):
        cursor, elements = pool[page % len(pool)](f"{scan} {cursor} COUNT 100 MATCH e*")
        found += [element for element in elements if element != "1"]
        if cursor == "0":
            break
    # A node that gets no CPU time lets the scan start over, so a duplicate is no fault.
    assert cursor == "0" and len(set(found)) == 1000


def test_a_scan_starts_over_on_the_next_node(make_site):
    site = make_site()
    with PlainClient(site.primary.port) as writer:
        assert [writer("MSET", *range(2000)), writer("WAIT 2 0")] == ["OK", 2]
    client = site.client()
    cursor, keys = client("SCAN 0 COUNT 500")
    site.node_of(client).kill()
    while cursor != "0":
        cursor, more = client("SCAN", cursor, "COUNT", 500)
        keys += more
    assert len(set(keys)) == 1001


def test_a_client_that_its_node_kills_does_not_resume_elsewhere(make_site):
    site = make_site()
    client = site.client()
    node = site.node_of(client)
    node.cli("CLIENT", "KILL", "TYPE", "normal")
    assert site.node_of(client) is node
    assert node.cli("CLIENT", "KILL", "ID", str(client("CLIENT ID"))) == "1\n" and client.is_closed()


@pytest.mark.parametrize("outcome", ["gives up", long("killed"), long("crashed"), long("waits")])
def test_a_slow_read_takes_down_only_one_node(make_site, ends, outcome):
    site = make_site(conf="busy-reply-threshold 100\n", down_after_ms=1000)
    for node in (site.primary, *site.replicas):
        ends.callback(node.kill)
    client, *bystanders = (site.client() for _ in range(4))
    client.send(ENDLESS)
    site.proxy.wait_log("ms on a read from")
    node = next(node for node in (site.primary, *site.replicas) if f":{node.port} has spent" in site.proxy.log())
    if outcome == "gives up":
        client.close()
    elif outcome != "waits":
        node.signal(signal.SIGABRT if outcome == "crashed" else signal.SIGKILL)
        node.wait_exit()
        node.log_path.write_text(node.log().replace("CRASH REPORT", "intended crash"))
        assert client.read().startswith(HARMFUL) and client("GET k") == "v"
    assert [bystander("KEYS *") for bystander in bystanders] == [["k"]] * 3
    if outcome == "waits":
        assert node.cli("SCRIPT", "KILL") == "OK\n" and "killed by user" in client.read()
    else:
        assert all(other(ENDLESS).startswith(HARMFUL) for other in (site.client(), *bystanders))


def test_a_read_that_was_running_when_its_node_was_killed_goes_to_no_other_node(make_site, ends):
    site = make_site()
    for node in (site.primary, *site.replicas):
        ends.callback(node.kill)
    client = site.client()
    node = site.node_of(client)
    poll(lambda: node.info("clients")["proxy_watchers"] == 1, 30, "the proxy is watching")
    with watch(node) as notices:
        client.send(ENDLESS)
        wait_notice(notices, b"running")
        node.kill()
    assert client.read().startswith(HARMFUL) and client("GET k") == "v"


# --- The process


@pytest.mark.parametrize("keeps_port", [True, long(False)])
def test_a_new_process_takes_over_the_readers(make_site, space, keeps_port):
    site = make_site(replicas=1)
    client = site.client()
    assert site.node_of(client) is site.replicas[0]
    site.sentinel.responds = False
    poll(lambda: proxy_metrics(site.proxy)["sentinels_up"] == 0, 20, "no sentinel responds")
    if not keeps_port:
        with (space.subfolder("proxy") / "proxy.conf").open("a") as conf:
            conf.write("proxy-read-port 0\n")
    subprocess.run([space.binary("sentinel", HOLDFAST), "--proxy", "--reload", str(site.proxy.pid)], check=True, timeout=patience(60))
    clients = [client, site.client()] if keeps_port else [client]
    assert set(map(port_of, clients)) == {site.replicas[0].port}
    site.replicas[0].kill()
    assert all([each("SET k x"), port_of(each)] == [READONLY, site.primary.port] for each in clients)


def test_tls_and_the_manuals_permissions(space, tmp_path):
    space.certificates = Certificates(tmp_path)
    rules = re.search(r"Client to sentinel \| \| `(.*)`", (ROOT / "docs/reference/sentinel.md").read_text())[1].replace("\\", "")
    group = Group(space, replicas=1, sentinels=1, down_after_ms=30_000, extra=f"user proxy on >pass {rules}\n")
    for node in group.nodes:
        node.cli(stdin="ACL SETUSER app on >secret ~* +@all\nACL SETUSER default off\n")
    plain, encrypted = free_port(), free_port()
    proxy = start_proxy(space, group, f"proxy-read-port {plain}\nproxy-read-tls-port {encrypted}\nsentinel-user proxy\nsentinel-pass pass\n",
                        wait=False)
    wait_states(proxy, in_sync=1, primary=1)
    with redis.Redis("127.0.0.1", encrypted, username="app", password="secret", **space.certificates.client()) as client:
        # On a busy machine, the handshake with the replica can time out, so that the primary serves first.
        poll(lambda: client.info("replication")["role"] == "slave", 90, "the replica serves the client", 0.1)
        with pytest.raises(redis.ReadOnlyError):
            client.set("k", "x")
    with PlainClient(plain) as client:
        assert client("GET k").startswith("NOAUTH") and client("AUTH app secret") == "OK"
        subprocess.run([space.binary("sentinel", HOLDFAST), "--proxy", "--reload", str(proxy.pid)], check=True, timeout=patience(60))
        poll(lambda: client("ROLE")[0] == "slave", 90, "the replica serves the client", 0.1)
        group.nodes[1].kill()
        assert [client("ROLE")[0], client("SET k x")] == ["master", READONLY]


@pytest.mark.parametrize("options, error", [
    ("--port 0 --proxy-read-port 7001", None),
    ("--port 7001 --proxy-read-port 7001 --proxy-share-port yes", "proxy-read-port must differ"),
    ("--proxy-read-tls-port 7001", "tls-cert-file"),
])
def test_the_ports_are_checked(space, options, error):
    arguments = f"--proxy --check-config --proxy-group g --proxy-sentinel 127.0.0.1 1 {options}".split()
    done = subprocess.run([space.binary("sentinel", HOLDFAST), *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == bool(error) and (error or "") in done.stdout
