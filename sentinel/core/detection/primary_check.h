// Applies the rules of identity to a primary at each look: whether it is the group's own, and has the newest data.
#pragma once

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Returns whether another group's node is at the primary's address. Adopts that node if this sentinel's group ID
// turns out to be wrong or, outside strict mode, if the group has no other data left.
bool is_taken_by_stranger(Step& step, MonitoredPrimary& p);

// Updates MonitoredPrimary::decision, and ends the doubts about a restarted primary. `failed` says whether the failure
// detector considers it down.
void check_primary(Step& step, MonitoredPrimary& p, bool failed);

}  // namespace holdfast::sentinel
