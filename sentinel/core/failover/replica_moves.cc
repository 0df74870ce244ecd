#include "sentinel/core/failover/replica_moves.h"

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kFormerPrimaryRetry{500};

// A replica whose disk hangs may never finish its sync, and must not keep the others waiting.
bool takes_sync_slot(const Node& replica) {
  return !replica.role_change->former_primary && !replica.info.waits.disk_is_sick();
}

size_t moving_now(const MonitoredPrimary& p) {
  size_t moving = 0;
  for (const auto& [address, replica] : p.replicas) {
    const RoleChange& change = *replica->role_change;
    const bool moves = change.reconf == Reconf::sent || change.reconf == Reconf::inprog;
    if (moves && !replica->s_down && !replica->busy && takes_sync_slot(*replica)) ++moving;
  }
  return moving;
}

// Returns whether the node has to be told of this epoch of a group in strict mode: it is fenced, or follows the last one's primary.
bool is_behind_epoch(const MonitoredPrimary& p, const Node& node) {
  const auto& info = node.info.strict;
  if (!p.is_strict() || !info) return false;
  return info->state != StrictInfo::State::following || Epoch{info->promised} < *p.config_epoch;
}

// The leader of a later epoch may have promoted this node, which would obey a SLAVEOF of any epoch.
bool knows_later_epoch(const MonitoredPrimary& p, const Node& node) {
  return group_id_of(node.info) == p.group.id && epoch_of(node.info) > p.config_epoch->value;
}

}  // namespace

// The former primary, if it is alive, moves first and does not count for parallel-syncs, because clients may still
// write to it. Who has not said on this connection what it is may be another group's by now.
void ReplicaMoves::move(Step& step, MonitoredPrimary& p) {
  if (p.failover->state != FailoverState::reconf_slaves) return;
  size_t moving = moving_now(p);
  // In strict mode writes wait for the voters, and hardly any needs a full sync.
  const size_t at_once = p.is_strict() ? SIZE_MAX : p.settings.parallel_syncs;
  const bool out_of_time = step.due(p.failover->state_since + p.settings.failover_timeout);
  bool all_done = true;
  for (auto& [address, node] : p.replicas) {
    Node& replica = *node;
    RoleChange& change = FailoverWriter::role_change(replica);
    if (!p.can_be_followed_by(replica) || replica.affiliation.is_stranger() || change.reconf == Reconf::done) continue;
    if (replica.busy && !change.former_primary) continue;  // the role fixer moves it later, like one that is down
    // A later epoch or a restore claim has to be decided first. The role fixer moves the node if it has lost.
    if (replica.affiliation.is_unproven() || knows_later_epoch(p, replica) ||
        (has_restore_claim(replica.info) && p.decision.kind != Decision::Kind::keep))
      continue;
    const bool in_place =
        p.follows_primary(replica) && replica.info.link_up && replica.info_current && !is_behind_epoch(p, replica);
    if (in_place && !change.former_primary && change.reconf == Reconf::none) continue;
    if (change.reconf == Reconf::sent && step.due(change.reconf_at + step.timings.replica_reconf_timeout)) {
      change.reconf = Reconf::none;
      if (takes_sync_slot(replica)) --moving;
      step.notify(Event::slave_reconf_sent_timeout, p, replica);
    }
    if (change.reconf == Reconf::inprog && replica.info.waits.disk_is_sick()) continue;  // it syncs when it can
    all_done = false;
    if (change.reconf != Reconf::none || !may_command(replica) || !replica.info_current) continue;
    if (!out_of_time && !change.former_primary && moving >= at_once) continue;
    orders_.follow_primary(step, p, replica);
    change.reconf = Reconf::sent;
    change.reconf_at = step.now;
    if (takes_sync_slot(replica)) ++moving;
    step.notify(Event::slave_reconf_sent, p, replica);
    step.due(step.now + step.timings.replica_reconf_timeout);
  }
  if (!all_done && !out_of_time) return;
  if (!all_done) step.notify(Event::failover_end_for_timeout, p);
  step.notify(Event::failover_end, p);
  end(p);
  step.look_again();
}

void ReplicaMoves::on_info(Step& step, const MonitoredPrimary& p, Node& node) {
  if (p.failover->state != FailoverState::reconf_slaves || !p.follows_primary(node)) return;
  if (is_behind_epoch(p, node)) return;
  RoleChange& change = FailoverWriter::role_change(node);
  if (change.reconf == Reconf::sent) {
    change.reconf = Reconf::inprog;
    step.notify(Event::slave_reconf_inprog, p, node);
  }
  if (change.reconf == Reconf::inprog && node.info.link_up) {
    change.reconf = Reconf::done;
    step.notify(Event::slave_reconf_done, p, node);
  }
}

// Repeats the order soon if a former primary refused it, as it does while it is executing FAILOVER.
void ReplicaMoves::refused(const Step& step, Node& node) {
  RoleChange& change = FailoverWriter::role_change(node);
  if (!change.former_primary || change.reconf != Reconf::sent) return;
  change.reconf_at = step.now + kFormerPrimaryRetry - step.timings.replica_reconf_timeout;
}

void ReplicaMoves::end(MonitoredPrimary& p) {
  FailoverWriter::failover(p) = Failover{};
  for (auto& [address, replica] : p.replicas) {
    RoleChange& change = FailoverWriter::role_change(*replica);
    change.reconf = Reconf::none;
    change.former_primary = false;
  }
}

}  // namespace holdfast::sentinel
