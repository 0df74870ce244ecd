// Tells whether a node belongs to the monitored group. Group IDs decide wherever the node and the sentinel both have one.
// For other nodes, the answer is a guess from their replication IDs and from the nodes that they replicate with.
#pragma once

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Returns whether the process on the node's current connection has been identified as a member or a follower. Any other
// process is only polled. One that refuses INFO, as Redis does during a script, keeps its last affiliation.
bool may_command(const Node& node);

// Updates the affiliation of a replica after its INFO.
void note_affiliation(Step& step, const MonitoredPrimary& p, Node& replica);

// Updates the primary's standing after its INFO. Returns true if it has newly come into doubt.
bool note_tenure(Step& step, MonitoredPrimary& p);

// Learns the group ID and the epoch from a node of the group, and whether the group is a cache.
void learn_group(Step& step, MonitoredPrimary& p, const Node& node);

}  // namespace holdfast::sentinel
