"""With site-forward-pubsub, messages reach the subscribers at other sites."""

import contextlib
from collections.abc import Iterator

import pytest

from deployments import Refused, decoded
from differential import Bare
from harness import Server, Workspace, patience, poll
from prometheus_server import fetch
from releases import PREVIOUS, needs_previous
from sites import Site, Sites, call, pipeline

pytestmark = pytest.mark.ours
FORWARD = "site-forward-pubsub yes\n"
INTERNAL = ["__sentinel__:hello", "__redis__:invalidate", "__keyspace@0__:key", "__keyevent@0__:set"]


class Subscriber:
    def __init__(self, server: Server, pattern: str = "news") -> None:
        self.connection = Bare(server.port, patience(60))
        self.connection.call("PSUBSCRIBE", pattern)
        self.connection.call("SSUBSCRIBE", "shard")

    def close(self) -> None:
        self.connection.close()

    def read(self) -> str:
        """Returns the next message as "channel text"."""
        return " ".join(decoded(self.connection.read())[-2:])

    def until(self, last: str) -> list[str]:
        return list(iter(self.read, last))


@contextlib.contextmanager
def subscribed(*servers: Server, pattern: str = "news") -> Iterator[list[Subscriber]]:
    with contextlib.ExitStack() as ends:
        yield [ends.enter_context(contextlib.closing(Subscriber(server, pattern))) for server in servers]


def counts(site: Site) -> tuple:
    return tuple(site.info()[f"site_pubsub_{name}"] for name in ("sent", "received", "dropped", "not_forwarded_to"))


@pytest.mark.quick
def test_every_kind_of_message_reaches_every_node_once(space: Workspace) -> None:
    with Sites(space, FORWARD, paris="pair", virginia="pair", tokyo="node") as sites:
        paris, virginia, tokyo = sites.start(http=True)
        with subscribed(*paris.nodes, *virginia.nodes, *tokyo.nodes) as subscribers:
            assert paris("PUBLISH", "news", "plain") == 1
            pipeline(paris.entry, [("SPUBLISH", "shard", "sharded"), ("MULTI",), ("PUBLISH", "news", "queued"), ("EXEC",),
                                   ("EVAL", "redis.call('PUBLISH', 'news', 'scripted')", 0), ("PUBLISH", "news", "end")])
            for subscriber in subscribers:
                assert subscriber.until("news end") == ["news plain", "shard sharded", "news queued", "news scripted"]
            for site in (virginia, tokyo):
                site("PUBLISH", "news", site)
                assert [subscriber.read() for subscriber in subscribers] == [f"news {site}"] * 5
        assert [counts(site) for site in sites] == [(10, 2, 0, ""), (2, 6, 0, ""), (2, 6, 0, "")]
        poll(lambda: 'holdfast_site_pubsub_sent_total{site_name="paris"} 10\n' in fetch(paris.primary.http_port, "/metrics")[1], 30, "a metric counts")


def test_a_message_follows_the_writes_before_it(space: Workspace) -> None:
    with Sites(space, FORWARD) as sites:
        paris, virginia = sites.start()
        with subscribed(virginia.entry) as (subscriber,):
            writes = [("SET", f"key:{number}", "x" * 100_000) for number in range(200)]
            pipeline(paris.entry, [("MULTI",), *writes, ("PUBLISH", "news", "written"), ("EXEC",)])
            assert subscriber.read() == "news written" and virginia("DBSIZE") == 200


def test_internal_channels_and_notifications_stay_at_their_site(space: Workspace) -> None:
    with Sites(space, FORWARD) as sites:
        paris, virginia = sites.start()
        paris("CONFIG", "SET", "notify-keyspace-events", "KEA")
        with subscribed(virginia.entry, pattern="*") as (subscriber,):
            pipeline(paris.entry, [("SET", "key", 1), *(("PUBLISH", channel, "x") for channel in INTERNAL), ("PUBLISH", "__own__", "end")])
            assert subscriber.until("__own__ end") == []
        assert counts(paris) == (1, 0, 0, "")


