"""The holdfast command on hosts with systemd: init, and the troubles that status and doctor must explain.

test_package_smoke.py follows the installation guide, and test_maintenance.py replaces a member.
"""

import contextlib
import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

import recommended
from certificates import Certificates
from client_load import PASSWORD
from harness import poll, time_limit
from machine_network import Machines
from machines import Machine, available
from recommended import on_terminal

pytestmark = [pytest.mark.ours, pytest.mark.ci, pytest.mark.skipif(available() is not None, reason=str(available()))]
INIT = "holdfast init member db1 db2 db3"
STATE = "systemctl show -p MainPID -p NRestarts 'holdfast-*@*'; stat -c '%n %i %y' /etc/holdfast/*"


def explained(machine: Machine, command: str, pattern: str) -> str:
    """Waits until the command fails with this explanation, which may take a new user at most ten seconds."""
    start, last = time.monotonic(), []

    def explains() -> bool:
        last[:] = on_terminal(machine, f"holdfast {command}")
        return last[0] != 0 and re.search(pattern, " ".join(last[1].split())) is not None

    try:
        poll(explains, 30, f"holdfast {command} on {machine.name} says {pattern!r}", 0.2)
    finally:
        print(f"{machine.name}: holdfast {command}, after {time.monotonic() - start:.1f} s:\n{last[1]}")
    time_limit(time.monotonic() - start < 10)
    return last[1]


def wait_sound(*machines: Machine) -> None:
    for machine in machines:
        machine.run("holdfast status --wait --timeout 120")
        poll(lambda: machine.run("holdfast doctor", check=False).endswith("No problems found.\n"), 60, f"doctor finds nothing on {machine.name}", 0.2)


@contextlib.contextmanager
def running_group() -> Iterator[list[Machine]]:
    with Machines("db1", "db2", "db3", "app") as machines:
        machines[2].run("mount -t tmpfs -o size=64m,uid=holdfast,gid=holdfast tmpfs /var/lib/holdfast")
        for machine in machines:  # Debian's installer gives a host's own name this address.
            machine.run(f"sed 's/^{machine.address} /127.0.1.1 /' /etc/hosts >/tmp/hosts; cat /tmp/hosts >/etc/hosts")
        recommended.start(machines[:3], machines[3])
        wait_sound(*machines)
        yield machines


def test_the_mistakes_of_a_first_installation_are_explained_and_corrected() -> None:
    with Machines("db1", "db2", "db3") as (db1, db2, db3):
        # A mistyped name
        status, text = on_terminal(db1, "holdfast init member db1 db2 bd3")
        assert status == 1 and "bd3 does not resolve" in text and not (db1.root / "etc/holdfast/password").exists(), text
        status, text = on_terminal(db1, "holdfast init member db1 db2 bd3", password="", answer="y")
        password = (db1.root / "etc/holdfast/password").read_text().strip()
        assert status == 0 and len(password) == 32 and password in text, text
        explained(db1, "doctor", "bd3 does not resolve. If it is mistyped")
        explained(db1, "status", "bd3.*resolve")
        db1.run(INIT)

        # A host on which nothing runs yet
        explained(db1, "doctor", "db2 refuses connections on ports 6379 and 26379")
        assert on_terminal(db2, INIT, password)[0] == 0

        # A wrong password
        status, text = on_terminal(db3, INIT, "wrong")
        assert status == 1 and "db1 rejects the password" in text, text
        assert on_terminal(db3, INIT, "wrong", "y")[0] == 0
        explained(db3, "doctor", "db1 rejects the password in /etc/holdfast/password")
        explained(db1, "status", "db3.*password")
        status, text = on_terminal(db3, f"{INIT} --ask-password", password, "y")
        assert status == 0, text
        wait_sound(db1, db2, db3)
        assert len({member.run("cat /etc/holdfast/*password; grep -v '^#' /etc/holdfast/*6379.conf") for member in (db1, db2, db3)}) == 1

        # A proxy on the node's port
        assert "its node needs port 6379" in db1.run("holdfast init proxy db1 db2 db3 --port 6379", check=False)
        db1.run("""
            sed '/^proxy-sentinel/d' /usr/share/holdfast/recommended/proxy.conf >/etc/holdfast/proxy-6379.conf
            echo proxy-sentinel db1 26379 >>/etc/holdfast/proxy-6379.conf
            systemctl enable --now holdfast-proxy@6379 || true""")
        explained(db1, "doctor", "holdfast-proxy@6379 both use port 6379. Change the port in /etc/holdfast/proxy-6379.conf")


