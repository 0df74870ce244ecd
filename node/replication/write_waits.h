// How long this node's writes are waiting, and for what. WaitMeter measures it, and Admission publishes it beside the
// WriteStatus.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::node {

struct WriteWaits {
  // The longest wait of the last two seconds, including the current one.
  Millis disk{}, voters{}, cpu{};
  Millis slow_for{};  // how long writes have been slow without a break; zero if they are not

  bool disk_stalls = false;  // some file operation is overdue, so the executor must not start another
  bool disk_hangs = false;   // the AOF has kept writes waiting for so long that a primary holds new ones

  bool slow() const { return slow_for > Millis(0); }
  Millis longest() const { return std::max({disk, voters, cpu}); }
  std::string_view cause() const { return disk == longest() ? "disk" : voters == longest() ? "voters" : "CPU"; }
  std::string info() const;  // lines for INFO replication
};

}  // namespace holdfast::node
