"""Every option and value that Redis 8.8 and Valkey 9.1 have is accepted, or refused with its cause."""

import pathlib
import re
import signal
import subprocess

import pytest

from cluster import Cluster, info
from differential import Bare
from harness import HOLDFAST, poll
from newer_servers import newer_server

pytestmark = pytest.mark.ours

PEERS = ["redis=8.8.0", "valkey=9.1.0"]
# Setting these would move the server under test.
PLACES = {"port", "dir", "bind"}
# What CONFIG SET may refuse although a peer accepts it, and the cause that it must name.
REFUSED = {
    ("import-mode", "yes"): "keys still expire",
}


def config_get(client, *names):
    words = [word.decode() for _, word in client.call("CONFIG", "GET", *names)[1]]
    return dict(zip(words[::2], words[1::2], strict=True))


def config_set(client, name, value):
    """Returns the error, or an empty string."""
    kind, text = client.call("CONFIG", "SET", name, value)
    return text.decode() if kind == "-" else ""


def all_options(client, program):
    """CONFIG GET shows a hidden option only under its exact name, so ask for every such word in the program."""
    words = {word.decode() for word in re.findall(rb"(?<=\0)[a-z]+(?:-[a-z0-9]+)+(?=\0)", pathlib.Path(program).read_bytes())}
    return config_get(client, "*") | config_get(client, *sorted(words))


def settings_of(client, program):
    """Returns (name, value, whether CONFIG SET accepts it) for the default and each value that an error lists."""
    settings = []
    for name, default in all_options(client, program).items():
        if name in PLACES:
            continue
        mutable = not config_set(client, name, default)
        values = [default]
        if name == "notify-keyspace-events":
            values += re.search(r"Use '(.+)'", config_set(client, name, "?"))[1]
        elif re.fullmatch(r"[a-z][a-z0-9-]*", default):
            if mutable:
                error = config_set(client, name, "?")
                config_set(client, name, default)
            else:  # The invalid hz keeps the server from starting if it accepts the value.
                error = subprocess.run([program, f"--{name}", "?", "--hz", "none"], capture_output=True, text=True,
                                       timeout=60, check=False).stderr
            if listed := re.search(r"one of the following: (.+)", error):
                values += listed[1].split(", ")
            elif "'yes' or 'no'" in error:
                values += ["yes", "no"]
        # The default comes last, so that each option ends up as it was.
        settings += [(name, value, not config_set(client, name, value)) for value in reversed(dict.fromkeys(values))]
    return settings


@pytest.mark.parametrize("peer", PEERS)
def test_the_options_and_values_of_a_peer_are_accepted(space, peer):
    program = newer_server(peer)
    settings = settings_of(Bare(space.node("theirs", 'save ""\n', argv0=program).port), program)
    found = {(name, value) for name, value, _ in settings}
    assert {("cluster-ping-interval", "0"), ("repl-diskless-load", "swapdb"), ("supervised", "auto")} <= found

    conf = space.folder / "all.conf"
    conf.write_text("".join(f'{name} "{value}"\n' for name, value, _ in settings if value or name not in ("replicaof", "slaveof")))
    checked = subprocess.run([space.binary("node", HOLDFAST), "--check-config", conf], capture_output=True, text=True,
                             timeout=60, check=False, cwd=space.folder)
    assert checked.returncode == 0, [line for line in (checked.stdout + checked.stderr).splitlines() if "warning" not in line]

    ours = Bare(space.node("ours", 'save ""\n', kind=HOLDFAST).port)
    errors = {(name, value): config_set(ours, name, value) for name, value, accepted in settings if accepted}
    assert {setting: error for setting, error in errors.items() if error and setting not in REFUSED} == {}
    for setting in REFUSED.keys() & errors.keys():
        assert REFUSED[setting] in errors[setting]


def test_the_modules_that_come_with_redis_only_cause_warnings(space):
    modules = ["rejson", "redisbloom", "redistimeseries", "redisearch"]
    node = space.node("node", "".join(f"loadmodule /usr/lib/redis/modules/{name}.so\n" for name in modules))
    assert re.findall(r"WARNING.*loads no modules.*/(\w+)\.so", node.log()) == ["redistimeseries", "redisearch"]
    assert "cuckoo filters" in node.log() and "rejson" not in node.log()


def test_config_set_logs_what_it_does_not_honour(space):
    node = space.node("node", 'save ""\n')
    assert node.cli("CONFIG", "SET", "hide-user-data-from-log", "yes", "notify-keyspace-events", "KEAo").strip() == "OK"
    node.wait_log("CONFIG SET hide-user-data-from-log: .* can name keys")
    node.wait_log("CONFIG SET notify-keyspace-events: .* 'o'")


def test_a_user_is_restricted_to_its_databases_as_in_valkey(space):
    conf = 'save ""\nuser app on nopass ~* &* db=1,2 +@all\n'
    servers = [space.node("theirs", conf, argv0=newer_server("valkey=9.1.0")), space.node("ours", conf, kind=HOLDFAST)]
    assert servers[1].cli("CONFIG", "REWRITE").strip() == "OK"
    servers[1].kill()
    servers[1] = space.node("ours", kind=HOLDFAST)
    theirs, ours = (Bare(server.port) for server in servers)
    for line in ["AUTH app x", "PING", "GET a", "DBSIZE", "FLUSHDB", "PUBLISH c m", "SELECT 0", "SELECT x", "SWAPDB 0 1",
                 "SWAPDB 1 2", "MULTI", "GET a", "EXEC", "MULTI", "SELECT 1", "SET a 1", "EXEC", "MOVE a 0", "COPY a b DB 0",
                 "COPY a b DB 2", "MOVE a 2", "FLUSHALL", "FLUSHDB", "RESET", "AUTH app x", "GET a"]:  # fmt: skip
        assert ours.call(*line.split()) == theirs.call(*line.split()), line


def test_a_safe_shutdown_leaves_no_slot_without_a_primary(space):
    cluster = Cluster(space, (HOLDFAST,) * 2, conf="shutdown-on-sigint safe failover\nshutdown-handover-timeout 0\n", timeout=15000)
    primary, replica = cluster.nodes
    assert primary.cli("CLUSTER", "ADDSLOTSRANGE", 0, 16383).strip() == "OK"
    for words in (["SAFE"], ["SAFE", "FAILOVER"]):
        assert "Errors trying to SHUTDOWN" in primary.cli("SHUTDOWN", *words)
    poll(lambda: primary.cli("SET", "a", 1).strip() == "OK", 20, "the primary still accepts writes")

    replica.cli("CLUSTER", "MEET", "127.0.0.1", primary.port, primary.bus)
    primary_id = primary.cli("CLUSTER", "MYID").strip()
    poll(lambda: replica.cli("CLUSTER", "REPLICATE", primary_id).strip() == "OK", 20, "the replica knows the primary")
    cluster.wait_ok()
    assert "Errors trying to SHUTDOWN" in primary.cli("SHUTDOWN", "SAFE")

    def has_left():
        """A handover that times out on a busy machine leaves the node running, so ask again."""
        if primary.running():
            try:
                Bare(primary.port).call("SHUTDOWN", "SAFE", "FAILOVER")
            except (EOFError, OSError):
                pass
        return not primary.running()

    poll(has_left, 60, "the primary has handed over and exited")
    assert info(replica)["role"] == "master"

    replica.signal(signal.SIGINT)
    replica.wait_log("A safe shutdown is not possible")
    poll(lambda: replica.cli("GET", "a").strip() == "1", 20, "the new primary still serves")
