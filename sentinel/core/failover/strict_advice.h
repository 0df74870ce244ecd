// Tells an operator what a group in strict mode is waiting for, and whether it will recover by itself. The advice asks the
// functions that make these decisions, so it names a command only if that would be accepted.
#pragma once

#include <string>

#include "sentinel/core/monitored/monitored_primary.h"
#include "sentinel/model/group_report.h"

namespace holdfast::sentinel {

// Returns StrictGroup::missing and the advice, or "" if nothing is missing. The advice changes as nodes return, so it is not
// part of +strict-wait, which stays in the server log.
std::string missing_with_advice(const MonitoredPrimary& p, Instant now);
// Returns only the advice, or "" if there is none.
std::string strict_advice(const MonitoredPrimary& p, Instant now);
// Returns the same advice in parts, for the view of the group.
StrictOutlook strict_outlook(const MonitoredPrimary& p, Instant now);

}  // namespace holdfast::sentinel
