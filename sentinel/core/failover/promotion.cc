#include "sentinel/core/failover/promotion.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/primary_switch.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/monitored/group_state.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kOrderRetry{1000};       // a refused promotion order is sent again
constexpr Millis kRefusalPatience{2500};  // then another replica is tried, if there is one
constexpr Millis kNoReplicaPause{1000};
constexpr Millis kSlowReplicaWait{1000};
constexpr Millis kOptionalCatchUp{2000};

// Returns whether this failover is only for a primary that came back empty, and no replica has more data any longer.
bool nothing_left_to_save(const MonitoredPrimary& p) {
  return p.tenure.yielded && p.failover->needs_outage() && !p.node->s_down;
}

// Returns what the elected leader is to do, now that it has the members' latest INFO.
Decision leaders_choice(const Step& step, const MonitoredPrimary& p) {
  const Failover& failover = *p.failover;
  const auto promote = [](const Node* node) {
    return node == nullptr ? Decision{} : Decision{.kind = Decision::Kind::promote, .chosen = node->address};
  };
  if (const auto& target = failover.order_given.target)
    return promote(p.suitable_replica(*target, step.now, step.timings));
  const Decision& decision = p.decision;
  if (failover.cause == ElectionCause::dispute) {
    if (decision.kind == Decision::Kind::wait) return {};
    if (decision.kind != Decision::Kind::promote) return promote(p.node.get());
    return decision.cause != Decision::Cause::failure || p.o_down ? decision : Decision{};
  }
  if (decision.kind == Decision::Kind::promote) return decision;
  const Decision successor = choose_successor(state_of_group(p, step.now, step.timings));
  // The replicas of a living primary are compared at different moments, and the handover brings the chosen one up to date.
  return p.node->s_down ? successor : promote(p.node_at(successor.chosen));
}

// The primary itself can be the chosen node, and then it may count as down only for its role or its data.
bool has_failed(const MonitoredPrimary& p, const Node& chosen) {
  return chosen.s_down && (&chosen != p.node.get() || !chosen.command.up());
}

void give_up_on_replica(Step& step, MonitoredPrimary& p) {
  abort_failover(step, p, Event::failover_abort_slave_timeout, step.timings.candidate_step);
}

// Returns how long the selection should wait for this node's INFO from after the failure or the order.
Millis wait_for_info(const Step& step, const MonitoredPrimary& p, const Node& node) {
  const bool may_reply =
      node.command.up() ? node.has_requests(Request::Kind::info) : node.was_up && !node.refused_since;
  if (!may_reply || node.s_down || node.busy || node.info_at >= p.failover->fresh_after) return Millis(0);
  // A lagging replica would win against the old offset of one that has received every write since its last INFO.
  const bool may_be_best = p.tenure.failed && node.info.link_up && node.info.priority != 0 && p.may_promote(node);
  return may_be_best ? kSlowReplicaWait : step.timings.fresh_info_wait;
}

// Returns the replica that the primary has already handed over to, or null.
Node* heir_of(const Step& step, const MonitoredPrimary& p) {
  Node* heir = p.successor();
  if (heir == nullptr || heir->info.role != Role::primary || !heir->command.up()) return nullptr;
  const bool fresh = std::min(*heir->info_at, *p.node->info_at) >= p.failover->fresh_after;
  return fresh && p.may_promote(*heir) && !p.would_lose_data_to(*heir, step.timings) ? heir : nullptr;
}

// A primary that may not run FAILOVER, as with the ACL that Redis documents, would keep its role with a hung disk for ever.
// Returns whether it should be replaced like a dead one, as Redis would be. It has stopped acknowledging writes by then.
bool must_go_without_handover(const MonitoredPrimary& p) {
  const WriteWaits& waits = p.node->info.waits;
  return waits.held_for_disk && waits.disk >= p.settings.sick_limit();
}

// Other errors are temporary, and may mean that the primary is already handing over to another replica.
bool is_forbidden(const Handover& handover) {
  return handover.refused &&
         (handover.failure.starts_with("NOPERM") || handover.failure.starts_with("ERR unknown command"));
}

}  // namespace

void Promotion::drive(Step& step, MonitoredPrimary& p) {
  switch (p.failover->state) {
    case FailoverState::select_slave:
      return select(step, p);
    case FailoverState::send_failover:
      return begin_handover(step, p);
    case FailoverState::send_slaveof_noone:
      return order(step, p);
    case FailoverState::wait_promotion:
      return wait(step, p);
    case FailoverState::none:
    case FailoverState::wait_start:
    case FailoverState::reconf_slaves:
    case FailoverState::update_config:
      return;
  }
}

