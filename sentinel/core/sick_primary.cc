#include "sentinel/core/sick_primary.h"

#include <algorithm>
#include <utility>

#include "common/hello/pulse.h"
#include "sentinel/core/failover/elections.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/peers/configuration_survey.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kAskPeersAgain{500};

// Sickness is still reported if handovers are turned off.
Millis reporting_limit(const Settings& settings) {
  return settings.sick_limit() > Millis(0) ? settings.sick_limit() : settings.default_sick_limit();
}

void report_sickness(Step& step, const MonitoredPrimary& p, Node& node, std::optional<Sickness> sickness) {
  if (node.s_down || !node.affiliation.is_ours()) sickness.reset();
  if (sickness && !node.sick) step.notify(Event::sick, p, node, " #" + describe(*sickness));
  if (!sickness && node.sick) step.notify(Event::sick_end, p, node);
  node.sick = std::move(sickness);
}

std::optional<Sickness> sickness_of_replica(const Node& replica, Millis limit) {
  const WriteWaits& waits = replica.info.waits;
  if (!replica.info_at || !waits.are_slow() || (!replica.sick && waits.slow_for < limit)) return std::nullopt;
  return Sickness{.since = replica.sick ? replica.sick->since : *replica.info_at - waits.slow_for,
                  .cause = waits.cause(),
                  .wait = waits.of(waits.cause())};
}

bool can_take_over(const Step& step, const MonitoredPrimary& p, const Node& replica) {
  if (!p.follows_primary(replica) || replica.affiliation.is_unlisted() || replica.affiliation.is_unproven() ||
      replica.info.priority == 0)
    return false;
  if (replica.busy) return false;
  // A slow site is better than one that has lost its site state.
  const NodeSettings& primary = p.node->info.settings;
  if (!primary.site_name.value_or("").empty() && is_outside_site(replica.info.settings, primary)) return false;
  if (!p.is_strict()) {
    return replica.info.can_hand_over && p.suitable_replica(replica.address, step.now, step.timings) != nullptr;
  }
  return can_be_fenced(replica) && !is_twin(p, replica) && p.strict->record->has_voter(replica.info.strict->copy);
}

SickWatch::Group facts_for_sick_watch(const Step& step, const MonitoredPrimary& p) {
  SickWatch::Group group{.now = step.now, .limit = p.settings.sick_limit(), .primary = &p.node->info};
  if (p.is_strict()) group.fences_needed = fences_needed(p.strict->record->voters.size());
  for (const auto& [address, replica] : p.replicas) {
    group.replicas.push_back({address, &replica->info, replica->info_asked_at, can_take_over(step, p, *replica)});
  }
  for (const auto& [id, view] : p.peers) {
    if (p.node->sick && ConfigurationSurvey::confirms(p, view, p.node->sick->since)) {
      group.peers_min_wait = std::max(group.peers_min_wait, view.sick_min_wait);
    }
  }
  return group;
}

// Returns what rules out a handover to any replica, or "".
std::string_view handover_obstacle(const MonitoredPrimary& p) {
  if (p.settings.sick_limit() == Millis(0)) return "sick-timeout is 0";
  if (p.failovers_are_paused()) return "failovers are paused";
  if (p.node->busy && p.node->busy->command != kBusyWithDisk) return "the primary is running a slow command";
  if (!Roster(p).may_elect()) return "too few sentinels can be reached";
  if (p.is_strict() && reachable_voters(p, *p.strict->record) < fences_needed(p.strict->record->voters.size())) {
    return "too few voters can be reached";
  }
  return p.waits_for_members() ? "the group is waiting for its members" : "";
}

// The peers are asked first, because they may remember a handover that this sentinel has missed.
bool is_turn_to_hand_over(Step& step, MonitoredPrimary& p, const Sickness& sickness, Instant wanted_since) {
  const bool is_confirmed = ConfigurationSurvey::is_confirmed(p, wanted_since);
  if (p.configurations_asked < wanted_since || (!is_confirmed && step.due(p.configurations_asked + kAskPeersAgain))) {
    ConfigurationSurvey::want(step, p);
  }
  // A sentinel beside the primary goes last. It may share the sick disk, to which a leader has to write several times.
  const int64_t rank =
      rank_among(step, p, *p.config_epoch, false) + (p.node->is_on_this_host() ? static_cast<int64_t>(p.voters()) : 0);
  // The sentinels poll at different moments, so their turns count from one that they agree on.
  Instant first = std::max(wanted_since, sickness.since + p.settings.sick_limit() + SickWatch::kPollPeriod);
  ease_hold(step, p);
  if (p.candidacy->vote.epoch > *p.config_epoch) first = std::max(first, p.candidacy->next_attempt_at);
  return step.due(first + (rank + 1) * step.timings.candidate_step) && is_confirmed;
}

}  // namespace

void watch_sickness(Step& step, MonitoredPrimary& p, Failovers& failovers) {
  const Millis limit = reporting_limit(p.settings);
  for (auto& [address, replica] : p.replicas) report_sickness(step, p, *replica, sickness_of_replica(*replica, limit));
  Node& primary = *p.node;
  SickWatch& watch = p.sick_watch;
  if (primary.info_at) watch.observe(primary.info, *primary.info_at, limit);
  watch.note_vote(p.candidacy->vote.epoch, step.now);
  report_sickness(step, p, primary, watch.sickness(limit));

  const Instant wanted_since = std::exchange(p.handover_wanted_since, std::nullopt).value_or(step.now);
  if (!watch.is_slow()) return;
  const SickWatch::Verdict verdict = watch.judge(facts_for_sick_watch(step, p));
  if (!primary.sick || p.failover->before_promotion() || p.candidacy->pending_order) return;
  const std::string_view obstacle = handover_obstacle(p);
  primary.sick->no_handover = obstacle.empty() ? verdict.obstacle : obstacle;
  if (!obstacle.empty() || !verdict.successor) return;
  p.handover_wanted_since = wanted_since;
  if (!is_turn_to_hand_over(step, p, *primary.sick, wanted_since)) return;
  const Result<> ordered =
      failovers.order(step, p, ElectionCause::sick, {.target = verdict.successor, .coordinated = true});
  if (!ordered) primary.sick->no_handover = ordered.error().text;
}

}  // namespace holdfast::sentinel