def test_nothing_is_kept_for_a_site_that_is_not_linked(space: Workspace) -> None:
    with Sites(space, FORWARD) as sites:
        paris, virginia = sites.start()
        with subscribed(virginia.entry) as (subscriber,):
            with sites.partition(paris):
                sites.wait_state("connecting")
                paris("PUBLISH", "news", "lost")
                assert counts(paris) == (0, 0, 1, "virginia")
            sites.wait_linked()
            paris("PUBLISH", "news", "end")
            assert subscriber.until("news end") == []


def test_the_queue_for_a_slow_site_is_bounded(space: Workspace) -> None:
    with Sites(space, FORWARD + "site-metadata-limit 4mb\n") as sites:
        paris, virginia = sites.start()
        (relay,) = virginia.relays["paris"]
        relay.flowing.clear()
        pipeline(paris.entry, [("PUBLISH", "news", "x" * 100_000)] * 600)
        assert paris.info()["site_pubsub_dropped"] > 0 and paris.primary.info("memory")["used_memory"] < 30_000_000
        relay.flowing.set()
        poll(lambda: paris.info()["site_pubsub_sent"] + paris.info()["site_pubsub_dropped"] == 600, 60, "each message is counted")


def test_the_option_decides_what_a_site_sends_and_whether_its_replicas_publish(space: Workspace) -> None:
    with Sites(space, paris="pair", virginia="node") as sites:
        paris, virginia = sites.start()
        (replica,) = paris.replicas
        with subscribed(virginia.entry) as (subscriber,):
            for node in paris.nodes:
                call(node, "PUBLISH", "news", "local")
            assert counts(paris) == (0, 0, 0, "virginia")
            for node in paris.nodes:
                call(node, "CONFIG", "SET", "site-forward-pubsub", "yes")
            for words in [("PUBLISH", "news", 1), ("SPUBLISH", "shard", 1), ("EVAL", "redis.call('PUBLISH', 'news', 1)", 0)]:
                with pytest.raises(Refused, match="READONLY .* other sites"):
                    call(replica, *words)
            assert call(replica, "PUBLISH", "__sentinel__:hello", "x") == 0
            paris("PUBLISH", "news", "end")
            assert subscriber.until("news end") == []


@pytest.mark.ci
def test_a_subscriber_behind_a_proxy_gets_no_message_twice_across_failovers(space: Workspace) -> None:
    with Sites(space, FORWARD, paris="recommended", virginia="recommended") as sites:
        paris, virginia = sites.start()
        with subscribed(virginia.entry) as (subscriber,):
            for site in (virginia, paris):
                pipeline(paris.entry, [("PUBLISH", "news", number) for number in range(100)])
                assert [subscriber.read() for _ in range(100)] == [f"news {number}" for number in range(100)]
                site.primary.kill()
                sites.wait_linked()
                paris("PUBLISH", "news", "end")
                assert subscriber.until("news end") == []


@pytest.mark.ci
def test_a_message_that_the_proxy_could_repeat_does_not_leave_a_strict_site(space: Workspace) -> None:
    with Sites(space, FORWARD, paris="recommended", virginia="node") as sites:
        paris, virginia = sites.start()
        primary, replicas = paris.primary, paris.replicas
        with subscribed(virginia.entry) as (subscriber,), contextlib.closing(Bare(paris.entry.port, patience(60))) as publisher:
            publisher.call("SET", "key", 1)
            sites.wait_settled()
            for replica in replicas:
                replica.pause()
            publisher.send("PUBLISH", "news", "committed")
            poll(lambda: primary.info("sites")["site_pubsub_sent"] == 1, 60, "the message is at the reply gate")
            virginia("PUBLISH", "news", "earlier")
            poll(lambda: primary.info("sites")["site_pubsub_received"] == 1, 60, "a message has crossed in the other direction")
            assert subscriber.read() == "news earlier" and virginia.info()["site_pubsub_received"] == 0
            for replica in replicas:
                replica.resume()
            assert subscriber.read() == "news committed"


@needs_previous
def test_a_site_of_the_previous_release_gets_messages(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = sites
        paris.conf = FORWARD
        paris.start()
        virginia.start(kind=f"{PREVIOUS}/holdfast-node")
        sites.wait_linked()
        pipeline(paris.entry, [("PUBLISH", "news", 1), ("SET", "key", 1)])
        sites.wait_settled()
        assert counts(paris) == (1, 0, 0, "")
