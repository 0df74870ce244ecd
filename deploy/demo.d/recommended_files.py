"""Reads configs/recommended, which defines the recommended deployment for the demo, the tests and the benchmarks.

A caller states only how its servers differ, so it inherits every setting that is added to those files.
"""

from __future__ import annotations

import pathlib
import re
from collections.abc import Mapping

_HERE = pathlib.Path(__file__).resolve().parent
# The tarball has the samples beside the demo's directory.
DIRECTORY = _HERE.parent / "recommended" if _HERE.name == "demo" else _HERE.parents[1] / "configs/recommended"
GROUP = "mymaster"

# These overrides are for servers that no other machine can reach, and for those that share their ports with other servers.
NO_PASSWORDS: dict[str, object] = dict.fromkeys(["requirepass-file", "masterauth-file", "sentinel-pass-file", "http-password-file"])
NO_HTTP: dict[str, object] = dict.fromkeys(["http-port", "http-bind", "http-password-file"])


def settings(role: str, cache: bool = False) -> dict[str, list[str]]:
    """Returns the arguments of each line of a node, sentinel or proxy, by option. `cache` applies the node's lines for a cache.

    A setting of the monitored group has a name such as `sentinel fast-down`, and its arguments leave out the group."""
    text, _, for_cache = (DIRECTORY / f"{role}.conf").read_text().partition("# For a cache,")
    found = _parse(text)
    if cache:
        found.update(_parse(re.sub(r"(?m)^# ", "", for_cache.partition("\n")[2])))
    return found


def _parse(text: str) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for name, arguments in re.findall(rf"(?m)^(sentinel \S+|[^#\s]+) (?:{GROUP} )?(.+)$", text):
        found.setdefault(name, []).append(arguments)
    return found


def config(role: str, group: str, overrides: Mapping[str, object], cache: bool = False) -> str:
    """Returns the text of a config file. An override replaces the option's lines: None removes them, and a list makes several."""
    named: dict[str, object] = {name: group if values == [GROUP] else values for name, values in settings(role, cache).items()}
    lines = []
    for name, values in {**named, **overrides}.items():
        start = f"{name} {group}" if name.startswith("sentinel ") else name
        lines += [f"{start} {value}\n" for value in (values if isinstance(values, list) else [values]) if value is not None]
    return "".join(lines)
