// A set of keys that lists their hashes while they are few, and then becomes a Bloom filter. That has a fixed size, so with
// ever more keys it contains ever more others too.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/sites/encoding.h"

namespace holdfast::node::sites {

class KeyFilter {
 public:
  static constexpr size_t kMostBytes = size_t{32} << 20;

  explicit KeyFilter(size_t most_bytes);
  // Replicas get these hashes, so they must not change between versions.
  static uint64_t hash_of(Key key);
  // A filter with these hashes contains every key of the database. There are several, because a false match is costly.
  static std::array<uint64_t, 4> hashes_of_database(int db);
  // A filter also contains a key if it has the hash of its eviction, and those of a listing whose pattern begins like the key.
  static uint64_t hash_of_eviction(uint64_t hash_of_key);
  static std::array<uint64_t, 4> hashes_of_listing(int db, std::string_view pattern);

  void add_hash(uint64_t hash);
  void add(const KeyFilter& other);
  bool may_contain_hash(uint64_t hash) const;
  // Becomes a Bloom filter now. Until then, may_contain() searches the list.
  void index();
  bool is_indexed() const { return !words_.empty(); }
  bool may_contain(Key key) const;
  size_t bytes() const { return (listed_.capacity() + words_.capacity()) * sizeof(uint64_t); }

  void put(std::string& to) const;
  static KeyFilter read(Decoder& from);

 private:
  size_t word_count_;  // a power of two, so that filters of different sizes can be combined
  std::vector<uint64_t> listed_, words_;
};

}  // namespace holdfast::node::sites
