#include "common/server/turn_pacer.h"

#include <utility>

namespace holdfast::server {

namespace {

constexpr Millis kWindow{10};
constexpr int kTurnsPerRequest = 4;       // At least so many intervals fit between two requests of the busiest client.
constexpr int kMinBatch = 4;              // An interval must be long enough to collect so many reads.
constexpr int kHandoffsPerInterval = 10;  // A longer interval would save less than a tenth of the executor's time.
constexpr Micros kMinPause{20};           // A shorter pause costs more than it saves.

}  // namespace

Nanos TurnPacer::end_turn(Instant now, Nanos max_interval) {
  if (!std::exchange(has_read_, false)) return Nanos(0);
  ++window_.turns;
  if (const Nanos length = now - window_.began; length >= kWindow) {
    crowded_ = std::cmp_greater_equal(window_.reads / window_.reads_of_busiest, kMinBatch * kTurnsPerRequest);
    interval_ = choose_interval(length, max_interval);
    window_ = {.number = window_.number + 1, .began = now};
  }
  // Idle time, background work and the turn itself all count toward the interval, so a saturated executor never pauses.
  Nanos pause = std::min(interval_, max_interval) - std::max(now - resumed_, Nanos(0));
  if (pause < kMinPause) pause = Nanos(0);
  resumed_ = now + pause;
  return pause;
}

Nanos TurnPacer::choose_interval(Nanos length, Nanos max_interval) const {
  const Nanos interval = std::min({max_interval, window_.handoffs / window_.turns * kHandoffsPerInterval,
                                   length / window_.reads_of_busiest / kTurnsPerRequest});
  return interval >= length / window_.reads * kMinBatch ? interval : Nanos(0);
}

}  // namespace holdfast::server
