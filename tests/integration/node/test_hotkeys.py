"""HOTKEYS: its sessions beside those of Redis 8.8, and the live profile. test_top.py has the command that shows it."""

import contextlib
import shlex
import urllib.request
from collections.abc import Iterator

import pytest

from harness import Workspace, free_port, poll
from newer_servers import newer_server
from proxies import PlainClient

pytestmark = pytest.mark.ours

CONF = 'save ""\n'

METRICS = ["", "METRICS", "x 1", "x 1 CPU", "METRICS 0", "METRICS 1", "METRICS x CPU", "METRICS -1 CPU", "METRICS 3 CPU NET CPU",
           "METRICS 2 CPU", "METRICS 2 CPU CPU", "METRICS 2 NET NET", "METRICS 1 x", "METRICS 2 CPU x", "METRICS 2 x y", "METRICS 1 CPU NET",
           "COUNT 1 METRICS 1 CPU", "METRICS 2 CPU COUNT 5", "metrics 1 net", "metrics 2 net cpu"]
OPTIONS = ["COUNT", "COUNT 0", "COUNT 1", "COUNT 64", "COUNT 65", "COUNT x", "count 3 count 4", "DURATION", "DURATION 0", "DURATION -1",
           "DURATION x", "DURATION 1000000", "DURATION 1000001", "SAMPLE", "SAMPLE 0", "SAMPLE x", "SAMPLE 2147483647", "SAMPLE 2147483648",
           "x", "x 1", "METRICS 1 NET", "SLOTS", "SLOTS 1", "SLOTS 0", "SLOTS 0 1", "SLOTS x 1", "SLOTS 1 x", "SLOTS 1 -1", "SLOTS 1 16384",
           "SLOTS 1 12000", "SLOTS 2 1 1", "SLOTS 2 1", "SLOTS 16385 1", "SLOTS 16384 1", "SLOTS 1 1 SLOTS 1 2", "SLOTS 1 1 2",
           "SLOTS 4 5 1 2 9", "SLOTS 1 1 SAMPLE 2", "SLOTS 2 12000 x", "SLOTS 3 1 1 x"]
STATES = ["GET", "STOP", "RESET", "GET x", "STOP x", "RESET x", "START METRICS 1 NET", "START METRICS 1 NET", "START x", "RESET", "GET",
          "STOP", "STOP", "START x 1", "GET", "START METRICS 1 CPU SAMPLE 3", "GET", "STOP", "RESET", "GET"]
WORKLOADS = [
    ["SET a 1"], ["GET a", "GET a", "GET missing"], ["PING", "PUBLISH channel x", "SPUBLISH channel x"], ["MGET a bb ccc"], ["MGET a a a"],
    ["MSET a 1 b 22222"], ["LPUSH a 1"], ["GET a b", "NOSUCH a"], ["MULTI", "SET a 1", "DISCARD"], ["WATCH a", "UNWATCH"], ["GET ''"],
    ["EVAL \"return redis.call('get', 'b')\" 1 a"], ["EVAL \"return redis.call('get', 'b')\" 0"], ["BLPOP list 0.01"],
    ["GET a", "SELECT 1", "GET a", "SELECT 0"], ["OBJECT ENCODING a", "SORT none STORE sorted"], ["GET a", "CONFIG RESETSTAT", "FLUSHALL"],
]  # fmt: skip


def fields(words: list) -> dict:
    return dict(zip(words[::2], words[1::2], strict=True))


def comparable(reply: object) -> object:
    """Leaves out the times in a reply of HOTKEYS GET, and the order of keys with equal counts."""
    if not isinstance(reply, list):
        return reply
    (session,) = reply
    return [(name, None if name.endswith(("-us", "-ms")) else fields(value) if name == "by-net-bytes" else value)
            for name, value in fields(session).items()]


@contextlib.contextmanager
def beside_redis(space: Workspace, cluster: bool = False) -> Iterator[list[PlainClient]]:
    with contextlib.ExitStack() as stack:
        clients = []
        for name, program in (("ours", None), ("theirs", newer_server("redis=8.8.0"))):
            conf = f"cluster-enabled yes\ncluster-port {free_port()}\ncluster-require-full-coverage no\n" if cluster else ""
            client = stack.enter_context(PlainClient(space.node(name, CONF + conf, argv0=program).port))
            if cluster:
                assert client("CLUSTER ADDSLOTSRANGE 0 10000") == "OK"
                poll(lambda: "cluster_state:ok" in client("CLUSTER INFO"), 30, "the cluster serves")
            clients.append(client)
        yield clients


