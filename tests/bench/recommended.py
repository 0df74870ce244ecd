"""The recommended deployment: a group with the settings of configs/recommended, a proxy and an archiver."""

import contextlib
import pathlib
import time
import urllib.request
from typing import Any

import machine
import samples
from bench import wait_until
from replicated import NAME, ReplicatedGroup
from servers import Make, Server

# ReplicatedGroup places and connects the nodes itself, Server disables snapshots, and the load generator does not log in.
LEFT_OUT = {"save", "group-name", "group-members", "group-size", "bind", "port", *samples.NO_PASSWORDS, *samples.NO_HTTP}
IDLE_SHARE = 0.1  # of a core. An archiver that uses less has caught up.


def node_options(*left_out: str) -> dict[str, str]:
    return {name: value for name, (value,) in samples.settings("node").items() if name not in {*LEFT_OUT, *left_out}}


class Archiver(Server):
    """Archives a group into its own directory. Its port serves the metrics."""

    def __init__(self, group: ReplicatedGroup) -> None:
        super().__init__(group.make, 60, cores=group.other_cores)
        self.sentinels = [f"127.0.0.1 {sentinel.port}" for sentinel in group.sentinels]

    def command(self) -> list[str | pathlib.Path]:
        conf = pathlib.Path(self.folder.name, "archive.conf")
        place = {"archive-to": conf.with_name("archive"), "archive-sentinel": self.sentinels, "http-port": self.port, "http-bind": "127.0.0.1"}
        conf.with_name("archive").mkdir()
        conf.write_text(samples.config("archive", NAME, samples.NO_PASSWORDS | place))
        return [self.make.binary, "--archive", conf]

    def answers(self, seconds: float) -> bool:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with contextlib.suppress(OSError), opener.open(f"http://127.0.0.1:{self.port}/metrics", timeout=seconds) as reply:
            return b"\nholdfast_archive_following 1" in reply.read()
        return False

    def is_idle(self) -> bool:
        before, seconds = machine.cpu_seconds(self.pid), 0.02
        time.sleep(seconds)
        return machine.cpu_seconds(self.pid) - before < IDLE_SHARE * seconds


class RecommendedGroup(ReplicatedGroup):
    def __init__(self, stack: contextlib.ExitStack, make: Make, **options: Any) -> None:
        self.archiver: Archiver | None = None
        super().__init__(stack, make, 2, True, **(node_options() | options))

    def servers(self) -> list[Server]:
        return [*super().servers(), *filter(None, [self.archiver])]

    def sentinel_settings(self) -> dict[str, object]:
        return {name: value for name, (value,) in samples.settings("sentinel").items() if name.startswith("sentinel ")}

    def start_archiver_and_proxy(self) -> Server:
        """Returns the proxy. The group must have settled."""
        self.archiver = self.stack.enter_context(Archiver(self))
        return self.start_proxy()

    def wait_for_replicas(self) -> None:
        super().wait_for_replicas()
        if self.archiver:
            wait_until(self.archiver.is_idle, "the archiver has caught up")
