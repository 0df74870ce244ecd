"""What can go wrong in a FaultGroup. Each fault is a context manager: it lasts until its end, which mends it.

`served`: whether the group takes writes again while the fault lasts."""

import contextlib
import dataclasses
import random
import time
from collections.abc import Callable

from fault_group import DOWN_AFTER_MS
from harness import poll

PERIOD = DOWN_AFTER_MS / 1000


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    act: Callable  # (group, clients)
    served: Callable  # (group)


FAULTS = {}


def always(group):
    return True


def with_a_log(group):
    """One node alone answers what its own log has on disk."""
    return group.logged


def fault(served=always):
    def register(function):
        name = function.__name__.replace("_", " ")
        FAULTS[name] = Fault(name, contextlib.contextmanager(function), served)
        return function

    return register


def others_of(group, *members):
    return [member for member in group.members if member not in members]


def wait_adapted(group, clients, alive):
    """Until the group takes writes without those that are down, and counts on nobody else."""
    since = time.monotonic()
    poll(lambda: max(client.last[0] for client in clients) > since, 60, "the group takes writes again")
    if group.strict:
        poll(lambda: group.counts(alive), 60, "the record names those that live", 0.05)


# --- Crashes


@fault()
def kill_the_primary(group, clients):
    primary = group.wait_primary()
    primary.process.kill()
    yield
    primary.start()


@fault()
def kill_the_primary_and_start_it_at_once(group, clients):
    primary = group.wait_primary()
    primary.process.kill()
    primary.start()
    yield


@fault()
def kill_the_machine_of_the_primary(group, clients):
    members = group.machine_of(group.wait_primary()).members
    for member in members:
        member.process.kill()
    yield
    for member in members:
        member.start()


@fault()
def kill_a_replica(group, clients):
    replica = group.replicas()[0]
    replica.process.kill()
    yield
    replica.start()


@fault()
def kill_a_sentinel_and_the_primary_behind_it(group, clients):
    """The sentinels that are left need each other to elect one."""
    primary, sentinel = group.wait_primary(), random.choice(group.sentinels)
    sentinel.process.kill()
    primary.process.kill()
    yield
    primary.start()
    sentinel.start()


@fault(served=lambda group: group.logged and len(group.nodes) > 2)
def kill_two_primaries_in_a_row(group, clients):
    """Of two nodes the second served alone. The first is back before it, with data that is old."""
    first = group.wait_primary()
    first.process.kill()
    alive = [node for node in group.nodes if node is not first]
    wait_adapted(group, clients, alive)
    second = next(node for node in alive if node.info()["role"] == "master")
    second.process.kill()
    yield
    first.start()
    time.sleep(PERIOD)
    second.start()


@fault(served=lambda group: group.logged and len(group.nodes) > 2)
def kill_a_replica_and_the_primary_behind_it(group, clients):
    replica, primary = group.replicas()[0], group.wait_primary()
    replica.process.kill()
    wait_adapted(group, clients, [node for node in group.nodes if node is not replica])
    primary.process.kill()
    yield
    replica.start()
    time.sleep(PERIOD)
    primary.start()


# --- Pauses


def pause(members, seconds):
    for member in members:
        member.process.pause()
    time.sleep(seconds)
    for member in members:
        member.process.resume()


@fault()
def pause_the_primary_briefly(group, clients):
    for _ in range(3):
        pause([group.wait_primary()], PERIOD / 2)
        time.sleep(PERIOD / 4)
    yield


@fault()
def pause_the_primary(group, clients):
    pause([group.wait_primary()], PERIOD * 4)
    yield


@fault()
def pause_the_machine_of_the_primary(group, clients):
    pause(group.machine_of(group.wait_primary()).members, PERIOD * 4)
    yield


@fault()
def pause_the_replicas(group, clients):
    pause(group.replicas(), PERIOD * 4)
    yield


@fault()
def pause_all_nodes(group, clients):
    pause(group.nodes, PERIOD * 3)
    yield


@fault()
def pause_the_sentinels(group, clients):
    pause(group.sentinels, PERIOD * 4)
    yield


# --- Cuts


@fault()
def cut_off_the_primary(group, clients):
    primary = group.wait_primary()
    group.connect_only([primary], others_of(group, primary))
    yield
    group.heal()


@fault()
def cut_off_the_primary_with_a_minority_of_the_sentinels(group, clients):
    members = group.machine_of(group.wait_primary()).members
    group.connect_only(members, others_of(group, *members))
    yield
    group.heal()


@fault()
def cut_off_the_primary_with_a_replica(group, clients):
    together = [*group.machine_of(group.wait_primary()).members, group.replicas()[0]]
    group.connect_only(together, others_of(group, *together))
    yield
    group.heal()


