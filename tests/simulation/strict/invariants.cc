#include "tests/simulation/strict/invariants.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

// --- Copies.

void Invariants::check_copy(const HoldfastNode& node) {
  Copy& copy = copies_[node.copy()];
  copy.seen_at = node.world().now();
  const std::string& name = node.name();
  const uint64_t promised = node.role().strict().promised();
  if (promised < copy.promised) fail_(fmt::format("{} forgets its promise of {}", name, copy.promised));
  const node::EpochPromise::Kept& kept_promise = node.role().strict().kept();
  if (kept_promise.generation < copy.generation) fail_(fmt::format("{} forgets generation {}", name, copy.generation));
  // While its disk hangs, a node follows a new primary without saving that. Nothing relies on it until the link is up.
  const auto& saved = node.saved_voter();
  const bool connects = node.role().is_replica() && !node.role().strict().fenced() && !node.role().link_up();
  const auto& binding =
      connects && saved && saved->copy.promise.copy == node.copy() ? saved->copy.promise : kept_promise;
  copy.promised = std::max(copy.promised, binding.promised);
  copy.generation = std::max(copy.generation, binding.generation);
  const auto& last = kept_promise.records;
  if (copy.published && (!last || copy.published->newer_than(last->published))) {
    fail_(fmt::format("{} forgets a record that it has published", name));
  }
  if (last && (!copy.published || last->published.newer_than(*copy.published))) copy.published = last->published;
  // During a slow read, the rest is in the node's input. It must be applied before the node tells a sentinel its position.
  const bool may_be_behind = node.has_unapplied_stream() && !node.role().strict().fenced();
  if (node.position() < copy.owed && !may_be_behind) {
    fail_(fmt::format("{} has counted for {}, and is at {}", name, text_of(copy.owed), text_of(node.position())));
  }
  if (const auto kept = node.position_on_disk(); kept && *kept < copy.owed) {
    fail_(fmt::format("{} has counted for {}, and would restart at {}", name, text_of(copy.owed), text_of(*kept)));
  }
}

void Invariants::forfeits(const Dataset& before, const Dataset& on_disk) {
  for (auto lost = std::ranges::mismatch(before, on_disk).in1; lost != before.end(); ++lost)
    forfeited_.insert(key_of(*lost));
}

void Invariants::restarted(const HoldfastNode& node, const RunId& before) {
  if (node.copy() == before) return;
  Copy& copy = copies_[node.copy()];
  const Copy& former = copies_[before];
  copy.former_ids = former.former_ids;
  copy.former_ids.insert(before);
  // A stand-in that restarts before the sentinels find it down does not prolong their wait.
  const Instant now = node.world().now();
  const bool was_standing_in = !former.former_ids.empty() && former.counted == DataPosition{};
  copy.started_at = was_standing_in && now - former.seen_at < longest_unnoticed_ ? former.started_at : now;
}

void Invariants::reports(const HoldfastNode& node) {
  constexpr std::string_view kField = "strict_loss_epoch:";
  const std::string info = node.role().strict().info();
  const size_t at = info.find(kField);
  if (at == std::string::npos) return;
  const std::string_view rest = std::string_view(info).substr(at + kField.size());
  reported_loss_ = std::max(reported_loss_, parse_uint64(rest.substr(0, rest.find('\r'))).value_or(0));
}

bool Invariants::has_committed(const Dataset& data, const Dataset& committed) const {
  return std::all_of(std::ranges::mismatch(committed, data).in1, committed.end(), [&](const Entry& lost) {
    return lost.epoch < reported_loss_ && forfeited_.contains(key_of(lost));
  });
}

// A kept copy may be fenced again after a restart, without the end that it had not counted for.
void Invariants::fenced(const RunId& copy, uint64_t epoch, const DataPosition& at) { copies_[copy].fenced[epoch] = at; }

