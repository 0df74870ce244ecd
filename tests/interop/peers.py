"""The servers that Holdfast is tried with: Debian's redis-server, and later ones of Redis and Valkey."""

import os

from harness import REDIS

RELEASES = ["redis=8.8.0", "valkey=9.1.0"]
if os.environ.get("HOLDFAST_LONG"):
    RELEASES += ["redis=7.2.8", "redis=7.4.7", "redis=8.6.2", "valkey=9.0.3"]
EVERY = [REDIS, *RELEASES]
