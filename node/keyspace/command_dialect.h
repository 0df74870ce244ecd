// The kind of server that wrote a replication stream or an AOF. The servers disagree about what some JSON commands do, so
// a node that replays those commands must follow their writer.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::node {

enum class CommandDialect : uint8_t {
  common,   // Holdfast, and Redis before version 8
  redis_8,  // Redis 8 and later
  valkey,
};

// Returns the name that files and the replication protocol use.
constexpr std::string_view dialect_name(CommandDialect dialect) {
  if (dialect == CommandDialect::common) return "common";
  return dialect == CommandDialect::valkey ? "valkey" : "redis-8";
}

constexpr std::optional<CommandDialect> parse_dialect(std::string_view name) {
  for (const auto dialect : {CommandDialect::common, CommandDialect::redis_8, CommandDialect::valkey}) {
    if (name == dialect_name(dialect)) return dialect;
  }
  return std::nullopt;
}

}  // namespace holdfast::node
