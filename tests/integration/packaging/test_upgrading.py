"""Upgrades the previous release's package and rolls it back, with the commands of the manual, while clients write."""

import contextlib
import pathlib
import re
import shutil
from collections.abc import Callable, Iterator

import pytest
import redis

from client_load import PASSWORD, Load
from guides import follow, only_block, section
from harness import ROOT, poll, rewrites_done
from machine_network import Machines
from machines import Machine, available
from packages import make_packages, make_previous_package, needs_release_build
from recommended import client_on, undisturbed_client
from releases import PREVIOUS, PREVIOUS_COMMIT, needs_previous

pytestmark = [
    pytest.mark.ours,
    pytest.mark.long,
    needs_release_build,
    needs_previous,
    pytest.mark.skipif(available() is not None, reason=str(available())),
]

PAGE, MAINTENANCE = "docs/operating/classic.md", "docs/operating/maintenance.md"
INSTALL, FAIL_OVER, SHOW_VERSION = sorted(section(PAGE, "Upgrade"))
UPGRADE, DOWNGRADE = "apt-get install", re.search(r"`(apt-get install --allow-downgrades.*?)`", (ROOT / MAINTENANCE).read_text())[1]


class Group:
    """Three members and two application hosts with a proxy each, configured from the samples of the installed package."""

    def __init__(self, machines: list[Machine], joined: bool, strict: bool) -> None:
        self.members, self.applications, self.joined, self.strict = machines[:3], machines[3:], joined, strict
        names = " ".join(member.name for member in self.members)
        classic = only_block(PAGE, "Setting up").text
        *configure, start = classic.replace("10.0.0.1", machines[0].address).replace("123456", f"'{PASSWORD}'").splitlines()
        if joined:
            configure += ["sed -Ei '/^(replicaof|sentinel monitor) /d' 6379.conf 26379.conf",
                          rf"sed -i '1i group-name mymaster\ngroup-members {names}\ngroup-size 3' 6379.conf 26379.conf"]
        if strict:
            configure += ["echo 'strict-mode yes' >>6379.conf"]
        for member in self.members:
            member.run("\n".join([*configure, start]))
        for application in self.applications:
            application.run(rf"""
                sed -i '/^proxy-sentinel/d' /etc/holdfast/proxy-6379.conf
                printf 'proxy-sentinel %s 26379\n' {names} >>/etc/holdfast/proxy-6379.conf
                systemctl enable --now holdfast-proxy@6379""")
        self.follow(max(section(PAGE, "Stop or reboot a host")))

    def primary(self) -> Machine:
        return poll(lambda: next((m for m in self.members if replication(m)["role"] == "master"), None), 60, "there is a primary", 0.2)

    def follow(self, *numbers: int, install: str = UPGRADE) -> None:
        """Runs these blocks of the page. Between hosts, it waits only for what the page tells the operator to wait for."""

        def wait_until_voter(member: Machine) -> None:
            poll(lambda: str(replication(member)["strict_copy"]) in str(replication(self.primary()).get("strict_record")),
                 60, f"{member.name} is a voter", 0.2)

        follow(PAGE, self.members, password=PASSWORD, only=numbers, values={UPGRADE: install},
               after=wait_until_voter if self.strict else None)

    @contextlib.contextmanager
    def undisturbed(self) -> Iterator[None]:
        with contextlib.ExitStack() as clients:
            for application in self.applications:
                clients.enter_context(undisturbed_client(application))
            yield

    def switch_to(self, package: pathlib.Path, install: str) -> None:
        """One proxy changes before the members and one after them, so that both versions keep their clients through the steps."""
        for machine in self.members + self.applications:
            machine.run("rm holdfast_*.deb")
            shutil.copy(package, machine.root / "root")
        early, late = self.applications
        early.run(f"{install} -y ./holdfast_*.deb")
        with self.undisturbed():
            if self.joined and install == UPGRADE:
                primary = self.primary()
                in_order = sorted(self.members, key=lambda member: member is primary)
                follow(MAINTENANCE, self.members, only=section(MAINTENANCE, "Upgrade"), places={"each member in turn": in_order})
            else:
                self.follow(INSTALL, FAIL_OVER, SHOW_VERSION, install=install)
        late.run(f"{install} -y ./holdfast_*.deb")
        for member in self.members:
            assert_running(member, package, "holdfast-node@6379", "holdfast-sentinel@26379")
        for application in self.applications:
            assert_running(application, package, "holdfast-proxy@6379")

    def operate(self) -> None:
        """Makes the running version write all of its files, and restart from them."""
        with self.undisturbed():
            self.follow(FAIL_OVER)
            for member in self.members:
                member.run("redis-cli -e -p 26379 sentinel flushconfig")
                with client_on(member) as node:
                    node.config_rewrite()
                    node.bgrewriteaof()
                    poll(lambda: rewrites_done(node), 60, "the AOF is rewritten")
            self.follow(*section(PAGE, "Stop or reboot a host"))


