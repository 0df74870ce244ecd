// Judges a group as a whole: its health, whether it recovers by itself, and whether a host may be stopped. Pure.
#pragma once

#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

// `status` must have its members and its primary.
void add_headline(GroupStatus& status, const MonitoredPrimaryFacts& group, int64_t now_unix_ms);

}  // namespace holdfast::sentinel
