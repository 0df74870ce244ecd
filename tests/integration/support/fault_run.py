"""A fault in a group that clients use, and what it did to them."""

import dataclasses
import time

import history
from harness import poll
from recording_clients import read_all


@dataclasses.dataclass
class Result:
    fault: str
    answered: int  # writes
    pushed: int  # of these, to lists
    lost: int  # of those: only lists tell
    read: int  # answered reads of those who stay with one node
    breaches: list
    outages: list  # each client's longest time without an answered write from the fault on, in s

    def __str__(self):
        outages = " ".join(f"{seconds:6.2f}" for seconds in self.outages)
        counts = f"{self.answered:6} answered, {self.lost:5} lost, {self.read:6} read, {len(self.breaches):5} breaches"
        return f"{self.fault:55} {counts}; {outages} s"


def wait_served(clients, seconds=60):
    """Until each has an answer to a write that it sent from now on."""
    since = time.monotonic()
    for client in clients:
        client.wait_served(seconds, since)


def judge(name, clients, began, connect, readers=()):
    """Ends the clients, reads what the primary has, and checks all of it. `connect` returns a connection to it."""
    everybody = [*clients, *readers]
    for client in everybody:
        client.stop()
    for client in everybody:
        client.join()
    operations = [one for client in everybody for one in client.operations]
    operations += read_all(connect, {one.key for one in operations})
    breaches = list(history.check(operations))
    answered = sum(1 for one in operations if one.written and one.answered())
    pushed = sum(1 for one in operations if one.written and one.answered() and one.key.startswith(history.LIST))
    lost = sum(1 for breach in breaches if breach.rule == history.LOST)
    read = sum(1 for reader in readers for one in reader.operations if one.answered())
    return Result(name, answered, pushed, lost, read, breaches, [client.outage(began) for client in clients])


def run(group, fault, seconds):
    """The fault lasts for so long. It fails if the group does not take writes again, or was never whole since the last one."""
    group.wait_whole()
    with group.primary().client(30) as client:
        client.flushall()
        # After a partition, a link looks up but carries nothing until TCP retransmits, which can take seconds.
        replicas = len(group.nodes) - 1
        poll(lambda: client.wait(replicas, 500) == replicas, 90, "all replicas acknowledge")
    group.wait_whole()
    clients = group.clients()
    readers = group.readers()
    try:
        wait_served(clients)
        began = time.monotonic()
        with fault.act(group, clients):
            time.sleep(seconds)
            if fault.served(group):
                since = time.monotonic()
                poll(lambda: max(client.last[0] for client in clients) > since, 60, f"the group takes writes: {fault.name}")
        wait_served(clients)
        return judge(fault.name, clients, began, group.connect, readers)
    finally:
        for client in clients + readers:
            client.stop()