def replication(member: Machine) -> dict:
    with client_on(member) as node:
        return node.info("replication")


def assert_running(machine: Machine, package: pathlib.Path, *units: str) -> None:
    """Checks that the units run the package's programs and have not crashed. Both packages may report the same holdfast_version."""
    assert machine.run("dpkg-query -W -f '${Version}' holdfast") == package.name.split("_")[1]
    for unit in units:
        assert "(deleted)" not in machine.run(f"readlink /proc/$(systemctl show -P MainPID {unit})/exe")
        assert "Failed with result" not in machine.run(f"journalctl -u {unit}")


def add_values(node: redis.Redis, prefix: str) -> None:
    """Adds a small and a large value of each type that both versions have."""
    with node.pipeline(transaction=False) as pipeline:
        for size in (3, 600):
            key, items = f"{prefix}:{size}", {f"item{n}": n for n in range(size)}
            pipeline.set(f"{key}:string", "0123456789" * 20 * size, ex=86400)
            pipeline.rpush(f"{key}:list", *items).sadd(f"{key}:set", *items).zadd(f"{key}:zset", items).xadd(f"{key}:stream", items)
            pipeline.hset(f"{key}:hash", mapping=items).execute_command("HEXPIRE", f"{key}:hash", 86400, "FIELDS", size, *items)
        pipeline.execute()


def contents(member: Machine, pattern: str) -> dict:
    with client_on(member) as node:
        readers = {
            "string": node.get, "set": node.smembers, "stream": node.xrange,
            "list": lambda key: node.lrange(key, 0, -1),
            "zset": lambda key: node.zrange(key, 0, -1, withscores=True),
            "hash": lambda key: (node.hgetall(key), node.execute_command("HPEXPIRETIME", key, "FIELDS", 1, "item0")),
        }
        return {key: (readers[node.type(key)](key), node.execute_command("PEXPIRETIME", key)) for key in node.keys(pattern)}


