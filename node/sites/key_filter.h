// A set of keys that lists their hashes while they are few, and then becomes a Bloom filter. That has a fixed size, so with
// ever more keys it contains ever more others too.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "node/sites/site_store.h"

namespace holdfast::node::sites {

class KeyFilter {
 public:
  explicit KeyFilter(size_t most_bytes);
  static KeyFilter of_all_keys();

  void add(Key key) { add_hash(hash_of(key)); }
  void add(const KeyFilter& other);
  // Becomes a Bloom filter now. Until then, may_contain() searches the list.
  void index();
  bool may_contain(Key key) const;
  size_t bytes() const { return (listed_.capacity() + words_.capacity()) * sizeof(uint64_t); }

 private:
  static uint64_t hash_of(Key key) {
    return (std::hash<std::string_view>()(key.name) + static_cast<uint64_t>(key.db)) * 0x9e3779b97f4a7c15;
  }
  void add_hash(uint64_t hash);

  size_t word_count_;  // a power of two, so that filters of different sizes can be combined
  std::vector<uint64_t> listed_, words_;
};

}  // namespace holdfast::node::sites
