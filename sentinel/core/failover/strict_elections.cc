#include "sentinel/core/failover/strict_elections.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/quorum/majority.h"
#include "sentinel/core/failover/elections.h"
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/fencing.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLeaderFinishes{1000};  // an epoch without a primary is left so long to who has begun it
constexpr Millis kOldRecord{2000};  // who knows a later record than ours, by which more is there, has acted by then
constexpr Millis kBeginningTakes{5000};  // nothing is wrong before
constexpr Millis kRepeatPause{20};

enum class Reason : uint8_t {
  none,
  begins,       // strict mode does
  down,         // the primary is
  not_serving,  // who answers at its address is not the primary of this epoch, and will not be without an election
  unfinished,   // an epoch has no primary
};

bool is_recent(const MonitoredPrimary& p, const Node& node) {
  return node.command.up() && node.info_current && *node.info_at >= p.strict->changed_at;
}

// Returns the highest epoch that anybody here has promised to obey, this sentinel included.
Epoch highest_promise(const MonitoredPrimary& p) {
  Epoch highest = promised_epoch(p);
  const auto note = [&](const Node& node) {
    if (!is_recent(p, node) || !node.info.strict || node.belongs_to_other_group) return;
    const Epoch promised{node.info.strict->promised};
    if (promised <= kMaxEpoch) highest = std::max(highest, promised);
  };
  note(*p.node);
  for (const auto& [address, replica] : p.replicas) note(*replica);
  return highest;
}

Reason reason_to_stand(const MonitoredPrimary& p) {
  if (p.o_down) return Reason::down;
  if (begins_strict_mode(p)) return Reason::begins;
  const Node& node = *p.node;
  if (!p.is_strict() || node.s_down || !is_recent(p, node)) return Reason::none;
  const std::optional<StrictInfo>& info = node.info.strict;
  if (!info || node.belongs_to_other_group || info->state == StrictInfo::State::starting ||
      !p.strict->record->has_voter(info->copy)) {
    return Reason::not_serving;
  }
  // It has restarted with its data, and nobody has begun a later epoch.
  if (info->state == StrictInfo::State::fenced && highest_promise(p) <= *p.config_epoch) return Reason::not_serving;
  const bool serves =
      info->serves() && node.info.role == Role::primary && Epoch{info->record->epoch} >= *p.config_epoch;
  return serves && highest_promise(p) <= *p.config_epoch ? Reason::none : Reason::unfinished;
}

void add(std::string& text, std::string_view more) {
  if (!text.empty()) text += "; ";
  text += more;
}

// Returns what keeps strict mode from beginning: each sentinel must be there and keep records, and all must know each other.
std::string missing_to_begin(Step& step, const MonitoredPrimary& p) {
  std::string missing;
  for (const auto& [id, view] : p.peers) {
    const std::string at = address_text(step.shown(view.peer->address));
    if (view.s_down || !view.peer->reachable()) {
      add(missing, fmt::format("the sentinel {} cannot be reached", at));
    } else if (!view.peer->keeps_records) {
      add(missing, fmt::format("the sentinel {} has not answered yet", at));
    } else if (!*view.peer->keeps_records) {
      add(missing,
          fmt::format("the sentinel {} cannot keep the record: it is a redis-sentinel, or an older version", at));
    }
  }
  if (p.voters() < p.settings.quorum) {
    add(missing, fmt::format("{} of {} sentinels are known", p.voters(), p.settings.quorum));
  }
  // All that watch the primary have said so on its channel by then.
  const Link& channel = p.node->pubsub;
  if (!channel.up() || !step.due(channel.connect_started + 3 * step.timings.publish_period / 2)) {
    add(missing, "other sentinels may turn up");
  }
  return missing;
}

// Returns what keeps a failover from being completed, as far as our record says.
std::string missing_to_fail_over(const Step& step, const MonitoredPrimary& p) {
  const GroupRecord& record = *p.strict->record;
  std::string missing;
  const size_t voters = reachable_voters(p, record), fences = fences_needed(record.voters.size());
  if (voters < fences) {
    add(missing, fmt::format("{} of the {} copies that count can be reached, and {} are needed", voters,
                             record.voters.size(), fences));
  }
  size_t keepers = record.has_keeper(step.setup.run_id) ? 1 : 0;
  for (const auto& [id, view] : p.peers)
    keepers += record.has_keeper(id) && view.peer->reachable() && !view.s_down ? 1 : 0;
  const size_t needed = majority_of(record.keepers.size());
  if (keepers < needed) {
    add(missing, fmt::format("{} of the {} sentinels that keep the record can be reached, and {} are needed", keepers,
                             record.keepers.size(), needed));
  }
  return missing;
}

// Tells it by an event if it lasts.
void note_missing(Step& step, MonitoredPrimary& p, std::string missing, Millis patience) {
  StrictGroup& strict = FailoverWriter::strict(p);
  if (missing.empty()) {
    strict.missing_since.reset();
    strict.missing_told = false;
  } else if (!strict.missing_since) {
    strict.missing_since = step.now;
  }
  strict.missing = std::move(missing);
  if (!strict.missing_since || strict.missing_told || !step.due(*strict.missing_since + patience)) return;
  strict.missing_told = true;
  step.notify(Event::strict_wait, p, " #" + strict.missing);
}

