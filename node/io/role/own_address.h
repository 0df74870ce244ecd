// Tells whether an address leads to this machine, or to this node. No name but localhost is resolved, because that
// would block.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace holdfast::node {

// Returns whether this is an address of this machine.
bool is_own_address(std::string_view host);

// Returns whether a server with this `bind` option accepts connections to that address. Other servers may listen on
// the same port at the machine's other addresses.
bool is_bound_address(std::string_view host, std::span<const std::string> bind);

}  // namespace holdfast::node