def tracked(client: PlainClient, commands: list[str], options: str = "") -> list:
    assert client(f"HOTKEYS START METRICS 2 CPU NET {options}".strip()) == "OK"
    for command in commands:
        client.send(shlex.split(command))
        client.read()
    assert client("HOTKEYS STOP") == "OK"
    return client("HOTKEYS GET")


@pytest.mark.parametrize("cluster", [False, True])
def test_arguments_and_states_are_those_of_redis(space: Workspace, cluster: bool) -> None:
    starts = [*METRICS, *(f"METRICS 2 CPU NET {option}" for option in OPTIONS)]
    with beside_redis(space, cluster) as (ours, theirs):
        for protocol in (2, 3):
            assert ours("HELLO", str(protocol)) and theirs("HELLO", str(protocol))
            for call in [*STATES, *(call for start in starts for call in (f"START {start}", "GET", "STOP", "RESET"))]:
                words = ["HOTKEYS", *call.split()]
                assert comparable(ours(*words)) == comparable(theirs(*words)), call


def test_bytes_are_counted_as_in_redis(space: Workspace) -> None:
    with beside_redis(space) as (ours, theirs):
        for commands in WORKLOADS:
            assert comparable(tracked(ours, commands)) == comparable(tracked(theirs, commands)), commands
        growing = [f"SET key:{size} {'x' * size}" for size in range(1, 30)]
        hottest = [fields(tracked(client, growing, "COUNT 3")[0])["by-net-bytes"] for client in (ours, theirs)]
        assert hottest[0] == hottest[1] and hottest[0][::2] == ["key:29", "key:28", "key:27"]


def test_slots_and_samples_select_commands_as_in_redis(space: Workspace) -> None:
    with beside_redis(space, cluster=True) as (ours, theirs):
        commands = ["GET b", "GET c", "PING"]  # b is in slot 3300, and c in 7365.
        assert comparable(tracked(ours, commands, "SLOTS 1 3300")) == comparable(tracked(theirs, commands, "SLOTS 1 3300"))
        for client in (ours, theirs):
            session = fields(tracked(client, commands * 400, "SLOTS 1 3300 SAMPLE 4")[0])
            sampled = session["net-bytes-sampled-commands-selected-slots"]
            assert (session["net-bytes-all-commands-all-slots"], session["net-bytes-all-commands-selected-slots"]) == (20000, 10000)
            assert 1000 < sampled < 4500 and session["by-net-bytes"] == ["b", sampled]


def test_command_rows_and_info_are_those_of_redis(space: Workspace) -> None:
    def arguments(docs: dict) -> list:
        return [(one["name"], one["type"], one.get("token"), one.get("flags"), arguments(one)) for one in map(fields, docs.get("arguments", []))]

    with beside_redis(space) as (ours, theirs):
        for name in ("get", "help", "reset", "start", "stop"):
            assert ours(f"COMMAND INFO hotkeys|{name}") == theirs(f"COMMAND INFO hotkeys|{name}")
            mine, reference = (fields(client(f"COMMAND DOCS hotkeys|{name}")[1]) for client in (ours, theirs))
            assert (mine["since"], arguments(mine)) == (reference["since"], arguments(reference))
        for call in ("GET", "START METRICS 1 NET", "STOP", "RESET"):
            assert ours(f"HOTKEYS {call}") == theirs(f"HOTKEYS {call}")
            assert ours("INFO hotkeys") == theirs("INFO hotkeys")


@pytest.mark.quick
def test_a_session_finds_hot_keys_among_many_and_ends_by_itself(space: Workspace) -> None:
    node = space.node("node", CONF)
    long_name = "n" * 5000
    with PlainClient(node.port) as client:
        assert client("HOTKEYS START METRICS 1 NET COUNT 2") == "OK"
        for step in range(20):
            assert client("MGET", *(f"cold:{step}:{i}" for i in range(1000))) and client("SET", long_name, "x") == "OK"
            assert [client("MULTI"), client("SET", "hot", "x" * 1000), client("EXEC")] == ["OK", "QUEUED", ["OK"]]
        assert fields(client("HOTKEYS GET")[0])["by-net-bytes"] == [long_name[:1024], 20 * 5034, "hot", 20 * 1036]
        assert client("HOTKEYS STOP") == client("HOTKEYS START METRICS 1 CPU DURATION 1") == "OK"
        poll(lambda: fields(client("HOTKEYS GET")[0])["tracking-active"] == 0, 30, "the session ends")
        assert fields(client("HOTKEYS GET")[0])["collection-duration-ms"] >= 1000


