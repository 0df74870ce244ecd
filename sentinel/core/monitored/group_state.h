// Presents a monitored group to the function that chooses its primary (rules/primary_choice.h).
#pragma once

#include "sentinel/core/monitored/monitored_primary.h"
#include "sentinel/core/rules/primary_choice.h"

namespace holdfast::sentinel {

// The result points into the nodes. `ordered` is for a failover that an operator has ordered.
GroupState state_of_group(const MonitoredPrimary& p, Instant now, const Timings& timings, bool ordered = false);

}  // namespace holdfast::sentinel
