#include "node/cluster/core/holds.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

constexpr Nanos kBetweenPermits = Seconds(1);  // each is good for one sync, which may fail

// A backup wins only where Redis, which does not hand over at shutdown, would still have this node as the primary.
void judge_restore(Step& step, const Peer& primary) {
  Shared& s = step.s;
  std::optional<Instant>& since = s.holding.restoring_since;
  if (!since) {
    if (s.options.no_failover || step.around.successors_served >= s.timeout()) return;
    since = step.now;
    step.notify(Level::warning,
                "This node was given a backup after it had handed over at its shutdown. It becomes the primary again, "
                "so that the backup replaces the shard's data");
  }
  // The claim outlasts a cluster that is still starting, but not one that accepts writes without this node.
  if (primary.ok_since && step.due(std::max(*primary.ok_since, *since) + s.timeout())) s.holding.restore_failed = true;
}

bool may_sync(Step& step, const Peer& primary) {
  Shared& s = step.s;
  switch (step.around.hold) {
    case Hold::none:
      return false;
    case Hold::diverged:
      return true;
    case Hold::emptied:
      return s.data != DataOf::primary;  // the cluster has named another primary since the last sync
    case Hold::restore:
      judge_restore(step, primary);
      return !s.holding.restores();
  }
  return false;
}

}  // namespace

void watch_hold(Step& step) {
  Shared& s = step.s;
  Holding& holding = s.holding;
  const Member& me = s.table.myself();
  const auto primary = me.primary ? s.peers.find(*me.primary) : s.peers.end();
  if (primary == s.peers.end() || step.around.link_up) {
    holding = {};
    return;
  }
  const Member& member = *primary->second.member;
  if (holding.hold != step.around.hold) {
    holding.hold = step.around.hold;
    holding.next_permit = step.now;
    if (rescues_data(step)) {
      step.notify(Level::warning,
                  fmt::format("Primary {} has restarted without its data. This replica keeps its own, and takes over "
                              "if it may. CLUSTER FAILOVER FORCE makes it take over, and CLUSTER REPLICATE {} discards "
                              "its data",
                              shown(member), member.id.view()));
    }
  }
  if (!may_sync(step, primary->second)) return;
  // This replica may be about to take over, and needs its data for that.
  if (s.is_down(member) || member.is_replica() || primary->second.unready || s.manual.ends) return;
  if (!step.due(holding.next_permit)) return;
  holding.next_permit = step.now + kBetweenPermits;
  step.due(holding.next_permit);
  step.actions.permit_sync = true;
}

bool rescues_data(const Step& step) { return step.around.hold == Hold::emptied && step.s.data == DataOf::primary; }

}  // namespace holdfast::cluster
