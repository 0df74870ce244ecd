"""The commands of docs/operating/backups.md, typed on hosts with systemd."""

import datetime
import json
import os
import signal
import time

import pytest

import recommended
from archive import next_second
from client_load import PASSWORD
from guides import blocks
from harness import Workspace, poll, time_limit
from machine_network import Machines
from machines import Machine, available
from s3_server import ACCESS_KEY, SECRET_KEY, S3Server
from writer import Writer  # client_load has put its directory on the path.

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
PAGE = "docs/operating/backups.md"
LOGIN = f"export REDISCLI_AUTH='{PASSWORD}'\n"
MEMBERS = ("db1", "db2", "db3")
CARTS = {f"cart:{number}": f"apples {number}" for number in range(500)}


def type_block(machine: Machine, marker: str, values: dict[str, str] | None = None) -> str:
    """Types the first block that has the marker, with these values in place of its examples, and answers its question with yes."""
    text = next(block.text for block in blocks(PAGE) if marker in block.text)
    for example, value in (values or {}).items():
        assert example in text, f"the block has no {example}:\n{text}"
        text = text.replace(example, value)
    status, shown = recommended.on_terminal(machine, LOGIN + text, answer="y")
    print(f"{machine.name}# {text}{shown}")
    assert status == 0, shown
    return shown


def define_remote(machine: Machine, s3: S3Server) -> None:
    type_block(machine, "[store]", {"https://s3.example.com": s3.endpoint, "ACCESS-KEY": ACCESS_KEY, "SECRET-KEY": SECRET_KEY})


def start_group(members: list[Machine]) -> Machine:
    """Returns the primary. A failover on a slow machine would interrupt the commands that connect to it directly."""
    for member in members:
        recommended.start_member(member, members)
        with recommended.client_on(member, 26379) as sentinel:
            sentinel.sentinel_set("mymaster", "down-after-milliseconds", 30_000)
    return recommended.wait_complete(members)


def listing(machine: Machine) -> dict:
    return json.loads(machine.run("holdfast backup list --json", check=False))


def newest_second(machine: Machine) -> int:
    return max((span["last"] for span in listing(machine)["spans"]), default=0)


def archive_writes(machine: Machine) -> int:
    """Returns a second that the archive has, with all writes to this host's node so far. Its flushes only close segments early."""

    def flush_and_list() -> dict:
        machine.run(LOGIN + "redis-cli -e -n 9 set unused 1; redis-cli -e -n 9 flushdb")
        return listing(machine)

    second = next_second()
    poll(lambda: any(flush["time"] >= second for flush in flush_and_list()["flushes"]), 90, "the archiver has caught up", 0.5)
    second = next_second()
    poll(lambda: any(span["last"] >= second for span in flush_and_list()["spans"]), 90, f"the second {second} is archived", 0.5)
    return second


def as_typed(second: int) -> dict[str, str]:
    zone = datetime.timezone(datetime.timedelta(hours=1))
    return {"2027-01-03 09:41 +01:00": datetime.datetime.fromtimestamp(second, zone).strftime("%Y-%m-%d %H:%M:%S +01:00")}


@pytest.mark.ci
def test_one_command_undoes_a_flush_while_the_application_writes_on() -> None:
    with Machines(*MEMBERS, "app") as (*members, app):
        primary = start_group(members)
        recommended.run_step(app, recommended.START_PROXY, members)
        poll(lambda: recommended.app_client(app).mset(CARTS), 60, "the application writes")
        primary.run("mkdir -p /mnt/backups")
        type_block(primary, "/mnt/backups")
        poll(lambda: newest_second(primary), 60, "the archive has a base", 0.2)
        with recommended.client_on(app) as client:
            with app:
                writer = Writer("writer", recommended.app_client(app), retries=False)
            try:
                poll(lambda: writer.acknowledged() > 50, 60, "the application writes")
                client.set("order", "just before the flush")
                client.flushall()
                client.mset({"cart:1": "written after the flush", "new": "key"})
                poll(lambda: listing(primary)["flushes"], 60, "the flush is archived", 0.2)
                assert "cart:1" in type_block(primary, "--before-flush")
            finally:
                writer.stop()
            assert (writer.errors, writer.missing_at(client), writer.duplicated_at(client)) == (0, 0, 0)
            expected = CARTS | {"order": "just before the flush", "cart:1": "written after the flush", "new": "key"}
            assert dict(zip(expected, client.mget(list(expected)))) == expected

            second = archive_writes(primary)
            client.mset({"cart:2": "mistake", "order": "later", "later": "key"})
            type_block(primary, "--keys", as_typed(second))
            assert client.mget("cart:2", "order") == [CARTS["cart:2"], "later"]
        type_block(primary, "backup verify")
        type_block(primary, "--output /srv/backup.rdb", as_typed(second))
        type_block(primary, "install -o holdfast")
        assert primary.run(LOGIN + "redis-cli mget order later") == "just before the flush\n\n"


