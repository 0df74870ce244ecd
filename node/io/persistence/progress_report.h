// Tells of a long task while it goes on: a line in the log, which is systemd's status as well, every few seconds.
// Executor thread only.
#pragma once

#include <string>
#include <string_view>

#include "common/time/clock.h"
#include "common/time/progress.h"

namespace holdfast::node {

class ProgressReport {
 public:
  void begin(Instant now) { last_ = now; }
  // Returns whether it is time for a line.
  bool due(Instant now) const { return now - last_ >= kPeriod; }
  void tell(Instant now, std::string_view line);
  void end();  // the task is over, or will not be heard of again

 private:
  static constexpr Seconds kPeriod{5};
  Instant last_;
  bool told_ = false;
};

// Returns a line about a snapshot: "<what>: 12.0 % of 345 keys, about 5 s left".
std::string saving_text(std::string_view what, const Progress& keys);

}  // namespace holdfast::node
