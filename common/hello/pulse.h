// The messages by which a sentinel asks a silent node whether it is busy. See docs/internals/sentinel.md. Pure.
//
//   SLAVEOF PULSE <sentinel ID> <excused>     +PULSE <stamp> [<progress> <command> [<client>]]
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/run_id.h"
#include "common/time/clock.h"

namespace holdfast {

// Stamps are times on the node's monotonic clock.
struct PulseRequest {
  RunId sentinel;
  // The sentinel treats this primary as if it had replied to PING at this stamp. Zero if it promises nothing.
  Millis excused{0};
};

// Stands for the command while the executor waits for file operations. There is no client then.
inline constexpr std::string_view kBusyWithDisk = "disk-I/O";

struct Pulse {
  Millis stamp{0};
  std::string command{};  // empty unless the node is busy
  std::string client{};   // an address, or "master" for the replication stream
  uint64_t progress = 0;  // changes when the node finishes requests

  bool busy() const { return !command.empty(); }
};

inline Millis pulse_stamp(Instant now) { return std::chrono::floor<Millis>(now.time_since_epoch()); }

// Ignores the command's name, because it may have been renamed.
std::optional<PulseRequest> parse_pulse_request(std::span<const std::string_view> args);

std::string pulse_text(const Pulse& pulse);
std::optional<Pulse> parse_pulse(std::string_view text);

}  // namespace holdfast
