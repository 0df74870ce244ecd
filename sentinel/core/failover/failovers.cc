#include "sentinel/core/failover/failovers.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "sentinel/core/failover/elections.h"
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/failover/strict_advice.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/failover/twin_voters.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/peers/twins.h"
#include "sentinel/core/rules/keeper_id.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kUnsavedPause{1000};
constexpr std::string_view kInProgress = "INPROG Failover already in progress";

// Returns whether another failover rules out an order. ACCEPT-LOSS is possible only if that one cannot succeed.
bool is_in_the_way(const MonitoredPrimary& p, ElectionCause cause) {
  const Failover& failover = *p.failover;
  const std::optional<PendingOrder>& pending = p.candidacy->pending_order;
  if (cause != ElectionCause::accepted_loss || !is_protected(p)) return failover.before_promotion() || pending;
  if (pending && pending->cause == cause) return true;
  return failover.before_promotion() && (failover.cause == cause || failover.state > FailoverState::select_slave);
}

bool can_vote(const PeerView& view) { return view.peer->link.up() && !view.s_down; }

size_t reached_sentinels(const MonitoredPrimary& p) {
  return 1 + static_cast<size_t>(std::ranges::count_if(p.peers | std::views::values, can_vote));
}

// Returns an error for the operator if too few sentinels can be reached to elect a leader.
Result<> votes_can_be_had(const Step& step, const MonitoredPrimary& p) {
  const size_t needed = Roster(p).majority(), reached = reached_sentinels(p);
  if (reached >= needed) return {};
  std::string others;
  for (const auto& [id, view] : p.peers) {
    const Endpoint at = step.shown(view.peer->address);
    if (!can_vote(view)) others += fmt::format("{}{} {}", others.empty() ? "" : ", ", at.host, at.port);
  }
  if (p.voters() > p.peers.size() + 1) {  // members of a joined group have not been found
    for (const Endpoint& at : p.joined->unfound_sentinels)
      others += fmt::format("{}{} {}", others.empty() ? "" : ", ", at.host, at.port);
  }
  if (others.empty()) {
    return fail(
        "NOQUORUM A failover needs the votes of {} of the {} sentinels, and {} can be reached. Start another of them, or "
        "restart the remaining members with a lower group-size",
        needed, p.voters(), reached);
  }
  return fail(
      "NOQUORUM A failover needs the votes of {} of the {} sentinels, and {} can be reached. Start another of them, or "
      "drop each that is gone for good (SENTINEL FORGET {} ip port): {}",
      needed, p.voters(), reached, p.name, others);
}

}  // namespace

void Failovers::begin(const Step& step, MonitoredPrimary& p, const PersistentPrimary& saved) {
  FailoverWriter::config_epoch(p) = saved.config_epoch;
  FailoverWriter::strict(p).record = saved.record;
  FailoverWriter::strict(p).loss_told = saved.config_epoch;
  if (saved.record) FailoverWriter::strict(p).keeper = keeper_id_in(*saved.record, step.setup.run_id).value_or(RunId());
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.vote.epoch = saved.leader_epoch;
  candidacy.next_attempt_at = candidacy.needs_replica_until = step.now;
}

void Failovers::reset(MonitoredPrimary& p, Instant now) {
  FailoverWriter::failover(p) = Failover{};
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  FailoverWriter::data_wait(p) = {};
  candidacy = Candidacy{.vote = candidacy.vote, .next_attempt_at = now, .needs_replica_until = now};
}

void Failovers::lead(Step& step, MonitoredPrimary& p) {
  if (p.abstains()) {
    if (p.failover->before_promotion()) abort_failover(step, p, Event::failover_abort_not_elected, Nanos(0));
    // A twin may give promises under the same keeper ID, so this sentinel can only return as a new keeper.
    if (p.is_strict() && p.strict->record->has_keeper(p.strict->keeper)) {
      FailoverWriter::strict(p).keeper = new_keeper_id(step.setup.run_id, step.random);
      step.save();
    }
    return;
  }
  consider_election(step, p);
  if (p.failover->state != FailoverState::wait_start) {
    return p.failover->succession ? fencing_.drive(step, p) : promotion_.drive(step, p);
  }
  if (!wins_election(step, p)) return;
  step.notify(Event::elected_leader, p);
  if (const FailoverOrder& order = p.failover->order_given;
      p.failover->cause == ElectionCause::sick && order.target && p.node->sick) {
    const Node* target = p.node_at(*order.target);
    if (target != nullptr) step.notify(Event::sick_handover, p, *target, " #the primary's " + describe(*p.node->sick));
  }
  enter(step, p, FailoverState::select_slave);
  step.notify(Event::failover_state_select_slave, p);
  if (p.failover->succession) Fencing::begin(step, p);
}

void Failovers::place_nodes(Step& step, MonitoredPrimary& p) {
  moves_.move(step, p);
  if (p.abstains()) return;
  fixer_.fix(step, p);
  group_orders_.give(step, p);
}

Result<> Failovers::check_strict_order(const MonitoredPrimary& p, ElectionCause cause, const FailoverOrder& order) {
  if (is_in_the_way(p, cause)) return fail("{}", kInProgress);
  if (auto takes_part = check_participation(p); !takes_part) return takes_part;
  if (reached_sentinels(p) < Roster(p).majority()) return fail("NOQUORUM Too few sentinels can be reached");
  return Fencing::is_possible(p, cause, order);
}

