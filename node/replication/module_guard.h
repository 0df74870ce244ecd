// Warns of replicas that may skip the commands of JSON documents and Bloom filters, and acknowledge them anyway.
// Pure. See docs/internals/replication.md.
#pragma once

#include <string>
#include <vector>

#include "node/replication/replica_table.h"
#include "node/types/required_features.h"

namespace holdfast::node::module_guard {

// Returns "json", "bloom", "json,bloom" or "".
std::string required_modules(RequiredFeatures dataset);

// Redis and Valkey do not announce their modules. Returns one warning for each such connection if the dataset needs any,
// or if the stream has had such a write, whose key may be gone by now.
std::vector<std::string> take_warnings(ReplicaTable& table, RequiredFeatures dataset, bool sent_module_writes);

}  // namespace holdfast::node::module_guard
