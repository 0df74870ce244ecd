"""Clients of the read port that never retry, in a joined group whose nodes crash and restart under writes and messages."""

import concurrent.futures
import contextlib
import threading
import types

import pytest
import samples
from harness import free_port, poll
from joined_group import NAME, JoinedGroup
from proxies import PlainClient, start_proxy
from read_site import ReadSite, port_of, wait_states

pytestmark = pytest.mark.ours


class RecommendedGroup(JoinedGroup):
    def conf(self, role):
        sample = samples.on_loopback(role, NAME, {"group-members": None})
        return sample + super().conf(role) + ("io-threads 2\nmaxmemory 100mb\n" if role == "node" else "")


@pytest.fixture
def site(space):
    group, port = RecommendedGroup(space, strict=True, down_after_ms=1000), free_port()
    group.start()
    sentinels = types.SimpleNamespace(name=NAME, sentinels=[member.sentinel for member in group.members])
    proxy = start_proxy(space, sentinels, f"proxy-read-port {port}\nproxy-hold-time 120000\n")
    wait_states(proxy, in_sync=2)
    with contextlib.ExitStack() as ends:
        yield types.SimpleNamespace(group=group, proxy=proxy, writer=ends.enter_context(PlainClient(proxy.port)),
                                    reader=lambda: ends.enter_context(PlainClient(port)))


@pytest.mark.parametrize("rounds", [1, pytest.param(8, marks=pytest.mark.long)])
def test_readers_notice_only_pauses(site, rounds):
    done, nodes, subscriber = threading.Event(), {}, site.reader()
    assert subscriber("SUBSCRIBE news")

    def write():
        while not done.wait(0.005):
            count = site.writer("EVAL", "local n = redis.call('INCR', 'n'); redis.call('PUBLISH', 'news', n); return n", 0)
        return count

    def read(client):
        while not done.wait(0.01):
            client.send("GET n", "KEYS none", "INCR n")
            assert int(client.read() or 0) >= 0 and client.read() == [] and client.read().startswith("READONLY")
            nodes[client] = port_of(client)

    def use_only_replicas():
        replicas = {member.node.port for member in site.group.members} - {site.group.wait_primary().node.port}
        return set(nodes.values()) == replicas or any(task.done() for task in tasks)

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        tasks = [pool.submit(write), *(pool.submit(read, site.reader()) for _ in range(4))]
        try:
            for i in range(rounds):
                primary = site.group.wait_settled()
                member = next(each for each in site.group.members if (each is primary) == (i % 2 == 0))
                member.node.kill() if i % 4 < 2 else member.node.stop()
                # A primary that returns before the failover may be ahead of its replicas, which then need a full sync.
                poll(lambda gone=member: all(each.named() != gone.node.address for each in site.group.members), 60, "it is not the primary")
                member.start(["node"])
                site.group.wait_settled()
                poll(use_only_replicas, 60, "the clients are spread over the replicas", 0.1)
        finally:
            done.set()
    count, *_ = [task.result() for task in tasks]
    for number in range(1, count + 1):
        while (received := int(subscriber.read()[2])) < number:
            pass  # A replica that takes more than a second to catch up repeats messages.
        assert received == number


def test_a_full_sync_that_skips_a_message_disconnects_only_subscribers(space):
    with contextlib.ExitStack() as ends:
        site = ReadSite(space, ends, replicas=1)
        replica, reader, subscriber = site.replicas[0], site.client(), site.client()
        assert site.node_of(reader) is replica and site.node_of(subscriber) is replica and subscriber("SUBSCRIBE news")
        site.proxy.pause()
        replica.pause()
        site.primary.cli(stdin="CLIENT KILL TYPE replica\nPUBLISH news skipped\nSET k new\nDEBUG CHANGE-REPL-ID\n")
        replica.resume()
        poll(lambda: "new" in replica.cli("GET", "k"), 30, "the replica has loaded the new data")
        site.proxy.resume()
        assert site.primary.info()["sync_full"] == 2 and reader("GET k") == "new" and subscriber.is_closed()


@pytest.mark.long
def test_confirmed_keys_are_served_without_a_primary_or_a_sentinel(site):
    clients = [site.reader(), site.reader()]
    assert site.writer("SET old v") == "OK"
    poll(lambda: [client("GET old") for client in clients] == ["v", "v"], 20, "both replicas have confirmed the key")
    primary = site.group.wait_settled()
    for member in site.group.members:
        member.sentinel.kill()
    site.writer.send(*["INCR n"] * 1000)
    assert site.writer.read() == 1
    primary.node.kill()
    wait_states(site.proxy, detached=2)
    first, second = (member.node for member in site.group.members if member is not primary)
    poll(lambda: second.cli("GET", "n"), 20, "the replica no longer waits for a confirmation")
    first.kill()
    assert [client("GET old") for client in (*clients, site.reader())] == ["v"] * 3
