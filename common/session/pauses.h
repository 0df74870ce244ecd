// Holds clients back for CLIENT PAUSE and other purposes: each purpose ends only its own pause, and the strictest pause
// applies. Executor thread only.
#pragma once

#include <array>
#include <cstdint>
#include <functional>

#include "common/net/timer.h"
#include "common/time/clock.h"

namespace holdfast::server {

enum class Pause : uint8_t {
  none,
  data,    // nothing changes by itself, and the handler decides which commands wait
  writes,  // no writes
  all,
};
enum class PausePurpose : uint8_t { client, shutdown, failover, fence, disk };

class Pauses {
 public:
  // Calls `eased` when less is paused than before.
  Pauses(boost::asio::io_context& io, const Clock& clock, std::function<void()> eased);

  // Begins a pause; Instant::max() is for ever. If the purpose has one already, the later end and the stricter mode
  // apply, as in Redis.
  void begin(Pause mode, Instant until, PausePurpose purpose);
  void end(PausePurpose purpose);
  Pause strictest() const { return strictest_; }

 private:
  struct Each {
    Pause mode = Pause::none;
    Instant until;
  };
  void update();

  const Clock& clock_;
  const std::function<void()> eased_;
  std::array<Each, 5> each_;  // by purpose
  Pause strictest_ = Pause::none;
  net::Timer timer_;
};

}  // namespace holdfast::server
