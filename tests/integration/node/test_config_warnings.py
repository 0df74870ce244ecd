"""A password or a list of members either works as the operator meant it, or causes a warning."""

import subprocess
from pathlib import Path

import pytest

from harness import Process, Workspace, free_port, patience
from proxies import PlainClient

pytestmark = [pytest.mark.quick, pytest.mark.ours]

PASSWORD = "q7Vd0kX2pLw9"
OPEN_USER = "user default on nopass sanitize-payload ~* &* +@all\n"  # as Redis's CONFIG REWRITE writes it
SERVERS = ["node", "sentinel"]


def command(space: Workspace, role: str, conf: str) -> list[str]:
    path = space.folder / "server.conf"
    proxy = f"proxy-group g\nproxy-sentinel 127.0.0.1 {free_port()}\n" if role == "proxy" else ""
    path.write_text(f"bind 127.0.0.1\nport {free_port()}\ndir {space.subfolder('data')}\n{proxy}{conf}\n")
    return [str(space.binary("node" if role == "node" else "sentinel")), str(path), *(["--proxy"] if proxy else [])]


def warnings(argv: list[str]) -> str:
    report = subprocess.run([*argv, "--check-config"], capture_output=True, text=True, timeout=patience(30), check=True).stdout
    assert PASSWORD not in report
    return report.removesuffix("The configuration is valid.\n")


def start_with_warning(space: Workspace, argv: list[str], text: str) -> Process:
    assert text in warnings(argv)
    server = space.run("server", argv)
    server.wait_log("Ready to accept connections|Sentinel ID is")
    assert text in server.log() and PASSWORD not in server.log()
    return server


@pytest.mark.parametrize("role", SERVERS)
@pytest.mark.parametrize("source", ["file", "variable", "option"])
def test_an_overridden_password_is_reported(space: Workspace, monkeypatch: pytest.MonkeyPatch, role: str, source: str) -> None:
    argv = command(space, role, OPEN_USER + (f"requirepass {PASSWORD}" if source == "file" else ""))
    if source == "variable":
        monkeypatch.setenv("HOLDFAST_REQUIREPASS" if role == "node" else "HOLDFAST_SENTINEL_REQUIREPASS", PASSWORD)
    elif source == "option":
        argv += ["--requirepass", PASSWORD]
    start_with_warning(space, argv, "the 'user default' line overrides it. Clients can connect WITHOUT A PASSWORD")


@pytest.mark.parametrize("role", SERVERS)
def test_the_warning_names_the_consequence(space: Workspace, role: str) -> None:
    def with_users(users: str) -> str:
        (space.subfolder("data") / "users.acl").write_text(users)
        return warnings(command(space, role, f"requirepass {PASSWORD}\naclfile users.acl"))

    assert "WITHOUT A PASSWORD" in with_users("user app on >other +client|id (+@admin ~a)")
    assert "Clients that send it are rejected" in with_users("user default on >other +@all")
    assert "turns the default user off" in with_users("user default off")
    assert with_users(f"user default on >other >{PASSWORD} +@all") == ""
    assert warnings(command(space, role, f"requirepass {PASSWORD}\nuser app on nopass")) == ""


def test_acl_load_reports_that_it_removed_the_password(space: Workspace) -> None:
    users = space.folder / "users.acl"
    users.write_text("")
    node = space.node("node", f"aclfile {users}\n")
    with PlainClient(node.port) as client:
        assert client("CONFIG", "SET", "requirepass", PASSWORD) == client("ACL LOAD") == "OK"
    node.wait_log("after ACL LOAD, clients can connect WITHOUT A PASSWORD")


def test_a_sentinel_reports_that_only_the_nodes_variable_is_set(space: Workspace, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_REQUIREPASS", PASSWORD)
    assert warnings(command(space, "sentinel", f"requirepass {PASSWORD}")) == ""
    start_with_warning(space, command(space, "sentinel", ""), "Set HOLDFAST_SENTINEL_REQUIREPASS")


@pytest.mark.parametrize("role, option", [
    ("node", "requirepass-file"), ("node", "masterauth-file"), ("sentinel", "requirepass-file"), ("sentinel", "masterauth-file"),
    ("proxy", "sentinel-pass-file"), ("proxy", "masterauth-file"), ("proxy", "http-password-file"),
])
def test_a_comment_in_a_password_file_is_reported(space: Workspace, role: str, option: str) -> None:
    argv, path = command(space, role, f"{option} secret"), space.subfolder("data") / "secret"
    for text in (f"#{PASSWORD}\n", f"{PASSWORD}\nnew#password\n"):
        path.write_text(text)
        assert warnings(argv) == ""
    for text in ("# Ansible managed\n", f"{PASSWORD} # production\n", f"#old\n{PASSWORD}\n"):
        path.write_text(text)
        assert "seems to contain a comment" in warnings(argv)
    start_with_warning(space, argv, f"{option} secret seems to contain a comment")


def test_a_comment_that_is_added_later_is_reported(space: Workspace) -> None:
    path = space.folder / "secret"
    path.write_text(PASSWORD)
    node = space.node("node", f"requirepass-file {path}\n", password=PASSWORD)
    path.write_text(f"# Ansible managed\n{PASSWORD}\n")
    node.wait_log("seems to contain a comment")


@pytest.mark.parametrize("role", SERVERS)
def test_members_in_another_notation_are_reported(space: Workspace, role: str) -> None:
    def with_members(members: str, *options: str) -> str:
        return warnings([*command(space, role, f"group-name g\ngroup-members {members}"), *options])

    assert "only the last group-members line counts" in with_members("127.0.0.1\ngroup-members 127.0.0.2")
    assert "'7001' is not a host" in with_members("127.0.0.1 7001")
    assert "'7001' is not a host" in with_members('"127.0.0.1 7001"')
    assert with_members("localhost:7001:27001 ::1 [::1]:7002 127.0.0.2:0") == ""
    assert with_members("127.0.0.1 127.0.0.2\ngroup-members 127.0.0.1 127.0.0.3") == ""
    assert with_members("127.0.0.1", "--group-members", "127.0.0.2") == ""


@pytest.mark.parametrize("role, conf", [
    ("node", "group-name g\ngroup-members 127.0.0.1,127.0.0.2"),
    ("proxy", "proxy-sentinel 127.0.0.1,127.0.0.2 26379"),
    ("proxy", "proxy-sentinel 127.0.0.1:6379 26379"),
], ids=["members", "sentinels", "two ports"])
def test_a_list_in_place_of_a_host_is_reported(space: Workspace, role: str, conf: str) -> None:
    assert "is not a host" in warnings(command(space, role, conf))


@pytest.mark.parametrize("conf, warns", [("protected-mode no\n", False), ("aclfile {}\n", True)], ids=["loopback", "empty-aclfile"])
def test_a_node_without_a_password_warns_if_that_looks_like_a_mistake(space: Workspace, tmp_path: Path, conf: str, warns: bool) -> None:
    (tmp_path / "users.acl").touch()
    node = space.node("node", "bind 127.0.0.1\n" + conf.format(tmp_path / "users.acl"))
    assert ("does not require authentication" in node.log()) == warns


def test_a_node_warns_when_a_command_opens_it(space: Workspace, tmp_path: Path) -> None:
    (tmp_path / "users.acl").write_text("user default on >secret ~* +@all\n")
    node = space.node("node", f"aclfile {tmp_path / 'users.acl'}\n", password="secret")
    assert "does not require authentication" not in node.log()
    node.cli("ACL", "SETUSER", "default", "nopass")
    node.wait_log("does not require authentication")
