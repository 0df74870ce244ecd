"""What operators see of a node that is busy, is sick or differs from its primary."""

import json
import re
import subprocess

import pytest

from faulty_disk import Disk
from harness import BIN, HOLDFAST, REDIS, Server, Workspace, poll
from prometheus_server import fetch
from proxies import PlainClient
from watching import NODE, watch

pytestmark = pytest.mark.ours


def fields(sentinel: Server) -> dict:
    with sentinel.client() as client:
        return client.sentinel_master("g")


def status(sentinel: Server) -> subprocess.CompletedProcess:
    return subprocess.run([BIN / "holdfast-sentinel", "--status", f"127.0.0.1:{sentinel.port}"], capture_output=True, text=True, check=False)


def api(sentinel: Server) -> dict:
    return json.loads(fetch(sentinel.http_port, "/api/v1/masters/g")[1])


def wait_shown(sentinel: Server, words: str, metric: str) -> None:
    poll(lambda: re.search(words, status(sentinel).stdout), 20, f"--status shows {words}", 0.2)
    poll(lambda: re.search(words, fetch(sentinel.http_port, "/")[1]), 20, f"the page shows {words}", 0.2)
    poll(lambda: re.search(metric, fetch(sentinel.http_port, "/metrics")[1]), 20, f"the metrics have {metric}", 0.2)


def wait_differences(sentinel: Server, names: str | None) -> None:
    with sentinel.client() as client:
        poll(lambda: [(each["is_sdown"], each.get("config-differs")) for each in client.sentinel_slaves("g")] == [(False, names)],
             30, f"the replica differs in {names}", 0.1)


def test_each_difference_is_named_until_its_remedy_is_applied(space: Workspace) -> None:
    primary = space.node("primary", NODE)
    replica = space.node("replica", NODE + f"replicaof 127.0.0.1 {primary.port}\n")
    sentinel = watch(space, primary)
    changes = [("acl-users,acl-rules", "ACL SETUSER app on >one ~a ~b +get +set", "ACL SETUSER app +set +get ~b ~a >two on"),
               ("acl-rules", "ACL SETUSER app +del", None),
               ("maxmemory", "CONFIG SET maxmemory 1gb", None),
               ("maxmemory-policy", "CONFIG SET maxmemory-policy allkeys-lru", None),
               ("appendfsync", "CONFIG SET appendfsync no", None),
               ("appendonly", "CONFIG SET appendonly no", None),
               ("save", 'CONFIG SET save "900 1 600 5"', 'CONFIG SET save "600 5 900 1"'),
               ("notify-keyspace-events", "CONFIG SET notify-keyspace-events Ex", "CONFIG SET notify-keyspace-events xE")]
    for names, change, remedy in changes:
        assert primary.cli(stdin=change).strip() == "OK"
        wait_differences(sentinel, names)
        assert replica.cli(stdin=remedy or change).strip() == "OK"
        wait_differences(sentinel, None)
    sentinel.wait_log(r"\+config-differs slave .*ACL users \(2 instead of 3\).*ACL SETUSER")
    sentinel.wait_log("-config-differs slave")


@pytest.mark.parametrize("replica_kind, names", [(HOLDFAST, "maxmemory,databases"), (REDIS, "maxmemory")])
def test_a_difference_is_shown_everywhere_and_fails_no_health_check(space: Workspace, replica_kind: str, names: str) -> None:
    primary = space.node("primary", NODE)
    space.node("replica", NODE + f"replicaof 127.0.0.1 {primary.port}\ndatabases 4\nmaxmemory 1g\n", kind=replica_kind)
    sentinel = watch(space, primary)
    wait_differences(sentinel, names)
    wait_shown(sentinel, r"differs from the primary in maxmemory.*\s*.*CONFIG SET", r'holdfast_config_differs\{.*setting="maxmemory"\} 1')
    differences = poll(lambda: api(sentinel)["replicas"][0].get("differences"), 20, "the API has the differences")
    assert differences[0] == {"setting": "maxmemory", "value": "1000000000", "primary_value": "0"}
    poll(lambda: status(sentinel).returncode == 0 and fetch(sentinel.http_port, "/readyz")[0] == 200, 20, "the group is healthy")


def test_a_busy_primary_is_shown_with_its_command_and_client(space: Workspace) -> None:
    primary = space.node("primary", NODE + "busy-reply-threshold 1500\n")
    sentinel = watch(space, primary)
    try:
        with PlainClient(primary.port) as client:
            client.send(["EVAL", "while true do end", 1, "private-key"])
            wait_shown(sentinel, r"busy for ([3-9]|\d\d+) s with EVAL from 127\.0\.0\.1", r"holdfast_instance_busy_seconds\{.*\} [1-9]")
            shown = poll(lambda: (now := fields(sentinel)).get("busy-time") and now, 20, "SENTINEL MASTER has the fields")
            assert shown["busy-command"] == "EVAL" and "busy" not in shown["flags"]
            assert poll(lambda: api(sentinel)["node"].get("busy"), 20, "the API has the fields")["command"] == "EVAL"
            poll(lambda: re.search(r"primary +busy", status(sentinel).stdout), 20, "-BUSY is not taken for a denied login")
            assert "private-key" not in json.dumps(api(sentinel)) + sentinel.log()
    finally:
        primary.kill()
    poll(lambda: re.search(r"primary +(refused|no reply)", text := status(sentinel).stdout) and "busy" not in text, 20, "it is shown as down")


def test_a_sick_primary_is_shown_with_its_cause_and_why_it_stays(space: Workspace) -> None:
    disk = Disk(space)
    primary = disk.start(NODE + "appendfsync always\n")
    sentinel = watch(space, primary)
    disk.rules("sync hang *")
    try:
        with PlainClient(primary.port) as client:
            client.send("SET key value")
            wait_shown(sentinel, r"sick for \d+ s: writes wait \d+ ms for the disk\. It remains the primary because \w",
                       r'holdfast_sick_write_wait_seconds\{.*cause="disk"\} [1-9]')
            assert poll(lambda: fields(sentinel).get("sick-cause"), 20, "SENTINEL MASTER has the fields") == "disk"
            assert poll(lambda: api(sentinel)["node"].get("sick"), 20, "the API has the fields")["no_handover"]
    finally:
        primary.kill()
