"""Gives the tests the demo's reader of configs/recommended."""

import sys

from harness import ROOT

sys.path.append(str(ROOT / "deploy/demo.d"))
from recommended_files import NO_HTTP, NO_PASSWORDS, config, settings  # noqa: E402

__all__ = ["NO_HTTP", "NO_PASSWORDS", "config", "on_hosts", "on_loopback", "settings"]


def on_hosts(role: str, addresses: list[str]) -> str:
    """Returns the sample for the group `g` on these hosts. It has no password, because their namespaces reach only each other."""
    if role == "proxy":
        return config(role, "g", NO_PASSWORDS | {"proxy-sentinel": [f"{address} 26379" for address in addresses]})
    return config(role, "g", NO_PASSWORDS | {"group-members": " ".join(addresses), "protected-mode": "no"})


def on_loopback(role: str, group: str, overrides: dict[str, object]) -> str:
    """Returns the sample for a server that shares 127.0.0.1 with others, so the caller chooses its ports."""
    return config(role, group, NO_PASSWORDS | NO_HTTP | {"port": None, "bind": "127.0.0.1"} | overrides)