void Invariants::counts(const RunId& id, const HoldfastNode& primary, int64_t offset) {
  Copy& copy = copies_[id];
  const uint64_t epoch = primary.list()->record().epoch;
  copy.counted = std::max(copy.counted, {epoch, offset});
  const size_t entries = entries_up_to(primary.entries(), offset);
  const DataPosition up_to{epoch, entries == 0 ? 0 : primary.entries()[entries - 1].end};
  copy.owed = std::max(copy.owed, up_to);
  const auto later = copy.fenced.upper_bound(up_to.epoch);
  if (later != copy.fenced.end() && later->second < up_to) {
    fail_(fmt::format("a copy that was fenced at {} in epoch {} counts for {}", text_of(later->second), later->first,
                      text_of(up_to)));
  }
}

// --- Primaries.

void Invariants::begins(const HoldfastNode& primary, const DataPosition& position, const GroupRecord& record,
                        const DataPosition& at, bool is_newest_of_all) {
  const uint64_t epoch = record.epoch;
  if (epochs_.contains(epoch)) return fail_(fmt::format("epoch {} has two primaries", epoch));
  const bool loses = record.generation > generation_ && std::exchange(accepts_loss_, false);
  founds_ |= loses;
  generation_ = std::max(generation_, record.generation);
  for (auto& [earlier, facts] : epochs_) {  // a late order may begin an epoch behind a later one
    if (loses)
      facts.committed.erase(std::ranges::mismatch(facts.committed, primary.entries()).in1, facts.committed.end());
    facts.is_lost |= earlier < epoch && !std::ranges::binary_search(primary.entries(), earlier, {}, &Entry::epoch);
    if (earlier < epoch && !has_committed(primary.entries(), facts.committed)) {
      return fail_(fmt::format("epoch {} lacks what was committed in epoch {}", epoch, earlier));
    }
  }
  if (position < at) fail_(fmt::format("epoch {} begins with less than its primary was chosen for", epoch));
  const auto covered = std::ranges::count_if(record.voters, [&](const RunId& voter) {
    const auto& fenced = copies_[voter].fenced;
    return fenced.contains(epoch) && fenced.at(epoch) <= position;
  });
  if (static_cast<size_t>(covered) < fences_needed(record.voters.size())) {
    fail_(fmt::format("epoch {} begins with the data of only {} fenced voters", epoch, covered));
  }
  check_voters(record, position, is_newest_of_all, primary.world().now());
  in_force(record);
  epochs_[epoch].began_with = primary.entries();
}

bool Invariants::has_waited_for(const GroupRecord& former, uint64_t epoch, Instant now) {
  bool has_all = true, has_waited = false;
  for (const RunId& voter : former.voters) {
    bool is_fenced = false;
    for (const auto& [id, copy] : copies_) {
      if (!copy.fenced.contains(epoch) || (id != voter && !copy.former_ids.contains(voter))) continue;
      is_fenced = true;
      has_waited |= id != voter && now - copy.started_at >= newest_data_timeout_;
    }
    has_all &= is_fenced || copies_[voter].is_wiped;
  }
  return has_all || has_waited;
}

void Invariants::check_recovery(const GroupRecord& record, const DataPosition& position) {
  ++recoveries_;
  for (const auto& [id, copy] : copies_) {
    const auto fence = copy.fenced.find(record.epoch);
    if (fence != copy.fenced.end() && fence->second > position)
      fail_(fmt::format("the recovery in epoch {} passes over newer data", record.epoch));
    if (record.has_voter(id) && (fence == copy.fenced.end() || fence->second < position))
      fail_(fmt::format("the recovery in epoch {} has a voter that is not in sync", record.epoch));
  }
}

