"""Installs and reloads a proxy with the commands of the manual, in front of a group that then loses its primary."""

import pytest

from differential import Bare
from guides import follow, section
from harness import Group, Workspace
from machine_network import Machines
from machines import available

pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]
CLASSIC = "docs/operating/classic.md"


def test_a_client_of_the_installed_proxy_survives_a_crash():
    with Machines("app") as (machine,), machine, Workspace() as space:
        group = Group(space, name="mymaster", strict=True, down_after_ms=1000)
        follow(CLASSIC, [machine], only=section(CLASSIC, "The proxy"),
               values={"10.0.0.1 10.0.0.2 10.0.0.3": "127.0.0.1", "26379": str(group.sentinels[0].port)})
        client = Bare(6379)
        assert client.call("INCR", "counter") == (":", b"1")
        follow("docs/operating/proxy.md", [machine])
        group.primary.kill()
        assert client.call("INCR", "counter") == (":", b"2")
        client.close()
