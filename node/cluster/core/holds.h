// Decides what a replica does when it holds: when it keeps its data, because its primary's data does not descend from it.
// Either the cluster permits the sync, or the replica claims its primary's place.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

void watch_hold(Step& step);

// Returns whether this replica should replace its primary although that is up, because the primary has lost its data.
bool rescues_data(const Step& step);

}  // namespace holdfast::cluster
