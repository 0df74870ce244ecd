"""A group that is joined by name, run as a container platform would run it.

A member is a node and a sentinel that share an address and a volume. The configuration is that of the guide. With
`dns`, a member gets a new loopback address at each start, and one name in a private hosts file lists all of them.
"""

import itertools
import os
import random
import re
import select
import shutil
import socket
import subprocess

import pytest
import redis

from harness import LONG_DOWN_AFTER_MS, ROOT, SLOW, Server, free_port, poll
from proxies import ThreadedServer
from settling import Verdict, settled

NAME = "shop"
DNS_NAME = "members.test"


def guide_lines(*options):
    """Returns the guide's lines for these options, so that the tests run what it says."""
    text = (ROOT / "docs/operating/joining.md").read_text()
    return "".join(re.search(rf"^{option} .*\n", text, re.M).group() for option in options)


class PlacedServer(Server):
    def __init__(self, name, argv, folder, host, port):
        super().__init__(name, argv, folder, port)
        self.host = host

    @property
    def address(self):
        return (self.host, self.port)

    def client(self, timeout=20, **options):
        return redis.Redis(
            self.host, self.port, socket_timeout=timeout * SLOW, socket_connect_timeout=timeout * SLOW, decode_responses=True, **options
        )


class Member:
    def __init__(self, group, index, node_port, sentinel_port):
        self.group = group
        self.name = f"{group.label}{index}"
        self.ports = {"node": node_port, "sentinel": sentinel_port}
        self.host = "127.0.0.1"
        self.node = self.sentinel = None

    @property
    def volume(self):
        return self.group.space.subfolder(self.name)

    def running(self):
        return any(server and server.running() for server in (self.node, self.sentinel))

    def start(self, roles=("node", "sentinel"), program=None):
        if self.group.dns and not self.running():
            self.host = next(self.group.addresses)
        for role in roles:
            conf = self.volume / f"{role}.conf"
            if self.group.regenerate or not conf.exists():
                conf.write_text(self.group.conf(role))
                if role == "sentinel":  # It starts without its promises, as in a container that has no volume.
                    for path in self.volume.glob("*.promises"):
                        path.unlink()
            argv = [program or self.group.space.binary(role), conf, "--port", self.ports[role], "--dir", self.volume]
            argv += ["--bind", self.host, "--bind-source-addr", self.host]
            if self.group.http_ports:
                argv += ["--http-bind", self.host, "--http-port", self.group.http_ports[role]]
            server = PlacedServer(f"{self.name}-{role}", self.group.prefix + argv, self.group.space.folder, self.host, self.ports[role])
            server.data = self.volume
            self.group.space.processes.append(server)
            setattr(self, role, server)
        self.group.publish()
        for role in roles:
            poll(getattr(self, role).info, 30, f"the {role} of {self.name} listens")
        return self

    def kill(self, lose_volume=False):
        self.sentinel.kill()
        self.node.kill()
        if lose_volume:
            shutil.rmtree(self.volume)
        self.group.publish()

    def named(self):
        with self.sentinel.client() as client:
            return client.sentinel_get_master_addr_by_name(NAME)

    def state(self):
        with self.sentinel.client() as client:
            return client.sentinel_master(NAME)

    def replication(self):
        return self.node.info("replication")


class Balancer(ThreadedServer):
    """Relays each connection to a random sentinel, as a Kubernetes Service does."""

    def __init__(self, group):
        self.group = group
        super().__init__()

    def serve(self, connection):
        member = random.choice(self.group.members)
        with socket.create_connection((member.host, member.ports["sentinel"])) as sentinel:
            other = {connection: sentinel, sentinel: connection}
            while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                other[source].sendall(data)


