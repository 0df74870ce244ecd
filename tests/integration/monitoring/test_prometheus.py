"""A real Prometheus scrapes all six processes; the names are right; health endpoints follow the roles."""

import json
import re
import subprocess

import pytest
import redis

from harness import REDIS, Group, Workspace, free_port, poll
from prometheus_server import Prometheus, fetch
from proxies import start_proxy

pytestmark = pytest.mark.ours


@pytest.fixture
def group(space):
    return Group(space, http=True, down_after_ms=1000)


def families(text):
    """{name: type} of a metrics page, and {name: set of label names} of its samples."""
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.M))
    labels = {}
    for name, inside in re.findall(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? \S+$", text, re.M):
        names = frozenset(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', inside))
        labels.setdefault(re.sub(r"_(sum|count|bucket)$", "", name) if name not in types else name, set()).add(names)
    return types, labels


def test_prometheus_scrapes_all_six(space, group):
    processes = group.nodes + group.sentinels
    targets = [f"127.0.0.1:{p.http_port}" for p in processes]
    query = Prometheus(space, targets).query

    def all_up():
        up = query("up")
        return set(up) == set(targets) and all(value == 1 for value in up.values())

    poll(all_up, 40, "up is 1 for all six", 0.2)
    for series, count in (("holdfast_build_info", 6), ("redis_up == 1", 6), ("redis_sentinel_masters == 1", 3), ("redis_connected_slaves == 2", 1)):
        poll(lambda: len(query(series)) == count, 10, f"{series} of {count}", 0.2)

    group.primary.kill()
    dead = f"127.0.0.1:{group.primary.port}"
    poll(
        lambda: len(query(f'holdfast_instance_up{{instance_address="{dead}"}} == 0')) == 3,
        20, "each sentinel says that the dead primary is down", 0.2,
    )
    poll(lambda: query("sum(holdfast_failovers_total{result=\"success\"})") == {"": 1.0}, 20, "one failover is counted", 0.2)


def test_holdfast_names_pass_promtool(space, group):
    for process in [*group.nodes, *group.sentinels, start_proxy(space, group)]:
        status, text = fetch(process.http_port, "/metrics")
        assert status == 200
        ours = "\n".join(l for l in text.splitlines() if re.match(r"(# \w+ )?holdfast_", l)) + "\n"
        assert ours.count("# TYPE") >= 5
        checked = subprocess.run(["promtool", "check", "metrics"], input=ours, capture_output=True, text=True, check=False)
        assert checked.returncode == 0 and checked.stdout + checked.stderr == "", checked.stdout + checked.stderr
        # redis_* keep redis_exporter's names, which promtool does not all like; but they must parse.
        checked = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True, check=False)
        assert "error while linting" not in checked.stdout + checked.stderr


# What the exporter tells of itself, or makes up.
NOT_OF_THE_SERVER = re.compile(r"redis_(exporter_|target_scrape|last_key_groups)|^(go|process|promhttp)_")
# Labels that exporters after Debian 12's have.
NEWER_LABELS = {"redis_instance_info": {"master_replid"}}
# Holdfast's page keeps the type that Debian 12's exporter gives these series. Later exporters have changed it.
EARLIER_TYPES = {"redis_expired_time_cap_reached_total": "gauge"}


def give_reasons_to_tell(primary):
    """For the series that are there only after an error, a slow command or a refusal."""
    with primary.client() as client:
        client.config_set("latency-monitor-threshold", 1)
        client.config_set("slowlog-log-slower-than", 0)
        client.set("key", "value", ex=1000)
        client.get("key")
        client.execute_command("DEBUG", "SLEEP", "0.01")
        with pytest.raises(redis.exceptions.ResponseError):
            client.lpush("key", 1)


def test_series_are_those_of_redis_server_behind_its_exporter(space, group):
    """Names, types and labels of all that dashboards made for redis_exporter can use, from a node in both roles and a sentinel."""
    port = free_port()
    space.run("exporter", ["prometheus-redis-exporter", "-include-system-metrics", "-web.listen-address", f"127.0.0.1:{port}"])

    def exported(server):
        return families(fetch(port, f"/scrape?target=redis://127.0.0.1:{server.port}")[1])

    with Workspace(REDIS) as other:
        theirs = Group(other, replicas=1, sentinels=1, kind=REDIS, node_conf='save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n')
        for each in (theirs, group):
            give_reasons_to_tell(each.primary)
        poll(lambda: "redis_up" in exported(theirs.primary)[0], 10, "the exporter answers")
        for role, model, ours in (
            ("primary", theirs.nodes[0], group.nodes[0]),
            ("replica", theirs.nodes[1], group.nodes[1]),
            ("sentinel", theirs.sentinels[0], group.sentinels[0]),
        ):
            wrong = {}

            def same():
                wrong.clear()
                types, labels = exported(model)
                for source, (our_types, our_labels) in {
                    "behind the exporter": exported(ours),
                    "on its own page": families(fetch(ours.http_port, "/metrics")[1]),
                }.items():
                    for name in labels:
                        if NOT_OF_THE_SERVER.search(name) or (role == "sentinel" and name.startswith("redis_db_")):
                            continue  # a sentinel has no keys
                        unknown_to_exporter = NEWER_LABELS.get(name, set()).difference(*labels[name])
                        found = {each - unknown_to_exporter for each in our_labels.get(name, ())}
                        allowed_types = (types.get(name), EARLIER_TYPES.get(name, types.get(name)))
                        if our_types.get(name) not in allowed_types or found != labels[name]:
                            wrong[f"{name} {source}"] = f"{our_types.get(name)} {found} for {types.get(name)} {labels[name]}"
                return len(labels) > 70 and not wrong

            try:
                poll(same, 10, "the same series", 0.3)
            except AssertionError:
                raise AssertionError(f"a {role} differs: " + json.dumps(wrong, indent=1)) from None


@pytest.mark.quick
def test_health_follows_the_role(group):
    primary, replica, sentinel = group.nodes[0], group.nodes[1], group.sentinels[0]

    def status(process, path, method="GET"):
        return fetch(process.http_port, path, method)[0]

    for path in ("/primary", "/read-only", "/health", "/livez", "/readyz", "/startupz"):
        poll(lambda: status(primary, path) == 200, 15, f"{path} of the primary")
    assert status(primary, "/replica") == 503
    assert status(primary, "/primary", "OPTIONS") == 200 and status(replica, "/primary", "OPTIONS") == 503
    for path in ("/replica", "/replica?lag=10mb", "/read-only", "/health", "/readyz"):
        poll(lambda: status(replica, path) == 200, 15, f"{path} of a replica")
    assert status(replica, "/replica?lag=nonsense") == 400
    for path in ("/livez", "/readyz", f"/quorum/{group.name}", f"/primary/{group.name}"):
        poll(lambda: status(sentinel, path) == 200, 15, f"{path} of a sentinel")
    assert json.loads(fetch(sentinel.http_port, f"/primary/{group.name}")[1])["port"] == primary.port
    assert status(sentinel, "/quorum/unknown") == 404 and status(sentinel, "/nothing") == 404
    assert status(primary, "/metrics", "POST") == 405

    group.sentinels[1].kill()
    group.sentinels[2].kill()
    poll(lambda: status(sentinel, f"/quorum/{group.name}") == 503, 20, "the quorum is lost")
    assert "reason" in json.loads(fetch(sentinel.http_port, f"/quorum/{group.name}")[1])


@pytest.mark.quick
def test_the_route_of_the_primary_follows_what_clients_can_use(group):
    def told(sentinel):
        status, body = fetch(sentinel.http_port, f"/primary/{group.name}")
        return status, json.loads(body)["port"]

    # A planned failover: the old primary serves until the new one does.
    answers = set()
    with group.sentinels[0].client() as client:
        client.execute_command("SENTINEL", "FAILOVER", group.name)

    def moved():
        now = [told(sentinel) for sentinel in group.sentinels]
        answers.update(now)
        return all(port != group.primary.port for _, port in now)

    poll(moved, 20, "all sentinels tell the new address", 0.001)
    assert {status for status, _ in answers} == {200}

    # A crash, and a replica that cannot be moved: to clients the failover is over at the promotion.
    group.primary = next(n for n in group.nodes if n.port == told(group.sentinels[0])[1])
    group.wait_settled()
    others = [n for n in group.nodes if n is not group.primary]
    for node in others:
        with node.client() as client:
            client.execute_command("ACL", "SETUSER", "default", "-psync")
    group.primary.kill()
    successor = group.wait_new_primary(group.primary)
    poll(lambda: {told(s) for s in group.sentinels} == {(200, successor.port)}, 15, "all say that the new one serves")
    in_progress = [json.loads(fetch(s.http_port, f"/primary/{group.name}")[1])["failover_in_progress"] for s in group.sentinels]
    assert any(in_progress)


def test_a_scrape_works_while_the_node_is_busy(space):
    node = space.node("node", "save \"\"\n", http=True)
    poll(lambda: fetch(node.http_port, "/primary")[0] == 200, 10, "the node is up")
    sleeper = space.run("sleeper", ["redis-cli", "-p", str(node.port), "DEBUG", "SLEEP", "10"])
    poll(lambda: fetch(node.http_port, "/primary")[0] == 503, 10, "a silent event loop serves nobody")
    assert sleeper.running()
    assert fetch(node.http_port, "/metrics")[0] == 200 and fetch(node.http_port, "/livez")[0] == 200
    assert sleeper.wait_exit(20) == 0
    poll(lambda: fetch(node.http_port, "/primary")[0] == 200, 10, "and comes back")
