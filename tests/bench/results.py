"""The file with the samples of each group, and the rule that the page's groups come from one build on one machine."""

import json
import pathlib
import re
from typing import Any

import archive_costs
import json_bloom
import machine
import site_costs
from figures import Figures
from servers import FLOOR, OTHER, OURS, PEERS, REDIS, VALKEY, Failure, Make

Results = dict[str, dict[str, Any]]  # by group
NAMES = {OURS: "Holdfast", OTHER: "Other build", REDIS: "Redis", VALKEY: "Valkey", FLOOR: "Floor"}
WITHOUT_PEERS = {archive_costs.GROUP, json_bloom.GROUP, site_costs.GROUP}


def circumstances(makes: list[Make], scale: str) -> dict[str, Any]:
    """What is stored with each group besides its samples."""
    return {
        "commit": machine.commit(),
        "sources": machine.sources_digest(),
        "date": machine.today(),
        "scale": scale,
        "machine": machine.describe(),
        "versions": {make.name: make.version() for make in makes},
    }


def with_peers(results: Results) -> Results:
    """Leaves out the groups that measure only Holdfast. Their sections name their own commits and machines, so they may come from other runs."""
    return {name: group for name, group in results.items() if name not in WITHOUT_PEERS}


def require_one_run(groups: list[dict[str, Any]]) -> None:
    """Raises Failure unless the groups may share a page. Commits that build the same servers count as one."""
    for first, other in zip(groups, groups[1:]):
        if first.get("sources") != other.get("sources"):
            difference = f"builds ({first['commit']} and {other['commit']})"
        elif any(first["versions"].get(peer) != other["versions"].get(peer) for peer in PEERS):
            difference = "versions of Redis or Valkey"
        elif first["machine"] != other["machine"]:
            difference = "machines"
        elif first["scale"] != other["scale"]:
            difference = f"sizes ({first['scale']} and {other['scale']})"
        else:
            continue
        raise Failure(f"The page would mix different {difference}, so it is unchanged. Run tests/bench/run to measure all of it again.")


def figures_of(results: Results, group: str) -> Figures:
    return Figures(results.get(group, {}).get("samples", []))


def names_of(results: Results) -> dict[str, str]:
    """What to call each make, such as "Redis 8.8"."""
    versions = next(iter(with_peers(results).values()), {}).get("versions", {})
    return NAMES | {peer: f"{NAMES[peer]} {re.findall(r'v=([0-9]+[.][0-9]+)', versions[peer])[0]}" for peer in PEERS if peer in versions}


def read(file: pathlib.Path) -> Results:
    if not file.is_file():
        raise Failure(f"{file} does not exist. Run tests/bench/run to measure the whole page.")
    return json.loads(file.read_text(encoding="utf-8"))


def write(results: Results, file: pathlib.Path) -> None:
    """Writes a line for each sample, so that a change can be read, and replaces the file atomically."""
    groups = []
    for name, group in results.items():
        about = json.dumps({field: value for field, value in group.items() if field != "samples"}, indent=1)
        lines = ",\n".join("  " + json.dumps(sample) for sample in group["samples"])
        groups.append(f'{json.dumps(name)}: {about[:-2]},\n "samples": [\n{lines}\n ]\n}}')
    file.parent.mkdir(parents=True, exist_ok=True)
    draft = file.with_suffix(".tmp")
    draft.write_text("{\n" + ",\n".join(groups) + "\n}\n", encoding="utf-8")
    draft.replace(file)
