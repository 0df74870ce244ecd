"""Orderly changes of the primary of a proxy_site.Site. Each calls `meanwhile` before the proxy can reach the new primary."""

import contextlib
from collections.abc import Callable, Iterator

from harness import free_port, poll
from proxy_site import Site


@contextlib.contextmanager
def unreachable(site: Site) -> Iterator[None]:
    """Existing links continue, but the proxy can open no new ones."""
    site.cutter.node_port = free_port()
    yield
    site.cutter.cut_all()
    site.cutter.node_port = site.primary.port


def failover_command(site: Site, meanwhile: Callable[[], object] = lambda: None) -> None:
    with unreachable(site):
        assert site.direct("FAILOVER", "TO", *site.replicas[0].address) == "OK"
        poll(lambda: site.primary.info("replication").get("master_link_status") == "up", 30, "the roles are swapped")
        site.primary, site.replicas[0] = site.replicas[0], site.primary
        meanwhile()


def pause_and_promote(site: Site, meanwhile: Callable[[], object] = lambda: None) -> None:
    assert site.direct("CLIENT PAUSE 600000 WRITE") == "OK"
    site.crash(meanwhile)


def stop_and_promote(site: Site, meanwhile: Callable[[], object] = lambda: None) -> None:
    assert site.primary.stop() == 0
    site.fail_over(meanwhile)


def clean_restart(site: Site, meanwhile: Callable[[], object] = lambda: None) -> None:
    with unreachable(site):
        assert site.primary.stop() == 0
        site.primary = site.space.node("primary", port=site.primary.port)
        meanwhile()


def restart_replica(site: Site) -> None:
    old = site.replicas[0]
    assert old.stop() == 0
    site.replicas[0] = site.space.node(old.name, port=old.port)
    poll(lambda: site.replicas[0].info("replication")["master_link_status"] == "up", 30, "the replica has synced")
    poll(lambda: site.primary.info("replication")["slave0"]["state"] == "online", 30, "the primary knows that")


PROMOTIONS = [failover_command, pause_and_promote, stop_and_promote]
