"""The benchmarks' harness runs from end to end with tiny sizes, and its page shows what was measured.

HOLDFAST_LONG adds the groups that take long even so."""

import json
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
from xml.etree import ElementTree

import pytest

import harness
from harness import BIN, ROOT, time_limit
from newer_servers import newer_server

pytestmark = pytest.mark.ours
LONG = bool(os.environ.get("HOLDFAST_LONG"))
RESULTS = "docs/benchmarks/results.json"
MAKES = ("holdfast", "redis", "valkey")
WITH_DEBIANS_REDIS = (f"--redis={harness.REDIS_SERVER}", "--valkey=")


def run(folder, *arguments, status=0):
    done = subprocess.run(
        [ROOT / "tests/bench/run", "--smoke", "--no-build", f"--output={folder}", *arguments],
        env=os.environ | {"HOLDFAST_BIN": str(BIN)}, capture_output=True, text=True, timeout=600 * harness.SLOW, check=False,
    )  # fmt: skip
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def values(group, metric):
    return {(sample["work"], sample["make"]): sample[metric] for sample in group["samples"] if metric in sample}


def texts(chart):
    return [element.text for element in ElementTree.parse(chart).iter("{http://www.w3.org/2000/svg}text")]


def written(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def store(folder, results):
    (folder / RESULTS).parent.mkdir(parents=True, exist_ok=True)
    (folder / RESULTS).write_text(json.dumps(results))


def made_up_group(samples, **changes):
    """`samples` has the work, make, metric and each round's value."""
    return {
        "commit": "aaaaaaaa", "sources": "a", "date": "2026-01-01", "scale": "full", "rounds": 3, "minutes": 1, "notes": [], "failures": [],
        "machine": {"cpu": "A CPU", "cores": 2, "memory_gb": 8, "kernel": "6.1"},
        "versions": {"holdfast": "v=7.4.0 holdfast=0.4.0", "redis": "v=8.8.0", "valkey": "v=9.1.0"},
        "samples": [
            {"work": work, "make": make, "round": index, "piece": 0, "noise": 0, metric: value}
            for work, make, metric, rounds in samples for index, value in enumerate(rounds)
        ],
    } | changes  # fmt: skip


def test_one_command_measures_everything_on_the_page(tmp_path):
    output = run(tmp_path, f"--redis={newer_server('redis=8.8.0')}", f"--valkey={newer_server('valkey=9.1.0')}")
    assert "GET: server CPU below redis-server's: " in output

    results = json.loads((tmp_path / RESULTS).read_text())
    cpu = values(results["string"], "cpu_us")
    for make in (*MAKES, "floor"):
        assert min(cpu["GET", make], cpu["GET, pipeline 32", make]) > 0
        # A request costs any server more than 0.01 us and less than 10 ms.
        time_limit(0.01 < cpu["GET", make] < 10_000)
        time_limit(cpu["GET, pipeline 32", make] < cpu["GET", make])
        time_limit(values(results["string"], "per_second")["SET", make] > 10)
    assert all(values(results["memory"], "used_per_key")["1,000 random bytes with an expiry", make] > 1000 for make in MAKES)
    assert len(values(results["deployed"], "wakeups")) == 7 * 4
    assert values(results["deployed"], "proxy_us")["SET at 10,000/s, recommended", "holdfast"] > 0
    assert "SET, `io-threads 4`: at most 0.6 of Redis's time on the main thread: " in output
    assert values(results["json-bloom"], "used_of_text")["Array of 1 MB", "holdfast"] > 0.3
    assert "BGSAVE of a 100 MB filter: at most 10 percent more memory: " in output
    assert values(results["sites"], "bytes_per_key")["Metadata during a partition", "holdfast"] > 16
    assert "SET, single node, sender: at most 1.5 times the CPU time without sites: " in output

    page, readme = (tmp_path / "docs/benchmarks.md").read_text(), (tmp_path / "README.md").read_text()
    charts = re.findall(r"!\[.*\]\((.*)\)", page)
    assert len(set(charts)) == 11 and charts[0] == "benchmarks/a-whole-deployment.svg"
    for chart in (tmp_path / "docs" / name for name in charts):
        assert "Holdfast" in texts(chart) and "not measured" not in texts(chart), chart.name
        assert chart.name == "proxy.svg" or "Redis 8.8" in texts(chart)
        assert chart.stat().st_size < 30_000
    assert "smoke run with small sizes" in page.replace("\n", " ") and "projection" in page
    assert "| Measurement | Holdfast, recommended | Holdfast | Redis 8.8 | Valkey 9.1 |" in readme and "not measured" not in readme
    assert all(re.search(r"\| [\d.,]+ \(", row) for row in re.findall(r"^\| \w.*", page, re.M)), "every further result has figures"

    before = written(tmp_path)
    run(tmp_path, "report")
    assert written(tmp_path) == before, "the same results give the same bytes"


def test_the_page_computes_medians_and_losses_from_the_rounds(tmp_path):
    string = made_up_group([
        ("SET", "holdfast", "per_second", (100, 130, 110)), ("SET", "redis", "per_second", (50, 50, 50)),
        ("SET", "valkey", "per_second", (120, 120, 120)),
        ("SET", "holdfast", "cpu_us", (5, 7, 6)), ("SET", "redis", "cpu_us", (8, 8, 8)),
    ])  # fmt: skip
    threads = made_up_group([
        (f"{work}, with a backlog", make, "main_us", (microseconds,) * 3)
        for work, microseconds in (("SET, `io-threads 4`", 2), ("SET, `io-threads 4`, pipeline 10", 0.5)) for make in MAKES
    ], commit="bbbbbbbb")  # fmt: skip
    store(tmp_path, {"string": string, "main-thread": threads})
    run(tmp_path, "report")

    page = (tmp_path / "docs/benchmarks.md").read_text()
    assert "in 1 of the 4 comparisons" in page
    assert "| [SET](#throughput): requests per second | 110 | 120 (Valkey 9.1) | 2 of 3 |" in page
    assert "| 6.00 (5.00–7.00) | 8.00 (8.00–8.00) |" in page
    assert "limit Holdfast to 0.50 million SETs per second, or 2.00 million" in page.replace("\n", " ")
    assert {"110", "50.0", "120", "not measured"} <= set(texts(tmp_path / "docs/benchmarks/throughput.svg"))


def test_the_deployment_is_held_against_the_faster_peer(tmp_path: pathlib.Path) -> None:
    store(tmp_path, {"deployed": made_up_group([
        ("SET", "holdfast", "cpu_us", (16,)), ("SET", "redis", "cpu_us", (25,)), ("SET", "valkey", "cpu_us", (20,)),
        ("SET, recommended", "holdfast", "cpu_us", (4,)), ("SET, recommended", "holdfast", "proxy_us", (5,)),
        ("SET", "holdfast", "p99_us", (900,)), ("SET", "redis", "p99_us", (800,)), ("SET, recommended", "holdfast", "p99_us", (990,)),
    ])})  # fmt: skip
    assert re.findall(r"^(met|MISSED) +(.*) CPU .*: (.*)", run(tmp_path, "report"), re.M) == [
        ("MISSED", "SET: the primary's", "0.80"),
        ("met", "SET, recommended: the primary's", "0.20"),
        ("met", "SET, recommended: the proxy's", "0.25"),
    ]
    readme = (tmp_path / "README.md").read_text().replace("\n", " ")
    assert "| 4.00 µs | 16.0 µs | 25.0 µs | 20.0 µs |" in readme and "the primary 4.00 µs and the proxy 5.00 µs" in readme
    page = (tmp_path / "docs/benchmarks.md").read_text()
    assert re.findall(r"^\| \[(Deployment.*?)\].*: (.*?) \| (\d+) \| (\d+) ", page, re.M) == [
        ("Deployment, SET", "p99 latency, µs", "900", "800"),
        ("Deployment, SET, recommended", "p99 latency, µs", "990", "800"),
    ]


def test_the_page_refuses_to_mix_builds(tmp_path):
    store(tmp_path, {"string": made_up_group([]), "memory": made_up_group([], commit="bbbbbbbb", sources="b")})
    assert "would mix different builds (aaaaaaaa and bbbbbbbb)" in run(tmp_path, "report", status=1)
    store(tmp_path, {"string": made_up_group([])})
    before = written(tmp_path)
    assert "would mix different builds" in run(tmp_path, "--update", "snapshot", *WITH_DEBIANS_REDIS, status=1)
    assert written(tmp_path) == before


def test_the_section_without_peers_names_its_own_build(tmp_path):
    alone = made_up_group([("Order of 2 kB", "holdfast", "used_of_text", (0.5, 0.7, 0.6))], commit="bbbbbbbb", sources="b")
    store(tmp_path, {"json-bloom": alone, "string": made_up_group([])})
    assert "met    Order of 2 kB: at most 0.65 of the text in memory: 0.6" in run(tmp_path, "report")
    before, section = (tmp_path / "docs/benchmarks.md").read_text().split("## JSON and Bloom filters")
    assert "aaaaaaaa" in before and "bbbbbbbb" in section and "| Order of 2 kB | 0.60 (0.50–0.70) |" in section


def test_a_failed_measurement_leaves_the_others_and_can_be_repeated(tmp_path):
    redis = tmp_path / "redis-server"
    redis.write_text(f'#!/bin/sh\ncase "$*" in *everysec*) exit 1 ;; esac\nexec {harness.REDIS_SERVER} "$@"\n')
    redis.chmod(0o755)
    store(tmp_path, {})
    assert "tests/bench/run --update durability" in run(tmp_path, "--update", "durability", f"--redis={redis}", "--valkey=", status=1)
    assert len(values(json.loads((tmp_path / RESULTS).read_text())["durability"], "per_second")) == 5
    assert "group `durability` failed" in (tmp_path / "docs/benchmarks.md").read_text()

    run(tmp_path, "--update", "durability", *WITH_DEBIANS_REDIS)
    assert len(values(json.loads((tmp_path / RESULTS).read_text())["durability"], "per_second")) == 6
    assert "failed" not in (tmp_path / "docs/benchmarks.md").read_text()


def test_the_manual_shows_the_stored_results(tmp_path):
    (tmp_path / RESULTS).parent.mkdir(parents=True)
    shutil.copy(ROOT / RESULTS, tmp_path / RESULTS)
    run(tmp_path, "report")
    for name in ("README.md", "docs/benchmarks.md"):
        assert (tmp_path / name).read_text() == (ROOT / name).read_text(), "Run `tests/bench/run report`."


def test_compares_two_builds_and_writes_no_page(tmp_path):
    output = run(tmp_path, f"--against={BIN / 'holdfast-node'}", "durability")
    assert re.search(r"^\| `appendfsync always` \| requests per second \| [\d.,]+ \| [\d.,]+ \| [\d.,]+ \(", output, re.M)
    assert [path.name for path in written(tmp_path)] == ["samples.json"]


def test_a_comparison_repeats_selected_loads_in_more_turns(tmp_path):
    groups = {
        "deployed": "GET",
        "string": "GET",
        "proxy": "SET, 1 client, direct",
        "main-thread": "SET, `io-threads 4`",
        "durability": "`appendfsync always`",
    }
    run(tmp_path, f"--against={BIN / 'holdfast-node'}", "--split=2", f"--only=^({'|'.join(groups.values())})$", *groups)
    results = json.loads((tmp_path / "samples.json").read_text())
    for group, work in groups.items():
        turns = sorted((sample["work"], sample["make"], sample["piece"]) for sample in results[group]["samples"])
        assert turns == [(work, make, piece) for make in ("holdfast", "other") for piece in (0, 1)]


def test_a_comparison_fails_if_it_selects_no_load(tmp_path):
    assert "matches no load" in run(tmp_path, f"--against={BIN / 'holdfast-node'}", "--only=misspelled", "string", status=1)


@pytest.mark.parametrize("option", ["--only=GET", "--split=2"])
def test_the_page_has_all_loads_and_whole_turns(tmp_path, option):
    assert "need --against" in run(tmp_path, option, status=2)
    assert not written(tmp_path)


def test_named_groups_print_their_tables_and_write_no_page(tmp_path):
    groups = ["threads", "proxies", "load", "aof", *(["types", "tls", "caching", "memory-large", "stalls", "save", "sync", "key-analysis", "archive"] if LONG else [])]
    output = run(tmp_path, *WITH_DEBIANS_REDIS, *groups)
    assert [path.name for path in written(tmp_path)] == ["samples.json"]
    results = json.loads((tmp_path / "samples.json").read_text())
    assert results.keys() == set(groups)
    for work in {sample["work"] for group in results.values() for sample in group["samples"]}:
        assert f"| {work} |" in output, "a table shows it"
    assert "of redis-server's time to load: " in output

    assert values(results["threads"], "per_second")["GET, `io-threads 2`", "holdfast"] > 0
    assert min(values(results["proxies"], "per_second")["SET, 2 proxies", make] for make in ("holdfast", "redis")) > 0
    loaded = {(work.split()[0], make) for work, make in values(results["load"], "load_seconds")}
    assert loaded == {(kind, make) for kind in ("RDB", "AOF") for make in ("redis", "holdfast")}
    if LONG:
        ours = [work for work, make in values(results["stalls"], "max_ms") if make == "holdfast"]
        for kind in ("growth", "BGSAVE", "full sync", "BGREWRITEAOF", "eviction", "FLUSHALL", "defragmentation", "purge", "DEL", "SET"):
            assert any(work.startswith(kind) for work in ours) or (kind == "defragmentation" and harness.sanitized()), kind
        assert {make for (_, make), seconds in values(results["sync"], "sync_seconds").items() if seconds > 0} == {"redis", "holdfast"}


def test_the_command_that_ends_a_pipeline_is_no_request(space):
    node = space.node("node")
    command = [BIN / "bench_load", f"--port={node.port}", "--pipeline=32", "--requests=3200", "--last=WAIT 0 0", "SET key:{key} {value}"]
    assert json.loads(subprocess.run(command, capture_output=True, check=True).stdout)["requests"] == 3200
    assert node.info("commandstats")["cmdstat_wait"]["calls"] == 100


def test_random_arrivals_come_from_all_connections_and_wake_the_server(space: harness.Workspace) -> None:
    node = space.node("node", "slowlog-log-slower-than 0\nslowlog-max-len 1000\n")
    pid = node.info("server")["process_id"]
    command = [BIN / "bench_load", f"--port={node.port}", "--connections=10", "--requests=400", "--random-rate=2000", f"--watch={pid}", "GET key"]
    figures = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    senders = [entry[4] for entry in node.client().execute_command("SLOWLOG", "GET", 1000) if entry[3] == ["GET", "key"]]
    assert (len(senders), len(set(senders))) == (400, 10)
    assert figures["watched"][0]["cpu_us"] > 0
    time_limit(1500 < figures["requests_per_second"] < 2500)
    time_limit(260 < figures["watched"][0]["wakeups"] < 500)  # A burst in each millisecond would cause 200.


def test_a_template_takes_whole_lines_from_a_file(space):
    node, lines = space.node("node"), {'{"a": "b c"}', "{key}"}
    (space.folder / "lines").write_text("\n".join(lines))
    command = [BIN / "bench_load", f"--port={node.port}", "--requests=100", "SADD set {line:lines}"]
    subprocess.run(command, cwd=space.folder, capture_output=True, check=True)
    assert set(node.client().smembers("set")) == lines


def train(port):
    return subprocess.run(
        [harness.ROOT / "deploy/package/train", harness.BIN], env=os.environ | {"HOLDFAST_TRAINING_PORT": str(port)},
        capture_output=True, text=True, timeout=300 * harness.SLOW, check=False,
    )  # fmt: skip


if LONG:

    def test_the_training_of_the_guided_build_meets_no_error():
        done = train(harness.free_port())
        assert done.returncode == 0, done.stdout + done.stderr


def test_the_training_sends_nothing_to_a_server_that_holds_its_port():
    with socket.create_server(("127.0.0.1", harness.free_port())) as other:
        done = train(other.getsockname()[1])
        assert done.returncode == 1 and "in use" in done.stderr, done.stderr
        assert not select.select([other], [], [], 0)[0], "nobody has connected"