@fault(served=with_a_log)
def cut_the_links_of_the_replicas(group, clients):
    primary = group.wait_primary()
    group.connect_only([primary, *group.sentinels], others_of(group, primary))
    yield
    group.heal()


@fault()
def cut_off_the_primary_one_way(group, clients):
    """It hears the others, and they hear nothing."""
    members = group.machine_of(group.wait_primary()).members
    for member in members:
        member.host.lose(other.host for other in others_of(group, *members))
    yield
    group.heal()


@fault()
def cut_off_the_primary_the_other_way(group, clients):
    """The others hear it, and it hears nothing."""
    members = group.machine_of(group.wait_primary()).members
    for other in others_of(group, *members):
        other.host.lose(member.host for member in members)
    yield
    group.heal()


def bridged(group, bridge):
    left, right = [machine.members for machine in group.machines if machine is not bridge]
    group.connect_only([*left, *bridge.members], [*right, *bridge.members])


@fault()
def join_halves_by_a_machine(group, clients):
    """The primary's machine and another do not see each other; the third sees both."""
    machine = group.machine_of(group.wait_primary())
    bridged(group, random.choice([other for other in group.machines if other is not machine]))
    yield
    group.heal()


@fault()
def join_halves_by_the_machine_of_the_primary(group, clients):
    bridged(group, group.machine_of(group.wait_primary()))
    yield
    group.heal()


@fault()
def cut_off_the_primary_again_and_again(group, clients):
    members = group.machine_of(group.wait_primary()).members
    for _ in range(8):
        group.connect_only(members, others_of(group, *members))
        time.sleep(random.uniform(0.1, 1.5) * PERIOD)
        group.heal()
        time.sleep(random.uniform(0.1, 1) * PERIOD)
    yield


# --- Orders, and all at once


@fault()
def order_a_failover(group, clients):
    with random.choice(group.sentinels).client(10) as sentinel:
        # Just after another failover, a sentinel replies NOGOODSLAVE until it has read the nodes' INFO again.
        poll(lambda: sentinel.execute_command("SENTINEL", "FAILOVER", "g"), 5, "the sentinel accepts the failover")
    yield


@fault(served=lambda group: False)
def one_fault_over_another(group, clients):
    """Cuts and pauses that come and go as they like; crashes too where each write is synced before it is answered."""
    for _ in range(12):
        member, other = random.sample(group.members, 2)
        action = random.choice(["pause", "resume", "cut", "cut", "one way", "heal", "kill", "start"])
        if action == "pause" and member.process.running():
            member.process.pause()
        elif action == "resume":
            other.process.resume()
        elif action == "cut":
            half = random.sample(group.members, len(group.members) // 2)
            group.connect_only(half, others_of(group, *half))
        elif action == "one way":
            member.host.lose([other.host])
        elif action == "heal":
            group.heal()
        elif action == "kill" and (group.synced or member.role == "sentinel"):
            member.process.kill()
        elif action == "start":
            start_all(group)
        time.sleep(random.uniform(0, 1.5) * PERIOD)
    yield
    group.heal()
    start_all(group)
    for member in group.members:
        member.process.resume()


def start_all(group):
    for member in group.members:
        if not member.process.running():
            member.start()


# --- Disks and clocks


@fault()
def slow_syncs_at_the_primary(group, clients):
    primary = group.wait_primary()
    primary.disk("sync delay * us=1000000")
    yield
    primary.disk()


@fault()
def slow_syncs_at_a_replica(group, clients):
    replica = group.replicas()[0]
    replica.disk("sync delay * us=1000000")
    yield
    replica.disk()


@fault(served=lambda group: not group.logged)
def full_disk_at_the_primary(group, clients):
    primary = group.wait_primary()
    primary.disk("write ENOSPC *")
    yield
    primary.disk()


@fault()
def full_disk_at_a_replica(group, clients):
    replica = group.replicas()[0]
    replica.disk("write ENOSPC *")
    yield
    replica.disk()


def clock(group, seconds, primary):
    machine = group.machine_of(group.wait_primary() if primary else group.replicas()[0])
    for member in machine.members:
        member.clock(seconds)
    yield
    for member in machine.members:
        member.clock(0)


@fault()
def clock_of_the_primary_an_hour_ahead(group, clients):
    yield from clock(group, 3600, True)


@fault()
def clock_of_the_primary_an_hour_back(group, clients):
    yield from clock(group, -3600, True)


@fault()
def clock_of_a_replica_an_hour_ahead(group, clients):
    yield from clock(group, 3600, False)


@fault()
def clock_of_a_replica_an_hour_back(group, clients):
    yield from clock(group, -3600, False)
