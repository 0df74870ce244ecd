// Decides what /joinedz replies: whether this node has its place in its group, so that the next member may be stopped.
// Pure.
//
// A node that has joined stays joined through a failover, however long that takes. Otherwise a platform would take all
// members out of service while the primary is absent.
#pragma once

#include <optional>
#include <string>

#include "common/time/clock.h"
#include "node/metrics/node_facts.h"

namespace holdfast::node {

class JoinCheck {
 public:
  // A change of role disconnects the sentinels, and the new epoch and voters are announced after it.
  static constexpr Seconds kGrace{10};

  // Takes the latest facts. Returns why the node has not joined, or "" if it has.
  std::string update(const NodeHealth& facts, Instant now);

 private:
  std::optional<Instant> joined_at_;  // when nothing was last missing; empty if the node has lost its place since
};

}  // namespace holdfast::node
