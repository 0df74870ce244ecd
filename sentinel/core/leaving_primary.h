// Responds to a primary that was told to stop, and asks this sentinel for a handover (common/hello/resignation.h).
#pragma once

#include "sentinel/core/failover/failovers.h"

namespace holdfast::sentinel {

void replace_leaving_primary(Step& step, MonitoredPrimary& p, Failovers& failovers, Connections& connections);

}  // namespace holdfast::sentinel
