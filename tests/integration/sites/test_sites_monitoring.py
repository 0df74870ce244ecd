"""What operators see of sites: INFO, the metrics, the live pages and the sentinel's status."""

import re
import socket
import subprocess

import pytest

from browser import browser
from harness import BIN, Workspace, poll
from prometheus_server import fetch
from proxies import ThreadedServer
from sites import Sites, call

pytestmark = pytest.mark.ours


def test_a_node_without_sites_shows_them_only_on_request(space: Workspace) -> None:
    node = space.node("node", 'save ""\n', http=True)
    assert not [field for section in ("default", "everything") for field in node.info(section) if "site" in field]
    assert {"site_name": "", "site_dataset": "", "site_links_up": 0}.items() <= node.info("sites").items()
    poll(lambda: "redis_up" in fetch(node.http_port, "/metrics")[1], 20, "the node publishes its metrics")
    assert not re.search("site_(link|round|meta|limit)", fetch(node.http_port, "/metrics")[1])


def test_the_primary_its_replica_and_a_sentinel_show_a_partition(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = sites.start(http=True)
        primary, replica = paris.nodes
        conf = f"sentinel monitor shop 127.0.0.1 {primary.port} 2\nsentinel down-after-milliseconds shop 60000\n"
        (dataset,) = {site.info()["site_dataset"] for site in sites}
        assert re.fullmatch("x[0-9a-f]{16}", dataset) and primary.info("default")["site_links_up"] == 1
        assert {"state": "linked", "member": 1, "protocol": 3, "reason": ""}.items() <= paris.peer(virginia).items()
        with sites.partition(paris):
            paris("MSET", "a", 1, "b", 2)
            poll(lambda: paris.peer(virginia)["lag_ms"] > 500 and paris.peer(virginia)["reason"], 30, "the lag grows")
            expected = {"site_name": "paris", "site_dataset": dataset, "site_metadata_keys": 2, "site_links_up": 0}
            for node in paris.nodes:
                poll(lambda: expected.items() <= node.info("default").items(), 30, f"{node.name} counts the metadata")
                poll(lambda: 'holdfast_site_metadata_keys{site_name="paris"} 2\n' in fetch(node.http_port, "/metrics")[1], 30, "so do its metrics")
            assert "holdfast_site_link" not in fetch(replica.http_port, "/metrics")[1]
            sentinel, line = space.sentinel("sentinel", conf, http=True), "Site paris: virginia is connecting"
            poll(lambda: line in fetch(sentinel.http_port, "/")[1], 30, "the sentinel's page has the site link", 0.1)
            command = [BIN / "holdfast-sentinel", "--status", f"127.0.0.1:{sentinel.port}"]
            assert line in subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout


class RefusingPeer(ThreadedServer):
    def serve(self, connection: socket.socket) -> None:
        while connection.recv(4096):
            connection.sendall(b"-ERR <i>closed</i>,state=linked \xff\r\n")


def test_an_open_page_follows_the_site_and_shows_a_peers_words_as_text(space: Workspace) -> None:
    peer = RefusingPeer()
    try:
        with Sites(space) as sites, browser() as page:
            paris, virginia = sites
            paris.configured = False
            node = paris.start(http=True).primary
            virginia.start()
            poll(lambda: fetch(node.http_port, "/")[0] == 200, 20, "the node publishes its page")
            page.get(f"http://127.0.0.1:{node.http_port}/")
            section = page.find_element("id", "sites")
            assert not section.is_displayed()
            paris.configure()
            poll(lambda: "virginia linked" in section.text, 60, "the page shows the site link", 0.2)
            call(node, "CONFIG", "SET", "site-peer", f"{paris.peer_lines()[0]} tokyo 127.0.0.1:{peer.port}")
            poll(lambda: "<i>closed</i>" in section.text, 30, "the page shows the refusal", 0.2)
            assert not section.find_elements("tag name", "i")
            assert paris.info()["site_peer1"]["state"] == "connecting"
            paris.configure(False)
            poll(lambda: not section.is_displayed(), 30, "the section is gone", 0.2)
    finally:
        peer.close()
