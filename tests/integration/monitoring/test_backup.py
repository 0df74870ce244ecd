"""holdfast-backup copies a running node into a file from which another node starts, and reports the result to the node."""

import os
import pathlib
import re
import subprocess
import time

import pytest

from harness import BIN, REDIS, ROOT, Server, Workspace, patience, poll
from prometheus_server import fetch

pytestmark = [pytest.mark.ours, pytest.mark.quick]
CONF = 'save ""\nrepl-diskless-sync-delay 0\n'
PASSWORD = "a \\ '$pass' wörd"


def back_up(node: Server, directory: pathlib.Path, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([ROOT / "deploy/backup/holdfast-backup", directory, "-p", str(node.port)], check=False, timeout=patience(60),
                          env=os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}"} | environment, capture_output=True, text=True)


def test_a_node_starts_from_a_backup(space: Workspace) -> None:
    node, directory = space.node("node", CONF), space.subfolder("restored")
    assert node.cli("SET", "tea", "green") == "OK\n"
    assert back_up(node, directory).returncode == 0
    (backup,) = directory.glob("*.rdb")
    assert space.node("restored", f"dbfilename {backup.name}\n").cli("GET", "tea") == "green\n"


def test_the_password_comes_from_a_file_unless_it_is_given(space: Workspace) -> None:
    node, directory, file = space.node("node", CONF), space.subfolder("backups"), space.folder / "password"
    for _ in range(2):  # A node without a password needs no file, and ignores one.
        assert back_up(node, directory, REDISCLI_AUTH_FILE=str(file)).returncode == 0
        file.write_text("wrong\n")
    node.cli("CONFIG", "SET", "requirepass", PASSWORD)
    refused = back_up(node, directory, REDISCLI_AUTH_FILE=str(file))
    assert refused.returncode == 1 and f"{file} has none that it accepts" in refused.stderr
    assert back_up(node, directory, REDISCLI_AUTH_FILE=str(file), REDISCLI_AUTH=PASSWORD).returncode == 0
    for text in (PASSWORD, f"{PASSWORD}\nnext\n", f"previous\n{PASSWORD}\n", f"\ufeff\r\n {PASSWORD}\t\u00a0\r\n"):
        file.write_bytes(text.encode())
        done = back_up(node, directory, REDISCLI_AUTH_FILE=str(file))
        assert done.returncode == 0 and PASSWORD not in done.stdout + done.stderr, text


def test_the_node_exports_the_newest_archived_second(space: Workspace) -> None:
    node = space.node("node", CONF, http=True)

    def exported() -> list[float]:
        status, text = fetch(node.http_port, "/metrics")[:2]
        found = re.findall(r"^holdfast_backup_archived_until_timestamp_seconds\S* (\S+)", text, re.M) if status == 200 else []
        return [float(value) for value in found]

    assert "backup_archived_until_ms" not in node.info("replication")
    past, future = 1_700_000_000_500, int(time.time() + 7200) * 1000
    for reported, shown in ((future, 0), (0, 0), (past, past), (1000, past), (future, past)):
        assert node.cli("REPLCONF", "BACKUP", "ARCHIVED", str(reported)) == "OK\n"
        assert node.info("replication")["backup_archived_until_ms"] == shown
        poll(lambda shown=shown: exported() == [shown / 1000], 10, "the report is exported")
    assert node.cli("REPLCONF", "BACKUP", "NONE") == "OK\n"
    assert "backup_archived_until_ms" not in node.info("replication")
    poll(lambda: exported() == [-1], 10, "the alert learns that no archive is expected")


def test_the_backlog_is_larger_while_an_archiver_reports(space: Workspace) -> None:
    node = space.node("node", CONF + "maxmemory 256mb\n")
    for command, megabytes in (("REPLCONF BACKUP OK", 1), ("REPLCONF BACKUP ARCHIVED 0", 8), ("CONFIG SET maxmemory 0", 64),
                               ("CONFIG SET repl-backlog-size 100mb", 100), ("CONFIG SET repl-backlog-size 2mb", 64),
                               ("CONFIG SET maxmemory 128mb", 4), ("REPLCONF BACKUP NONE", 2), ("REPLCONF BACKUP ARCHIVED 0", 4)):
        assert node.cli(*command.split()) == "OK\n"
        assert node.info("replication")["repl_backlog_size"] == megabytes << 20, command
    assert node.cli("CONFIG", "GET", "repl-backlog-size").split()[1] == str(2 << 20)


def test_the_node_exports_the_results(space: Workspace) -> None:
    node, directory = space.node("node", CONF, http=True), space.subfolder("backups")

    def times() -> dict[str, float]:
        found = re.findall(r"^holdfast_backup_last_(\w+)_timestamp_seconds\S* (\S+)", fetch(node.http_port, "/metrics")[1], re.M)
        return {result: float(value) for result, value in found}

    poll(lambda: fetch(node.http_port, "/metrics")[0] == 200, 10, "the node serves metrics")
    assert not times()
    began = time.time()
    assert back_up(node, directory).returncode == 0
    first = poll(times, 10, "the success is exported")
    assert began <= first["success"] <= time.time() and first["failure"] == 0

    node.cli("ACL", "SETUSER", "default", "-sync")
    assert back_up(node, directory).returncode != 0
    poll(lambda: times()["failure"] > times()["success"] == first["success"], 10, "the failure is exported")
    assert len(list(directory.iterdir())) == 1

    assert "expects OK, FAILED or NONE" in node.cli("REPLCONF", "BACKUP", "maybe")
    assert node.cli("REPLCONF", "BACKUP", "NONE") == "OK\n"
    poll(lambda: times() == {"success": 0, "failure": 0}, 10, "no backup is expected")


def test_a_server_that_rejects_the_report_is_still_backed_up(space: Workspace) -> None:
    directory = space.subfolder("backups")
    assert back_up(space.node("redis", CONF, kind=REDIS), directory).returncode == 0
    assert len(list(directory.glob("*.rdb"))) == 1
