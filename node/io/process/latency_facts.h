// What the metrics tell of latencies, out of the engine's records: the slow log, the latency monitor's events, and a
// histogram for each command. Executor thread only.
#pragma once

#include <memory>
#include <vector>

#include "common/time/clock.h"
#include "node/engine/node.h"
#include "node/metrics/node_facts.h"

namespace holdfast::node {

class LatencyFacts {
 public:
  // The histograms are counted once a second at most, since that takes a walk through all of them.
  void fill(NodeFacts& facts, Node& node, Instant now);

 private:
  std::shared_ptr<const std::vector<CommandLatencies>> commands_;
  Instant counted_;
};

}  // namespace holdfast::node
