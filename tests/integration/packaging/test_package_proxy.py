"""The packaged proxy keeps its clients through `systemctl reload` and a package upgrade, in the sandbox of its unit."""

from collections.abc import Iterator

import pytest
from harness import Workspace, poll
from machines import Machine
from packages import machine_with_packages, needs_release_build
from proxies import PlainClient, ScriptedSentinel

pytestmark = [pytest.mark.ours, pytest.mark.long, needs_release_build]

UNIT, CONFIG = "holdfast-proxy@6379", "/etc/holdfast/proxy-6379.conf"
UPGRADE = "dpkg -i holdfast_*.deb"


@pytest.fixture
def machine() -> Iterator[Machine]:
    with machine_with_packages() as machine, machine, Workspace() as space:
        sentinel = ScriptedSentinel(space.node("node", 'save ""\n').port)
        machine.run(f"""
            apt-get install -y --no-upgrade --no-install-recommends ./holdfast_*.deb
            sed -i 's/^proxy-sentinel .*/proxy-sentinel 127.0.0.1 {sentinel.port}/' {CONFIG}
            echo 'unixsocket /run/holdfast-proxy-6379/socket' >>{CONFIG}
            systemctl start {UNIT}""")
        yield machine
        sentinel.close()


def show(machine: Machine, name: str) -> str:
    return machine.run(f"systemctl show -P {name} {UNIT}").strip()


def test_clients_stay_connected(machine: Machine) -> None:
    with PlainClient(6379) as client:
        for count, command in enumerate([f"systemctl reload {UNIT}", UPGRADE, f"systemctl reload {UNIT}; " * 10], 1):
            old = show(machine, "MainPID")
            machine.run(command)
            poll(lambda: not (machine.root / "proc" / old).exists(), 30, "the old process has exited")
            assert client("INCR n") == count
            assert machine.run(f"readlink /proc/{show(machine, 'MainPID')}/exe") == "/usr/bin/holdfast-sentinel\n"
        assert (machine.root / "run/holdfast-proxy-6379/socket").exists()

        old = show(machine, "MainPID")
        machine.run(f"echo nonsense >>{CONFIG}; ! systemctl reload {UNIT}")
        assert "still runs the previous version" in machine.run(UPGRADE)
        assert client("PING") == "PONG" and show(machine, "MainPID") == old and show(machine, "ActiveState") == "active"

    machine.run(f"sed -i /^nonsense/d {CONFIG}; systemctl reload {UNIT}; systemctl kill --kill-who=main -s KILL {UNIT}")
    poll(lambda: show(machine, "NRestarts") == "1" and show(machine, "ActiveState") == "active", 30, "systemd notices a crash", 0.2)
    machine.run(f"systemctl reload {UNIT}; systemctl stop {UNIT}")
    assert show(machine, "Result") == "success"


def test_a_downgrade_restarts_the_proxy(machine: Machine) -> None:
    before = show(machine, "InvocationID")
    machine.run("/var/lib/dpkg/info/holdfast.postinst configure 999")
    assert show(machine, "InvocationID") != before
    with PlainClient(6379) as client:
        machine.run(f"systemctl reload {UNIT}")
        assert client("PING") == "PONG"
