// Decides when a restarted primary may serve again.
//
// A primary is unconfirmed while it loads its files, and afterwards if those may be missing writes. It takes part in the
// bus and votes as usual, but its messages say that it is not ready, and it serves neither clients nor replicas. It is
// confirmed once every replica has reported an offset that is not ahead of its own. A replica that is ahead is asked to
// take over instead.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Call once the dataset is loaded. `keys_in` are the slots that contain keys; those without an owner are claimed.
void begin_confirmation(Step& step, const SlotSet& keys_in, const Restart& restart);
void watch_confirmation(Step& step);

// Ends the wait, because an operator wants this node to serve the data that it has.
void confirm_by_operator(Step& step);
// An operator has changed this node's slots, so the ones that it claimed without nodes.conf are its own.
void accept_claimed_slots(Step& step);

}  // namespace holdfast::cluster
