#include "sentinel/core/failover/role_fixer.h"

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/configuration_survey.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kAskAgain{500};  // peers that did not confirm our configuration are asked again
constexpr int kMaxDoublings = 3;
constexpr Millis kLeaderGoesFirst{1000};  // strict mode: who has led the failover gives the orders
constexpr Millis kOrderAgain{500};        // to the primary: it may have been loading its data

}  // namespace

// Waits for a while, because a newer configuration that has not reached us yet may be the cause. A node that reports to be
// a primary is told at once if the peers' answers rule that out and our own primary has reported since that it is one.
// Each order disconnects the node's clients. So one that did not help, because the node refused it, say, is repeated
// less and less often.
void RoleFixer::fix(Step& step, MonitoredPrimary& p) {
  if (p.failover->state != FailoverState::none) return;
  if (!p.is_strict()) keep_primary(step, p);
  if (!p.looks_sane(step.now, step.timings)) return;
  for (auto& [address, node] : p.replicas) {
    Node& replica = *node;
    RoleChange& change = FailoverWriter::role_change(replica);
    std::optional<Instant>& misplaced_since = change.misplaced_since;
    if (!misplaced_since || !replica.command.up() || !replica.info_current || !p.can_be_followed_by(replica)) continue;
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
    const bool answered = as_primary && p.node->info_at >= since && ConfigurationSurvey::is_newest_by_answers(p, since);
    if (as_primary && !answered && step.due(p.configurations_asked + kAskAgain)) ConfigurationSurvey::want(step, p);
    const bool confirmed = answered || (as_primary && step.due(since + step.timings.publish_period) &&
                                        ConfigurationSurvey::is_newest_by_hellos(step, p, since));
    if ((!waited && !confirmed) || !step.due(p.candidacy->next_attempt_at) || !step.due(change.next_order)) continue;
    orders_.follow_primary(step, p, replica);
    change.next_order = step.now + (4 << std::min(change.orders++, kMaxDoublings)) * step.timings.publish_period;
    misplaced_since = step.now;
    step.due(step.now + 4 * step.timings.publish_period);
    step.notify(as_primary ? Event::convert_to_slave : Event::fix_slave_config, p, replica);
  }
}

// The primary has restarted as a replica of a node with older data, because its conf file names an earlier primary. It must
// be told before it has copied that data. An operator's order to follow another node is left alone, unless the group waits
// for this node's data: a late order of a sentinel may have sent it to a replica of its own.
void RoleFixer::keep_primary(Step& step, MonitoredPrimary& p) {
  Node& node = *p.node;
  const Node* other = p.successor();
  if (other == nullptr || !node.info_current || !other->info_current) return;
  const Instant since = node.role_reported_since;
  const bool since_its_start = node.other_process_at ? *node.other_process_at == since : !p.seen_as_primary;
  const bool is_waited_for = p.data_wait->since.has_value();
  if ((!since_its_start && !is_waited_for) || !p.would_lose_data_to(*other, step.timings)) return;
  if (!ConfigurationSurvey::is_confirmed(p, since)) {
    if (p.configurations_asked < since || step.due(p.configurations_asked + kAskAgain))
      ConfigurationSurvey::want(step, p);
    return;
  }
  Instant& next_order = FailoverWriter::role_change(node).next_order;
  if (!step.due(next_order)) return;
  orders_.promote(step, p, node);
  next_order = step.now + kOrderAgain;
  step.due(next_order);
}

// The clients of an old primary whose disk fails are sent away though it keeps its role: else they stay there and get
// errors, and lose what they write once the disk is well. Once for each configuration, because other sentinels are
// disconnected too.
void RoleFixer::on_info(Step& step, MonitoredPrimary& p, Node& node) {
  RoleChange& change = FailoverWriter::role_change(node);
  std::optional<Instant>& misplaced_since = change.misplaced_since;
  if (p.is_primary_itself(node)) return;
  if (node.refuses_writes && node.info.role == Role::primary && !node.belongs_to_other_group &&
      change.clients_closed != *p.config_epoch) {
    change.clients_closed = *p.config_epoch;
    orders_.close_clients(step, p, node);
  }
  const bool fenced = p.is_strict() && node.info.strict && node.info.strict->state == StrictInfo::State::fenced;
  if ((p.follows_primary(node) && !fenced) || !node.info.role || node.belongs_to_other_group) {
    misplaced_since.reset();
    change.next_order = Instant{};
    change.orders = 0;
  } else if (!misplaced_since) {
    misplaced_since = step.now;
    if (node.info.role == Role::primary) {  // what fix() needs to know
      ConfigurationSurvey::want(step, p);
      NodeObserver::want_info(step, *p.node);
    }
  }
}

void RoleFixer::forget(Node& node) { FailoverWriter::role_change(node).misplaced_since.reset(); }

}  // namespace holdfast::sentinel
