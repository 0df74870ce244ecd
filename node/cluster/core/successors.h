// Recognises the replica that has taken its primary's place. Counting slots is not enough for that: the successor may
// have gained or lost some since, and a new shard has none while it imports its first.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Call when a replica reports that it is a primary now, before its claims are taken.
void note_promotion(Shared& s, const Member& member, const Header& header);
// Call when a member begins a new shard, which the primary that once replaced it has nothing to do with.
void note_new_shard(Shared& s, const NodeId& member);
// Call when `claimant` has won these slots from `head`, the primary of this node's shard.
void note_lost_slots(Shared& s, const Member& head, const Member& claimant, const SlotSet& lost);
// Call when a primary has lost these slots to the member that takes its place in this epoch.
void note_replacement(Shared& s, const NodeId& replaced, const NodeId& successor, uint64_t epoch, const SlotSet& slots);
// Returns the slots that a member can claim under this epoch only because it had not heard of its successor.
SlotSet outdated_claims(const Step& step, const Member& claimant, uint64_t epoch);
// Returns whether this primary has been replaced, and may have slots left only because its successor has moved them on.
bool doubts_remaining_slots(Shared& s);
// The member is a replica now, or an operator has given it new work. It no longer has a successor to follow.
void forget_successors(Shared& s, const NodeId& replaced);

// Returns the primary that has replaced this member, or null.
const Member* successor_of(const Shared& s, const Member& replaced);
// Returns the primary that leads this node's shard instead of the one that this node takes for it, or null.
const Member* new_head(Shared& s);

}  // namespace holdfast::cluster
