"""The recommended deployment, set up by the commands of docs/operating/install.md."""

import contextlib
import uuid
from collections.abc import Iterator

import redis

from client_load import PASSWORD
from guides import blocks, section
from harness import SLOW, poll
from machines import Machine
from writer import PlainWriter  # client_load has put its directory on the path.

PAGE = "docs/operating/install.md"
START_MEMBER, START_PROXY, SHOW_STATUS, KILL_NODE = (
    block.text for block in blocks(PAGE) if block.number in section(PAGE, "A group on three hosts")
)
HTTP_PASSWORD = "abcdef"  # the guide's example


def run_step(machine: Machine, commands: str, members: list[Machine], check: bool = True) -> str:
    """Runs commands of the guide with the members' names and a real password in place of its examples."""
    names = " ".join(member.name for member in members)
    commands = commands.replace("10.0.0.1 10.0.0.2 10.0.0.3", names).replace("10.0.0.1", members[0].name)
    return machine.run(commands.replace("123456", PASSWORD), check=check)


def start(members: list[Machine], application: Machine) -> None:
    for member in members:
        run_step(member, START_MEMBER, members)
    run_step(application, START_PROXY, members)


def listening_ports(machine: Machine) -> set[int]:
    """Returns the TCP ports on which the user holdfast listens, on any address."""
    listening, user = "0A", machine.run("id -u holdfast").strip()
    sockets = (line.split() for line in machine.run("cat /proc/net/tcp*").splitlines())
    return {int(fields[1].split(":")[1], 16) for fields in sockets if (fields[3], fields[7]) == (listening, user)}


@contextlib.contextmanager
def client_on(machine: Machine, port: int = 6379) -> Iterator[redis.Redis]:
    with machine, redis.Redis("127.0.0.1", port, password=PASSWORD, socket_timeout=60 * SLOW, decode_responses=True) as client:
        yield client


def wait_complete(members: list[Machine]) -> Machine:
    """Returns the primary once all nodes are its voters, and the sentinels know exactly these members."""

    def complete() -> Machine | None:
        states = {}
        for member in members:
            with client_on(member, 26379) as sentinel:
                group = sentinel.sentinel_master("mymaster")
            if (group["num-slaves"], group["num-other-sentinels"], group["flags"]) != (2, 2, "master"):
                return None
            with client_on(member) as node:
                states[member] = node.info("replication")
        for member, own in states.items():
            if own["strict_state"] == "on" and all(str(other["strict_copy"]) in str(own["strict_record"]) for other in states.values()):
                return member
        return None

    return poll(complete, 90, "the group is complete", 0.2)


@contextlib.contextmanager
def undisturbed_client(application: Machine) -> Iterator[None]:
    """Writes through the proxy on one connection, without retries. Expects no error, and each write to be applied once."""
    with application:
        writer = PlainWriter(f"writer-{uuid.uuid4().hex[:8]}", 6379, PASSWORD, timeout=60 * SLOW)

    def wait_for_writes() -> None:
        before = writer.acknowledged()
        poll(lambda: writer.acknowledged() > before + 50, 60, "the client writes")

    try:
        wait_for_writes()
        yield
        wait_for_writes()
    finally:
        writer.stop()
    with client_on(application) as client:
        outcome = {"errors": writer.errors, "lost": writer.missing_at(client), "duplicated": writer.duplicated_at(client)}
    assert not any(outcome.values()), outcome
