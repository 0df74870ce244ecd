#include "node/sites/key_filter.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace holdfast::node::sites {

namespace {

// All bits of a key are in one word, so that a write costs one cache miss.
uint64_t filter_bits(uint64_t hash) {
  return 1ULL << (hash >> 58) | 1ULL << (hash >> 52 & 63) | 1ULL << (hash >> 46 & 63);
}

constexpr size_t kLongestPrefix = 64;

uint64_t derived_hash(uint64_t hash, uint64_t purpose) { return XXH3_64bits_withSeed("", 0, hash + purpose); }

std::array<uint64_t, 4> hashes_of_prefix(Key prefix) {
  const uint64_t hash = KeyFilter::hash_of(prefix);
  return {derived_hash(hash, 1), derived_hash(hash, 2), derived_hash(hash, 3), derived_hash(hash, 4)};
}

}  // namespace

KeyFilter::KeyFilter(size_t most_bytes)
    : word_count_(std::bit_floor(std::max<size_t>(most_bytes / sizeof(uint64_t), 1))) {}

uint64_t KeyFilter::hash_of(Key key) {
  return XXH3_64bits_withSeed(key.name.data(), key.name.size(), static_cast<uint64_t>(key.db));
}

std::array<uint64_t, 4> KeyFilter::hashes_of_database(int db) {
  return {hash_of({~db, "0"}), hash_of({~db, "1"}), hash_of({~db, "2"}), hash_of({~db, "3"})};
}

uint64_t KeyFilter::hash_of_eviction(uint64_t hash_of_key) { return derived_hash(hash_of_key, 0); }

std::array<uint64_t, 4> KeyFilter::hashes_of_listing(int db, std::string_view pattern) {
  return hashes_of_prefix({db, pattern.substr(0, std::min(pattern.find_first_of("*?[\\"), kLongestPrefix))});
}

void KeyFilter::add_hash(uint64_t hash) {
  if (!words_.empty()) {
    words_[hash & (word_count_ - 1)] |= filter_bits(hash);
    return;
  }
  listed_.push_back(hash);
  if (listed_.size() >= word_count_ / 2) index();
}

void KeyFilter::add(const KeyFilter& other) {
  for (const uint64_t hash : other.listed_) add_hash(hash);
  if (other.words_.empty()) return;
  index();
  for (size_t i = 0; i < std::max(word_count_, other.word_count_); ++i)
    words_[i & (word_count_ - 1)] |= other.words_[i & (other.word_count_ - 1)];
}

void KeyFilter::index() {
  words_.resize(word_count_);
  for (const uint64_t hash : std::exchange(listed_, {})) words_[hash & (word_count_ - 1)] |= filter_bits(hash);
}

bool KeyFilter::may_contain(Key key) const {
  const auto matches = [this](uint64_t hash) { return may_contain_hash(hash); };
  const uint64_t hash = hash_of(key);
  if (matches(hash) || std::ranges::all_of(hashes_of_database(key.db), matches)) return true;
  if (!matches(hash_of_eviction(hash))) return false;
  for (size_t size = 0; size <= std::min(key.name.size(), kLongestPrefix); ++size) {
    if (std::ranges::all_of(hashes_of_prefix({key.db, key.name.substr(0, size)}), matches)) return true;
  }
  return false;
}

bool KeyFilter::may_contain_hash(uint64_t hash) const {
  if (words_.empty()) return std::ranges::count(listed_, hash) > 0;
  return (words_[hash & (word_count_ - 1)] & filter_bits(hash)) == filter_bits(hash);
}

void KeyFilter::put(std::string& to) const {
  const std::vector<uint64_t>& words = words_.empty() ? listed_ : words_;
  put_number(to, word_count_ * sizeof(uint64_t));
  put_number(to, words.size());
  for (const uint64_t word : words) put_word(to, word);
}

// A list is always shorter than the Bloom filter.
KeyFilter KeyFilter::read(Decoder& from) {
  KeyFilter filter(from.up_to(kMostBytes));
  const size_t count = from.up_to(std::min(filter.word_count_, from.rest().size() / sizeof(uint64_t)));
  std::vector<uint64_t>& words = count == filter.word_count_ ? filter.words_ : filter.listed_;
  words.resize(count);
  for (uint64_t& word : words) word = from.word();
  return filter;
}

}  // namespace holdfast::node::sites
