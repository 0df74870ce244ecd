"""Follows "On Kubernetes" in docs/operating/active-active.md, with two namespaces in place of two clusters.

Both releases have the same name, group name and password. They reach each other only at the external addresses of their Services.
"""

import contextlib
import pathlib
import re
from collections.abc import Iterator

import pytest
import yaml

from control_plane import DIRECT_DOMAIN, api
from guides import blocks, section
from harness import ROOT, poll, time_limit
from isolation import POD_NETWORK
from namespace import Namespace
from release import NAME, NODE, Refused, Release
from witnesses import ProxyClient, Witness

pytestmark = [pytest.mark.alone, pytest.mark.parametrize("variant", [
    pytest.param(("volumes", "direct", "strict"), id="volumes-direct-strict"),
    pytest.param(("emptydir", "cached", "plain"), id="emptydir-cached-plain"),
], indirect=True)]
PAGE = "docs/operating/active-active.md"
TURN_ON, WAIT_LINKED, RETIRE, FORGET, CHANGE_PASSWORD = (block.text for block in blocks(PAGE) if block.number in section(PAGE, "On Kubernetes"))
# Pods have a route to the network of the Services, whose lowest addresses Kubernetes assigns last.
EXTERNAL_ADDRESSES = {"paris": "10.96.0.101", "virginia": "10.96.0.102"}
KEYS = 10_000


class LoadBalancer(Witness):
    """Gives the Service its external address, as a cloud would. kube-proxy then forwards the traffic from the source ranges."""

    def step(self) -> None:
        status = {"loadBalancer": {"ingress": [{"ip": EXTERNAL_ADDRESSES[self.release.name]}]}}
        with contextlib.suppress(OSError):
            api(f"{self.release.namespace.path}/services/{NAME}-sites/status", "PATCH", {"status": status})


class Counter(ProxyClient):
    """A proxy that stops replies to all that it has forwarded, so exactly the acknowledged increments must count."""

    def write(self, element: str) -> None:
        self.connection("INCR", "counter")


class Site(Release):
    def __init__(self, name: str, namespace: Namespace, variant: dict, directory: pathlib.Path) -> None:
        super().__init__(namespace, {**variant, "groupName": f"{NAME}.default", "node": {"config": "enable-debug-command yes"}})
        text = re.findall(r"^```yaml\n(.*?)^```", (ROOT / PAGE).read_text(), re.M | re.S)[0]
        text = text.replace("name: paris", f"name: {name}").replace("203.0.113.0/24", POD_NETWORK)
        for peer, address in EXTERNAL_ADDRESSES.items():
            text = text.replace(f"{peer}.example.com", f"{address.replace('.', '-')}.default.pod.{DIRECT_DOMAIN}")
        (directory / "sites.yaml").write_text(text)
        self.name, self.site_values, self.shell = name, yaml.safe_load(text), namespace.shell(directory)
        self.increments = 0

    def say(self, text: str) -> None:
        super().say(f"{self.name}: {text}")

    def follow(self, commands: str) -> None:
        """Runs the commands with the functions of the Kubernetes guide."""
        self.say(commands)
        functions = re.findall(r"^(?:cli|upgrade)\(\).*}$", (ROOT / "docs/operating/kubernetes.md").read_text(), re.M)
        self.shell(f"password={self.password}", *(re.sub("shop(-holdfast)?", NAME, text) for text in (*functions, commands)))

    def call(self, *words: object) -> object:
        with poll(lambda: self.connect(self.service(), NODE, timeout=30), 60, "the Service leads to a proxy", 0.2) as connection:
            return connection(*words)

    def fill(self) -> None:
        self.call("MSET", *(word for number in range(KEYS) for word in (f"key:{number}", number)))

    def field(self, name: str) -> dict[str, int]:
        """Returns a number from INFO sites for each pod, by its UID."""
        return {pod["metadata"]["uid"]: int(self.node(member).info("sites")[name]) for member, pod in self.members().items()}

    def hand_over(self) -> None:
        self.wait_whole()
        self.move_primary((self.primary() + 1) % self.size)

    def replace(self, pod: str) -> None:
        self.say(f"replacing {pod}")
        self.wait_gone({api(f"{self.namespace.path}/pods/{pod}", "DELETE")["metadata"]["uid"]})
        self.shell(f"kubectl rollout status deployment/{NAME}-proxy --timeout=120s")
        self.wait_whole()

    @contextlib.contextmanager
    def writing(self) -> Iterator[Counter]:
        self.call("PING")
        counter = Counter(self)
        counter.start()
        try:
            poll(lambda: counter.acknowledged, 60, f"{self.name} accepts writes")
            yield counter
            count = len(counter.acknowledged)
            poll(lambda: len(counter.acknowledged) > count, 60, f"{self.name} still accepts writes")
        finally:
            counter.ending.set()
            counter.join()
        self.increments += len(counter.acknowledged)
        self.say(f"{len(counter.acknowledged)} increments, a pause of {counter.longest_pause:.2f} s, and the errors {counter.errors}")
        time_limit(counter.longest_pause < 4, f"a client in {self.name} waited {counter.longest_pause:.2f} s")


