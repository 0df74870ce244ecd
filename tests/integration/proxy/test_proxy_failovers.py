"""Clients without any retry logic go through failovers behind the proxy, with no error, disconnect, duplicate or loss.

By default there is one failover of each kind. HOLDFAST_PROXY_FAILOVERS sets their number in strict mode. Plain mode, which makes
this promise only for planned failovers and orderly stops, gets a fifth of that number.
"""

import os
import random
import time

import pytest

from failing_group import FailingGroup
from harness import poll
from no_retry_clients import Clients, strings_of
from proxies import proxy_metrics, start_proxy

pytestmark = [pytest.mark.quick, pytest.mark.ours]

ORDERLY = [FailingGroup.hand_over, FailingGroup.stop]
EVERY_KIND = [*ORDERLY, FailingGroup.kill, FailingGroup.kill_before_replies, FailingGroup.freeze]
FAILOVERS = int(os.environ.get("HOLDFAST_PROXY_FAILOVERS", len(EVERY_KIND)))


def mixed(kinds, count):
    """Returns `count` failovers, in rounds that have each kind once in a random order."""
    choose, chosen = random.Random(count), []
    while len(chosen) < count:
        chosen += choose.sample(kinds, len(kinds))
    return chosen[:count]


@pytest.mark.parametrize("strict", [True, False], ids=["strict", "plain"])
def test_clients_notice_only_a_pause(space, strict):
    failovers = mixed(EVERY_KIND, FAILOVERS) if strict else mixed(ORDERLY, max(len(ORDERLY), FAILOVERS // 5))
    group = FailingGroup(space, strict)
    proxy = start_proxy(space, group, "proxy-hold-time 120000\n")
    with Clients(proxy.port) as clients:
        for number, fail_over in enumerate(failovers, 1):
            began = time.monotonic()
            clients.hurry.set()  # Without their pauses, the clients have requests in flight when the primary fails.
            clients.wait_progress()
            fail_over(group)
            clients.hurry.clear()
            clients.wait_progress()
            group.recover()
            print(f"{number} of {len(failovers)}: {fail_over.__name__}, {time.monotonic() - began:.2f} s, "
                  f"{clients.steps()} steps so far", flush=True)
        expected = clients.finish()
    for node in group.nodes:
        poll(lambda: strings_of(node) == expected, 20, f"{node.name} has exactly what the clients wrote")
    poll(lambda: proxy_metrics(proxy)["resumes_total"] >= len(failovers) * len(Clients.KINDS), 20, "each failover resumed each client")
    metrics = proxy_metrics(proxy)
    print(f"{metrics['resumes_total']:.0f} resumes, {metrics['recorded_replies_total']:.0f} replies from receipts")
    assert not any(count for name, count in metrics.items() if name.startswith("disconnects_total")), metrics
