"""`holdfast init archive` and the archiver's unit, on hosts with systemd."""

import json

import pytest

import recommended
from client_load import PASSWORD
from harness import Workspace, poll
from machine_network import Machines
from machines import Machine, available
from s3_server import S3Server, rclone_program

pytestmark = [pytest.mark.ours, pytest.mark.ci, pytest.mark.skipif(available() is not None, reason=str(available()))]
UNIT, MEMBERS = "holdfast-archive@shop", "db1 db2 db3"
STATE = f"systemctl show -p MainPID {UNIT}; stat -c '%n %s %U %a' /etc/holdfast/*; cat /etc/holdfast/*.conf; ls /etc/systemd/system"


def start_group(members: list[Machine]) -> None:
    for member in members:
        member.run(f"holdfast init member {MEMBERS} --group shop --password-file <(echo '{PASSWORD}')")
    members[0].run("holdfast status --wait --timeout 120")


def wait_restorable(machine: Machine) -> None:
    """Waits until the host's archive lists a second."""
    try:
        poll(lambda: '"first"' in machine.run("holdfast backup list --json", check=False), 60, "the archive has a snapshot", 0.3)
    finally:
        print(machine.run(f"journalctl --no-pager -u {UNIT}"))
    assert {span["group"] for span in json.loads(machine.run("holdfast backup list --json"))["spans"]} == {"shop"}


def refused(machine: Machine, command: str) -> str:
    before = machine.run(STATE)
    text = machine.run(f"! {command}")
    assert machine.run(STATE) == before, text
    return text


def test_a_member_archives_to_a_disk_and_then_through_rclone() -> None:
    rclone_program()
    with Machines("db1", "db2", "db3") as members:
        start_group(members)
        host, init = members[0], f"holdfast init archive '/srv/disk/our backups/shop' {MEMBERS}"
        host.run("mkdir /srv/disk /srv/real; echo '/srv/real /srv/disk none bind,noauto' >/etc/fstab")
        assert "Run: mount /srv/disk" in refused(host, init)
        host.run("mount /srv/disk; : >/etc/fstab")
        assert "cannot write to /srv/disk" in refused(host, f"holdfast init archive /srv/disk {MEMBERS}")
        assert "no group named shpo" in refused(host, f"{init} --group shpo --password-file /etc/holdfast/password")
        assert f"Started {UNIT}" in host.run(init)
        wait_restorable(host)
        assert host.run(init) == "Nothing needs to change.\n"
        assert f"{UNIT} is running" in host.run("holdfast doctor")

        # Without its disk, the archiver waits, even if the directory below the mount point would accept its files.
        host.run(f"""
            systemctl stop {UNIT}; umount /srv/disk
            mkdir -p '/srv/disk/our backups/shop'; chown -R holdfast: /srv/disk
            systemctl start --no-block {UNIT}""")
        poll(lambda: "/srv/disk is not a mountpoint" in host.run(f"journalctl -u {UNIT}"), 30, "the journal names the disk", 0.2)
        assert "no longer mounted" in host.run(f"! {init}")
        assert host.run("find /srv/disk -type f") == ""
        host.run("mount --bind /srv/real /srv/disk")
        poll(lambda: host.run(f"systemctl is-active {UNIT}", check=False) == "active\n", 30, "the archiver starts", 0.2)

        # A mount that fails at first, as a network disk does when it is late, is tried again.
        host.run(f"""
            systemctl stop {UNIT}; umount /srv/disk
            echo 'nas /srv/disk absentfs noauto' >/etc/fstab; systemctl daemon-reload
            systemctl start --no-block {UNIT}""")
        poll(lambda: "absentfs" in host.run("journalctl -u srv-disk.mount"), 30, "the mount fails", 0.2)
        host.run("echo '/srv/real /srv/disk none bind,noauto' >/etc/fstab; systemctl daemon-reload")
        poll(lambda: host.run(f"systemctl is-active {UNIT}", check=False) == "active\n", 60, "the archiver starts again", 0.2)

        # If systemd cannot say which units run, init must not conclude that none needs a restart.
        assert "could not list its running units" in refused(host, f"(mkdir -p broken; ln -sf /bin/false broken/systemctl; PATH=broken:$PATH {init})")

        # The new location gets a snapshot of its own, and the service only the remote that it needs.
        host.run("rclone config create private alias remote=/etc; rclone config create sealed crypt remote=/srv/sealed password=secret")
        init = f"holdfast init archive sealed:shop {MEMBERS}"
        assert "The archive is now in /srv/disk" in refused(host, init)
        assert f"Restarted {UNIT}" in host.run(f"{init} --yes")
        assert host.run("stat -c '%U %a' /etc/holdfast/rclone.conf; grep '^\\[' /etc/holdfast/rclone.conf") == "holdfast 640\n[sealed]\n"
        with recommended.client_on(recommended.wait_complete(members, "shop")) as client:  # An idle group is stored only rarely.
            poll(lambda: client.incr("writes") and '"first"' in host.run("holdfast backup list --json", check=False), 60, "a second is stored", 0.5)
        host.run("holdfast backup verify")


@pytest.mark.long
def test_another_host_archives_to_a_bucket_and_undoes_a_flush(space: Workspace) -> None:
    with Machines("db1", "db2", "db3", "vault") as (*members, host):
        start_group(members)
        with host:
            s3 = S3Server(space)
        (host.root / "root/right.conf").write_text(s3.config_text())
        (host.root / "root/wrong.conf").write_text(s3.config_text("wrong"))
        init = f"holdfast init archive store:backups/shop {MEMBERS} --group shop --password-file <(echo '{PASSWORD}')"
        assert "no remote 'store'" in refused(host, init)
        assert "rclone: " in refused(host, f"{init} --rclone-config wrong.conf")
        host.run("mv /usr/bin/rclone /usr/bin/away")
        assert "apt install rclone" in refused(host, f"{init} --rclone-config right.conf")
        host.run(f"mv /usr/bin/away /usr/bin/rclone; {init} --rclone-config right.conf --keep-days 30; rm right.conf")
        wait_restorable(host)
        assert host.run(f"holdfast init archive store:backups/shop {MEMBERS}") == "Nothing needs to change.\n"
        assert recommended.listening_ports(host) == {9349}
        host.run("holdfast status; holdfast doctor")

        with recommended.client_on(recommended.wait_complete(members, "shop")) as client:
            client.set("tea", "green")
            client.flushall()
            poll(lambda: json.loads(host.run("holdfast backup list --json"))["flushes"], 60, "the archive has the flush", 0.3)
            host.run("holdfast backup restore --before-flush --yes")
            assert client.get("tea") == "green"

        assert f"Restarted {UNIT}" in host.run("holdfast init proxy db1 db2 --group shop")
        host.run("! grep db3 /etc/holdfast/archive-shop.conf")
        s3.process.stop()
        assert "A trial upload to store:backups/shop has failed" in host.run("! holdfast doctor")