class JoinedGroup:
    """A test passes a short `down_after_ms` if the sentinels must detect a failure, or stop waiting for an absent member."""

    def __init__(self, space, dns=False, regenerate=True, strict=False, cache=False, down_after_ms=LONG_DOWN_AFTER_MS, label="member"):
        self.label = label
        self.space, self.dns, self.regenerate, self.strict = space, dns, regenerate, strict
        self.cache, self.down_after_ms = cache, int(down_after_ms * SLOW)
        self.size = 3
        self.http_ports = None  # by role
        self.dns_works = True
        self.balancer = None
        self.prefix = self._private_hosts() if dns else []
        self.addresses = (f"127.0.1.{i}" for i in itertools.count(1))
        self.shared_ports = (free_port(), free_port())
        self.members = []
        self.add(3)

    def _private_hosts(self):
        if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
            pytest.skip("this machine allows no mount namespaces")
        files = {"hosts": "", "nsswitch.conf": "hosts: files\n", "host.conf": "multi on\n"}  # no name server is asked
        for name, text in files.items():
            (self.space.folder / name).write_text(text)
        mounts = " && ".join(f"mount --bind {self.space.folder / name} /etc/{name}" for name in files)
        return ["unshare", "-m", "sh", "-c", f'{mounts} && exec "$@"', "sh"]

    def add(self, count):
        for _ in range(count):
            ports = self.shared_ports if self.dns else (free_port(), free_port())
            self.members.append(Member(self, len(self.members), *ports))
        return self.members[-count:]

    def conf(self, role):
        if self.dns:
            members = f"{DNS_NAME}:{self.shared_ports[0]}" + (f" 127.0.0.1:0:{self.balancer.port}" if self.balancer else "")
        else:
            members = " ".join(f"127.0.0.1:{m.ports['node']}:{m.ports['sentinel']}" for m in self.members)
        text = guide_lines("group-name") + f"group-members {members}\ngroup-size {self.size}\n"
        if role == "sentinel":
            return text + guide_lines("sentinel down-after-milliseconds").replace("1000", str(self.down_after_ms))
        text += 'save ""\nrepl-diskless-sync-delay 0\n'
        if self.strict:
            text += "strict-mode yes\nappendfsync always\n"  # so that a voter still counts after a crash
        return text + ("" if self.cache else "appendonly yes\n")

    def publish(self):
        """Lists the running members under the group's DNS name, or nothing during an outage."""
        if self.dns:
            lines = [f"{m.host} {DNS_NAME}\n" for m in self.running() if self.dns_works]
            (self.space.folder / "hosts").write_text("".join(lines))  # in place, because it is mounted

    def running(self):
        return [member for member in self.members if member.running()]

    def start(self):
        for member in self.members:
            member.start()
        return self.wait_settled()

    def wait_primary(self, seconds=30):
        """Returns the member that all running sentinels name, once its node acts as the primary."""

        def agreed():
            named = {member.named() for member in self.running()}
            found = next((member for member in self.running() if {member.node.address} == named), None)
            return found if found and found.replication()["role_state"] == "primary" else None

        return poll(agreed, seconds, "all sentinels name a confirmed primary", 0.1)

    def wait_settled(self, seconds=40):
        """Returns the primary once all running members follow it, and the sentinels know exactly these members."""

        def settled_primary() -> Member | Verdict:
            primary, members = self.wait_primary(seconds), self.running()
            nodes, sentinels = [member.node for member in members], [member.sentinel for member in members]
            return settled(nodes, primary.node, sentinels, NAME, strict=self.strict, identified=True) and primary

        return poll(settled_primary, seconds, "the group has settled", 0.1)

    def write(self, primary, keys, replicas=2):
        """Sets the keys, and waits until so many replicas have them."""
        with primary.node.client(single_connection_client=True) as client:
            client.mset({key: 1 for key in keys})
            poll(lambda: client.wait(replicas, 100) >= replicas, 20, "the replicas have the writes")

    def assert_has(self, keys):
        for member in self.running():
            with member.node.client() as client:
                poll(lambda c=client: sorted(c.keys()) == sorted(keys), 10, f"{member.name} has exactly the written keys")
