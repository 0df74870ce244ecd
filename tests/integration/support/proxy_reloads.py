"""Reloads a proxy, and has clients that keep it busy."""

import contextlib
import pathlib
import re
import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from harness import BIN, Server, patience, poll
from proxies import PlainClient, encode

PROGRAM = BIN / "holdfast-sentinel"


def try_reload(pid: int) -> subprocess.CompletedProcess:
    return subprocess.run([PROGRAM, "--proxy", "--reload", str(pid)], capture_output=True, text=True, timeout=patience(90), check=False)


def reload(pid: int) -> int:
    """Returns the PID of the new process."""
    done = try_reload(pid)
    assert done.returncode == 0, done.stderr
    return int(re.match(r"Process (\d+) has taken over", done.stdout)[1])


def append_config(proxy: Server, lines: str) -> None:
    with open(proxy.argv[1], "a") as config:
        config.write(lines)


def wait_gone(pid: int) -> None:
    stat = pathlib.Path(f"/proc/{pid}/stat")
    poll(lambda: not stat.exists() or ") Z " in stat.read_text(), 60, f"process {pid} has exited")


@contextlib.contextmanager
def short_connections(port: int) -> Iterator[None]:
    """Opens a connection for each request, as PHP does, and fails unless each is executed exactly once."""
    ending = threading.Event()

    def run() -> None:
        count = 0
        while not ending.is_set():
            with PlainClient(port) as client:
                count += 1
                assert client("INCR short") == count

    with ThreadPoolExecutor() as threads:
        outcome = threads.submit(run)
        try:
            yield
        finally:
            ending.set()
        outcome.result()


class Multiplexer:
    """Keeps many copies of a request in flight on one connection, as ioredis does. Like ioredis, it stops reading when a write fails."""

    def __init__(self, connection: socket.socket, *commands: str, lines: int = 1):
        """`lines` is the number of lines in the replies to all `commands`."""
        self.received, self.error = 0, None  # lines
        self._thread = threading.Thread(target=self._run, args=(connection, encode(*commands), lines), daemon=True)
        self._thread.start()
        poll(lambda: self.received, 30, "the client gets replies")

    def _run(self, connection: socket.socket, request: bytes, lines: int) -> None:
        sent = 0
        with contextlib.closing(connection):
            try:
                while True:
                    while sent < self.received // lines + 50:
                        connection.sendall(request)
                        sent += 1
                    if not (data := connection.recv(32)):
                        return
                    self.received += data.count(b"\n")
            except OSError as error:
                self.error = error

    def wait_closed(self) -> int:
        """Returns the number of lines that arrived before the proxy closed the connection in an orderly way."""
        self._thread.join(patience(60))
        assert not self._thread.is_alive() and self.error is None, self.error
        return self.received
