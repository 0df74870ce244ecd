// Decides when a group in strict mode continues without an operator although too few voters have kept their votes.
// See "Recovery" in docs/internals/strict-mode.md.
//
// A node that may have lost unsynced writes in a crash has a new voter ID, and stands in for its former one. A recovery is a
// failover that accepts the stand-ins. It begins when all voters are back, in person or by a stand-in. If only enough
// of them for a failover are back, it waits for newest-data-timeout, unless no other data can turn up.
#pragma once

#include <optional>

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

struct Recovery {
  GroupRecord record;           // It has the stand-ins in their voters' places, and a node that is newer than all.
  size_t back = 0;              // This many of them can be reached.
  bool has_majority = false;    // Each acknowledged write once reached one of those.
  std::optional<Instant> time;  // It is empty if the recovery needs more nodes, or an operator.
};

// Compares the positions of two nodes, or their histories if one of them has no position.
bool has_writes_of(const NodeInfo& own, const NodeInfo& other);

// Returns whether every node of the group replies and has loaded its data.
bool has_all_nodes(const MonitoredPrimary& p);

// Returns nothing if enough voters of the record can be reached for a failover without any loss.
std::optional<Recovery> recovery_of(const MonitoredPrimary& p, const GroupRecord& record);
// Returns this record with the stand-ins in their places, if it is time for a recovery.
std::optional<GroupRecord> recovered_record(Step& step, const MonitoredPrimary& p, const GroupRecord& record);

// Keeps the time since which a majority is back, and reports the recoveries that the nodes have taken part in.
void watch_recovery(Step& step, MonitoredPrimary& p);

}  // namespace holdfast::sentinel
