// Judges whether clients can write to a primary, and which instances the other sentinels reach. For the HTTP API and its
// page only: no decision depends on it. Pure.
#pragma once

#include "sentinel/core/monitored/monitored_primary.h"
#include "sentinel/model/summaries.h"

namespace holdfast::sentinel {

GroupView view_of(const MonitoredPrimary& p, Instant now, const Timings& timings);

}  // namespace holdfast::sentinel
