// Draws several elements of a collection at random: HRANDFIELD, SRANDMEMBER and ZRANDMEMBER with a count.
#pragma once

#include <cstddef>
#include <numeric>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/base/random.h"

namespace holdfast::node {

// Returns about how much memory it takes to pick `count` different elements out of `size`.
inline size_t pick_bytes(size_t size, size_t count) {
  constexpr size_t kSetEntryBytes = 56;
  return count * 3 > size ? size * sizeof(size_t) : count * kSetEntryBytes;
}

// Returns `count` different numbers below `size`, each set of them with the same probability. Requires count <= size.
// Takes time in proportion to `count`.
inline std::vector<size_t> distinct_numbers(RandomSource& random, size_t size, size_t count) {
  std::vector<size_t> picked;
  picked.reserve(count);
  if (count * 3 >= size) {
    picked.resize(size);
    std::iota(picked.begin(), picked.end(), size_t{0});
    for (size_t i = 0; i < count; ++i) std::swap(picked[i], picked[i + random.below(size - i)]);
    picked.resize(count);
    return picked;
  }
  std::unordered_set<size_t> known;
  while (picked.size() < count) {
    const size_t number = random.below(size);
    if (known.insert(number).second) picked.push_back(number);
  }
  return picked;
}

}  // namespace holdfast::node
