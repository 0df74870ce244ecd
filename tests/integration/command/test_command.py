"""The holdfast command without root: dev, and the commands that ask a running group. test_command_hosts.py has those for hosts."""

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
from collections.abc import Iterator

import pytest
import redis

from harness import BIN, ROOT, SLOW, erase_boot_memory, free_port, poll
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours


def run(*arguments: object, program: str = "holdfast", **environment: str) -> tuple[int, str]:
    done = subprocess.run([BIN / program, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120 * SLOW, env={**os.environ, **environment}, check=False)
    return done.returncode, done.stdout


class Dev:
    """A running `holdfast dev`, whose temporary directory is below `folder`."""

    def __init__(self, folder: pathlib.Path, *options: object) -> None:
        self.folder, self.output = folder, folder / "output"
        self.directory = folder / f"holdfast-dev-{os.geteuid()}"
        poll(lambda: self._start(options), 120, "holdfast dev finds free ports")

    def _start(self, options: tuple[object, ...]) -> bool:
        self.port = free_port()
        with self.output.open("w") as output:
            self.process = subprocess.Popen([BIN / "holdfast", "dev", "--port", str(self.port), *map(str, options)], stdout=output,
                                            stderr=output, env={**os.environ, "TMPDIR": str(self.folder)})
        try:
            poll(lambda: "kill -9" in self.output.read_text() or self.process.poll() is not None, 90, "holdfast dev reports its primary")
        except AssertionError:
            self.close()
            raise
        assert self.process.poll() is None or "in use" in self.output.read_text(), self.output.read_text()
        return self.process.poll() is None

    def run(self, *arguments: object) -> tuple[int, str]:
        return run(*arguments, "--config", self.directory / "proxy.conf")

    def client(self, offset: int = 0) -> redis.Redis:
        return redis.Redis(port=self.port + offset, socket_timeout=60 * SLOW, single_connection_client=True, decode_responses=True)

    def group(self) -> dict:
        return json.loads(self.run("status", "--json")[1])["groups"][0]

    def close(self) -> None:
        self.process.send_signal(signal.SIGCONT)
        self.process.send_signal(signal.SIGINT)
        assert self.process.wait(60 * SLOW) == 0, self.output.read_text()


@pytest.fixture
def dev(tmp_path: pathlib.Path) -> Iterator[Dev]:
    with contextlib.closing(Dev(tmp_path)) as running:
        assert running.run("status", "--wait")[0] == 0
        yield running


@pytest.mark.quick
def test_dev_survives_the_crash_that_it_suggests_and_leaves_nothing(tmp_path: pathlib.Path) -> None:
    with contextlib.closing(Dev(tmp_path)) as dev:
        assert dev.run("status", "--wait")[0] == 0
        client = dev.client()
        assert client.incr("visits") == 1
        primary = client.info("server")["process_id"]
        poll(lambda: f"kill -9 {primary}\n" in dev.output.read_text(), 30, "dev names the primary's process")
        os.kill(primary, signal.SIGKILL)
        assert client.incr("visits") == 2
        poll(lambda: "has been killed" in dev.output.read_text(), 30, "dev notices the crash")
        status, text = dev.run("status", "--wait")
        assert status == 0 and "healthy" in text, text
        poll(lambda: dev.run("doctor")[1].endswith("No problems found.\n"), 30, "doctor finds nothing", 0.2)
        status, text = run("dev", TMPDIR=str(tmp_path))
        assert status == 1 and "already runs" in text
        children = pathlib.Path(f"/proc/{dev.process.pid}/task/{dev.process.pid}/children").read_text().split()
        assert len(children) == 7
    assert not dev.directory.exists()
    assert not [pid for pid in children if pathlib.Path("/proc", pid).exists()]


def test_dev_runs_a_cache_and_keeps_a_chosen_directory(tmp_path: pathlib.Path) -> None:
    kept = tmp_path / "kept"
    with contextlib.closing(Dev(tmp_path, "--cache", "--dir", kept)) as dev:
        assert dev.client().config_get("maxmemory-policy") == {"maxmemory-policy": "allkeys-lru"}
    assert "strict-mode no" in (kept / "node1/node.conf").read_text().splitlines()


@pytest.mark.quick
def test_switchover_moves_the_primary_under_a_connected_client(dev: Dev) -> None:
    client = dev.client()
    client.set("tea", "green")
    replica = next(member for member in dev.group()["members"] if member["role"] == "replica")
    assert dev.run("switchover", replica["name"]) == (0, f"{replica['name']} is now the primary of mymaster.\n")
    assert (client.get("tea"), client.info("server")["tcp_port"]) == ("green", replica["node"]["port"])
    assert dev.run("status", "--wait")[0] == 0
    assert "already the primary" in dev.run("switchover", replica["name"])[1]
    status, text = dev.run("switchover")
    assert status == 0 and replica["name"] not in text, text
    status, text = dev.run("switchover", "db9")
    assert status == 1 and replica["name"] in text


def test_switchover_succeeds_although_the_memory_is_full(dev: Dev) -> None:
    dev.client().config_set("maxmemory", 1)
    poll(lambda: dev.group()["health"] == "down", 60, "the sentinels see the full memory", 0.2)
    status, text = dev.run("switchover")
    assert status == 0 and "is now the primary" in text, text


def test_a_stale_archive_is_shown_but_holds_up_no_maintenance(dev: Dev) -> None:
    assert dev.group()["archive"] is None
    dev.client(2).execute_command("REPLCONF", "BACKUP", "ARCHIVED", 1000)
    archive = poll(lambda: dev.group()["archive"], 30, "the sentinel has read the report", 0.2)
    assert archive["stale"] and archive["until_unix_ms"] == 1000
    status, text = dev.run("status", "--wait")
    assert status == 0 and "Warning: The newest archived second is" in text, text


def test_status_has_an_exit_status_for_each_health_and_recover_asks_first(dev: Dev) -> None:
    dev.client().set("tea", "green")
    assert dev.run("status")[0] == 0
    assert dev.run("recover")[1].endswith("There is nothing to recover.\n")
    primary = dev.group()["primary"]["port"] - dev.port
    survivor, first = sorted({1, 2, 3} - {primary})
    pids = {number: dev.client(number).info("server")["process_id"] for number in (primary, first)}
    dev.process.send_signal(signal.SIGSTOP)  # so that it restarts nothing
    os.kill(pids[first], signal.SIGSTOP)
    os.kill(pids[primary], signal.SIGKILL)
    os.kill(pids[first], signal.SIGKILL)
    poll(lambda: dev.group()["recovery"], 60, "the sentinels offer a recovery", 0.2)
    assert dev.run("status")[0] == 2
    status, text = dev.run("recover")
    assert status == 1 and f":{dev.port + survivor}" in text and "add --yes" in text, text
    assert dev.run("status")[0] == 2

    status, text = dev.run("recover", "--yes")
    assert status == 0 and "is now the primary" in text, text
    assert dev.client().get("tea") == "green"
    poll(lambda: dev.run("status")[0] == 1, 30, "the group is degraded", 0.2)
    status, text = dev.run("status", "--wait", "--timeout", 1)
    assert status != 0 and text.startswith("Waiting. "), text
    for number in pids:
        erase_boot_memory(dev.directory / f"node{number}")
    dev.process.send_signal(signal.SIGCONT)
    assert dev.run("status", "--wait")[0] == 0


def test_status_asks_another_sentinel_if_the_hosts_own_is_down(dev: Dev) -> None:
    own = dev.client(4).info("server")["process_id"]
    dev.process.send_signal(signal.SIGSTOP)
    os.kill(own, signal.SIGKILL)
    config = ("--config", dev.directory / "sentinel1/sentinel.conf")
    poll(lambda: run("status", *config)[0] == 1, 30, "the group is degraded", 0.2)
    assert f"The sentinel of this host refuses connections on port {dev.port + 4}. This is the view of" in run("status", *config)[1]


def test_watch_prints_json_until_it_is_interrupted(dev: Dev) -> None:
    command = [BIN / "holdfast", "status", "--watch", "--json", "--host", f"127.0.0.1:{dev.port + 4}", "--config", dev.directory / "proxy.conf"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as watch:
        try:
            assert [json.loads(watch.stdout.readline())["groups"][0]["name"] for _ in range(2)] == ["mymaster"] * 2
        finally:
            watch.send_signal(signal.SIGINT)
    assert watch.returncode >= 0


@needs_previous
def test_status_shows_what_a_sentinel_of_the_previous_release_knows(tmp_path: pathlib.Path) -> None:
    config, port = tmp_path / "sentinel.conf", free_port()
    config.write_text(f"bind 127.0.0.1\nport {port}\nrequirepass tea\nsentinel monitor shop 127.0.0.1 {free_port()} 1\n")
    with subprocess.Popen([PREVIOUS / "holdfast-sentinel", config], cwd=tmp_path, stdout=subprocess.DEVNULL) as sentinel:
        try:
            poll(lambda: run("status", "--config", config)[0] == 2, 30, "the group is down", 0.2)
            assert "shop" in run("status", "--config", config)[1]
            assert run("switchover", "--config", config)[0] == 1
        finally:
            sentinel.terminate()


@pytest.mark.quick
def test_status_explains_why_no_sentinel_answers(tmp_path: pathlib.Path) -> None:
    config, closed = tmp_path / "proxy.conf", free_port()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        lines = ["proxy-group shop", f"proxy-sentinel 127.0.0.1 {closed}", f"PROXY-SENTINEL 127.0.0.1 {port} "]
        config.write_text("\ufeff" + "\r\n".join(lines))
        status, text = run("status", "--config", config)
    assert status == 3 and f"refuses connections on port {closed}" in text and f"does not reply on port {port}" in text, text

    config.write_text("")
    status, text = run("switchover", "--config", config)
    assert status == 1 and "names no sentinel" in text, text


@pytest.mark.quick
def test_mistakes_get_a_suggestion() -> None:
    assert run("stauts") == (64, "'stauts' is not a command. Did you mean 'holdfast status'? See 'holdfast --help'.\n")
    assert "Did you mean 'holdfast status'?" in run("status", program="holdfast-sentinel")[1]
    sample = ROOT / "configs/proxy.conf"
    status, text = run(sample, "--check-config", program="holdfast-sentinel")
    assert status == 1 and text.startswith("error: This is a proxy's configuration")
    assert run(sample, "--print-config", program="holdfast-proxy") == run(sample, "--proxy", "--print-config", program="holdfast-sentinel")


@pytest.mark.quick
def test_the_shell_completes_commands_and_options() -> None:
    def complete(*words: str) -> list[str]:
        script = 'source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _holdfast_command "$1"; echo "${COMPREPLY[@]}"'
        return subprocess.check_output(["bash", "-c", script, ROOT / "deploy/package/completion", BIN / "holdfast", *words], text=True).split()

    assert complete("s") == ["status", "switchover"]
    assert complete("init", "") == ["archive", "member", "proxy"]
    assert complete("backup", "") == ["list", "restore", "verify"]
    assert complete("backup", "restore", "--be") == ["--before-flush"]
    assert complete("init", "member", "db1", "--ca") == ["--cache"]
    assert complete("status", "--wa") == ["--wait", "--watch"]


def test_the_reference_covers_every_command_and_option() -> None:
    page = (ROOT / "docs/reference/holdfast.md").read_text()
    commands = re.findall(r"^  ([a-z]+(?: [a-z]+)?) ", run("--help")[1], re.M)
    options = {option for command in commands for option in re.findall(r"^  (--\S+)", run(*command.split(), "--help")[1], re.M)}
    assert len(commands) == 13 and "--yes" in options
    assert [word for word in (*commands, *options) if f"`{word}" not in page] == []