// This needs an election too. Otherwise two configurations could have the same epoch.
Result<> Failovers::order(Step& step, MonitoredPrimary& p, ElectionCause cause, FailoverOrder order) {
  if (is_in_the_way(p, cause)) return fail("{}", kInProgress);
  if (auto takes_part = check_participation(p); !takes_part) return takes_part;
  // Without a majority, a joined group has no nodes yet that could be named.
  if (auto votes = votes_can_be_had(step, p); !votes && !p.has_primary()) return votes;
  if (order.target) order.target = step.known(*order.target);
  if (const Node* target = order.target ? p.node_at(*order.target) : nullptr;
      target != nullptr && target->affiliation.is_unlisted()) {
    return fail("NOGOODSLAVE That replica is not in group-members, so it cannot be promoted");
  }
  const bool names_primary = order.accepts_loss && order.target == p.node->address;  // which has lost data itself
  if (order.target && !p.replicas.contains(*order.target) && !names_primary) {
    return fail("ERR No such replica with that address");
  }
  if (is_protected(p)) {
    if (auto votes = votes_can_be_had(step, p); !votes) return votes;
    if (const auto possible = check_strict_order(p, cause, order); !possible) {
      const std::string advice = p.strict->missing.empty() ? "" : strict_advice(p, step.now);
      return advice.empty() ? possible : fail("{}. {}", possible.error().text, advice);
    }
    if (p.failover->before_promotion())
      abort_failover(step, p, Event::failover_abort_no_good_slave, Nanos(0), " #ACCEPT-LOSS has cancelled it");
    stand_for_election(step, p, cause, std::move(order));
    step.touch(p);
    return {};
  }
  if (order.accepts_loss) return fail("ERR ACCEPT-LOSS is for groups in strict mode. Leave it out");
  const Node* chosen = order.target ? p.suitable_replica(*order.target, step.now, step.timings)
                                    : p.best_replica(step.now, step.timings, true);
  if (chosen == nullptr) return fail("NOGOODSLAVE No suitable replica to promote");
  if (order.coordinated && !PlannedHandover::is_supported(p, *chosen)) {
    return fail("ERR No coordinated failover: the master is down, or it or the replica does not support FAILOVER");
  }
  if (auto votes = votes_can_be_had(step, p); !votes) return votes;
  stand_for_election(step, p, cause, std::move(order));
  step.touch(p);
  return {};
}

void Failovers::save_failed(Step& step) {
  for (auto& [name, p] : step.primaries) {
    FailoverWriter::role_change(*p->node).record_reported.clear();  // what it was to be told is not true yet
    if (!p->failover->before_promotion()) continue;
    abort_failover(step, *p, Event::failover_abort_not_elected, kUnsavedPause);
  }
}

void Failovers::on_info(Step& step, MonitoredPrimary& p, Node& node, bool new_process) {
  if (new_process) {
    RoleChange& change = FailoverWriter::role_change(node);
    change.extras = {};
    change.next_order = Instant{};
    change.orders = 0;
    change.group_told.reset();
  }
  if (&node != p.node.get()) {
    fixer_.on_info(step, p, node);
    ReplicaMoves::on_info(step, p, node);
  }
  Fencing::on_info(p, node);
  if (!p.abstains()) records_.on_info(step, p, node);
  note_voter_id(step, p, node);
}

void Failovers::on_role(Step& step, MonitoredPrimary& p, const Node& node, RequestId request, const Reply& reply) {
  promotion_.on_role(step, p, node, request, reply);
}

void Failovers::on_handover_answer(Step& step, MonitoredPrimary& p, RequestId request, const Reply& reply) {
  promotion_.on_handover_answer(step, p, request, reply);
}

void Failovers::on_role_changed(Step& step, MonitoredPrimary& p, Node& node, RequestId request,
                                std::span<const Reply> replies) {
  node.info_wanted = true;
  step.touch(p);
  RoleChange& change = FailoverWriter::role_change(node);
  const bool is_promotion = Promotion::awaits(p, node, request);
  const RoleExtras asked = RoleOrders::extras_for(p, node);
  const RoleExtras taken = extras_taken(asked, replies);
  if (taken != asked) {  // at once again, without what the node has refused
    change.extras = {taken.rewrite, taken.close_clients || !asked.close_clients};
    if (is_promotion && p.failover->succession) return fencing_.repeat_order(step, p, node);
    if (is_promotion) return promotion_.repeat_order(step, p, node);
    if (change.reconf == Reconf::sent) change.reconf = Reconf::none;
    if (change.misplaced_since) change.misplaced_since = step.now - 4 * step.timings.publish_period;
    change.next_order = step.now;
    return;
  }
  const RoleOrders::Answer answer = RoleOrders::read(replies);
  if (!answer.accepted) ReplicaMoves::refused(step, node);
  if (is_promotion && p.failover->succession) return fencing_.on_order_answer(step, p, answer);
  if (is_promotion) promotion_.on_order_answer(step, p, node, answer);
}

void Failovers::disconnected(MonitoredPrimary& p, Node& node) {
  RoleFixer::forget(node);
  Failover& failover = FailoverWriter::failover(p);
  if (failover.promoted == &node) failover.order = failover.handover.last_look = 0;
  if (p.node.get() == &node) failover.handover.order = 0;
}

}  // namespace holdfast::sentinel
