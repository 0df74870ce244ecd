"""docs/operating/moving.md as typed: from Debian's Redis and Sentinel to Holdfast and back, while clients write."""

import re
import subprocess

import pytest
import redis

import recommended
from client_load import PASSWORD, Load
from guides import blocks, follow, section
from harness import BIN, REDIS, Workspace, poll
from machine_network import Machines
from machines import Machine, available
from writer import PlainWriter  # client_load has put its directory on the path.

pytestmark = pytest.mark.ours
PAGE = "docs/operating/moving.md"
TO_CLASSIC = {block.number for block in blocks(PAGE) if block.place in ("the joined primary", "every member")}
TO_REDIS = section(PAGE, "Rolling back") - TO_CLASSIC  # test_package.py runs the commands for a single node.


def test_the_way_back_leaves_no_option_that_redis_refuses(space):
    known = space.node("redis", kind=REDIS).client().config_get("*")
    printed = subprocess.run([BIN / "holdfast-node", "--print-config"], capture_output=True, text=True, check=True).stdout
    ours = {re.match(r"(?:# )?(\S+)", line)[1] for line in printed.splitlines()} - set(known)
    ours |= {"group-members", "site-user", "site-password"}  # A node accepts these lines, but does not print them.
    removed = "".join(re.findall(r"^own=(.*)$", "".join(block.text for block in blocks(PAGE)), re.M))
    assert ours == set(re.findall(r"[a-z]+-[a-z0-9-]+", removed)), f"{PAGE} removes other options"


def test_the_way_back_leaves_no_option_that_redis_sentinel_refuses(space: Workspace) -> None:
    known = space.node("redis", kind=REDIS).client().config_get("*")
    printed = subprocess.run([BIN / "holdfast-sentinel", "--print-config"], capture_output=True, text=True, check=True).stdout
    (script,) = re.findall(r"sed -E '([^']*)' /etc/holdfast/26379.conf", "".join(block.text for block in blocks(PAGE)))
    left = subprocess.run(["sed", "-E", script], input=re.sub("(?m)^# ", "", printed), capture_output=True, text=True, check=True).stdout
    replaced_earlier = {"group-name", "group-members", "group-size", "state-dir", "requirepass-file", "masterauth-file"}
    assert {line.split()[0] for line in left.splitlines()} - set(known) == replaced_earlier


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
        follow(PAGE, machines, password=PASSWORD, only=section(PAGE, "A Sentinel group") | TO_REDIS)
        load.check()
        assert_only_redis_runs(machines)


def assert_only_redis_runs(machines: list[Machine]) -> None:
    for machine in machines:
        running = machine.run("systemctl --plain --no-legend list-units 'redis-*' 'holdfast-*@*'")
        assert "redis-server" in running and "redis-sentinel" in running and "holdfast" not in running, running


def primary_among(members: list[Machine]) -> Machine:
    with recommended.client_on(members[0], 26379) as sentinel:
        address = sentinel.sentinel_master("mymaster")["ip"]
    return next(member for member in members if member.address == address)


@pytest.mark.ci
@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_the_recommended_deployment_returns_to_redis_while_clients_write() -> None:
    with Machines("db1", "db2", "db3", "app") as (*members, application):
        recommended.start(members, application)
        primary = recommended.wait_complete(members)
        for member in members:
            member.run("rm /etc/init.d/redis-*")  # See start_redis().
        with recommended.client_on(application) as client:  # These changes are in no config file.
            client.execute_command("ACL", "SETUSER", "billing", "on", ">secret", "~billing:*", "+@read")
            client.config_set("maxmemory", 123_000_000)
        in_order = [*(member for member in members if member is not primary), primary]
        with application:
            writer = PlainWriter("throughout", 6379, PASSWORD)

        def wait_for_writes() -> None:
            before = writer.acknowledged()
            poll(lambda: writer.acknowledged() > before + 50, 60, "the proxy's client writes")

        try:
            with recommended.undisturbed_client(application):
                follow(PAGE, members, password=PASSWORD, only=TO_CLASSIC, places={"the joined primary": [primary], "every member": in_order})
            follow(PAGE, members, password=PASSWORD, only=TO_REDIS)
            wait_for_writes()
        finally:
            writer.stop()
        assert_only_redis_runs(members)
        with recommended.client_on(application) as client:
            assert "holdfast_version" not in client.info("server")
            assert (writer.missing_at(client), writer.duplicated_at(client)) == (0, 0)
        for member in members:
            with member, redis.Redis("127.0.0.1", username="billing", password="secret") as billing:
                assert billing.get("billing:1") is None
            with recommended.client_on(member) as node:
                assert node.info("memory")["maxmemory"] == 123_000_000

        primary = primary_among(members)
        primary.run("systemctl stop redis-server")
        poll(lambda: primary_among(members) is not primary, 90, "Redis's sentinels fail over", 0.5)
