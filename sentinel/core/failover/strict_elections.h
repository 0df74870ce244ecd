// Elections in groups in strict mode: when this sentinel stands, and which votes suffice.
//
// Besides a dead primary there are these reasons to stand: strict mode begins; the record has to be rebuilt; the node at the primary's address is not the
// primary of this epoch (it has restarted without its data, say); or an epoch was begun that has no primary, because its leader
// is gone or was not elected. The last one ends with the present primary being confirmed, if that is well.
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
