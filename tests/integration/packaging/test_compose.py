"""deploy/compose as it is, without containers: each service's command on a host of its own, with a hosts file for DNS.

test_image.py runs the image. Grafana is not run.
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
NODES, SENTINELS = ["node1", "node2", "node3"], ["sentinel1", "sentinel2", "sentinel3"]
NAMES = [*NODES, *SENTINELS, "proxy"]
pytestmark = [pytest.mark.ours, pytest.mark.skipif(bool(available()), reason=available() or "")]


def services(*overrides: str) -> dict:
    files = [f"--file={COMPOSE / name}" for name in ("docker-compose.yml", *overrides)]
    done = subprocess.run(["docker-compose", *files, "config"], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and not done.stderr, done.stderr
    return yaml.safe_load(done.stdout)["services"]


def short_syntax(volume: str | dict) -> str:
    """Compose 1 prints a volume in the short syntax, and Compose 2 in the long one."""
    return volume if isinstance(volume, str) else f"{volume['source']}:{volume['target']}:{'ro' if volume.get('read_only') else 'rw'}"


class Project:
    """What `docker compose` does with the file. A service's volume is its working directory, which outlives its process."""

    def __init__(self, space, hosts):
        self.space, self.described = space, services()
        assert set(self.described) == {*NAMES, "prometheus", "grafana"}
        self.processes = {}
        self.place(hosts)

    def place(self, hosts):
        self.hosts = dict(zip(NAMES, hosts))
        lines = []
        for name, host in self.hosts.items():
            network = self.described[name]["networks"]["holdfast"] or {}
            assert "ipv4_address" not in network
            lines += [f"{host.address} {alias}\n" for alias in (name, *network.get("aliases", []))]
        (self.space.folder / "hosts").write_text("".join(lines))

    def up(self, *names):
        for name in names:
            service = self.described[name]
            assert list(map(short_syntax, service.get("volumes", []))) == ([] if name == "proxy" else [f"{name}:/data:rw"])
            command = [word.replace("/usr/share/holdfast", str(ROOT / "configs")) for word in service["command"]]
            self.run(name, [ROOT / "deploy/package/entrypoint", *command], service["environment"])

    def run(self, name, argv, environment=()):
        names = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', self.space.folder / "hosts"]
        environment = dict(environment, PATH=f"{BIN}:{os.environ['PATH']}", RESOLV_MULTI="on")
        with self.hosts[name]:
            self.processes[name] = self.space.run(name, [*names, "env", "-C", self.space.subfolder(name), *argv], env=environment)

    def down(self):
        for name in reversed(NAMES):
            assert name not in self.processes or self.processes.pop(name).stop() == 0

    def ask(self, name, *command):
        port = 26379 if name in SENTINELS else 6379
        with self.hosts[name], redis.Redis("127.0.0.1", port, socket_timeout=2 * SLOW, decode_responses=True) as client:
            return client.execute_command(*command)

    def primary(self):
        """Waits until a primary has both replicas and every sentinel knows the whole group. Returns its name."""

        def complete():
            for sentinel in SENTINELS:
                state = self.ask(sentinel, "SENTINEL MASTER", "mymaster")
                if (state["num-slaves"], state["num-other-sentinels"], state["flags"]) != (2, 2, "master"):
                    return None
            roles = {name: self.ask(name, "ROLE") for name in NODES}
            primaries = [name for name, role in roles.items() if role[0] == "master"]
            return sum(role[0] == "slave" and role[3] == "connected" for role in roles.values()) == 2 and primaries[0]

        return poll(complete, 60, "the group is complete", 0.1)

    def wait_replicated(self, key, value):
        poll(lambda: all(self.ask(name, "GET", key) == value for name in NODES), 20, f"every node has {key} = {value}")


@pytest.fixture
def project():
    with Network(len(NAMES)) as hosts, Workspace() as space:
        yield Project(space, hosts)
        space.print_logs()


def has_metrics(address, port):
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=5)) as connection:
        connection.request("GET", "/metrics")
        return b"holdfast_" in connection.getresponse().read()


