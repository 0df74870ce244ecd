#include "sentinel/core/failover/strict_elections.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/failover/elections.h"
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/fencing.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/failover/recovery.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/monitored/strict_keepers.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLeaderFinishes{1000};  // an epoch without a primary is left so long to who has begun it
constexpr Millis kOldRecord{2000};  // who knows a later record than ours, by which more is there, has acted by then
constexpr Millis kBeginningTakes{5000};  // nothing is wrong before
constexpr Millis kRepeatPause{20};

bool is_recent(const MonitoredPrimary& p, const Node& node) {
  return node.command.up() && node.info_current && *node.info_at >= p.strict->changed_at;
}

// Returns the highest epoch that anybody here has promised to obey, this sentinel included.
Epoch highest_promise(const MonitoredPrimary& p) {
  Epoch highest = std::max(promised_epoch(p), p.strict->outbid);
  const auto note = [&](const Node& node) {
    if (!is_recent(p, node) || !node.info.strict || node.affiliation.is_stranger()) return;
    const Epoch promised{node.info.strict->promised};
    if (promised <= kMaxEpoch) highest = std::max(highest, promised);
  };
  for_each_member(p, note);
  return highest;
}

bool serves_latest_epoch(const MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  return info.strict && info.strict->serves() && info.role == Role::primary &&
         Epoch{info.strict->record->epoch} >= *p.config_epoch && highest_promise(p) <= *p.config_epoch;
}

// A primary with a full disk is reported as down, but it is only sick: it stays and serves reads unless another is better.
std::optional<ElectionCause> cause_to_stand(Step& step, const MonitoredPrimary& p) {
  if (p.o_down && (!p.is_strict() || !p.node->responds())) return ElectionCause::down;
  if (begins_strict_mode(p)) return ElectionCause::strict_start;
  const Node& node = *p.node;
  if (!p.is_strict() || !node.responds() || !is_recent(p, node)) return std::nullopt;
  const std::optional<StrictInfo>& info = node.info.strict;
  if (!info || node.affiliation.is_stranger() || info->state == StrictInfo::State::starting ||
      !p.strict->record->has_voter(info->copy)) {
    return ElectionCause::not_serving;
  }
  // It has restarted with its data, and nobody has begun a later epoch.
  if (info->state == StrictInfo::State::fenced && highest_promise(p) <= *p.config_epoch)
    return ElectionCause::not_serving;
  if (!serves_latest_epoch(p)) return ElectionCause::unfinished_epoch;
  if (p.o_down && Fencing::can_relieve_full_disk(p)) return ElectionCause::sick;
  // The published record has its keepers, but the primary waits in vain for those of the record before it.
  const bool is_stuck = info->last_records && has_lost_its_keepers(step, p, info->last_records->in_force) &&
                        !has_lost_its_keepers(step, p, *p.strict->record);
  return is_stuck ? std::optional(ElectionCause::unfinished_epoch) : std::nullopt;
}

void add(std::string& text, std::string_view more) {
  if (!text.empty() && !more.empty()) text += "; ";
  text += more;
}

// Names the voters that are running but may be waiting for their disks. Returns "" if there are none.
std::string voters_without_disks(const MonitoredPrimary& p, const GroupRecord& record) {
  std::string text;
  for (const auto& [address, replica] : p.replicas) {
    const NodeInfo& info = replica->info;
    if (!replica->command.up() || !info.strict || !record.has_voter(info.strict->copy)) continue;
    if (cannot_save_promises(*replica)) {
      add(text, fmt::format("the disk of {} is not responding", address_text(address)));
    } else if (!replica->responds() && info.logs_writes && info.settings.appendfsync == "always") {
      // A voter that has not noticed the hang blocks while it saves its promise.
      add(text, fmt::format("{} is connected but silent, so its disk may hang", address_text(address)));
    }
  }
  return text;
}

std::string missing_voters(Step& step, const MonitoredPrimary& p) {
  if (!p.is_strict()) return {};
  const GroupRecord& record = *newest_known_record(p);
  const auto recovery = recovery_of(p, record);
  if (!recovery || recovered_record(step, p, record)) return {};
  const size_t all = record.voters.size(), voters = reachable_voters(p, record);
  std::string text =
      recovery->back == voters
          ? fmt::format("{} of the {} voters can be reached, and {} are needed", voters, all, fences_needed(all))
          : fmt::format("{} of the {} voters are back, but {} of them may have lost unsynced writes in a crash",
                        recovery->back, all, recovery->back - voters);
  add(text, voters_without_disks(p, record));
  for (const auto& [address, replica] : p.replicas) {
    const auto rival = can_be_fenced(*replica) ? p.strict->claims.rival_of(address, presence_in(p)) : std::nullopt;
    if (!rival || p.joined || !p.replicas.contains(*rival) || !p.replicas.at(*rival)->s_down) continue;
    add(text,
        fmt::format("if the node at {} has moved and is not a copy, run SENTINEL FORGET {} {} {} on each sentinel",
                    address_text(address), p.name, rival->host, rival->port));
  }
  return text;
}

