"""Proxies and nodes of the previous release work with the current ones, also through a failover from one version to the other."""

import itertools

import pytest

import tiers
from failing_group import FailingGroup
from harness import BIN, poll, rewrites_done
from no_retry_clients import Clients, strings_of
from proxies import proxy_metrics, start_proxy
from proxy_site import PASSWORD, Site
from releases import PREVIOUS, needs_previous

pytestmark = [pytest.mark.ours, needs_previous]

VERSIONS = ("old", "new")
MIXES = [mix for mix in itertools.product(VERSIONS, repeat=3) if len(set(mix)) > 1]
HOLD = "proxy-hold-time 120000\n"
PAGE = "0123456789" * 2000

# Each pipeline has its own database, in which `page` is PAGE. It increments `n` once, and must get these replies.
PIPELINES = {
    "a small read and a write to its key": (["GET n", "INCR n"], [None, 1]),
    "a large read and an unrelated write": (["GET page", "INCR n"], [PAGE, 1]),
    "a medium read and an unrelated write": (["GETRANGE page 0 3999", "INCR n"], [PAGE[:4000], 1]),
    "a large read and EXPIRE": (["GET page", "EXPIRE page 86400", "INCR n"], [PAGE, 1, 1]),
    "a large read and DEL": (["GET page", "INCR n", "DEL page"], [PAGE, 1, 1]),
    "GETEX": (["GETEX page EX 86400", "INCR n"], [PAGE, 1]),
    "GETDEL": (["GETDEL page", "INCR n"], [PAGE, 1]),
    "a large write": ([f"APPEND page {PAGE * 5}", "INCR n"], [6 * len(PAGE), 1]),
    "a transaction": (["MULTI", "GET page", "INCR n", "EXEC"], ["OK", "QUEUED", "QUEUED", [PAGE, 1]]),
    "a script": ([["EVAL", "return {redis.call('GET', 'page'), redis.call('INCR', 'n')}", 0]], [[PAGE, 1]]),
}


def program(version, role):
    return str((PREVIOUS if version == "old" else BIN) / f"holdfast-{role}")


def check_no_disconnects(proxy):
    metrics = proxy_metrics(proxy)
    assert not any(count for name, count in metrics.items() if name.startswith("disconnects_total")), metrics


def mixed_site(space, request, proxy, primary, successor, conf=""):
    """Returns a site without replicas. The nodes that it starts later have the version `successor`."""
    space.kind = program(primary, "node")
    site = Site(space, request, conf, replicas=0)
    space.kind = program(successor, "node")
    site.proxy.stop()
    site.proxy = start_proxy(space, site.sentinel, HOLD, name=f"{proxy}-proxy", program=program(proxy, "sentinel"))
    return site


def send_unanswered(site):
    """The primary executes each of PIPELINES as far as it can, but no reply reaches the proxy. Returns their clients."""
    clients = {name: site.client(f"SELECT {db}", f"SET page {PAGE}") for db, name in enumerate(PIPELINES, 1)}
    for client in clients.values():  # The first write that follows a read on a link would only wait for the proxy.
        client.send("GET page", "INCR earlier")
        assert [client.read(), client.read()] == [PAGE, 1]
    site.cutter.deaf = True
    for db, (name, (commands, _)) in enumerate(PIPELINES.items(), 1):
        clients[name].send("INCR started", *commands)
        with site.primary.client(db=db) as direct:
            poll(lambda: direct.exists("started"), 30, f"the primary has begun {name}")
    return clients


def read_replies(site, clients):
    """Checks that no reply is wrong and that no write ran twice. Returns the pipelines whose clients were disconnected."""
    disconnected = set()
    for db, (name, (_, replies)) in enumerate(PIPELINES.items(), 1):
        try:
            for expected in [1, *replies]:
                assert clients[name].read() == expected, name
            assert clients[name]("MGET started n") == ["1", "1"], name
        except ConnectionError:
            disconnected.add(name)
            with site.primary.client(db=db) as direct:
                assert direct.mget("started", "n") in (["1", "1"], ["1", None]), name
    return disconnected


@pytest.mark.parametrize("source", ["stream", "full_sync"])
@pytest.mark.parametrize("proxy, primary, successor", MIXES)
def test_requests_in_flight_run_once(space, request, proxy, primary, successor, source):
    """`source` is where the successor gets the receipts from."""
    site = mixed_site(space, request, proxy, primary, successor)
    if source == "stream":
        site.add_replica()
    clients = send_unanswered(site)
    if source == "full_sync":
        site.add_replica()
    site.crash()
    assert not read_replies(site, clients)


