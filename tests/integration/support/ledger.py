"""The true writes of a deployment, and the invariants that every operational event must leave intact.

The ledger relies only on replies to clients and on the keys that nodes return, never on replication IDs or offsets. Every key is
a list and every element is written once, so a dataset shows exactly which writes it has. After each event:

- every acknowledged write is there, unless the event put it at risk. In strict mode only ACCEPT-LOSS does that;
- a node that discarded acknowledged writes has them in its kept data, if it uses persistence;
- no key is there that was deleted, replaced by a restore, or written to another group;
- a user and an option that were changed before a surviving write are changed on every node, and a deleted user stays deleted;
- no node has acknowledged a write while it was unconfirmed;
- all nodes of a shard follow one primary and have the same data;
- no client of a proxy got an error that the event did not announce, and none was disconnected unless writes were at risk.
"""

import contextlib
import dataclasses
import itertools
import math
import re
import socket
import struct
import time
from collections.abc import Iterator

import history
from deployments import Deployment, Instance, Refused, decoded
from differential import Bare
from harness import BIN, SLOW, poll
from recording_clients import RecordingClient

PAUSE = 0.04  # between two writes of one client, so that a run of an hour needs little CPU
BALLAST = 20  # keys in each shard that are written once
KEPT_ROUNDS = 3
OPTION = "slowlog-max-len"


class Violation(AssertionError):
    """An invariant does not hold."""


class Writer(RecordingClient):
    """Appends to one list. In a group it asks the sentinels for the primary, and in a cluster it follows redirections."""

    def __init__(self, name, host, deployment, nearest, key):
        self.key, self.deployment, self.nearest = key, deployment, nearest
        self.acknowledged_by = {}  # For each element, the process at the address that replied.
        self.unconfirmed = []  # The writes that an unconfirmed node acknowledged.
        self.disturbances = []  # The times and errors that a proxy should have spared this client.
        self._redirected = host.address
        self._fresh = True
        super().__init__(name, host, [], (nearest + 1) / 2, key.rpartition("}")[2])

    def _connect(self):
        self._fresh = True
        if sentinels := [sentinel.address for sentinel in self.deployment.sentinels]:
            self.sentinels = sentinels[self.nearest:] + sentinels[:self.nearest]
            super()._connect()
        else:
            self._at, self._redirected = self._redirected or self._random.choice(self.deployment.nodes).address, None
            self._connection = Bare(6379, self.patience, self._at)
        # Closing resets the connection, or the kernel could deliver a write that the client gave up on in a later round.
        self._connection._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self._node = next(((node, node.process) for node in self.deployment.nodes if node.address == self._at), None)

    def _exchange(self):
        one = history.Operation(self.key, self.name, 0.0, self._value())
        words = ("RPUSH", self.key, one.written)
        # The client reconnects after every error, so the first write of a connection sees each change of the node's state.
        asks, self._fresh = self._fresh, False
        self._send([words, ("INFO", "replication")] if asks else [words], [one])
        reply = self._connection.read()
        if moved := re.match(rb"MOVED \d+ ([\d.]+):", reply[1]):
            self._redirected = moved[1].decode()
        self._take(one, words, reply)
        if one.refused:
            self._stop.wait(PAUSE)
            raise OSError(reply[1])
        self.acknowledged_by[one.written] = self._node
        if asks and re.search(rb"role_state:(unconfirmed|loading)", self._connection.read()[1]):
            self.unconfirmed.append(one)
        self._stop.wait(PAUSE)


class ProxiedWriter(Writer):
    """Appends to one list through a proxy. It waits for each reply, and notes each error and disconnection in `disturbances`."""

    def __init__(self, deployment: Deployment, number: int, key: str) -> None:
        super().__init__(f"client{number}", deployment.proxies[number].host, deployment, number, key)

    def _connect(self) -> None:
        self._at = self.deployment.proxies[self.nearest].process.name
        with self._noting_disturbances():
            self._connection = self.deployment.connect_to_proxy("application" if self.nearest else "default", 200 * SLOW)

    def _exchange(self) -> None:
        one = history.Operation(self.key, self.name, 0.0, self._value())
        words = ("RPUSH", self.key, one.written)
        fillers = [self.deployment.filler()] if self.deployment.evicts and self._random.random() < 0.1 else []
        self.acknowledged_by[one.written] = None  # The proxy does not reveal the node.
        with self._noting_disturbances():
            self._send([words, *fillers], [one])
            reply = self._connection.read()
            self._take(one, words, reply)
            decoded(reply)
            for _ in fillers:
                decoded(self._connection.read())
        self._stop.wait(PAUSE)

    @contextlib.contextmanager
    def _noting_disturbances(self) -> Iterator[None]:
        try:
            yield
        except (OSError, EOFError, Refused) as error:
            self.disturbances.append((time.strftime("%X"), error))
            self._stop.wait(5 * PAUSE)
            raise OSError(error) from error


