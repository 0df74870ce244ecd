// Makes a membership record where no earlier one can be continued. See docs/internals/strict-mode.md.
//
//   first    Strict mode begins. The primary stays, and the voters are the nodes that have exactly its data.
//   rebuild  Most keepers are gone. Once every voter of the newest records that a node remembers is fenced, no newer record
//            can be hidden, and the failover continues with those voters.
//   loss     An operator has ordered ACCEPT-LOSS. The voters are chosen as for the first record.
//   recovery Too many voters have lost their votes (recovery.h). All that are back are fenced, in person or by a stand-in, and
//            the voters are those among them with the newest data.
//
// Except in a recovery, the sentinels that have elected the leader become the keepers, and the record starts a new generation,
// so that the old keepers cannot fence its voters if they return.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/record_votes.h"

namespace holdfast::sentinel {

// Returns whether the group has a membership record, or shows that it had one which this sentinel cannot find. Then
// neither a plain failover nor a first record is allowed.
bool is_protected(const MonitoredPrimary& p);

// Returns the record whose keepers an election would need, or null if this sentinel has none. It may be a peer's, since a
// promise can keep this sentinel from saving it.
const GroupRecord* newest_known_record(const MonitoredPrimary& p);

// Returns whether the primary is waiting for its first record.
bool begins_strict_mode(const MonitoredPrimary& p);
// Returns whether the record is unknown, has lost its keepers, or was superseded by a rebuild that did not finish.
bool needs_rebuild(Step& step, const MonitoredPrimary& p);

// Return what prevents the first record, or a rebuild, in words for operators; "" if nothing does.
std::string missing_to_begin(Step& step, const MonitoredPrimary& p);
std::string missing_to_rebuild(const MonitoredPrimary& p);

// Returns how the failover in progress begins with these votes, or nothing if they do not suffice.
std::optional<Succession> plan_succession(Step& step, const MonitoredPrimary& p, std::span<const RecordVote> votes);

// --- While the failover has no record yet.
// Returns the node that is to be the primary, or null if the positions decide.
Node* designated_primary(const MonitoredPrimary& p);
// Returns whether it is time to fence this node.
bool is_fenced_for_founding(Step& step, const MonitoredPrimary& p, const Node& node);
// Returns whether the choice of the voters waits for newer INFO from this node, which is not fenced yet.
bool is_info_awaited(Step& step, const MonitoredPrimary& p, const Node& node);
// Returns the record once its voters are known.
std::optional<GroupRecord> founding_record(Step& step, const MonitoredPrimary& p);

}  // namespace holdfast::sentinel
