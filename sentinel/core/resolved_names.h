// Makes the instances that were given by host names follow those names to new addresses.
#pragma once

#include <string>
#include <vector>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

// Has the names of the group's unreachable instances looked up again soon. Nothing waits for the answers.
void hurry_names(Step& step, const MonitoredPrimary& p);

// `addresses` is empty if the name could not be resolved. Closes the connections of instances whose address changes.
void move_to_resolved(Step& step, Connections& connections, Peers& peers, const std::string& name,
                      const std::vector<std::string>& addresses);

}  // namespace holdfast::sentinel
