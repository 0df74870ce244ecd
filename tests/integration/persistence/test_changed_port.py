"""A node keeps its state file, and with it its group and its vote, when its port changes."""

import re
import shutil
from pathlib import Path

import pytest

from harness import Group, Server, Workspace, free_port, poll

pytestmark = pytest.mark.ours

AOF = 'save ""\nappendonly yes\n'
RDB = "save 3600 1\n"


def state_of(directory: Path, node: Server) -> Path:
    return directory / f"node-{node.port}.state"


def start_replica(space: Workspace, primary: Server, name: str, conf: str, port: int | None = None) -> Server:
    """Starts a replica in the primary's directory, with data files of its own."""
    conf += f"dbfilename {name}.rdb\nappenddirname {name}\nreplicaof 127.0.0.1 {primary.port}\n"
    node = space.node(name, conf, "--dir", primary.folder, port=port)
    poll(lambda: node.info("replication")["master_link_status"] == "up" and state_of(primary.folder, node).exists(), 20,
         f"{name} has synced")
    return node


@pytest.fixture(name="primary")
def fixture_primary(space: Workspace) -> Server:
    return space.node("primary", RDB + "repl-diskless-sync-delay 0\nshutdown-timeout 0\n")


def test_a_strict_group_restarts_on_other_ports(space: Workspace) -> None:
    group = Group(space, replicas=1, node_conf=AOF + "repl-diskless-sync-delay 0\nshutdown-timeout 0\n", strict=True)
    assert group.primary.cli("SET", "key", "1") == "OK\n"
    servers = [*group.sentinels, *reversed(group.nodes)]
    ports = {node.port: free_port() for node in group.nodes}
    for server in servers:
        assert server.stop() == 0
        conf = server.folder / f"{server.name}.conf"
        for old, new in ports.items():
            conf.write_text(re.sub(rf"\b{old}\b", str(new), conf.read_text()))
    nodes = [space.node(node.name, port=ports[node.port]) for node in group.nodes]
    for sentinel in group.sentinels:
        space.sentinel(sentinel.name, port=sentinel.port)
    poll(lambda: nodes[0].cli("SET", "other", "1") == "OK\n", 60, "the primary accepts writes")
    assert nodes[0].cli("GET", "key") == "1\n"
    for node in nodes:
        assert list(node.folder.glob("node-*.state")) == [state_of(node.folder, node)]


def test_nodes_in_one_directory_exchange_their_ports(space: Workspace, primary: Server) -> None:
    first, second = (start_replica(space, primary, name, AOF) for name in ("first", "second"))
    assert first.stop() == 0 and second.stop() == 0
    newcomer = start_replica(space, primary, "newcomer", AOF)
    assert "port has changed" not in newcomer.log()
    for name, port in (("first", second.port), ("second", first.port)):
        log = start_replica(space, primary, name, AOF, port).log()
        assert "port has changed" in log and "The data files" not in log
    assert len(list(primary.folder.glob("node-*.state"))) == 4


def test_a_copy_of_a_neighbors_data_does_not_take_its_state(space: Workspace, primary: Server) -> None:
    first = start_replica(space, primary, "first", RDB)
    assert first.stop() == 0
    shutil.copy(primary.folder / "first.rdb", primary.folder / "second.rdb")
    start_replica(space, primary, "second", RDB)
    assert state_of(primary.folder, first).exists()


@pytest.mark.parametrize("conf", [AOF, RDB], ids=["aof", "rdb"])
def test_a_state_file_that_names_no_data_files_is_found_by_its_seal(space: Workspace, primary: Server, conf: str) -> None:
    """Version 0.4.0 writes such files."""
    before = start_replica(space, primary, "replica", conf)
    assert before.stop() == 0
    state = state_of(primary.folder, before)
    state.write_text(re.sub(r"files: .*\n", "", state.read_text()))
    assert "port has changed" in start_replica(space, primary, "replica", conf).log()
    assert not state.exists()


def test_the_role_in_state_dir_survives_a_crash_and_a_new_port(space: Workspace, primary: Server) -> None:
    node = space.node("node", AOF + "state-dir state\n")
    node.cli("REPLICAOF", *primary.address)
    role = node.folder / f"state/node-{node.port}.role"
    poll(lambda: role.exists() and "complete" in state_of(node.folder, node).read_text(), 20, "the node has saved its role")
    node.kill()
    assert space.node("node").info("replication")["master_port"] == primary.port