void Invariants::check_voters(const GroupRecord& record, const DataPosition& position, bool is_newest_of_all,
                              Instant now) {
  const uint64_t epoch = record.epoch;
  // The voters may have been fenced in an earlier epoch, whose leader did not finish.
  const auto is_in_sync = [&](const RunId& voter) {
    return std::ranges::any_of(copies_[voter].fenced, [&](const auto& fence) { return fence.second == position; });
  };
  if (std::exchange(founds_, false)) {
    if (!std::ranges::all_of(record.voters, is_in_sync))
      fail_(fmt::format("epoch {} has a voter that is not in sync", epoch));
    return;
  }
  if (record.generation != epoch) {
    std::vector<const GroupRecord*> formers = predecessors_of(record);
    if (std::ranges::any_of(formers, [&](const auto* former) { return former->voters == record.voters; })) return;
    std::erase_if(formers, [&](const auto* former) { return !is_recovery_of(record, *former); });
    if (formers.empty()) return fail_(fmt::format("epoch {} has the voters of an old record", epoch));
    const auto has_waited = [&](const auto* former) { return has_waited_for(*former, epoch, now); };
    if (!is_newest_of_all && std::ranges::none_of(formers, has_waited))
      fail_(fmt::format("the recovery in epoch {} has not waited for a voter", epoch));
    return check_recovery(record, position);
  }
  const auto earlier = std::make_reverse_iterator(records_.lower_bound(version_of(record)));
  const auto newest =
      std::find_if(earlier, records_.rend(), [&](const auto& each) { return has_majority(each.second.record); });
  if (newest == records_.rend()) return;
  for (const RunId& voter : newest->second.record.voters) {
    if (!copies_[voter].fenced.contains(epoch))
      fail_(fmt::format("the rebuild in epoch {} has not fenced every voter", epoch));
  }
}

void Invariants::commits(const HoldfastNode& primary, int64_t offset) {
  const GroupRecord& record = primary.list()->record();
  Epoch& epoch = epochs_[record.epoch];
  if (offset <= epoch.committed_offset) return;
  epoch.committed_offset = offset;
  Dataset& committed = epoch.committed;
  const size_t entries = entries_up_to(primary.entries(), offset);
  while (committed.size() < entries) committed.push_back(primary.entries()[committed.size()]);
  for (auto later = epochs_.upper_bound(record.epoch); later != epochs_.end(); ++later) {
    if (has_committed(later->second.began_with, committed)) continue;
    return fail_(fmt::format("epoch {} commits what epoch {} lacks", record.epoch, later->first));
  }
  check_held(primary, record, offset);
}

void Invariants::publishes(const HoldfastNode& primary) {
  const GroupRecord& record = primary.list()->published();
  records_.try_emplace(version_of(record), record);
  check_held(primary, record, epochs_[record.epoch].committed_offset);
}

void Invariants::check_held(const HoldfastNode& primary, const GroupRecord& record, int64_t offset) {
  const DataPosition needed{record.epoch, std::max(offset, primary.list()->marker_end())};
  counts(primary.copy(), primary, needed.offset);
  const auto holders =
      std::ranges::count_if(record.voters, [&](const RunId& id) { return copies_[id].counted >= needed; });
  if (static_cast<size_t>(holders) <= acks_needed(record.voters.size())) {
    fail_(fmt::format("only {} of {} voters have {}", holders, record.voters.size(), text_of(needed)));
  }
  // A full disk may cost the primary its state file in the turn in which it publishes a record with another voter.
  if (primary.list()->published().voters.size() == 1 && !primary.is_kept())
    fail_("the only voter would not survive a power failure");
}

void Invariants::in_force(const GroupRecord& record) {
  if (!has_majority(record)) fail_(fmt::format("record {}:{} counts before it is saved", record.epoch, record.version));
}

void Invariants::check_in_the_end(const HoldfastNode& primary) {
  for (const auto& [epoch, facts] : epochs_) {
    if (!has_committed(primary.entries(), facts.committed))
      fail_(fmt::format("what epoch {} committed is gone", epoch));
  }
}

// --- Clients.

bool Invariants::is_committed(size_t index, const Entry& entry) const {
  return std::any_of(epochs_.rbegin(), epochs_.rend(), [&](const auto& epoch) {
    const Dataset& committed = epoch.second.committed;
    return index < committed.size() && committed[index] == entry;
  });
}

