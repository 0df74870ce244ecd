"""The proxy's end of a trunk, for tests that send a node exactly the segments they choose. See common/link/trunk_end.h."""

import collections
import socket

from harness import patience
from proxies import encode

DATA, OPEN, END, RESET, CREDIT, BLOCKED, REFUND = range(7)
FIRST_WINDOW, MAX_CHANNELS = 16 * 1024, 65_536


def number(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)


def head(kind: int, channel: int, value: int = 0) -> bytes:
    return number(channel << 3 | kind) + number(value)


def data(channel: int, body: bytes) -> bytes:
    return head(DATA, channel, len(body)) + body


class TrunkPeer:
    """It grants no credit by itself."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), patience(30))
        self.file = self.socket.makefile("rb")
        self.received: dict[int, bytes] = collections.defaultdict(bytes)
        self.reset: set[int] = set()
        self._last = 0
        self.socket.sendall(encode("PROXY TRUNK 1"))
        assert self.file.readline() == b"+OK\r\n"

    def __enter__(self) -> "TrunkPeer":
        return self

    def __exit__(self, *_: object) -> None:
        self.file.close()
        self.socket.close()

    def open(self) -> int:
        self._last += 1
        self.socket.sendall(head(OPEN, self._last))
        return self._last

    def ask(self, channel: int, command: str) -> str:
        """Returns the first line of the reply."""
        self.socket.sendall(data(channel, encode(command)))
        while not self.received[channel].endswith(b"\r\n"):
            self.read_segment()
        return self.received.pop(channel).decode().split("\r\n")[0]

    def wait_reset(self, channel: int) -> None:
        while channel not in self.reset:
            self.read_segment()

    def wait_closed(self) -> None:
        try:
            while True:
                self.read_segment()
        except ConnectionResetError:
            return

    def read_segment(self) -> None:
        label, value = self._read_number(), self._read_number()
        if label & 7 == DATA:
            self.received[label >> 3] += self.file.read(value)
        elif label & 7 == RESET:
            self.reset.add(label >> 3)

    def _read_number(self) -> int:
        byte = self.file.read(1)
        if not byte:
            raise ConnectionResetError("the trunk was closed")
        return byte[0] if byte[0] < 128 else byte[0] & 127 | self._read_number() << 7
