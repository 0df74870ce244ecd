#include "sentinel/core/failover/recovery.h"

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/observation/node_observer.h"

namespace holdfast::sentinel {

namespace {

bool could_vote(const MonitoredPrimary& p, const Node& node, const GroupRecord& record) {
  if (!can_be_fenced(node) || is_twin(p, node)) return false;
  const StrictInfo& info = *node.info.strict;
  return info.votes && info.generation <= record.generation && !record.has_voter(info.copy);
}

// A copy of a voter's directory makes the same offer, so it is refused while the original may be running somewhere.
const Node* stand_in_for(const MonitoredPrimary& p, const GroupRecord& record, const RunId& voter) {
  if (p.strict->claims.is_claimed(voter, presence_in(p))) return nullptr;
  const Node* best = nullptr;
  for_each_member(p, [&](const Node& node) {
    if (!could_vote(p, node, record) || !std::ranges::contains(node.info.strict->former_copies, voter)) return;
    if (best == nullptr || node.info.strict->position > best->info.strict->position) best = &node;
  });
  return best;
}

// A node may have changed its voter ID just before the crash. It stands in for no voter, but may have the newest data.
void add_newer_node(const MonitoredPrimary& p, GroupRecord& record) {
  const Node* newest = nullptr;
  const auto rank = [&](const Node& node) {
    return std::pair(node.info.strict->position, counts_as_voter(p, node, record));
  };
  for_each_member(p, [&](const Node& node) {
    const bool is_candidate = node.affiliation.is_member() && could_vote(p, node, record);
    if (!is_candidate && !(can_be_fenced(node) && counts_as_voter(p, node, record))) return;
    if (newest == nullptr || rank(node) > rank(*newest)) newest = &node;
  });
  if (newest == nullptr || counts_as_voter(p, *newest, record)) return;
  const RunId& id = newest->info.strict->copy;
  record.voters.insert(std::ranges::lower_bound(record.voters, id), id);
}

// A node that is not in the record may have a voter's repaired files. One with former IDs has its own, and no position
// only if it crashed in a full sync, which a stand-in may have done too.
bool may_find_more_data(const MonitoredPrimary& p, const GroupRecord& record) {
  bool may_find = !has_all_nodes(p);
  for_each_member(p, [&](const Node& node) {
    if (!reports_voter_id(node) || !node.affiliation.is_member() || counts_as_voter(p, node, record)) return;
    const StrictInfo& info = *node.info.strict;
    bool adds_nothing = node.info.keys == 0 || (info.position.epoch == 0 && !info.former_copies.empty());
    for_each_member(p, [&](const Node& voter) {
      if (can_be_fenced(voter) && counts_as_voter(p, voter, record))
        adds_nothing |= has_writes_of(voter.info, node.info);
    });
    may_find |= !adds_nothing;
  });
  return may_find;
}

// Another sentinel's CLIENT KILL closes our connection too, which says nothing about the node.
bool is_reconnecting(const MonitoredPrimary& p) {
  bool found = false;
  for_each_member(p, [&](const Node& node) {
    found |= node.info.strict && !node.s_down && (!node.command.up() || !node.info_current);
  });
  return found;
}

// The group may have lost what any of the crashed voters had not synced.
PossibleLoss reported_loss(const MonitoredPrimary& p) {
  PossibleLoss loss = p.strict->loss;
  for_each_member(p, [&](const Node& node) {
    if (reports_voter_id(node)) loss = combined(loss, node.info.strict->loss);
  });
  return loss;
}

// A stand-in reports a loss once it has been fenced, which is before the record changes.
bool has_all_loss_reports(Step& step, MonitoredPrimary& p) {
  bool has_all = true;
  for_each_member(p, [&](Node& node) {
    if (!can_be_fenced(node) || node.info.strict->former_copies.empty() || *node.info_at >= p.strict->changed_at)
      return;
    has_all = false;
    if (!node.info_wanted && !node.has_requests(Request::Kind::info)) NodeObserver::want_info(step, node);
  });
  return has_all;
}

}  // namespace

bool has_writes_of(const NodeInfo& own, const NodeInfo& other) {
  if (own.strict && other.strict && own.strict->position.epoch > 0 && other.strict->position.epoch > 0)
    return own.strict->position >= other.strict->position;
  if (!own.member || !other.member) return false;
  const History& theirs = other.member->identity.history;
  return (other.keys == 0 && theirs.written == 0) || own.member->identity.history.descends_from(theirs);
}

bool has_all_nodes(const MonitoredPrimary& p) {
  size_t loaded = 0, known = 0;
  for_each_member(p, [&](const Node& node) {
    if (node.address == no_primary() || node.affiliation.is_unlisted()) return;
    ++known;
    if (can_be_fenced(node)) ++loaded;
  });
  return loaded == known && (!p.joined || loaded >= p.joined->size);
}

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
  if (recovery.has_majority) add_newer_node(p, recovery.record);
  if (!p.settings.auto_accept_loss) return recovery;
  const bool has_enough =
      recovery.has_majority && 1 + p.replicas.size() >= record.voters.size() && !may_find_more_data(p, recovery.record);
  if (recovery.back == record.voters.size() || has_enough) {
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
  if (recovery && recovery->has_majority) {
    if (!strict.majority_back_since) strict.majority_back_since = step.now;
  } else if (!recovery || !is_reconnecting(p)) {
    strict.majority_back_since.reset();
  }

  strict.loss = reported_loss(p);
  const Epoch epoch{strict.loss.epoch};
  if (epoch > strict.loss_told && epoch <= *p.config_epoch && has_all_loss_reports(step, p)) {
    strict.loss_told = epoch;
    step.notify(Event::possible_loss, p, " #" + describe(strict.loss));
  }
}

}  // namespace holdfast::sentinel
