// A cheap hash of all bytes of a text. Clients can make it collide, so it serves only where a collision of all
// elements costs no more than the linear search that it replaces. Pure; any thread.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/types/listpack_codec.h"

namespace holdfast::node {

inline uint32_t quick_hash(std::string_view text) {
  using listpack::load_word;
  constexpr uint64_t kOdd = 0x9e37'79b9'7f4a'7c15;
  const auto* bytes = reinterpret_cast<const uint8_t*>(text.data());
  const size_t size = text.size();
  uint64_t hash = size;
  if (size >= 8) {
    for (size_t at = 0; at + 8 < size; at += 8) hash = std::rotl((hash ^ load_word<uint64_t>(bytes + at)) * kOdd, 32);
    hash ^= load_word<uint64_t>(bytes + size - 8);
  } else if (size >= 4) {
    hash += load_word<uint32_t>(bytes) | uint64_t{load_word<uint32_t>(bytes + size - 4)} << 32;
  } else if (size > 0) {
    hash |= uint64_t{bytes[0]} << 8 | uint64_t{bytes[size / 2]} << 16 | uint64_t{bytes[size - 1]} << 24;
  }
  hash *= kOdd;
  return static_cast<uint32_t>((hash ^ hash >> 32) * kOdd >> 32);
}

}  // namespace holdfast::node
