"""log-format and log-timestamp-format, in all three programs and beside Valkey."""

import json
import re
import resource
import signal

import pytest

from harness import HOLDFAST, Group, Process, Workspace, sanitized
from newer_servers import newer_server
from proxies import PlainClient, start_proxy

pytestmark = pytest.mark.ours

LOGFMT = re.compile(r'pid=(?P<pid>\d+) role=(?P<role>\w+) timestamp="(?P<timestamp>[^"]+)" level=(?P<level>\w+) message=(?P<message>".*")')
LOG = "redis.log(redis.LOG_WARNING, ARGV[1])"


def entries(process: Process, log_format: str) -> list[dict]:
    """Fails unless each line is valid. Python ends lines at more characters than other readers do."""
    lines = process.log_path.read_bytes().decode().splitlines()
    if log_format == "json":
        return [json.loads(line) for line in lines]
    fields = [LOGFMT.fullmatch(line).groupdict() for line in lines]
    return [{**entry, "pid": int(entry["pid"]), "message": json.loads(entry["message"])} for entry in fields]


@pytest.mark.parametrize("log_format", ["json", "logfmt"])
@pytest.mark.quick
def test_every_line_of_every_program_is_valid(space: Workspace, log_format: str) -> None:
    conf = f"log-format {log_format}\nlog-timestamp-format iso8601\nloglevel debug\n"
    group = Group(space, replicas=1, sentinels=1, node_conf=f"{conf}repl-diskless-sync-delay 0\nlookahead 8\n", extra=conf)
    proxy = start_proxy(space, group, conf)
    with PlainClient(proxy.port) as client:
        for message in (bytes(range(1, 256)), 'end "é\u2028\U0001f600\n\\'.encode(), b"\xed\xa0\x80 \xc0\x80 \xf4\x90\x80\x80 \xe2\x82"):
            assert client("EVAL", LOG, 0, message) is None
    for role, process in {"proxy": proxy, "sentinel": group.sentinels[0], "replica": group.nodes[1], "primary": group.primary}.items():
        process.stop()
        logged = entries(process, log_format)
        assert (logged[-1]["role"], logged[-1]["pid"]) == (role, process.pid)
        assert all(re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}[+-]\d\d:\d\d", entry["timestamp"]) for entry in logged)
    messages = [entry["message"] for entry in entries(group.primary, log_format)]
    assert ('end "é\u2028\U0001f600 \\' if log_format == "json" else "end 'é\u2028\U0001f600 \\") in messages
    assert r"\xed\xa0\x80 \xc0\x80 \xf4\x90\x80\x80 \xe2\x82" in messages


def test_lines_are_those_of_valkey(space: Workspace) -> None:
    def lines(name: str, **program: str) -> list[str]:
        node = space.node(name, 'save ""\nloglevel debug\nlog-format json\n', env={"TZ": "XYZ+3:30"}, **program)
        with PlainClient(node.port) as client:
            for log_format in ("legacy", "logfmt", "json"):
                for times in ("legacy", "iso8601", "milliseconds"):
                    assert client("CONFIG", "SET", "log-format", log_format, "log-timestamp-format", times) == "OK"
                    for level in range(4):
                        client("EVAL", f"redis.log({level}, ARGV[1])", 0, 'probe "é" a=b')
        found = [line.replace(str(node.pid), "PID", 1).replace("<lua> ", "") for line in node.log().splitlines() if "probe " in line]
        return [re.sub(r" [A-Z][a-z]{2} |\d", "0", line.replace("-03:30", "ZONE")) for line in found]

    ours = lines("ours", kind=HOLDFAST)
    assert len(ours) == 36 and ours == lines("theirs", argv0=newer_server("valkey=9.1.0"))


def test_a_crash_report_is_valid(space: Workspace) -> None:
    if sanitized():
        pytest.skip("the sanitizer writes its own report")
    node = space.node("node", 'save ""\nlog-format json\n')
    resource.prlimit(node.pid, resource.RLIMIT_CORE, (0, 0))
    node.signal(signal.SIGABRT)
    node.wait_exit()
    messages = "\n".join(entry["message"] for entry in entries(node, "json"))
    space.processes.remove(node)  # The report would count as a failure.
    assert re.search(r"CRASH REPORT: build \S+, signal 06\n(.*\[0x\w+\]\n)+=== end of the report", messages)
