# Adds strict mode to docker-compose.yml, so that a failover loses no acknowledged write. Once you use this file, name it
# in every `up`.

x-strict: &strict
  environment:
    HOLDFAST_STRICT_MODE: "yes"
    # All nodes share one machine. Without this, the group could lose its last second of writes if that machine crashes.
    HOLDFAST_APPENDFSYNC: always

services:
  node1: *strict
  node2: *strict
  node3: *strict
