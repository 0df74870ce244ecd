apiVersion: v2
name: holdfast
description: A Redis-compatible group with automatic failover, behind one address
type: application
version: 0.6.0
appVersion: 0.6.0
# Sidecar containers and the sleep action of a preStop hook are enabled by default since 1.30.
kubeVersion: ">=1.30.0-0"
keywords: [redis, sentinel, high-availability]
