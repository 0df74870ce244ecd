"""A release of the previous chart upgrades in place and rolls back, and aliases get groups of their own."""

import base64
import json
import pathlib
import shutil
import subprocess

import pytest
import yaml

from control_plane import PREVIOUS_TAG, api
from guides import blocks, section
from harness import ROOT, poll
from namespace import Namespace
from release import CHART, NAME, NODE, Release
from releases import PREVIOUS_COMMIT
from witnesses import Witnesses

PAGE, GUIDES_OPTION = "docs/operating/kubernetes.md", "--reset-then-reuse-values"


@pytest.fixture
def old_chart(tmp_path: pathlib.Path) -> pathlib.Path:
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", "--prefix=released/", PREVIOUS_COMMIT, "deploy/helm"])
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive, check=True)
    return tmp_path / "released/deploy/helm"


def parent_of(chart: pathlib.Path, directory: pathlib.Path, *aliases: str) -> pathlib.Path:
    shutil.copytree(chart, directory / "charts/holdfast")
    dependencies = [{"name": "holdfast", "version": "*", "alias": alias} for alias in aliases]
    (directory / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}))
    return directory


def claims(namespace: Namespace) -> set[str]:
    return {claim["metadata"]["uid"] for claim in api(f"{namespace.path}/persistentvolumeclaims")["items"]}


def guide(heading: str) -> str:
    (commands,) = (block.text for block in blocks(PAGE) if block.number in section(PAGE, heading))
    return commands.replace("shop", NAME)


def wait_for_image(release: Release, tag: str) -> None:
    def tags() -> set[str]:
        specs = [pod["spec"] for pod in release.namespace.pods.values()]
        return {container["image"].rpartition(":")[2] for spec in specs for container in spec["containers"] + spec.get("initContainers", [])}

    poll(lambda: tags() == {tag}, 90, f"all containers have the image {tag}", 0.5)
    assert release.restarts() == 0


def operate(release: Release, witnesses: Witnesses) -> None:
    """Makes the running version write all of its files, and restart from them. The proxies' clients must not notice."""
    witnesses.begin()
    release.move_primary((release.primary() + 1) % release.size)
    for member in release.members():
        with release.node(member) as node, release.sentinel(member) as sentinel:
            node("CONFIG", "REWRITE")
            sentinel("SENTINEL", "FLUSHCONFIG")
            node("BGREWRITEAOF")
            done = {"aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0", "aof_last_bgrewrite_status": "ok"}
            poll(lambda: done.items() <= node.info("persistence").items(), 60, "the AOF is rewritten", 0.2)
    release.delete(release.primary())
    witnesses.judge(pause=5, seamless=True)


@pytest.mark.parametrize("option, strict", [("--reuse-values", False), (GUIDES_OPTION, False), (GUIDES_OPTION, True)],
                         ids=["reuse-plain", "reset-plain", "reset-strict"])
def test_upgrade_and_rollback_under_writes(namespace: Namespace, old_chart: pathlib.Path, tmp_path: pathlib.Path, option: str,
                                           strict: bool) -> None:
    """The release has a generated password."""
    release = Release(namespace, {"strictMode": strict, "auth": {"password": ""}, "image": {"tag": PREVIOUS_TAG}})
    release.helm(old_chart, release.values)
    release.password = base64.b64decode(api(f"{namespace.path}/secrets/{NAME}")["data"]["password"]).decode()
    version = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
    upgrade = f"{guide('Upgrade').strip().replace(GUIDES_OPTION, option)} --set image.tag={version}"
    shell, witnesses = namespace.shell(tmp_path), Witnesses(release)
    try:
        witnesses.start_writing(change_settings=False)
        kept = claims(namespace), release.service()
        for commands, tag in ((upgrade, version), (guide("Roll back"), PREVIOUS_TAG)):
            witnesses.settings_changed = False  # The old version takes them from its files again.
            shell(commands)
            wait_for_image(release, tag)
            witnesses.judge(pause=5)
            release.say(f"on {tag}: {witnesses.figures}")
            assert (claims(namespace), release.service()) == kept
            assert release.node(0)("CONFIG", "GET", "strict-mode")[1] == ("yes" if strict else "no")
            if tag == version:
                witnesses.change_settings()
            operate(release, witnesses)
    finally:
        witnesses.stop()


def test_new_aliases_need_no_names(namespace: Namespace, tmp_path: pathlib.Path) -> None:
    aliases, release = ("cache", "queue"), Release(namespace, {"replicas": 1, "persistence": {"enabled": False}})
    parent = parent_of(CHART, tmp_path, *aliases)
    release.helm(parent, dict.fromkeys(aliases, release.values))
    release.helm(parent, {}, "--reuse-values", "--wait")
    for alias in aliases:
        with poll(lambda a=alias: release.connect(release.service(f"-{a}"), NODE), 60, "the Service has endpoints") as client:
            assert client("INCR", "count") == 1
