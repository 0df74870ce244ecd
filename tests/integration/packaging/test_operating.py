"""What the guides for everyday work tell operators to type."""

import os
import re

import pytest

import recommended
from client_load import PASSWORD
from guides import blocks, follow, only_block, section
from harness import poll
from machine_network import Machines, start_holdfast
from machines import Machine, available

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
BACKUPS, CLASSIC = "docs/operating/backups.md", "docs/operating/classic.md"


def test_a_new_group_on_three_hosts_can_fail_over():
    commands = only_block(CLASSIC, "Setting up").text
    with Machines("db1", "db2", "db3") as machines:
        for machine in machines:
            machine.run(commands.replace("10.0.0.1", machines[0].address))
        for machine in machines:
            machine.run("until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done")
        machines[0].run("""
            export REDISCLI_AUTH=123456
            until redis-cli info replication | grep connected_slaves:2; do sleep 0.1; done
            until redis-cli -p 26379 sentinel failover mymaster | grep OK; do sleep 0.1; done
            until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done""")
        assert "3 of 3 sentinels are up" in machines[1].run("holdfast-sentinel --status")


def load_backup(primary: Machine) -> None:
    """Types the guide's commands that replace the data with /srv/backup.rdb."""
    follow(BACKUPS, [primary], password=PASSWORD, only=[next(block.number for block in blocks(BACKUPS) if "dataset restore" in block.text)])


def test_replacing_the_primarys_files_restores_the_group():
    with Machines("db1", "db2") as machines:
        start_holdfast(machines, "appendonly yes")
        primary, replica = machines
        replica.run("until redis-cli info replication | grep master_link_status:up; do sleep 0.1; done")
        primary.run("redis-cli set cart apples; redis-cli --rdb /srv/backup.rdb; redis-cli set cart mistake")
        replica.run("until redis-cli get cart | grep mistake; do sleep 0.1; done")
        follow(CLASSIC, machines, places={"the old primary": [primary]}, only=section(CLASSIC, "Restoring by replacing files"))
        for machine in machines:
            machine.run("until redis-cli get cart | grep apples; do sleep 0.1; done")


@pytest.mark.ci
def test_a_volume_snapshot_restores_the_recommended_group() -> None:
    with Machines("db1", "db2", "db3") as members:
        for member in members:
            recommended.run_step(member, recommended.START_MEMBER, members)
            # The commands connect directly, so a failover on a slow machine would interrupt them.
            with recommended.client_on(member, 26379) as sentinel:
                sentinel.sentinel_set("mymaster", "down-after-milliseconds", 10000)
        primary = recommended.wait_complete(members)
        login = f"export REDISCLI_AUTH='{PASSWORD}'; "
        primary.run(login + """
            redis-cli -e set cart apples
            until grep -rq apples /var/lib/holdfast/6379/appendonlydir; do sleep 0.1; done
            mkdir /mnt/snapshot
            systemctl kill -s STOP holdfast-node@6379
            cp -a /var/lib/holdfast/6379 /mnt/snapshot
            systemctl kill -s CONT holdfast-node@6379
            redis-cli -e set cart mistake""")
        follow(BACKUPS, [primary], password=PASSWORD, only=section(BACKUPS, "Volume snapshots"))
        load_backup(primary)
        for member in members:
            poll(lambda: member.run(login + "redis-cli get cart", check=False) == "apples\n", 60, "the node has the snapshot's data", 0.2)


@pytest.mark.ci
def test_the_recommended_sample_becomes_a_cache() -> None:
    with Machines("db1", "db2", "db3") as members:
        for member in members:
            recommended.start_member(member, members, "--cache")
        recommended.run_step(members[0], recommended.START_PROXY, members)
        members[0].run("holdfast status --wait")
        with recommended.client_on(members[0], 7379) as client:
            poll(lambda: client.set("page", "cached"), 60, "the group accepts a write")
            expected = {"strict-mode": "no", "appendonly": "no", "save": "", "maxmemory-policy": "allkeys-lru"}
            assert {name: client.config_get(name)[name] for name in expected} == expected


def test_tuning_mends_what_check_system_finds():
    with Machines("db1") as (machine,):
        # The kernel is this machine's too, so its settings are files for once.
        machine.run("""
          mkdir /run/sys /run/net
          cp -r --no-preserve=all /proc/sys/{fs,kernel,net,vm} /run/sys 2>&1 || true
          echo 2 >/run/sys/vm/overcommit_memory
          echo 128 >/run/sys/net/core/somaxconn
          mount --bind /run/sys /proc/sys
          mkdir -p /run/net/eth0/queues/rx-0
          touch /run/net/eth0/queues/rx-0/rps_cpus
          mount --bind /run/net /sys/class/net""")
        start_holdfast([machine])
        check = "holdfast-node /etc/holdfast/6379.conf --check-system"
        before = machine.run(check, check=False)
        assert re.search("LACKING +overcommit", before) and re.search("LACKING +backlog", before), before
        follow("docs/operating/tuning.md", [machine])
        after = machine.run(check, check=False)
        assert not re.search("LACKING +(overcommit|backlog|SYN|swap)", after), after
        cores = int(machine.run("cat /sys/class/net/eth0/queues/rx-0/rps_cpus").replace(",", ""), 16)
        assert all(cores >> core & 1 for core in os.sched_getaffinity(0))


def test_client_side_caching_is_given_room():
    with Machines("db1") as (machine,):
        start_holdfast([machine])
        follow("docs/operating/client-side-caching.md", [machine])
        assert "2000000" in machine.run("redis-cli config get tracking-table-max-keys")
