# Adds strict mode to docker-compose.yml, so that a failover loses no acknowledged write. Once you use this file, name it
# in every `up`.

x-strict: &strict
  environment:
    HOLDFAST_STRICT_MODE: "yes"
    # All nodes share one machine. Without this, the group would wait for ACCEPT-LOSS after that machine has crashed.
    HOLDFAST_APPENDFSYNC: always

services:
  node1: *strict
  node2: *strict
  node3: *strict
