"""The state of a group while it is measured: whose turn it is, the sizes, the samples and the failures.

A group is a function that runs one round over all makes, on fresh servers. Within a round the makes take short turns, called
pieces, and each round begins with another make, so that a drift in the machine's speed affects all of them alike.
"""

import contextlib
import dataclasses
import pathlib
import re
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, TypeVar

import machine
from clients import load
from servers import FLOOR, PEERS, Failure, Make, Server

MILLION = 1_000_000
LOAD_METRICS = ("p50_us", "p99_us", "p999_us", "server_busy", "load_busy")
Size = TypeVar("Size")


def wait_until(condition: Callable[[], object], what: str, seconds: float = 60) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"waited {seconds:g} s in vain until {what}")
        time.sleep(0.02)


@dataclasses.dataclass
class Bench:
    makes: list[Make]
    scale: str  # full, quick or smoke
    documents: pathlib.Path | None = None  # a directory with JSON documents that replace the generated ones
    split: int = 1  # The groups that measure steady loads divide each turn into this many.
    only: str = ""  # a regular expression that selects the loads of those groups by their titles
    round: int = 0
    samples: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    failures: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    notes: list[str] = dataclasses.field(default_factory=list)
    prepared: Any = None  # what a group keeps from round to round

    def in_turn(self, floor: bool = True) -> list[Make]:
        """The makes in this round's order."""
        makes = [make for make in self.makes if floor or make.name != FLOOR]
        shift = self.round % len(makes)
        return makes[shift:] + makes[:shift]

    def size(self, full: Size, quick: Size, smoke: Size) -> Size:
        return {"full": full, "quick": quick, "smoke": smoke}[self.scale]

    def selects(self, work: str) -> bool:
        return re.search(self.only, work) is not None

    def keys(self) -> int:
        return self.size(MILLION, MILLION, 2_000)

    def length(self, seconds: float, connections: int, pipeline: int = 1) -> dict[str, float]:
        """bench_load's options for a turn of this length. A smoke run counts requests, so that it works at any speed."""
        timed = {"seconds": seconds, "warmup": seconds / 5}
        return self.size(timed, timed, {"requests": 2 * connections * pipeline})

    def fill(self, server: Server) -> None:
        load(server, "SET key:{seq} {value}", requests=self.keys(), pipeline=32)

    def settled(self, server: Server) -> int:
        """Resident bytes once crons and allocators gave back what they will: both take some ten seconds to begin."""
        return server.resident(quiet_seconds=self.size(12, 12, 0.5))

    @contextlib.contextmanager
    def attempt(self, what: str, make: Make | None = None) -> Iterator[None]:
        """Records and reports an exception of the body, and lets the run go on."""
        try:
            yield
        except Exception as error:
            reason = str(error) if isinstance(error, Failure) else repr(error)
            whose = make.name if make else ""
            if whose in PEERS and "unknown command" in reason:
                self.note(f"This version of {whose} lacks a command for: {what}")
                return
            print(f"  FAILED in round {self.round + 1}: {what} {whose}: {reason}", file=sys.stderr, flush=True)
            without_directories = re.sub(r"/\S*/", "", reason.partition("\n")[0])
            self.failures.append({"work": what, "make": whose, "round": self.round, "reason": without_directories})

    @contextlib.contextmanager
    def paused_servers(self, prepare: Callable[[Server], None], floor: bool = False, **options: Any) -> Iterator[list[Server]]:
        """Yields a prepared and paused server of each make that could be started."""
        with contextlib.ExitStack() as stack:
            servers = []
            for make in self.in_turn(floor):
                with self.attempt("starting and filling a server", make):
                    server = stack.enter_context(Server(make, **options))
                    with server.resumed():
                        prepare(server)
                    servers.append(server)
            yield servers

    def take_turns(self, what: str, servers: Sequence[Server], measure: Callable[[Server, int], None], pieces: int = 0) -> None:
        """Calls measure(server, piece) for each of these paused servers, which runs only during its turn."""
        if not self.selects(what):
            return
        for piece in range(pieces or self.size(3, 2, 1)):
            for server in servers:
                with self.attempt(what, server.make), server.resumed():
                    measure(server, piece)

    def record(self, work: str, make: Make, noise: float, piece: int = 0, **metrics: float) -> None:
        whose = {"work": work, "make": make.name, "round": self.round, "piece": piece, "noise": round(noise, 3)}
        self.samples.append(whose | {metric: float(f"{value:.5g}") for metric, value in metrics.items()})
        shown = ", ".join(f"{metric} {value:.4g}" for metric, value in metrics.items())
        noisy = "  (noisy)" if noise > machine.NoiseWatch.LIMIT else ""
        print(f"  round {self.round + 1}  {make.name:9} {work}: {shown}{noisy}", flush=True)

    def record_load(self, work: str, server: Server, piece: int, figures: dict[str, Any]) -> None:
        """Records what clients.load returned."""
        self.record(
            work, server.make, figures["noise"], piece, cpu_us=figures["server_cpu_us"],
            per_second=figures["requests_per_second"], **{name: figures[name] for name in LOAD_METRICS},
        )  # fmt: skip

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)
            print(f"  note: {text}", flush=True)
