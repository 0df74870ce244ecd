// Limits the wall clock, for stamps, to a time that a peer's clock has confirmed.
//
// A hybrid clock never goes back. Without this limit, one write during a jump of the wall clock would stop the site's
// TTLs and delay its packets until that time had really come.
#pragma once

#include <algorithm>
#include <optional>

#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

class ConfirmedClock {
 public:
  ConfirmedClock(const SiteEnvironment& env, const SiteOptions& options) : env_(env), options_(options) {}

  // Packets can be delayed, so an earlier time withdraws no confirmation.
  void confirm(WallTime peers_time) {
    const WallTime origin = std::min(peers_time, env_.wall_now()) - elapsed();
    origin_ = std::max(origin, origin_.value_or(origin));
  }
  void reset() { origin_.reset(); }
  bool is_confirmed() const { return origin_.has_value(); }

  // Until the first confirmation, this is the wall clock.
  WallTime now() const {
    const WallTime wall = env_.wall_now();
    if (!origin_) return wall;
    const WallTime confirmed = *origin_ + elapsed();
    return wall - confirmed > options_.max_clock_skew ? confirmed + options_.max_clock_skew : wall;
  }

 private:
  Millis elapsed() const { return Millis(count_ms(env_.now().time_since_epoch())); }

  const SiteEnvironment& env_;
  const SiteOptions& options_;
  std::optional<WallTime> origin_;  // the confirmed time at which the monotonic clock was zero
};

}  // namespace holdfast::node::sites
