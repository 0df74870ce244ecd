"""Administrative commands of later Redis and Valkey versions."""

import contextlib

import pytest

from harness import Workspace, poll
from newer_servers import newer_server
from proxies import PlainClient

pytestmark = pytest.mark.ours

CONF = 'save ""\n'


def test_entriesread_is_limited_as_in_redis_8(space: Workspace) -> None:
    node = space.node("ours", CONF + "appendonly yes\n", "--redis-version", "8.8.0")
    peer = space.node("theirs", CONF, argv0=newer_server("redis=8.8.0"))
    with PlainClient(node.port) as ours, PlainClient(peer.port) as theirs:
        for command in ("XGROUP CREATE s a 0 ENTRIESREAD 3 MKSTREAM", "XADD s 1 f v", "XGROUP CREATE s b 0 ENTRIESREAD 7",
                        "XADD s 2 f v", "XGROUP SETID s a 1 ENTRIESREAD -1", "XGROUP SETID s a 1 ENTRIESREAD 9"):
            assert ours(command) == theirs(command)
            assert ours("XINFO GROUPS s") == theirs("XINFO GROUPS s"), command
    node.stop()
    with space.node("ours").client() as unset:
        assert unset.xgroup_create("s", "c", "0", entries_read=7)
        assert [group["entries-read"] for group in unset.xinfo_groups("s")] == [2, 1, 7]


def test_the_handshake_of_a_restricted_user_is_not_logged_as_a_denial(space: Workspace) -> None:
    node = space.node("node", CONF + "user app on nopass +acl\n")
    with PlainClient(node.port) as client:
        assert client("AUTH app any") == "OK"
        assert client("CLIENT MAINT_NOTIFICATIONS ON").startswith("NOPERM") and client("ACL LOG") == []
        assert client("CLIENT LIST").startswith("NOPERM") and len(client("ACL LOG")) == 1


def test_bgsave_cancel(space: Workspace) -> None:
    node = space.node("node", CONF + "enable-debug-command yes\nrdb-key-save-delay 100000\n")
    with PlainClient(node.port) as client:
        assert client("DEBUG POPULATE 10000") == "OK"
        assert client("BGSAVE") == "Background saving started"
        assert client("BGSAVE CANCEL") == "Background saving cancelled"
        poll(lambda: not node.info("persistence")["rdb_bgsave_in_progress"], 30, "the save ends")
        assert node.info("persistence")["rdb_last_bgsave_status"] == "ok" and not list(node.folder.glob("*.rdb"))

        assert client("BGREWRITEAOF").endswith("started")
        assert client("BGSAVE SCHEDULE") == "Background saving scheduled"
        assert client("BGSAVE CANCEL") == "Scheduled background saving cancelled"
        assert client("BGSAVE CANCEL") == "ERR Background saving is currently not in progress or scheduled"
        assert node.info("persistence")["aof_rewrite_in_progress"]


def test_config_set_io_threads_applies_to_new_connections(space: Workspace, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)
    node = space.node("node", CONF + "maxclients 100\n")
    with node.client() as admin, contextlib.ExitStack() as ends:
        clients: list[PlainClient] = []

        def by_thread(field: str) -> list[int]:
            return [thread[field] for thread in admin.info("threads").values()]

        for threads, expected in ((1, [5]), (3, [5, 2, 2]), (2, [5, 6, 2]), (1, [9, 6, 2]), (3, [9, 6, 6])):
            assert admin.config_set("io-threads", threads) and admin.delete("count") in (0, 1)
            clients += [ends.enter_context(PlainClient(node.port)) for _ in range(4)]
            for client in clients:
                client.send("INCR count")
            assert sorted(client.read() for client in clients) == list(range(1, len(clients) + 1))
            poll(lambda: by_thread("clients") == expected, 30, f"the threads have {expected} clients")
            assert admin.info("server")["io_threads_active"] == (threads > 1)
        assert all(by_thread("reads")) and all(by_thread("writes"))
        assert admin.config_resetstat() and by_thread("reads")[1:] == [0, 0]
        assert admin.config_set("io-threads", "auto") and admin.config_rewrite()
    assert "io-threads auto\n" in (node.folder / "node.conf").read_text()
