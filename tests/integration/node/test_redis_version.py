"""An explicit `redis-version` selects that version's behavior, even if it is the version that a node reports anyway."""

import pytest

from harness import ROOT, Server, Workspace
from newer_servers import newer_server
from proxies import PlainClient

pytestmark = pytest.mark.ours

CONF = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
AS_7_0, AS_7_4 = "19.989999999999998", "19.99"


def number_from_script(node: Server) -> str:
    return node.cli("EVAL", "return redis.call('echo', 19.99)", 0).strip()


def test_a_rewrite_keeps_an_explicit_version_apart_from_the_default(space: Workspace) -> None:
    node = space.node("node", CONF)
    for command, expected in ((["DEBUG", "CONFIG-REWRITE-FORCE-ALL"], AS_7_0), (["CONFIG", "SET", "redis-version", "7.4.0"], AS_7_4),
                              (["CONFIG", "SET", "hz", "20"], AS_7_4), (["CONFIG", "SET", "redis-version", ""], AS_7_0)):
        with PlainClient(node.port) as client:
            assert client(*command) == client("CONFIG REWRITE") == "OK"
            assert client("CONFIG GET redis-version")[1] == node.info("server")["redis_version"] == "7.4.0"
        assert number_from_script(node) == expected
        node.stop()
        node = space.node("node")
        assert number_from_script(node) == expected


def test_with_state_dir_a_rewrite_reports_the_unsaved_version(space: Workspace) -> None:
    with PlainClient(space.node("node", CONF + "state-dir .\n").port) as client:
        assert client("CONFIG SET redis-version 7.4.0") == "OK"
        assert client("CONFIG REWRITE").endswith("changes to: redis-version")


@pytest.mark.parametrize("sample", ["node", "replica", "recommended/node"])
def test_the_samples_set_the_version(sample: str) -> None:
    assert "redis-version 7.4.0" in (ROOT / f"configs/{sample}.conf").read_text().splitlines()


@pytest.mark.parametrize("peer, version", [("redis=8.8.0", "8.8.0"), ("valkey=9.1.0", "7.2.4")])
def test_a_replica_of_a_newer_server_logs_the_value_to_set(space: Workspace, peer: str, version: str) -> None:
    primary = space.node("primary", CONF, argv0=newer_server(peer))
    for name, conf in (("unset", ""), ("set", f"redis-version {version}\n")):
        replica = space.node(name, f"{CONF}{conf}replicaof 127.0.0.1 {primary.port}\n")
        replica.wait_log("Done loading RDB")
        assert (f"set 'redis-version {version}'" in replica.log()) == (name == "unset")


@pytest.mark.parametrize("appendonly", ["no", "yes"])
@pytest.mark.parametrize("writer", ["", "8.8.0"])
def test_only_the_files_of_a_newer_server_cause_advice(space: Workspace, appendonly: str, writer: str) -> None:
    node = space.node("node", f"appendonly {appendonly}\n", *(["--redis-version", writer] if writer else []))
    assert node.cli("SET", "key", "value") == "OK\n"
    node.stop()
    node = space.node("node")
    node.wait_log("Done loading RDB")
    assert (f"set 'redis-version {writer}" in node.log()) == bool(writer)


def test_denials_and_the_keyspace_line_are_those_of_redis_8(space: Workspace) -> None:
    def observe(node: Server) -> list:
        with PlainClient(node.port) as admin, PlainClient(node.port) as app:
            assert admin("ACL SETUSER app on nopass ~a &a +get +publish +eval") == app("AUTH app any") == "OK"
            seen = []
            for words in (["SET", "a", "1"], ["GET", "b"], ["PUBLISH", "b", "1"], ["GET", "b"]):
                seen += [app(*words), admin("ACL", "DRYRUN", "app", *words), app("EVAL", "return redis.call(unpack(ARGV))", "0", *words)]
            entries = [dict(zip(entry[::2], entry[1::2])) for entry in admin("ACL LOG")]
            assert all(0 < entry["timestamp-created"] <= entry["timestamp-last-updated"] for entry in entries)
            seen += [(list(entry), entry["entry-id"], entry["count"]) for entry in entries]
            for command in ("HSETEX h EX 100 FIELDS 2 a 1 b 2", "HSETEX i EX 100 FIELDS 1 a 1", "DEL i", "SET n inf",
                            "INCREX n BYFLOAT 1 SATURATE"):
                seen.append(admin(command))
            return [*seen, admin("INFO keyspace")]

    theirs = observe(space.node("redis", CONF, argv0=newer_server("redis=8.8.0")))
    ours = observe(space.node("node", CONF + "redis-version 8.8.0\n"))
    assert ours == theirs