def test_the_troubles_of_a_running_group_are_explained() -> None:
    with running_group() as (db1, db2, db3, application):
        # An unreadable password file
        db2.run("chown root: /etc/holdfast/password; chmod 600 /etc/holdfast/password")
        explained(db2, "doctor", "no access to /etc/holdfast/password.*chown holdfast: /etc/holdfast/password")
        for program, config in (("node", 6379), ("sentinel", 26379)):
            text = db2.run(f"cd /var/lib/holdfast/{config}; ! holdfast-{program} /etc/holdfast/{config}.conf --check-config")
            assert "the user holdfast, which cannot read /etc/holdfast/password" in text
        db2.run("chown holdfast: /etc/holdfast/password")
        assert "with sudo" in db2.run("! setpriv --reuid nobody --regid nogroup --clear-groups holdfast status")

        # A password that changes while status runs
        application.run("echo wrong >pw; holdfast status --watch --password-file pw >watch.txt 2>&1 & echo $! >watch.pid")
        poll(lambda: "reject" in application.run("cat watch.txt", check=False), 30, "the watch reports the wrong password", 0.2)
        application.run("cat /etc/holdfast/password >pw")
        poll(lambda: "healthy" in application.run("cat watch.txt"), 30, "the watch uses the new password", 0.2)
        application.run("kill $(cat watch.pid)")

        # The files of a pod of the chart
        application.run("""
            systemctl disable --now holdfast-proxy@6379
            mkdir /etc/holdfast/config
            printf '%s\\n' 'group-name mymaster' 'group-members db1 discovery:0' 'requirepass-file /etc/holdfast/password' \\
              >/etc/holdfast/config/sentinel.conf""")
        assert "db3" in application.run("holdfast status", check=False)
        application.run("systemctl enable --now holdfast-proxy@6379")

        # A port that a firewall closes
        db2.run("ip rule add to 10.78.0.0/24 sport 26379 blackhole")
        explained(application, "doctor", "sentinel of db2 does not reply on port 26379. Check that db2 is up, and that no firewall")
        explained(db1, "status", "degraded.*db2")
        db2.run("ip rule del to 10.78.0.0/24 sport 26379 blackhole")
        wait_sound(db1)

        # A stopped host, which is the first one that the proxy lists
        db1.run("ip link set eth0 down; systemctl stop holdfast-node@6379 holdfast-sentinel@26379")
        explained(application, "status", "degraded.*db1")
        explained(application, "doctor", "db1 does not reply")
        db1.run("ip link set eth0 up")
        explained(db1, "doctor", "holdfast-node@6379 is not running")
        explained(db1, "status", "degraded.*This is the view of db[23]")
        db1.run(INIT)
        wait_sound(db1)

        # A full disk
        db3.run("cat /dev/zero >/var/lib/holdfast/filler || true")
        explained(db3, "doctor", "The disk of /var/lib/holdfast/6379 is full")