@pytest.mark.parametrize("proxy, primary, successor", MIXES)
def test_connections_keep_their_state_there_and_back(space, request, proxy, primary, successor):
    site = mixed_site(space, request, proxy, primary, successor)
    greeted = site.client(f"HELLO 3 AUTH app {PASSWORD} SETNAME greeted")
    worker, subscriber = site.client("CLIENT ID"), site.client("HELLO 3", "CLIENT ID", "SUBSCRIBE news")
    transaction, publisher = site.client("HELLO 2"), site.client()
    sha = publisher("SCRIPT", "LOAD", "return 7")
    for number, version in enumerate([successor, primary], 1):
        space.kind = program(version, "node")
        site.add_replica()
        assert publisher("PUBLISH news delivered") == 1
        assert subscriber.read() == ["message", "news", "delivered"]
        assert [transaction("MULTI"), transaction("INCR n")] == ["OK", "QUEUED"]
        worker.send("BLPOP jobs 0")
        site.wait_blocked()
        site.execute_unanswered(publisher, "PUBLISH news missed")
        site.crash()

        assert [publisher.read(), publisher.read()] == [1, 1]
        assert subscriber.read() == ["message", "news", "missed"]
        assert transaction("EXEC") == [number]
        assert publisher("EVALSHA", sha, 0) == 7
        assert publisher("RPUSH jobs job") == 1
        assert worker.read() == ["jobs", "job"]
        fields = greeted("CLIENT INFO").removeprefix("txt:").split()
        assert {f"id={greeted('CLIENT ID')}", "name=greeted", "user=app", "resp=3"} <= set(fields)
    check_no_disconnects(site.proxy)


@pytest.mark.parametrize("strict", [True, tiers.long(False)], ids=["strict", "plain"])
@pytest.mark.parametrize("version", tiers.cases(VERSIONS, ci=["new"]))
def test_busy_clients_notice_neither_upgrades_nor_rollbacks(space, version, strict):
    """`version` is that of the proxy and the sentinels. Plain mode has no crash, because that may lose writes."""
    group = FailingGroup(space, strict, kind=program(version, "sentinel"), node_kind=program("new", "node"))
    proxy = start_proxy(space, group, HOLD, program=program(version, "sentinel"))
    failovers = [FailingGroup.hand_over, FailingGroup.kill_before_replies if strict else FailingGroup.stop]
    with Clients(proxy.port) as clients:
        for fail_over, successor in itertools.product(failovers, ["old", "new"]):
            print(f"{fail_over.__name__} to the {successor} version", flush=True)
            node = program(successor, "node")
            group.recover(node)
            for replica in group.replicas():
                if replica.argv[0] != node:
                    assert replica.stop() == 0
                    group.recover(node)
            clients.hurry.set()
            clients.wait_progress()
            fail_over(group)
            clients.hurry.clear()
            clients.wait_progress()
            assert group.primary.argv[0] == node
        expected = clients.finish()
    group.recover(program("old", "node"))
    for node in group.nodes:
        poll(lambda: strings_of(node) == expected, 20, f"{node.name} has exactly what the clients wrote")
    check_no_disconnects(proxy)


def dataset_of(node):
    dataset = {}
    for name in node.info("keyspace"):
        with node.client(db=int(name.removeprefix("db"))) as client:
            dataset[name] = {key: (client.get(key), client.execute_command("PEXPIRETIME", key)) for key in client.keys()}
    return dataset


@pytest.mark.parametrize("file", ["rdb", "aof", "rewritten_aof"])
@pytest.mark.parametrize("writer, reader", [("new", "old"), ("old", "new")])
def test_files_written_behind_a_proxy_load_in_the_other_version(space, request, writer, reader, file):
    """The files have the records of clients that have left, and of clients that still wait for their replies."""
    site = mixed_site(space, request, writer, writer, reader, "" if file == "rdb" else "appendonly yes\n")
    with Clients(site.proxy.port) as departed:
        for _ in range(3):
            departed.wait_progress()
        departed.finish()
    sha = site.client()("SCRIPT", "LOAD", "return 7")
    clients = send_unanswered(site)
    site.proxy.pause()
    if file == "rewritten_aof":
        assert "started" in site.direct("BGREWRITEAOF")
        poll(lambda: rewrites_done(site.primary), 30, "the AOF is rewritten")
    expected = dataset_of(site.primary)
    site.primary.cli("SHUTDOWN", "SAVE" if file == "rdb" else "NOSAVE")
    assert site.primary.wait_exit() == 0
    site.restart()
    assert dataset_of(site.primary) == expected
    assert site.direct("EVALSHA", sha, 0) == 7
    site.proxy.resume()
    assert not read_replies(site, clients)
