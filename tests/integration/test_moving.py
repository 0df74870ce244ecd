"""docs/operating/moving.md as typed: from Debian's Redis and Sentinel to Holdfast and back, while clients write."""

import re
import subprocess

import pytest

from client_load import PASSWORD, Load
from guides import blocks, follow, outside
from harness import BIN, REDIS
from machine_network import Machines
from machines import available

pytestmark = pytest.mark.ours
PAGE = "docs/operating/moving.md"


def test_the_way_back_leaves_no_option_that_redis_refuses(space):
    known = space.node("redis", kind=REDIS).client().config_get("*")
    printed = subprocess.run([BIN / "holdfast-node", "--print-config"], capture_output=True, text=True, check=True).stdout
    ours = {re.match(r"(?:# )?(\S+)", line)[1] for line in printed.splitlines()} - set(known)
    ours |= {"group-members", "site-user", "site-password"}  # A node accepts these lines, but does not print them.
    removed = "".join(re.findall(r"^own=(.*)$", "".join(block.text for block in blocks(PAGE)), re.M))
    assert ours == set(re.findall(r"[a-z]+-[a-z0-9-]+", removed)), f"{PAGE} removes other options"


def start_redis(machines):
    """A group as Debian's packages make one: their conf files, and the lines that a group needs."""
    first = machines[0].address
    for machine in machines:
        with open(machine.root / "etc/redis/redis.conf", "a") as conf:
            conf.write(f'bind 0.0.0.0\nrequirepass "{PASSWORD}"\nmasterauth "{PASSWORD}"\nrepl-diskless-sync-delay 0\n')
            conf.write("" if machine is machines[0] else f"replicaof {first} 6379\n")
        conf = machine.root / "etc/redis/sentinel.conf"
        lines = f'sentinel monitor mymaster {first} 6379 2\nsentinel auth-pass mymaster "{PASSWORD}"'
        conf.write_text(re.sub("(?m)^sentinel monitor .*", lambda _: lines, conf.read_text()))
        # Without their old init scripts it takes systemctl a second less to enable and disable them.
        machine.run("rm /etc/init.d/redis-*; systemctl start redis-server redis-sentinel")
    for machine in machines:
        machine.run("until redis-cli -p 26379 sentinel ckquorum mymaster | grep '^OK 3'; do sleep 0.1; done")


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_moving_to_holdfast_and_back_loses_no_write():
    with Machines("db1", "db2", "db3") as machines:
        start_redis(machines)
        load = Load(machines)
        follow(PAGE, machines, password=PASSWORD, only=outside(PAGE, "A single node"))  # see test_package.py
        load.check()
        for machine in machines:
            running = machine.run("systemctl --plain --no-legend list-units 'redis-*' 'holdfast-*@*'")
            assert "redis-server" in running and "redis-sentinel" in running and "holdfast" not in running, running
