"""What deploy/ ships is valid: Prometheus's files and systemd's units."""

import gzip
import re
import shutil
import subprocess

import pytest
import yaml

from harness import BIN, ROOT

DEPLOY = ROOT / "deploy"
pytestmark = pytest.mark.ours


def run(*argv):
    done = subprocess.run([str(a) for a in argv], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def test_prometheus_accepts_its_files():
    for config in ("prometheus/prometheus.yml", "compose/prometheus.yml"):
        code, text = run("promtool", "check", "config", DEPLOY / config)
        assert code == 0, text
    code, text = run("promtool", "test", "rules", *DEPLOY.glob("prometheus/*_test.yml"))
    assert code == 0 and "SUCCESS" in text, text


def test_the_guide_says_what_this_version_needs():
    version = re.search(r"^project\(holdfast VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
    assert re.search(rf"^### \S+ to {version}$", (ROOT / "docs/CHANGELOG.md").read_text(), re.M)


def test_the_guide_has_prometheus_scrape_often_enough():
    guide = (ROOT / "docs/operating/monitoring.md").read_text()
    config = next(yaml.safe_load(text) for text in re.findall(r"```yaml\n(.*?)```", guide, re.S) if "scrape_configs" in text)
    seconds = int(re.fullmatch(r"(\d+)s", config["global"]["scrape_interval"])[1])
    looks_back = [int(minutes) * 60 for minutes in re.findall(r"\[(\d+)m\]", (DEPLOY / "prometheus/alerts.yml").read_text())]
    assert looks_back and min(looks_back) >= 4 * seconds  # as Grafana's $__rate_interval


def test_prometheus_asks_the_ports_of_the_samples():
    targets = (DEPLOY / "prometheus/prometheus.yml").read_text()
    for sample, count in (("node", 3), ("sentinel", 3), ("proxy", 1)):
        port = re.search(r"^http-port (\d+)", (ROOT / f"configs/recommended/{sample}.conf").read_text(), re.M)[1]
        assert targets.count(f':{port}"') == count


def test_the_sample_of_the_proxy_shows_every_option_with_its_default(tmp_path):
    sample, program = ROOT / "configs/proxy.conf", (BIN / "holdfast-sentinel", "--proxy")
    code, settings = run(*program, "--print-config", sample)
    assert code == 0, settings
    names = {line.split()[0] for line in settings.splitlines() if not line.startswith("#")}
    # A paragraph ends with its directive.
    lines = [paragraph.splitlines()[-1].removeprefix("# ") for paragraph in sample.read_text().split("\n\n")]
    directives = [line for line in lines if line.split()[0] in names]
    assert {line.split()[0] for line in directives} == names
    uncommented = tmp_path / "proxy.conf"
    uncommented.write_text("\n".join(directives))
    assert run(*program, "--print-config", uncommented) == (0, settings)


def test_each_unit_has_its_manual_page(tmp_path):
    assert run(DEPLOY / "package/manuals", BIN, tmp_path) == (0, "")
    pages = {path.name.removesuffix(".1.gz"): gzip.decompress(path.read_bytes()).decode() for path in tmp_path.iterdir()}
    assert set(pages) == {"holdfast", *(unit.name.removesuffix("@.service") for unit in DEPLOY.glob("systemd/*.service"))}
    assert '.SS "holdfast init member HOST...' in pages["holdfast"] and r"\fB\-\-password\-file FILE\fR" in pages["holdfast"]
    assert r"\fBproxy\-hold\-time 30000\fR" in pages["holdfast-proxy"]
    assert r"/etc/holdfast/proxy\-NAME.conf" in pages["holdfast-proxy"]
    assert r"\fBarchive\-keep\-days 7\fR" in pages["holdfast-archive"]


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="no systemd on this machine")
@pytest.mark.parametrize("name", ["node", "sentinel", "proxy", "archive"])
def test_systemd_accepts_the_units(tmp_path, name):
    text = (DEPLOY / f"systemd/holdfast-{name}@.service").read_text()
    unit = tmp_path / f"holdfast-{name}@1.service"
    unit.write_text(re.sub(r"(ExecStart|ExecReload)=holdfast-\w+", rf"\1={shutil.which('true')}", text))
    # verify exits with 0 on a misspelt key: any word of it is a failure.
    code, said = run("systemd-analyze", "verify", "--man=no", unit)
    if "Failed to" in said and "bus" in said.lower():
        pytest.skip("systemd-analyze cannot run here: " + said.strip())
    assert code == 0 and said.strip() == ""
    _, said = run("systemd-analyze", "security", "--offline=true", unit)
    exposure = re.search(r"exposure level for .*: ([\d.]+)", said)
    assert exposure and float(exposure.group(1)) <= 2.0, said


@pytest.mark.skipif(BIN.parent.name not in ("dev", "release", "guided"), reason="this build cannot be installed")
def test_a_user_installs_to_a_folder_of_their_own(tmp_path):
    """Nothing goes elsewhere, and the links of the installed pages lead to installed files."""
    code, text = run("cmake", "--install", BIN.parent, "--prefix", tmp_path)
    assert code == 0, text
    installed = re.findall(r"^-- (?:Installing|Up-to-date): (.*)", text, re.M)
    assert installed and all(path.startswith(str(tmp_path)) for path in installed), installed
    assert run(tmp_path / "bin/holdfast-node", "--check-config", tmp_path / "share/holdfast/node.conf")[0] == 0
    pages = list((tmp_path / "share/doc/holdfast").rglob("*.md"))
    assert len(pages) > 20
    for page in pages:
        for target in re.findall(r"\]\(([^)#:]+)(?:#[^)]*)?\)", re.sub(r"```.*?```", "", page.read_text(), flags=re.S)):
            assert (page.parent / target).exists(), f"{page.relative_to(tmp_path)} links to {target}"
