"""Sites stay together through an upgrade. A relay makes this release announce the versions of another one."""

import itertools
import re
import socket

import pytest

import tiers
from harness import Workspace, poll
from proxies import encode
from releases import PREVIOUS, needs_previous
from site_files import FORMATS, assert_merged, write_apart, write_shared
from sites import AOF, Relay, Site, Sites, pipeline

pytestmark = pytest.mark.ours


class OtherRelease(Relay):
    """Rewrites the greeting of either the caller or the callee, with other versions and a field that this release does not know."""

    def __init__(self, target: int, is_caller: bool, versions: list[int]) -> None:
        self.is_caller, self.versions, self.rewritten = is_caller, versions, 0
        super().__init__(target)

    def _forward(self, source: socket.socket, target: socket.socket) -> None:
        try:
            if (source.getsockname()[1] == self.port) == self.is_caller:
                target.sendall(self._read_greeting(source))
        except OSError:
            self._shut_down({source, target})
        super()._forward(source, target)

    def _read_greeting(self, source: socket.socket) -> bytes:
        def read(count: int) -> bytes:
            if len(data := source.recv(count, socket.MSG_WAITALL)) < count:
                raise ConnectionResetError
            return data

        head = b""
        while not re.search(rb"HELLO\r\n\$\d+\r\n" if self.is_caller else rb"\r\n", head):
            head += read(1)
        if head.startswith(b"-"):
            return head
        body = read(int.from_bytes(read(8), "little") - 8)
        if body[0] == 0:  # Otherwise it is a refusal.
            body = bytes([0, *self.versions]) + body[3:] + b"a later field"
            self.rewritten += 1
        message = (len(body) + 8).to_bytes(8, "little") + body
        if not self.is_caller:
            return head + message
        read(2)
        return encode(["SITE", "HELLO", message])


def syncs(sites: Sites) -> int:
    return sum(node.info("sites")["site_syncs"] for site in sites for node in site.running())


def restart_in_turn(sites: Sites, site: Site) -> None:
    for node in [*site.replicas, site.primary]:
        expected = syncs(sites) - node.info("sites")["site_syncs"]
        assert node.stop() == 0
        site.start_node(site.nodes.index(node))
        site.wait_whole()
        sites.wait_linked()
        assert syncs(sites) == expected


@pytest.mark.parametrize("shape", ["node", pytest.param("recommended", marks=pytest.mark.long)])
def test_a_rolling_restart_of_all_sites_needs_no_sync(space: Workspace, shape: str) -> None:
    with Sites(space, paris=shape, virginia=shape) as sites:
        paris, _ = sites.start()
        dataset = paris.info()["site_dataset"]
        with sites.load() as load:
            for site in sites:
                restart_in_turn(sites, site)
                load.wait_writes()
        sites.wait_settled()
        load.assert_counted(paris)
        assert paris.info()["site_dataset"] == dataset
        assert not (paris.proxy and load.errors)


@needs_previous
@pytest.mark.parametrize("shape, form", [("pair", "aof"), tiers.long("pair", "rdb"), tiers.long("pair", "commands"), tiers.long("strict", "aof")])
def test_sites_are_upgraded_and_rolled_back_with_unmerged_writes(space: Workspace, shape: str, form: str) -> None:
    old = f"{PREVIOUS}/holdfast-node"
    with Sites(space, FORMATS[form] + "site-start-timeout 100\n", paris=shape, virginia="node") as sites:
        paris, virginia = sites.start(kind=old)
        nodes = [*((paris, paris.nodes.index(node)) for node in [*paris.replicas, paris.primary]), (virginia, 0)]
        with sites.load() as load:
            for program, (site, index) in itertools.product([None, old], nodes):
                pipeline(paris.entry, [("DEL", "hash", "list", "zset", "json"), ("SELECT", 15), ("DEL", "set", "queue")])
                write_shared(paris)
                assert paris("SITE", "WAIT", 60_000) == 1
                with sites.partition(paris):
                    write_apart(paris, virginia)
                    assert site.nodes[index].stop() == 0
                    site.start_node(index, kind=program)
                    site.wait_whole()
                    before = syncs(sites)
                sites.wait_linked()
                assert [each("SITE", "WAIT", 60_000) for each in sites] == [1, 1]
                for each in sites:
                    assert_merged(each)
                assert syncs(sites) == before
                assert all(node.info("sites")["site_merge_version"] == 2 for each in sites for node in each.running())
        sites.wait_settled()
        load.assert_counted(paris)


@needs_previous
def test_a_site_of_the_previous_release_may_still_write_merge_version_1(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        paris.start_node(0, "--site-merge-version", 1, kind=f"{PREVIOUS}/holdfast-node")
        virginia.start()
        sites.wait_linked()
        write_shared(paris)
        sites.wait_settled()
        with sites.partition(paris):
            write_apart(paris, virginia)
            virginia("RPUSH", "inbox", "unseen")
            paris("RPUSH", "inbox", "seen")
            paris("DEL", "inbox")
        sites.wait_settled()
        assert_merged(virginia)
        assert not virginia("EXISTS", "inbox")  # In version 1, DEL also removes the earlier elements that it has not seen.


@pytest.mark.parametrize("refused, oldest", [([4, 5], "paris"), ([1, 1], "virginia")], ids=["later", "earlier"])
def test_another_release_links_only_while_it_speaks_this_protocol(space: Workspace, refused: list[int], oldest: str) -> None:
    with Sites(space, AOF) as sites:
        paris, virginia = sites
        versions = [3, 4]
        for relay in sites.relays(paris):
            relay.close()
        paris.relays["virginia"] = [OtherRelease(virginia.ports[0], False, versions)]
        virginia.relays["paris"] = [OtherRelease(paris.ports[0], True, versions)]
        sites.start()
        assert all(relay.rewritten for relay in sites.relays(paris))
        assert paris.peer(virginia)["protocol"] == 3
        before = syncs(sites)

        with sites.load() as load:
            with sites.partition(paris):
                versions[:] = refused
            for site in sites:
                site.primary.wait_log(f"site virginia speaks protocol versions {refused[0]} to {refused[1]}, but site paris speaks 2 to 3; "
                                      f"upgrade site {oldest}")
            poll(lambda: f"upgrade site {oldest}" in paris.peer(virginia)["reason"], 20, "INFO names the remedy")
            assert paris.peer(virginia)["state"] == "connecting"
            load.wait_writes()

            versions[:] = [2, 3]
            sites.wait_linked()
        sites.wait_settled()
        load.assert_counted(paris)
        assert not load.errors and syncs(sites) == before
