"""Servers newer than Debian's, which tests start with `space.node(name, conf, argv0=newer_server("redis=8.8.0"))`.

HOLDFAST_PEERS names a folder that holds them, as redis=8.8.0/bin/redis-server or valkey=9.1.0/bin/valkey-server. Without
that variable, micromamba installs them from conda-forge. A test whose server is missing is skipped, except in CI, where it fails.
"""

from conda_forge import peer_program


def newer_server(name):
    """Returns the program of a server that is named like `redis=8.8.0`."""
    maker, version = name.split("=")
    return peer_program(f"{maker}-server={version}", f"{maker}-server", name)
