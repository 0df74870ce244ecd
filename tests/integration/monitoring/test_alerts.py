"""Each alert that deploy/prometheus ships fires under a real Prometheus when its cause is there, and clears when it is gone."""

import datetime
import json
import re
import threading
import time

import pytest
import redis

from certificates import Certificates
from faulty_disk import Disk
from harness import ROOT, Group, Workspace, erase_boot_memory, free_port, poll
from hosts import available
from memory_limit import limited
from prometheus_server import RULES, Prometheus, rules_in_a_hurry
from proxies import PlainClient, start_proxy
from settling import settled
from sites import Sites
from watching import NODE, wait_seen, watch

pytestmark = [pytest.mark.ours, pytest.mark.undivided]

SECRET = "secret"
BOARD = json.loads((ROOT / "deploy/grafana/holdfast.json").read_text())


class Watched:
    """A group whose nodes want a password, a proxy in front of it, and a Prometheus with the shipped rules."""

    def __init__(self, space):
        self.space = space
        # These nodes are a cache, which waits for newer data and keeps replaced data only if it is told to.
        self.group = Group(space, http=True, extra="sentinel newest-data-timeout myprimary 360000\n",
                           node_conf='save ""\nrepl-diskless-sync-delay 0\nkept-data-without-persistence yes\n', down_after_ms=1000)
        for node in self.group.nodes:
            self.config(node, "masterauth", SECRET)
        for sentinel in self.group.sentinels:
            self.set_password(sentinel, SECRET)
        for node in self.group.nodes:
            self.config(node, "requirepass", SECRET)
            node.password = SECRET
            with node.client() as client:
                client.config_rewrite()
        self.group.wait_settled()
        self.proxy = start_proxy(space, self.group, password=SECRET)
        self.processes = [*self.group.nodes, *self.group.sentinels, self.proxy]
        self.prometheus = Prometheus(space, [self.target(p) for p in self.processes], rules_in_a_hurry())
        poll(lambda: self.prometheus.query("sum(up)") == {"": len(self.processes)}, 20, "all are scraped", 0.2)
        self.seen = set()

    def target(self, process):
        return f"127.0.0.1:{process.http_port}"

    def config(self, node, name, value):
        with node.client() as client:
            client.config_set(name, value)

    def set_password(self, sentinel, password):
        with sentinel.client() as client:
            client.execute_command("SENTINEL", "SET", self.group.name, "auth-pass", password)

    def primary(self):
        return next(n for n in self.group.nodes if n.address == self.group.address_by(self.group.sentinels[0]))

    def replicas(self):
        primary = self.primary()
        return [n for n in self.group.nodes if n is not primary]

    def start_again(self, node):
        index = self.group.nodes.index(node)
        again = self.space.node(node.name, "", "--http-port", node.http_port, port=node.port, password=SECRET, http=True)
        again.http_port = node.http_port
        self.group.nodes[index] = again

    def fire(self, *alerts):
        poll(lambda: set(alerts) <= self.prometheus.firing(), 40, f"{alerts} fire", 0.2)
        self.seen |= set(alerts)

    def settle(self):
        def is_settled():  # A failover may still be on its way, so the primary is looked up each time.
            self.group.primary = self.primary()
            return settled(self.group.nodes, self.group.primary, self.group.sentinels, self.group.name)

        poll(is_settled, 40, "the group has settled", 0.05)
        poll(lambda: not self.prometheus.firing(), 40, "no alert is left", 0.2)


@pytest.fixture(scope="module")
def watched():
    with Workspace() as space:
        yield Watched(space)


def test_a_primary_that_dies(watched):
    dead = watched.primary()
    dead.kill()
    watched.fire("HoldfastProcessDown", "HoldfastInstanceDown", "HoldfastFailover")
    # Others may miss a scrape on a busy machine.
    poll(lambda: watched.prometheus.query("redis_up == 0") == {watched.target(dead): 0}, 20, "only that one is down", 0.2)
    watched.start_again(dead)
    watched.settle()


def test_a_group_that_has_nobody_left_to_promote(watched):
    replicas = watched.replicas()
    for replica in replicas:
        replica.pause()
    watched.fire("HoldfastNoReplica")
    dead = watched.primary()
    dead.kill()
    watched.fire("HoldfastNoPrimary", "HoldfastFailoversFail", "HoldfastProxyNoPrimary")
    for replica in replicas:
        replica.resume()
    watched.group.wait_new_primary(dead, 40)
    watched.start_again(dead)
    watched.settle()


def test_a_client_that_the_proxy_cannot_resume(watched):
    old = watched.primary()
    with watched.proxy.client() as client, client.monitor():
        with watched.group.sentinels[0].client() as operator:
            operator.execute_command("SENTINEL", "FAILOVER", watched.group.name)
        watched.fire("HoldfastProxyDisconnects")
    assert watched.prometheus.query('holdfast_proxy_disconnects_total{reason="pinned"}') == {watched.target(watched.proxy): 1}
    watched.group.wait_new_primary(old, 40)
    watched.settle()


