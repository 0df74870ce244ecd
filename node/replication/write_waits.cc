#include "node/replication/write_waits.h"

#include <fmt/format.h>

namespace holdfast::node {

std::string WriteWaits::info() const {
  return fmt::format(
      "write_wait_disk_ms:{}\r\nwrite_wait_voters_ms:{}\r\nwrite_wait_cpu_ms:{}\r\nwrite_slow_for_ms:{}\r\n",
      disk.count(), voters.count(), cpu.count(), slow_for.count());
}

}  // namespace holdfast::node
