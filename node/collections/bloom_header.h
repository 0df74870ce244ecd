// Everything about a Bloom filter except its bits: the layers, their sizes, and how the filter grows.
//
// The arithmetic and the encoding match RedisBloom's, so that filters can move in both directions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/types/movable_allocator.h"

namespace holdfast::node {

struct BloomLayer {
  // Returns an empty layer, or nothing if the rate has reached zero or the layer would be too large for any filter.
  static std::optional<BloomLayer> sized_for(uint64_t capacity, double error_rate);
  std::optional<BloomLayer> next(uint32_t expansion) const;

  uint64_t bytes() const { return (bits + 63) / 64 * 8; }
  uint64_t room() const { return items < capacity ? capacity - items : 0; }

  uint64_t capacity = 0;
  uint64_t items = 0;
  uint64_t bits = 0;
  uint64_t hashes = 0;
  double error_rate = 0;
  double bits_per_item = 0;
};

struct BloomHeader {
  // The limits of BF.RESERVE's arguments. Later layers and imported filters may exceed them.
  static constexpr int64_t kMaxCapacity = int64_t{1} << 30, kMaxExpansion = 32768;
  static constexpr uint64_t kMaxBytes = uint64_t{64} << 30;
  // Each layer halves the rate and needs one more hash, and a double below 1 can be halved fewer times than this.
  static constexpr uint64_t kMaxLayers = 1080, kMaxHashes = 1080;
  enum Flag : uint32_t { kExactSize = 1, kWideHashes = 4, kNonScaling = 8 };

  // Returns the header of a new filter, or nothing if its first layer cannot be built.
  static std::optional<BloomHeader> create(double error_rate, uint64_t capacity, uint32_t expansion, bool scales);
  // Convert from and to the first chunk of BF.SCANDUMP. A decoded header is valid.
  static Result<BloomHeader> decode(std::string_view chunk);
  std::string encode() const;

  // Describes the unsupported kind of filter that these flags indicate, if they do.
  static std::optional<std::string_view> old_kind(uint64_t flags);
  // Checks a header that a file or a client supplied.
  bool is_valid(uint64_t claimed_items) const;

  bool scales() const { return (flags & kNonScaling) == 0; }
  uint64_t items() const;
  uint64_t capacity() const;
  uint64_t bytes() const;
  // Returns the size of the layers that so many new items would add, or nothing if the filter cannot grow that far.
  std::optional<uint64_t> growth_for(uint64_t new_items) const;

  MovableVector<BloomLayer> layers;
  uint32_t flags = kExactSize | kWideHashes;
  uint32_t expansion = 0;
};

}  // namespace holdfast::node
