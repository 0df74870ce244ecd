// Who is down. A member that owes an answer and has been silent for the timeout is suspected (PFAIL), by this node alone.
// If another member already suspects it, the answer need only have been owed for a third of that time.
// When a majority of voters suspects it, it has failed (FAIL), for all who are told.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Suspects who has been silent for too long, and judges who is suspected.
void detect_failures(Step& step);

// Gossip says whether its sender holds a member for down. Only the reports of primaries count toward FAIL.
void hear_report(Step& step, const Member& reporter, const Member& about, bool down);
// A member says that another one, or this node, has failed.
void hear_failure(Step& step, const NodeId& failed);
// Notes what a member's header says about its own state. `its_link`: the message came on the link that it made.
void hear_readiness(Step& step, Peer& peer, const Header& header, bool its_link);
// A PONG has come on our own link.
void hear_answer(Step& step, Member& member, Peer& peer);

}  // namespace holdfast::cluster
