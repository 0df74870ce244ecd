"""Processes of the demo: nodes, sentinels and a proxy, of Holdfast or of Redis, on loopback ports that nobody uses."""

import contextlib
import ctypes
import pathlib
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

import redis

from no_retry import connect

PR_SET_PDEATHSIG = 1
_prctl = ctypes.CDLL(None).prctl


class DemoError(Exception):
    """Why the demo could not go on."""


def free_ports(count: int) -> list[int]:
    """Loopback ports nobody listens on: kept open until all are found, so that they differ. From a random one on, so that
    two demos do not race for the same."""
    sockets: list[socket.socket] = []
    first = random.randrange(7000, 30000)
    for port in range(first, 32000):
        probe = socket.socket()
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            probe.close()
            continue
        sockets.append(probe)
        if len(sockets) == count:
            break
    else:
        raise DemoError("not enough free ports on 127.0.0.1")
    ports = [probe.getsockname()[1] for probe in sockets]
    for probe in sockets:
        probe.close()
    return ports


def wait(condition: Callable[[], Any], seconds: float, what: str) -> Any:
    """Calls condition until it returns something true, and returns that. An error of a connection counts as not yet."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            found = condition()
            if found:
                return found
        except (redis.exceptions.RedisError, OSError):
            pass
        if time.monotonic() > deadline:
            raise DemoError(f"not within {seconds} s: {what}")
        time.sleep(0.02)


@contextlib.contextmanager
def uninterrupted() -> Iterator[None]:
    """Signals wait for the end of this, so that a process that is being started is known to whoever stops it."""
    waiting: list[int] = []
    before = {
        number: signal.signal(number, lambda got, _: waiting.append(got)) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    }
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
        for got in waiting:
            signal.raise_signal(got)


class Server:
    """One process, with a conf file and a log in a folder of its own."""

    def __init__(self, name: str, binary: str, folder: pathlib.Path, port: int, conf: str, *flags: str) -> None:
        self.name, self.port = name, port
        self.folder = folder / name
        self.folder.mkdir()
        self.log = self.folder / "log"
        path = self.folder / f"{name}.conf"
        path.write_text(f"port {port}\nbind 127.0.0.1\ndir {self.folder}\n{conf}")
        self._command = [binary, str(path), *flags]
        self.start()

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self._command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                start_new_session=True,  # Ctrl-C is for the demo, which then stops them in order
                preexec_fn=lambda: _prctl(PR_SET_PDEATHSIG, signal.SIGKILL),  # Even a frozen server ends if the demo is killed.
            )

    def client(self) -> redis.Redis:
        return connect("127.0.0.1", self.port, socket_timeout=2, socket_connect_timeout=2, decode_responses=True)

    def answers(self) -> bool:
        if self.process.poll() is not None:
            raise DemoError(f"{self.name} ended with {self.process.returncode}:\n{self.log.read_text()[-2000:]}")
        with self.client() as client:
            return bool(client.info("server"))  # A joined node may refuse PING until the group has a primary.

    def replication(self) -> dict[str, Any]:
        with self.client() as client:
            return dict(client.info("replication"))

    def kill(self) -> None:
        """Ends the process as a crash would."""
        self.process.kill()
        self.process.wait()

    def freeze(self) -> None:
        """Makes the process fall silent. Its connections stay open, like those of a host that has lost its power or its network."""
        self.process.send_signal(signal.SIGSTOP)

    def running(self) -> bool:
        return self.process.poll() is None

    def terminate(self) -> None:
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)  # It may be frozen.

    def stop(self) -> None:
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
