"""A primary that serves nobody is replaced, however it fails, whenever the sentinels started and whatever their files say."""

import shutil
import time

import pytest

from harness import HOLDFAST, REDIS, Group, poll, redis_cli
from watching import NAME


@pytest.mark.parametrize("node_kind", [HOLDFAST, REDIS])
def test_a_primary_whose_disk_fails_is_replaced(space, node_kind):
    """It refuses writes, and PING with them; it takes hellos and answers INFO as before, more often than down-after."""
    group = Group(space, node_kind=node_kind, down_after_ms=4000,
                  node_conf="save 3600 1\nrepl-diskless-sync-delay 0\nrepl-diskless-load disabled\n")  # fmt: skip
    old = group.primary
    dump = old.folder / "dump.rdb"
    dump.unlink(missing_ok=True)
    (dump / "in the way").mkdir(parents=True)

    def refuses_ping():
        redis_cli(old.port, "BGSAVE")  # again, as one for a replica may have been running
        return "MISCONF" in redis_cli(old.port, "PING")

    poll(refuses_ping, 20, "the save has failed", 0.2)
    new = group.wait_new_primary(old)
    assert redis_cli(new.port, "SET", "key", "value").strip() == "OK"
    shutil.rmtree(dump)
    redis_cli(old.port, "BGSAVE")
    poll(lambda: old.info("replication").get("master_link_status") == "up", 20, "the old primary follows, once it is well")
    # Each sentinel that reconfigures the node also disconnects its clients.
    poll(lambda: redis_cli(old.port, "GET", "key").strip() == "value", 20, "the old primary has the new key")


@pytest.mark.parametrize("kinds", [(HOLDFAST,) * 3, (HOLDFAST, REDIS, REDIS), (REDIS, HOLDFAST, HOLDFAST)])
def test_sentinels_log_in_to_each_other_with_their_own_password(space, kinds):
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\n')
    replica = space.node("replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    conf = (f"requirepass word\nsentinel monitor {NAME} 127.0.0.1 {primary.port} 3\n"
            f"sentinel down-after-milliseconds {NAME} 1000\nsentinel failover-timeout {NAME} 5000\n")  # fmt: skip
    sentinels = [space.sentinel(f"sentinel{i}", conf, kind=kind, wait=False) for i, kind in enumerate(kinds)]
    for sentinel in sentinels:
        sentinel.password = "word"
        sentinel.wait_ready()

    def settled(sentinel):
        with sentinel.client() as client:
            others = client.sentinel_sentinels(NAME)
            return (client.sentinel_master(NAME)["num-slaves"] == 1 and len(others) == 2
                    and not any(x["is_sdown"] or x["is_disconnected"] for x in others))  # fmt: skip

    poll(lambda: all(settled(s) for s in sentinels), 20, "the sentinels know each other")
    time.sleep(1.2)  # more than down-after: who were refused would count as down by now
    assert all(settled(s) for s in sentinels)
    primary.kill()
    poll(lambda: replica.info("replication")["role"] == "master", 30, "the replica is promoted")


def test_sentinels_that_start_long_after_the_death_promote_a_replica(space):
    group = Group(space, replicas=1, down_after_ms=300)
    old = group.primary
    for sentinel in group.sentinels:
        sentinel.kill()
    old.kill()
    time.sleep(5)  # more than ten times down-after: the replica's link is old
    group.sentinels = [space.sentinel(s.name, port=s.port) for s in group.sentinels]
    group.wait_new_primary(old, 20)  # a third of failover-timeout, after which it would be the last resort
