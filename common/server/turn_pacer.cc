#include "common/server/turn_pacer.h"

#include <cmath>
#include <utility>

namespace holdfast::server {

namespace {

constexpr Millis kWindow{10};
constexpr int kTurnsPerRequest = 4;       // At least so many intervals fit between two requests of the busiest client.
constexpr int kMinBatch = 4;              // An interval must be long enough to collect so many reads.
constexpr int kHandoffsPerInterval = 10;  // A longer interval would save less than a tenth of the executor's time.
constexpr Micros kMinPause{20};           // A shorter pause costs more than it saves.

constexpr double kRequiredGain = 0.04;   // Without more throughput, pauses only add latency.
constexpr double kLargestChange = 0.25;  // A larger one has another cause.
constexpr double kAveragedChanges = 16;

// A trial is a window that makes the choice that seems worse. The worse it seems, the more it costs, and the rarer it is.
double windows_per_trial(double gain) { return 8 + 250 * std::abs(gain - kRequiredGain); }

}  // namespace

Nanos TurnPacer::end_turn(Instant now, Nanos max_interval) {
  if (!std::exchange(has_read_, false)) return Nanos(0);
  ++window_.turns;
  if (now - window_.began >= kWindow) next_window(now, max_interval);
  // Idle time, background work and the turn itself all count toward the interval, so a saturated executor never pauses.
  Nanos pause = std::min(window_.interval, max_interval) - std::max(now - resumed_, Nanos(0));
  if (pause < kMinPause) pause = Nanos(0);
  resumed_ = now + pause;
  return pause;
}

void TurnPacer::next_window(Instant now, Nanos max_interval) {
  const Nanos length = now - window_.began;
  crowded_ = std::cmp_greater_equal(window_.reads / window_.reads_of_busiest, kMinBatch * kTurnsPerRequest);
  compare_throughput(length);
  const bool helpful = gain_ > kRequiredGain, trial = window_.number - last_trial_ >= windows_per_trial(gain_);
  if (trial) last_trial_ = window_.number;
  const Nanos interval = helpful != trial ? choose_interval(length, max_interval) : Nanos(0);
  window_ = {.number = window_.number + 1, .began = now, .interval = interval};
}

// Pacing raises the throughput if CPU time limits it, and lowers it if round trips do. Only a comparison tells which.
void TurnPacer::compare_throughput(Nanos length) {
  const bool paced = window_.interval > Nanos(0), interrupted = length > 2 * kWindow;
  const double rate = interrupted ? 0 : window_.reads / static_cast<double>(length.count());
  const double before = std::exchange(last_rate_, rate);
  if (std::exchange(was_paced_, paced) == paced || interrupted || before == 0) return;
  const double change = (paced ? rate / before : before / rate) - 1;
  gain_ += (std::clamp(change, -kLargestChange, kLargestChange) - gain_) / kAveragedChanges;
}

Nanos TurnPacer::choose_interval(Nanos length, Nanos max_interval) const {
  const Nanos interval = std::min({max_interval, window_.handoffs / window_.turns * kHandoffsPerInterval,
                                   length / window_.reads_of_busiest / kTurnsPerRequest});
  return interval >= length / window_.reads * kMinBatch ? interval : Nanos(0);
}

}  // namespace holdfast::server
