// Decides how long a command waits that had no room while other replies were taking the memory. Pure.
//
// Many clients that each read a large value must take turns. But a command that can never fit must get its error, however
// much other output there is.
#pragma once

#include <cstdint>

#include "common/time/clock.h"

namespace holdfast::node {

class RoomWait {
 public:
  static constexpr uint64_t kLeastOutput = uint64_t{4} << 20;
  static constexpr Seconds kWithoutProgress{10}, kInAll{60};

  explicit RoomWait(Instant now) : end_(now + kInAll) {}

  // Call it after each failed attempt. `output` waits for clients to read it. Returns false if the command must fail.
  bool begin(uint64_t output, Instant now) {
    output_ = output;
    stalled_at_ = now + kWithoutProgress;
    return output >= kLeastOutput && now < end_;
  }
  // Returns whether it is time for the next attempt.
  bool is_over(uint64_t output, Instant now) {
    if (output <= output_ / 4 * 3) return true;
    if (now >= stalled_at_) end_ = now;
    return now >= end_;
  }

 private:
  Instant end_;
  Instant stalled_at_{};
  uint64_t output_ = 0;
};

}  // namespace holdfast::node
