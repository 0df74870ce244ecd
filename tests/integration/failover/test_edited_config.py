"""The rewrites that a handover causes keep an operator's edits."""

import re

import pytest

from harness import Group, Server, Workspace, poll

pytestmark = pytest.mark.ours


def config_of(server: Server) -> str:
    return (server.folder / f"{server.name}.conf").read_text()


def edit(server: Server, old: str, new: str) -> None:
    """Replaces the file by a rename, as configuration management does."""
    assert old in config_of(server)
    temporary = server.folder / "edited"
    temporary.write_text(config_of(server).replace(old, new))
    temporary.rename(server.folder / f"{server.name}.conf")


@pytest.mark.parametrize("strict", [False, pytest.param(True, marks=pytest.mark.long)])
def test_restarting_the_primary_keeps_the_edits_of_all_files(space: Workspace, strict: bool) -> None:
    group = Group(space, down_after_ms=60_000, strict=strict,
                  node_conf="appendonly yes\nrepl-diskless-sync-delay 0\nmaxmemory 100mb\nuser gone on >old\n")
    old = group.primary
    poll(lambda: old.info("replication")["group_id"], 20, "the group has an ID")
    for node in group.nodes:
        node.cli("CONFIG", "SET", "slowlog-max-len", 7)
        # The first election in strict mode has already rewritten the user's line.
        edit(node, re.findall(r"maxmemory 100mb\nuser gone .*\n", config_of(node))[0], "maxmemory 200mb\n")
    for sentinel in group.sentinels:
        sentinel.cli("SENTINEL", "FLUSHCONFIG")  # so that no pending rewrite coincides with the edit
        edit(sentinel, f"milliseconds {group.name} 60000", f"milliseconds {group.name} 50000")
    old.stop()
    new = group.wait_new_primary(old)
    for node in group.nodes:
        poll(lambda n=node: "slowlog-max-len 7" in config_of(n), 20, "the handover has rewritten the file")
        text = config_of(node)
        assert "maxmemory 200mb" in text and "user gone" not in text
        assert ("replicaof" in text) == (node is not new)
    for sentinel in group.sentinels:
        sentinel.stop()
        assert f"milliseconds {group.name} 50000" in config_of(sentinel)
        assert f"monitor {group.name} 127.0.0.1 {new.port} " in config_of(sentinel)


def test_the_later_of_an_edit_and_a_command_wins(space: Workspace) -> None:
    node = space.node("node", "hz 11\ntimeout 100\nuser a on\nuser b on\n")
    node.cli("CONFIG", "SET", "hz", 12)
    node.cli("ACL", "DELUSER", "a")
    edit(node, "hz 11\ntimeout 100\nuser a on\nuser b on\n", "hz 13\ntimeout 200\nuser a off\nuser b off\n")
    node.cli("CONFIG", "SET", "TIMEOUT", 300)
    node.cli("ACL", "DELUSER", "b")
    assert node.cli("CONFIG", "REWRITE").strip() == "OK"
    assert "hz 13\ntimeout 300\nuser a off\n" in config_of(node) and "user b" not in config_of(node)
    assert "has kept them: hz, user a" in node.log()


def test_an_operators_rewrite_saves_runtime_settings_after_the_template_is_put_back(space: Workspace) -> None:
    node = space.node("node", "hz 11\ntimeout 100\n")
    template = config_of(node)
    node.cli("CONFIG", "SET", "hz", 12)
    node.cli("ACL", "SETUSER", "app", "on")
    node.cli("CONFIG", "REWRITE")
    edit(node, config_of(node), template.replace("timeout 100\n", ""))
    node.cli("CONFIG", "REWRITE")
    assert "hz 12" in config_of(node) and "user app on" in config_of(node) and "timeout 100" not in config_of(node)
