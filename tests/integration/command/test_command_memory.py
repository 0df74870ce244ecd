"""`holdfast memory` on nodes, groups and files. The rules for prefixes and the slices have unit tests."""

import json
import pathlib
import random
import re
import subprocess
import urllib.request
import uuid
from collections.abc import Callable, Iterator

import pytest

from harness import BIN, HOLDFAST, SLOW, Group, Server, Workspace, poll

pytestmark = pytest.mark.ours

NO_FILES = 'save ""\n'
Command = tuple[object, ...]


def start(*arguments: object) -> subprocess.Popen[bytes]:
    return subprocess.Popen([BIN / "holdfast", "memory", *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)


def finish(process: subprocess.Popen[bytes]) -> tuple[int, str, str]:
    """Decoding is strict, so any output that is not UTF-8 fails the test."""
    try:
        output, errors = process.communicate(timeout=120 * SLOW)
    finally:
        process.kill()
    return process.returncode, output.decode(), errors.decode()


def report_of(process: subprocess.Popen[bytes]) -> dict:
    status, output, errors = finish(process)
    assert status == 0, errors
    return json.loads(output)


def on_node(node: Server) -> tuple[object, ...]:
    """Naming a config file keeps the command from reading those that this host may have."""
    return "--node", f"127.0.0.1:{node.port}", "--config", node.folder / f"{node.name}.conf"


def on_group(group: Group) -> tuple[object, ...]:
    return "--host", f"127.0.0.1:{group.sentinels[0].port}", "--config", group.primary.folder / "primary.conf"


def keys_by_prefix(report: dict) -> dict[str, int]:
    return {row["prefix"]: row["keys"] for row in report["prefixes"]}


def send(node: Server, commands: Iterator[Command]) -> None:
    """Sends small batches, so that the connection's buffers stay small."""
    pending = list(commands)
    for first in range(0, len(pending), 500):
        node.pipeline(pending[first : first + 500])


def known_dataset() -> dict[tuple[str, str], tuple[int, Callable[[int], Command]]]:
    """Returns the number of commands, and a function that makes one, for each expected prefix and type."""
    source = random.Random(1)

    def name() -> str:
        return "".join(source.choices("abcdefghijklmnopqrstuvwxyz", k=source.randint(7, 12)))

    def token() -> uuid.UUID:
        return uuid.UUID(int=source.getrandbits(128))

    def pairs(count: int) -> list[object]:
        return [word for number in range(count) for word in (number, name())]

    return {
        ("session:*", "string"): (20_000, lambda i: ("SET", f"session:{token()}", "s" * source.randint(100, 500), "EX", 10_000)),
        ("counter:*", "string"): (60_000, lambda i: ("INCR", f"counter:{i}")),
        ("user:*:cart", "hash"): (8_000, lambda i: ("HSET", f"user:{name()}:cart", "items", "c" * 60, *pairs(20))),
        ("inbox:*", "list"): (5_000, lambda i: ("RPUSH", f"inbox:{name()}@example.com", *["m" * 200] * 4)),
        ("celery-task-meta-*", "string"): (3_000, lambda i: ("SET", f"celery-task-meta-{token()}", "r" * 1024, *["EX", 10_000] * (i % 2))),
        (":1:views.page.*", "string"): (150, lambda i: ("SET", f":1:views.page.{token().hex}", "p" * 50_000)),
        ("followers:*", "set"): (400, lambda i: ("SADD", f"followers:{i % 100}", *(name() for _ in range(250)))),
        ("leaderboard", "zset"): (200, lambda i: ("ZADD", "leaderboard", *pairs(250))),
        ("events:*", "stream"): (4_000, lambda i: ("XADD", f"events:{i % 10}", "*", "data", "e" * 1000)),
        ("product:*", "ReJSON-RL"): (3_000, lambda i: ("JSON.SET", f"product:{i}", "$", json.dumps({"name": name(), "text": "t" * 900}))),
    }


@pytest.mark.quick
def test_each_prefix_is_within_5_percent_of_what_it_added_to_used_memory(space: Workspace, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)  # The threads' own memory would be counted as data.
    node = space.node("node", NO_FILES, kind=HOLDFAST)
    if not node.info("memory")["mem_allocator"].startswith("jemalloc"):
        pytest.skip("Sizes are counted in jemalloc's size classes.")

    def used_without_clients() -> int:
        poll(lambda: node.info("clients")["connected_clients"] == 1, 10, "the writer's connection is closed")
        info = node.info("memory")
        return info["used_memory"] - info["mem_clients_normal"]

    added = {}
    for row, (count, command) in known_dataset().items():
        before = used_without_clients()
        send(node, map(command, range(count)))
        added[row] = used_without_clients() - before

    live = report_of(start("--json", *on_node(node)))
    node.pipeline([("SAVE",)])
    saved = report_of(start("--json", "--rdb", node.folder / "dump.rdb"))
    # A loaded value can be smaller than one that has grown, so the file is compared with a node that has loaded it.
    node.stop()
    loaded = report_of(start("--json", *on_node(space.node("node", kind=HOLDFAST))))

    def sizes(report: dict) -> dict[tuple[str, str], int]:
        return {(row["prefix"], row["type"]): row["bytes"] for row in report["prefixes"]}

    assert sizes(live) == pytest.approx(added, rel=0.05)
    assert sizes(saved) == pytest.approx(sizes(loaded), rel=0.01)
    for report in (live, saved):
        without_ttl = {row["prefix"]: row["keys_without_ttl"] / row["keys"] for row in report["prefixes"]}
        assert [without_ttl[prefix] for prefix in ("session:*", "celery-task-meta-*", "counter:*")] == [0, 0.5, 1]
        assert report["keys"] == sum(keys_by_prefix(report).values()) == 99_261
        assert report["largest_keys"][0]["key"] == "leaderboard"
    assert live["bytes"] + sum(live["overhead"].values()) == pytest.approx(live["used_memory"], rel=0.01)
    assert live["overhead"]["other"] < 0.05 * live["used_memory"]


def test_names_stay_text_and_need_the_password(space: Workspace) -> None:
    node = space.node("node", f"{NO_FILES}requirepass tea\n", kind=HOLDFAST, password="tea", http=True)
    hostile = b"private\x1b[2J\xff\xe2\x80\xae\r\n"
    node.pipeline([("SET", hostile, "v" * 9000), ("SET", "long:" + "x" * 100_000, "v"), ("SET", "", "v"), ("SELECT", 3), ("SET", "größe", "v"),
                   ("SAVE",)])
    for source in (on_node(node), ("--rdb", node.folder / "dump.rdb")):
        status, text, _ = finish(start(*source))
        assert status == 0 and r"private\x1b[2J\xff\u202e\x0d\x0a" in text and re.search(r"größe +3 +string", text), text
        assert all(line.isprintable() and len(line) < 250 for line in text.split("\n"))
        long, second = report_of(start("--json", *source))["largest_keys"][:2]
        assert (len(long["key"]), long["key_length"], bytes.fromhex(second["key_hex"])) == (1024, 100_005, hostile)
    for route in ("/", "/metrics"):
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}{route}", timeout=20 * SLOW) as page:
            assert b"private" not in page.read()
    (node.folder / "node.conf").write_text(NO_FILES)
    status, text, errors = finish(start(*on_node(node)))
    assert (status, text) == (1, "") and "requires a password" in errors


