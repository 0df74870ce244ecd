"""Servers newer than Debian's, which tests start with `space.node(name, conf, argv0=newer_server("redis=8.8.0"))`.

HOLDFAST_PEERS names a folder that holds them, as redis=8.8.0/bin/redis-server or valkey=9.1.0/bin/valkey-server. What is
not there comes from conda-forge, if micromamba is installed; else the test is skipped.
"""

import os
import pathlib

import pytest

from conda_forge import installed


def newer_server(name):
    """The program of a server named as a package of conda-forge, `redis=8.8.0`; skips the test where there is none."""
    maker, version = name.split("=")
    program = pathlib.Path(name) / "bin" / f"{maker}-server"
    if given := os.environ.get("HOLDFAST_PEERS"):
        if not (pathlib.Path(given) / program).exists():
            pytest.skip(f"HOLDFAST_PEERS has no {program}")
        return pathlib.Path(given) / program
    return installed(name, [f"{maker}-server={version}"], "HOLDFAST_PEERS").parent / program
