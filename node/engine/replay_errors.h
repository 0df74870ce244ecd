// Decides whether an error during the replay of an AOF must stop the load.
#pragma once

#include <string_view>

namespace holdfast::node {

// Returns whether the error `reply` means that this version does not understand a command that another server has
// accepted, so that skipping it would lose a write. Errors that depend on the data do not count: valid AOFs contain
// commands that fail when they are replayed, in Redis too.
bool is_not_understood(std::string_view command, std::string_view reply);

}  // namespace holdfast::node