std::string missing_keepers(const MonitoredPrimary& p) {
  if (!p.is_strict()) return "the nodes have been in strict mode, but this sentinel has no membership record";
  const GroupRecord& record = *newest_known_record(p);
  const size_t keepers = live_keepers(p, record), needed = Roster::keepers_needed(record);
  if (keepers >= needed) return {};
  return fmt::format("{} of the {} sentinels that keep the record can be reached, and {} are needed", keepers,
                     record.keepers.size(), needed);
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

void stop_waiting(MonitoredPrimary& p) { FailoverWriter::candidacy(p).candidate_at.reset(); }

void repeat_order(Step& step, MonitoredPrimary& p) {
  const PendingOrder& pending = *p.candidacy->pending_order;
  const ElectionCause cause = pending.cause == ElectionCause::ordered ? ElectionCause::repeated_order : pending.cause;
  if (!Fencing::is_possible(p, cause, pending.order)) {  // The replicas are about to follow the primary again.
    step.due(step.now + kRepeatPause);
    return;
  }
  stand_for_election(step, p, cause, pending.order);
}

}  // namespace

bool is_of_this_mode(const MonitoredPrimary& p, const Ballot& ballot) {
  if (const bool strict = is_protected(p); strict || !ballot.asks_record) return strict == ballot.asks_record;
  // Who asks may have missed that the mode was switched off.
  return !p.node->info.role || p.node->info.strict;
}

std::vector<RecordVote> record_votes(const Step& step, const MonitoredPrimary& p) {
  std::vector<RecordVote> votes{{p.strict->keeper, p.strict->record}};
  for (const auto& [id, view] : p.peers) {
    const bool for_us = view.vote.epoch == p.failover->epoch && view.vote.leader == step.setup.run_id;
    if (for_us && view.kept) votes.push_back({view.kept->keeper, view.kept->record});
  }
  return votes;
}

void judge_records(Step& step, const MonitoredPrimary& p, Tally& tally) {
  if (!tally.won || plan_succession(step, p, record_votes(step, p))) return;
  tally.won = false;
  tally.lost = std::ranges::none_of(p.peers, [&](const auto& entry) {
    const PeerView& view = entry.second;
    return view.peer->reachable() && !view.s_down && view.peer->keeps_records != false &&
           view.answered_epoch < p.failover->epoch;
  });
}

bool consider_strict_election(Step& step, MonitoredPrimary& p) {
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  const StrictGroup& strict = *p.strict;
  const bool at_work = p.failover->before_promotion();
  if (!is_protected(p) && !(at_work && p.failover->succession)) {
    if (at_work || candidacy.pending_order || p.o_down || !begins_strict_mode(p)) {
      note_missing(step, p, {}, {});
      return false;
    }
  }
  keeper_id(step, p);
  watch_recovery(step, p);
  if (at_work) {
    // A voter may fail only when it is fenced.
    if (std::string voters = missing_voters(step, p); !voters.empty() && strict.missing.empty()) {
      note_missing(step, p, std::move(voters), kOldRecord);
    }
    return stop_waiting(p), true;
  }
  std::optional<ElectionCause> cause = cause_to_stand(step, p);
  const bool begins = cause == ElectionCause::strict_start;
  const bool wants_rebuild = !begins && needs_rebuild(step, p);
  const std::string obstacle = wants_rebuild ? missing_to_rebuild(p) : "";
  const bool rebuilds = wants_rebuild && obstacle.empty();
  if (rebuilds && !cause) cause = ElectionCause::rebuild;
  std::string missing = begins ? missing_to_begin(step, p) : !cause ? "" : missing_voters(step, p);
  const bool has_voters = missing.empty();
  if (!begins) add(missing, missing_keepers(p));
  if (!missing.empty()) add(missing, obstacle);
  const bool is_urgent = cause && !begins && !rebuilds;
  note_missing(step, p, std::move(missing), is_urgent ? kOldRecord : kBeginningTakes);
  if (!cause && !candidacy.pending_order) {
    candidacy.defeats = 0;
    return stop_waiting(p), true;
  }
  ease_hold(step, p);
  if (!step.due(candidacy.next_attempt_at)) return stop_waiting(p), true;
  if (candidacy.pending_order) return repeat_order(step, p), true;
  const bool is_ready = rebuilds || strict.missing.empty();
  if (!is_ready) {
    // The keepers may only seem to be missing, because they know the primary at another address. If they are gone, an
    // attempt would only delay the sentinels that can rebuild the record.
    const bool may_try =
        !begins && p.is_strict() && has_voters && !has_lost_its_keepers(step, p, *newest_known_record(p));
    const Instant earliest = std::max(*strict.missing_since + kOldRecord, candidacy.needs_replica_until);
    if (!may_try || !step.due(earliest)) return stop_waiting(p), true;
  }
  const bool is_unguarded =
      cause == ElectionCause::rebuild && p.is_strict() && has_replaced_its_keepers(p, *newest_known_record(p));
  const bool others_may_act =
      cause == ElectionCause::unfinished_epoch || (rebuilds && !is_unguarded) || (begins && p.is_strict());
  const Instant turn =
      step.now + rank_among(step, p, *p.config_epoch, cause == ElectionCause::down) * step.timings.candidate_step +
      (others_may_act ? kLeaderFinishes : Millis(0));
  candidacy.candidate_at = std::min(candidacy.candidate_at.value_or(turn), turn);
  if (!step.due(*candidacy.candidate_at)) return true;
  if (!is_ready) {
    candidacy.needs_replica_until =
        step.now + std::max<Nanos>(p.election_timeout(step.timings), 2 * p.settings.failover_timeout);
  }
  stand_for_election(step, p, *cause);
  return true;
}

}  // namespace holdfast::sentinel
