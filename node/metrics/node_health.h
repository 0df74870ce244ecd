// A node's health endpoints: 200 or 503 with a JSON body that says why. Pure functions of facts and request.
//
//   /primary         it is the primary, and no other node may have replaced it
//   /replica         it is a replica in step with its primary; ?lag=10mb: and at most that far behind (units as in redis.conf)
//   /read-only       it serves reads: a primary, or a replica in step
//   /health          it serves clients, whatever its role, and takes writes if it is the primary
//   /livez           it need not be restarted: also while loading
//   /readyz          traffic may be sent to it
//   /caught-up       the same, and its site is not behind a reachable peer
//   /joinedz         it has its place in its group, so the next member may be stopped (join_check.h)
//   /startupz        the load at start-up is over
//
// Facts older than kSilent mean that the main loop has stalled: then only /livez (up to kHung) and /startupz succeed,
// unless a slow command is the cause (docs/internals/sentinel.md).
#pragma once

#include <chrono>
#include <memory>

#include "common/http/snapshot.h"
#include "node/metrics/node_facts.h"

namespace holdfast::node {

inline constexpr std::chrono::seconds kSilent{5};
inline constexpr std::chrono::seconds kHung{120};  // /livez fails past this when not loading

enum class HealthCheck : uint8_t { primary, replica, read_only, health, live, ready, joined, startup, caught_up };

http::Response node_health(HealthCheck check, const NodeHealth& facts, const http::Request& request);

// Returns all paths of a node: the checks above and /metrics, which is rendered on request.
std::shared_ptr<http::Snapshot> node_snapshot(std::shared_ptr<const NodeFacts> facts);

}  // namespace holdfast::node
