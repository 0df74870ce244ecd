"""Three recommended sites run an application, and one of them is away for a long time.

HOLDFAST_OUTAGE_SECONDS  The length of the outage. It is counted in requests, so it lasts longer on a machine that cannot keep up.
HOLDFAST_OUTAGE_RATE     The requests per second that the two survivors get together.
"""

import contextlib
import itertools
import os
import time

import pytest

import jobs
from failing_group import PATIENT_MS
from harness import Workspace, patience, poll
from node_scripts import node_script
from site_traffic import INVALIDATE, Routine, Traffic, Worker
from sites import Site, Sites, pipeline

pytestmark = [pytest.mark.ours, pytest.mark.long]
SECONDS, RATE = int(os.environ.get("HOLDFAST_OUTAGE_SECONDS", "40")), int(os.environ.get("HOLDFAST_OUTAGE_RATE", "2000"))
SAMPLES, MB = 20, 1 << 20
# A busy machine must not make the returning site give up on its peers.
CONF = "appendfsync everysec\nsite-forward-pubsub yes\nsite-start-timeout 600000\n"
SESSIONS, PAGES = ([f"{kind}:old:{number}" for number in range(200)] for kind in ("session", "page"))
# How far each figure may rise, in addition to a quarter. This covers all live data, in case the machine was slow at first.
ALLOWANCES = {"keys": 1000, "site_metadata_bytes": MB // 2, "used_memory": 4 * MB}


class Chat:
    """The Socket.IO servers, by the names under which they broadcast. Virginia's uses RESP2, and the others RESP3."""

    def __init__(self, space: Workspace) -> None:
        self.space = space
        self.servers: dict[str, jobs.Program] = {}

    def start(self, name: str, site: Site) -> None:
        argv = [*node_script("socket.io", "socket_io_site.js", resp2=name == "virginia"), name, f"redis://127.0.0.1:{site.entry.port}"]
        self.servers[name] = jobs.Program(self.space, f"chat-{name}", argv)

    def wait_heard(self) -> None:
        """Waits until each user has got a further broadcast of each server."""
        for server, sender in itertools.product(self.servers.values(), self.servers):
            before = len(server.found(sender))
            poll(lambda: len(server.found(sender)) > before, 60, f"{server.process.name} hears {sender}", 0.1)

    def check(self) -> None:
        for name, server in self.servers.items():
            assert server.found("error") == []
            for sender in self.servers:
                numbers = server.found(sender)
                assert numbers == list(range(numbers[0], numbers[-1] + 1)), f"{name} missed or repeated a broadcast of {sender}"


def measure(sites: list[Site]) -> dict[str, int]:
    """Returns the highest figures among the sites' nodes."""
    infos = [node.info("everything") for site in sites for node in site.nodes]
    return {name: max((info | info.get("db0", {})).get(name, 0) for info in infos) for name in ALLOWANCES}


def serve_outage(traffic: list[Traffic], worker: Worker) -> list[dict[str, int]]:
    def served() -> int:
        for routine in (*traffic, worker):
            routine.check()
        return sum(each.requests for each in traffic)

    first, began, samples = served(), time.monotonic(), []
    for sample in range(1, SAMPLES + 1):
        goal = first + SECONDS * RATE * sample // SAMPLES
        poll(lambda: served() >= goal, 120 + SECONDS, "the survivors serve requests", 0.2)
        samples.append(measure([each.site for each in traffic]))
        took = time.monotonic() - began
        print(f"after {took:.0f} s at {(served() - first) / took:.0f} requests per second: {samples[-1]}", flush=True)
    return samples


def risen(samples: list[dict[str, int]]) -> list[str]:
    """Compares the last quarter of the outage with the second. Each has its lowest sample, because a node can lag for a moment."""
    quarter = len(samples) // 4
    early, late = ({name: min(each[name] for each in part) for name in ALLOWANCES} for part in (samples[quarter:2 * quarter], samples[-quarter:]))
    return [f"{name} rose from {early[name]} to {late[name]}" for name, allowance in ALLOWANCES.items() if late[name] > 1.25 * early[name] + allowance]


def misread(pushed: dict[str, int], worker: Worker) -> list[str]:
    counts = {site: (len(worker.read.get(site, [])), len(set(worker.read.get(site, [])))) for site in pushed}
    return [f"{site} pushed {pushed[site]} events, but the worker read {read}, of which {distinct} were distinct"
            for site, (read, distinct) in counts.items() if not read == distinct == pushed[site]]


def share(site: Site) -> None:
    poll(lambda: site("SITE", "WAIT", int(1000 * patience(10))) == 1, 300, f"all sites have the writes of {site}")


def test_the_survivors_stay_level_and_a_returning_site_serves_nothing_that_was_deleted(space: Workspace) -> None:
    with Sites(space, CONF, paris="recommended", virginia="recommended", tokyo="recommended") as sites, contextlib.ExitStack() as ends:
        for site in sites:
            site.down_after_ms = PATIENT_MS
        paris, virginia, tokyo = sites.start()
        pipeline(tokyo.entry, [*(("SET", key, "old", "EX", 1_000_000) for key in SESSIONS + PAGES), ("SADD", "tag:old", *PAGES)])
        share(tokyo)
        chat = Chat(space)
        for site in sites:
            chat.start(site.name, site)
        chat.wait_heard()
        traffic, worker = [Traffic(site, RATE // 2) for site in sites], Worker(paris)
        routines: list[Routine] = [*traffic, worker]
        for routine in routines:
            ends.callback(routine.stop)
        poll(lambda: len(worker.read) == 3, 60, "the worker reads the events of all sites")

        with sites.partition(tokyo):
            unsent = traffic[2].events + 100
            poll(lambda: traffic[2].events > unsent, 60, "Tokyo has events that it cannot send")
            traffic[2].stop()
            chat.servers.pop("tokyo").process.kill()
            tokyo.kill()
            paris("DEL", *SESSIONS[:100])
            samples = serve_outage(traffic[:2], worker)
            virginia("DEL", *SESSIONS[100:])
            paris("EVAL", INVALIDATE, 1, "tag:old")
            chat.wait_heard()
            # On loopback, a site would catch up before any client could reach it.
            pipeline(paris.entry, [("SET", f"picture:{number}", "x" * 10_000) for number in range(1000)])
            for relay in sites.relays(tokyo):
                relay.bytes_per_second = 2 * MB

        tokyo.start()
        served = poll(lambda: tokyo("MGET", *SESSIONS, *PAGES), 300, "Tokyo serves again", 0.01)
        for relay in sites.relays(tokyo):
            relay.bytes_per_second = None
        sites.wait_linked()
        chat.start("tokyo-again", tokyo)
        chat.wait_heard()
        for each in traffic:
            each.stop()
        for site in sites:
            share(site)
        poll(lambda: paris("LLEN", "buffer") == 0, 60, "the worker has drained the buffer")
        worker.stop()
        for routine in routines:
            routine.check()
        chat.check()
        sites.wait_settled()

        faults = risen(samples) + misread({each.site.name: each.events for each in traffic}, worker)
        faults += [f"Tokyo served {count} deleted keys when it returned" for count in [served.count("old")] if count]
        faults += [f"{site} has {count} deleted keys" for site in sites if (count := site("EXISTS", *SESSIONS, *PAGES))]
        assert not faults, "\n".join(faults)
