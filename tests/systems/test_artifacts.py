"""The files that deploy/package/release has left in build/artifacts. The release gate runs this."""

import pathlib
import subprocess

import pytest
import yaml

from conda_forge import HELM, kubernetes_programs
from harness import ROOT

ARTIFACTS, CHART = ROOT / "build/artifacts", ROOT / "deploy/helm"
VERSION = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], cwd=ARTIFACTS, stdout=subprocess.PIPE, text=True, check=True).stdout


def only(pattern: str) -> pathlib.Path:
    (path,) = ARTIFACTS.glob(pattern)
    return path


def test_the_checksums_cover_every_file() -> None:
    names = [only(pattern).name for pattern in ("holdfast_*.deb", "holdfast-redis_*.deb", "*.tar.gz", "*.tgz")]
    assert sorted(output_of("sha256sum", "--check", "SHA256SUMS").splitlines()) == sorted(f"{name}: OK" for name in names)
    assert sorted(path.name for path in ARTIFACTS.iterdir()) == sorted([*names, "SHA256SUMS"])


@pytest.mark.parametrize("program", ["holdfast-node", "holdfast-sentinel"])
def test_the_package_and_the_tarball_have_this_commit(tmp_path: pathlib.Path, program: str) -> None:
    output_of("dpkg-deb", "--extract", only("holdfast_*.deb"), tmp_path)
    output_of("tar", "-xf", only("*.tar.gz"), "-C", tmp_path, "--strip-components=1")
    shown = output_of(tmp_path / "usr/bin" / program, "--version")
    assert shown == output_of(tmp_path / "bin" / program, "--version")
    assert shown.rstrip(")\n").endswith(VERSION) and f" sha={output_of('git', 'rev-parse', 'HEAD')[:8]}:" in shown


def test_helm_reads_the_chart_archive_as_it_reads_the_directory() -> None:
    helm, archive = kubernetes_programs(HELM) / "helm", only(f"holdfast-{VERSION}.tgz")
    values = ["--kube-version", "1.30.0", "--set", "auth.password=secret,monitoring.alerts=true,monitoring.dashboard=true"]
    assert output_of(helm, "template", "shop", archive, *values) == output_of(helm, "template", "shop", CHART, *values)
    assert "0 chart(s) failed" in output_of(helm, "lint", "--strict", archive, *values)
