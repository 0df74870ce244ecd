// Which keepers of a membership record are live, and which are gone. A keeper that is merely unreachable is neither.
#pragma once

#include <optional>
#include <vector>

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Returns how many keepers of the record could vote now, including this sentinel.
size_t live_keepers(const MonitoredPrimary& p, const GroupRecord& record);

// Returns the keepers that no known sentinel is any longer: theirs was forgotten, or has lost its promises.
std::vector<RunId> gone_keepers(Step& step, const MonitoredPrimary& p, const GroupRecord& record);

// Returns whether as many sentinels have replied as the record has keepers, and too few of them are those keepers. No
// failover is possible until the record is rebuilt, so the rebuild does not wait for further sentinels to be discovered.
bool has_replaced_its_keepers(const MonitoredPrimary& p, const GroupRecord& record);

// Returns whether so many keepers are gone that the others are no majority.
bool has_lost_its_keepers(Step& step, const MonitoredPrimary& p, const GroupRecord& record);

// Returns whether this sentinel has listened for long enough to know every running sentinel of the group.
bool has_met_all_sentinels(Step& step, const MonitoredPrimary& p);

// Returns the record that this sentinel stores, and reports with its votes.
std::optional<GroupRecord> stored_record(const MonitoredPrimary& p, const RunId& sentinel);

}  // namespace holdfast::sentinel
