// Recognizes addresses of this machine and this node. Does not resolve names other than localhost, because that would
// block.
#pragma once

#include <string_view>

#include "common/base/endpoint.h"
#include "node/replication/config.h"

namespace holdfast::node {

bool is_own_address(std::string_view host);
// Returns whether the port of `address` is one that this node listens on.
bool has_own_port(const Endpoint& address, const ReplicationConfig& config);
// Returns whether the address leads to this node, directly or as announced.
bool is_this_node(const Endpoint& address, const ReplicationConfig& config);

}  // namespace holdfast::node
