// Work that completes in order, such as the bytes of the AOF, as two counters that WaitMeter samples.
#pragma once

#include <cstdint>

namespace holdfast::node {

struct PendingWork {
  uint64_t done = 0, requested = 0;

  bool any() const { return done < requested; }
  uint64_t size() const { return any() ? requested - done : 0; }
};

}  // namespace holdfast::node