def test_the_user_for_applications_works_but_cannot_administer() -> None:
    with running_group() as (*members, application):
        for machine in (members[0], application):
            before = machine.run(STATE)
            assert machine.run("holdfast init proxy db1 db2 db3" if machine is application else INIT) == "Nothing needs to change.\n"
            assert machine.run(STATE) == before
            assert set(machine.run("stat -c '%U %a' /etc/holdfast/*").splitlines()) == {"holdfast 640"}

        app = recommended.app_client(application)
        with application:
            assert app.client_setname("worker") and app.info("server") and app.client_list() and app.role()
            assert app.eval("redis.call('lpush', KEYS[1], 1) return redis.call('publish', 'news', 1)", 1, "jobs") == 0
            assert app.blpop("jobs", 1) and app.keys() == []
            listener = app.pubsub()
            listener.subscribe("_private", "__keyevent@0__:expired")
            listener.psubscribe("/0.celeryev/*")
            assert [listener.get_message(timeout=30)["data"] for _ in range(3)] == [1, 2, 3]
            assert app.publish("/0.celeryev/worker", "up") == 1
            for command in ("PUBLISH __sentinel__:hello x", "SUBSCRIBE __sentinel__:hello", "CONFIG SET maxmemory 1", "ACL SETUSER x",
                            "REPLICAOF NO ONE", "FAILOVER", "SHUTDOWN", "CLIENT PAUSE 1", "DATASET RESTORE x", "SETTINGS RESET ALL"):
                with pytest.raises(redis.exceptions.NoPermissionError):
                    app.execute_command(*command.split())
            with pytest.raises(redis.ResponseError, match="channel"):
                app.eval("return redis.call('publish', '__sentinel__:hello', 'x')", 0)
        assert "WRONGPASS" in application.run("redis-cli -h db1 -p 26379 --user app --pass $(cat /etc/holdfast/app-password) ping")

        # A second password restarts each node, and new names reload the proxy.
        with recommended.undisturbed_client(application):
            for member in members:
                assert "Restarted holdfast-node@6379" in member.run(f"echo next >>/etc/holdfast/app-password; {INIT}")
            assert "Reloaded holdfast-proxy@6379" in application.run("holdfast init proxy db1 db2")
        assert "PONG" in application.run("redis-cli --user app --pass next ping")

        # A replica whose file has never declared the user, and which alone has one with fewer permissions
        members[0].run("""
            holdfast switchover db2; holdfast status --wait --timeout 120
            sed -i '/^user app/d; /^# The user for applications/d' /etc/holdfast/6379.conf
            redis-cli -a "$(cat /etc/holdfast/password)" acl setuser app -flushall""")
        assert "has its own permissions on db1" in members[0].run(f"! {INIT}")


def test_init_waits_briefly_until_its_node_may_be_restarted() -> None:
    with running_group() as (_, member, other, _), ThreadPoolExecutor() as background:
        other.run("systemctl kill --signal STOP holdfast-sentinel@26379")
        poll(lambda: "Do not stop a host now" in member.run("holdfast status", check=False), 60, "the sentinel is missed", 0.2)
        assert member.run(INIT) == "Nothing needs to change.\n"

        member.run("echo next >>/etc/holdfast/app-password; touch /tmp/init.log")
        before = member.run(STATE)
        assert "no host should be stopped now" in member.run(f"! {INIT}") and member.run(STATE) == before

        init = background.submit(member.run, f"{INIT} >/tmp/init.log 2>&1", check=False)
        poll(lambda: init.done() or "Waiting." in member.run("cat /tmp/init.log"), 60, "init waits", 0.05)
        other.run("systemctl kill --signal CONT holdfast-sentinel@26379")
        init.result()
        assert "Restarted holdfast-node@6379" in member.run("cat /tmp/init.log")


def test_new_names_add_and_remove_a_member() -> None:
    with Machines("db1", "db2", "db3", "db4", "app") as (*members, new, application):
        recommended.start(members, application)
        wait_sound(application)
        with recommended.undisturbed_client(application):
            for member in (new, *members):
                recommended.start_member(member, [*members, new])
            wait_sound(new, *members)
            old = members.pop()
            old.run(f"holdfast switchover {old.name}; holdfast status --wait")
            members.append(new)
            assert "leaves the group" in recommended.run_step(old, INIT, members, check=False)
            assert "has left the group" in recommended.start_member(old, members, "--yes")
            for member in members:
                recommended.start_member(member, members)
            recommended.run_step(application, recommended.START_PROXY, members)
            wait_sound(*members, application)
            recommended.wait_complete(members).run(recommended.KILL_NODE)
        assert old.run("systemctl is-enabled holdfast-node@6379", check=False) == "disabled\n"
        assert (old.root / "var/lib/holdfast/6379/appendonlydir").exists()


