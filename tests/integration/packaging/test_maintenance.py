"""The procedures of docs/operating/maintenance.md and classic.md as typed, while clients write. test_upgrading.py runs the upgrades."""

import pytest

import recommended
from client_load import PASSWORD, Load
from guides import blocks, follow, only_block, section
from machine_network import Machines
from machines import available

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
PAGE, CLASSIC = "docs/operating/maintenance.md", "docs/operating/classic.md"


def commands(page: str, heading: str) -> list[str]:
    return [block.text for block in blocks(page) if block.number in section(page, heading)]


FIND_PRIMARY = commands(CLASSIC, "Replace a host")[0]


def make_group(machines):
    """By the guide's commands."""
    for machine in machines:
        join(machine, machines[0].address)
    for machine in machines:
        ask(machine, "until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done")
        ask(machine, "until redis-cli info replication | grep -E 'connected_slaves:2|master_link_status:up'; do sleep 0.1; done")


def join(machine, primary):
    typed = only_block(CLASSIC, "Setting up").text
    machine.run(typed.replace("10.0.0.1", primary).replace("password=123456", f"password='{PASSWORD}'"))


def ask(machine, commands):
    return machine.run(f"export REDISCLI_AUTH='{PASSWORD}'; {commands}")


def is_primary(machine):
    return "role:master" in ask(machine, "redis-cli info replication")


def test_hosts_of_a_classic_group_are_stopped_and_replaced():
    with Machines("db1", "db2", "db3", "db4") as machines:
        *first, new = machines
        make_group(first)
        load = Load(first)

        def paused():
            """Nobody takes over from a primary that is killed now."""
            assert not is_primary(first[0]), "its stop has handed over"
            (primary,) = filter(is_primary, first)
            primary.run("systemctl kill -s KILL holdfast-node@6379; sleep 2.5")  # more than down-after-milliseconds
            ask(primary, "until redis-cli ping | grep PONG; do sleep 0.1; done")
            assert is_primary(primary)
            return "redis-cli -p 26379 sentinel ckquorum mymaster | grep NOQUORUM"

        def joins():
            join(new, first[0].run(FIND_PRIMARY).split()[0])
            ask(new, "until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done")
            return "until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 4'; do sleep 0.1; done"

        old, others = first[2], [first[0], first[1], new]
        pausing, replacing = section(PAGE, "Pause failovers"), sorted(section(CLASSIC, "Replace a host"))
        follow(CLASSIC, first, password=PASSWORD, only=section(CLASSIC, "Stop or reboot a host"))
        follow(PAGE, first, {max(pausing): paused}, PASSWORD, only=pausing)
        follow(CLASSIC, first, {replacing[1]: joins}, PASSWORD, {"the old host": [old], "the other hosts": others}, only=replacing,
               values={"10.0.0.3": old.address})
        load.check()


@pytest.mark.ci
def test_members_of_a_joined_group_are_stopped_and_replaced() -> None:
    with Machines("db1", "db2", "db3", "db4", "app") as (*members, new, application):
        recommended.start(members, application)
        recommended.wait_complete(members)
        with recommended.undisturbed_client(application):
            follow(PAGE, members, only=section(PAGE, "Stop or reboot a host"), places={"each member in turn": members})

            old = recommended.wait_complete(members)
            successor = next(member for member in members if member is not old)
            follow(PAGE, members, only=section(PAGE, "Move the primary"), values={"db2": successor.name})
            assert is_primary(successor)

            members = [new, *(member for member in members if member is not successor)]
            names = " ".join(member.name for member in members)
            on_members, on_applications = (text.replace("db1 db2 db4", names) for text in commands(PAGE, "Replace a host"))
            successor.run("holdfast status --wait")
            status, shown = recommended.on_terminal(successor, on_members, answer="y")
            assert status == 0, shown
            for member in members:
                recommended.run_step(member, on_members, members)
            recommended.run_step(application, on_applications, members)
            recommended.wait_complete(members).run(recommended.KILL_NODE)


def test_the_password_of_a_classic_group_is_changed():
    with Machines("db1", "db2", "db3") as machines:
        make_group(machines)
        load = Load(machines)

        def clients_know():
            load.use_password("another-password")
            return ":"

        steps = section(CLASSIC, "Change the password")
        follow(CLASSIC, machines, {max(steps): clients_know}, PASSWORD, only=steps)
        for machine in machines:  # all of it outlives a restart, and who still has the old password is refused
            machine.run("""
                export REDISCLI_AUTH=another-password
                systemctl restart holdfast-node@6379 holdfast-sentinel@26379
                until redis-cli info replication | grep -E 'role:master|master_link_status:up'; do sleep 0.1; done
                until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done""")
            assert "WRONGPASS" in ask(machine, "redis-cli ping 2>&1")
        load.check("another-password")
