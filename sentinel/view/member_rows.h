// Finds out what is wrong with each member, and what the operator can do about it. Pure.
#pragma once

#include <vector>

#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

std::vector<MemberRow> member_rows(const MonitoredPrimaryFacts& group);

}  // namespace holdfast::sentinel
