"""The Helm chart with sites: what it exposes, what it refuses, and two releases whose rendered pods run as real processes."""

import concurrent.futures
import contextlib
import json
import threading
from collections.abc import Iterator

import pytest
import redis

import hosts
from chart_pods import NAME, ChartCluster
from harness import Workspace, poll
from helm_chart import helm, pod_templates, render

pytestmark = pytest.mark.ours
PEERS = {name: [f"{name}.example.com:6379"] for name in ("paris", "virginia")}
PASSWORD = 'a "shared" secret'
REMOTE = [{"ipBlock": {"cidr": "203.0.113.0/24"}}]


def site(**changes: object) -> dict:
    return {"sites": {"name": "paris", "peers": PEERS, "password": PASSWORD, **changes}}


def test_a_release_without_sites_has_no_trace_of_them() -> None:
    text = json.dumps(list(render({"networkPolicy": {"enabled": True}}).values()))
    assert "site" not in text.lower() and "maxmemory 75%" in text


def test_the_nodes_get_their_peers_and_room_for_metadata() -> None:
    objects = render(site(peers={**PEERS, "tokyo": ["10.0.0.1:1", "[::1]:2"], "removed": None}))
    lines = objects["ConfigMap", NAME]["data"]["node.conf"].splitlines()
    assert [line for line in lines if line.startswith(("site-", "maxmemory"))] == [
        "maxmemory 55%", "site-name paris", "site-user site", "site-peer tokyo 10.0.0.1:1 [::1]:2", "site-peer virginia virginia.example.com:6379"]
    assert pod_templates(objects)[1] == pod_templates(render({}))[1], "the proxies would restart"


def test_a_retiring_release_tells_its_nodes_to_leave() -> None:
    assert "site-leave yes" in render({"sites": {"leave": True}})["ConfigMap", NAME]["data"]["node.conf"].splitlines()


def test_other_sites_reach_only_the_proxies() -> None:
    values, policy = site(service={"loadBalancerSourceRanges": ["203.0.113.0/24"]}), {"networkPolicy": {"enabled": True, "sites": REMOTE}}
    assert helm("lint", "--strict", values={**values, **policy}).returncode == 0
    objects = render({**values, **policy})
    proxies = objects["Deployment", f"{NAME}-proxy"]["spec"]["selector"]
    (exposed,) = (each["spec"] for (kind, _), each in objects.items() if kind == "Service" and "type" in each["spec"])
    assert {"type": "LoadBalancer", "selector": proxies["matchLabels"], **values["sites"]["service"]}.items() <= exposed.items()
    assert exposed["sessionAffinity"] == "None"
    added = objects["NetworkPolicy", f"{NAME}-sites"]["spec"]
    assert (added["podSelector"], added["ingress"]) == (proxies, [{"ports": [{"port": 6379}], "from": REMOTE}])
    assert objects["NetworkPolicy", NAME] == render({"networkPolicy": {"enabled": True}})["NetworkPolicy", NAME]


@pytest.mark.parametrize("users, source", [("", ("own", "users.acl")), ("users", ("users", "acl"))])
def test_the_site_user_can_come_from_existing_secrets(users: str, source: tuple[str, str]) -> None:
    objects = render({**site(password="", existingSecret="own"), "auth": {"password": "a", "usersSecret": users, "usersSecretKey": "acl"}})
    sources = {volume["name"]: (volume["secret"]["secretName"], volume["secret"]["items"][0]["key"])
               for volume in pod_templates(objects)[0]["spec"]["volumes"] if "secret" in volume}
    assert (sources["sites"], sources["users"]) == (("own", "password"), source)
    assert ("Secret", f"{NAME}-sites") not in objects


