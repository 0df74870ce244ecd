// Notes which node uses which voter ID, and reports a node that has the ID of another. See rules/voter_claims.h.
#pragma once

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Call after each INFO, once the record in it has been read.
void note_voter_id(Step& step, MonitoredPrimary& p, const Node& node);

}  // namespace holdfast::sentinel