def test_init_sets_up_tls_and_asks_before_it_takes_over_a_node() -> None:
    with Machines("db1", "db2", "db3") as members:
        first = members[0]
        files = Certificates(first.root / "root")
        for member in members:
            (member.root / "root/pw").write_text(f"\ufeff{PASSWORD} \r\n")
            for name in ("ca.crt", "server.crt", "server.key"):
                (member.root / "root" / name).write_bytes((files.folder / name).read_bytes())
        first.run("echo maxclients 500 >>/etc/holdfast/6379.conf; systemctl enable --now holdfast-node@6379; redis-cli set tea green")
        init = f"{INIT} --password-file pw --tls-ca ca.crt --tls-cert server.crt --tls-key server.key"
        before = first.run(STATE)
        text = first.run(f"! {init}")
        assert "has been edited" in text and "already has a node with data" in text and first.run(STATE) == before, text
        first.run(f"! {init} --tls-key client.key --yes")
        assert first.run(STATE) == before

        first.run(f"{init} --yes; grep 'maxclients 500' /etc/holdfast/6379.conf.before-init")
        for member in members[1:]:
            member.run(init.replace("--password-file pw", "--password-file <(cat pw)"))
        first.run("holdfast init proxy db1 db2 db3")
        wait_sound(*members)
        assert recommended.app_client(first, 7379).get("tea") == b"green"
        assert "PONG" not in first.run(f"redis-cli -a '{PASSWORD}' ping", check=False)
        assert "db2 is" in first.run("holdfast switchover db2")
        first.run("holdfast init archive /srv/archive db1 db2 db3")
        poll(lambda: '"first"' in first.run("holdfast backup list --json", check=False), 60, "the archiver has a snapshot", 0.3)

        # A proxy that was set up before the members had TLS
        first.run("sed -i /^tls-/d /etc/holdfast/proxy-7379.conf; systemctl restart holdfast-proxy@7379")
        explained(first, "doctor", "proxy on port 7379 serves no clients.*The members use TLS")
        first.run("holdfast init proxy db1 db2 db3")
        wait_sound(first)

        # Renewals with a certificate of another authority, and with a good one
        Certificates(files.folder, "other")
        before = first.run(STATE)
        assert "The members would reject server.crt" in first.run(f"! {init} --yes")
        assert "shares the member's TLS files" in first.run(f"! {init.replace('member', 'proxy')} --yes")
        assert "add --yes" in first.run(f"! {init.replace('ca.crt', 'other.crt')}")
        assert first.run(STATE) == before
        files.sign("server")
        assert "Wrote /etc/holdfast/node.crt" in first.run(init)


@pytest.mark.long
def test_an_application_host_uses_two_groups() -> None:
    with Machines("db1", "db2", "db3", "app", "c1", "c2", "c3") as machines:
        members, application, caches = machines[:3], machines[3], machines[4:]
        recommended.start(members, application)
        for cache in caches:
            cache.run("holdfast init member c1 c2 c3 --cache --group cache --password-file <(echo another-password)")
        assert "another --port" in application.run("! holdfast init proxy c1 c2 c3")
        status, text = on_terminal(application, "holdfast init proxy c1 c2 c3 --group cache --port 6380", "another-password")
        assert status == 0 and "proxy-6380.app-password" in text, text
        application.run("systemctl restart holdfast-proxy@6379; holdfast status --group cache --wait --timeout 120")
        wait_sound(application)
        assert "proxy on port 6380 reaches the primary" in application.run("holdfast doctor --group cache")
        assert "OK" in application.run("redis-cli -p 6380 --user app --pass $(cat /etc/holdfast/proxy-6380.app-password) set tea green")
        assert recommended.app_client(application).get("tea") is None
        application.run("echo wrong >/etc/holdfast/proxy-6380.app-password")
        assert "rejects a password in" in application.run("holdfast doctor --config /etc/holdfast/proxy-6380.conf", check=False)
