#include "sentinel/core/detection/primary_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/monitored/group_state.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/backing.h"
#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

// Returns whether a replica still has the group's data, or may have it because it could not be asked yet.
bool may_have_group_data(const Step& step, const MonitoredPrimary& p) {
  return std::ranges::any_of(p.replicas, [&](const auto& entry) {
    const Node& replica = *entry.second;
    if (!replica.info_current || replica.info_at < p.tenure.since)
      return step.now < p.tenure.since + Tenure::kProbation;
    if (p.group.id && group_id_of(replica.info)) return replica.info.keys > 0 && !p.has_other_group_id(replica.info);
    return replica.info.keys > 0 && p.lineage.continued_by(replica.info);
  });
}

// A node without a group ID may be a backup that an operator has put back. One with an ID is another group's primary,
// unless this sentinel's ID is out of date. In strict mode, the record shows whether it is a member.
bool may_adopt(const Step& step, const MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  if (info.role != Role::primary || p.group.joined) return false;
  if (p.is_strict()) return info.strict && info.strict->serves() && p.strict->record->has_voter(info.strict->copy);
  if (!p.has_other_group_id(info)) return !may_have_group_data(step, p);
  const auto agreeing =
      std::ranges::count_if(p.peers, [&](const auto& entry) { return entry.second.group_id == group_id_of(info); });
  if (static_cast<size_t>(agreeing) >= Roster(p).majority()) return true;
  return p.tenure.is_established(step.now) && !may_have_group_data(step, p) &&
         std::ranges::any_of(p.replicas, [&](const auto& entry) {
           return p.follows_primary(*entry.second) && entry.second->info.link_up;
         });
}

// In strict mode, the record decides. That also holds while a sentinel without state has yet to learn it.
bool has_strict_members(const MonitoredPrimary& p) {
  const auto has_promised = [](const Node& node) {
    return !node.affiliation.is_stranger() && node.info.strict && node.info.strict->promised > 0;
  };
  return p.is_strict() || has_promised(*p.node) ||
         std::ranges::any_of(p.replicas, [&](const auto& entry) { return has_promised(*entry.second); });
}

Decision decide_in_strict_mode(const MonitoredPrimary& p) {
  const Node& node = *p.node;
  const bool serves = node.command.up() && node.info_current && !node.affiliation.is_stranger() && node.info.strict &&
                      node.info.strict->serves() && node.info.strict->record->epoch == p.config_epoch->value;
  return serves && p.is_strict() ? Decision{.kind = Decision::Kind::keep, .undisputed = true} : Decision{};
}

// Returns whether a trusted primary serves all of its replicas, and no node has a claim against it. decide() always keeps
// such a primary, so there is no need to rank the members.
bool is_unchallenged(const MonitoredPrimary& p) {
  const Node& node = *p.node;
  const NodeInfo& info = node.info;
  if (p.tenure.failed || p.tenure.standing != Standing::trusted || node.affiliation.is_stranger()) return false;
  if (!node.command.up() || !node.info_current || node.info_at < p.tenure.since) return false;
  if (!is_serving(info) || info.loading || epoch_of(info) > p.config_epoch->value) return false;
  return std::ranges::all_of(p.replicas, [&](const auto& entry) {
    const Node& replica = *entry.second;
    return !has_restore_claim(replica.info) && epoch_of(replica.info) <= p.config_epoch->value &&
           std::ranges::find(info.replicas, replica.address) != info.replicas.end();
  });
}

Decision decide_for_group(const Step& step, const MonitoredPrimary& p) {
  if (has_strict_members(p)) return decide_in_strict_mode(p);
  if (is_unchallenged(p)) return {.kind = Decision::Kind::keep, .undisputed = true};
  return decide(state_of_group(p, step.now, step.timings));
}

void accept_data(Step& step, MonitoredPrimary& p, Standing standing) {
  p.tenure.standing = standing;
  p.lineage.learn(p.node->info);
  if (p.data.reached(p.node->info) < p.data.count() || p.data.count() == 0) {
    NodeObserver::want_info(step, *p.node);  // for a data mark
  }
  step.look_again();
}

// The primary may have resumed or taken writes since its last INFO, and what the member has more may even come from it.
// So it yields only if it is still behind when it is asked again. That would not help one that has lost all its data.
bool awaits_second_look(Step& step, MonitoredPrimary& p) {
  std::optional<Instant>& since = p.tenure.behind_since;
  if (!p.decision.primary_yields() || p.tenure.standing == Standing::emptied) {
    since.reset();
  } else if (!since) {
    since = step.now;
    NodeObserver::want_info(step, *p.node);
  }
  return since && p.node->info_asked_at < *since;
}

void announce_yield(Step& step, MonitoredPrimary& p) {
  if (p.tenure.yielded) return;
  p.tenure.yielded = true;
  const Node& copy = *p.node_at(p.decision.source.value_or(p.decision.chosen));
  step.notify(Event::reboot_empty, p,
              fmt::format(" #{} keys at {}", copy.info.keys, address_text(step.shown(copy.address))));
}

}  // namespace

bool is_taken_by_stranger(Step& step, MonitoredPrimary& p) {
  if (p.tenure.standing != Standing::stranger) return false;
  const std::optional<RunId> its_id = group_id_of(p.node->info);
  if (!may_adopt(step, p)) {
    const Millis period = step.timings.info_period_in_trouble;
    if (its_id && step.due(p.configurations_asked + period)) ConfigurationSurvey::want(step, p);
    step.due(step.now + period);
    return true;
  }
  p.node->affiliation.judge(false);
  if (its_id) p.group.id = its_id;
  step.keep_data(p);
  accept_data(step, p, Standing::restarted);
  for (auto& [address, replica] : p.replicas) NodeObserver::want_info(step, *replica);
  return false;
}

void check_primary(Step& step, MonitoredPrimary& p, bool failed) {
  Tenure& tenure = p.tenure;
  tenure.failed = failed;
  if (tenure.standing != Standing::trusted) {
    step.due(tenure.since + Tenure::kRecoveryBegins);
    const bool established = tenure.serving_since && step.due(*tenure.serving_since + Tenure::kProbation);
    const NodeInfo& info = p.node->info;
    const bool has_recovered = is_serving(info) && !info.loading && p.lineage.continued_by(info);
    if ((established || has_recovered) && tenure.standing == Standing::emptied)
      accept_data(step, p, Standing::restarted);
  }
  p.decision = decide_for_group(step, p);
  if (awaits_second_look(step, p)) p.decision = {};
  const Instant in_view_since = std::max(tenure.since, p.node->command.connect_started);
  // After a switch, the primary counts as trusted only because its process is not judged before its next INFO.
  if (p.decision.may_discard && (!has_backing(step, p, in_view_since) || !tenure.process)) p.decision = {};
  if (p.decision.primary_yields()) announce_yield(step, p);
  if (!p.decision.is_for_primary()) return;
  tenure.branch = branch_of(p.node->info);
  // A member that is found during the search must still be compared with the primary.
  const bool has_looked = !p.node->info.member || p.is_strict() || step.due(end_of_search(p));
  if (p.decision.undisputed && has_looked && tenure.standing != Standing::trusted) {
    tenure.yielded = false;
    accept_data(step, p, Standing::trusted);
  }
}

}  // namespace holdfast::sentinel
