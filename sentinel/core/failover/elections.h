// Elects the leader of a failover: decides when this sentinel stands for election, and for whom it votes.
#pragma once

#include "sentinel/core/monitored/step.h"
#include "sentinel/model/ballot.h"

namespace holdfast::sentinel {

// Stands for election if the primary is objectively down and it is our turn, if an operator's failover lost a split
// vote, or if the primary has handed over to a replica and no sentinel has announced a new configuration.
void consider_election(Step& step, MonitoredPrimary& p);

// Returns how many other candidates go first. `only_those_seeing_down`: of those that see the primary down.
int64_t rank_among(const Step& step, const MonitoredPrimary& p, Epoch epoch, bool only_those_seeing_down);
// Stops waiting for the sentinel that has our vote if it cannot act any more.
void ease_hold(const Step& step, MonitoredPrimary& p);

// Stands for election immediately.
void stand_for_election(Step& step, MonitoredPrimary& p, ElectionCause cause, FailoverOrder order = {});

// Counts the votes. Returns true if the election is won; aborts the failover if it is lost.
bool wins_election(Step& step, MonitoredPrimary& p);

// Answers a peer that asks whether a primary is down, and possibly for our vote.
BallotAnswer answer_ballot(Step& step, const Ballot& ballot);

}  // namespace holdfast::sentinel