def test_the_newest_data_is_away(watched):
    old, other = watched.replicas()
    old.kill()
    with watched.primary().client() as client:
        client.mset({f"while it was off:{i}": i for i in range(100)})
    wait_seen(watched.group)
    dead = [watched.primary(), other]
    for node in dead:
        node.kill()
    watched.start_again(old)
    watched.fire("HoldfastDataWait")
    for node in dead:
        watched.start_again(node)
    watched.settle()


def test_sentinels_that_are_gone(watched):
    gone = watched.group.sentinels[1:]
    for sentinel in gone:
        sentinel.pause()
    watched.fire("HoldfastNoQuorum")
    for sentinel in gone:
        sentinel.resume()
    watched.settle()


def test_a_sentinel_that_cannot_reach_what_others_reach(watched):
    watched.set_password(watched.group.sentinels[0], "wrong")
    watched.fire("HoldfastOneWayCut")
    watched.set_password(watched.group.sentinels[0], SECRET)
    watched.settle()


def test_a_replica_that_loses_its_primary(watched):
    replica = watched.replicas()[0]
    watched.config(replica, "masterauth", "wrong")
    with watched.primary().client() as client:
        client.execute_command("CLIENT", "KILL", "TYPE", "replica")
    watched.fire("HoldfastReplicaLinkDown")
    watched.config(replica, "masterauth", SECRET)
    watched.settle()


def test_a_replica_that_took_writes_of_its_own(watched):
    replica = watched.replicas()[0]
    with replica.client() as client:
        client.replicaof("no", "one")
        client.set("mine", "1")
        client.replicaof("127.0.0.1", watched.primary().port)
    watched.fire("HoldfastDataKept")
    watched.settle()


def test_a_disk_that_takes_nothing(watched):
    node, sentinel = watched.replicas()[0], watched.group.sentinels[0]
    dump = node.folder / "dump.rdb"
    dump.unlink(missing_ok=True)
    dump.mkdir()
    conf = sentinel.folder / f"{sentinel.name}.conf"
    away = conf.rename(conf.with_suffix(".away"))
    with node.client() as client, sentinel.client() as operator:
        client.bgsave()
        with pytest.raises(redis.exceptions.ResponseError, match="Failed to save config file"):
            operator.execute_command("SENTINEL", "FLUSHCONFIG")
        watched.fire("HoldfastWritesNotSaved", "HoldfastStateNotSaved")
        away.rename(conf)
        dump.rmdir()
        client.bgsave()
        operator.execute_command("SENTINEL", "FLUSHCONFIG")
    watched.settle()


def test_a_primary_that_refuses_writes(watched):
    watched.config(watched.primary(), "min-replicas-to-write", 9)
    watched.fire("HoldfastWritesRefused")
    watched.config(watched.primary(), "min-replicas-to-write", 0)
    watched.settle()


def test_a_node_that_is_nearly_full(watched):
    node = watched.replicas()[0]
    with node.client() as client:
        client.config_set("maxmemory", client.info("memory")["used_memory"])
        # Less than are connected: some of them may be about to leave.
        client.config_set("maxclients", max(1, client.info("clients")["connected_clients"] - 2))
        watched.fire("HoldfastMemoryNearlyFull", "HoldfastClientsNearlyFull")
        client.config_set("maxclients", 10000)
        client.config_set("maxmemory", 0)
    watched.settle()


@pytest.mark.jemalloc
@pytest.mark.skipif(bool(available()), reason=available() or "")
def test_a_node_that_is_close_to_the_limit_of_its_container(watched: Watched) -> None:
    with Workspace() as space:
        node = space.node("limited", 'save ""\nenable-debug-command yes\nmaxmemory 75%\n', http=True, prefix=limited(space, 128))
        prometheus = Prometheus(space, [watched.target(node)], rules_in_a_hurry())
        assert node.cli("DEBUG", "POPULATE", "120000", "key", "1000") == "OK\n"  # This ignores maxmemory.
        poll(lambda: "HoldfastMemoryPressure" in prometheus.firing(), 40, "the memory is nearly used up", 0.2)
        node.cli("FLUSHALL")
        poll(lambda: not prometheus.firing(), 40, "no alert is left", 0.2)
    watched.seen.add("HoldfastMemoryPressure")


