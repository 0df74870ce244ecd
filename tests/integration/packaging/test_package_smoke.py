"""The short test of the Debian package: it is built and installed, and a group under its units fails over.

test_package.py, in the release gate, covers the rest of the package.
"""

import re
import shutil

import pytest

import recommended
from client_load import PASSWORD
from harness import poll
from machine_network import Machines
from machines import Machine, available
from packages import machine_with_packages, make_packages, needs_release_build, start_group

pytestmark = [pytest.mark.ours, needs_release_build]


def test_an_installed_group_fails_over():
    with machine_with_packages() as machine:

        def wait_for(command, reply):
            poll(lambda: reply in machine.run(f"redis-cli {command}", check=False), 60, f"{command} returns {reply!r}", 0.2)

        machine.run("apt-get install -y ./holdfast_*.deb")
        start_group(machine)
        assert machine.run("redis-cli set tea green") == "OK\n"
        # This machine may have the compiler's libstdc++, but an ordinary host does not.
        for unit in ("holdfast-node@6379", "holdfast-sentinel@26379"):
            loaded = machine.run(f"cat /proc/$(systemctl show -P MainPID {unit})/maps")
            assert set(re.findall(r"\S*libstdc\S*", loaded)) == {"/usr/lib/holdfast/libstdc++.so.6"}
        wait_for("-p 6380 get tea", "green")
        for port in (26379, 26380, 26381):
            wait_for(f"-p {port} sentinel replicas mymaster", "master-link-status\nok")

        # The primary is paused first, because systemd might restart a killed node before the sentinels replace it.
        machine.run("systemctl kill --signal STOP holdfast-node@6379")
        wait_for("-p 26379 sentinel get-master-addr-by-name mymaster", "6380")
        assert machine.run("redis-cli -p 6380 getset tea black") == "green\n"

        machine.run("systemctl kill --signal KILL holdfast-node@6379")
        wait_for("info replication", "master_link_status:up")
        wait_for("get tea", "black")
        assert machine.run("systemctl list-units --no-legend --failed 'holdfast-*'") == ""


def copy_package(machine: Machine) -> None:
    (package,) = make_packages().glob("holdfast_*.deb")
    shutil.copy(package, machine.root / "root")


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_the_install_guide_ends_with_a_crash_that_a_plain_client_does_not_notice() -> None:
    with Machines("db1", "db2", "db3", "app", install=copy_package) as machines:
        *members, application = machines
        for typed in (recommended.ON_A_MEMBER + recommended.KILL_NODE, recommended.ON_THE_APPLICATION_HOST):
            assert len(typed.splitlines()) <= 3 and not re.search("[;|&]", typed)
        for member in members:
            assert PASSWORD not in recommended.run_step(member, recommended.ON_A_MEMBER, members)
        assert "healthy" in recommended.run_step(application, recommended.ON_THE_APPLICATION_HOST, members)
        for member in members:
            for port in (6379, 26379):
                assert "NOAUTH" in application.run(f"redis-cli -h {member.name} -p {port} ping")
        assert "NOAUTH" in application.run("redis-cli ping")
        for machine in machines:
            assert recommended.listening_ports(machine) == ({6379, 9359} if machine is application else {6379, 26379, 9379, 9369})

        with recommended.undisturbed_client(application):
            primary = recommended.wait_complete(members)
            primary.run(recommended.KILL_NODE)
            poll(lambda: primary.run("systemctl show -P NRestarts holdfast-node@6379") == "1\n", 60, "systemd restarts the node", 0.2)
            recommended.wait_complete(members)
        assert re.search(r"(?m)^Proxies: [\d.]+$", application.run("holdfast status --wait"))
        for machine in machines:
            assert machine.run("systemctl list-units --no-legend --failed 'holdfast-*'") == ""
