// A position in the AOF: the number of bytes appended since the process started, across all of its files.
//
// It is a type of its own, so that comparing it with a replication offset, or passing one for the other, does not compile.
#pragma once

#include <cstdint>

namespace holdfast::node {

enum class AofOffset : uint64_t {};

}  // namespace holdfast::node
