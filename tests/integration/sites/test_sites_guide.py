"""The procedures of the guide to active-active replication, as typed, on sites that require a password."""

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import redis
import yaml

from guides import follow, section
from harness import BIN, ROOT, Server, Workspace, free_port, patience, poll
from helm_chart import render
from releases import PREVIOUS

pytestmark = pytest.mark.ours
PAGE = "docs/operating/active-active.md"
PASSWORD = "secret"
CONF = f"requirepass {PASSWORD}\nmasterauth {PASSWORD}\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n"


class Shell:
    """Stands for the host of one node."""

    def __init__(self, space: Workspace, name: str, conf: str = "") -> None:
        self.space, self.name, self.port = space, name, free_port()
        self.start(CONF + conf)

    def start(self, conf: str = "", **arguments: object) -> None:
        self.node: Server = self.space.node(self.name, conf, port=self.port, password=PASSWORD, **arguments)

    def __call__(self, *words: object) -> Any:
        with self.node.client() as client:
            return client.execute_command(*words)

    def run(self, text: str) -> str:
        text = text.replace("/etc/holdfast/6379.conf", str(self.node.folder / f"{self.name}.conf"))
        script = f'redis-cli() {{ command redis-cli -p {self.port} "$@"; }}\n{text}'
        return subprocess.check_output(["bash", "-e", "-c", script], text=True, timeout=patience(90))


class Reader:
    """Paris has data and a replica. The other sites are empty nodes."""

    def __init__(self, space: Workspace) -> None:
        self.primaries = self.paris, self.virginia, self.tokyo = [Shell(space, name) for name in ("paris", "virginia", "tokyo")]
        self.replica = Shell(space, "replica", f"replicaof 127.0.0.1 {self.paris.port}\n")
        self.hosts = [self.replica, *self.primaries]

    def follow(self, heading: str, rewrite: bool = True) -> None:
        places = {"every node": self.hosts, "every remaining node": self.hosts[:-1], "every other primary": self.primaries[1:]}
        places |= {f"{which} in {host.name.title()}": [host] for host in self.primaries for which in ("every node", "the primary")}
        places["every node in Paris"].append(self.replica)
        addresses = {f"{host.name}.example.com:6379": f"127.0.0.1:{host.port}" for host in self.primaries}
        follow(PAGE, self.hosts, password=PASSWORD, places=places, only=section(PAGE, heading), values=addresses,
               after=(lambda host: host("CONFIG", "REWRITE")) if rewrite else None)

    def wait_keys(self, *keys: str) -> None:
        poll(lambda: all(host("INFO", "sites")["site_links_up"] == 2 for host in self.primaries), 60, "all sites are linked")
        poll(lambda: all(set(host("KEYS", "*")) == set(keys) for host in self.hosts), 60, f"all nodes have {keys}")

    def assert_rounds_advance(self) -> None:
        for host in (self.paris, self.virginia):
            host("SET", "old", 1)
            poll(lambda: not host("INFO", "sites")["site_metadata_keys"], 60, f"{host.name} waits for no missing site")


@pytest.fixture
def reader(space: Workspace) -> Reader:
    reader = Reader(space)
    reader.paris("SET", "old", 1)
    reader.follow("Set up two sites")
    assert reader.virginia("GET", "old") == "1"
    reader.follow("Add a site")
    reader.wait_keys("old")
    assert not any(host("INFO", "sites")["site_pubsub_not_forwarded_to"] for host in reader.primaries)
    return reader


@contextlib.contextmanager
def inspecting(space: Workspace, file: os.PathLike) -> Iterator[redis.Redis]:
    shutil.copy(file, space.subfolder("look") / "dump.rdb")
    with space.node("look", 'save ""\n').client() as client:
        yield client


def test_a_site_is_retired_and_rolled_back(reader: Reader) -> None:
    reader.tokyo("SET", "last", 1)
    reader.follow("Retire a site")
    assert reader.paris("GET", "last") == reader.virginia("GET", "last") == "1"
    reader.assert_rounds_advance()
    reader.follow("Upgrade and roll back", rewrite=False)  # These commands edit the file.
    reader.tokyo.node.stop()
    reader.tokyo.start(kind=f"{PREVIOUS or BIN}/holdfast-node")
    assert reader.tokyo("MGET", "old", "last") == ["1", "1"] and reader.tokyo("PFADD", "refused at a site", 1)


def test_a_lost_site_is_forgotten_and_joins_when_it_returns(reader: Reader, space: Workspace) -> None:
    tokyo = reader.tokyo
    tokyo.node.stop()
    reader.virginia("SET", "meanwhile", 1)
    reader.follow("Lose a site")
    reader.assert_rounds_advance()
    tokyo.start()
    poll(lambda: tokyo("INFO", "sites")["site_links_diverged"] == 2, 60, "Tokyo has diverged")
    tokyo("SET", "own", 1)
    reader.follow("Resolve diverged sites")
    reader.wait_keys("old", "meanwhile")
    with inspecting(space, tokyo.node.folder / "kept-data" / tokyo("INFO", "persistence")["kept_data_last_file"]) as kept:
        assert kept.get("own") == "1"


@pytest.mark.long
def test_a_lost_site_that_returns_empty_syncs(reader: Reader) -> None:
    reader.tokyo.node.stop()
    (reader.tokyo.node.folder / "dump.rdb").unlink()
    reader.follow("Lose a site")
    reader.tokyo.start()
    reader.wait_keys("old")


@pytest.mark.parametrize("source", ["replica", pytest.param("virginia", marks=pytest.mark.long)])
def test_a_backup_restores_some_keys_or_all_sites(reader: Reader, space: Workspace, source: str) -> None:
    reader.tokyo("RPUSH", "list", "a", "b")
    reader.wait_keys("old", "list")
    backup = space.subfolder("backups") / "backup.rdb"
    subprocess.run(["redis-cli", "-p", str(getattr(reader, source).port), "--rdb", backup], check=True,
                   env=os.environ | {"REDISCLI_AUTH": PASSWORD}, timeout=patience(60))
    reader.tokyo("FLUSHALL")
    reader.tokyo("SET", "new", 1)
    reader.wait_keys("new")
    with inspecting(space, backup) as temporary:
        temporary.migrate("127.0.0.1", reader.virginia.port, ["list"], 0, 20000, copy=True, replace=True, auth=PASSWORD)
    reader.wait_keys("new", "list")

    shutil.copy(backup, reader.paris.node.folder / "backup.rdb")
    with pytest.raises(redis.ResponseError, match="DETACH"):
        reader.paris("DATASET", "RESTORE", "backup.rdb")
    reader.follow("Restore a backup")
    reader.wait_keys("old", "list")
    reader.tokyo("RPUSH", "list", "c")
    poll(lambda: all(host("LRANGE", "list", 0, -1) == ["a", "b", "c"] for host in reader.hosts), 60, "the restored list merges")


def test_the_chart_accepts_the_values_of_the_guide() -> None:
    (values,) = re.findall(r"```yaml\n(.*?)```", (ROOT / PAGE).read_text(), re.S)
    objects = render(yaml.safe_load(values))
    assert objects["Service", "shop-holdfast-sites"]["spec"]["type"] == "LoadBalancer"
    assert "site-forward-pubsub yes" in objects["ConfigMap", "shop-holdfast"]["data"]["node.conf"].splitlines()
