"""A joined group in strict mode whose members are called db1, db2 and db3, and a reader for the view of a group."""

import json
from collections.abc import Callable

from harness import Server, Workspace, free_port, poll
from joined_group import NAME, JoinedGroup, Member


def view_of(sentinel: Server) -> dict:
    """Returns the view of the sentinel's only group, as `holdfast status` reads it."""
    with sentinel.client() as client:
        text = client.execute_command("SENTINEL", "API", "status")
    assert "0.0.0.0" not in text
    (group,) = json.loads(text)["groups"]
    return group


def wait_view(read: Callable[[], dict], holds: Callable[[dict], object], what: str) -> dict:
    """Returns the first view for which `holds` is true. A failure shows the last one."""
    seen: list[dict] = []

    def check() -> object:
        seen[:] = [read()]
        return holds(seen[0])

    try:
        poll(check, 40, what, 0.1)
    except AssertionError as failure:
        raise AssertionError(f"{failure}: {json.dumps(seen, indent=1)}") from None
    return seen[0]


def problems(view: dict) -> dict[str, list[str]]:
    """Returns the problems of each member that has any, as "part code"."""
    rows = (row for row in view["members"] if row["problems"])
    return {row["name"]: [f"{each['part']} {each['code']}" for each in row["problems"]] for row in rows}


class NamedGroup(JoinedGroup):
    """Each member keeps its own loopback address. Only a private hosts file resolves names."""

    def __init__(self, space: Workspace, down_after_ms: int = 2000, http: bool = False) -> None:
        super().__init__(space, dns=True, strict=True, down_after_ms=down_after_ms)
        self.dns = False
        self.entries = ["db1", "db2", "db3"]
        self.more = {"node": "", "sentinel": ""}  # These lines go to the members that start from now on.
        self.http_ports = {"node": free_port(), "sentinel": free_port()} if http else None
        for name, member in zip(self.entries, self.members):
            member.name, member.host = name, next(self.addresses)
        (space.folder / "hosts").write_text("".join(f"{member.host} {member.name}\n" for member in self.members))

    def conf(self, role: str) -> str:
        members = " ".join(f"{entry}:{self.shared_ports[0]}" for entry in self.entries)
        lines = super().conf(role).splitlines(keepends=True)
        text = "".join(f"group-members {members}\n" if line.startswith("group-members") else line for line in lines)
        return text + "protected-mode no\n" + self.more[role]

    def wait(self, member: Member, holds: Callable[[dict], object], what: str) -> dict:
        return wait_view(lambda: view_of(member.sentinel), holds, what)

    def wait_problems(self, member: Member, expected: dict[str, list[str]], **fields: object) -> dict:
        """Waits for the fields too, because a slow reply changes the view for a moment."""
        return self.wait(member, lambda view: problems(view) == expected and fields.items() <= view.items(),
                         f"the problems are {expected}, with {fields}")

    def wait_healthy(self) -> dict:
        views = [self.wait(member, lambda view: view["may_stop_host"] and view["health"] == "healthy", "the group is healthy")
                 for member in self.members]
        return views[0]

    def start_roles(self) -> tuple[Member, Member, Member]:
        """Starts the group, and returns its primary and its two replicas."""
        primary = self.start()
        self.wait_healthy()
        first, second = (member for member in self.members if member is not primary)
        return primary, first, second

    def start_proxy(self, host: str, port: int) -> Server:
        path = self.space.subfolder(f"proxy-{host}") / "proxy.conf"
        path.write_text(f"bind {host}\nbind-source-addr {host}\nport {port}\nprotected-mode no\nproxy-group {NAME}\n"
                        + "".join(f"proxy-sentinel {member.host} {member.ports['sentinel']}\n" for member in self.members))
        proxy = Server(f"proxy-{host}", [self.space.binary("sentinel"), path, "--proxy"], path.parent, port)
        self.space.processes.append(proxy)
        proxy.wait_log("Ready to accept connections")
        return proxy