// Returns whether the keepers still have the record although the node at the primary's address is not in strict mode. If they
// have none, an operator has switched the mode off while this sentinel was away.
bool is_confirmed_by_keepers(Step& step, MonitoredPrimary& p) {
  const GroupRecord& record = *p.strict->record;
  size_t have = record.has_keeper(step.setup.run_id) ? 1 : 0, have_not = 0;
  for (const auto& [id, view] : p.peers) {
    if (!record.has_keeper(id) || !view.kept) continue;
    ++(view.kept->record ? have : have_not);
  }
  const size_t majority = majority_of(record.keepers.size());
  if (have_not >= majority) end_strict_mode(step, p);
  return have >= majority;
}

void stop_waiting(MonitoredPrimary& p) { FailoverWriter::candidacy(p).candidate_at.reset(); }

void repeat_order(Step& step, MonitoredPrimary& p) {
  const FailoverOrder order = p.candidacy->forced_order;
  if (!Fencing::is_possible(p, order)) {  // the replicas are about to follow again
    step.due(step.now + kRepeatPause);
    return;
  }
  stand_for_election(step, p, {.forced = true, .order_given = order, .repeated = true});
}

}  // namespace

bool begins_strict_mode(const MonitoredPrimary& p) {
  const Node& node = *p.node;
  const std::optional<StrictInfo>& info = node.info.strict;
  if (!info || !info->votes || info->record || node.s_down || !is_recent(p, node) || !p.tenure.has_group_data())
    return false;
  if (node.info.role != Role::primary || node.info.loading || node.belongs_to_other_group) return false;
  if (info->state != StrictInfo::State::starting && info->state != StrictInfo::State::fenced) return false;
  if (info->position.epoch != 0) return false;
  // With a record the mode has begun, unless that is of an attempt that was not completed: it names this very copy.
  return !p.is_strict() || p.strict->record->has_voter(info->copy);
}

bool is_of_this_mode(const MonitoredPrimary& p, const Ballot& ballot) {
  if (p.is_strict() || !ballot.asks_record) return p.is_strict() == ballot.asks_record;
  // Who asks may have missed that the mode was switched off.
  return !p.node->info.role || p.node->info.strict;
}

std::vector<RecordVote> record_votes(const Step& step, const MonitoredPrimary& p) {
  std::vector<RecordVote> votes{{step.setup.run_id, p.strict->record}};
  for (const auto& [id, view] : p.peers) {
    const bool for_us = view.vote.epoch == p.failover->epoch && view.vote.leader == step.setup.run_id;
    if (for_us && view.kept) votes.push_back({id, view.kept->record});
  }
  return votes;
}

void judge_records(const Step& step, const MonitoredPrimary& p, Tally& tally) {
  if (!tally.won) return;
  const std::vector<RecordVote> votes = record_votes(step, p);
  if (record_in_force(votes) != nullptr || (votes.size() == p.voters() && begins_strict_mode(p))) return;
  tally.won = false;
  tally.lost = std::ranges::none_of(p.peers, [&](const auto& entry) {
    const PeerView& view = entry.second;
    return view.peer->reachable() && !view.s_down && view.peer->keeps_records != false &&
           view.answered_epoch < p.failover->epoch;
  });
}

bool consider_strict_election(Step& step, MonitoredPrimary& p) {
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  StrictGroup& strict = FailoverWriter::strict(p);
  strict.surveys = false;
  const bool at_work = p.failover->before_promotion();
  if (!p.is_strict()) {
    const bool plain = (at_work && !p.failover->succession) || candidacy.forced_until;
    if (plain || p.o_down || !begins_strict_mode(p)) return false;
  }
  if (candidacy.forced_until && step.due(*candidacy.forced_until)) candidacy.forced_until.reset();
  if (at_work) return stop_waiting(p), true;
  const Reason reason = reason_to_stand(p);
  if (reason == Reason::none && !candidacy.forced_until) {
    candidacy.defeats = 0;
    note_missing(step, p, {}, {});
    return stop_waiting(p), true;
  }
  ease_hold(step, p);
  if (!step.due(candidacy.next_attempt_at)) return stop_waiting(p), true;
  if (candidacy.forced_until) return repeat_order(step, p), true;
  if (reason == Reason::not_serving && !p.node->info.strict) {
    strict.surveys = true;
    if (!is_confirmed_by_keepers(step, p)) return stop_waiting(p), true;
  }
  if (reason == Reason::begins) {
    strict.surveys = true;
    note_missing(step, p, missing_to_begin(step, p), kBeginningTakes);
    if (!strict.missing.empty()) return stop_waiting(p), true;
  } else {
    note_missing(step, p, missing_to_fail_over(step, p), kOldRecord);
    // Our record may be an old one, and the one in force ask for less.
    const bool may_try = strict.missing.empty() || reachable_voters(p, *strict.record) > 0;
    const Instant earliest =
        std::max(strict.missing_since.value_or(kLongAgo) + kOldRecord, candidacy.needs_replica_until);
    if (!may_try || (!strict.missing.empty() && !step.due(earliest))) return stop_waiting(p), true;
  }
  const bool others_may_act = reason == Reason::unfinished || (reason == Reason::begins && p.is_strict());
  const Instant turn = step.now +
                       rank_among(step, p, *p.config_epoch, reason == Reason::down) * step.timings.candidate_step +
                       (others_may_act ? kLeaderFinishes : Millis(0));
  candidacy.candidate_at = std::min(candidacy.candidate_at.value_or(turn), turn);
  if (!step.due(*candidacy.candidate_at)) return true;
  if (!strict.missing.empty()) {
    candidacy.needs_replica_until =
        step.now + std::max<Nanos>(p.election_timeout(step.timings), 2 * p.settings.failover_timeout);
  }
  stand_for_election(step, p,
                     {.finishing = reason != Reason::down && reason != Reason::begins, .succession = Succession{}});
  return true;
}

}  // namespace holdfast::sentinel
