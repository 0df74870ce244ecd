// Whose RDB types to write where Redis and Valkey differ.
#pragma once

#include <cstdint>

namespace holdfast::node {

// Redis from 7.4 and Valkey from 9.0 have different types for hashes whose fields expire, and refuse the other's. Only
// Redis has a type for streams with producer state. All else is the same.
enum class RdbDialect : uint8_t { redis, valkey };

}  // namespace holdfast::node
