// The names of tracked keys. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/command/command_spec.h"
#include "node/keyspace/seeded_hash.h"

namespace holdfast::node::hotkeys {

inline constexpr size_t kMaxNameBytes = 1024;  // Longer names of keys and clients are truncated.

struct KeyName {
  KeyName(int db, std::string_view key) : text(key.substr(0, kMaxNameBytes)), length(key.size()), db(db) {}

  std::string text;
  size_t length;  // of the whole name
  int db;
};

// The keys of a command that has run. It refers to the command's arguments, so a huge MGET needs no memory here.
struct UsedKeys {
  int db;
  std::span<const std::string_view> args;
  command::KeyPositions positions;
  HashSeed seed;

  size_t size() const { return positions.size(); }
  std::string_view operator[](size_t index) const { return args[static_cast<size_t>(positions[index])]; }
  uint64_t hash(size_t index) const { return seeded_hash((*this)[index], seed); }
};

}  // namespace holdfast::node::hotkeys
