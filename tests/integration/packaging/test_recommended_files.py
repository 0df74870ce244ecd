"""The files in configs/recommended are never written, and a group that runs the previous release's files can adopt them."""

import contextlib
import http.client
import pathlib
import shutil
import subprocess

import pytest

import recommended
import samples
from client_load import PASSWORD
from guides import blocks
from harness import BIN, ROOT, patience, poll
from machine_network import Machines, install_build
from machines import Machine, available
from recommended import client_on, undisturbed_client, wait_complete
from releases import PREVIOUS, PREVIOUS_COMMIT, needs_previous

pytestmark = pytest.mark.ours
needs_machines = pytest.mark.skipif(available() is not None, reason=str(available()))
UNITS = "holdfast-node@6379 holdfast-sentinel@26379"
SAMPLES = "usr/share/holdfast/recommended"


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


def install_programs(machine: Machine, directory: pathlib.Path) -> None:
    for name in ("holdfast-node", "holdfast-sentinel"):
        (machine.root / "usr/bin" / name).unlink()
        shutil.copy(directory / name, machine.root / "usr/bin")


def install_previous(machine: Machine) -> None:
    install_build(machine)
    install_programs(machine, PREVIOUS)
    for role in ("node", "sentinel", "proxy"):
        sample = subprocess.check_output(["git", "show", f"{PREVIOUS_COMMIT}:configs/recommended/{role}.conf"], cwd=ROOT)
        (machine.root / SAMPLES / f"{role}.conf").write_bytes(sample)


def start_previous(members: list[Machine], application: Machine) -> None:
    """Follows the previous release's own guide."""
    guide = subprocess.check_output(["git", "show", f"{PREVIOUS_COMMIT}:docs/operating/install.md"], cwd=ROOT, text=True)
    names = " ".join(member.name for member in members)
    for machine in (*members, application):
        place = "the application host" if machine is application else "every member"
        commands = guide.partition(f"```sh on {place}\n")[2].partition("```")[0]
        machine.run(commands.replace("10.0.0.1 10.0.0.2 10.0.0.3", names).replace("123456", PASSWORD))


@needs_machines
@needs_previous
@pytest.mark.ci
def test_a_group_of_the_previous_release_adopts_the_samples_and_rolls_back() -> None:
    adopt, prepare_rollback = (block.text for block in blocks("docs/CHANGELOG.md") if "http-" in block.text)
    # Config management replaces the files while the servers run, and a host can crash before it has restarted them.
    while_running = adopt.replace(f"systemctl stop {UNITS}\n", "").replace("systemctl start", "systemctl restart")
    with_a_crash = while_running.replace("systemctl restart", "systemctl kill -s KILL holdfast-sentinel@26379\nsystemctl restart")

    with Machines("db1", "db2", "db3", "app", install=install_previous) as (*members, application):

        def restart(member: Machine, commands: str = f"systemctl restart {UNITS}") -> None:
            before = identity(member)
            member.run(commands)
            wait_complete(members)
            assert identity(member) == before

        start_previous(members, application)
        wait_complete(members)
        with undisturbed_client(application):
            for member in members:
                install_programs(member, BIN)
                shutil.copytree(ROOT / "configs/recommended", member.root / SAMPLES, dirs_exist_ok=True)
                restart(member)
            for member, commands in zip(members, (adopt, while_running, with_a_crash)):
                restart(member, commands)
                assert "sentinel myid" in (member.root / "var/lib/holdfast/26379/sentinel.state").read_text()
            assert_monitored(members[0], 9369, application)
            adopted = list(map(files_in_etc, members))
            with client_on(wait_complete(members)) as node:  # The previous release must be able to load this change's record.
                node.config_set("maxmemory", 100 << 20)
            crash_the_primary(members)
            assert list(map(files_in_etc, members)) == adopted
            for member in members:
                member.run(prepare_rollback)
                install_programs(member, PREVIOUS)
                restart(member)
            crash_the_primary(members)
