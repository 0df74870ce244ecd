// The compaction settings of a node that is close to its memory limit. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "node/background/compaction_policy.h"

namespace holdfast::node {

// These override even `activedefrag no`, because the alternatives are to refuse writes or to be killed.
inline CompactionConfig urgent_compaction(CompactionConfig config, uint64_t headroom, bool writes_wait) {
  config.enabled = true;
  config.ignore_bytes = std::min(config.ignore_bytes, headroom / 8);
  config.lower_percent = std::min(config.lower_percent, 3);
  config.least_effort = std::max(config.least_effort, writes_wait ? 75 : 25);
  return config;
}

}  // namespace holdfast::node
