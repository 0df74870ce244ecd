// Decides when this sentinel stands for election in a group in strict mode, and which votes suffice. The causes are in
// rules/election_cause.h. If the primary is healthy, an election for an unfinished epoch or a rebuild confirms it.
#pragma once

#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/election.h"
#include "sentinel/core/rules/record_votes.h"
#include "sentinel/model/ballot.h"

namespace holdfast::sentinel {

// Stands for election if that is due. Returns false while the rules of plain groups hold, because there is no record yet.
bool consider_strict_election(Step& step, MonitoredPrimary& p);

// Corrects the count of votes: they must also suffice to continue a record, or to make a new one.
void judge_records(Step& step, const MonitoredPrimary& p, Tally& tally);
// Returns the votes for this sentinel in its election, with its own.
std::vector<RecordVote> record_votes(const Step& step, const MonitoredPrimary& p);

// Returns whether who asks for a vote would fail over as this group needs it.
bool is_of_this_mode(const MonitoredPrimary& p, const Ballot& ballot);

}  // namespace holdfast::sentinel
