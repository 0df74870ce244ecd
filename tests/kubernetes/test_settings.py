"""An edit of the release wins over an earlier command. `Witnesses` checks that commands survive each scenario."""

import contextlib
import pathlib

import pytest

from control_plane import api
from harness import poll
from namespace import Namespace
from release import Refused, Release

USER = "user app on >{} ~app:* +@all -@admin\n"
PASSWORDS = ("declared", "commanded", "edited")


def wait_for(release: Release, password: str, slowlog: str) -> None:
    def state(member: int) -> tuple[list[str], str]:
        with release.node(member) as node:
            accepted, length = [], node("CONFIG", "GET", "slowlog-max-len")[1]
            for each in PASSWORDS:
                with contextlib.suppress(Refused):
                    node("AUTH", "app", each)
                    accepted.append(each)
            return accepted, length

    poll(lambda: all(state(member) == ([password], slowlog) for member in range(release.size)), 30,
         f"all nodes accept only the password {password}, and have slowlog-max-len {slowlog}", 0.2)


@pytest.mark.parametrize("reload", ["restart", "acl-load"])
def test_an_edited_secret_wins_over_a_command(namespace: Namespace, reload: str) -> None:
    namespace.add_secret("users", {"users.acl": USER.format("declared")})
    release = Release(namespace, {"strictMode": True, "auth": {"usersSecret": "users"}})
    release.apply()
    release.wait_whole()
    with release.node(release.primary()) as primary:
        primary("ACL", "SETUSER", "app", "resetpass", ">commanded")
        primary("CONFIG", "SET", "slowlog-max-len", 300)
    release.delete(release.primary())
    release.wait_whole()
    wait_for(release, "commanded", "300")

    api(f"{namespace.path}/secrets/users", "PATCH", {"stringData": {"users.acl": USER.format("edited")}})
    if reload == "restart":
        release.apply(node={"config": "slowlog-max-len 400"})
        release.wait_rolled_out(150)
    else:
        for member, pod in release.members().items():
            api(release.pod_path(member), "PATCH", {"metadata": {"annotations": {"refresh": "now"}}})
            mounted = pathlib.Path(f"/var/lib/kubelet/pods/{pod['metadata']['uid']}/volumes/kubernetes.io~secret/users/users.acl")
            poll(lambda: "edited" in mounted.read_text(), 100, "the pod has the new Secret", 0.5)
            release.node(member)("ACL", "LOAD")
    slowlog = "400" if reload == "restart" else "300"
    release.wait_whole()
    wait_for(release, "edited", slowlog)
    release.move_primary((release.primary() + 1) % release.size)
    wait_for(release, "edited", slowlog)
