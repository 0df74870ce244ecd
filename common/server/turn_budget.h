// Decides when a turn has executed commands for long enough. Only CPU time counts, so that a stall of the process does
// not change the order of requests.
#pragma once

#include "common/time/clock.h"

namespace holdfast::server {

class TurnBudget {
 public:
  static constexpr Millis kLimit{100};

  // Reading the CPU clock takes a system call, so a reading serves all turns that begin soon after it.
  void begin(Instant now) {
    if (now < next_reading_) return;
    next_reading_ = now + kLimit / 2;
    cpu_before_ = thread_cpu_time();
  }
  bool is_spent(Nanos elapsed) const { return elapsed >= kLimit && thread_cpu_time() - cpu_before_ >= kLimit; }

 private:
  Instant next_reading_;
  Nanos cpu_before_{0};
};

}  // namespace holdfast::server
