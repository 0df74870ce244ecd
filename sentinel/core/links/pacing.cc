#include "sentinel/core/links/pacing.h"

#include <algorithm>

namespace holdfast::sentinel {

namespace {

constexpr Millis kGrid{50};
constexpr Millis kCoarsePeriod{500};
constexpr int kMaxHandshakeDoublings = 3;

}  // namespace

Millis connect_timeout(Millis down_after) { return std::clamp(down_after / 2, Millis(200), Millis(2000)); }

Nanos patience(const Link& link, Millis timeout) {
  // On an overloaded machine, abandoning each handshake after the same time only adds work, and no link ever comes up.
  if (link.shakes_hands) return timeout * (1 << std::min(link.abandoned_handshakes, kMaxHandshakeDoublings));
  if (!link.round_trip) return timeout;
  return std::min<Nanos>(timeout, std::max<Nanos>(Millis(500), 4 * *link.round_trip));
}

Instant next_send(Instant last, Millis period) {
  const Instant exact = last + period;
  return period < kCoarsePeriod ? exact : exact - exact.time_since_epoch() % kGrid;
}

Instant next_beside_ping(const Link& link, Instant last, Millis period, Millis ping_period, Instant now) {
  const Instant next = next_send(last, period);
  const bool ping_due = next_send(link.last_ping_sent, ping_period) <= now;
  return ping_due && next < next_send(now, ping_period) ? std::min(next, now) : next;
}

}  // namespace holdfast::sentinel
