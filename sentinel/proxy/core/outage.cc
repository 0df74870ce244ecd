#include "sentinel/proxy/core/outage.h"

#include <algorithm>

#include "common/link/delivery.h"
#include "sentinel/proxy/core/link_silence.h"

namespace holdfast::sentinel::proxy {

void Outage::observe(const Observation& observation, Instant now) {
  busy_at_ = observation.busy_at;
  if (observation.unreachable) unreachable_at_ = now;
  // An idle link is overdue once it has missed a heartbeat, as it does if the node is frozen.
  if (observation.waiting || (observation.heard_at && now - *observation.heard_at >= LinkSilence::kBackedOff)) {
    waited_at_ = now;
    if (!since_) since_ = now;
  } else if (observation.heard_at > waited_at_) {
    end();
  }
  if (since_) age_ = now - std::max(*since_, busy_at_);
}

void Outage::end() {
  since_.reset();
  age_ = {};
}

// The hold time starts again when a partition ends, because the group may then need a moment to recover.
bool Outage::ends_wait(Instant held_since, bool had_link, Instant now) const {
  const bool expired = now - std::max(held_since, busy_at_) >= hold_time_;
  if (!had_link) return expired || refuses_clients();
  return expired && (now - unreachable_at_ >= hold_time_ || now - held_since >= link::kLongestPartition);
}

}  // namespace holdfast::sentinel::proxy
