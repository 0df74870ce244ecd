// Decides when this sentinel alone considers an instance down (SDOWN). Pure.
//
// Silence is measured from the first PING without an acceptable reply: +PONG, -LOADING or -MASTERDOWN, by which a process
// shows that it is alive and will serve again. So no pause that is shorter than down-after counts as down. An instance
// that closes its connection is measured from its last such reply; being refused one does not restart the measurement.
#pragma once

#include <optional>

#include "sentinel/model/reply.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

bool acceptable_ping_reply(const Reply& reply);
// A node whose disk hangs rejects PING so that Redis's sentinels replace it. Here that reply counts as +PONG, because an
// ordinary failover could lose writes, and would repeat if all disks hang. Such a node is left to sick_watch.h.
bool reports_hung_disk(const Reply& reply);

struct DownEvidence {
  std::optional<Instant> silent_since;  // nothing: it owes no reply
  Millis down_after{0};
  // Only of an instance that should be the primary:
  std::optional<Instant> reports_replica_since;
  std::optional<Instant> rebooted_since;
  Millis reboot_down_after{0};
  // fast-down: since when it has refused connections, while its replicas have lost their links to it.
  std::optional<Instant> crashed_since;
  // Since when a node of another group has answered at its address.
  std::optional<Instant> taken_since;
};

// How long a primary may report the role of a replica, in addition to down-after. If a newer configuration exists, a
// hello tells this sentinel of it well within that time.
inline constexpr Millis kWrongRoleGrace{4000};

// Returns the first moment at which the evidence means "down". The instance is down if that is not in the future.
Instant down_from(const DownEvidence& evidence);

}  // namespace holdfast::sentinel
