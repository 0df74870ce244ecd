"""A real Prometheus that scrapes processes of a test each second, and may have the alerts of deploy/prometheus."""

import json
import re
import urllib.error
import urllib.request

from harness import ROOT, free_port, poll

RULES = ROOT / "deploy/prometheus/alerts.yml"


def fetch(port, path, method="GET"):
    """(status, body) of one request."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", method=method)
    try:
        with urllib.request.urlopen(request, timeout=5) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def rules_in_a_hurry():
    """The shipped rules with seconds for minutes: an alert fires a second after its cause, and looks back for eight."""
    return re.sub(r"\[\d+m\]", "[8s]", re.sub(r"for: \d+[sm]", "for: 1s", RULES.read_text()))


class Prometheus:
    def __init__(self, space, targets, rules="", text=""):
        """`text` is a whole configuration, which replaces `targets`."""
        self.port = free_port()
        config = space.folder / "prometheus.yml"
        (space.folder / "alerts.yml").write_text(rules)
        config.write_text(
            text or
            "global:\n  scrape_interval: 1s\n  scrape_timeout: 1s\n  evaluation_interval: 1s\nrule_files: [alerts.yml]\n"
            f"scrape_configs:\n  - job_name: holdfast\n    static_configs:\n      - targets: {json.dumps(targets)}\n"
        )
        space.run(
            "prometheus",
            ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={space.folder}/tsdb",
             f"--web.listen-address=127.0.0.1:{self.port}"],
        )
        # It listens before it can be asked, and says 503 until then.
        poll(lambda: fetch(self.port, "/-/ready")[0] == 200, 30, "Prometheus is ready", 0.05)

    def _data(self, path):
        return json.loads(fetch(self.port, "/api/v1/" + path)[1])["data"]

    def query(self, expression):
        """{instance: value}"""
        found = self._data("query?query=" + urllib.request.quote(expression))["result"]
        return {each["metric"].get("instance", ""): float(each["value"][1]) for each in found}

    def firing(self):
        """The names of the alerts that fire now."""
        return {each["labels"]["alertname"] for each in self._data("alerts")["alerts"] if each["state"] == "firing"}
