"""The servers run under a system call filter that kills, like that of Debian's redis-server.service."""

import contextlib
import sys

import pytest

from harness import Server, Workspace, poll
from proxies import PlainClient

pytestmark = [pytest.mark.quick, pytest.mark.ours]

# systemd's groups @resources and @chown, and two calls that older filters do not know.
FORBIDDEN = """ioprio_set mbind migrate_pages move_pages nice sched_setaffinity sched_setattr sched_setparam sched_setscheduler
set_mempolicy setpriority chown fchown fchownat lchown io_uring_setup close_range"""
LAUNCHER = """#!{python}
import ctypes, os, signal, sys
ALLOW, KILL_PROCESS = ctypes.c_uint32(0x7FFF0000), ctypes.c_uint32(0x80000000)
library = ctypes.CDLL("libseccomp.so.2")
library.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(library.seccomp_init(ALLOW))
for name in {calls!r}.split():
    library.seccomp_rule_add(rules, KILL_PROCESS, library.seccomp_syscall_resolve_name(name.encode()), 0)
assert library.seccomp_load(rules) == 0
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
os.execv({program!r}, [{program!r}, *sys.argv[1:]])
"""


def filtered(space: Workspace, role: str, calls: str) -> str:
    path = space.folder / f"filtered-{role}"
    path.write_text(LAUNCHER.format(python=sys.executable, calls=calls, program=str(space.binary(role))))
    path.chmod(0o755)
    return str(path)


def check_rewrite(server: Server, *command: str) -> None:
    path = server.folder / f"{server.name}.conf"
    path.chmod(0o640)
    assert server.cli(*command) == "OK\n"
    assert path.stat().st_mode & 0o777 == 0o640


def test_a_node_serves_saves_and_rewrites(space: Workspace) -> None:
    node = space.node("node", "appendonly yes\nappendfsync always\nbgsave_cpulist 0\n", argv0=filtered(space, "node", FORBIDDEN))
    with contextlib.ExitStack() as ends:
        subscribers = [ends.enter_context(PlainClient(node.port)) for _ in range(10)]  # enough for a batch with io_uring
        assert all(client("SUBSCRIBE news")[2] == 1 for client in subscribers)
        assert node.cli("PUBLISH", "news", "text") == "10\n"
        assert all(client.read()[2] == "text" for client in subscribers)
    assert node.cli("SET", "key", "value") == "OK\n"
    node.cli("BGSAVE", "SCHEDULE")
    poll(lambda: node.info("persistence")["rdb_saves"] == 1, 30, "the node has saved")
    check_rewrite(node, "CONFIG", "REWRITE")
    assert node.stop() == 0


def test_a_sentinel_avoids_only_the_forbidden_calls(space: Workspace) -> None:
    sentinel = space.sentinel("sentinel", argv=[filtered(space, "sentinel", "fchown")])
    sentinel.wait_log(r"without these optional calls: fchown\.")
    check_rewrite(sentinel, "SENTINEL", "FLUSHCONFIG")
