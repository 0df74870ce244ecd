#include "sentinel/core/rules/failure_detector.h"

#include <algorithm>

#include "common/hello/node_notice.h"

namespace holdfast::sentinel {

bool reports_hung_disk(const Reply& reply) { return reply.is_error() && reply.text == kHungDiskError; }

bool acceptable_ping_reply(const Reply& reply) {
  if (reply.type == Reply::Type::status) return reply.text == "PONG";
  if (reports_hung_disk(reply)) return true;
  return reply.is_error() && (reply.text.starts_with("LOADING") || reply.text.starts_with("MASTERDOWN"));
}

Instant down_from(const DownEvidence& evidence) {
  Instant from = evidence.silent_since ? *evidence.silent_since + evidence.down_after : Instant::max();
  if (evidence.reports_replica_since) {
    from = std::min(from, *evidence.reports_replica_since + evidence.down_after + kWrongRoleGrace);
  }
  if (evidence.rebooted_since && evidence.reboot_down_after > Millis(0)) {
    from = std::min(from, *evidence.rebooted_since + evidence.reboot_down_after);
  }
  if (evidence.crashed_since) from = std::min(from, *evidence.crashed_since);
  if (evidence.taken_since) from = std::min(from, *evidence.taken_since);
  return from;
}

}  // namespace holdfast::sentinel
