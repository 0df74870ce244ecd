// A subscriber of a quiet channel cannot resume once other channels have pushed its link's offset out of the recent
// messages. This class decides when all subscribers get a heartbeat with a new offset. Pure.
#pragma once

#include <cstdint>

#include "common/time/clock.h"
#include "node/proxy/recent_messages.h"

namespace holdfast::node {

class HeartbeatPacer {
 public:
  // The pause after a round grows with its size, so that thousands of idle subscribers do not slow a publisher down.
  static constexpr Micros kPausePerSubscriber{100};

  bool is_due(const RecentMessages& messages, Instant now) const {
    return messages.added_bytes() - added_bytes_ > messages.max_bytes() / 4 && now >= not_before_;
  }
  void sent(const RecentMessages& messages, size_t subscribers, Instant now) {
    added_bytes_ = messages.added_bytes();
    not_before_ = now + kPausePerSubscriber * static_cast<int64_t>(subscribers);
  }

 private:
  uint64_t added_bytes_ = 0;  // at the last round
  Instant not_before_;
};

}  // namespace holdfast::node
