"""When SHUTDOWN returns or the pid file disappears, the next server can start in the same directory."""

import os
import signal
import socket

import pytest
from certificates import Certificates
from harness import Group, Server, Workspace, free_port, poll

pytestmark = pytest.mark.ours

NODE = 'save ""\nappendonly yes\npidfile server.pid\nenable-debug-command yes\n'


def leftovers(server: Server) -> list[str]:
    return [name for name in os.listdir(server.folder) if name.endswith((".lock", ".pid"))]


def filled_node(space: Workspace, conf: str = "") -> Server:
    """The keys make a process that frees them before its locks slow enough to be caught."""
    node = space.node("node", NODE + conf)
    with node.client() as client:
        client.execute_command("DEBUG", "POPULATE", 200_000)
    assert len(leftovers(node)) > 1
    return node


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("tls", [False, True])
def test_shutdown_returns_after_the_node_has_released_its_files(space: Workspace, threads: int, tls: bool) -> None:
    if tls:
        space.certificates = Certificates(space.subfolder("certificates"))
    node = filled_node(space, f"io-threads {threads}\n")
    with node.client() as client:
        client.shutdown(nosave=True)
    assert leftovers(node) == []
    assert node.wait_exit() == 0


def test_shutdown_returns_after_the_cluster_bus_has_closed(space: Workspace) -> None:
    bus = free_port()
    node = filled_node(space, f"cluster-enabled yes\ncluster-port {bus}\n")
    with node.client() as client:
        client.shutdown(nosave=True)
    socket.create_server(("127.0.0.1", bus)).close()
    assert node.wait_exit() == 0


def test_shutdown_does_not_return_when_a_sentinel_disconnects_clients_for_the_handover(space: Workspace) -> None:
    conf = "repl-diskless-sync-delay 0\nshutdown-handover-timeout 600\n"
    node = Group(space, down_after_ms=60_000, node_conf=NODE + conf).primary
    with node.client() as client:
        client.set("key", "value")
        client.config_set("rdb-key-save-delay", 300_000)
        client.shutdown(save=True)
    assert leftovers(node) == []
    assert node.wait_exit() == 0
    assert "Handover before shutdown: a replica has taken over" in node.log()


def test_the_pid_file_is_removed_last(space: Workspace) -> None:
    node = filled_node(space)
    node.signal(signal.SIGTERM)
    poll(lambda: not (node.folder / "server.pid").exists(), 30, "the pid file is gone", 0.001)
    assert leftovers(node) == []
    assert node.wait_exit() == 0


def test_shutdown_returns_after_the_sentinel_has_released_its_files(space: Workspace) -> None:
    folder = space.subfolder("sentinel")
    sentinel = space.sentinel("sentinel", f"state-dir {folder}\npidfile {folder}/server.pid\n")
    with sentinel.client() as client:
        client.sentinel_monitor("myprimary", "127.0.0.1", free_port(), 1)
        assert len(leftovers(sentinel)) == 2
        client.shutdown()
        assert leftovers(sentinel) == []
    assert sentinel.wait_exit() == 0
