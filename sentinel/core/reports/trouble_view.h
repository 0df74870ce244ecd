// Collects what operators are told about a busy, sick or differing node.
#pragma once

#include "sentinel/core/monitored/instance.h"
#include "sentinel/model/node_troubles.h"

namespace holdfast::sentinel {

// A node that is down has none, because its last reports are out of date.
NodeTroubles troubles_of(const Node& node, Instant now);

}  // namespace holdfast::sentinel
