// Continues the readings of another node's wall clock with this node's monotonic clock.
#pragma once

#include <algorithm>
#include <optional>

#include "common/time/clock.h"

namespace holdfast::node::sites {

class TimeEstimate {
 public:
  // Readings can be delayed, so an earlier one does not lower the estimate.
  void observe(WallTime reading, Instant now) {
    const WallTime origin = reading - elapsed(now);
    origin_ = std::max(origin, origin_.value_or(origin));
  }
  bool exists() const { return origin_.has_value(); }
  std::optional<WallTime> at(Instant now) const {
    if (!origin_) return std::nullopt;
    return *origin_ + elapsed(now);
  }

 private:
  static Millis elapsed(Instant now) { return Millis(count_ms(now.time_since_epoch())); }

  std::optional<WallTime> origin_;  // the time at which the monotonic clock was zero
};

}  // namespace holdfast::node::sites
