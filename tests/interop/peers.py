"""The servers that Holdfast is tried with: Debian's redis-server, and later ones of Redis and Valkey."""

import os

import pytest

from harness import REDIS
from newer_servers import newer_server

RELEASES = ["redis=8.8.0", "valkey=9.1.0"]
if os.environ.get("HOLDFAST_LONG"):
    RELEASES += ["redis=7.2.8", "redis=7.4.7", "redis=8.6.2", "valkey=9.0.3"]
EVERY = [REDIS, *RELEASES]


@pytest.fixture
def peer(request):
    """The path of the server, or REDIS as it is."""
    return REDIS if request.param == REDIS else str(newer_server(request.param))
