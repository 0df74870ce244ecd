"""The files in configs/recommended are never written."""

import contextlib
import http.client

import pytest

import recommended
import samples
from client_load import PASSWORD
from harness import patience, poll
from machine_network import Machines
from machines import Machine, available
from recommended import client_on, undisturbed_client, wait_complete

pytestmark = pytest.mark.ours
needs_machines = pytest.mark.skipif(available() is not None, reason=str(available()))
UNITS = "holdfast-node@6379 holdfast-sentinel@26379"


def test_an_override_replaces_removes_or_repeats_the_lines_of_an_option() -> None:
    lines = samples.config("proxy", "shop", {"port": 7000, "bind": None, "proxy-sentinel": ["a 1", "b 2"]}).splitlines()
    chosen = [line for line in lines if line.startswith(("port ", "bind ", "proxy-"))]
    assert chosen == ["port 7000", "proxy-group shop", "proxy-sentinel a 1", "proxy-sentinel b 2"]
    lines = samples.config("sentinel", "shop", {"sentinel down-after-milliseconds": 5}).splitlines()
    assert {"group-name shop", "sentinel down-after-milliseconds shop 5", "sentinel fast-down shop yes"} <= set(lines)


def test_a_cache_keeps_the_memory_limit() -> None:
    cache = samples.settings("node", cache=True)
    assert [cache[name] for name in ("strict-mode", "maxmemory", "maxmemory-policy")] == [["no"], ["75%"], ["allkeys-lru"]]


@pytest.mark.parametrize("cache", [False, True])
def test_a_node_has_no_save_points(cache: bool) -> None:
    assert samples.settings("node", cache)["save"] == ['""']


def files_in_etc(machine: Machine) -> dict[str, tuple[bytes, int]]:
    return {path.name: (path.read_bytes(), path.stat().st_mtime_ns) for path in (machine.root / "etc/holdfast").iterdir()}


def identity(member: Machine) -> tuple[str, str]:
    """Returns the IDs with which the sentinel and the node vote. A server that has lost its state gets a new one."""
    with client_on(member, 26379) as sentinel, client_on(member) as node:
        return sentinel.execute_command("SENTINEL", "MYID"), node.info("replication")["strict_copy"]


def http_status(machine: Machine, port: int, path: str, password: str = "") -> int:
    with contextlib.closing(http.client.HTTPConnection(machine.address, port, timeout=patience(20))) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {password}"} if password else {})
        return connection.getresponse().status


def assert_monitored(machine: Machine, port: int, monitor: Machine) -> None:
    """Another host reaches the metrics only with HTTP's own password, and the health checks without one."""
    http_password = (machine.root / "etc/holdfast/http-password").read_text().strip()
    with monitor:
        poll(lambda: http_status(machine, port, "/metrics", http_password) == 200, 20, "the metrics are served")
        assert [http_status(machine, port, "/metrics", password) for password in ("", PASSWORD)] == [401, 401]
        assert http_status(machine, port, "/livez") == 200


def crash_the_primary(members: list[Machine]) -> None:
    primary = wait_complete(members)
    primary.run(recommended.KILL_NODE)
    poll(lambda: wait_complete(members) is not primary, 60, "a replica has taken over")


@needs_machines
@pytest.mark.ci
def test_the_servers_can_be_monitored_and_never_write_to_etc() -> None:
    """The directory is read-only on one member and on the application's host. On the others, a write would show."""
    with Machines("db1", "db2", "db3", "app") as machines:
        *members, application = machines
        before = {}
        for machine in machines:
            recommended.run_step(machine, recommended.START_PROXY if machine is application else recommended.START_MEMBER, members)
            machine.run("systemctl stop 'holdfast-*@*'")
            if machine in (members[0], application):
                machine.run("mount --bind -o ro /etc/holdfast /etc/holdfast")
            before[machine] = files_in_etc(machine)
        for machine in machines:
            machine.run(f"systemctl start {'holdfast-proxy@6379' if machine is application else UNITS}")
        wait_complete(members)
        for machine, port in ((members[0], 9379), (members[0], 9369), (application, 9359)):
            assert_monitored(machine, port, members[1])
        sentinel_ids = [identity(member)[0] for member in members]
        with undisturbed_client(application):
            with client_on(application) as client:
                client.execute_command("ACL", "SETUSER", "billing", "on", ">secret")
                client.config_set("maxmemory", 100 << 20)
            crash_the_primary(members)
            for member in members:
                with client_on(member, 26379) as sentinel, client_on(member) as node:
                    sentinel.sentinel_set("mymaster", "down-after-milliseconds", 5000)
                    sentinel.execute_command("SENTINEL", "FLUSHCONFIG")
                    node.config_rewrite()
                member.run(f"systemctl restart {UNITS}")
                wait_complete(members)
        assert [identity(member)[0] for member in members] == sentinel_ids
        with client_on(application) as client:
            assert "billing" in client.acl_users() and client.info("memory")["maxmemory"] == 100 << 20
        for machine in machines:
            assert files_in_etc(machine) == before[machine]
