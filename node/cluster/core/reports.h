// The texts and lists in which the cluster is shown: CLUSTER NODES and nodes.conf, INFO. Pure.
#pragma once

#include <string>
#include <vector>

#include "node/cluster/core/addresses.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

// A member's line in CLUSTER NODES and nodes.conf, without its end. The two differ in the second field, `address`.
std::string node_line(const Table& table, const Member& member, std::string_view address);
// CLUSTER NODES, and CLUSTER REPLICAS of a primary.
std::string nodes_text(const Table& table, const Viewer& viewer = {});
std::vector<std::string> replica_lines(const Table& table, const NodeId& replicas_of, const Viewer& viewer);
// CLUSTER INFO, each line with CRLF. `links_over_limit`: how many were closed because of cluster-link-sendbuf-limit.
std::string info_text(const Cluster& cluster, uint64_t links_over_limit = 0);

}  // namespace holdfast::cluster