def test_a_node_without_scan_shows_no_names(space: Workspace) -> None:
    node = space.node("node", f'{NO_FILES}rename-command SCAN ""\n', kind=HOLDFAST)
    status, _, errors = finish(start(*on_node(node)))
    assert status == 1 and "SCAN is renamed or disabled" in errors


def test_a_file_that_cannot_be_analyzed_gets_a_reason(space: Workspace, tmp_path: pathlib.Path) -> None:
    node = space.node("node", NO_FILES, kind=HOLDFAST)
    node.pipeline([("SET", "tea", "green"), ("SAVE",)])
    whole = (node.folder / "dump.rdb").read_bytes()
    for content, reason in ((whole[:-12], "ends too early"), (whole.replace(b"green", b"black"), "checksum"), (b"", "ends too early"),
                            (b"\x1f\x8b" + whole, "not an RDB file")):
        (tmp_path / "bad.rdb").write_bytes(content)
        status, text, errors = finish(start("--rdb", tmp_path / "bad.rdb"))
        assert (status, text) == (1, "") and reason in errors, errors
    assert "No such file" in finish(start("--rdb", tmp_path / "missing.rdb"))[2]
    assert "not a regular file" in finish(start("--rdb", tmp_path))[2]
    assert finish(start("dump.rdb"))[0] == 64


def test_a_group_is_analyzed_on_a_replica_also_when_that_one_fails(space: Workspace) -> None:
    group = Group(space, sentinels=1, kind=HOLDFAST)
    send(group.primary, (("SET", f"session:{i}", "v") for i in range(20_000)))
    replicas = {node.port: node for node in group.nodes[1:]}
    poll(lambda: all(node.pipeline([("DBSIZE",)]) == [20_000] for node in replicas.values()), 30, "the replicas have the keys")
    poll(lambda: report_of(start("--json", *on_group(group)))["role"] == "replica", 60, "the sentinel knows a healthy replica")

    for report in map(report_of, [start("--json", *on_group(group)) for _ in range(6)]):
        assert keys_by_prefix(report) == {"session:*": 20_000}
    named = report_of(start(f"127.0.0.1:{group.primary.port}", "--json", *on_group(group)))
    assert named["role"] == "primary" and named["overhead"]["replication_backlog"] > 0

    first = replicas[report_of(start("--json", *on_group(group)))["node"]["port"]]
    first.pause()
    running = start("--json", *on_group(group))
    first.kill()
    report = report_of(running)
    assert report["node"]["port"] != first.port and keys_by_prefix(report) == {"session:*": 20_000}


@pytest.mark.parametrize("load", ["disabled", "swapdb"])
def test_an_analysis_survives_a_full_sync_and_a_promotion(space: Workspace, load: str) -> None:
    primary = space.node("primary", f"{NO_FILES}repl-diskless-sync-delay 0\n", kind=HOLDFAST)
    # By default the node replies after every 64 KB that it loads, which can take seconds with this delay.
    slow_load = "key-load-delay 100\nloading-process-events-interval-bytes 1024\n"
    node = space.node("node", f"{NO_FILES}repl-diskless-load {load}\n{slow_load}", kind=HOLDFAST)
    send(primary, (("SET", f"new:{i}", "v") for i in range(10_000)))
    send(node, (("SET", f"old:{i}", "v") for i in range(10_000)))
    node.pipeline([("MEMORY", "ANALYZE", 0), ("REPLICAOF", "127.0.0.1", primary.port)])  # Its caller never returns.
    reports = []

    def analyzes_the_new_data() -> bool:
        reports.append(keys_by_prefix(report_of(start("--json", *on_node(node)))))
        return reports[-1] == {"new:*": 10_000}

    poll(analyzes_the_new_data, 120, "the analysis shows the primary's keys")
    assert all(report == {"old:*": 10_000} for report in reports[:-1])
    running = start("--json", *on_node(node))
    node.pipeline([("REPLICAOF", "NO", "ONE")])
    assert keys_by_prefix(report_of(running)) == {"new:*": 10_000}
