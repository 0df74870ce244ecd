// The relations between the parts of the sentinel's state that hold between two events.
#include <algorithm>

#include "sentinel/core/machine.h"
#include "sentinel/core/sentinel.h"

namespace holdfast::sentinel {

namespace {

Result<> check_instances(const MonitoredPrimary& p, const RunId& own_id) {
  if (!p.has_primary() && !p.joined) return fail("{} has no primary, although it is not a joined group", p.name);
  for (const auto& [address, replica] : p.replicas) {
    if (replica->address != address) return fail("a replica of {} is listed under another address", p.name);
    if (address == p.node->address) return fail("the primary of {} is also one of its replicas", p.name);
  }
  for (const auto& [id, view] : p.peers) {
    if (view.peer == nullptr || view.peer->id != id) return fail("a peer of {} is listed under another ID", p.name);
    if (id == own_id) return fail("the sentinel counts itself twice for {}", p.name);
  }
  return {};
}

Result<> check_failover(const MonitoredPrimary& p, Epoch current_epoch) {
  if (*p.config_epoch > current_epoch) return fail("the config epoch of {} is above the current epoch", p.name);
  const Failover& failover = *p.failover;
  if (!failover.before_promotion()) return {};
  if (failover.epoch > current_epoch) return fail("the failover of {} has an epoch from the future", p.name);
  if (failover.epoch <= *p.config_epoch) return fail("the failover of {} would not raise its config epoch", p.name);
  const auto is_chosen = [&](const auto& entry) { return entry.second.get() == failover.promoted; };
  if (failover.promoted != nullptr && failover.promoted != p.node.get() &&
      std::ranges::none_of(p.replicas, is_chosen)) {
    return fail("the failover of {} promotes a node that has been dropped", p.name);
  }
  return {};
}

}  // namespace

Result<> Sentinel::check_invariants() const {
  for (const auto& [name, primary] : machine_->shared().primaries) {
    if (auto checked = check_instances(*primary, machine_->shared().setup.run_id); !checked) return checked;
    if (auto checked = check_failover(*primary, current_epoch()); !checked) return checked;
  }
  return {};
}

}  // namespace holdfast::sentinel
