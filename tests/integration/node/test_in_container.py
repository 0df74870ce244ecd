"""What the programs do in a container: they obey its memory limit, and reap orphans as its PID 1.

The containers here are namespaces, with files in place of a cgroup. test_image.py uses real ones.
"""

import os
import pathlib
import signal
import socket
import subprocess

import pytest
import redis

from harness import BIN, Server, free_port, poll
from hosts import available
from memory_limit import limited

pytestmark = [pytest.mark.ours, pytest.mark.skipif(bool(available()), reason=available() or "")]
MB = 1 << 20
WARNING = "has a memory limit (cgroup)"
NEW_PID_NAMESPACE = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


def start(space, prefix, role, conf):
    port, path = free_port(), space.folder / f"{role}.conf"
    path.write_text(f"port {port}\nbind 127.0.0.1\n{conf}")
    program = [BIN / "holdfast-sentinel", path, "--proxy"] if role == "proxy" else [space.binary(role), path]
    server = Server(role, [*prefix, *program], space.folder, port)
    space.processes.append(server)
    return server


def test_maxmemory_is_a_percentage_of_the_limit_and_is_rewritten_as_one(space):
    node = start(space, limited(space, 96), "node", "maxmemory 75%\n").wait_ready()
    memory = node.info("memory")
    assert (memory["maxmemory"], memory["total_system_memory"]) == (72 * MB, 96 * MB)
    assert WARNING not in node.log()

    def rewritten():
        client.config_rewrite()
        return [line for line in (space.folder / "node.conf").read_text().splitlines() if line.startswith("maxmemory")]

    with node.client() as client:
        assert client.config_get("maxmemory") == {"maxmemory": str(72 * MB)}
        assert rewritten() == ["maxmemory 75%"]
        limited(space, 200)
        client.config_set("maxmemory", "50%")
        assert node.info("memory")["maxmemory"] == 100 * MB
        with pytest.raises(redis.ResponseError, match="from 1 to 100"):
            client.config_set("maxmemory", "150%")
        assert rewritten() == ["maxmemory 50%"]
        client.config_set("maxmemory", "100mb")
        assert rewritten() == ["maxmemory 100mb"]


def test_a_percentage_follows_a_container_that_is_resized(space):
    node = start(space, limited(space, 400), "node", "maxmemory 50%\nmaxmemory-policy allkeys-lru\nenable-debug-command yes\n").wait_ready()
    with node.client() as client:
        client.execute_command("DEBUG", "POPULATE", 6000, "key", 10_000)
        limited(space, 100)
        poll(lambda: client.config_get("maxmemory") == {"maxmemory": str(50 * MB)}, 20, "maxmemory is lowered")
        poll(lambda: client.dbsize() < 5200, 20, "keys are evicted")
        limited(space, 300)
        poll(lambda: client.info("memory")["maxmemory"] == 150 * MB, 20, "maxmemory is raised")
        client.config_set("maxmemory", "60mb")
        limited(space, 200)
        poll(lambda: client.info("memory")["total_system_memory"] == 200 * MB, 20, "the new limit is read")
        assert client.info("memory")["maxmemory"] == 60 * MB


def test_a_limit_without_maxmemory_is_reported(space):
    prefix = limited(space, 96)
    assert f"{WARNING} of 96 MB, but maxmemory is not set" in start(space, prefix, "node", "").wait_ready().log()

    def check(*options):
        argv = [*prefix, space.binary("node"), "--check-system", *options]
        return " ".join(subprocess.run(argv, cwd=space.folder, capture_output=True, text=True, check=False).stdout.split())

    assert "LACKING memory 96 MB (cgroup limit), no maxmemory is set" in check()
    assert "ok memory 96 MB (cgroup limit), maxmemory 72 MB" in check("--maxmemory", "75%")


def children(pid):
    return [int(child) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]


@pytest.fixture
def as_pid_1(space):
    """Starts a program as the first process of a PID namespace. Returns its server, and its PID outside."""
    started = []

    def run(role, conf):
        server = start(space, NEW_PID_NAMESPACE, role, conf)
        server.wait_log("pid=1\\b")
        poll(lambda: socket.create_connection(server.address), 20, "it accepts connections").close()
        started.append((server, *children(server.pid)))
        return started[-1]

    yield run
    for server, pid in started:
        os.kill(pid, signal.SIGTERM)  # unshare does not pass it on
        assert server.wait_exit() == 0


@pytest.mark.parametrize("role", ["node", "sentinel", "proxy"])
def test_pid_1_reaps_orphans(as_pid_1, role):
    conf = f"proxy-group shop\nproxy-sentinel 127.0.0.1 {free_port()}\n" if role == "proxy" else ""
    _, pid = as_pid_1(role, conf)
    # The shell exits immediately, as a probe might. Its children end when their input does.
    leave_orphans = ["nsenter", "--target", str(pid), "--pid", "sh", "-c", "exec 3<&0; for i in 1 2 3; do cat <&3 & done"]
    with subprocess.Popen(leave_orphans, stdin=subprocess.PIPE) as probe:
        assert probe.wait() == 0
        assert len(children(pid)) == 3
    poll(lambda: not children(pid), 20, "no zombie remains")


def test_sigterm_ends_pid_1_while_it_is_starting(space):
    """Kubernetes sends the signal only once, and then waits for the whole grace period."""
    os.mkfifo(space.folder / "password")  # Opening it blocks the start.
    node = start(space, NEW_PID_NAMESPACE, "node", f"requirepass-file {space.folder}/password\n")
    node.wait_log("pid=1\\b")
    os.kill(*children(node.pid), signal.SIGTERM)
    assert node.wait_exit() == 128 + signal.SIGTERM


def test_a_sentinel_as_pid_1_gets_the_exit_status_of_its_scripts(space, as_pid_1):
    script = space.folder / "notify"
    script.write_text("#!/bin/sh\n(exit 9) &\nexec sh -c 'sleep 0 & exit 7'\n")
    script.chmod(0o755)
    sentinel, pid = as_pid_1("sentinel", f"sentinel monitor shop 127.0.0.1 {free_port()} 2\n"
                                         f"sentinel notification-script shop {script}\n")
    sentinel.wait_log(f"-script-error {script} 0 7")
    poll(lambda: not children(pid), 20, "the script's orphans are reaped")
    assert f"{script} 0 9" not in sentinel.log()