@pytest.fixture
def sites(namespace: Namespace, variant: dict, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Site]]:
    """Paris and Virginia, before their installation."""
    second = Namespace(f"{namespace.name}-virginia")
    both = [Site(name, place, variant, tmp_path_factory.mktemp(name)) for name, place in (("paris", namespace), ("virginia", second))]
    balancers = [LoadBalancer(site, 1) for site in both]
    for balancer in balancers:
        balancer.start()
    yield both
    for balancer in balancers:
        balancer.ending.set()
    second.remove()


def wait_linked(sites: list[Site]) -> None:
    poll(lambda: all("state=linked" in site.call("INFO", "sites") for site in sites), 90, "the sites are linked", 0.2)


def wait_settled(sites: list[Site]) -> None:
    poll(lambda: not any(count for site in sites for count in site.field("site_metadata_keys").values()), 60, "no metadata is left", 0.2)


def assert_same_data(sites: list[Site], increments: int) -> None:
    nodes = [site.node(member) for site in sites for member in site.members()]
    poll(lambda: len({node("DEBUG", "DIGEST") for node in nodes}) == 1, 30, "all nodes have the same digest", 0.5)
    assert {(node("DBSIZE"), int(node("GET", "counter"))) for node in nodes} == {(KEYS + 1, increments)}


def install(sites: list[Site]) -> None:
    for site in sites:
        site.apply(**site.site_values)
        site.wait_whole()
    wait_linked(sites)
    sites[0].fill()
    wait_settled(sites)


def test_replacing_every_pod_needs_no_site_sync(sites: list[Site]) -> None:
    paris, virginia = sites
    install(sites)

    def syncs() -> set[tuple[str, int]]:
        return {(pod, count) for site in sites for pod, count in site.field("site_syncs").items() if count}

    first_sync = syncs()
    assert first_sync
    with paris.writing() as first, virginia.writing() as second:
        for site in sites:
            for pod in sorted(site.namespace.pods):
                site.replace(pod)
                wait_linked(sites)
                assert syncs() <= first_sync
    assert max(len(first.errors), len(second.errors)) <= 2, "only the replacement of its own proxy may disconnect a client"
    wait_settled(sites)
    assert_same_data(sites, paris.increments + virginia.increments)


def test_changing_the_password_and_then_losing_all_members_of_a_site(sites: list[Site]) -> None:
    paris, virginia = sites
    install(sites)
    with paris.writing() as first, virginia.writing() as second:
        for site in sites:
            site.follow(CHANGE_PASSWORD)
        paris.hand_over()  # Only a new site link has to log in.
        wait_linked(sites)
    assert not first.errors + second.errors
    for site in sites:
        with pytest.raises(Refused, match="WRONGPASS"):
            site.call("AUTH", "site", site.site_values["sites"]["password"])
    wait_settled(sites)

    with paris.writing():
        virginia.delete(0, 1, 2)
        virginia.wait_whole()
        wait_linked(sites)
    assert_same_data(sites, paris.increments + virginia.increments)
    assert sum(virginia.field("site_syncs").values()) == (0 if virginia.persistent else 1)


def test_adding_and_retiring_a_site(sites: list[Site]) -> None:
    paris, virginia = sites
    paris.apply()
    virginia.apply(**virginia.site_values)
    for site in sites:
        site.wait_whole()
    paris.fill()
    paris.move_primary(1)  # The rollout then hands over while only some of the nodes have the site's name.
    with paris.writing() as client:
        paris.follow(TURN_ON)
        wait_linked(sites)
        virginia.follow(WAIT_LINKED)
        with virginia.writing():
            virginia.hand_over()
    assert not client.errors
    wait_settled(sites)
    shared = paris.increments + virginia.increments
    assert_same_data(sites, shared)

    with paris.writing() as client:
        virginia.follow(RETIRE)
        paris.follow(FORGET)
        assert "virginia" not in paris.call("INFO", "sites")
        paris.follow(RETIRE)
    assert not client.errors
    assert_same_data([paris], paris.increments + virginia.increments)
    assert (kept := virginia.call("INCR", "counter")) > shared
    assert_same_data([virginia], kept)
    for site in sites:
        site.wait_whole()
        assert site.call("XADD", "refused-by-a-site", "1-1", "field", "value") == "1-1"
        assert site.restarts() == 0