// Waits for the replicas' final offsets, but not for long. The time is measured from the second call, because the
// questions may have been held back until our state was on disk.
void Promotion::select(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  std::optional<Instant>& asked = failover.replicas_asked;
  if (!asked && step.due(failover.state_since + Millis(1))) asked = step.now;
  Millis wait = wait_for_info(step, p, *p.node);
  for (const auto& [address, replica] : p.replicas) wait = std::max(wait, wait_for_info(step, p, *replica));
  if (wait > Millis(0) && !(asked && step.due(*asked + wait))) return;
  if (nothing_left_to_save(p)) return abort_failover(step, p, Event::failover_abort_no_good_slave, Nanos(0));
  if (Node* heir = p.decision.kind == Decision::Kind::reaffirm ? nullptr : heir_of(step, p)) {
    failover.promoted = heir;
    step.notify(Event::selected_slave, p, *heir);
    return complete_handover(step, p);
  }
  if (failover.cause == ElectionCause::adoption)
    return abort_failover(step, p, Event::failover_abort_no_good_slave, Nanos(0));
  if (failover.cause == ElectionCause::sick && !p.node->sick) {
    return abort_failover(step, p, Event::failover_abort_coordinated, Nanos(0), " the master has recovered or failed");
  }
  const Decision choice = leaders_choice(step, p);
  Node* best = p.node_at(choice.chosen);
  if (best == nullptr) {
    abort_failover(step, p, Event::failover_abort_no_good_slave, kNoReplicaPause);
    FailoverWriter::candidacy(p).needs_replica_until =
        step.now + std::max<Nanos>(p.election_timeout(step.timings), 2 * p.settings.failover_timeout);
    return;
  }
  failover.promoted = best;
  failover.source = choice.source;
  // Such a replica is good enough as it is. It copies only from one whose disk hangs, which may never deliver a full sync.
  if (choice.cause == Decision::Cause::failure && p.was_linked_to_the_end(*best, step.timings) &&
      !p.lack_of(*best, step.timings)) {
    failover.skip_catch_up_at = step.now + kOptionalCatchUp;
  }
  step.notify(Event::selected_slave, p, *best);
  if (failover.is_forced() && !failover.source && PlannedHandover::is_possible(p, *best)) {
    enter(step, p, FailoverState::send_failover);
    return step.notify(Event::failover_state_send_failover, p, *best);
  }
  if (failover.order_given.coordinated) {
    const bool unlinked = PlannedHandover::is_supported(p, *best);
    return abort_failover(step, p, Event::failover_abort_coordinated, Nanos(0),
                          unlinked ? " the replica has no link to the master" : " the master cannot hand over");
  }
  enter(step, p, FailoverState::send_slaveof_noone);
  step.notify(Event::failover_state_send_slaveof_noone, p, *best);
}

void Promotion::begin_handover(Step& step, MonitoredPrimary& p) {
  handover_.begin(step, p);
  enter(step, p, FailoverState::wait_promotion);
  step.notify(Event::failover_state_wait_promotion, p, *p.failover->promoted);
}

void Promotion::end_handover(Step& step, MonitoredPrimary& p) {
  const Handover& handover = p.failover->handover;
  const std::string text = fmt::format(" {}", handover.failure);
  const Node& target = *p.failover->promoted;
  const bool keeps_sick_primary = p.failover->cause == ElectionCause::sick && is_forbidden(handover);
  if (keeps_sick_primary) p.sick_watch.note_forbidden_handover();
  if (p.failover->order_given.coordinated && !(keeps_sick_primary && must_go_without_handover(p))) {
    return abort_failover(step, p, Event::failover_abort_coordinated, step.timings.candidate_step, text);
  }
  step.notify(Event::failover_state_send_failover_end, p, target, text);
  if (handover.without_target) return give_up_on_replica(step, p);
  // Promotes the same replica, because the primary may have handed over to it after all.
  FailoverWriter::failover(p).handover = Handover{};
  enter(step, p, FailoverState::send_slaveof_noone);
  step.notify(Event::failover_state_send_slaveof_noone, p, target);
}

// A full copy may take any time. The failover is given up if the source is lost, or if nothing arrives.
bool Promotion::has_caught_up(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  Node& node = *failover.promoted;
  const Node* source = p.node_at(*failover.source);
  const bool follows = node.info.role == Role::replica && node.info.primary == *failover.source;
  const bool copies = follows && (node.info.syncing || node.info.loading);
  const bool skips = !node.info.loading && step.due(failover.skip_catch_up_at);
  if (skips || (source != nullptr && !copies && !has_newer_data(source->info, node.info))) {
    failover.source.reset();
    return true;
  }
  if (copies) failover.state_since = step.now;
  if (!may_command(node) || source == nullptr || source->s_down || source->affiliation.is_stranger() ||
      step.due(failover.state_since + p.settings.failover_timeout)) {
    give_up_on_replica(step, p);
    return false;
  }
  if (!failover.catch_up_sent) {
    step.notify(Event::catch_up, p, node, fmt::format(" #from {}", address_text(step.shown(source->address))));
  } else if (follows || !step.due(*failover.catch_up_sent + kOrderRetry)) {
    return false;
  }
  orders_.catch_up(step, p, node, *source);
  failover.catch_up_sent = step.now;
  return false;
}

