// Describes the members of a group for operators. It only reads.
#pragma once

#include "sentinel/core/joining/joining.h"
#include "sentinel/model/group_report.h"

namespace holdfast::sentinel {

// `joining` is null unless this sentinel has joined a group by name.
GroupReport report_on(const SharedState& shared, const MonitoredPrimary& p, const Joining* joining, Instant now);

}  // namespace holdfast::sentinel
