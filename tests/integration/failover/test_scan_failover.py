"""A scan that continues on another process still returns every element."""

import pytest

from differential import Bare
from harness import HOLDFAST, REDIS, free_port, poll

pytestmark = pytest.mark.ours

NAMES = {b"{tag}%d" % i for i in range(1000)}
SCANS = {("SCAN",): 1, ("SSCAN", "{tag}set"): 1, ("HSCAN", "{tag}hash"): 2, ("ZSCAN", "{tag}zset"): 2}  # words per element


def filled(space, name, kind, clustered):
    node = space.node(name, 'save ""\n' + (f"cluster-enabled yes\ncluster-port {free_port()}\n" if clustered else ""), kind=kind)
    client = Bare(node.port)
    if clustered:
        client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        poll(lambda: "cluster_state:ok" in node.cli("CLUSTER", "INFO"), 20, "the node serves")
    pairs = [word for name in NAMES for word in (name, 1)]
    client.call("MSET", *pairs)
    client.call("HSET", "{tag}hash", *pairs)
    client.call("ZADD", "{tag}zset", *reversed(pairs))
    client.call("SADD", "{tag}set", *NAMES)
    return client


def tag_of(client):
    return int(client.call("SCAN", 0)[1][0][1]) >> 32


@pytest.mark.parametrize(("first_kind", "clustered"), [(HOLDFAST, False), (HOLDFAST, True), (REDIS, False)])
def test_a_cursor_from_another_process_starts_the_scan_over(space, first_kind, clustered):
    first, second = filled(space, "first", first_kind, clustered), filled(space, "second", HOLDFAST, clustered)
    for attempt in range(3):  # Two processes tag their cursors alike about once in 16,000 times.
        if tag_of(second) != tag_of(first):
            break
        second = filled(space, f"another{attempt}", HOLDFAST, clustered)
    for command, words in SCANS.items():
        seen, cursor = set(), 0
        while True:
            client = first if len(seen) < len(NAMES) / 2 else second
            (_, cursor), (_, found) = client.call(*command, cursor, "COUNT", 50)[1]
            seen.update(word for _, word in found[::words])
            if cursor == b"0":
                break
        assert seen >= NAMES, command