void Promotion::order(Step& step, MonitoredPrimary& p) {
  Node& node = *p.failover->promoted;
  if (!node.command.up() || !node.info_current) {  // a new connection, perhaps to a new process: what does it hold?
    if (has_failed(p, node) || step.due(p.failover->state_since + p.settings.failover_timeout))
      give_up_on_replica(step, p);
    return;
  }
  if (p.failover->source && !has_caught_up(step, p)) return;
  if (!p.failover->catch_up_sent && nothing_left_to_save(p)) {
    return abort_failover(step, p, Event::failover_abort_no_good_slave, Nanos(0));
  }
  if (!p.may_promote_now(node, step.now, step.timings)) return give_up_on_replica(step, p);
  repeat_order(step, p, node);
  enter(step, p, FailoverState::wait_promotion);
  step.notify(Event::failover_state_wait_promotion, p, node);
}

void Promotion::repeat_order(Step& step, MonitoredPrimary& p, Node& node) {
  Failover& failover = FailoverWriter::failover(p);
  failover.order = orders_.promote(step, p, node);
  failover.order_at = step.now;
}

// Usually the reply to the order ends this state. If it was lost with its connection, INFO shows the outcome. Repeating
// the order does no harm if the node is a primary already.
void Promotion::wait(Step& step, MonitoredPrimary& p) {
  const Failover& failover = *p.failover;
  if (failover.handover.phase != Handover::Phase::none) {
    if (!handover_.goes_on(step, p)) end_handover(step, p);
    return;
  }
  Node& node = *failover.promoted;
  if (&node == p.node.get() && node.is_new_since(failover.started)) return give_up_on_replica(step, p);
  if (is_serving(node.info) && node.info_at && *node.info_at >= failover.order_at) return put_in_force(step, p);
  const bool refuses = node.role_change->refused_promotion && step.due(failover.state_since + kRefusalPatience) &&
                       p.best_replica(step.now, step.timings) != &node;
  if (refuses || has_failed(p, node) || step.due(failover.state_since + p.settings.failover_timeout)) {
    return give_up_on_replica(step, p);
  }
  const bool unanswered = node.has_requests(Request::Kind::change_role);
  const bool retry = !unanswered && node.command.up() && step.due(failover.order_at + kOrderRetry);
  if (!retry || !node.info_current) return;
  if (!p.may_promote_now(node, step.now, step.timings)) return give_up_on_replica(step, p);
  repeat_order(step, p, node);
}

// The new primary must still save its role and disconnect clients that consider it a replica. Neither is needed if our
// config file merely named one of its replicas as the primary.
void Promotion::complete_handover(Step& step, MonitoredPrimary& p) {
  FailoverWriter::failover(p).handover = Handover{};
  Node& promoted = *p.failover->promoted;
  if (may_command(promoted) && p.seen_as_primary) orders_.confirm_takeover(step, p, promoted);
  put_in_force(step, p);
}

void Promotion::on_role(Step& step, MonitoredPrimary& p, const Node& node, RequestId request, const Reply& reply) {
  Failover& failover = FailoverWriter::failover(p);
  if (failover.promoted != &node || failover.handover.phase == Handover::Phase::none) return;
  if (failover.handover.last_look == request) failover.handover.last_look = 0;
  step.touch(p);
  if (!may_command(node)) return;  // Another group's primary may have taken the target's address.
  if (reply.type != Reply::Type::array || reply.elements.empty() || reply.elements[0].text != "master") return;
  // After FAILOVER ABORT, the primary may acknowledge writes that the target does not get. If it has handed over after all,
  // its INFO shows that, and the outcome is adopted.
  if (failover.cause == ElectionCause::sick && failover.handover.phase == Handover::Phase::ending) return;
  complete_handover(step, p);
}

void Promotion::on_handover_answer(Step& step, MonitoredPrimary& p, RequestId request, const Reply& reply) {
  if (p.failover->handover.order == request) handover_.answered(step, p, reply);
}

bool Promotion::awaits(const MonitoredPrimary& p, const Node& node, RequestId order) {
  return p.failover->state == FailoverState::wait_promotion && p.failover->promoted == &node &&
         p.failover->order == order;
}

void Promotion::on_order_answer(Step& step, MonitoredPrimary& p, Node& node, const RoleOrders::Answer& answer) {
  FailoverWriter::failover(p).order = 0;
  FailoverWriter::role_change(node).refused_promotion = !answer.accepted;
  if (answer.accepted && answer.is_primary) put_in_force(step, p);
}

}  // namespace holdfast::sentinel
