"""The end of a node, and a start, that take long: nothing is left out, and systemd is asked for time."""

import re
import signal

import pytest
import redis

from harness import poll
from notify_socket import Systemd

pytestmark = pytest.mark.ours

KEYS = 400_000


def fill(client, keys=KEYS):
    client.execute_command("DEBUG", "POPULATE", keys, "key", 50)


@pytest.mark.parametrize("end", ["SHUTDOWN", "SHUTDOWN NOSAVE", "SHUTDOWN NOW", "SIGTERM", "SIGINT"])
def test_the_first_log_is_whole_before_the_node_ends(space, end):
    server = space.node("node", 'save ""\nenable-debug-command yes\n')
    with server.client(60) as client:
        fill(client)
        client.config_set("appendonly", "yes")
        client.config_rewrite()
        client.set("last", "write")
        if end.startswith("SIG"):
            server.signal(signal.Signals[end])
        else:
            with pytest.raises(redis.exceptions.ConnectionError):
                client.execute_command(*end.split())
    assert server.wait_exit(60) == 0
    with space.node("node").client(60) as client:
        assert client.dbsize() == KEYS + 1 and client.get("last") == "write"


def test_who_forces_the_end_need_not_wait_for_the_first_log(space):
    server = space.node("node", 'save ""\nenable-debug-command yes\n')
    with server.client(60) as client:
        fill(client, 1000)
        client.config_set("rdb-key-save-delay", 1_000_000)  # the first log would take a quarter of an hour
        client.config_set("appendonly", "yes")
        with pytest.raises(redis.exceptions.ConnectionError):
            client.execute_command("SHUTDOWN", "NOSAVE", "FORCE")
    assert server.wait_exit() == 0
    server.wait_log("The AOF has no base file for the current dataset. Exiting anyway")


@pytest.fixture
def systemd(space):
    heard = Systemd(space)
    with heard.socket:
        yield heard


def test_a_long_save_tells_how_long_it_will_still_take(space, systemd):
    """In the log and systemd's status, and, where clients are served meanwhile, in INFO."""
    conf = 'save ""\nrdb-key-save-delay 10000\nrdbcompression no\n'
    server = space.node("node", conf, env=systemd.environment)
    with server.client(60) as client:
        client.mset({number: 10_000 * "x" for number in range(600)})
        client.save()
        line = systemd.said_until("STATUS=Saving")[-1].removeprefix("STATUS=").strip()
        assert re.fullmatch(r"Saving: [\d.]+ % of 600 keys, about \d+ s left", line) and line in server.log()
        systemd.said_until("STATUS=Ready to accept connections")
        assert "current_save_eta_seconds" not in client.info("persistence")
        client.bgsave()
        assert client.info("persistence")["current_save_eta_seconds"] >= -1


def test_systemd_is_asked_for_time(space, systemd):
    """While a dump is loaded, while the log's first base is written, and while the node saves at its end."""
    server = space.node("node", "save 3600 1\nenable-debug-command yes\n", env=systemd.environment)
    systemd.said_until("READY=1")
    with server.client(60) as client:
        fill(client, 10_000)
    server.stop()
    assert any("EXTEND_TIMEOUT_USEC=" in line for line in systemd.said_until("STOPPING=1"))
    server = space.node("node", "save 3600 1\nappendonly yes\n", env=systemd.environment)
    assert any("EXTEND_TIMEOUT_USEC=" in line for line in systemd.said_until("READY=1"))
    assert server.info("keyspace")["db0"]["keys"] == 10_000


def test_a_node_that_cannot_save_tries_again_for_systemd(space, systemd):
    """Which asks for the end only once, waits, and kills in the end."""
    server = space.node("node", "save 3600 1\nsupervised systemd\n", env=systemd.environment)
    with server.client() as client:
        client.set("key", "value")
        (server.folder / "dump.rdb").mkdir()
        server.signal(signal.SIGTERM)
        systemd.said_until("STATUS=Cannot shut down because saving failed")
        server.wait_log("systemd is waiting for the shutdown: trying again in 5 s")
        client.set("key", "later")
        (server.folder / "dump.rdb").rmdir()
    assert server.wait_exit(20) == 0
    with space.node("node", "save 3600 1\n").client() as client:
        assert client.get("key") == "later"


def test_a_save_that_fails_is_not_taken_for_the_end(space):
    server = space.node("node", "save 3600 1\n")
    with server.client() as client:
        client.set("key", "value")
        (server.folder / "dump.rdb").mkdir()
        server.signal(signal.SIGTERM)
        server.wait_log("Errors trying to shut down the server")
        assert client.get("key") == "value"
        (server.folder / "dump.rdb").rmdir()
    poll(lambda: server.stop() == 0, 20, "the end")
