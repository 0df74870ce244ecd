// Admission assumes that a write needs about as much memory as its arguments. This is the check for short commands that
// can ask for gigabytes. See docs/internals/memory-limits.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/result.h"
#include "node/engine/call.h"

namespace holdfast::node {

// Any command may exceed the limits a little.
inline constexpr uint64_t kUncheckedBytes = uint64_t{64} << 10;

// Returns an OOM error that names `purpose` unless the command may allocate `more` bytes for a value that already has
// `present`. It changes no key, but may schedule evictions. Commands from the primary or the AOF always pass.
Result<> check_memory(const Call& call, std::string_view purpose, uint64_t more, uint64_t present = 0);
// Checks only the memory budget, for bytes that the command frees before it ends. A deletion must work above maxmemory.
Result<> check_temporary_memory(const Call& call, std::string_view purpose, uint64_t more);

}  // namespace holdfast::node
