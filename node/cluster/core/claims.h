// Who owns a slot: the primary that claimed it with the highest configuration epoch. Each primary claims its slots in the
// header of what it sends; an UPDATE passes on what another has claimed.
#pragma once

#include "node/cluster/core/imports.h"
#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// A member says what it is and which slots it claims, in a PING, PONG or MEET.
void hear_claims(Step& step, Member& sender, const Header& header, Heard heard);
// A member has this configuration epoch now, as a message says that shows these slots with it.
void note_epoch(Step& step, Member& member, uint64_t epoch, const SlotSet& shown_slots);
// Another member says who owns these slots.
void hear_news(Step& step, const SlotsNews& news);

// Whether this primary may have keys of slots that it imports. They are nowhere else, so it must not become a replica by
// itself.
bool imports_keys(const Step& step);

// This node becomes the primary of its primary's slots, under this configuration epoch.
void take_over(Step& step, uint64_t epoch);
// This node, which must have no slots to care for, becomes a replica.
void follow(Step& step, const NodeId& primary);

// Gives imported slots to those who have won them, and have not answered within the minute (imports.h).
void watch_postponed(Step& step);

// Follows the shard's new primary, if this node or its primary has been replaced, or that has become a replica.
void watch_primary(Step& step);

}  // namespace holdfast::cluster
