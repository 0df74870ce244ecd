"""Shifts the wall clock of the processes that are started with its `env`."""

import struct

from harness import BIN, Workspace


class WrongClock:
    def __init__(self, space: Workspace) -> None:
        self.path = space.subfolder("clock") / "offset"
        self.path.write_bytes(bytes(8))
        self.env = {"LD_PRELOAD": str(BIN / "libfaulty_clock.so"), "FAULTY_CLOCK": str(self.path)}

    def set_ahead(self, seconds: int) -> None:
        with self.path.open("r+b") as file:
            file.write(struct.pack("q", seconds))
