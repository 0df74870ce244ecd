"""After a partition between the proxy and the primary, clients do not wait for TCP's next retransmission."""

import contextlib

import pytest

import hosts
from harness import Workspace, poll
from proxies import PlainClient, ScriptedSentinel, proxy_metrics, start_proxy
from proxy_reloads import reload

pytestmark = [pytest.mark.ours, pytest.mark.long]

ESTABLISHED = "01"
KEY = "n" * 1000  # Its length tells the socket that carries the request, which may be a trunk, from the proxy's other sockets.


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
            assert client("GET", KEY) is None
            near.lose([far])
            far.lose([near])
            client.send(f"INCR {KEY}")
            (carrier,) = poll(lambda: [row[1] for row in connections() if int(row[4].split(":")[0], 16) > len(KEY)], 20, "the request is sent")
            if reloads:
                poll(lambda: not proxy_metrics(proxy)["primary_up"], 60, "the proxy has noticed the partition")
                reload(proxy.pid)
            poll(lambda: has_backed_off(carrier), 60, "the next retransmission is more than 6 s away")
            near.lose([])
            far.lose([])
            assert [client.read(), client("GET", KEY)] == [1, "1"]
            assert carrier not in [row[1] for row in connections() if row[3] == ESTABLISHED]


def connections() -> list[list[str]]:
    """Returns the kernel's rows for the connections from this host to the primary."""
    with open("/proc/thread-self/net/tcp") as table:
        return [row for row in map(str.split, table) if row[2].endswith(f":{6379:04X}")]


def has_backed_off(address: str) -> bool:
    """Returns whether the connection from that address has had five timeouts, or is closed."""
    return all(int(row[6], 16) >= 5 for row in connections() if row[1] == address)
