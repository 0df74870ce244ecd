#include "sentinel/core/rules/record_votes.h"

#include <algorithm>

#include "common/quorum/majority.h"

namespace holdfast::sentinel {

const GroupRecord* newest_record(std::span<const RecordVote> votes) {
  const GroupRecord* newest = nullptr;
  for (const RecordVote& vote : votes) {
    if (vote.record && (newest == nullptr || vote.record->newer_than(*newest))) newest = &*vote.record;
  }
  return newest;
}

size_t keepers_for(const GroupRecord& record, std::span<const RecordVote> votes) {
  return static_cast<size_t>(std::ranges::count_if(
      votes, [&](const RecordVote& vote) { return vote.record && record.has_keeper(vote.keeper); }));
}

const GroupRecord* record_in_force(std::span<const RecordVote> votes) {
  const GroupRecord* newest = newest_record(votes);
  const bool enough = newest != nullptr && keepers_for(*newest, votes) >= majority_of(newest->keepers.size());
  return enough ? newest : nullptr;
}

bool is_stranded(std::span<const RecordVote> votes) {
  const GroupRecord* newest = newest_record(votes);
  if (newest == nullptr) return false;
  const auto without_record = static_cast<size_t>(std::ranges::count_if(
      votes, [&](const RecordVote& vote) { return !vote.record && newest->has_keeper(vote.keeper); }));
  return without_record + majority_of(newest->keepers.size()) > newest->keepers.size();
}

}  // namespace holdfast::sentinel
