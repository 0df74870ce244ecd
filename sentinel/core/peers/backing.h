// A sentinel that has just started may not know the member with the newest data, and one that is partitioned may not
// reach it. So a decision that can discard data needs the backing of a majority that has looked for the members.
#pragma once

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Returns from when this sentinel counts as having looked for the members. That is kNever until it reaches the primary.
Instant end_of_search(const MonitoredPrimary& p);

// Returns whether this sentinel has looked, and a majority has too and has the same configuration. Only replies to
// requests sent after `since` count. Asks the peers if that is needed.
bool has_backing(Step& step, MonitoredPrimary& p, Instant since);

}  // namespace holdfast::sentinel
