#include "sentinel/core/failover/recovery.h"

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

// A copy of a voter's directory makes the same offer, so it is refused while the original may be running somewhere.
const Node* stand_in_for(const MonitoredPrimary& p, const GroupRecord& record, const RunId& voter) {
  if (p.strict->claims.is_claimed(voter, presence_in(p))) return nullptr;
  const Node* best = nullptr;
  for_each_member(p, [&](const Node& node) {
    if (!can_be_fenced(node) || is_twin(p, node)) return;
    const StrictInfo& info = *node.info.strict;
    const bool may_vote = info.votes && info.generation.value_or(0) <= record.generation;
    if (!may_vote || record.has_voter(info.copy) || std::ranges::count(info.former_copies, voter) == 0) return;
    if (best == nullptr || info.position > best->info.strict->position) best = &node;
  });
  return best;
}

// The group may have lost what any of the crashed voters had not synced.
PossibleLoss reported_loss(const MonitoredPrimary& p) {
  PossibleLoss loss = p.strict->loss;
  for_each_member(p, [&](const Node& node) {
    if (!reports_voter_id(node) || node.info.strict->loss.epoch < loss.epoch) return;
    const PossibleLoss& reported = node.info.strict->loss;
    if (reported.epoch > loss.epoch) loss = reported;
    loss.since = std::min(loss.since, reported.since);
  });
  for_each_member(p, [&](const Node& node) {
    if (!reports_voter_id(node) || node.info.strict->former_copies.empty()) return;
    if (node.info.strict->position.epoch < loss.epoch && Epoch{loss.epoch} > p.strict->loss_told)
      loss.since = std::min(loss.since, node.info.strict->complete_until);
  });
  return loss;
}

}  // namespace

std::optional<Recovery> recovery_of(const MonitoredPrimary& p, const GroupRecord& record) {
  const size_t needed = fences_needed(record.voters.size());
  Recovery recovery{.record = record, .back = reachable_voters(p, record), .time = {}};
  if (recovery.back >= needed) return std::nullopt;
  size_t comparable = recovery.back;
  for (RunId& voter : recovery.record.voters) {
    const Node* stand_in = stand_in_for(p, record, voter);
    if (stand_in == nullptr || std::ranges::count(recovery.record.voters, stand_in->info.strict->copy) > 0) continue;
    voter = stand_in->info.strict->copy;
    ++recovery.back;
    // A node that crashed before a full sync had reached its AOF may have none of the writes that it acknowledged.
    if (stand_in->info.strict->position.epoch > 0) ++comparable;
  }
  std::ranges::sort(recovery.record.voters);
  recovery.has_majority = comparable >= needed;
  if (!p.settings.auto_accept_loss) return recovery;
  if (recovery.back == record.voters.size()) {
    recovery.time = kLongAgo;
  } else if (recovery.has_majority && p.strict->majority_back_since && !has_loading_member(p)) {
    recovery.time = *p.strict->majority_back_since + p.settings.waits_for_data();
  }
  return recovery;
}

std::optional<GroupRecord> recovered_record(Step& step, const MonitoredPrimary& p, const GroupRecord& record) {
  auto recovery = recovery_of(p, record);
  if (!recovery || !recovery->time || !step.due(*recovery->time)) return std::nullopt;
  return std::move(recovery->record);
}

void watch_recovery(Step& step, MonitoredPrimary& p) {
  StrictGroup& strict = FailoverWriter::strict(p);
  const GroupRecord* record = newest_known_record(p);
  const bool serves = reports_voter_id(*p.node) && p.node->responds() && p.node->info.strict->serves();
  const auto recovery = record != nullptr && !serves ? recovery_of(p, *record) : std::nullopt;
  if (!recovery || !recovery->has_majority) {
    strict.majority_back_since.reset();
  } else if (!strict.majority_back_since) {
    strict.majority_back_since = step.now;
  }

  strict.loss = reported_loss(p);
  if (const Epoch epoch{strict.loss.epoch}; epoch > strict.loss_told && epoch <= *p.config_epoch) {
    strict.loss_told = epoch;
    step.notify(Event::possible_loss, p, " #" + describe(strict.loss));
  }
}

}  // namespace holdfast::sentinel
