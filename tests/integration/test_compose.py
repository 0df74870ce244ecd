"""deploy/compose as it is, without containers: each service's command on a host of its own with the service's address.

Grafana and the images are not run here.
"""

import contextlib
import http.client
import os
import subprocess

import pytest
import redis
import yaml

from harness import BIN, ROOT, SLOW, Workspace, poll
from hosts import Network, available

COMPOSE = ROOT / "deploy/compose"
pytestmark = [pytest.mark.ours, pytest.mark.skipif(bool(available()), reason=available() or "")]


def services():
    done = subprocess.run(
        ["docker-compose", "-f", COMPOSE / "docker-compose.yml", "config"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0 and not done.stderr, done.stderr
    return yaml.safe_load(done.stdout)["services"]


def here(word):
    return word.replace("/deploy/", f"{ROOT}/deploy/")


class Service:
    def __init__(self, space, host, name, description):
        self.space, self.host, self.name = space, host, name
        self.address = description["networks"]["holdfast"]["ipv4_address"]
        self.argv = [here(word) for word in description.get("entrypoint", []) + description["command"]]
        host.ip(f"addr add {self.address}/24 dev eth0")

    def start(self):
        """In a folder that stays, as the container's volume does."""
        folder = self.space.subfolder(self.name)
        environment = {"PATH": f"{BIN}:{os.environ['PATH']}"}
        with self.host:
            self.process = self.space.run(self.name, ["env", "-C", folder, *self.argv], env=environment)

    def ask(self, port, *command, address="127.0.0.1"):
        with self.host, redis.Redis(address, port, socket_timeout=2, decode_responses=True) as client:
            return client.execute_command(*command)


def has_metrics(target):
    with contextlib.closing(http.client.HTTPConnection(target, timeout=5)) as connection:
        connection.request("GET", "/metrics")
        return b"holdfast_" in connection.getresponse().read()


def test_a_client_of_the_proxy_stays_connected_through_a_failover():
    described = services()
    names = [f"{kind}{number}" for kind in ("node", "sentinel") for number in (1, 2, 3)] + ["proxy"]
    assert set(described) == {*names, "prometheus", "grafana"}
    with Network(len(names)) as hosts, Workspace() as space:
        group = {name: Service(space, host, name, described[name]) for name, host in zip(names, hosts)}
        proxy, dead = group["proxy"], group["node1"]
        for service in (dead, group["node2"], group["node3"], proxy):
            service.start()
        poll(lambda: len(dead.ask(6379, "ROLE")[2]) == 2, 40, "the primary has two replicas")
        for number in (1, 2, 3):  # only now: a sentinel asks for the replicas when it starts, and then each 10 s
            group[f"sentinel{number}"].start()
        poll(lambda: group["sentinel1"].ask(26379, "SENTINEL", "CKQUORUM", "mymaster").startswith("OK 3"), 20, "a quorum")
        poll(lambda: proxy.ask(6379, "PING"), 20, "the proxy has found the primary")

        # From another host, as through a published port. With a single connection, redis-py cannot reconnect silently.
        with group["sentinel1"].host:
            client = redis.Redis(proxy.address, socket_timeout=60 * SLOW, single_connection_client=True)
            jobs = yaml.safe_load((COMPOSE / "prometheus.yml").read_text())["scrape_configs"]
            targets = [target for job in jobs for target in job["static_configs"][0]["targets"]]
            assert sorted(target.split(":")[0] for target in targets) == sorted(service.address for service in group.values())
            for target in targets:
                poll(lambda: has_metrics(target), 20, f"{target} can be scraped")
        with client:
            assert client.incr("counter") == 1
            poll(lambda: all(group[f"node{number}"].ask(6379, "GET", "counter") == "1" for number in (2, 3)), 10, "both replicas have it")
            dead.process.kill()
            assert client.incr("counter") == 2

            def demoted():
                assert client.get("counter") == b"2"  # nobody was led to the old one
                return dead.ask(6379, "ROLE")[0] == "slave"

            dead.start()  # as a primary: its conf file does not know better
            poll(demoted, 30, "the old primary becomes a replica")
            assert client.incr("counter") == 3
