"""docs/operating/maintenance.md as typed, while clients write."""

import pytest

import recommended
from client_load import PASSWORD, Load
from guides import blocks, follow, outside
from machine_network import Machines
from machines import available

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
PAGE = "docs/operating/maintenance.md"
STEPS = {block.number: block.text for block in blocks(PAGE) if block.number in outside(PAGE, "Upgrade")}  # see test_upgrading.py
PASSWORD_STEPS = [number for number, text in STEPS.items() if "another-password" in text]


def step(words):
    (number,) = (number for number, text in STEPS.items() if words in text)
    return number


def make_group(machines):
    """By the guide's commands."""
    for machine in machines:
        join(machine, machines[0].address)
    for machine in machines:
        ask(machine, "until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done")
        ask(machine, "until redis-cli info replication | grep -E 'connected_slaves:2|master_link_status:up'; do sleep 0.1; done")


def join(machine, primary):
    (commands,) = (block.text for block in blocks("docs/operating/install.md") if block.place == "every host")
    machine.run(commands.replace("10.0.0.1", primary).replace("password=123456", f"password='{PASSWORD}'"))


def ask(machine, commands):
    return machine.run(f"export REDISCLI_AUTH='{PASSWORD}'; {commands}")


def is_primary(machine):
    return "role:master" in ask(machine, "redis-cli info replication")


def test_hosts_are_stopped_and_replaced():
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
            join(new, first[0].run(STEPS[step("get-master-addr")]).split()[0])
            ask(new, "until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done")
            return "until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 4'; do sleep 0.1; done"

        old, others = first[2], [first[0], first[1], new]
        classic = set(STEPS) - {*PASSWORD_STEPS, step("group-members")}
        follow(PAGE, first, {step("quorum 2"): paused, step("disable --now"): joins}, PASSWORD,
               {"the old host": [old], "the other hosts": others}, only=classic, values={"10.0.0.3": old.address})
        load.check()


@pytest.mark.ci
def test_members_of_a_joined_group_are_stopped_and_replaced() -> None:
    with Machines("db1", "db2", "db3", "db4", "app") as (*members, new, application):
        recommended.start(members, application)
        primary = recommended.wait_complete(members)
        with recommended.undisturbed_client(application):
            ask(primary, STEPS[step("systemctl stop")])
            ask(primary, STEPS[step("ckquorum")])

            old = recommended.wait_complete(members)
            remaining = [member for member in members if member is not old]
            members = [*remaining, new]
            old.run(STEPS[step("disable --now")])
            recommended.run_step(new, recommended.START_MEMBER, members)
            for member in remaining:
                member.run(STEPS[step("group-members")].replace("10.0.0.1 10.0.0.2 10.0.0.4", " ".join(m.name for m in members)))
                ask(member, STEPS[step("ckquorum")])
            recommended.wait_complete(members).run(recommended.KILL_NODE)


def test_the_password_is_changed():
    with Machines("db1", "db2", "db3") as machines:
        make_group(machines)
        load = Load(machines)

        def clients_know():
            load.use_password("another-password")
            return ":"

        follow(PAGE, machines, {PASSWORD_STEPS[-1]: clients_know}, PASSWORD, only=PASSWORD_STEPS)
        for machine in machines:  # all of it outlives a restart, and who still has the old password is refused
            machine.run("""
                export REDISCLI_AUTH=another-password
                systemctl restart holdfast-node@6379 holdfast-sentinel@26379
                until redis-cli info replication | grep -E 'role:master|master_link_status:up'; do sleep 0.1; done
                until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done""")
            assert "WRONGPASS" in ask(machine, "redis-cli ping 2>&1")
        load.check("another-password")
