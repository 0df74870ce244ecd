"""Installs programs that Debian does not have from conda-forge, and keeps them in the user's cache directory."""

import fcntl
import os
import pathlib
import shutil
import subprocess

from tiers import missing_peer

KEPT = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "holdfast-peers"
INSTALL_SECONDS = 300
HELM = "kubernetes-helm=4.2"


def installed(name, packages, variable):
    """Returns the directory `name`, whose bin has the packages' programs, or reports a missing peer.

    `variable` is the one by which the user can provide the programs instead."""
    if not shutil.which("micromamba"):
        missing_peer(f"needs {name}: name a directory with it in {variable}, or install micromamba")
    KEPT.mkdir(parents=True, exist_ok=True)
    with open(KEPT / "lock", "w") as lock:  # tests run side by side
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (KEPT / name / "whole").exists():
            _install(packages, KEPT / name)
    return KEPT / name


def peer_program(package: str, program: str, name: str = "") -> pathlib.Path:
    """Returns a program of a package like `rclone=1.73.3`. HOLDFAST_PEERS may provide it, in a directory called `name` or like the package."""
    path = pathlib.Path(name or package) / "bin" / program
    if given := os.environ.get("HOLDFAST_PEERS"):
        if not (pathlib.Path(given) / path).exists():
            missing_peer(f"HOLDFAST_PEERS has no {path}")
        return pathlib.Path(given) / path
    return installed(name or package, [package], "HOLDFAST_PEERS").parent / path


def kubernetes_programs(*packages):
    """Returns the directory with the programs of these packages, which HOLDFAST_KUBERNETES_BIN may name."""
    if given := os.environ.get("HOLDFAST_KUBERNETES_BIN"):
        return pathlib.Path(given).resolve()
    return installed("+".join(packages), packages, "HOLDFAST_KUBERNETES_BIN") / "bin"


def _install(packages, folder):
    shutil.rmtree(folder, ignore_errors=True)
    done = subprocess.run(["micromamba", "create", "-y", "-q", "-p", folder, "-c", "conda-forge", "--override-channels", *packages],
                          capture_output=True, text=True, timeout=INSTALL_SECONDS, check=False)  # fmt: skip
    if done.returncode != 0:
        missing_peer(f"needs {' '.join(packages)}, which micromamba cannot install: {done.stderr[-300:]}")
    (folder / "whole").touch()
