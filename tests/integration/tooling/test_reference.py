"""docs/reference describes the programs as they are."""

import difflib
import fnmatch
import re
import urllib.request

import pytest

import reference
from cluster import Cluster
from harness import HOLDFAST, ROOT, Group, poll

pytestmark = [pytest.mark.quick, pytest.mark.ours]

REGENERATE = f"Run {reference.COMMAND}, fill in the cells that it names, and commit docs/reference."


def listed(page):
    """Returns the names in the first column of a page's tables."""
    first_cells = re.findall(r"^\| (`.*?`) \|", (reference.PAGES / page).read_text(), re.M)
    return {name for cell in first_cells for name in re.findall(r"`(.*?)`", cell)}


def test_the_tables_are_up_to_date(space):
    pages, undescribed = reference.regenerate(space)
    changes = [line for page, text in pages.items() for line in difflib.unified_diff(
        page.read_text().splitlines(), text.splitlines(), str(page.relative_to(ROOT)), "regenerated", n=0, lineterm="")]
    assert not changes + undescribed, "\n".join([REGENERATE, *changes, *undescribed])


def test_running_processes_have_no_undocumented_fields_metrics_or_files(space):
    """The generator reads fields and metrics from the source, so it could overlook some, and files have no table in the code."""
    persistent = "appendonly yes\nappendfsync always\nrepl-diskless-sync-delay 0\n"
    group = Group(space, replicas=1, down_after_ms=60000, http=True, strict=True, node_conf=persistent)
    nodes = [*group.nodes, *Cluster(space, [HOLDFAST]).nodes]
    for node in nodes:
        poll(lambda: reference.reply(node, "SAVE"), 20, "the node saves an RDB file")

    theirs, documented = reference.Redis(space), listed("info.md")
    fields = {name for server in nodes + group.sentinels for name in re.findall(r"^(\w+):", reference.reply(server, "INFO"), re.M)}
    numbered = re.compile(r"(db|slave|master)\d+|errorstat_\w+")
    missing = {name for name in fields - documented if not theirs.has_info_field(name) and not numbered.fullmatch(name)}
    assert "strict_state" in fields and not missing, f"{REGENERATE} If it overlooks {missing}, extend its info_fields()."

    series = set()
    for server in group.nodes + group.sentinels:
        with urllib.request.urlopen(f"http://127.0.0.1:{server.http_port}/metrics", timeout=20) as response:
            series.update(re.findall(r"^# TYPE (holdfast_\w+)", response.read().decode(), re.M))
    missing = series - listed("metrics.md")
    assert series and not missing, f"{REGENERATE} If it overlooks {missing}, extend its metrics()."

    files = {str(path.relative_to(server.folder)) for server in nodes + group.sentinels for path in server.folder.rglob("*")
             if path.is_file() and path != server.log_path}
    patterns = [prefix + name for name in listed("files.md") for prefix in ("", "*/")]
    missing = {name for name in files if not any(fnmatch.fnmatch(name, pattern) for pattern in patterns)}
    assert "dump.rdb" in files and not missing, f"Describe {missing} in docs/reference/files.md."
