// Decides when the sweep of settled metadata runs, and for how long.
#pragma once

#include <cstdint>

#include "common/time/clock.h"
#include "node/sites/metadata_sweep.h"

namespace holdfast::node {

class KeyspaceStore;

class PacedSweep {
 public:
  // A scan after every round would visit each entry nine times before freeing it. So a scan waits until this many rounds
  // have settled, or for this long.
  static constexpr sites::Round kRoundsPerScan = 5;
  static constexpr Millis kLongestPause{500};

  // `urgent` says that writes are waiting for the memory.
  bool wanted(sites::Round horizon, Instant now, bool urgent) const;
  // Begins or continues a scan, and returns whether it is unfinished.
  bool run(KeyspaceStore& store, sites::Round horizon, const Clock& clock, Instant until);

 private:
  sites::MetadataSweep sweep_;
  bool scanning_ = false;
  sites::Round horizon_ = 0;  // of the current or last scan
  Instant began_at_{};
  uint64_t additions_ = 0;  // as of the previous slice
};

}  // namespace holdfast::node
