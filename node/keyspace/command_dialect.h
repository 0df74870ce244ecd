// The kind of server that wrote a replication stream or an AOF. The servers disagree about what some JSON commands do, so
// a node that replays those commands must follow their writer.
#pragma once

#include <cstdint>

namespace holdfast::node {

enum class CommandDialect : uint8_t {
  common,   // Holdfast, and Redis before version 8
  redis_8,  // Redis 8 and later
  valkey,
};

}  // namespace holdfast::node
