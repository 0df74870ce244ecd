"""A proxy and nodes whose failovers the test performs itself, at an exact moment."""

import random

from harness import poll
from proxies import LinkCutter, PlainClient, ScriptedSentinel, proxy_metrics, start_proxy
from settling import settled

NO_FILES = 'save ""\nrepl-diskless-sync-delay 0\nprimary-recovery-timeout 0\n'
PASSWORD = "a-password-that-must-stay-secret"
USERS = f"user app on >{PASSWORD} ~* &* +@all\n"


class Site:
    """A primary behind a LinkCutter, its replicas, and a proxy."""

    def __init__(self, space, request, conf="", replicas=1, proxy_conf="", trunks=True):
        self.space, self.conf = space, NO_FILES + USERS + conf
        self.primary = space.node("primary", self.conf)
        self.replicas = []
        for _ in range(replicas):
            self.add_replica()
        self.cutter = LinkCutter(self.primary.port)
        self.cutter.passes_trunks = trunks
        self.sentinel = ScriptedSentinel(self.cutter.port)
        request.addfinalizer(self.cutter.close)
        request.addfinalizer(self.sentinel.close)
        self.proxy = start_proxy(space, self.sentinel, "proxy-hold-time 120000\n" + proxy_conf)
        self._request = request

    def add_replica(self, program=None):
        conf = 'save ""\n' if program else self.conf
        replica = self.space.node(f"replica{len(self.space.processes)}", f"{conf}replicaof 127.0.0.1 {self.primary.port}\n", argv0=program)
        poll(lambda: settled([replica]), 30, "the replica has synced")
        self.replicas.append(replica)
        return replica

    def client(self, *commands):
        """Returns a linked client that has sent these commands and read their replies."""
        client = PlainClient(self.proxy.port)
        self._request.addfinalizer(client.close)
        for command in ("PING", *commands):
            assert not isinstance(reply := client(command), PlainClient.ReplyError), reply
        return client

    def direct(self, *words):
        with PlainClient(self.primary.port) as client:
            return client(*words)

    def wait_replicated(self):
        offset = self.primary.info("replication")["master_repl_offset"]
        for replica in self.replicas:
            poll(lambda: replica.info("replication")["slave_repl_offset"] >= offset, 30, "the replica has everything")

    def execute_unanswered(self, client, *commands):
        """The primary executes the commands, but their replies never reach the proxy."""
        self.cutter.deaf = True
        mark = f"mark:{random.random()}"
        client.send(*commands, f"INCR {mark}")
        poll(lambda: f"{mark}" in str([self.keys_of(db) for db in (0, 3)]), 30, "the primary has executed them")

    def keys_of(self, db):
        with PlainClient(self.primary.port) as client:
            client("SELECT", db)
            return client("KEYS mark:*")

    def fail_over(self, meanwhile=lambda: None):
        self.primary.kill()
        self.cutter.cut_all()
        self.primary = self.replicas.pop(0)
        assert self.direct("REPLICAOF NO ONE") == "OK"
        meanwhile()
        self.cutter.node_port = self.primary.port

    def repoint_replicas(self) -> None:
        history = self.primary.info("replication")["master_replid"]
        for replica in self.replicas:
            replica.cli("REPLICAOF", "127.0.0.1", self.primary.port)
            poll(lambda: replica.info("replication")["master_replid"] == history, 30, "the replica follows the new primary")

    def crash(self, meanwhile=lambda: None):
        self.wait_replicated()
        self.fail_over(meanwhile)

    def restart(self, between=lambda: None):
        self.cutter.cut_all()
        between()
        self.primary = self.space.node("primary", port=self.primary.port)

    def wait_blocked(self, count=1):
        poll(lambda: self.primary.info("clients")["blocked_clients"] == count, 30, "the client is blocked")

    def expect_disconnect(self, client, reason):
        assert client.is_closed()
        poll(lambda: proxy_metrics(self.proxy)[f"disconnects_total:{reason}"] == 1, 30, f"a disconnect for {reason}")
        self.proxy.wait_log(rf"1 client was disconnected, because .* \({reason}\)")
