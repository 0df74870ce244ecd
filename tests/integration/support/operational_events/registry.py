"""How events are declared, and the steps that several of them share."""

import contextlib
import dataclasses
import re
import time
from collections.abc import Callable, Iterator

from deployments import Deployment, Instance, Setup
from faults import FAULTS, PERIOD, others_of
from harness import REDIS, poll

EVENTS = {}


@dataclasses.dataclass(frozen=True)
class Event:
    name: str
    act: Callable  # (deployment, ledger, rng)
    conditions: tuple  # Functions of a Setup.
    planned: bool  # No failure has to be detected, so the event runs with long timeouts.

    def applies_to(self, setup):
        return all(condition(setup) for condition in self.conditions)


def event(*conditions, planned=False):
    def register(function):
        EVENTS[function.__name__] = Event(function.__name__, function, conditions, planned)
        return function

    return register


def group(setup):
    return setup.mode != "cluster"


def cluster(setup):
    return setup.mode == "cluster"


def plain(setup):
    return setup.mode == "plain" and not setup.joined


def joined(setup):
    return setup.joined


def not_joined(setup):
    return not setup.joined


def proxied(setup: Setup) -> bool:
    return setup.proxied


def classic(setup):
    return setup.mode != "strict" and not setup.joined


def strict(setup):
    return setup.mode == "strict"


def not_strict(setup):
    return setup.mode != "strict"


def cache(setup):
    return setup.persistence == "cache"


def persistent(setup):
    return setup.persistence != "cache"


def with_aof(setup):
    return setup.persistence in ("aof", "always")


def from_faults(names, *conditions, harmless=False, refusals=()):
    """Adds faults of faults.py as events. A `harmless` one must lose nothing, even without strict mode."""
    for name in names:

        def act(deployment, ledger, rng, fault=FAULTS[name.replace("_", " ")]):
            ledger.may_refuse(*refusals)
            if not harmless:
                ledger.at_risk()
            with fault.act(deployment, ledger.writers[:3]):
                time.sleep(rng.uniform(0.2, 3) * PERIOD)

        EVENTS[name] = Event(name, act, conditions, planned=False)


def linger(rng):
    """Lets a fault last for no time, or for less or more than it takes to detect it."""
    time.sleep(rng.choice([0, rng.uniform(0.2, 1.5), 3]) * PERIOD)


def shuffled(rng, members):
    return rng.sample(members, len(members))


def any_node(deployment, rng):
    """Returns the primary in two of three cases, and otherwise one of its replicas."""
    return deployment.wait_primary() if rng.random() < 2 / 3 else rng.choice(deployment.replicas())


def some(rng, members):
    """Returns one of the members, a majority, or all of them."""
    return rng.sample(members, rng.choice([1, len(members) // 2 + 1, len(members)]))


def take_down(node, rng):
    if rng.random() < 2 / 3:
        node.kill()
    else:
        node.stop()


def start_in_any_order(rng, members):
    """One of the members may be late."""
    late = rng.randrange(2 * len(members) + 1)
    for i, member in enumerate(shuffled(rng, members)):
        if i == late:
            time.sleep(3 * PERIOD)
        member.start()


def stop_in_any_order(rng, members):
    for member in shuffled(rng, members):
        member.stop()


@contextlib.contextmanager
def isolated(deployment, *members):
    """Partitions members from all others. They lose their replication links too, so that no write arrives late."""
    deployment.connect_only(members, others_of(deployment, *members))
    for node in deployment.nodes:
        if node in members:
            node.call("CLIENT", "KILL", "TYPE", "master")
    yield
    deployment.heal()


@contextlib.contextmanager
def crash_after_missed_writes(deployment: Deployment) -> Iterator[Instance]:
    """Yields the primary for writes that its replicas miss. It crashes and restarts once it has recorded that they are stale."""
    primary = deployment.wait_primary()

    def stale_up_to() -> int:
        state = "".join(path.read_text() for path in primary.data.glob("node-*.state"))
        return max(map(int, re.findall(r"stale-up-to (\d+)", state)), default=-1)

    with isolated(deployment, *deployment.replicas()):
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        replicated = int(primary.info()["master_repl_offset"])
        yield primary
        if primary.programs != REDIS:
            poll(lambda: stale_up_to() >= replicated, 30, "the primary has recorded that its replicas are stale")
        primary.kill()
    primary.start()


def accept_loss_if_needed(deployment, ledger, node):
    """Promotes a node with ACCEPT-LOSS, as the manual prescribes when too few voters remain in strict mode."""
    if not deployment.strict:
        return
    since = time.monotonic()

    def served():
        if any(writer.last[0] > since for writer in ledger.writers):
            return True
        if time.monotonic() > since + 5 * PERIOD:
            deployment.sentinels[0].note(f"ACCEPT-LOSS for {node}")
            deployment.sentinels[0].call("SENTINEL", "FAILOVER", "g", "TO", node.address, 6379, "ACCEPT-LOSS")
            return True
        return False

    poll(served, 90, "the group accepts writes, or ACCEPT-LOSS", 0.2)


def replace_in_cluster(deployment, *nodes):
    """Adds nodes that have lost nodes.conf to the cluster again, as the manual prescribes."""
    if not deployment.cluster:
        return
    deployment.wait_primary()
    for node in nodes:
        node.kill()
        node.remove("*")
        node.start()
    deployment.forget_departed()
    for node in nodes:
        deployment.admit(node)
