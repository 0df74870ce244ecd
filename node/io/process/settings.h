// Settings of the parts that follow from several options, or from those of any server. What one part alone obeys is
// bound to its row (NodeOptions).
#pragma once

#include "node/cluster/core/cluster.h"
#include "node/engine/config.h"
#include "node/options/node_options.h"
#include "node/replication/config.h"

namespace holdfast::node {

NodeConfig node_config(const NodeOptions& options);
// Fails if strict mode cannot keep its promise with these options, and logs where it keeps it in part.
Result<> check_strict_mode(const NodeOptions& options);
ReplicationConfig replication_config(const NodeOptions& options);
// The port on which the cluster's bus listens.
uint16_t cluster_bus_port(const NodeOptions& options);
cluster::Options cluster_options(const NodeOptions& options);
// maxmemory-clients in bytes; 0: no limit.
uint64_t client_memory_limit(const NodeOptions& options);

}  // namespace holdfast::node
