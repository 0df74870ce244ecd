// A Bloom filter of keys. Its size is fixed, so with ever more keys it contains ever more others too.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "node/sites/site_store.h"

namespace holdfast::node::sites {

class KeyFilter {
 public:
  explicit KeyFilter(size_t bytes) : words_(std::max<size_t>(bytes / sizeof(uint64_t), 1)) {}

  void add(Key key) {
    const uint64_t hash = hash_of(key);
    words_[hash % words_.size()] |= bits_of(hash);
  }
  void add_all() { std::ranges::fill(words_, UINT64_MAX); }
  bool may_contain(Key key) const {
    const uint64_t hash = hash_of(key);
    return (words_[hash % words_.size()] & bits_of(hash)) == bits_of(hash);
  }
  size_t bytes() const { return words_.size() * sizeof(uint64_t); }

 private:
  static uint64_t hash_of(Key key) {
    return (std::hash<std::string_view>()(key.name) + static_cast<uint64_t>(key.db)) * 0x9e3779b97f4a7c15;
  }
  // All bits of a key are in one word, so that a write costs one cache miss.
  static uint64_t bits_of(uint64_t hash) {
    return 1ULL << (hash >> 58) | 1ULL << (hash >> 52 & 63) | 1ULL << (hash >> 46 & 63);
  }

  std::vector<uint64_t> words_;
};

}  // namespace holdfast::node::sites
