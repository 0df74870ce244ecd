"""A healthy group does not silence the alerts of another group with the same name, nor hide it on the dashboard."""

import json
import pathlib
import subprocess

import pytest

from harness import ROOT

pytestmark = pytest.mark.ours
DAY = 86400
ALERTS = ["ArchiveStale", "BackupFailed", "BackupOverdue", "FailoversFail", "InstanceDown", "NoPrimary", "NoReplica"]
# The labels that Prometheus gives to a member of a group, apart from `instance`.
LAYOUTS = {
    "one job": lambda group, member: {"job": "holdfast"},
    "two jobs": lambda group, member: {"job": f"holdfast-{group}"},
    "an operator's labels": lambda group, member: {"job": "holdfast", "env": group, "host": f"db{member}"},
    "the chart": lambda group, member: {"job": "holdfast", "namespace": group, "pod": f"holdfast-{member}"},
}


def series_of(group: str, layout: str, healthy: bool) -> list[dict[str, str]]:
    """The first member is stale or partitioned even in a healthy group, which must not cause an alert."""
    network = group if layout == "one job" else "private"  # Separate networks may have the same addresses.
    name, primary = {"master_name": "mymaster"}, {"master_address": f"{network}-1:6379"}
    found = []
    for member in range(3):
        good = int(healthy and member > 0)
        sentinel = [("redis_sentinel_master_status", name | primary | {"master_status": "ok"}, "1x30"),
                    ("holdfast_group_writable", name, f"{good}x30"),
                    ("redis_sentinel_master_ok_slaves", name | primary, f"{good}x30"),
                    ("holdfast_instance_up", name | {"instance_address": f"{network}-2:6379", "kind": "replica"}, f"{int(healthy)}x30"),
                    ("holdfast_failovers_total", name | {"trigger": "crash", "result": "success" if good else "not_elected"}, "0+1x30")]
        node = [("redis_instance_info", {"master_replid": group}, "1x30"),
                ("holdfast_backup_archived_until_timestamp_seconds", name, f"1+{60 * good}x30"),
                ("holdfast_backup_last_success_timestamp_seconds", name, f"{DAY if good else 1}x30"),
                ("holdfast_backup_last_failure_timestamp_seconds", name, "2x30")]
        for port, metrics in ((9369, sentinel), (9379, node)):
            target = LAYOUTS[layout](group, member) | {"instance": f"{group}-{member}:{port}"}
            for metric, labels, values in metrics:
                text = ", ".join(f'{label}="{value}"' for label, value in (target | labels).items())
                found.append({"series": f"{metric}{{{text}}}", "values": values})
    return found


def expect(directory: pathlib.Path, series: list[dict[str, str]], samples: dict[str, dict[str, int]]) -> None:
    """Asserts the result of each expression after 25 minutes, by the labels of its samples."""
    rules = (ROOT / "deploy/prometheus/alerts.yml").read_text()
    (directory / "alerts.yml").write_text(rules.replace("26 * 3600", "600"))
    checks = [{"expr": expression, "eval_time": "25m", "exp_samples": [{"labels": labels, "value": value} for labels, value in result.items()]}
              for expression, result in samples.items()]
    (directory / "test.yml").write_text(json.dumps({"rule_files": ["alerts.yml"], "evaluation_interval": "1m",
                                                    "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]}))
    done = subprocess.run(["promtool", "test", "rules", directory / "test.yml"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def panel(title: str) -> str:
    board = json.loads((ROOT / "deploy/grafana/holdfast.json").read_text())
    (expression,) = (each["targets"][0]["expr"] for each in board["panels"] if each["title"] == title)
    return expression.replace("$group", ".*").replace("$instance", ".*")


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_broken_group_has_each_alert_once_and_its_healthy_namesake_has_none(tmp_path: pathlib.Path, layout: str) -> None:
    firing = 'count by (alertname) (ALERTS{alertstate="firing", alertname!="HoldfastFailover"})'
    healthy = series_of("blog", layout, True)
    expect(tmp_path, healthy, {firing: {}})
    faults = {"Clients can write": "== 0", "Promotable replicas": "== 0", "Instances up": "== 0", "Last backup": "> 900", "Archive age": "> 900"}
    expect(tmp_path, healthy + series_of("shop", layout, False),
           {firing: {f'{{alertname="Holdfast{alert}"}}': 1 for alert in ALERTS}}
           | {f"count(({panel(title)}) {fault})": {"{}": 1} for title, fault in faults.items()})
