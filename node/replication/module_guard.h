// Keeps JSON documents and Bloom filters away from replicas that would skip their commands and acknowledge them anyway.
// Pure. See docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/replication/psync.h"
#include "node/replication/replica_table.h"
#include "node/types/required_features.h"

namespace holdfast::node::module_guard {

// Returns "json", "bloom", "json,bloom" or "".
std::string required_modules(RequiredFeatures dataset);

// Returns the IDs of the attached replicas that run a version of Holdfast without these types.
std::vector<uint64_t> outdated_replicas(const ReplicaTable& table);

// These two return an error if a client's write to such a key, or a replica's PSYNC, must be refused.
std::optional<std::string> write_refusal(const ReplicaTable& table);
std::optional<std::string> sync_refusal(const AttachedReplica& replica, RequiredFeatures dataset);

// The outdated nodes that may soon attach, such as a replica whose link has dropped, or the former primary. The first
// JSON document or Bloom filter would lock them out, and leave every other write with fewer replicas.
class ExpectedNodes {
 public:
  // A node that `dataset` has already locked out is not expected, or the last such key could be deleted but not replaced.
  void add(const std::string& address, RequiredFeatures dataset, Instant now);
  // Adds an outdated replica, or removes one that has been upgraded.
  void observe(const AttachedReplica& replica, RequiredFeatures dataset, Instant now);
  // Observes the attached replicas, and forgets the nodes that have been gone for `timeout`. Call it every second.
  void refresh(const ReplicaTable& table, RequiredFeatures dataset, Instant now, Seconds timeout);

  bool empty() const { return last_seen_.empty(); }
  std::optional<std::string> write_refusal(RequiredFeatures dataset) const;

 private:
  std::map<std::string, Instant> last_seen_;
};

// Turns a partial resync into a full one if the replica would receive commands for such keys that have been deleted since.
PsyncDecision checked(PsyncDecision decision, const AttachedReplica& replica, const ReplicationLog& log);

// Redis and Valkey do not announce their modules. Returns one warning for each such connection if the dataset needs any,
// or if the stream has had such a write, whose key may be gone by now.
std::vector<std::string> take_warnings(ReplicaTable& table, RequiredFeatures dataset, bool sent_module_writes);

}  // namespace holdfast::node::module_guard
