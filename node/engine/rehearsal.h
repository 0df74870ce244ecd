// Finds out before a transaction's first write whether its large commands will fit the memory limit.
//
// A command that is refused after a write leaves the transaction half done, and a retry can then lose data. A key's size
// says little about LRANGE 0 9, so reads of large keys run once in advance. See docs/internals/memory-limits.md.
// Executor thread only.
#pragma once

#include <cstddef>
#include <span>

#include "node/engine/call.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

// Returns whether a command may need memory in proportion to the size of its keys.
bool may_need_much(const Request& request);

// Returns whether the commands fit together with `stored_bytes` for their writes. Leaves the data and the reply as they are.
bool rehearse(Call& exec, std::span<const OwnedCommand> commands, size_t stored_bytes);

}  // namespace holdfast::node
