// A failover that an operator wants. The primary holds writes, its replica catches up to where the stream stands still then,
// and asks for votes though the primary lives: nothing is lost.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// At the replica. `forced`: without the primary.
void begin_manual_failover(Step& step, bool forced);
// This primary is about to end, or is missing writes: its best replica is asked to take over.
void hand_over(Step& step);
// Begins a clean shutdown: a primary hands over, or else gives the primary that it has just replaced time to hear of that.
void begin_leaving(Step& step);

// START: from a replica it asks for its primary's place, from the primary it asks the replica to do so.
void hear_start(Step& step, LinkId link, const Member& sender, const Header& header);
// The primary says in each header whether it holds writes, and where its stream is.
void hear_pause(Step& step, const Member& sender, const Header& header);

void watch_manual_failover(Step& step);

}  // namespace holdfast::cluster
