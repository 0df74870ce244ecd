// Measures the time for which this sentinel could not have heard a reply, because it was stalled or overloaded. Pure.
//
// A stall shows as a late timer. An overloaded sentinel meets its deadlines, since every event does what is due, but its
// input piles up. It therefore sends itself a marker, which queues behind that input and has a deadline of its own.
#pragma once

#include <algorithm>

#include "sentinel/model/types.h"

namespace holdfast::sentinel {

class StallWatch {
 public:
  // Returns whether to send a marker now. Each is allowed `threshold`, so timeouts still end under a lasting overload.
  bool begin_marker(Instant now, Millis threshold) {
    if (marker_due_ != Instant::max() || now < next_marker_) return false;
    marker_due_ = next_marker_ = now + threshold;
    return true;
  }
  void marker_arrived() { marker_due_ = Instant::max(); }

  // Returns the delay that has not been reported yet, or zero if it is within `threshold`.
  Nanos take_delay(Instant now, Instant timer_due, Millis threshold) {
    const Instant due = std::min(timer_due, marker_due_);
    if (now - threshold <= due) return Nanos(0);
    marker_due_ = std::max(marker_due_, now);
    return now - due;
  }

 private:
  Instant marker_due_ = Instant::max();
  Instant next_marker_;
};

}  // namespace holdfast::sentinel
