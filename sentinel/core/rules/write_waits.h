// How long a node's writes wait, as a Holdfast node reports it in INFO. Pure.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/time/clock.h"
#include "sentinel/model/sickness.h"

namespace holdfast::sentinel {

struct WriteWaits {
  static constexpr Millis kSlow{250};     // the node counts longer waits as slow
  static constexpr Millis kWindow{2000};  // it reports the longest wait of this period

  bool reported = false;  // Redis, Valkey and Holdfast 0.4 do not report them
  Millis disk{0}, voters{0}, cpu{0};
  Millis slow_for{0};          // without a break
  bool held_for_disk = false;  // a primary accepts no writes, because its disk hangs

  bool are_slow() const { return slow_for > Millis(0); }
  Millis on_own_host() const { return std::max(disk, cpu); }
  Sickness::Cause cause() const;
  Millis of(Sickness::Cause cause) const;
  // Returns whether the disk hangs, or has been slow for long enough to make the node a poor successor.
  bool disk_is_sick() const;
};

// Takes one line of INFO. Ignores other fields and malformed values.
void parse_write_wait(WriteWaits& waits, std::string_view key, std::string_view value);

}  // namespace holdfast::sentinel
