"""Servers newer than Debian's, which tests start with `space.node(name, conf, argv0=newer_server("redis=8.8.0"))`.

HOLDFAST_PEERS names a folder that holds them, as redis=8.8.0/bin/redis-server or valkey=9.1.0/bin/valkey-server. What is
not there comes from conda-forge, if micromamba is installed; else the test is skipped.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess

import pytest

KEPT = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "holdfast-peers"
INSTALL_SECONDS = 300


def newer_server(name):
    """The program of a server named as a package of conda-forge, `redis=8.8.0`; skips the test where there is none."""
    maker, version = name.split("=")
    program = pathlib.Path(name) / "bin" / f"{maker}-server"
    if given := os.environ.get("HOLDFAST_PEERS"):
        if not (pathlib.Path(given) / program).exists():
            pytest.skip(f"HOLDFAST_PEERS has no {program}")
        return pathlib.Path(given) / program
    if not shutil.which("micromamba"):
        pytest.skip(f"needs {name}: name a folder with it in HOLDFAST_PEERS, or install micromamba")
    KEPT.mkdir(parents=True, exist_ok=True)
    with open(KEPT / "lock", "w") as lock:  # tests run side by side
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (KEPT / name / "whole").exists():
            install(f"{maker}-server={version}", KEPT / name)
    return KEPT / program


def install(package, folder):
    shutil.rmtree(folder, ignore_errors=True)
    done = subprocess.run(["micromamba", "create", "-y", "-q", "-p", folder, "-c", "conda-forge", "--override-channels", package],
                          capture_output=True, text=True, timeout=INSTALL_SECONDS, check=False)  # fmt: skip
    if done.returncode != 0:
        pytest.skip(f"needs {package}, which micromamba cannot install: {done.stderr[-300:]}")
    (folder / "whole").touch()