@pytest.fixture(scope="module")
def old_package(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    return make_previous_package(PREVIOUS, tmp_path_factory.mktemp("previous"), PREVIOUS_COMMIT)


def installer(package: pathlib.Path) -> Callable[[Machine], None]:
    def install(machine: Machine) -> None:
        shutil.copy(package, machine.root / "root")
        machine.run("dpkg -i holdfast_*.deb")

    return install


@pytest.fixture
def machines(old_package: pathlib.Path) -> Iterator[list[Machine]]:
    with Machines("db1", "db2", "db3", "app1", "app2", install=installer(old_package)) as started:
        yield started
        for machine in started:  # pytest shows this if the test has failed.
            print(machine.run("journalctl -o short-precise -u 'holdfast-*'"))


@pytest.mark.parametrize("membership", ["classic", "joined"])
@pytest.mark.parametrize("mode", ["plain", "strict"])
def test_an_upgrade_and_its_rollback_lose_no_write(machines: list[Machine], old_package: pathlib.Path, membership: str, mode: str) -> None:
    (new_package,) = make_packages().glob("holdfast_*.deb")
    group = Group(machines, joined=membership == "joined", strict=mode == "strict")
    load, expected = Load(group.members), {}

    def add_and_compare_values(stage: str) -> None:
        with client_on(group.primary()) as node:
            add_values(node, f"values:{stage}")
        expected.update(contents(group.primary(), f"values:{stage}:*"))
        for member in group.members:
            poll(lambda: contents(member, "values:*") == expected, 60, f"{member.name} has all values", 0.5)

    try:
        add_and_compare_values("installed")
        group.operate()
        group.switch_to(new_package, UPGRADE)
        add_and_compare_values("upgraded")
        group.operate()
        group.switch_to(old_package, DOWNGRADE)
        group.operate()
        add_and_compare_values("rolled-back")
        load.check()
    finally:
        load.stop()
    assert not group.strict or replication(group.primary())["strict_state"] == "on"


def test_an_upgrade_that_would_stop_a_backup_or_a_service_is_refused(old_package: pathlib.Path) -> None:
    (new_package,) = make_packages().glob("holdfast_*.deb")
    with Machines("db1", install=installer(old_package)) as (machine,):
        shutil.copy(new_package, machine.root / "root/new.deb")
        machine.run("systemctl start holdfast-node@6379 holdfast-sentinel@26379; mkdir -p /etc/cron.d /etc/cron.hourly; cd /etc/holdfast; "
                    """touch /etc/more.conf '/etc/last one.conf'; echo 'include /etc/mor*.conf' >>6379.conf; """
                    "echo '/srv/copy s3:holdfast-backup' >/srv/nightly.sh; echo 'cd /srv && holdfast-backup .' >/srv/copy; chmod +x /srv/copy")
        disable = "systemctl disable --now holdfast-backup@6379.timer"
        state = "systemctl show -P InvocationID holdfast-node@6379 holdfast-sentinel@26379; dpkg-query -W -f '${Status} ${Version}' holdfast"
        before = machine.run(state)
        for obstacle, named, advice, remedy in [
            ("systemctl enable holdfast-backup@6379.timer", disable, "holdfast init archive", disable),
            ("systemctl start holdfast-backup@6379.timer", disable, "holdfast init archive", disable),
            ("""echo '@hourly root flock /run/lock -c "holdfast-backup /srv"' >/etc/cron.d/db""", "/etc/cron.d/db", "holdfast init archive",
             "rm /etc/cron.d/db"),
            ("echo '@hourly root sh /srv/nightly.sh' >/etc/cron.d/db", "/srv/copy", "holdfast init archive", "rm /etc/cron.d/db"),
            ("ln -s /srv/copy /etc/cron.hourly/db", "/etc/cron.hourly/db", "holdfast init archive", "rm /etc/cron.hourly/db"),
            ("cp /srv/copy /usr/local/bin", "/usr/local/bin/copy", "holdfast init archive", "rm /usr/local/bin/copy"),
            ("echo '@hourly root holdfast-backup /srv' >/etc/cron.d/db", "/etc/cron.d/db", "holdfast init archive",
             "sed -i 's/^/# /' /etc/cron.d/db"),
            ("echo 'proxy-trunks 4' >>/etc/holdfast/proxy-6379.conf", "proxy-6379.conf", "Delete the lines",
             "sed -i /^proxy-trunks/d /etc/holdfast/proxy-6379.conf"),
            ("echo 'site-merge-version 1' >/etc/more.conf", "/etc/more.conf:1", "Delete the lines", ": >/etc/more.conf"),
            ("""echo "include '/etc/last one.conf'" >/etc/more.conf; echo 'site-merge-version 1' >'/etc/last one.conf'""",
             "/etc/last one.conf:1", "Delete the lines", ": >'/etc/last one.conf'"),
        ]:
            text = machine.run(f"{obstacle}; ! dpkg -i new.deb 2>&1")
            assert named in text and advice in text and "nightly.sh" not in text, text
            assert machine.run(state) == before
            machine.run(f"systemctl start holdfast-backup@6379; {remedy}")
        assert "This upgrade removes holdfast-backup" in machine.run("dpkg -i new.deb 2>&1; ls /var/backups/holdfast/6379/*.rdb")
        assert_running(machine, new_package, "holdfast-node@6379", "holdfast-sentinel@26379")

        text = machine.run("echo no-such-option yes >/etc/more.conf; dpkg -i new.deb 2>&1")
        assert "holdfast-node@6379.service did not start with this version" in text and "cannot save" not in text, text
