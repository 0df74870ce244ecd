"""A node exports what the archiver and an operator's backup scripts report to it."""

import re
import time

import pytest

from harness import Workspace, poll
from prometheus_server import fetch

pytestmark = [pytest.mark.ours, pytest.mark.quick]
CONF = 'save ""\nrepl-diskless-sync-delay 0\n'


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
    node = space.node("node", CONF, http=True)

    def times() -> dict[str, float]:
        found = re.findall(r"^holdfast_backup_last_(\w+)_timestamp_seconds\S* (\S+)", fetch(node.http_port, "/metrics")[1], re.M)
        return {result: float(value) for result, value in found}

    poll(lambda: fetch(node.http_port, "/metrics")[0] == 200, 10, "the node serves metrics")
    assert not times()
    began = int(time.time())
    assert node.cli("REPLCONF", "BACKUP", "OK") == "OK\n"
    first = poll(times, 10, "the success is exported")
    assert began <= first["success"] <= time.time() and first["failure"] == 0

    assert node.cli("REPLCONF", "BACKUP", "FAILED") == "OK\n"
    poll(lambda: times()["failure"] > times()["success"] == first["success"], 10, "the failure is exported")

    assert "expects OK, FAILED or NONE" in node.cli("REPLCONF", "BACKUP", "maybe")
    assert node.cli("REPLCONF", "BACKUP", "NONE") == "OK\n"
    poll(lambda: times() == {"success": 0, "failure": 0}, 10, "no backup is expected")
