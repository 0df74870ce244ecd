// Warns about replicas that would serve with other users or settings after a failover. It decides nothing else.
#pragma once

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Updates Node::differences from the nodes' last INFO, and reports +config-differs and -config-differs.
void compare_settings(Step& step, MonitoredPrimary& p);

}  // namespace holdfast::sentinel
