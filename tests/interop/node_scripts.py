"""Runs the Node.js programs of this directory."""

import pathlib

import pytest

HERE = pathlib.Path(__file__).resolve().parent
both_protocols = pytest.mark.parametrize("resp2", [False, True], ids=["resp3", "resp2"])


def node_script(package, script, resp2=False):
    """Returns the command that runs a script. Its libraries use their default protocol, RESP3, unless `resp2` is set (protocol.js)."""
    if not (HERE / "node_modules" / package).exists():
        pytest.fail(f"{package} is not installed: run `npm ci` in tests/interop (tests/run does)")
    return [*(["env", "HOLDFAST_RESP2=1"] if resp2 else []), "node", HERE / script]
