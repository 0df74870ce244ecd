// Which record an election in a group in strict mode goes by. Pure. See docs/internals/strict-mode.md.
#pragma once

#include <optional>
#include <span>

#include "common/quorum/group_record.h"

namespace holdfast::sentinel {

// The vote of a sentinel, which promises to save no record of a lower epoch, with the record that it keeps.
struct RecordVote {
  RunId keeper;  // its present keeper ID
  std::optional<GroupRecord> record;
};

// Returns the newest of these records, or null if there is none.
const GroupRecord* newest_record(std::span<const RecordVote> votes);

// Returns how many keepers of this record have voted. A sentinel that has lost its promises has a new keeper ID, and
// one that reports no record may be hiding a newer one, so neither counts.
size_t keepers_for(const GroupRecord& record, std::span<const RecordVote> votes);

// Returns the newest record if a majority of the keepers that it names has voted, else null: a newer one may be in force.
const GroupRecord* record_in_force(std::span<const RecordVote> votes);

// Returns whether so many keepers of the newest record voted without a record that no further vote can put it in force.
// This is the state after a rebuild whose record only the leader saved.
bool is_stranded(std::span<const RecordVote> votes);

}  // namespace holdfast::sentinel
