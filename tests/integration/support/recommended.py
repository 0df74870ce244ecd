"""The recommended deployment, set up by the commands of docs/operating/install.md."""

import contextlib
import os
import pty
import re
import select
import subprocess
import uuid
from collections.abc import Iterator

import redis

from client_load import PASSWORD
from guides import blocks, section
from harness import SLOW, poll
from machines import Machine
from no_retry import connect  # client_load has put the directory of these two on the path.
from writer import Writer

PAGE = "docs/operating/install.md"
ON_A_MEMBER, ON_THE_APPLICATION_HOST, KILL_NODE = (
    block.text for block in blocks(PAGE) if block.number in section(PAGE, "A group on three hosts")
)
# These are for machines on which Holdfast is already installed.
_, START_MEMBER = ON_A_MEMBER.splitlines()
_, START_PROXY, SHOW_STATUS = ON_THE_APPLICATION_HOST.splitlines()


def on_terminal(machine: Machine, commands: str, password: str = PASSWORD, answer: str = "n") -> tuple[int, str]:
    """Runs commands as root on a terminal, and replies to their prompts. Returns the exit status and what the terminal showed."""
    ours, theirs = pty.openpty()
    shell = ["nsenter", "--all", "--target", str(machine.pid), "env", "-i", "HOME=/root", "LC_ALL=C.UTF-8", "TERM=dumb",
             "DEBIAN_FRONTEND=noninteractive", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-e", "-c", f"cd; {commands}"]
    process = subprocess.Popen(shell, stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True)
    os.close(theirs)
    shown = ""
    try:
        with contextlib.suppress(OSError):  # The last process has closed the terminal.
            while select.select([ours], [], [], 180 * SLOW)[0]:
                shown += os.read(ours, 65536).decode(errors="replace")
                if prompt := re.search(r"(password[^\n]*:|\[y/N\]) \Z", shown):
                    os.write(ours, f"{answer if prompt[1] == '[y/N]' else password}\n".encode())
            process.kill()
        return process.wait(), shown.replace("\r\n", "\n")
    finally:
        os.close(ours)


def run_step(machine: Machine, commands: str, members: list[Machine], check: bool = True) -> str:
    """Runs commands of the guide with the members' names in place of its examples, and types the password."""
    status, shown = on_terminal(machine, commands.replace("db1 db2 db3", " ".join(member.name for member in members)))
    assert not check or status == 0, f"on {machine.name}, exit {status}:\n{commands}\n{shown}"
    return shown


def start_member(machine: Machine, members: list[Machine], *options: str) -> str:
    return run_step(machine, " ".join([START_MEMBER, *options]), members)


def start(members: list[Machine], application: Machine) -> None:
    for member in members:
        start_member(member, members)
    run_step(application, START_PROXY, members)


def app_client(machine: Machine, port: int = 6379) -> redis.Redis:
    """Returns a single connection to the host's proxy, as the user for applications if init has made one. It never retries."""
    secret = machine.root / "etc/holdfast/app-password"
    login = {"username": "app", "password": secret.read_text().split()[0]} if secret.exists() else {"password": PASSWORD}
    with machine:
        return connect("127.0.0.1", port, **login, socket_timeout=60 * SLOW, single_connection_client=True)


def listening_ports(machine: Machine) -> set[int]:
    """Returns the TCP ports on which the user holdfast listens, on any address."""
    listening, user = "0A", machine.run("id -u holdfast").strip()
    sockets = (line.split() for line in machine.run("cat /proc/net/tcp*").splitlines())
    return {int(fields[1].split(":")[1], 16) for fields in sockets if (fields[3], fields[7]) == (listening, user)}


@contextlib.contextmanager
def client_on(machine: Machine, port: int = 6379) -> Iterator[redis.Redis]:
    with machine, redis.Redis("127.0.0.1", port, password=PASSWORD, socket_timeout=60 * SLOW, decode_responses=True) as client:
        yield client


def wait_complete(members: list[Machine], name: str = "mymaster") -> Machine:
    """Returns the primary once all nodes are its voters, and the sentinels know exactly these members."""

    def complete() -> Machine | None:
        states = {}
        for member in members:
            with client_on(member, 26379) as sentinel:
                group = sentinel.sentinel_master(name)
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
    with application:  # The writer's thread inherits the network.
        writer = Writer(f"writer-{uuid.uuid4().hex[:8]}", app_client(application), retries=False)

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
