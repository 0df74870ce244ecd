"""Releases of the chart of 0.4.0 upgrade in place, and aliases get groups of their own."""

import base64
import json
import pathlib
import shutil
import subprocess

import pytest

from control_plane import PREVIOUS_TAG, api
from harness import ROOT, Failure, poll
from namespace import Namespace
from release import CHART, NAME, NODE, Release
from witnesses import Witnesses

RELEASED = "517ba414"


@pytest.fixture
def old_chart(tmp_path: pathlib.Path) -> pathlib.Path:
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", RELEASED, "deploy/helm"])
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive, check=True)
    return tmp_path / "deploy/helm"


def parent_of(chart: pathlib.Path, directory: pathlib.Path, *aliases: str) -> pathlib.Path:
    shutil.copytree(chart, directory / "charts/holdfast")
    dependencies = [{"name": "holdfast", "version": "*", "alias": alias} for alias in aliases]
    (directory / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}))
    return directory


def claims(namespace: Namespace) -> set[str]:
    return {claim["metadata"]["uid"] for claim in api(f"{namespace.path}/persistentvolumeclaims")["items"]}


@pytest.mark.parametrize("option, strict", [("--reuse-values", False), ("--reset-then-reuse-values", True)], ids=["reuse", "reset"])
def test_upgrade_under_writes(namespace: Namespace, old_chart: pathlib.Path, option: str, strict: bool) -> None:
    """The release has a generated password, and global values that the old chart ignored."""
    release = Release(namespace, {"strictMode": strict, "auth": {"password": ""}, "image": {"tag": PREVIOUS_TAG},
                                  "global": {"storageClass": "other", "imageRegistry": "other.example.com"}})
    release.helm(old_chart, release.values)
    release.password = base64.b64decode(api(f"{namespace.path}/secrets/{NAME}")["data"]["password"]).decode()
    witnesses = Witnesses(release)
    try:
        witnesses.start_writing()
        kept, pods = (claims(namespace), release.service()), release.identities(range(3))
        release.helm(CHART, {"image": {"tag": ""}}, option, "--wait")
        release.wait_rolled_out(150)
        witnesses.judge(pause=5)
    finally:
        witnesses.stop()
    assert (claims(namespace), release.service()) == kept and not pods & release.identities(range(3))


def test_an_installed_alias_keeps_its_volumes(namespace: Namespace, old_chart: pathlib.Path, tmp_path: pathlib.Path) -> None:
    release = Release(namespace, {})
    release.helm(parent_of(old_chart, tmp_path / "old", "cache"), {"cache": release.values})
    release.wait_whole()
    release.node(release.primary())("SET", "key", "value")
    kept, new = claims(namespace), parent_of(CHART, tmp_path / "new", "cache")
    with pytest.raises(Failure, match="cache.nameOverride=holdfast"):
        release.helm(new, {}, "--reuse-values")
    release.helm(new, {"cache": {"nameOverride": "holdfast"}}, "--reuse-values")
    release.wait_rolled_out(150)
    release.wait_whole()
    assert claims(namespace) == kept and release.node(release.primary())("GET", "key") == "value"

    subprocess.run(["helm", "uninstall", NAME, "--namespace", namespace.name, "--wait"], check=True)
    with pytest.raises(Failure, match="cache.nameOverride=holdfast"):
        release.helm(new, {"cache": release.values})


def test_new_aliases_need_no_names(namespace: Namespace, tmp_path: pathlib.Path) -> None:
    aliases, release = ("cache", "queue"), Release(namespace, {"replicas": 1, "persistence": {"enabled": False}})
    parent = parent_of(CHART, tmp_path, *aliases)
    release.helm(parent, dict.fromkeys(aliases, release.values))
    release.helm(parent, {}, "--reuse-values", "--wait")
    for alias in aliases:
        with poll(lambda a=alias: release.connect(release.service(f"-{a}"), NODE), 60, "the Service has endpoints") as client:
            assert client("INCR", "count") == 1
