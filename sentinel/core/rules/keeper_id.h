// The IDs by which membership records name their keepers. Pure. See docs/internals/strict-mode.md.
//
// A sentinel that has lost its promises must not vote as the keeper that gave them, and `sentinel myid` may come from a
// template. So a keeper ID is random, and is stored only in the sentinel's own copy of the record. Its first digits are
// derived from the sentinel's ID, which shows whose it is. A record from 0.3.0 has the sentinel's ID itself.
#pragma once

#include <optional>

#include "common/base/random.h"
#include "common/quorum/group_record.h"

namespace holdfast::sentinel {

RunId new_keeper_id(const RunId& sentinel, RandomSource& random);

// Returns whether this sentinel has, or once had, this keeper ID.
bool is_keeper_id_of(const RunId& keeper, const RunId& sentinel);

// Returns the keeper ID by which the record names this sentinel, if it does.
std::optional<RunId> keeper_id_in(const GroupRecord& record, const RunId& sentinel);

// Returns whether the record names the sentinel by another ID than its present one. The sentinel must not store such a
// record, because it would take that ID for its own after a restart.
bool names_former_self(const GroupRecord& record, const RunId& sentinel, const RunId& present);

}  // namespace holdfast::sentinel
