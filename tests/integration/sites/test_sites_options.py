"""The site options in config files and CONFIG SET, and the permissions for SITE."""

import subprocess

import pytest
from cluster import Cluster
from deployments import Refused
from harness import HOLDFAST, Workspace
from sites import CACHE, call

pytestmark = pytest.mark.ours


@pytest.mark.parametrize("conf, status, message", [
    ("site-name paris\nsite-peer virginia 127.0.0.1 6379", 1, "addresses as host:port"),
    ("site-name paris\ncluster-enabled yes", 1, "not available in cluster mode"),
    ("site-password-file missing", 1, "Cannot use site-password-file"),
    ("site-password my secret", 1, "wrong number of arguments"),
    ("site-peer virginia 127.0.0.1:6379", 0, "no effect without site-name"),
    ("site-name paris\nsite-peer paris 127.0.0.1:6379", 0, "no site-peer names another site")])
def test_check_config_reports_mistakes(space: Workspace, conf: str, status: int, message: str) -> None:
    (space.folder / "node.conf").write_text(conf)
    done = subprocess.run([space.binary("node"), "node.conf", "--check-config"], cwd=space.folder, capture_output=True, text=True, timeout=60)
    assert done.returncode == status and message in done.stdout and "secret" not in done.stdout, done


def test_cluster_mode_refuses_sites(space: Workspace) -> None:
    node = Cluster(space, [HOLDFAST]).nodes[0]
    for command in ("CONFIG", "SET", "site-name", "paris"), ("SITE", "WAIT", 1):
        with pytest.raises(Refused, match="not available in cluster mode"):
            call(node, *command)
    refused = space.node("refused", "cluster-enabled yes\nsite-name paris\n", wait=False)
    assert refused.wait_exit() == 1 and "not available in cluster mode" in refused.log()


def test_a_rewrite_keeps_the_options_and_removes_those_that_were_reset(space: Workspace) -> None:
    node, peer = space.node("node", CACHE + "slowlog-log-slower-than 0\n"), space.node("peer", CACHE)
    options = {"site-name": "paris", "site-peer": f"a 127.0.0.1:{peer.port} localhost:{peer.port} b 127.0.0.1:{peer.port}",
               "site-user": "link", "site-password": "my secret", "site-limit-action": "forget", "site-metadata-limit": "1000000",
               "site-start-timeout": "1", "site-max-clock-skew": "2", "site-forward-pubsub": "yes"}
    defaults = call(node, "CONFIG", "GET", *options)
    call(node, "CONFIG", "SET", *(word for pair in options.items() for word in pair))
    assert "secret" not in str(call(node, "SLOWLOG", "GET"))
    call(node, "CONFIG", "REWRITE")
    node.stop()
    node = space.node("node")
    assert {name: call(node, "CONFIG", "GET", name)[1] for name in options} == options
    call(node, "CONFIG", "SET", *defaults)
    call(node, "CONFIG", "REWRITE")
    assert "\nsite-" not in (node.folder / "node.conf").read_text()


def test_config_set_changes_the_password_file_only_where_protected_configs_are_enabled(space: Workspace) -> None:
    secret = space.folder / "password"
    secret.write_text("secret\n")
    peer = space.node("peer", CACHE)
    with pytest.raises(Refused, match="protected"):
        call(peer, "CONFIG", "SET", "site-password-file", secret)
    call(peer, "CONFIG", "SET", "requirepass", "secret")
    node = space.node("node", f"{CACHE}enable-protected-configs yes\nsite-name paris\nsite-peer virginia 127.0.0.1:{peer.port}\n")
    call(node, "CONFIG", "SET", "site-password-file", secret)
    for option, error in ("site-password-file", "Cannot use site-password-file"), ("site-password", "cannot be set together"):
        with pytest.raises(Refused, match=error):
            call(node, "CONFIG", "SET", option, "missing")
    node.wait_log("has no site-name")
    secret.write_text("another\n")
    node.wait_log("WRONGPASS")


def test_existing_rules_grant_a_site_link_only_together_with_psync(space: Workspace) -> None:
    node = space.node("node", CACHE)
    for rules, admin in ("+@all", True), ("+@admin", True), ("+@all -@admin", False), ("+@all -@dangerous", False), \
            ("+@read +@write +@connection +@keyspace", False):
        call(node, "ACL", "SETUSER", "user", "reset", *rules.split())
        for command in "PSYNC ? -1", "SITE HELLO x", "SITE JOIN x", "SITE FORGET x":
            assert (call(node, "ACL", "DRYRUN", "user", *command.split()) == "OK") == admin, (rules, command)
    assert call(node, "ACL", "DRYRUN", "user", "SITE", "WAIT", 1) == "OK"
