// Summarizes a monitored primary and its instances for INFO, the metrics and the HTTP API.
#pragma once

#include <vector>

#include "sentinel/core/monitored/step.h"
#include "sentinel/model/summaries.h"

namespace holdfast::sentinel {

PrimarySummary summary_of(const SharedState& shared, const MonitoredPrimary& p);
// The primary first, then its replicas, then the other sentinels.
std::vector<InstanceSummary> instance_summaries_of(const SharedState& shared, const MonitoredPrimary& p, Instant now);

}  // namespace holdfast::sentinel
