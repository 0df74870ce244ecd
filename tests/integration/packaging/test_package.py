"""The Debian packages, as an administrator meets them: installed, upgraded, removed and purged on a machine with systemd.

HOLDFAST_DEBIAN names the folder of another Debian system than this one (`--long` has a fresh one).
"""

import json
import re
import subprocess
import tarfile

import pytest
import yaml

from guides import blocks, section
from harness import ROOT, poll
from machines import Machine
from packages import machine_with_packages, make_packages, needs_release_build, start_group
from released_files import HERE as RELEASED

pytestmark = [pytest.mark.ours, needs_release_build]
PROJECT_VERSION = re.search(r"^project\(holdfast VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
MOVING = "docs/operating/moving.md"
FROM_REDIS, SOCKET, TO_REDIS = (block.text for block in blocks(MOVING) if block.number in section(MOVING, "A single node"))


def run(*argv, **options):
    done = subprocess.run([str(a) for a in argv], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    assert done.returncode == 0, f"{argv}: {done.returncode}\n{done.stdout}"
    return done.stdout


def test_lintian_finds_nothing():
    run("lintian", "--allow-root", "--fail-on", "error,warning", *make_packages().glob("holdfast*.deb"))


@pytest.fixture
def new_machine():
    with machine_with_packages() as machine:
        yield machine


@pytest.fixture(scope="module")
def machine():
    """With Holdfast installed, beside Redis."""
    with machine_with_packages() as machine:
        # Nothing is fetched: Debian may have a newer one by now.
        machine.run("apt-get install -y --no-upgrade ./holdfast_*.deb redis-server logrotate; systemctl stop redis-server")
        yield machine


def test_a_group_runs_by_its_units_and_lives_through_an_upgrade(new_machine):
    machine = new_machine
    machine.run(f"[ ! -e {ROOT} ] || mount -t tmpfs none {ROOT}")  # nothing needs the checkout
    machine.run("apt-get install -y ./old.deb")
    with tarfile.open(RELEASED / "0.1.0.tar.xz") as tar:  # what an earlier version has written
        tar.extractall(machine.root / "tmp", [m for m in tar.getmembers() if m.name.startswith("log/appendonlydir")])
        keys = json.load(tar.extractfile("said.json"))["log"]["0"]
    machine.run("cp -r /tmp/log /var/lib/holdfast/6379; chown -R holdfast:holdfast /var/lib/holdfast/6379")
    start_group(machine)

    def ask(command):
        return machine.run(f"redis-cli {command}").strip()

    assert ask("dbsize") == str(len(keys)) and ask("get text") == keys["text"][3]
    # The units' limits leave a node what it needs: scripts, its own addresses, its conf file.
    assert ask("""eval 'return redis.call("incr", KEYS[1])' 1 number""") == str(int(keys["number"][3]) + 1)
    machine.run("ip addr add 192.0.2.1/32 dev lo")
    assert ask("config set bind 0.0.0.0") == "OK"
    assert "a replica of itself" in ask("replicaof 192.0.2.1 6379")
    assert ask("config set maxmemory-policy allkeys-lru") == ask("config rewrite") == "OK"
    # After a failover the conf files of all instances are rewritten. dpkg must not ask about any.
    assert ask("-p 6380 config set maxmemory-policy allkeys-lfu") == ask("-p 6380 config rewrite") == "OK"

    before = machine.run("systemctl show -P MainPID 'holdfast-*'").split()
    assert "group to 0.6.0 first" in machine.run("! dpkg -i holdfast_*.deb 2>&1")
    assert machine.run("systemctl show -P MainPID 'holdfast-*'").split() == before
    units = " ".join(line.split()[0] for line in machine.run("systemctl list-units --plain --no-legend 'holdfast-*@*'").splitlines())
    machine.run(f"systemctl stop {units}; dpkg -i holdfast_*.deb; systemctl start {units}")
    before = machine.run("systemctl show -P MainPID 'holdfast-*'").split()
    machine.run("dpkg -i holdfast_*.deb")
    after = machine.run("systemctl show -P MainPID 'holdfast-*'").split()
    assert len(before) == len(after) == 6 and not set(before) & set(after)
    poll(lambda: ask("dbsize") == str(len(keys)), 60, "the data is loaded", 0.2)
    assert ask("config get maxmemory-policy").endswith("allkeys-lru")
    assert "allkeys-lfu" in machine.run("cat /etc/holdfast/replica.conf")
    assert machine.run("dpkg-query -W -f '${Version}' holdfast").split("+git")[0] == PROJECT_VERSION
    for command in ("holdfast-node --version", "holdfast-sentinel --version", "redis-cli info server", "redis-cli -p 26379 info server"):
        assert re.search(rf"holdfast[\w-]*[=: ]{re.escape(PROJECT_VERSION)}\b", machine.run(command)), command
    poll(lambda: PROJECT_VERSION in machine.run("holdfast-sentinel --status", check=False).split(), 20, "the nodes' version", 0.5)

    # All were restarted at once, so the other node may have taken over. A replica without a link gives no backup.
    poll(lambda: re.search("role:master|master_link_status:up", ask("info replication")), 60, "the node is back in its group", 0.2)
    machine.run("runuser -u holdfast -- redis-cli --rdb /var/backups/holdfast/backup.rdb")
    machine.run("dpkg --remove holdfast")
    assert machine.run("systemctl list-units --no-legend 'holdfast-*'") == ""
    machine.run("dpkg -i holdfast_*.deb")  # removed by mistake, say: what is enabled runs again
    assert len(machine.run("systemctl list-units --no-legend --state=active 'holdfast-*@*'").splitlines()) == len(before)
    assert ask("dbsize") == str(len(keys))
    machine.run("dpkg --remove holdfast")
    assert machine.run("systemctl list-units --no-legend 'holdfast-*'") == ""
    machine.run("test -e /var/lib/holdfast/6379/appendonlydir -a -e /etc/holdfast/26381.conf")
    machine.run("""
        cd /var/lib/holdfast; mkdir disk; mount -t tmpfs tmpfs disk
        dpkg --purge holdfast
        umount disk; rmdir disk /var/lib/holdfast""")
    left = machine.run("find /etc /usr /var/lib /var/log /run -name '*holdfast*'")
    assert left == ""
    assert machine.run("stat -c %U /var/backups/holdfast/backup.rdb") == "holdfast\n"


def test_a_node_takes_the_place_of_redis_and_gives_it_back(machine):
    """With a conf file as the years make them."""
    machine.run(r"""
        sed -i 's/^dir /dir\t/; s/^appendonly no/appendonly yes/; s/$/\r/' /etc/redis/redis.conf
        printf '%s\n' 'include /etc/redis/conf.d/*.conf' 'aclfile /etc/redis/users.acl' 'unixsocket /run/redis/redis-server.sock' \
            'unixsocketperm 770' >>/etc/redis/redis.conf
        mkdir /etc/redis/conf.d
        echo 'maxmemory-policy allkeys-lru' >/etc/redis/conf.d/memory.conf
        echo 'user default on nopass ~* &* +@all' >/etc/redis/users.acl
        chown -R redis:redis /etc/redis
        chmod -R o= /etc/redis
        systemctl start redis-server
        redis-cli set tea green
        redis-cli config set maxmemory 1gb
        redis-cli config rewrite""")
    machine.run(SOCKET + FROM_REDIS)
    ask = "runuser -u redis -- redis-cli -s /run/redis/redis-server.sock "
    assert machine.run(f"{ask} get tea; {ask} config get maxmemory; {ask} config get maxmemory-policy").split() == [
        "green", "maxmemory", "1073741824", "maxmemory-policy", "allkeys-lru"]
    assert "holdfast" in machine.run(f"{ask} info server")
    machine.run(f"{ask} set tea black")
    machine.run(TO_REDIS)
    assert machine.run("redis-cli get tea") == "black\n" and "holdfast" not in machine.run("redis-cli info server")
    machine.run("systemctl disable --now redis-server")


def test_logs_are_rotated(machine):
    machine.run("""
        echo "logfile /var/log/holdfast/replica.log" >>/etc/holdfast/replica.conf
        systemctl start holdfast-node@replica
        logrotate --force /etc/logrotate.d/holdfast
        redis-cli -p 6380 save""")
    assert "DB saved on disk" in machine.run("cat /var/log/holdfast/replica.log")
    assert machine.run("stat -c '%U %G %a' /var/log/holdfast/replica.log").split() == ["holdfast", "adm", "640"]


def instance(machine, name, *conf):
    (machine.root / f"etc/holdfast/{name}.conf").write_text("".join(f"{line}\n" for line in conf))
    machine.run(f"chown holdfast: /etc/holdfast/{name}.conf")
    return f"holdfast-node@{name}"


def test_a_node_starts_once_its_address_is_there(machine):
    """However long that takes: after a power cut a host may be up before its network is."""
    unit = instance(machine, "late", "port 7100", "bind 192.0.2.9")
    machine.run(f"systemctl start --no-block {unit}")
    poll(lambda: int(machine.run(f"systemctl show -P NRestarts {unit}")) > 6, 60, "more tries than systemd's usual limit", 0.5)
    machine.run("ip addr add 192.0.2.9/32 dev lo")
    poll(lambda: "active\n" == machine.run(f"systemctl is-active {unit}", check=False), 20, "the node runs", 0.2)
    machine.run(f"systemctl stop {unit}")


@pytest.mark.parametrize("role", ["node", "sentinel", "proxy"])
def test_a_mistake_in_a_conf_file_is_a_failure_that_systemd_lists(machine, role):
    instance(machine, "proxy-wrong" if role == "proxy" else "wrong", "prot 7105")
    unit = f"holdfast-{role}@wrong.service"
    machine.run(f"systemctl start {unit}", check=False)
    assert unit in machine.run("systemctl --failed")
    assert machine.run(f"systemctl show -P NRestarts {unit}; systemctl reset-failed") == "0\n"


def test_a_proxy_runs_by_its_unit_and_is_replaced_by_an_upgrade(machine):
    node = instance(machine, "behind", "port 7106")
    instance(machine, "finder", "port 7107", "sentinel monitor mymaster 127.0.0.1 7106 1")
    units = f"{node} holdfast-sentinel@finder holdfast-proxy@6379"
    socket = "/run/holdfast-proxy-6379/socket"
    machine.run(f"""
        cd /etc/holdfast
        sed -i 's/^port .*/port 7108/; s/^proxy-sentinel .*/proxy-sentinel localhost 7107/' proxy-6379.conf
        printf '%s\\n' 'unixsocket {socket}' 'logfile /var/log/holdfast/proxy-6379.log' >>proxy-6379.conf
        systemctl start {units}""")
    assert machine.run(f"redis-cli -p 7108 set key value; redis-cli -s {socket} get key; redis-cli -p 7106 get key").split() == [
        "OK", "value", "value"]
    assert "Ready to accept connections" in machine.run("cat /var/log/holdfast/proxy-6379.log")
    before = machine.run("systemctl show -P MainPID holdfast-proxy@6379")
    machine.run("dpkg -i holdfast_*.deb")
    assert machine.run("systemctl show -P MainPID holdfast-proxy@6379") not in (before, "0\n")
    poll(lambda: machine.run("redis-cli -p 7108 ping", check=False) == "PONG\n", 30, "the new proxy serves", 0.2)
    assert machine.run(f"systemctl stop {units}; systemctl show -P Result holdfast-proxy@6379") == "success\n"


def test_an_archiver_is_restarted_by_an_upgrade_and_its_archive_outlives_a_purge(new_machine: Machine) -> None:
    machine, main_pid = new_machine, "systemctl show -P MainPID holdfast-archive@mymaster"
    machine.run("apt-get install -y ./holdfast_*.deb; holdfast init archive /srv/archive localhost --password-file <(echo secret)")
    before = machine.run(main_pid)
    machine.run("dpkg -i holdfast_*.deb")
    assert machine.run(main_pid) not in (before, "0\n")
    machine.run("dpkg --purge holdfast")
    assert machine.run(f"{main_pid}; stat -c %U /srv/archive; find /etc/systemd/system -name 'holdfast*'") == "0\nholdfast\n"


def test_data_may_lie_behind_links_to_other_disks(machine):
    unit = instance(machine, "linked", "port 7101", "appendonly yes")
    use = f"systemctl start {unit}; redis-cli -p 7101 incr key; redis-cli -p 7101 save; systemctl stop {unit}"
    machine.run("mkdir -p /srv/disk/linked; chown -R holdfast: /srv/disk; ln -s /srv/disk/linked /var/lib/holdfast/linked")
    assert machine.run(use) == "1\nOK\n"
    machine.run("ls /srv/disk/linked/dump.rdb /srv/disk/linked/appendonlydir")
    machine.run("mv /var/lib/holdfast /srv/disk/all; ln -s /srv/disk/all /var/lib/holdfast")
    assert machine.run(use) == "2\nOK\n"
    machine.run("rm /var/lib/holdfast; mv /srv/disk/all /var/lib/holdfast")


def test_an_instance_waits_for_its_folder(machine):
    """A node that ran without would be empty, and so would its replicas be."""
    folder = "/var/lib/holdfast/missed"
    unit = instance(machine, "missed", "port 7103", "save 3600 1")
    machine.run(f"systemctl start {unit}; redis-cli -p 7103 set key value; systemctl stop {unit}")

    def waits(unit, folder, until):
        news = f"journalctl -u {unit} --cursor-file=/tmp/{unit}"
        machine.run(f"{news} || true; systemctl start --no-block {unit}")
        poll(lambda: f"Cannot write to {folder}" in machine.run(news, check=False), 30, "the journal names the folder", 0.2)
        assert machine.run(f"systemctl is-active {unit}", check=False) == "activating\n"
        machine.run(until)
        poll(lambda: "active\n" == machine.run(f"systemctl is-active {unit}", check=False), 30, "it runs", 0.2)

    machine.run(f"chown -R backup: {folder}")  # as `cp -a` and `rsync -a` may leave it
    waits(unit, folder, f"chown -R holdfast: {folder}")
    assert machine.run(f"redis-cli -p 7103 get key; systemctl stop {unit}") == "value\n"

    machine.run(f"mkdir -p /srv/late; mv {folder} /srv/missed; ln -s /srv/late {folder}")
    waits(unit, folder, "mount --bind /srv/missed /srv/late")
    assert machine.run(f"redis-cli -p 7103 get key; systemctl stop {unit}; umount /srv/late") == "value\n"

    machine.run("cd /etc/holdfast; sed 's/^port .*/port 7104/; s/^http-port .*//' sentinel.conf >watch.conf; chown holdfast: watch.conf")
    machine.run("mkdir /var/lib/holdfast/watch")
    waits("holdfast-sentinel@watch", "/var/lib/holdfast/watch", "chown holdfast: /var/lib/holdfast/watch")
    machine.run("systemctl stop holdfast-sentinel@watch")


def test_an_upgrade_waits_for_room_to_save_and_says_so(machine):
    unit = instance(machine, "full", "port 7102", "save 3600 1")
    folder = "/var/lib/holdfast/full"
    machine.run(f"""
        mkdir {folder}; mount -t tmpfs -o size=1m,uid=holdfast,gid=holdfast tmpfs {folder}
        systemctl start {unit}
        head -c 2M /dev/zero >{folder}/other || true
        redis-cli -p 7102 set key value
        (trap 'rm {folder}/other' EXIT; timeout 90 sh -c 'until grep -s "StatusText=.*saving failed" /tmp/said; do sleep 0.1; done') &
        dpkg -i holdfast_*.deb >/tmp/said 2>&1
        wait $! || {{ cat /tmp/said; false; }}""")
    # systemd may still be restarting it, where dpkg had to stop waiting.
    machine.run(f"timeout 60 sh -c 'until systemctl is-active {unit}; do sleep 0.2; done'")
    assert machine.run("redis-cli -p 7102 get key") == "value\n"
    machine.run(f"systemctl stop {unit}; umount {folder}")


def test_the_shell_completes_options(machine):
    def complete(*words):
        return machine.run(
            f"source /usr/share/bash-completion/completions/{words[0]}; COMP_WORDS=({' '.join(words)}); "
            f"COMP_CWORD={len(words) - 1}; _holdfast {words[0]}; echo ${{COMPREPLY[@]}}"
        ).split()

    assert complete("holdfast-node", "--check-c") == ["--check-config"]
    assert complete("holdfast-sentinel", "--log") == ["--log-format", "--log-timestamp-format", "--logfile", "--loglevel"]
    assert complete("holdfast-sentinel", "--proxy", "--proxy-h") == ["--proxy-hold-time"]
    assert complete("holdfast-node", "--appendonly", "y") == ["yes"]


def test_the_names_of_redis_are_a_package_of_their_own(machine):
    theirs = machine.run("redis-check-rdb --version")
    machine.run("apt-get install -y ./holdfast-redis_*.deb")
    assert "holdfast" in machine.run("redis-server --version") and "holdfast" in machine.run("redis-sentinel --version")
    assert machine.run("redis-check-rdb --version") != theirs
    service = yaml.safe_load(re.search(r"```yaml\n(.*?)```", (ROOT / "docs/operating/install.md").read_text(), re.S)[1])
    machine.run("install -d -o nobody -m 700 /data")  # The redis image leaves its working directory to another user.
    machine.run(f"systemd-run -p WorkingDirectory=/data -p User={service['user']} {service['command']} --port 7300")
    machine.run("timeout 20 sh -c 'until redis-cli -p 7300 ping; do sleep 0.2; done'; redis-cli -p 7300 shutdown")
    machine.run("apt-get install -y --allow-downgrades -o Dpkg::Options::=--force-confold ./old.deb")  # another version of holdfast alone
    assert "holdfast" in machine.run("redis-server --version")
    machine.run("dpkg --purge holdfast-redis")
    assert machine.run("redis-check-rdb --version") == theirs
