"""Counts the instructions and system calls of a running server, in all of its threads."""

import pathlib
from typing import NamedTuple

from servers import Failure, Server

# Callgrind writes its counts to a new file in the server's directory, and resets them, whenever the server accepts a connection.
# Asking with callgrind_control would take tenths of a second, during which the server's timers would be counted.
LAUNCHER = (
    "valgrind", "--tool=callgrind", "--vgdb=no", "--dump-before=accept4", "--callgrind-out-file=counts", "--collect-systime=yes",
    "--compress-strings=no", "--compress-pos=no",
)  # fmt: skip
# These make system calls only under Valgrind, which hides the kernel's vDSO.
VDSO_FUNCTIONS = ("clock_gettime", "gettimeofday", "time")


class Counts(NamedTuple):
    instructions: float
    system_calls: float


def read(files: set[pathlib.Path]) -> Counts:
    """Adds up the lines with costs, which start with a source line's number, its instructions and its system calls."""
    instructions, system_calls, function = 0, 0, ""
    for file in files:
        lines = iter(file.read_text().splitlines())
        for line in lines:
            if line.startswith("fn="):
                function = line[3:].partition("@")[0].partition("'")[0].lstrip("_")
            elif line.startswith("calls="):
                next(lines)  # That line repeats the costs of the called function.
            elif line[:1].isdigit():
                costs = [*line.split(), "0", "0"]  # Callgrind omits trailing zeros.
                instructions += int(costs[1])
                system_calls += 0 if function in VDSO_FUNCTIONS else int(costs[2])
    return Counts(instructions, system_calls)


class Counter:
    """The server must have been started with LAUNCHER."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.seen: set[pathlib.Path] = set()

    def end_round(self) -> set[pathlib.Path]:
        """Returns the files with the counts since the previous call."""
        self.server.call("PING")
        files = set(pathlib.Path(self.server.folder.name).glob("counts.*")) - self.seen
        if not files:
            raise Failure(f"Callgrind wrote no counts when the server accepted a connection:\n{self.server.log_text()[-2000:]}")
        self.seen |= files
        return files
