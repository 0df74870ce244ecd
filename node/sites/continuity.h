// What a process remembers from one SiteMachine to the next, and as a replica. It outlives a site sync, but no file has it.
#pragma once

#include <algorithm>
#include <optional>

#include "node/sites/readiness.h"
#include "node/sites/undelivered_keys.h"

namespace holdfast::node::sites {

// Spaces out a cache's attempts to relink. On a site link that is too slow for its writes, it would otherwise sync without end.
class RelinkPace {
 public:
  static constexpr Seconds kLongestPause{60};

  bool allows_attempt(Instant now) const { return !attempted_at_ || now - *attempted_at_ >= pause_; }
  void attempted(Instant now) {
    const bool is_repeated = attempted_at_ && now - *attempted_at_ < 5 * kLongestPause;
    pause_ = is_repeated ? std::min(2 * pause_, kLongestPause) : Seconds(1);
    attempted_at_ = now;
  }

 private:
  std::optional<Instant> attempted_at_;
  Seconds pause_{0};
};

struct Continuity {
  KnownReadiness readiness;
  RelinkPace relink_pace;
  std::optional<UndeliveredKeys> undelivered;  // in a cache, and at a site that relinks
  bool must_purge = false;                     // The cache has taken a peer's data, in which those keys are outdated.
};

}  // namespace holdfast::node::sites
