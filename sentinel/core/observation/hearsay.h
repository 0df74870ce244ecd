// Finds the members that the primary does not list, from the addresses that nodes remember and that peers report.
//
// A former member or a copy has the ID and the addresses of the group that it came from. An address is therefore only a
// reason to ask for INFO. The node there gets neither hellos nor commands until it has proved to be a member.
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Begins to ask the members that this node has reported, and that the sentinel does not know yet.
void learn_members(Step& step, MonitoredPrimary& p, const Node& node);

// Returns whether a node that is known by hearsay has turned out to be a member. Requires that it has replied to INFO.
bool proves_membership(Step& step, const MonitoredPrimary& p, const Node& node);

// Accepts the nodes that have proved it, drops those that cannot, and begins to ask those that peers have reported.
void check_hearsay(Step& step, MonitoredPrimary& p, Connections& connections);

// Returns whether sentinels watch the node, and none of them is this one or a peer for this group.
bool is_supervised_by_others(const Step& step, const MonitoredPrimary& p, const MemberInfo& member);

}  // namespace holdfast::sentinel