def test_backups_that_fail_or_stop(watched: Watched) -> None:
    with Workspace() as space:
        node = space.node("node", 'save ""\n', http=True)
        prometheus = Prometheus(space, [watched.target(node)], rules_in_a_hurry().replace("26 * 3600", "2"))

        def expect(*alerts: str) -> None:
            poll(lambda: {name for name in prometheus.firing() if "Backup" in name or "Archive" in name} == set(alerts), 40, f"only {alerts} fire", 0.2)
            watched.seen.update(alerts)

        node.cli("REPLCONF", "BACKUP", "FAILED")
        expect("HoldfastBackupFailed")
        node.cli("REPLCONF", "BACKUP", "OK")
        expect("HoldfastBackupOverdue")
        node.cli("REPLCONF", "BACKUP", "ARCHIVED", "1000")
        expect("HoldfastBackupOverdue", "HoldfastArchiveStale")

        node.stop()
        node, http_port = space.node("node", "", "--http-port", node.http_port), node.http_port
        node.http_port = http_port
        poll(lambda: prometheus.query("up == 1 unless on (instance) holdfast_backup_last_success_timestamp_seconds"), 40,
             "the restarted node is scraped", 0.2)
        expect("HoldfastBackupOverdue", "HoldfastArchiveStale")
        node.cli("REPLCONF", "BACKUP", "NONE")
        expect()


def test_a_certificate_that_nobody_renewed(watched, tmp_path):
    files = Certificates(tmp_path)
    now = datetime.datetime.now(datetime.UTC)
    node = watched.replicas()[0]

    def use(begun, left):
        files.sign_for("server", now - datetime.timedelta(days=begun), now + datetime.timedelta(days=left))
        client.execute_command("CONFIG", "SET", *files.options(), "tls-port", port)
        metric = f'holdfast_tls_certificate_expiry_timestamp_seconds{{instance="{watched.target(node)}"}} - {now.timestamp()}'
        poll(lambda: left - 0.1 < sum(watched.prometheus.query(metric).values()) / 86400 < left + 0.1, 20, "it is scraped", 0.2)

    port = free_port()
    with node.client() as client:
        use(begun=83, left=6.5)
        watched.fire("HoldfastCertificateExpires")
        use(begun=3, left=3)  # half of a short life
        watched.settle()
        use(begun=5, left=1)
        watched.fire("HoldfastCertificateExpires")
        client.config_set("tls-port", 0)
    watched.settle()


