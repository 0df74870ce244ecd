"""The programs follow a name to a new address, although the old host has vanished or a name server is silent."""

import contextlib
import os
import socket
import subprocess

import pytest

from harness import Server, free_port, patience, poll
from proxies import PlainClient, ScriptedSentinel
from proxy_reloads import reload

pytestmark = pytest.mark.ours
NODE = 'save ""\nrepl-diskless-sync-delay 0\n'


class Names:
    """A hosts file and a name server that never replies, which only the programs started through this use."""

    def __init__(self, space, server):
        self.space, self.server = space, server
        address = f"127.53.{os.getpid() >> 8 & 255}.{os.getpid() & 255}"
        server.bind((address, 53))
        server.settimeout(patience(20))
        self.files = {"hosts": "", "nsswitch.conf": "hosts: files dns\n", "host.conf": "multi on\n",
                      "resolv.conf": f"nameserver {address}\noptions timeout:30 attempts:5\n"}
        for name, text in self.files.items():
            (space.folder / name).write_text(text)

    def set(self, name, *addresses, other_lines=""):
        # The file is mounted, so it must change in place. A lookup that found it truncated would ask the silent name server.
        with open(self.space.folder / "hosts", "r+") as file:
            file.write(("".join(f"{address} {name}\n" for address in addresses) + other_lines).ljust(512, "\n"))

    def wait_asked(self):
        self.server.recv(512)

    def start(self, role, conf, *options):
        mounts = " && ".join(f"mount --bind {self.space.folder / name} /etc/{name}" for name in self.files)
        port, folder = free_port(), self.space.subfolder("user")
        (folder / "user.conf").write_text(f"port {port}\n{conf}")
        argv = ["unshare", "-m", "sh", "-c", f'{mounts} && exec "$@"', "sh", self.space.binary(role), folder / "user.conf", *options]
        process = Server("user", argv, folder, port)
        self.space.processes.append(process)
        return process.wait_ready()


@pytest.fixture
def names(space):
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("this machine allows no mount namespaces")
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        yield Names(space, server)


@contextlib.contextmanager
def vanished_host(address):
    """A listener whose queue is full neither accepts nor refuses a connection."""
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        yield


def test_a_replica_gives_up_on_a_vanished_host_and_looks_the_name_up_again(space, names):
    primary = space.node("primary", NODE + "bind 127.0.0.1\n")
    names.set("db.test", "127.0.0.2")
    with vanished_host(("127.0.0.2", primary.port)):
        replica = names.start("node", f"{NODE}repl-timeout 3600\nreplicaof db.test {primary.port}\n")
        replica.wait_log("Error condition on socket for SYNC: Connection timed out")
        names.set("db.test", "127.0.0.1")
        poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica follows the name")


def test_a_silent_name_server_delays_neither_a_nodes_next_lookup_nor_its_exit(space, names):
    primary = space.node("primary", NODE)
    names.set("db.test", "127.0.0.1")
    replica = names.start("node", f"{NODE}replicaof silent.test {primary.port}\n")
    names.wait_asked()
    assert replica.cli("REPLICAOF", "db.test", primary.port).strip() == "OK"
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica follows the other name")
    replica.cli("SHUTDOWN")
    assert replica.wait_exit(20) == 0


def test_a_sentinel_follows_one_name_while_the_lookup_of_another_hangs(space, names):
    primary = space.node("primary", NODE + "bind 127.0.0.1\n")
    names.set("db.test", "127.0.0.2")
    sentinel = names.start("sentinel", f"sentinel resolve-hostnames yes\nsentinel monitor moving db.test {primary.port} 1\n"
                                       f"sentinel monitor hanging silent.test {primary.port} 1\n")
    names.wait_asked()
    with sentinel.client() as client:
        poll(lambda: client.sentinel_master("moving")["ip"] == "127.0.0.2", 20, "the sentinel has the first address")
        names.set("db.test", "127.0.0.1")
        poll(lambda: client.sentinel_master("moving")["runid"], 20, "the sentinel reaches the new address")


def test_the_proxy_passes_over_a_vanished_address_of_its_sentinels_name(space, names):
    primary = space.node("primary", NODE)
    sentinel = space.sentinel("sentinel", f"bind 127.0.0.1 127.0.0.3\nsentinel monitor shop 127.0.0.1 {primary.port} 1\n")
    names.set("sentinels.test", "127.0.0.2", "127.0.0.3")
    with vanished_host(("127.0.0.2", sentinel.port)):
        proxy = names.start("sentinel", f"proxy-group shop\nproxy-sentinel sentinels.test {sentinel.port}\n", "--proxy")
        assert proxy.cli("SET", "key", "value").strip() == "OK"


def test_the_proxy_serves_new_clients_without_dns(space, names, request):
    primary, replica = (space.node(name, NODE + "bind 127.0.0.1 127.0.0.2\n") for name in ("primary", "replica"))
    sentinel = ScriptedSentinel(primary.port)
    request.addfinalizer(sentinel.close)
    sentinel.primary_host, sentinel.replicas = "primary.test", [("replica.test", replica.port)]
    names.set("primary.test replica.test sentinel.test", "127.0.0.1")
    proxy = names.start("sentinel", f"proxy-group {sentinel.name}\nproxy-sentinel sentinel.test {sentinel.port}\n", "--proxy")

    def reaches(host, node):
        with PlainClient(proxy.port) as client:
            return f"laddr={host}:{node.port}" in client("CLIENT INFO")

    # The proxy looks up the replica's name in the background, so that name must outlast the proxy's first requests.
    assert reaches("127.0.0.1", primary)
    names.set("primary.test", "127.0.0.2", other_lines="127.0.0.1 replica.test")
    poll(lambda: reaches("127.0.0.2", primary), 20, "the proxy follows the name")
    names.set("primary.test")
    poll(lambda: reaches("127.0.0.2", primary) and "The DNS lookup of primary.test has failed" in proxy.log(), 20, "DNS is blamed")
    reload(proxy.pid)
    assert reaches("127.0.0.2", primary)
    sentinel.primary_host = "replica.test"
    sentinel.switch(replica.port)
    poll(lambda: reaches("127.0.0.1", replica), 20, "the proxy follows the failover")
    sentinel.primary_host = "unknown.test"
    sentinel.switch(replica.port)
    proxy.wait_log("Cannot connect clients to unknown.test, because the DNS lookup timed out")
