// Sums up what clients have noticed each time links were lost, as in a failover. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "common/time/clock.h"
#include "sentinel/proxy/core/disconnect.h"

namespace holdfast::sentinel::proxy {

struct Interruption {
  Instant began;
  uint64_t resumed = 0;
  Nanos longest_pause{0};
  uint64_t recorded_replies = 0;
  uint64_t gave_up = 0;
  Nanos longest_futile_wait{0};  // of those clients
  std::array<uint64_t, kDisconnects.size()> disconnects{};

  // "212 clients waited up to 1.02 s, and 37 replies came from receipts. No client was disconnected."
  std::string text() const;
};

class Interruptions {
 public:
  static constexpr Millis kQuiet{500};  // losses that are closer together belong to one interruption

  void client_waits(Instant now);
  // Each waiting client ends in one of these two.
  // A client whose previous resumption belongs to the same interruption is counted once.
  void client_resumed(Nanos pause, uint64_t recorded_replies, std::optional<Instant> previous, Instant now);
  void client_gone(Instant now);
  void client_disconnected(Disconnect reason, Instant now);  // whether it has waited or not
  void client_gave_up(Nanos waited, Instant now);            // likewise

  // Returns an interruption that is over, once.
  std::optional<Interruption> take_finished(Instant now);

 private:
  Interruption& current(Instant now);

  std::optional<Interruption> current_;
  uint64_t waiting_ = 0;
  Instant last_event_;
};

}  // namespace holdfast::sentinel::proxy
