// Keys that a primary finds at startup in slots that other nodes own, and that it does not import.
//
// In a few slots, they may be the only copy of what an interrupted MIGRATE has moved. Tools move one slot at a time,
// though, so keys in many slots come from a file that has more than this shard's data: the RDB file of a single node, a
// backup from before a reshard, or the files of a server that died during an atomic migration.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

inline constexpr size_t kMostInterruptedSlots = 16;

// Orders the deletion of such keys if they are in more than kMostInterruptedSlots slots. Returns the slots that keep theirs.
SlotSet drop_stray_keys(Step& step, const SlotSet& keys_in);

}  // namespace holdfast::cluster
