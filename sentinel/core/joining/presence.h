// Tells which members of a joined group this sentinel reaches at present.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/joining_rules.h"

namespace holdfast::sentinel {

// A member that has owed a reply for this long is absent. Nothing but its place in the list of members depends on that,
// and it gets the place back when it returns.
inline constexpr Millis kAbsentAfter{1000};

bool is_absent(const Link& link, Instant now);
bool is_present(const Peer& peer, Instant now);

// Returns nothing if the node is absent or does not have the group's name.
std::optional<NamedNode> as_named_node(const MonitoredPrimary& p, const Node& node, Instant now);
// Adds a node to the list, unless the list has the same process at another address.
void add_once(std::vector<NamedNode>& nodes, const NamedNode& node);
// Returns the monitored nodes that are present, except followers and those that have another group ID.
std::vector<NamedNode> present_nodes(const MonitoredPrimary& p, Instant now);

// Returns a report that has only the config epoch and the fields about the primary.
MemberReport own_configuration(const MonitoredPrimary& p, std::span<const NamedNode> present);
// Returns what this sentinel tells the others, without the listing. The group need not be a joined one.
MemberReport own_report(const MonitoredPrimary& p, const RunId& id, Epoch current_epoch, Instant now);

// Returns whether both IDs are known and differ.
inline bool differ(const std::optional<RunId>& a, const std::optional<RunId>& b) { return a && b && *a != *b; }

}  // namespace holdfast::sentinel