@pytest.mark.parametrize("values, named", [
    (site(name=""), "without sites.name"),
    (site(leave=True), "sites.leave"),
    (site(name="two words"), "sites.name"),
    (site(peers={"tokyo": ["no-port"]}), "sites.peers.tokyo"),
    (site(peers={"two words": ["a:1"]}), "sites.peers"),
    (site(peers=dict.fromkeys("abcde", ["a:1"])), "more than four"),
    (site(password=""), "either sites.password"),
    (site(existingSecret="own"), "either sites.password"),
    (site(password="line\n"), "line break"),
    (site(password="", existingSecret=f"{NAME}-sites"), "own Secret"),
    ({**site(), "auth": {"enabled": False}}, "auth.enabled"),
    ({**site(), "replicas": 1}, "through the proxies"),
    ({**site(), "proxy": {"replicas": 0}}, "through the proxies"),
    ({**site(), "networkPolicy": {"enabled": True}}, "networkPolicy.sites"),
    ({**site(), "node": {"config": "user app on"}}, "auth.usersSecret"),
    ({"node": {"config": "site-name paris"}}, "must not set site-name"),
])
def test_a_bad_site_value_is_refused_by_name(values: dict, named: str) -> None:
    done = helm("template", "shop", values=values)
    assert done.returncode != 0 and named in done.stderr.replace("/", "."), done.stderr


def wait_linked(clusters: list[ChartCluster]) -> None:
    poll(lambda: all(each.pods["proxy0"].call("INFO", "sites")["site_links_up"] for each in clusters), 120, "the sites are linked", 0.2)


@pytest.fixture
def clusters() -> Iterator[list[ChartCluster]]:
    """Two linked releases, whose groups have the same name and password."""
    if reason := hosts.available():
        pytest.skip(reason)
    shared = {"strictMode": True, "downAfterMilliseconds": 5000, "node": {"config": "enable-debug-command yes\nappendfsync always"}}
    world: list[ChartCluster] = []
    with hosts.Network(20) as addresses, Workspace() as space:
        unused = iter(addresses)
        for name in PEERS:
            ChartCluster(space, name, render({**shared, **site(name=name)}), unused, world)
        wait_linked(world)
        for cluster in world:
            cluster.wait_ready()
        yield world
        space.print_logs()
        for process in space.processes:
            process.kill()


@pytest.mark.ci
def test_two_releases_link_through_their_proxies(clusters: list[ChartCluster]) -> None:
    paris, virginia = (cluster.pods["proxy0"] for cluster in clusters)
    poll(lambda: paris.call("SET", "key", "value"), 60, "Paris accepts a write")
    poll(lambda: virginia.call("GET", "key") == "value", 60, "Virginia has it")
    for command in ("GET key", "SITE FORGET virginia"):
        with pytest.raises(redis.exceptions.NoPermissionError):
            paris.call(*command.split(), username="site", password=PASSWORD)


@pytest.mark.long
def test_replacing_every_pod_in_turn_needs_no_sync(clusters: list[ChartCluster]) -> None:
    done = threading.Event()

    def write(cluster: ChartCluster) -> int:
        acknowledged = 0
        while not done.wait(0.05):
            with contextlib.suppress(redis.ConnectionError):  # A proxy that stops replies to all that it has forwarded.
                cluster.pods["proxy0"].call("INCR", "counter")
                acknowledged += 1
        return acknowledged

    def ask_members(*words: str) -> dict:
        return {pod: pod.call(*words) for cluster in clusters for pod in cluster.behind(f"{NAME}-members")}

    syncs = {pod: info["site_syncs"] for pod, info in ask_members("INFO", "sites").items()}
    with concurrent.futures.ThreadPoolExecutor() as threads:
        writers = [threads.submit(write, cluster) for cluster in clusters]
        try:
            for cluster in clusters:
                for name in list(cluster.pods):
                    cluster.replace(name)
                    wait_linked(clusters)
                    assert all(info["site_syncs"] == syncs.get(pod, 0) for pod, info in ask_members("INFO", "sites").items())
        finally:
            done.set()
    counts = [writer.result() for writer in writers]
    poll(lambda: not any(info["site_metadata_keys"] for info in ask_members("INFO", "sites").values()), 60, "no metadata is left", 0.2)
    assert all(counts) and set(ask_members("GET", "counter").values()) == {str(sum(counts))}
    assert len(set(ask_members("DEBUG", "DIGEST").values())) == 1
    assert len({info["group_id"] for info in ask_members("INFO", "replication").values()}) == 2
