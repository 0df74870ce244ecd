// Decides when the proxy gives up a connection to a node that it has not heard from. Pure.
//
// TCP doubles the time between its retransmissions, so a connection can stall for as long after a partition as during it.
// A new connection works immediately, but a resume fails a WATCH and repeats the login. So clients keep their links through
// a partition, and only those that are still stalled after it get new ones.
#pragma once

#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

struct LinkSilence {
  // How long the node's host may leave packets unacknowledged. A stalled process is for the sentinels.
  static constexpr Seconds kPatience{15};
  static constexpr Seconds kProbePatience{3};  // for greetings and the proxy's own link, which cost nothing to replace
  // Keepalive ends a connection after 13 s, or 5 s for a probe.
  static constexpr int kKeepaliveSeconds = 7, kProbeKeepaliveSeconds = 2;

  static constexpr Seconds kHeartbeat{5};  // of an idle link
  static constexpr Seconds kBackedOff{7};  // TCP retransmits after about 6.5 s, and then after 13 s and 26 s

  Nanos unheard{}, unanswered{};  // since the last frame, and since a request that expects a prompt reply
  bool retransmits = false;       // at the proxy's end

  // Returns whether to replace the link now that a partition has ended.
  bool outlasts_partition() const {
    return unheard >= kHeartbeat + kBackedOff || (unanswered >= kBackedOff && (retransmits || unheard >= kBackedOff));
  }
};

}  // namespace holdfast::sentinel::proxy
