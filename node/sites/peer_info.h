// What INFO shows about another site.
#pragma once

#include <cstdint>
#include <string>

#include "common/time/clock.h"

namespace holdfast::node::sites {

enum class PeerState : uint8_t { connecting, comparing, diverged, syncing, donating, catching_up, linked };

struct PeerInfo {
  std::string name;
  PeerState state = PeerState::connecting;
  std::string reason;        // why the site link is not working, and what an operator can do
  Millis silence{0};         // since the last packet or new report
  Millis clock_ahead_by{0};  // in the last packet, less its time in transit
  // How long this site's writes take to be merged and acknowledged by the peer. For a member that is not configured, it is
  // how long the current round has waited for that member.
  Millis lag{0};
  bool configured = true;  // It is named in a site-peer option.
  bool member = false;
  uint64_t protocol = 0;  // the negotiated version, or 0 without a site link
  size_t outbox_bytes = 0;
  bool takes_publications = false;
};

}  // namespace holdfast::node::sites
