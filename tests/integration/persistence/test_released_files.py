"""Files that released versions have written open whole: dumps, append-only files after a crash, what sentinels keep."""

import json
import os
import pathlib
import re
import tarfile
import time

import pytest

from harness import Workspace, free_port
from proxies import PlainClient
from released_files import HERE, HOST, all_known, all_values
from released_state import RECEIPTS, SETTINGS, UNDELIVERED, settings_of

pytestmark = [pytest.mark.quick, pytest.mark.ours]
VERSIONS = sorted(path.name.removesuffix(".tar.xz") for path in HERE.glob("*.tar.xz"))
since_0_4 = pytest.mark.parametrize("said", [version for version in VERSIONS if version not in ("0.1.0", "0.2.0")], indirect=True)


@pytest.fixture(params=VERSIONS)
def said(space, request):
    """What the servers answered that wrote the files; these are in the folder of the test then."""
    with tarfile.open(HERE / f"{request.param}.tar.xz") as tar:
        tar.extractall(space.folder)
    return json.loads((space.folder / "said.json").read_text())


def without(names, value):
    """The answer without these fields, which are names followed by their values."""
    if isinstance(value, dict):
        return {key: without(names, item) for key, item in value.items()}
    if isinstance(value, list):
        return [without(names, item) for before, item in zip([None] + value, value) if not {str(before), str(item)} & names]
    return value


def same_dump(now, then):
    """Versions before 0.3.0 do not tell when a consumer last got something."""
    return without({"active-time"}, now) == without({"active-time"}, then)


def same_log(now, then):
    """A log does not tell when a consumer was last seen either."""
    return without({"active-time", "seen-time"}, now) == without({"active-time", "seen-time"}, then)


def test_a_dump_and_a_conf_file(space, said):
    server = space.node("dump")
    assert same_dump(all_values(server), said["dump"])
    with server.client() as client:
        assert client.config_get("maxmemory-policy") == {"maxmemory-policy": "allkeys-lru"}
        assert client.execute_command("FUNCTION", "LIST") == said.get("functions", [])
    assert server.stop() == 0
    assert same_dump(all_values(space.node("dump")), said["dump"])


@pytest.mark.parametrize("lost", [0, 1, 100])
def test_a_log_of_a_node_that_was_killed(space, said, lost):
    """Also after a power cut, when the end of the log is in its journal only."""
    (log,) = (space.folder / "log/appendonlydir").glob("*.incr.aof")
    os.truncate(log, log.stat().st_size - lost)
    server = space.node("log")
    assert same_log(all_values(server), said["log"])
    with server.client() as client:
        client.set("after", 1)
    server.kill()
    with space.node("log").client() as client:
        assert client.get("after") == "1" and client.get("number") == said["log"]["0"]["number"][3]


def check_sentinel(space, said, name):
    """The sentinel has its identity, the group, the failover history, and a vote that is only in the journal."""
    assert next((space.folder / name).rglob("*.journal")).stat().st_size > 0
    conf, port = space.folder / name / f"{name}.conf", free_port()
    conf.write_text(re.sub(r"^port .*", f"port {port}", conf.read_text()))  # another test may have that one just now
    sentinel = space.sentinel(name, port=port)
    expected = said[name] | {"vote": ["*", 7]}  # it is given; to whom is not kept
    assert all_known(sentinel) == expected
    assert sentinel.stop() == 0
    assert all_known(space.sentinel(name, port=port)) == expected


def test_what_a_sentinel_keeps(space, said):
    check_sentinel(space, said, "sentinel")


@since_0_4
def test_what_a_sentinel_keeps_in_its_state_dir(space, said):
    check_sentinel(space, said, "sentinel-state-dir")


def node_on_a_free_port(space, name):
    port = free_port()
    for path in list((space.folder / name).rglob("node-*")):
        path.rename(path.with_stem(f"node-{port}"))
    return space.node(name, port=port)


@since_0_4
def test_a_node_follows_the_primary_in_its_state_dir(space, said):
    info = node_on_a_free_port(space, "role").info("replication")
    assert (info["master_host"], info["master_port"]) == (HOST, 6380)


@since_0_4
@pytest.mark.parametrize("name", RECEIPTS)
def test_a_resumed_client_gets_its_reply_from_a_receipt(space, said, name):
    with PlainClient(node_on_a_free_port(space, name).port) as proxy:
        assert proxy(*(argument.encode("latin-1") for argument in said[name])) == "LINKED"
        assert f"{UNDELIVERED}\r\n".encode() in proxy.file


@pytest.mark.parametrize("said", [version for version in VERSIONS if not re.match(r"0\.[1-5]\.", version)], indirect=True)
@pytest.mark.parametrize("name", SETTINGS)
def test_a_node_has_the_users_and_options_that_commands_have_set(space: Workspace, said: dict, name: str) -> None:
    changes, users, *options = settings_of(node_on_a_free_port(space, name))
    assert [changes, users, *options] == said[name]
    assert "user alice " in users and "user declared " not in users and options == ["maxmemory-policy\nallkeys-lfu\n", "timeout\n300\n"]


@pytest.mark.parametrize("path", sorted(HERE.glob("cluster/*.conf")), ids=lambda path: path.stem)
def test_a_cluster_node_remembers_its_imported_and_offered_slots(space: Workspace, path: pathlib.Path) -> None:
    # Other tests may be using the stored ports, and a node forgets its imports after a minute.
    text = re.sub(r":\d+@\d+", lambda _: f":{free_port()}@{free_port()}", path.read_text())
    saved = space.subfolder("node") / "nodes.conf"
    saved.write_text(re.sub(r"importedAt \d+", f"importedAt {int(time.time() * 1000)}", text))
    node = space.node("node", f"cluster-enabled yes\ncluster-port {free_port()}\n")
    assert node.cli("CLUSTER", "SAVECONFIG") == "OK\n"
    assert f":{node.port}@" in saved.read_text()
    for pattern in (r"(\w{40}) \S+ myself", r"myself.* connected (.*)", r" imported (\S+)", r" offered (\S+)"):
        assert re.search(pattern, saved.read_text())[1] == re.search(pattern, text)[1]
