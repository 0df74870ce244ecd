#include "sentinel/core/failover/role_fixer.h"

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/observation/hearsay.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kAskAgain{500};  // peers that did not confirm our configuration are asked again
constexpr int kMaxDoublings = 3;
constexpr Millis kLeaderGoesFirst{1000};  // strict mode: who has led the failover gives the orders

// Returns whether an operator has sent a replica REPLICAOF NO ONE: this process has followed the present primary, and has
// no group ID from a sentinel's promotion. No client was sent there, and the operator needs time to reset the sentinels.
bool is_detached(const MonitoredPrimary& p, const Node& node) {
  const Instant since = p.predecessor ? p.predecessor->replaced_at : p.group.watched_since;
  return !p.joined && node.run_id && !group_id_of(node.info) && node.in_step_until > since &&
         node.other_process_at != node.role_reported_since;
}

// Returns whether waiting is costly. A second primary accepts writes. And when the primary of a joined group returns at
// a new address, its writes have no copy until the replicas have been told.
bool is_urgent(const MonitoredPrimary& p, const Node& node) {
  return (node.role_reported == Role::primary && !is_detached(p, node)) || (p.joined && !node.info.link_up);
}

}  // namespace

// Waits for a while, because a newer configuration that has not reached us yet may be the cause. A node that reports to be
// a primary is told at once if the peers' answers rule that out and our own primary has reported since that it is one.
// Each order disconnects the node's clients. So one that did not help, because the node refused it, say, is repeated
// less and less often.
void RoleFixer::fix(Step& step, MonitoredPrimary& p) {
  if (p.failover->state != FailoverState::none) return;
  if (!p.is_strict() && p.decision.kind != Decision::Kind::keep) return;
  if (!p.looks_sane(step.now, step.timings)) return;
  for (auto& [address, node] : p.replicas) {
    Node& replica = *node;
    RoleChange& change = FailoverWriter::role_change(replica);
    std::optional<Instant>& misplaced_since = change.misplaced_since;
    if (!misplaced_since || !may_command(replica) || !replica.info_current || !p.can_be_followed_by(replica)) continue;
    const bool as_primary = replica.role_reported == Role::primary;
    const Instant since = *misplaced_since;
    if (p.is_strict() && replica.info.strict) {  // the order has its epoch, so it cannot undo a newer one
      if (!step.due(since + kLeaderGoesFirst) || !step.due(change.next_order)) continue;
      orders_.follow_primary(step, p, replica);
      change.next_order = step.now + (1 << std::min(change.orders++, kMaxDoublings)) * kLeaderGoesFirst;
      step.due(change.next_order);
      step.notify(as_primary ? Event::convert_to_slave : Event::fix_slave_config, p, replica);
      continue;
    }
    const bool waited = step.due(since + 4 * step.timings.publish_period);
    const bool urgent = is_urgent(p, replica);
    const bool answered = urgent && p.node->info_at >= since && ConfigurationSurvey::is_newest_by_answers(p, since);
    if (urgent && !answered && step.due(p.configurations_asked + kAskAgain)) ConfigurationSurvey::want(step, p);
    const bool confirmed = answered || (as_primary && urgent && step.due(since + step.timings.publish_period) &&
                                        ConfigurationSurvey::is_newest_by_hellos(step, p, since));
    if ((!waited && !confirmed) || !step.due(p.candidacy->next_attempt_at) || !step.due(change.next_order)) continue;
    orders_.follow_primary(step, p, replica);
    change.next_order = step.now + (4 << std::min(change.orders++, kMaxDoublings)) * step.timings.publish_period;
    misplaced_since = step.now;
    step.due(step.now + 4 * step.timings.publish_period);
    step.notify(as_primary ? Event::convert_to_slave : Event::fix_slave_config, p, replica);
  }
}

// The clients of an old primary whose disk fails are sent away though it keeps its role: else they stay there and get
// errors, and lose what they write once the disk is well. Once for each configuration, because other sentinels are
// disconnected too.
void RoleFixer::on_info(Step& step, MonitoredPrimary& p, Node& node) {
  RoleChange& change = FailoverWriter::role_change(node);
  std::optional<Instant>& misplaced_since = change.misplaced_since;
  if (p.is_primary_itself(node)) return;
  // This node is about to be dropped. Asking the primary for INFO would bring it back at once, in an endless loop.
  if (node.affiliation.is_unproven() && !proves_membership(step, p, node)) return;
  if (node.refuses_writes && node.info.role == Role::primary && !node.affiliation.is_stranger() &&
      change.clients_closed != *p.config_epoch) {
    change.clients_closed = *p.config_epoch;
    orders_.close_clients(step, p, node);
  }
  const bool fenced = p.is_strict() && node.info.strict && node.info.strict->state == StrictInfo::State::fenced;
  if ((p.follows_primary(node) && !fenced) || !node.info.role || node.affiliation.is_stranger()) {
    misplaced_since.reset();
    change.next_order = Instant{};
    change.orders = 0;
  } else if (!misplaced_since) {
    misplaced_since = step.now;
    if (is_urgent(p, node)) {  // what fix() needs to know
      ConfigurationSurvey::want(step, p);
      NodeObserver::want_info(step, *p.node);
    }
  }
}

void RoleFixer::forget(Node& node) { FailoverWriter::role_change(node).misplaced_since.reset(); }

}  // namespace holdfast::sentinel
