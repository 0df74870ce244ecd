// How much memory must be evicted, and how long a command may be delayed by it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/time/clock.h"

namespace holdfast::node {

struct MemoryLoad {
  uint64_t used = 0;
  // Output for replicas beyond the backlog, unwritten data of the append-only file, messages to clients that cache keys:
  // evictions make all of it grow, so counting it could evict everything. Also output that clients will have taken in a
  // moment.
  uint64_t not_counted = 0;

  constexpr uint64_t counted() const { return used - std::min(used, not_counted); }
};

// Returns the number of bytes over the limit. `limit` 0 means no limit.
constexpr uint64_t excess(const MemoryLoad& load, uint64_t limit) {
  if (limit == 0 || load.used <= limit) return 0;
  return load.counted() > limit ? load.counted() - limit : 0;
}

// Returns how much of the output that waits for clients does not count. It is the room that a machine should have beside
// `limit`, or 1 GB if that is less.
constexpr uint64_t uncounted_output(uint64_t limit) { return std::min(limit / 4, uint64_t{1} << 30); }

// Converts maxmemory-eviction-tenacity (0 to 100) to the time that a command may wait for evictions: 50 us per step up
// to 10, then 15 % more for each step (2 minutes at 99). Returns nothing for 100: no limit.
std::optional<Micros> eviction_time_limit(int tenacity);

// Measures how long memory has been over its limit. Reads the clock only when that state changes.
class ExcessTimer {
 public:
  void over(const Clock& clock) {
    if (!since_) since_ = clock.now();
  }
  void under(const Clock& clock) {
    if (!since_) return;
    past_ += clock.now() - *since_;
    since_.reset();
  }
  bool running() const { return since_.has_value(); }
  Nanos current(Instant now) const { return since_ ? now - *since_ : Nanos{0}; }
  Nanos total(Instant now) const { return past_ + current(now); }
  void reset() { *this = ExcessTimer(); }

 private:
  std::optional<Instant> since_;
  Nanos past_{0};
};

}  // namespace holdfast::node
