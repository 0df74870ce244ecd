// Finds what is wrong with the options and files of a cluster's node: what a start refuses or warns of, what --check-config
// reports, and what --check-system finds at the bus port. Returns nothing where cluster mode is off.
#pragma once

#include <vector>

#include "common/config/loader.h"
#include "common/fs/file_system.h"
#include "common/process/system_check.h"
#include "node/options/node_options.h"

namespace holdfast::node {

// Returns what cluster mode rules out.
std::vector<config::LateMistake> check_cluster(const NodeOptions& options);
// Returns why the start would fail with this nodes.conf. Leaves no file that was not there.
std::vector<config::LateMistake> check_nodes_file(const NodeOptions& options, FileSystem& fs);
// Returns what works now, but not later in a cluster.
std::vector<config::LateMistake> doubts_in_cluster(const NodeOptions& options, FileSystem& fs);
// Returns whether the bus port can be had, for which it is opened for a moment.
std::vector<process::Finding> check_bus_port(const NodeOptions& options, FileSystem& fs);

}  // namespace holdfast::node
