"""What happens to others while a node loads data in their midst (DEBUG RELOAD, a full resync): nobody gets half of it."""

import signal
import threading

import pytest
import redis

from harness import poll
from replicas import link_is_up

pytestmark = pytest.mark.ours

KEYS = 20000
CONF = 'enable-debug-command yes\nloading-process-events-interval-bytes 1024\n'
SLOWLY = 50  # microseconds for each key: a second for all


class Reload:
    """DEBUG RELOAD, under way while it is entered."""

    def __init__(self, node):
        self.node = node

    def __enter__(self):
        self.node.client().config_set("key-load-delay", SLOWLY)
        self.thread = threading.Thread(target=self._reload)
        self.thread.start()
        poll(lambda: self.node.info("persistence")["loading"], 20, "it loads", 0.005)

    def _reload(self):
        try:
            self.node.client(60).execute_command("DEBUG", "RELOAD")
        except (OSError, redis.ConnectionError):
            pass  # the node has ended

    def __exit__(self, *_):
        self.thread.join()


def start(space, name, conf="", **options):
    return space.node(name, CONF + conf, **options)


def filled(space, conf=""):
    node = start(space, "node", conf)
    node.client().execute_command("DEBUG", "POPULATE", KEYS)
    return node


def same(one, other):
    return len({node.client().execute_command("DEBUG", "DIGEST") for node in (one, other)}) == 1


def test_a_replica_hears_its_primary_again_after_a_reload(space):
    primary = filled(space, 'save ""\nrepl-diskless-sync-delay 0\n')
    replica = start(space, "replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    poll(lambda: link_is_up(replica) and same(primary, replica), 20, "it is in sync")
    with Reload(replica), primary.client() as writer:
        for i in range(0, KEYS, 10):
            writer.append(f"key:{i}", "x")
    poll(lambda: same(primary, replica), 20, "it has what was written meanwhile")
    assert replica.info("stats")["sync_full"] == 0 and link_is_up(replica)


def test_a_replica_that_came_before_a_reload_gets_all(space):
    primary = filled(space, 'save ""\nrepl-diskless-sync-delay 1\n')
    replica = start(space, "replica", f'save ""\nreplicaof 127.0.0.1 {primary.port}\n')
    poll(lambda: primary.info("replication")["connected_slaves"], 20, "it waits for a snapshot", 0.005)
    with Reload(primary):
        pass
    poll(lambda: link_is_up(replica) and same(primary, replica), 20, "both have the same")


def test_a_replica_that_is_asked_while_it_loads_stays_a_replica(space):
    primary = start(space, "primary", "repl-diskless-sync-delay 0\n")
    former = filled(space)
    former.client().save()
    former.kill()
    # The load would take at least 20 seconds. The test removes the delay when it has sent all of its commands.
    replica = start(space, "node", f"replicaof 127.0.0.1 {primary.port}\nkey-load-delay 1000\n", wait=False)
    poll(lambda: replica.info("persistence")["loading"], 20, "it loads", 0.005)

    client = replica.client()
    for question in "INFO", "CONFIG GET maxmemory", "CONFIG GET *", "CONFIG SET maxmemory 0", "CONFIG REWRITE":
        client.execute_command(*question.split())
        said = client.info("replication")
        assert (said["role"], said["master_port"], said["master_link_status"]) == ("slave", primary.port, "down"), question
        assert client.role()[:4] == ["slave", "127.0.0.1", primary.port, "connect"]
        assert client.config_get("replicaof") == {"replicaof": f"127.0.0.1 {primary.port}"}
    with pytest.raises(redis.exceptions.BusyLoadingError):
        client.execute_command("REPLICAOF", "NO", "ONE")
    assert replica.info("persistence")["loading"], "too fast for this test"

    client.config_set("key-load-delay", 0)
    poll(lambda: link_is_up(replica), 20, "it follows its primary")
    assert f"\nreplicaof 127.0.0.1 {primary.port}\n" in (replica.folder / "node.conf").read_text()


@pytest.mark.parametrize("words", [["RELOAD"], ["LOADAOF"], ["POPULATE", 10, "other"]], ids=lambda words: words[0])
def test_nothing_else_changes_the_data_during_a_reload(space, words):
    node = filled(space, 'save ""\n')
    with Reload(node), pytest.raises(redis.exceptions.BusyLoadingError):
        node.client().execute_command("DEBUG", *words)
    assert node.client().dbsize() == KEYS


def test_the_end_during_a_reload_leaves_the_whole_dump(space):
    node = filled(space, "save 3600 1\n")
    with Reload(node):
        node.signal(signal.SIGTERM)
        assert node.wait_exit() == 0
    assert start(space, "node").client().dbsize() == KEYS


def test_the_end_during_a_full_resync_leaves_no_half_dump(space):
    primary = filled(space, 'save ""\nrepl-diskless-sync-delay 0\n')
    replica = start(space, "replica", f"save 3600 1\nkey-load-delay {SLOWLY}\n")
    replica.client().set("old", 1)
    replica.client().save()
    replica.client().replicaof("127.0.0.1", primary.port)
    poll(lambda: replica.info("persistence")["loading"], 20, "it loads", 0.005)
    replica.signal(signal.SIGTERM)
    assert replica.wait_exit() == 0
    assert start(space, "replica", "save 3600 1\n").client().dbsize() in (1, KEYS)
