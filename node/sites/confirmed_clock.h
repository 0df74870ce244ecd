// Limits the wall clock, for stamps and terms, to a time that a peer's clock has confirmed.
//
// A hybrid clock never goes back. Without this limit, one write during a jump of the wall clock would stop the site's
// TTLs and delay its packets until that time had really come. Until its first packet, a new primary relies on the time
// that its predecessor has announced.
#pragma once

#include <algorithm>
#include <optional>

#include "node/sites/site_environment.h"
#include "node/sites/time_estimate.h"

namespace holdfast::node::sites {

class ConfirmedClock {
 public:
  // Without a peer, a new primary cannot tell whether its clock is ahead or the announcements were late.
  static constexpr Seconds kTrustsPredecessorFor{60};

  ConfirmedClock(const SiteEnvironment& env, const SiteOptions& options)
      : env_(env), options_(options), trusts_predecessor_until_(env.now() + kTrustsPredecessorFor) {}

  void confirm(WallTime peers_time) { confirmed_.observe(std::min(peers_time, env_.wall_now()), env_.now()); }
  void reset() { confirmed_ = {}; }
  bool is_confirmed() const { return confirmed_.exists(); }

  // Returns the wall clock's time, or the confirmed one if the wall clock has been set back since.
  WallTime despite_steps_back() const {
    return std::max(env_.wall_now(), confirmed_.at(env_.now()).value_or(WallTime()));
  }

  WallTime now() const {
    const WallTime wall = env_.wall_now();
    const Instant instant = env_.now();
    std::optional<WallTime> known = confirmed_.at(instant);
    if (!known && instant < trusts_predecessor_until_) known = env_.announced_time();
    return known && wall - *known > options_.max_clock_skew ? *known + options_.max_clock_skew : wall;
  }

 private:
  const SiteEnvironment& env_;
  const SiteOptions& options_;
  const Instant trusts_predecessor_until_;
  TimeEstimate confirmed_;
};

}  // namespace holdfast::node::sites
