#pragma once

#include <string_view>

namespace holdfast::node {

// Returns whether this is an address of this machine. Resolves no name but localhost, because that would block.
bool is_own_address(std::string_view host);

}  // namespace holdfast::node
