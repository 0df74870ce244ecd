"""A group keeps its data and continues to serve when members stop at an awkward moment."""

import pytest

from harness import Group, Server, Workspace, poll
from restores import BACKUP, back_up_and_spoil, restore, wait_data

pytestmark = pytest.mark.ours

AOF = 'save ""\nappendonly yes\nrepl-diskless-sync-delay 0\n'


def start_again(space: Workspace, server: Server) -> Server:
    role = space.sentinel if server.name.startswith("sentinel") else space.node
    return role(server.name, port=server.port)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_the_sentinels_wait_for_a_primary_whose_restore_has_reached_no_replica(space: Workspace, end: str) -> None:
    group = Group(space, node_conf=AOF + "shutdown-timeout 0\nshutdown-handover-timeout 0\n", down_after_ms=1000)
    group.wait_settled(identified=True)
    primary, *replicas = group.nodes
    back_up_and_spoil(primary)
    primary.cli("CONFIG", "SET", "repl-diskless-sync-delay", 600)
    assert restore(primary) == "OK"
    getattr(primary, end)()
    for sentinel in group.sentinels:
        sentinel.wait_log(r"\+data-wait")
    wait_data([start_again(space, primary), *replicas], BACKUP)


@pytest.mark.parametrize("threads", [1, 2])
def test_the_first_node_to_stop_serves_alone_if_it_has_every_write(space: Workspace, threads: int) -> None:
    group = Group(space, replicas=1, node_conf=AOF + f"io-threads {threads}\n", down_after_ms=3000)
    group.wait_settled(identified=True)
    first, last = group.nodes
    first.cli("SET", "cart", "apples")
    first.stop()
    assert group.wait_new_primary(first) is last
    for server in [last, *group.sentinels]:
        server.stop()
    first = start_again(space, first)
    for sentinel in group.sentinels:
        start_again(space, sentinel)
    with first.client() as client:
        poll(lambda: client.set("after", "1"), 30, "the node accepts writes")
        assert client.get("cart") == "apples"


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_group_survives_the_loss_of_its_only_host_without_strict_mode(space: Workspace, end: str) -> None:
    group = Group(space, node_conf=AOF, down_after_ms=1000)
    group.wait_settled(identified=True)
    primary, *replicas = group.nodes
    for replica in replicas:
        replica.cli("CONFIG", "SET", "strict-mode", "yes")
    poll(lambda: int(primary.info("stats")["sync_partial_ok"]) >= 2, 20, "the replicas have repeated their handshakes")
    group.wait_settled()
    lost = group.sentinels[0]
    lost.stop()
    getattr(primary, end)()
    successor = group.wait_new_primary(primary)
    with successor.client() as client:
        poll(lambda: client.set("after", "1"), 20, "the successor accepts writes")
    start_again(space, lost)
    poll(lambda: successor.info("replication")["strict_state"] == "on", 30, "strict mode begins")
