"""The chart with values-recommended.yaml runs the deployment of configs/recommended."""

import shlex

import pytest

from harness import ROOT
from helm_chart import RECOMMENDED, containers_of, render

pytestmark = pytest.mark.ours
PREFIXES = {"node": "HOLDFAST_", "sentinel": "HOLDFAST_SENTINEL_", "proxy": "HOLDFAST_PROXY_"}
# The chart must set these directives too, but with its own paths or addresses.
LOCATIONS = {"state-dir", "requirepass-file", "masterauth-file", "sentinel-pass-file", "http-password-file", "group-members", "proxy-sentinel"}
DIFFERENCES = {
    "http-bind": "Every pod has an IPv4 address.",
    "proxy bind": "The proxies serve other pods, not an application on their own host.",
    "node repl-diskless-sync-max-replicas": "With repl-diskless-sync-delay 0, the chart's nodes never wait for a second replica.",
}


def directives(text: str) -> dict[str, list[str]]:
    """Returns the arguments of each directive's last line."""
    found = {}
    for words in filter(None, (shlex.split(line, comments=True) for line in text.splitlines())):
        length = 2 if words[0] == "sentinel" else 1
        found[" ".join(words[:length])] = words[length:]
    return found


@pytest.mark.parametrize("program", PREFIXES)
def test_the_recommended_release_has_every_directive_of_the_samples(program: str) -> None:
    objects, prefix = render({**RECOMMENDED, "groupName": "mymaster"}), PREFIXES[program]
    chart = directives(objects["ConfigMap", "shop-holdfast"]["data"][f"{program}.conf"])
    for variable in containers_of(objects)[program]["env"]:
        if variable["name"].startswith(prefix):
            chart[variable["name"].removeprefix(prefix).lower().replace("_", "-")] = variable["value"].split()
    sample = directives((ROOT / f"configs/recommended/{program}.conf").read_text())
    assert "port" in sample
    differing = {name for name in sample if name not in chart or (name not in LOCATIONS and chart[name] != sample[name])}
    explained = {name for name in sample if {name, f"{program} {name}"} & DIFFERENCES.keys()}
    assert differing == explained, "make the chart agree with the sample, or update DIFFERENCES"
