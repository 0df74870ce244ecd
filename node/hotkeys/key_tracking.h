// The tracking session that HOTKEYS START begins, with Redis's rules for what counts. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "common/time/clock.h"
#include "node/hotkeys/key_name.h"
#include "node/hotkeys/ranking.h"

namespace holdfast::node::hotkeys {

struct TrackingOptions {
  bool cpu = false, net = false;
  int64_t count = 10;
  int64_t seconds = 0;  // 0: until it is stopped
  int64_t sample_ratio = 1;
  std::vector<bool> slots;  // whether each slot is selected; empty: all are
};

// The clocks at the start or the end of a session.
struct ClockReading {
  Instant now;
  int64_t unix_ms = 0;
  Micros user{0}, system{0};  // of the process
};

class KeyTracking {
 public:
  struct Totals {
    Cost all, selected, sampled;  // Each is a part of the one before it.
    uint64_t key_bytes = 0;       // This is less than the sampled bytes by what division among keys rounds off.
    Nanos overhead{0};
  };

  KeyTracking(TrackingOptions options, const ClockReading& start, uint64_t seed)
      : options_(std::move(options)), start_(start), random_(seed) {}

  // Records a command that has keys. Its cost is divided evenly among them, and keys of different databases are not told apart.
  void record(const Cost& cost, unsigned slot, const UsedKeys& keys);
  void add_overhead(Nanos time) { totals_.overhead += time; }
  bool is_due(Instant now) const { return options_.seconds != 0 && now - start_.now >= Seconds(options_.seconds); }
  void stop(const ClockReading& end) { end_ = end; }

  bool active() const { return !end_; }
  const TrackingOptions& options() const { return options_; }
  const ClockReading& start() const { return start_; }
  const std::optional<ClockReading>& end() const { return end_; }
  const Totals& totals() const { return totals_; }
  const Ranking<KeyName>& keys() const { return keys_; }

 private:
  TrackingOptions options_;
  ClockReading start_;
  std::optional<ClockReading> end_;
  SeededRandom random_;
  Totals totals_;
  Ranking<KeyName> keys_;
};

}  // namespace holdfast::node::hotkeys