@dataclasses.dataclass
class Backup:
    files: list  # An RDB file for each shard.
    dataset: dict


class Ledger:
    """Writes to a deployment in rounds. begin() starts the clients, and settle() stops them and checks the invariants."""

    def __init__(self, deployment):
        self.deployment = deployment
        self.dataset = {}
        self.writers = []
        self.acknowledged = self.lost = self.disturbed = 0
        self._rounds = itertools.count()
        self._settings = None  # The users and the option's value that this round has set.
        self._reset()

    def _reset(self):
        self._refusals = set()
        self._alternatives = []  # Other datasets that a shard may have in place of self.dataset.
        self._risk_since = self._risk_until = math.inf

    def begin(self):
        deployment, number = self.deployment, next(self._rounds)
        deployment.fill()
        self._change_settings(number)
        self._turn_over(number)
        self.writers = []
        for shard, tag in zip(deployment.shards, deployment.tags):
            for i, node in enumerate(shard[:3] if shard is deployment.shards[0] else shard[:1]):
                key = f"{history.LIST}{tag}round{number}"
                self.writers.append(ProxiedWriter(deployment, i, key) if deployment.proxies
                                    else Writer(f"client{len(self.writers)}", node.host, deployment, i, key))
        self.wait_served()

    def _change_settings(self, number: int) -> None:
        """Replaces a user and changes an option. The key that is written next shows whether these changes must survive."""
        for node in self.deployment.nodes:
            node.ran_other_programs = node.programs != BIN
        self._settings = None
        if any(node.ran_other_programs for node in self.deployment.nodes):
            return
        self._settings = ([f"round{number}"], str(1000 + number))
        for primary, tag in zip(self.deployment.primaries(), self.deployment.tags):
            key = f"{history.LIST}{tag}settings"
            commands = [("ACL", "DELUSER", f"round{number}", *settings_of(primary)[0]), ("ACL", "SETUSER", f"round{number}", "on", ">secret"),
                        ("CONFIG", "SET", OPTION, 1000 + number), ("DEL", key), ("RPUSH", key, number)]
            poll(lambda: primary.pipeline(commands), 60, f"{primary} accepts the settings", 0.1)
            self.dataset[key] = (str(number),)

    def _check_settings(self, found: dict) -> None:
        """Other programs ignore the settings, and lose them if they are promoted."""
        if self._settings is None or any(node.ran_other_programs for node in self.deployment.nodes):
            return
        for shard, tag in zip(self.deployment.shards, self.deployment.tags):
            survived = found.get(f"{history.LIST}{tag}settings") == (self._settings[0][0].removeprefix("round"),)
            for node in shard:
                poll(lambda: settings_of(node) == (self._settings if survived else settings_of(shard[0])), 30,
                     f"{node} has the changed user and option", 0.05)

    def _turn_over(self, number):
        """Deletes the lists of old rounds, and writes the ballast if it is missing."""
        for primary, tag in zip(self.deployment.primaries(), self.deployment.tags):
            for key in [key for key in self.dataset if tag + "round" in key]:
                if int(key.rpartition("round")[2]) < number - KEPT_ROUNDS:
                    primary.insist("DEL", key)
                    del self.dataset[key]
            if not any(tag + "ballast" in key for key in self.dataset):
                ballast = {f"{history.LIST}{tag}ballast{number}.{i}": (f"ballast{i}",) for i in range(BALLAST)}
                commands = [words for key, value in ballast.items() for words in (("DEL", key), ("RPUSH", key, *value))]
                poll(lambda: primary.pipeline(commands), 60, f"{primary} accepts the ballast", 0.1)
                self.dataset |= ballast
        self.deployment.wait_replicated()

    def wait_served(self, every=True):
        """Waits until every client, or any client of the first shard, has a new write acknowledged."""
        since = time.monotonic()
        writers = self.writers if every else self.writers[:3]
        poll(lambda: (all if every else any)(one.last[0] > since for one in writers), 90, "clients can write")

    def at_risk(self, lagging=(), even_if_strict=False):
        """From now on, asynchronous replication may lose writes. All earlier ones are on every replica that is not `lagging`."""
        now = time.monotonic()
        self.deployment.wait_replicated(lagging)
        if even_if_strict or not self.deployment.strict:
            self._risk_since = min(self._risk_since, now)

    def safe_again(self):
        """Writes that are sent from now on must survive."""
        self._risk_until = min(self._risk_until, time.monotonic())

    def may_refuse(self, *codes: str) -> None:
        """In this round, these errors may reach the clients of a proxy."""
        self._refusals.update(codes)

    def may_become(self, dataset):
        """Each shard may end with its part of this dataset instead, but not with a mixture. A cache may become {}."""
        self._alternatives.append(dataset)
        self._risk_since = -math.inf

    def becomes(self, dataset):
        """Between two rounds, an operator replaces all data."""
        assert not self.writers
        self.dataset = dict(dataset)

    def start_over(self) -> None:
        """After a violation, accepts the data that the deployment has."""
        self.stop()
        self.becomes(self.deployment.dataset())
        self._reset()

    def backup(self):
        """Returns a backup of this moment. Clients have written more by the time that it returns."""
        self.settle()
        primaries = self.deployment.primaries()
        for primary in primaries:
            primary.insist("SAVE")
        backup = Backup([(primary.data / "dump.rdb").read_bytes() for primary in primaries], dict(self.dataset))
        if self.deployment.setup.persistence == "cache":  # It would load the file at its next start.
            for primary in primaries:
                primary.remove("dump.rdb")
        self.begin()
        return backup

    def stop(self):
        writers, self.writers = self.writers, []
        for writer in writers:
            writer.stop()
        for writer in writers:
            writer.join()
        return writers

    def settle(self):
        deployment = self.deployment
        deployment.wait_whole(150)  # The longest wait that ends by itself takes two minutes.
        self.safe_again()
        self.wait_served()
        writers = self.stop()
        found = deployment.dataset()
        problems = [*self._check_earlier_rounds(found, {writer.key for writer in writers}), *self._check_round(found, writers)]
        if problems:
            raise Violation("\n".join(problems))
        for shard, tag in zip(deployment.shards, deployment.tags):
            for node in shard:
                poll(lambda: node.dataset() == part(found, tag), 30, f"{node} has the same data as its primary", 0.05)
        self._check_settings(found)
        self.dataset = found
        self._reset()

    def _check_earlier_rounds(self, found, current):
        for tag in self.deployment.tags:
            earlier = {key: value for key, value in part(found, tag).items() if key not in current}
            expected = part(self.dataset, tag)
            if earlier != expected and all(earlier != part(other, tag) for other in self._alternatives):
                missing = [f"{key} has {len(earlier.get(key, ()))} of {len(value)} elements"
                           for key, value in expected.items() if earlier.get(key) != value]
                yield (f"Of the {len(expected)} keys that {tag} had before, {len(missing)} are missing or different: {missing[:4]}."
                       f" These should not exist: {sorted(earlier.keys() - expected.keys())[:4]}.")
        if foreign := [key for key in found if not any(tag in key for tag in self.deployment.tags)]:
            yield f"The keys {foreign[:4]} belong to another group."

    def _check_round(self, found, writers):
        operations = [one for writer in writers for one in writer.operations]
        self.acknowledged += sum(one.answered() for one in operations)
        now = time.monotonic()
        reads = [history.Operation(key, "the end", now, done=now, found=found.get(key, ()), proven=True)
                 for key in {writer.key for writer in writers}]
        acknowledged_by = {value: node for writer in writers for value, node in writer.acknowledged_by.items()}
        breaches, not_kept = [], []
        for breach in history.check(operations + reads):
            write = breach.operations[0]
            if breach.rule == history.LOST and write.done >= self._risk_since and write.sent <= self._risk_until:
                self.lost += 1
                if not self._is_accounted_for(write.written, acknowledged_by[write.written]):
                    not_kept.append(write)
            elif breach.rule not in (history.PLACE, history.LATE) or self._risk_since == math.inf:
                breaches.append(breach)
        if breaches:
            yield history.report(breaches)
        if not_kept:
            yield f"A running node discarded {len(not_kept)} acknowledged writes without keeping them, such as {not_kept[0]}"
        for writer in writers:
            yield from (f"An unconfirmed node acknowledged {one}" for one in writer.unconfirmed)
            self.disturbed += len(writer.disturbances)
            unexpected = [f"{when} {error!r}" for when, error in writer.disturbances if not self._is_expected(error)]
            if unexpected:
                yield f"{writer.name} was disturbed {len(unexpected)} times behind its proxy: {unexpected[:3]}"

    def _is_expected(self, error: Exception) -> bool:
        if isinstance(error, Refused):
            return str(error).partition(" ")[0] in self._refusals
        return not isinstance(error, TimeoutError) and self._risk_since < math.inf

    def _is_accounted_for(self, value, acknowledged_by):
        """Returns whether a lost write went down with its process, or can be recovered from kept data."""
        if acknowledged_by is None or self.deployment.setup.persistence == "cache":
            return True
        node, process = acknowledged_by
        return not process.running() or any(value.encode() in path.read_bytes() for path in node.data.glob("kept-data/*"))


def settings_of(node: Instance) -> tuple[list[str], str]:
    users, (_, value) = poll(lambda: node.pipeline([("ACL", "USERS"), ("CONFIG", "GET", OPTION)]), 60, f"{node} replies")
    return [user for user in users if user.startswith("round")], value


def part(dataset, tag):
    return {key: value for key, value in dataset.items() if tag in key}
