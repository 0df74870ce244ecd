"""Sentinels that call the node beside them 127.0.0.1, as the usual example has it, in a group of three hosts."""

import time

import pytest

from harness import REDIS, Workspace, poll
from hosts import Network, available

NODE = 'save ""\nprotected-mode no\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n'
pytestmark = [pytest.mark.ours, pytest.mark.skipif(available() is not None, reason=str(available()))]


def ask(host, sentinel, *words):
    with host, sentinel.client() as client:
        return client.execute_command("SENTINEL", *words)


@pytest.mark.parametrize("named_so", [1, 3])
def test_a_group_whose_sentinels_say_127_0_0_1_fails_over(named_so):
    """The first host has the primary; `named_so` of the sentinels call it, or the replica beside them, 127.0.0.1."""
    with Network(3) as hosts, Workspace() as space:
        nodes, sentinels = [], []
        for number, host in enumerate(hosts, 1):
            with host:
                follows = f"replicaof {hosts[0].address} 6379\n" if number > 1 else ""
                nodes.append(space.node(f"node{number}", NODE + follows, port=6379, kind=REDIS))
        poll(lambda: role(hosts[0], nodes[0])[2] and len(role(hosts[0], nodes[0])[2]) == 2, 20, "both replicas are linked")
        for number, host in enumerate(hosts, 1):
            address = "127.0.0.1" if number <= named_so else hosts[0].address
            conf = f"protected-mode no\nsentinel monitor g {address} 6379 2\nsentinel down-after-milliseconds g 1000\n"
            with host:
                sentinels.append(space.sentinel(f"sentinel{number}", conf, port=26379))

        def told():
            return {tuple(ask(h, s, "GET-MASTER-ADDR-BY-NAME", "g")) for h, s in zip(hosts, sentinels)}

        poll(lambda: told() == {(hosts[0].address, "6379")}, 15, "all call the primary what others can reach")
        poll(lambda: all(ask(h, s, "CKQUORUM", "g").startswith("OK 3") for h, s in zip(hosts, sentinels)), 15, "all know each other")
        time.sleep(9)  # after 8 s nodes that seem to follow somebody else are told whom to follow
        assert [role(h, n)[1] for h, n in zip(hosts[1:], nodes[1:])] == [hosts[0].address] * 2

        nodes[0].kill()
        poll(lambda: len(told()) == 1 and told() != {(hosts[0].address, "6379")}, 20, "all name a new primary")
        new = next(host for host in hosts if host.address == told().pop()[0])
        other = next(host for host in hosts[1:] if host is not new)
        poll(lambda: role(other, nodes[hosts.index(other)])[1] == new.address, 20, "the other replica follows it")
        assert role(new, nodes[hosts.index(new)])[0] == "master"


def role(host, node):
    with host, node.client() as client:
        return client.execute_command("ROLE")
