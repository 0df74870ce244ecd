// Which copies of the data of a group in strict mode can be reached, and which would be promoted. Decides nothing: an election goes
// by the record of its votes, and by where the copies stand once they are fenced.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sentinel/core/monitored/monitored_primary.h"
#include "sentinel/core/rules/ranking.h"
#include "sentinel/model/failover_record.h"

namespace holdfast::sentinel {

// Calls `visit` with the primary and each replica.
template <class Visit>
void for_each_member(const MonitoredPrimary& p, const Visit& visit) {
  visit(*p.node);
  for (const auto& [address, replica] : p.replicas) visit(*replica);
}

// Returns whether the node belongs to the group, and has reported its voter ID on the present connection.
bool reports_voter_id(const Node& node);
bool can_be_fenced(const Node& node);
bool has_loading_member(const MonitoredPrimary& p);
// Returns whether this replica refuses to be fenced because its disk stalls, and that is more than a spike.
bool cannot_save_promises(const Node& node);

VoterClaims::PresenceOf presence_in(const MonitoredPrimary& p);
// Returns whether the node's voter ID may belong to another node. It then counts for no record.
bool is_twin(const MonitoredPrimary& p, const Node& node);

// Returns the record that the node publishes as a primary.
std::optional<GroupRecord> record_published_by(const Node& node);

// A voter does not count if it is a twin, or has entered a later generation.
bool counts_as_voter(const MonitoredPrimary& p, const Node& node, const GroupRecord& record);
// Returns how many voters of the record can be fenced now.
size_t reachable_voters(const MonitoredPrimary& p, const GroupRecord& record);

// Returns the ranking keys of a voter whose data ends at `position`.
Candidate voter_as_candidate(const MonitoredPrimary& p, const Node& node, DataPosition position);

// Returns the replica that would be promoted if the primary died now; null if too few voters or keepers are left.
const Node* next_in_strict_mode(const MonitoredPrimary& p);

// Returns a verdict on each replica, sorted by address. `chosen` is the one to promote, or null.
std::vector<CandidateVerdict> judge_copies(const MonitoredPrimary& p, const Node* chosen);

}  // namespace holdfast::sentinel