void Invariants::acknowledges(const HoldfastNode& node, size_t index, const Entry& write) {
  if (!is_committed(index, write)) fail_(fmt::format("{} acknowledges a write that is not committed", node.name()));
}

uint64_t Invariants::newest_epoch_with_commits() const {
  const auto found = std::find_if(epochs_.rbegin(), epochs_.rend(),
                                  [](const auto& epoch) { return epoch.second.committed_offset > 0; });
  return found == epochs_.rend() ? 0 : found->first;
}

void Invariants::confirms(const HoldfastNode& node, uint64_t epoch, uint64_t newest) {
  // A recovery may since have lost all of a later epoch, and the group then continues from this data after all.
  const auto outdates = [&](const auto& later) {
    return later.first > epoch && later.first <= newest && later.second.committed_offset > 0 && !later.second.is_lost;
  };
  if (std::ranges::any_of(epochs_, outdates))
    fail_(fmt::format("{} acknowledges a write on the outdated data of epoch {}", node.name(), epoch));
}

void Invariants::allows_reads(const HoldfastNode& replica, int64_t offset) {
  const size_t entries = entries_up_to(replica.entries(), offset);
  if (entries == 0 || is_committed(entries - 1, replica.entries()[entries - 1])) return;
  fail_(fmt::format("{} allows reads of data that is not committed", replica.name()));
}

// --- Keepers.

bool Invariants::has_majority(const GroupRecord& record) const {
  const auto found = records_.find(version_of(record));
  if (found == records_.end()) return false;
  const auto saved =
      std::ranges::count_if(record.keepers, [&](const RunId& id) { return found->second.by.contains(id); });
  return static_cast<size_t>(saved) >= majority_of(record.keepers.size());
}

// Returns whether the record's epoch has fenced a stand-in for a voter of `former`, and each of its own voters is from there,
// or has newer data than all that are.
bool Invariants::is_recovery_of(const GroupRecord& record, const GroupRecord& former) {
  const auto was_voter = [&](const RunId& id) { return former.has_voter(id); };
  const auto stands_in = [&](const RunId& id) { return std::ranges::any_of(copies_[id].former_ids, was_voter); };
  const auto is_from_there = [&](const RunId& id) { return was_voter(id) || stands_in(id); };
  bool has_stand_in = false;
  DataPosition newest;
  for (const auto& [id, copy] : copies_) {
    if (!copy.fenced.contains(record.epoch) || !is_from_there(id)) continue;
    has_stand_in |= stands_in(id);
    newest = std::max(newest, copy.fenced.at(record.epoch));
  }
  return has_stand_in && std::ranges::all_of(record.voters, [&](const RunId& id) {
           const auto& fenced = copies_[id].fenced;
           return is_from_there(id) || (fenced.contains(record.epoch) && fenced.at(record.epoch) > newest);
         });
}

// Returns the records that this one may continue: the newest that was in force before its epoch, and all later ones. A primary
// commits under a record from the moment that it publishes it, so no keeper needs to have saved that one.
std::vector<const GroupRecord*> Invariants::predecessors_of(const GroupRecord& record) const {
  std::vector<const GroupRecord*> found;
  for (auto each = std::make_reverse_iterator(records_.lower_bound(version_of(record))); each != records_.rend();
       ++each) {
    found.push_back(&each->second.record);
    if (has_majority(*found.back())) return found;
  }
  return {&record};
}

void Invariants::saved(const RunId& sentinel, const GroupRecord& record) {
  Saved& saved = records_.try_emplace(version_of(record), record).first->second;
  const auto keeper = sentinel::keeper_id_in(record, sentinel);
  if (!keeper) return;
  tells(*keeper, record);
  newest_[*keeper] = version_of(record);
  saved.by.insert(*keeper);
}

void Invariants::tells(const RunId& keeper, const GroupRecord& record) {
  if (version_of(record) < newest_[keeper]) fail_("a keeper goes back to an older record");
}

}  // namespace holdfast::simulation
