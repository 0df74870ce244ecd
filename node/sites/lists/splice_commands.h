// Expresses splices as Redis commands, for replicas and the AOF. Pure.
//
// The commands' size is proportional to the changes. Where these are dense, an end of the list is trimmed and pushed
// again; the others use markers (list_marker.h). The list is never empty in between, which would remove its expiry.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "node/sites/lists/splices.h"

namespace holdfast::node::sites {

using CommandSink = std::function<void(std::span<const std::string_view>)>;

// `list` is the list before the change, and `nonce` is a new random number.
void write_splice_commands(std::string_view key, const ListObject& list, std::span<const Splice> splices,
                           uint64_t nonce, const CommandSink& sink);

}  // namespace holdfast::node::sites
