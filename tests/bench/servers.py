"""The makes that are compared, and a running server of one of them."""

import collections
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator

import harness
import machine

BIN = pathlib.Path(os.environ.get("HOLDFAST_BIN", machine.ROOT / "build/release/bin")).resolve()
FLOOR, REDIS, VALKEY, OURS = "floor", "redis", "valkey", "holdfast"
OTHER = "other"  # another build of Holdfast
PEERS = (REDIS, VALKEY)

_given_ports: set[int] = set()
# While a socket is bound but does not listen, a server can take its port, but the kernel does not choose it for anything else.
_reservations: collections.deque[socket.socket] = collections.deque(maxlen=16)


class Failure(Exception):
    """Something that keeps a measurement from being made; the text says what."""


def free_port() -> int:
    """A loopback port that no earlier server of this run has had, so that no sentinel or replica still connects to it."""
    if "HOLDFAST_TEST_PORTS" in os.environ:
        return harness.free_port()
    while True:
        reservation = socket.socket()
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        _reservations.append(reservation)
        port = reservation.getsockname()[1]
        if port not in _given_ports:
            _given_ports.add(port)
            return port


class Make:
    def __init__(self, name, binary):
        self.name, self.binary = name, pathlib.Path(binary).absolute()
        self.is_holdfast = name in (OURS, OTHER)

    def version(self):
        if self.name == FLOOR:
            return "tests/bench/floor_server.cc"
        shown = subprocess.run([self.binary, "--version"], capture_output=True, text=True, check=False).stdout.strip()
        return re.sub(r"\s+", " ", shown)


class Server:
    """Use as a context: it is killed at the end, its files with it."""

    def __init__(
        self, make, patience=20, environment=None, cores=(machine.SERVER_CORE,), load_cores=(machine.LOAD_CORE,), niceness=0,
        folder=None, launcher=(), **options
    ):  # fmt: skip
        """`load_cores`: where its clients run. `folder`: in which it gets one for its files. `launcher`: a command that runs it."""
        self.make, self.port, self.patience = make, free_port(), patience  # seconds until it must answer
        self.environment = {**os.environ, **(environment or {})}
        self.cores, self.load_cores, self.niceness = cores, load_cores, niceness
        self.place, self.launcher = folder, launcher
        self.options = {k.replace("_", "-"): v for k, v in options.items()}

    def command(self) -> list[str | pathlib.Path]:
        if self.make.name == FLOOR:
            log = [f"{self.folder.name}/floor.log"] if self.options.get("appendonly") == "yes" else []
            return [self.make.binary, str(self.port), *log]
        settings = {
            "port": self.port, "bind": "127.0.0.1", "dir": self.folder.name, "save": "", "appendonly": "no", "loglevel": "notice",
            "daemonize": "no", **self.options,
        }  # fmt: skip
        return [self.make.binary, *(word for name, value in settings.items() for word in (f"--{name}", str(value)))]

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="bench-", dir=self.place)
        self.log = pathlib.Path(self.folder.name) / "log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [*self.launcher, *self.command()], stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, cwd=self.folder.name,
                env=self.environment, preexec_fn=machine.pinned_to(self.cores, self.niceness), process_group=0,
            )  # fmt: skip
        self.pid = self.process.pid
        try:
            self._wait_until_it_answers()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        self.process.wait()
        self.folder.cleanup()

    def _wait_until_it_answers(self):
        deadline = time.monotonic() + self.patience
        while time.monotonic() < deadline:
            if self.process.poll() is not None:
                raise Failure(f"{self.make.name} ended at start:\n{self.log_text()[-2000:]}")
            if self.answers(self.patience):
                return
            time.sleep(0.02)
        raise Failure(f"{self.make.name} does not answer on port {self.port}")

    def answers(self, seconds: float) -> bool:
        with contextlib.suppress(OSError, ReplyError), Connection(self.port, seconds) as connection:
            return bool(connection.call("PING"))  # an error: it is loading
        return False

    def log_text(self):
        return self.log.read_text(errors="replace")

    def _signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):  # it ended by itself, and nothing of it is left
            os.killpg(self.pid, number)

    def kill(self) -> None:
        self._signal(signal.SIGKILL)

    def pause(self):
        """Keeps a server that is not measured, and its children, from taking time from the one that is."""
        self._signal(signal.SIGSTOP)

    def resume(self):
        self._signal(signal.SIGCONT)
        self.call("PING")

    @contextlib.contextmanager
    def resumed(self) -> Iterator[None]:
        """Lets a paused server run for the body. One that hangs is killed, so that its later turns fail at once."""
        try:
            self.resume()
            yield
        except Exception:
            if not self.answers(5):
                self.kill()
            raise
        finally:
            self.pause()

    def call(self, *words):
        with Connection(self.port) as connection:
            return connection.call(*words)

    def info(self, section: str) -> dict[str, str]:
        return dict(line.split(":", 1) for line in self.call("INFO", section).splitlines() if ":" in line)

    def resident(self, quiet_seconds=1.5):
        return machine.settled_resident_bytes(self.pid, quiet_seconds)


class ReplyError(Exception):
    """An error reply."""


class Connection:
    """A blocking client for a few commands; a reply is str, int, None or a list."""

    def __init__(self, port, timeout=30):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout)
        # Reset on close: ten thousand TIME_WAITs would be in the next run's way.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\0\0\0\0\0\0\0")
        self.input = bytearray()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, *words: object) -> None:
        encoded = [str(word).encode() for word in words]
        self.socket.sendall(b"*%d\r\n" % len(encoded) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in encoded))

    def call(self, *words):
        self.send(*words)
        return self.read()

    def read(self):
        line = self._until(b"\r\n").decode()
        kind, text = line[0], line[1:]
        if kind == "-":
            raise ReplyError(text)
        if kind == "+":
            return text
        if kind == ":":
            return int(text)
        length = int(text)
        if length < 0:
            return None
        if kind == "*":
            return [self.read() for _ in range(length)]
        while len(self.input) < length + 2:
            self._more()
        body, self.input = self.input[:length], self.input[length + 2 :]
        return body.decode(errors="replace")

    def _until(self, mark):
        while mark not in self.input:
            self._more()
        line, self.input = self.input.split(mark, 1)
        return line

    def _more(self):
        data = self.socket.recv(65536)
        if not data:
            raise ConnectionResetError("closed by the server")
        self.input += data
