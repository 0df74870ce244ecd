// Measures how long this site's writes take to be merged by a peer, without comparing clocks.
//
// About once a second, a batch ends with a probe, which the peer acknowledges after merging it. The lag is the time that
// the last probe took, or the time for which the present one has been due, if that is longer.
#pragma once

#include <algorithm>
#include <optional>

#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

class LagMeter {
 public:
  explicit LagMeter(Instant now) : due_since_(now) {}

  Nanos lag(Instant now) const { return std::max(last_, now - due_since_.value_or(now)); }

  // Returns whether the next batch should be a probe.
  bool poll(Instant now) {
    if (!due_since_ && now >= next_at_) due_since_ = now;
    return due_since_ && !begun_at_;
  }
  void probe_begun(Instant now) { begun_at_ = now; }
  void acknowledged(Instant now) {
    if (!begun_at_) return;
    last_ = now - *begun_at_;
    next_at_ = *begun_at_ + kHeartbeatInterval;
    begun_at_ = due_since_ = std::nullopt;
  }
  void link_closed(Instant now) {
    due_since_ = due_since_.value_or(now);
    begun_at_.reset();
  }

 private:
  Nanos last_{0};
  Instant next_at_;
  std::optional<Instant> due_since_;
  std::optional<Instant> begun_at_;
};

}  // namespace holdfast::node::sites
