"""After a partition between the proxy and the primary, clients do not wait for TCP's next retransmission."""

import contextlib
import re

import pytest

import hosts
from harness import Workspace, poll
from proxies import PlainClient, ScriptedSentinel, proxy_metrics, start_proxy
from proxy_reloads import reload

pytestmark = [pytest.mark.ours, pytest.mark.long]


@pytest.mark.parametrize("reloads", [False, True], ids=["running", "reloaded"])
def test_a_link_that_has_backed_off_is_replaced_when_the_partition_ends(space: Workspace, reloads: bool) -> None:
    if reason := hosts.available():
        pytest.skip(reason)
    with hosts.Network(2) as (near, far), near, contextlib.closing(ScriptedSentinel(6379)) as sentinel:
        with far:
            space.node("primary", 'save ""\nprotected-mode no\n', port=6379)
        sentinel.primary_host = far.address
        proxy = start_proxy(space, sentinel, "proxy-hold-time 120000\n")
        poll(lambda: proxy_metrics(proxy)["primary_up"], 60, "the proxy reports its primary")
        with PlainClient(proxy.port) as client:
            link = re.search(r" addr=\S+:(\d+) ", client("CLIENT INFO"))
            near.lose([far])
            far.lose([near])
            client.send("INCR n")
            if reloads:
                poll(lambda: not proxy_metrics(proxy)["primary_up"], 60, "the proxy has noticed the partition")
                reload(proxy.pid)
            poll(lambda: has_backed_off(int(link[1])), 60, "the next retransmission is more than 6 s away")
            near.lose([])
            far.lose([])
            assert [client.read(), client("GET n")] == [1, "1"]
            assert link[0] not in client("CLIENT INFO")


def has_backed_off(port: int) -> bool:
    """Returns whether the connection from that port has had five timeouts, or is closed."""
    with open("/proc/thread-self/net/tcp") as table:
        return all(int(row[6], 16) >= 5 for row in map(str.split, table) if row[1].endswith(f":{port:04X}"))
