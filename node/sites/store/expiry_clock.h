// The time by which a site's keys expire.
//
// While a peer's clock is ahead, the hybrid clock advances only when its packets arrive, and each such jump would end a
// short TTL immediately. This clock keeps running between the packets. No stamp or packet uses it.
#pragma once

#include <algorithm>

#include "common/time/clock.h"

namespace holdfast::node {

class ExpiryClock {
 public:
  // Returns a time that is never before `hybrid`, the hybrid clock's time.
  WallTime read(WallTime hybrid, Instant now) const {
    return std::clamp<WallTime>(estimate(now), hybrid, hybrid + kMaxLead);
  }

  // Must be called after each packet.
  void adjust(WallTime hybrid, Instant now) {
    const WallTime time = read(hybrid, now);
    if (time == estimate(now)) return;
    time_ = time;
    adjusted_at_ = now;
  }

 private:
  static constexpr Millis kMaxLead{2000};  // two heartbeats

  // The estimate runs 3% slow, so that it loses its lead once the peer's clock has been corrected.
  WallTime estimate(Instant now) const {
    if (time_ == WallTime()) return time_;
    return time_ + Millis(count_ms(now - adjusted_at_) * 97 / 100);
  }

  WallTime time_;
  Instant adjusted_at_;
};

}  // namespace holdfast::node
