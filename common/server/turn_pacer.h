// Decides whether the executor pauses between two turns, so that more requests share the cost of one turn's handoff: the AOF
// write, the sends to the replicas and the wakeups of the I/O threads. See "Pacing" in docs/internals/event-loop.md.
//
// It observes the traffic in short windows, and derives from each one the minimum interval between the turns of the next.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/time/clock.h"

namespace holdfast::server {

class TurnPacer {
 public:
  // Each client has one, which only the pacer uses.
  struct ClientCount {
    uint32_t window = 0;
    uint32_t reads = 0;
  };

  void count_read(ClientCount& client) {
    if (client.window != window_.number) client = {.window = window_.number};
    window_.reads_of_busiest = std::max(window_.reads_of_busiest, ++client.reads);
    ++window_.reads;
    has_read_ = true;
  }

  // Returns whether count_handoff() is worth the clock readings. With few clients, the pacer never pauses.
  bool wants_handoffs() const { return crowded_; }
  void count_handoff(Nanos took) { window_.handoffs += took; }

  // Returns how long to pause after the turn that ends now, which is less than or equal to `max_interval`.
  Nanos end_turn(Instant now, Nanos max_interval);

 private:
  struct Window {
    uint32_t number = 0;
    Instant began{};
    Nanos interval{0};  // 0: it is not paced
    uint32_t reads = 0, reads_of_busiest = 0;
    uint32_t turns = 0;  // that have read something
    Nanos handoffs{0};
  };

  void next_window(Instant now, Nanos max_interval);
  void compare_throughput(Nanos length);
  Nanos choose_interval(Nanos length, Nanos max_interval) const;

  Window window_;
  bool has_read_ = false;  // in this turn
  bool crowded_ = false;
  Instant resumed_{};  // after the previous turn and its pause

  uint32_t last_trial_ = 0;  // the number of the window before it
  bool was_paced_ = false;   // the previous window
  double last_rate_ = 0;     // of its reads; 0 if it is unsuitable for a comparison
  double gain_ = 0;          // a moving average of the relative change in throughput that pacing causes
};

}  // namespace holdfast::server