def test_a_client_of_the_proxy_stays_connected_through_a_failover(project):
    project.up(*NAMES)
    dead = project.primary()
    poll(lambda: project.ask("proxy", "PING"), 20, "the proxy has found the primary")

    # From another host, as through a published port. With a single connection, redis-py cannot reconnect silently.
    with project.hosts["sentinel1"]:
        client = redis.Redis(project.hosts["proxy"].address, socket_timeout=60 * SLOW, single_connection_client=True)
        jobs = yaml.safe_load((COMPOSE / "prometheus.yml").read_text())["scrape_configs"]
        targets = dict(target.split(":") for job in jobs for target in job["static_configs"][0]["targets"])
        assert sorted(targets) == sorted(NAMES)
        for name, port in targets.items():
            poll(lambda: has_metrics(project.hosts[name].address, int(port)), 20, f"{name} can be scraped")
    with client:
        assert client.incr("counter") == 1
        project.wait_replicated("counter", "1")
        project.processes[dead].kill()
        assert client.incr("counter") == 2

        def demoted():
            assert client.get("counter") == b"2"  # The client is never led to the old primary.
            return project.ask(dead, "ROLE")[0] == "slave"

        project.up(dead)
        poll(demoted, 30, "the old primary becomes a replica")
        assert client.incr("counter") == 3


def test_down_and_up_keeps_the_data_with_new_addresses_and_applies_edited_settings(project):
    project.up(*NAMES)
    project.ask(project.primary(), "SET", "key", "value")
    project.wait_replicated("key", "value")
    project.down()
    hosts = list(project.hosts.values())
    project.place(hosts[2:] + hosts[:2])
    for name in NODES:
        project.described[name]["environment"]["HOLDFAST_MAXMEMORY"] = "100mb"
    project.up(*NAMES)
    project.primary()
    project.wait_replicated("key", "value")
    assert poll(lambda: project.ask("proxy", "INCRBY", "counter", 1), 20, "the proxy has found the primary")
    assert [project.ask(name, "INFO")["maxmemory"] for name in NODES] == [100 << 20] * 3


@pytest.mark.ci
@pytest.mark.parametrize("existing", [pytest.param(False, id="new", marks=pytest.mark.long), pytest.param(True, id="existing")])
def test_the_second_file_adds_strict_mode_which_survives_a_crash_of_the_machine(project: Project, existing: bool) -> None:
    if existing:
        project.up(*NAMES)
        primary = project.primary()
        assert project.ask(primary, "CONFIG GET", "strict-mode") == {"strict-mode": "no"}
        project.ask(primary, "SET", "old", "value")
        project.wait_replicated("old", "value")
        project.down()
    project.described = services("strict.yml")
    project.up(*NAMES)
    poll(lambda: project.ask("proxy", "INFO").get("strict_voters") == 3, 60, "all nodes are voters", 0.1)
    poll(lambda: project.ask("proxy", "SET", "new", "value"), 20, "a write is acknowledged")
    files = [project.space.subfolder(name) / "node-6379.state" for name in NODES]
    poll(lambda: all("strict:" in file.read_text() for file in files), 60, "all voters have saved their state")
    for process in project.processes.values():
        process.kill()
    project.up(*NAMES)
    project.primary()
    for key in ("old", "new") if existing else ("new",):
        project.wait_replicated(key, "value")


def test_the_volumes_of_the_file_with_fixed_addresses_keep_their_newest_data(project):
    """That file ran a classic group, and kept each program's config file on its volume."""

    def start(name, program, lines):
        (project.space.subfolder(name) / f"{program}.conf").write_text(f"protected-mode no\n{lines}")
        project.run(name, [program, f"{program}.conf"])

    first = project.hosts["node1"].address
    for name in NODES:
        start(name, "holdfast-node", "appendonly yes\n" + (f"replicaof {first} 6379\n" if name != "node1" else ""))
    poll(lambda: len(project.ask("node1", "ROLE")[2]) == 2, 40, "the primary has two replicas")
    for name in SENTINELS:
        start(name, "holdfast-sentinel", f"sentinel monitor mymaster {first} 6379 2\nsentinel down-after-milliseconds mymaster 1000\n")
    project.ask(project.primary(), "SET", "key", "old")
    project.wait_replicated("key", "old")
    project.processes.pop("node1").kill()  # Its volume still says that it is the primary.
    promoted = poll(lambda: [name for name in NODES[1:] if project.ask(name, "ROLE")[0] == "master"], 40, "a failover")[0]
    poll(lambda: project.ask(promoted, "SET", "key", "new"), 20, "the new primary accepts a write")
    project.down()

    project.up(*NAMES)
    project.primary()
    project.wait_replicated("key", "new")