class Observer:
    """Calls HOTKEYS LIVE."""

    def __init__(self, client: PlainClient) -> None:
        self.client = client
        self.cursor = fields(client("HOTKEYS LIVE 0"))["cursor"]

    def rows(self) -> dict[str, dict[str, list[int]]]:
        """Returns the calls, nanoseconds and bytes of each key and command since the last call."""
        found: dict[str, dict[str, list[int]]] = {"keys": {}, "commands": {}}

        def has_marker() -> bool:
            reply = fields(self.client(f"HOTKEYS LIVE {self.cursor}"))
            self.cursor = reply["cursor"]
            for kind, sums in found.items():
                for row in (row for interval in reply["intervals"] for row in fields(interval)[kind]):
                    sums[row[3]] = [a + b for a, b in zip(sums.get(row[3], [0, 0, 0]), row[:3], strict=True)]
            return "echo" in found["commands"]

        self.client("ECHO marker")
        poll(has_marker, 30, "an interval ends")
        return found


@pytest.mark.quick
def test_the_live_profile_counts_scripts_transactions_and_blocked_commands_once(space: Workspace) -> None:
    node = space.node("node", CONF)
    with PlainClient(node.port) as client, PlainClient(node.port) as worker:
        observer = Observer(client)
        worker.send("BLPOP jobs 0")
        poll(lambda: node.info("clients")["blocked_clients"], 30, "the worker waits")
        script = "for i = 1, 1000 do redis.call('incr', 'undeclared') end"
        assert [client("MULTI"), client("EVAL", script, "1", "declared"), client("RPUSH jobs x")] == ["OK", "QUEUED", "QUEUED"]
        assert client("EXEC") == [None, 1] and worker.read() == ["jobs", "x"]
        keys, commands = observer.rows().values()
        assert {name: cost[0] for name, cost in keys.items()} == {"undeclared": 1000, "declared": 1, "jobs": 2}
        assert "incr" not in commands and commands["exec"][:2] == [1, 0]
        assert 0 < keys["undeclared"][1] + keys["declared"][1] <= commands["eval"][1]
        assert keys["jobs"][2] == commands["rpush"][2] + commands["blpop"][2] == 36 + 53


@pytest.mark.quick
def test_key_names_need_the_permissions_of_scan_and_stay_out_of_http(space: Workspace) -> None:
    users = "user blind on nopass ~* +@all -scan\nuser app on nopass ~* +@all -@admin\nuser tenant on nopass ~* +@all db=0\n"
    node = space.node("node", CONF + users, http=True)
    with PlainClient(node.port) as admin, PlainClient(node.port) as client:
        observer = Observer(admin)
        for command in ("HOTKEYS START METRICS 1 NET", "SET shared 1", "SELECT 1", "SET tenants-secret 1"):
            assert admin(command) == "OK"
        cursor = observer.cursor
        assert set(observer.rows()["keys"]) == {"shared", "tenants-secret"}
        for user, missing in (("blind", "'scan'"), ("app", "'hotkeys|")):
            assert client(f"AUTH {user} x") == "OK"
            for reply in (client("HOTKEYS GET"), client(f"HOTKEYS LIVE {cursor}")):
                assert reply.startswith("NOPERM") and missing in reply
        assert client("AUTH tenant x") == "OK"
        for reply in (client("HOTKEYS GET"), client(f"HOTKEYS LIVE {cursor}")):
            assert "'shared'" in str(reply) and "'tenants-secret'" not in str(reply)
        assert "tenants-secret" not in admin("INFO everything")
    for path in ("/metrics", "/"):
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}{path}", timeout=30) as page:
            assert b"tenants-secret" not in page.read()


def test_a_node_without_scan_shows_no_names(space: Workspace) -> None:
    with PlainClient(space.node("node", CONF + 'rename-command SCAN ""\n').port) as client:
        assert [client("HOTKEYS START METRICS 1 NET"), client("SET secret 1")] == ["OK", "OK"]
        for command in ("HOTKEYS GET", "HOTKEYS LIVE 0"):
            assert "SCAN is renamed or disabled" in client(command)