@pytest.mark.long
def test_a_new_group_is_restored_from_the_bucket_alone(space: Workspace) -> None:
    with Machines("old1", "old2", "old3", *MEMBERS, "store") as machines:
        old, new, store = machines[:3], machines[3:6], machines[6]
        with store:
            s3 = S3Server(space, store.address)
        primary = start_group(old)
        define_remote(old[2], s3)
        type_block(old[2], "init archive store:", {"db1 db2 db3": "old1 old2 old3"})
        poll(lambda: newest_second(old[2]), 60, "the archive has a base", 0.2)
        with recommended.client_on(primary) as client:
            client.mset(CARTS)
            client.execute_command("ACL", "SETUSER", "reporter", "on", ">secret", "~*", "+get")

            def written_until(second: int) -> bool:
                client.set("clock", time.time())
                return newest_second(old[2]) >= second

            second = next_second() + 15
            poll(lambda: written_until(second), 120, "the bucket has the writes", 0.2)
            end = time.time() + 8  # The hosts are lost shortly before the next upload.
            while time.time() < end:
                client.set("clock", time.time())
        for machine in old:
            os.kill(machine.pid, signal.SIGKILL)  # The machine's files were only in its memory.

        primary = start_group(new)
        define_remote(primary, s3)
        type_block(primary, "--at latest")
        for member in new:
            with recommended.client_on(member) as client:
                poll(lambda: client.mget(list(CARTS)) == list(CARTS.values()), 60, f"{member.name} has the data")
                poll(lambda: "reporter" in client.execute_command("ACL", "USERS"), 60, f"{member.name} has the user")
                lost = end - float(client.get("clock"))
        print(f"The last {lost:.1f} s of writes were lost.")
        time_limit(lost <= 15)
        assert archive_writes(primary) > end and listing(primary)["spans"][0]["first"] < second


@pytest.mark.long
def test_an_encrypted_archive_reveals_nothing_and_restores(space: Workspace) -> None:
    with Machines(*MEMBERS, "store") as (*members, store):
        with store:
            s3 = S3Server(space, store.address)
        primary = start_group(members)
        primary.run(LOGIN + "redis-cli -e set card confidential")
        define_remote(primary, s3)
        type_block(primary, "crypt")
        second = archive_writes(primary)
        with store:
            stored = s3.rclone("cat", "store:backups")
        assert stored.startswith(b"RCLONE") and b"confidential" not in stored
        primary.run(LOGIN + f"redis-cli -e del card; holdfast backup restore --at @{second} --yes")
        assert primary.run(LOGIN + "redis-cli get card") == "confidential\n"


@pytest.mark.long
def test_debians_redis_is_archived_and_restored(space: Workspace) -> None:
    with Machines("db1") as (machine,):
        with machine:
            define_remote(machine, S3Server(space))
        machine.run(LOGIN + """
            redis-server --daemonize yes --requirepass "$REDISCLI_AUTH" --dir /tmp --repl-diskless-sync-delay 0
            until redis-cli set cart apples | grep OK; do sleep 0.1; done""")
        type_block(machine, "archive-node")
        second = archive_writes(machine)
        machine.run(LOGIN + f"redis-cli -e flushall; holdfast backup restore --at @{second} --into 127.0.0.1:6379 --yes")
        assert machine.run(LOGIN + "redis-cli get cart") == "apples\n"
