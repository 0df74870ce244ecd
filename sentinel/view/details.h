// Says what a group's headline leaves out: how long it has been down, which replica would take over and why the others
// would not, how many sentinels can be lost, and which nodes they do not reach. Pure.
#pragma once

#include <string>
#include <vector>

#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

std::vector<std::string> details_of(const MonitoredPrimaryFacts& group, const GroupStatus& status, int64_t now_unix_ms);

}  // namespace holdfast::sentinel
