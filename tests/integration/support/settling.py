"""Decides whether a group has finished its background steps, so that a test's next action cannot race with one of them."""

import dataclasses
import pathlib
from collections.abc import Iterator, Sequence
from typing import Protocol

_INFO = [("INFO", section) for section in ("server", "replication", "persistence")]
_VOTERS, _KEEPERS = 3, 4  # parts of a membership record


class Member(Protocol):
    """A node or a sentinel of Redis or of any Holdfast version."""

    name: str
    data: pathlib.Path  # a node's `dir`
    endpoints: list[tuple[str, int]]  # the addresses at which the other members may know it

    def pipeline(self, commands: list[tuple]) -> list:
        """Returns the replies as strings and lists."""


@dataclasses.dataclass
class Verdict:
    """Is true if nothing is pending. A poll() that times out prints it, and so names the step that did not finish."""

    pending: str | None

    def __bool__(self) -> bool:
        return self.pending is None


def settled(nodes: Sequence[Member], primary: Member | None = None, sentinels: Sequence[Member] = (), name: str = "", *,
            strict: bool = False, complete: bool = True, saved: bool = True, identified: bool = False) -> Verdict:
    """Checks the replication links, the voters, what the sentinels know, the AOF rewrites and the state files. Use it with poll().

    Without `primary`, a replica may follow any node. With `complete=False`, the group may have further members that are down.
    With `saved=False`, the members may still be saving their state, for tests whose next fault should be able to interrupt that.
    With `identified`, the nodes must have their group ID. That is optional, because a classic group gets it only after three seconds.
    """

    def pending() -> Iterator[str]:
        infos = {node: _info(*node.pipeline(_INFO)) for node in nodes}
        yield from _pending_links(infos, primary)
        if strict:
            yield from _pending_voters(infos, primary, complete)
        for sentinel in sentinels:
            view = _View(sentinel, name)
            yield from view.pending(nodes, primary, sentinels, complete)
            if strict and complete and saved and len(_record(view.primary.get("strict-record"), _KEEPERS)) != len(sentinels):
                yield f"the membership record of {sentinel.name} does not name exactly these sentinels"
        group_ids = {info["group_id"] for info in infos.values() if "group_id" in info}
        if identified and (len(group_ids) > 1 or "" in group_ids):
            yield f"the nodes have the group IDs {group_ids}"
        if saved:
            for node, info in infos.items():
                yield from _pending_files(node, info, len(nodes) - 1 if node is primary else 0)

    return Verdict(next(pending(), None))


def fields(words: list) -> dict:
    return dict(zip(words[::2], words[1::2]))


def _info(*sections: str) -> dict[str, str]:
    return dict(line.split(":", 1) for section in sections for line in section.splitlines() if ":" in line)


def _record(record: str | None, part: int) -> set[str]:
    """Returns the IDs in one part of a membership record."""
    return set(record.split(":")[part].split(",")) if record else set()


def _is_at(member: Member, host: str, port: str) -> bool:
    return (host, int(port)) in member.endpoints


def _pending_links(infos: dict[Member, dict], primary: Member | None) -> Iterator[str]:
    for node, info in infos.items():
        if info["role"] == "master":
            if primary and node is not primary:
                yield f"{node.name} is a primary, instead of following {primary.name}"
        elif info["master_link_status"] != "up":
            yield f"the replication link of {node.name} is down"
        elif primary and not _is_at(primary, info["master_host"], info["master_port"]):
            yield f"{node.name} follows {info['master_host']}:{info['master_port']}, although {primary.name} should be the primary"


def _pending_voters(infos: dict[Member, dict], primary: Member, complete: bool) -> Iterator[str]:
    voters, state = _record(infos[primary].get("strict_record"), _VOTERS), infos[primary].get("strict_state")
    for node, info in infos.items():
        if info.get("strict_copy") not in voters:
            yield f"{node.name} is not a voter"
    if complete and (len(voters) != len(infos) or state not in ("on", "alone")):
        yield f"{primary.name} has {len(voters)} voters, and its strict_state is {state}"


def _pending_files(node: Member, info: dict, replicas: int) -> Iterator[str]:
    if info["aof_rewrite_in_progress"] != "0" or info["aof_rewrite_scheduled"] != "0":
        yield f"{node.name} is rewriting its AOF"
    if "group_id" not in info:  # Redis has no state file.
        return
    state = "\n" + "".join(path.read_text() for path in node.data.glob("node-*.state"))
    if info["group_id"] and f"\ngroup {info['group_id']}\n" not in state:
        yield f"{node.name} has not saved its group ID"
    if info["role"] == "slave" and "\nrole replica\n" not in state:
        yield f"{node.name} has not saved its role"
    if state.count("\nreplica ") < replicas:
        yield f"{node.name} has not saved its replicas"
    # Only a voter that fsyncs every write keeps its ID through a crash.
    if (info["aof_enabled"], info.get("config_appendfsync")) == ("1", "always") and info.get("strict_copy", "") not in state:
        yield f"{node.name} has not saved its voter ID"


class _View:
    """What one sentinel knows about the group."""

    def __init__(self, sentinel: Member, name: str) -> None:
        commands = [("INFO", "server"), *(("SENTINEL", subject, name) for subject in ("MASTER", "SLAVES", "SENTINELS"))]
        server, primary, replicas, peers = sentinel.pipeline(commands)
        self.sentinel, self.is_holdfast = sentinel, "holdfast_version" in _info(server)
        self.primary, self.replicas, self.peers = fields(primary), list(map(fields, replicas)), list(map(fields, peers))

    def pending(self, nodes: Sequence[Member], primary: Member, sentinels: Sequence[Member], complete: bool) -> Iterator[str]:
        name = self.sentinel.name
        for role, entries, members in (("master", [self.primary], [primary]),
                                       ("slave", self.replicas, [node for node in nodes if node is not primary]),
                                       ("sentinel", self.peers, [peer for peer in sentinels if peer is not self.sentinel])):
            if complete and len(entries) != len(members):
                yield f"{name} knows {len(entries)} members with the role {role}, instead of {len(members)}"
            for member in members:
                entry = next((entry for entry in entries if _is_at(member, entry["ip"], entry["port"])), None)
                if entry is None:
                    yield f"{name} does not know {member.name} as a {role}"
                elif entry["flags"].removesuffix(",master_down") != role:
                    yield f"{name} reports {member.name} as {entry['flags']}"
                elif role == "slave" and not self._follows(entry, primary):
                    yield f"{name} has not seen {member.name} in sync with {primary.name}"

    def _follows(self, replica: dict, primary: Member) -> bool:
        # A redis-sentinel may report a replica's former primary for ten more seconds.
        is_current = not self.is_holdfast or _is_at(primary, replica["master-host"], replica["master-port"])
        return is_current and replica["master-link-status"] == "ok"
