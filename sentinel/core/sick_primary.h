// Reports the nodes whose writes are slow, and starts a planned failover when rules/sick_watch.h names a successor.
#pragma once

#include "sentinel/core/failover/failovers.h"

namespace holdfast::sentinel {

void watch_sickness(Step& step, MonitoredPrimary& p, Failovers& failovers);

}  // namespace holdfast::sentinel
