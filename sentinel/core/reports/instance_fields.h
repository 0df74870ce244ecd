// Describes instances as SENTINEL MASTER, REPLICAS and SENTINELS do, with the reference's fields in its order.
#pragma once

#include <string>

#include "sentinel/core/monitored/step.h"
#include "sentinel/model/summaries.h"

namespace holdfast::sentinel {

InstanceFields fields_of_primary(const SharedState& shared, const MonitoredPrimary& p, Instant now);
InstanceFields fields_of_replica(const SharedState& shared, const MonitoredPrimary& p, const Node& node, Instant now);
InstanceFields fields_of_peer(const SharedState& shared, const MonitoredPrimary& p, const PeerView& view, Instant now);

// Return the value of the field "flags".
// `now`: a connection that was lost a moment ago is not shown as lost.
std::string flags_of(const MonitoredPrimary& p, const Node& node, Instant now);
std::string flags_of(const PeerView& view, Instant now);

// Returns in words since when the node may lack data, and how much, as far as known.
std::string age_of_data(const SharedState& shared, const MonitoredPrimary& p, const Endpoint& address, Instant now);

}  // namespace holdfast::sentinel
