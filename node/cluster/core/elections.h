// Elections: a replica whose primary has failed asks the voters for its place, and who of them votes.
//
// An epoch has one vote of each voter, whoever has died, saved before it leaves; a majority elects. So two candidates can
// never both win in one epoch. The best replica stands at once, the others some time later, and in new epochs until one wins.
//
// All shards share one sequence of epochs, and a voter refuses in silence. So candidates learn of each other from their
// requests, which go to all members, and retry in order of their IDs, each in an epoch that the others do not use.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Stands for election if it is time to, and takes over after it is won.
void watch_candidacy(Step& step);

// Returns whether this replica has only the data of its own files, and a sibling has more or has yet to report.
bool defers_to_sibling(const Step& step);

void hear_vote_request(Step& step, const Member& candidate, const Header& header);
void hear_vote(Step& step, const Member& voter, const Header& header);

}  // namespace holdfast::cluster
