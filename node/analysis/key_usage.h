// The number and the memory of some keys.
#pragma once

#include <cstdint>

namespace holdfast::node {

struct KeyUsage {
  uint64_t keys = 0, bytes = 0;
  uint64_t keys_without_ttl = 0, bytes_without_ttl = 0;

  static KeyUsage of_key(uint64_t bytes, bool has_ttl) { return {1, bytes, has_ttl ? 0U : 1U, has_ttl ? 0 : bytes}; }

  KeyUsage& operator+=(const KeyUsage& other) {
    keys += other.keys;
    bytes += other.bytes;
    keys_without_ttl += other.keys_without_ttl;
    bytes_without_ttl += other.bytes_without_ttl;
    return *this;
  }
  bool operator==(const KeyUsage&) const = default;
};

}  // namespace holdfast::node
