// Decides whether a command from an AOF or a primary may have had another effect here than on the server that wrote it.
#pragma once

#include <span>
#include <string_view>

namespace holdfast::node {

// Redis propagates an addition as it was typed, so this error usually occurred there too.
inline constexpr std::string_view kFullFilterReply = "-ERR non scaling filter is full";

// Returns whether the error `reply` means that this version does not understand a command that another server has
// accepted, so that skipping it would lose a write. Errors that depend on the data do not count: valid AOFs contain
// commands that fail when they are replayed, in Redis too.
bool is_not_understood(std::string_view command, std::string_view reply);

// Returns whether Valkey's JSON module may give this command another result than Holdfast does.
bool differs_in_valkey(std::span<const std::string_view> args);
inline constexpr std::string_view kDiffersInValkey =
    "It was applied as in Redis, but Valkey may have changed the document differently";

}  // namespace holdfast::node
