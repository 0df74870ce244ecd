"""A crash report reaches the log file, because `daemonize yes` discards standard error."""

import re
import resource
import signal

import pytest

from harness import Workspace, free_port, poll, sanitized

pytestmark = [pytest.mark.quick, pytest.mark.ours]


@pytest.mark.parametrize("role", ["node", "sentinel", "proxy"])
def test_the_report_is_in_the_current_log_file(space: Workspace, role: str) -> None:
    program = space.binary("node" if role == "node" else "sentinel")
    if sanitized():
        pytest.skip("the sanitizers have their own crash handlers")
    conf, log = space.folder / "server.conf", space.folder / "logfile"
    proxy = f"proxy-group g\nproxy-sentinel 127.0.0.1 {free_port()}\n" if role == "proxy" else ""
    conf.write_text(f"bind 127.0.0.1\nport {free_port()}\nlogfile {log}\n{proxy}")
    server = space.run(role, [program, conf, *(["--proxy"] if proxy else [])])
    poll(lambda: log.exists() and re.search("Ready to accept connections|Sentinel ID is", log.read_text()), 30, "the server starts")
    log.rename(space.folder / "rotated")
    resource.prlimit(server.pid, resource.RLIMIT_CORE, (0, 0))
    server.signal(signal.SIGABRT)
    assert server.wait_exit() != 0
    errors = server.log()
    server.log_path.write_text(errors.replace("CRASH REPORT", "intended crash"))
    for text in (errors, log.read_text()):
        assert re.search(r"CRASH REPORT.*signal 06\n.*\[0x.*end of the report", text, re.S)
