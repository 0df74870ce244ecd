// Keeps a pulse link to each node that offers one, and asks there whether a silent node is busy. See
// docs/internals/sentinel.md.
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Maintains the link, sends the request that is due, and ends a busy period. `period` is that of the node's PINGs.
void watch_pulse(Step& step, MonitoredPrimary& p, Node& node, Connections& connections, Millis period);
void note_pulse(Step& step, MonitoredPrimary& p, Node& node, Connections& connections, const Reply& reply);
void note_pulse_link_lost(Step& step, MonitoredPrimary& p, Node& node, Connections& connections);

// Returns when the silence began that counts towards down-after. Empty if the node owes no reply.
std::optional<Instant> unexcused_since(const MonitoredPrimary& p, const Node& node);

}  // namespace holdfast::sentinel
