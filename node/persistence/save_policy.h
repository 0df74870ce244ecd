// Decides when a save or a rewrite of the AOF is due. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "common/time/clock.h"

namespace holdfast::node {

// `save <seconds> <changes>`.
struct SavePoint {
  Seconds after{0};
  int64_t changes = 0;
  bool operator==(const SavePoint&) const = default;
};

struct SaveState {
  int64_t dirty = 0;                // changes since the last save
  Instant last_save;                // the last successful one, or the start
  std::optional<Instant> last_try;  // of a background save
  bool last_ok = true;
};

// Returns the first save point that requires a save now; null if there is none. After a failure the next try waits 5 seconds.
const SavePoint* due_save_point(std::span<const SavePoint> points, const SaveState& state, Instant now);

// auto-aof-rewrite-percentage and auto-aof-rewrite-min-size.
struct RewriteRule {
  int64_t percentage = 100;  // 0: never
  uint64_t min_bytes = 64 * 1024 * 1024;
};

// Returns the growth in percent since the last rewrite if it requires a rewrite by the rule.
std::optional<int64_t> due_rewrite_growth(const RewriteRule& rule, uint64_t base_bytes, uint64_t current_bytes);

// Delays automatic rewrites after failures, because each failed one leaves another increment behind: after three in a
// row by a minute, then twice as long each time, up to an hour.
class RewriteBackoff {
 public:
  void succeeded() { failures_ = 0; }
  void failed(Instant now) { ++failures_, last_failure_ = now; }
  bool allows(Instant now) const { return now >= last_failure_ + delay(); }
  Nanos delay() const;
  int failures() const { return failures_; }  // in a row

 private:
  int failures_ = 0;
  Instant last_failure_{};
};

}  // namespace holdfast::node