def test_a_cluster_that_lacks_replicas_and_slots(watched):
    with Workspace() as space:
        member = space.node("member", f"cluster-enabled yes\ncluster-port {free_port()}\n", http=True)
        prometheus = Prometheus(space, [watched.target(member)], rules_in_a_hurry())
        member.cli("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        poll(lambda: prometheus.firing() == {"HoldfastShardWithoutReplica"}, 40, "the shard stands alone", 0.2)
        member.cli("CLUSTER", "DELSLOTS", "0")
        poll(lambda: "HoldfastClusterDown" in prometheus.firing(), 40, "a slot has no owner", 0.2)
    watched.seen |= {"HoldfastClusterDown", "HoldfastShardWithoutReplica"}


def test_strict_mode_that_no_sentinel_confirms(watched):
    with Workspace() as space:
        node = space.node("strict", "strict-mode yes\n", http=True)
        prometheus = Prometheus(space, [watched.target(node)], rules_in_a_hurry())
        poll(lambda: "HoldfastStrictModeDegraded" in prometheus.firing(), 40, "strict mode does not begin", 0.2)
        node.cli("CONFIG", "SET", "strict-mode", "no")
        poll(lambda: not prometheus.firing(), 40, "no alert is left", 0.2)
    watched.seen.add("HoldfastStrictModeDegraded")


def test_a_strict_group_that_has_recovered_from_a_power_failure(watched: Watched) -> None:
    with Workspace() as space:
        group = Group(space, http=True, strict=True, node_conf="appendonly yes\nrepl-diskless-sync-delay 0\n")
        for node in group.nodes:
            poll(lambda node=node: re.search(r"(?m)^strict-unsynced: .* [1-9]\d*:\d+", (node.folder / f"node-{node.port}.state").read_text()),
                 60, "the node has saved its position")
        prometheus = Prometheus(space, [watched.target(group.sentinels[0])], rules_in_a_hurry())
        for node in group.nodes:
            node.pause()
        for node in group.nodes:
            node.kill()
            erase_boot_memory(node.folder)
        for node in group.nodes:
            space.node(node.name, "", port=node.port)
        poll(lambda: "HoldfastWritesPossiblyLost" in prometheus.firing(), 60, "the possible loss is reported", 0.2)
    watched.seen.add("HoldfastWritesPossiblyLost")


def test_a_node_that_is_kept_busy(watched):
    node = watched.replicas()[0]
    done = threading.Event()

    def keep_busy():
        with node.client() as client:
            while not done.is_set():
                client.execute_command("DEBUG", "SLEEP", "0.4")

    busy = threading.Thread(target=keep_busy)
    busy.start()
    try:
        watched.fire("HoldfastEventLoopStalls")
    finally:
        done.set()
        busy.join()
    watched.settle()


def test_a_primary_that_differs_falls_sick_and_is_busy(watched: Watched) -> None:
    with Workspace() as space:
        disk = Disk(space)
        primary = disk.start(NODE + "appendfsync always\nbusy-reply-threshold 600000\n")
        replica = space.node("replica", NODE + f"replicaof 127.0.0.1 {primary.port}\n")
        prometheus = Prometheus(space, [watched.target(watch(space, primary))], rules_in_a_hurry())
        alerts = set()

        def fire(alert: str) -> None:
            poll(lambda: alert in prometheus.firing(), 40, f"{alert} fires", 0.2)
            alerts.add(alert)

        fire("HoldfastConfigDiffers")
        replica.kill()  # so that the sick primary has no successor
        with PlainClient(primary.port) as writer, PlainClient(primary.port) as spinner:
            disk.rules("sync hang *")
            writer.send("SET key value")
            fire("HoldfastNodeSick")
            disk.rules()
            assert writer.read() == "OK"
            poll(lambda: not alerts & prometheus.firing(), 40, "the disk has recovered", 0.2)
            spinner.send(["EVAL", "while true do end", 0])
            fire("HoldfastPrimaryBusy")
            primary.kill()
        poll(lambda: not alerts & prometheus.firing(), 40, "a dead node is not busy", 0.2)
    watched.seen |= alerts


def test_sites_that_are_partitioned_and_diverge(watched: Watched) -> None:
    with Workspace() as space, Sites(space) as sites:
        paris, virginia = sites.start(http=True)
        prometheus = Prometheus(space, [watched.target(site.primary) for site in sites], rules_in_a_hurry())

        def expect(*alerts: str) -> None:
            poll(lambda: {name for name in prometheus.firing() if "Site" in name} == set(alerts), 60, f"only {alerts} fire", 0.2)
            watched.seen.update(alerts)

        with sites.partition(paris):
            paris("MSET", *range(40000))
            paris("CONFIG", "SET", "site-metadata-limit", paris.info()["site_metadata_bytes"] * 3 // 2)
            expect("HoldfastSiteLinkDown", "HoldfastSiteRoundsStalled", "HoldfastSiteMetadataHalfFull")
            paris("MSET", *range(40000, 80000))
            poll(lambda: prometheus.query('ALERTS{alertname="HoldfastWritesRefused", reason="site_limit"}'), 40, "the limit is reached", 0.2)
            paris("SITE", "FORGET", "virginia")
            virginia("SITE", "FORGET", "paris")
        expect("HoldfastSitesDiverged")
        virginia("SITE", "JOIN", "paris")
        expect()
        (row,) = (panel for panel in BOARD["panels"] if panel.get("panels"))  # Only the row for sites is collapsed.
        for expression in expressions(row["panels"]):
            poll(lambda: prometheus.query(expression), 30, f"data for {expression}", 0.2)


def expressions(panels, annotations=()):
    """What the dashboard asks for, as Grafana would send it to a Prometheus that scrapes each second: it asks for a point each
    second then, and takes four scrapes for $__rate_interval."""
    values = {"$__rate_interval": "4s", "$__interval": "1s", "$__range": "30m", "$group": ".*", "$instance": ".*"}
    asked = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    # A mark is there at the points of its event.
    for expression in asked + [f"max_over_time(({each['expr']})[30m:1s])" for each in annotations]:
        for name, value in values.items():
            expression = expression.replace(name, value)
        yield expression


def test_every_panel_of_the_dashboard_has_data(watched):
    watched.config(watched.replicas()[0], "appendonly", "yes")
    watched.primary().cli("REPLCONF", "BACKUP", "OK")
    watched.primary().cli("REPLCONF", "BACKUP", "ARCHIVED", str(int(time.time() * 1000)))
    asked = set(expressions(BOARD["panels"], BOARD["annotations"]["list"]))
    assert len(asked) > 30 and not [each for each in asked if "$" in each]

    def all_answered():
        asked.difference_update([each for each in asked if watched.prometheus.query(each)])
        return not asked

    try:
        poll(all_answered, 30, "data for each panel", 0.5)
    except AssertionError:
        raise AssertionError(f"no data for {asked}") from None


def test_no_alert_was_left_out(watched):
    rules = RULES.read_text()
    assert watched.seen == set(re.findall(r"- alert: (\w+)", rules))
    # Each has its section in the manual, and the link to it.
    sections = re.findall(r"^## (\w+)$", (ROOT / "docs/operating/alerts.md").read_text(), re.M)
    assert set(sections) == watched.seen
    assert re.findall(r"runbook_url: .*alerts\.md#(\w+)", rules) == [name.lower() for name in re.findall(r"- alert: (\w+)", rules)]
