#include "sentinel/core/failover/elections.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/failover/data_waits.h"
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/failover/replica_moves.h"
#include "sentinel/core/failover/strict_elections.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/peers/poll.h"
#include "sentinel/core/rules/adapter.h"
#include "sentinel/core/rules/election.h"

namespace holdfast::sentinel {

namespace {

// Primaries that fail within this time of each other share an epoch.
constexpr Millis kEpochIsShared{2000};
constexpr int kQuickTries = 6;         // after so many lost elections the pause doubles each time
constexpr Millis kAdoptionPause{500};  // the leader of a hand-over is left so long to tell us of it

// Returns the epoch for a new election: the next one, or the current one if it was raised a moment ago for another
// primary. Votes are per primary, so several primaries can share an epoch. They should, because redis-sentinel rejects
// requests below the highest epoch it knows: each new epoch would make it reject the elections in progress.
Epoch election_epoch(const Step& step, const MonitoredPrimary& p) {
  const Epoch current = step.current_epoch();
  const bool shared = step.now - step.epoch_raised_for_another(p) < kEpochIsShared;
  const bool free = current > std::max(promised_epoch(p), *p.config_epoch);
  return shared && free ? current : current.next();
}

// Stands for election to adopt the outcome of a hand-over whose leader is gone.
void consider_adoption(Step& step, MonitoredPrimary& p) {
  std::optional<Instant>& abdicated_at = FailoverWriter::candidacy(p).abdicated_at;
  Node* heir = p.failover->before_promotion() ? nullptr : p.successor();
  if (heir == nullptr) {
    abdicated_at.reset();
    return;
  }
  if (!abdicated_at) {
    abdicated_at = step.now;
    NodeObserver::want_info(step, *heir);
    NodeObserver::want_info(step, *p.node);
  }
  const int64_t rank = rank_among(step, p, step.current_epoch().next(), false);
  if (!step.due(*abdicated_at + kAdoptionPause + rank * step.timings.candidate_step)) return;
  if (heir->info.role != Role::primary || !heir->command.up() || heir->s_down || !p.may_promote(*heir)) return;
  if (std::min(*heir->info_at, *p.node->info_at) < *abdicated_at) return;
  if (p.would_lose_data_to(*heir, step.timings) || p.decision.kind == Decision::Kind::reaffirm) return;
  // The other sentinels may still be unknown, and have the configuration that the nodes obey.
  if (p.peers.empty() && Epoch{epoch_of(heir->info)} > *p.config_epoch && !step.due(p.group.listens_until())) return;
  stand_for_election(step, p, ElectionCause::adoption);
}

// An election that was lost or abandoned leaves votes behind, after which the peers cannot rule out a later epoch. A
// classic primary then resumes by itself, but a joined one has to be elected.
bool needs_settlement(const MonitoredPrimary& p) {
  const Decision& decision = p.decision;
  if (decision.kind == Decision::Kind::confirm) return p.joined && (p.group.id || p.joined->may_found);
  if (decision.kind == Decision::Kind::reaffirm) return true;
  return decision.kind == Decision::Kind::promote &&
         (decision.cause == Decision::Cause::restore || decision.cause == Decision::Cause::epoch);
}

// Stands for election although the primary answers. Returns whether such an election is needed.
bool consider_settlement(Step& step, MonitoredPrimary& p) {
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  if (p.failover->before_promotion() || !needs_settlement(p) || candidacy.pending_order) {
    candidacy.unsettled_at.reset();
    return false;
  }
  if (!candidacy.unsettled_at) candidacy.unsettled_at = step.now;
  const Instant since = *candidacy.unsettled_at;
  if (!ConfigurationSurvey::is_confirmed(p, since)) {
    if (p.configurations_asked < since || step.due(p.configurations_asked + kAdoptionPause)) {
      ConfigurationSurvey::want(step, p);
    }
    return true;
  }
  if (!Roster(p).may_elect()) return true;
  // The leader of a failover tells the node its epoch before it tells the other sentinels.
  const bool is_urgent = p.decision.cause == Decision::Cause::lost_data || p.decision.cause == Decision::Cause::restore;
  const Instant earliest = is_urgent ? since : std::max(since + kAdoptionPause, p.group.listens_until());
  ease_hold(step, p);
  const Instant turn = std::max(earliest, candidacy.next_attempt_at) +
                       rank_among(step, p, *p.config_epoch, false) * step.timings.candidate_step;
  if (step.due(turn)) stand_for_election(step, p, ElectionCause::dispute);
  return true;
}

void consider_failover(Step& step, MonitoredPrimary& p) {
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  if (p.failover->before_promotion()) {
    candidacy.candidate_at.reset();
    return;
  }
  if (!p.o_down && !candidacy.pending_order) {
    candidacy.candidate_at.reset();
    candidacy.defeats = 0;
    if (!p.node->s_down) end_data_wait(step, p);
    return;
  }
  ease_hold(step, p);
  if (!step.due(candidacy.next_attempt_at)) {
    candidacy.candidate_at.reset();
    return;
  }
  if (const auto& pending = candidacy.pending_order) return stand_for_election(step, p, pending->cause, pending->order);
  // A new sentinel may learn of the failed primary from a peer before it has found the only node that has the data.
  const bool is_searching = p.joined && p.has_primary() && p.joined->is_searching && !p.joined->had_all_nodes;
  if (is_searching || waits_for_data(step, p)) {
    candidacy.candidate_at.reset();
    return;
  }
  const bool can_promote = p.best_replica(step.now, step.timings) != nullptr;
  if (!can_promote && !step.due(candidacy.needs_replica_until)) {
    candidacy.candidate_at.reset();
    return;
  }
  if (!candidacy.candidate_at) {
    candidacy.candidate_at = step.now + rank_among(step, p, *p.config_epoch, true) * step.timings.candidate_step;
  }
  // Who can promote nobody leaves it to all others first: as the winner it would only cost them time.
  const Nanos courtesy = can_promote ? Nanos(0) : static_cast<int64_t>(p.voters()) * step.timings.candidate_step;
  if (step.due(*candidacy.candidate_at + courtesy)) stand_for_election(step, p, ElectionCause::down);
}

// If another candidate has won, leaves it time to act. After a split vote, tries again soon in a new epoch, one
// candidate after the other.
void lose_election(Step& step, MonitoredPrimary& p, const Tally& tally) {
  const PendingOrder retry{.cause = p.failover->cause,
                           .order = p.failover->order_given,
                           .until = p.failover->started + p.election_timeout(step.timings)};
  if (tally.best_other >= tally.needed) {
    return abort_failover(step, p, Event::failover_abort_not_elected, p.election_timeout(step.timings));
  }
  const int64_t rank = rank_among(step, p, p.failover->epoch, false);
  // The vote splits again unless a candidate's request arrives before the next one's turn. The candidate must first save
  // its own vote, and a rewrite of its config file can delay that by two more syncs. All turns and the vote itself must
  // fit into the election timeout, after which an operator's order would be dropped.
  const Nanos shortest = step.timings.candidate_step;
  const Nanos vote_time = p.failover->vote_time.value_or(step.now - p.failover->started);
  const Nanos longest = Nanos(p.election_timeout(step.timings)) / static_cast<int64_t>(p.voters() + 3);
  const Nanos turn = std::max(shortest, std::min(3 * vote_time, longest));
  Nanos pause = shortest / 2 + rank * turn + Nanos(step.random.below(static_cast<uint64_t>(shortest.count() / 2) + 1));
  if (tally.newer_epoch) pause += 2 * turn;
  const int patience = std::clamp(++FailoverWriter::candidacy(p).defeats - kQuickTries, 0, 10);
  pause = std::min<Nanos>(pause * (1 << patience), p.election_timeout(step.timings));
  abort_failover(step, p, Event::failover_abort_not_elected, pause);
  if (rules_for(retry.cause).is_retried && step.now + pause < retry.until)
    FailoverWriter::candidacy(p).pending_order = retry;
}

void tell_vote(Step& step, const MonitoredPrimary& p, const RunId& leader, Epoch epoch) {
  step.notify_bare(Event::vote_for_leader, fmt::format("{} {}", leader.view(), epoch.value), &p);
}

void give_vote(Step& step, MonitoredPrimary& p, const RunId& candidate, Epoch epoch) {
  const bool for_another = candidate != step.setup.run_id;
  if (p.failover->before_promotion() && for_another) {
    abort_failover(step, p, Event::failover_abort_not_elected, Nanos(0));
  }
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.vote = {candidate, epoch};
  step.save();
  tell_vote(step, p, candidate, epoch);
  if (for_another) {
    candidacy.next_attempt_at = step.now + p.election_timeout(step.timings);
    candidacy.held_for = candidate;
    candidacy.candidate_at.reset();
  }
  step.touch(p);
}

}  // namespace

int64_t rank_among(const Step& step, const MonitoredPrimary& p, Epoch epoch, bool only_those_seeing_down) {
  std::vector<RunId> others;
  for (const auto& [id, view] : p.peers) {
    if (view.s_down || !view.peer->link.up()) continue;
    if (only_those_seeing_down && !view.reports_down) continue;
    others.push_back(id);
  }
  return static_cast<int64_t>(candidate_rank(step.setup.run_id, others, p.name, epoch));
}

// In strict mode the service may have stopped for that one's election: it is not waited for until it counts as down.
void ease_hold(const Step& step, MonitoredPrimary& p) {
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  if (!candidacy.held_for || candidacy.next_attempt_at <= step.now) return;
  const auto view = p.peers.find(*candidacy.held_for);
  if (view == p.peers.end()) return;
  const bool gone = view->second.s_down || (p.speaks_strict() && !view->second.peer->link.up());
  if (!gone) return;
  candidacy.held_for.reset();
  candidacy.next_attempt_at = step.now;
}

void consider_election(Step& step, MonitoredPrimary& p) {
  std::optional<PendingOrder>& pending = FailoverWriter::candidacy(p).pending_order;
  if (pending && step.due(pending->until)) pending.reset();
  if (consider_strict_election(step, p)) return;
  consider_adoption(step, p);
  if (!consider_settlement(step, p)) consider_failover(step, p);
}

void stand_for_election(Step& step, MonitoredPrimary& p, ElectionCause cause, FailoverOrder order) {
  if (p.failover->state == FailoverState::reconf_slaves) ReplicaMoves::end(p);
  Failover& failover = FailoverWriter::failover(p);
  failover = Failover{.cause = cause, .order_given = std::move(order), .started = step.now};
  const bool for_outage = failover.needs_outage();
  step.hear_epoch(for_outage ? election_epoch(step, p) : step.current_epoch().next(), p);
  const Epoch epoch = failover.epoch = step.current_epoch();
  if (is_protected(p) || cause == ElectionCause::strict_start) failover.succession.emplace();
  const bool asks_nodes = !for_outage || failover.succession;
  failover.fresh_after = for_outage ? p.node->s_down_since : step.now;
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.pending_order.reset();
  candidacy.abdicated_at.reset();
  candidacy.unsettled_at.reset();
  candidacy.candidate_at.reset();
  candidacy.held_for.reset();
  candidacy.vote = {step.setup.run_id, epoch};
  step.save();
  step.notify(Event::try_failover, p);
  tell_vote(step, p, step.setup.run_id, epoch);
  enter(step, p, FailoverState::wait_start);
  // The answers come before the votes: a voter may know of newer data, which we then wait for.
  if (!asks_nodes) ConfigurationSurvey::want(step, p);
  Poll::want(step, p);
  if (asks_nodes) {
    NodeObserver::want_info(step, *p.node);
    for (auto& [address, replica] : p.replicas) NodeObserver::want_info(step, *replica);
  }
}

bool wins_election(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  const auto has_replied = [&](const auto& peer) { return peer.second.answered_epoch >= failover.epoch; };
  if (!failover.vote_time && std::ranges::any_of(p.peers, has_replied))
    failover.vote_time = step.now - failover.started;
  // The primary has recovered in time. In strict mode the votes are promises, so the election must still finish.
  if (failover.needs_outage() && !failover.succession && !p.node->s_down) {
    abort_failover(step, p, Event::failover_abort_not_elected, Nanos(0));
    return false;
  }
  const uint32_t quorum = rules_for(failover.cause).needs_quorum ? p.settings.quorum : 0;
  Tally tally = count_votes(step.setup.run_id, failover.epoch, p.ballots(), quorum);
  if (failover.succession) judge_records(step, p, tally);
  if (tally.won) {
    FailoverWriter::candidacy(p).defeats = 0;
    return true;
  }
  if (tally.lost) {
    lose_election(step, p, tally);
  } else if (step.due(failover.started + p.election_timeout(step.timings))) {
    abort_failover(step, p, Event::failover_abort_not_elected, p.election_timeout(step.timings));
  }
  return false;
}

BallotAnswer answer_ballot(Step& step, const Ballot& ballot) {
  BallotAnswer answer;
  // We are asking ourselves: a peer announces our address. What we see, and our vote, must not count twice.
  if (ballot.asker == step.setup.name_at_peers() || ballot.candidate == step.setup.run_id) return answer;
  const Endpoint asked = step.names.known_already(ballot.address, step.globals);
  const auto found = std::find_if(step.primaries.begin(), step.primaries.end(),
                                  [&](const auto& entry) { return entry.second->node->address == asked; });
  if (ballot.asks_record) answer.record = "";
  if (found == step.primaries.end() || ballot.epoch > kMaxEpoch) return answer;
  MonitoredPrimary& p = *found->second;
  if (p.abstains()) {
    answer.leader_epoch = p.candidacy->vote.epoch;
    return answer;
  }
  const bool is_admitted = ballot.candidate && (!p.joined || p.peers.contains(*ballot.candidate));
  answer.down = p.node->s_down && !step.in_tilt;
  if (p.node->s_down) Poll::ask_back(step, p);
  if (is_admitted) step.hear_epoch(ballot.epoch, p);
  const bool of_this_mode = is_of_this_mode(p, ballot);
  if (is_admitted && ballot.record && ballot.record->epoch == ballot.epoch.value && of_this_mode) {
    save_record(step, p, *ballot.record);
  }
  const auto tell_record = [&] {
    if (!ballot.asks_record) return;
    answer.keeper = keeper_id(step, p).str();
    if (const auto record = stored_record(p, step.setup.run_id)) answer.record = text_of(*record);
    step.answer_holds_vote = true;
  };
  if (!ballot.candidate) {
    tell_record();
    return answer;
  }
  // A leader does not vote for others while it is performing a failover: they would promote a second replica.
  const bool at_work = p.failover->leading() && p.failover->before_promotion() &&
                       step.now - p.failover->started < p.election_timeout(step.timings);
  // A redis-sentinel would promote whoever is up while newer data is waited for.
  const auto asker = p.peers.find(*ballot.candidate);
  const bool waits = p.data_wait->since && (p.data_wait->only_by_order() || step.now < p.data_wait_ends());
  const bool would_not_wait = waits && asker != p.peers.end() && !asker->second.knows_data;
  if (is_admitted && !at_work && !would_not_wait && !ballot.record && of_this_mode &&
      may_grant(Vote{.epoch = promised_epoch(p)}, *p.config_epoch, ballot.epoch)) {
    give_vote(step, p, *ballot.candidate, ballot.epoch);
  }
  tell_record();
  answer.leader = p.candidacy->vote.leader;
  answer.leader_epoch = p.candidacy->vote.epoch;
  step.answer_holds_vote = true;
  return answer;
}

}  // namespace holdfast::sentinel
