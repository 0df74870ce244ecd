#include "node/sites/key_filter.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace holdfast::node::sites {

namespace {

// All bits of a key are in one word, so that a write costs one cache miss.
uint64_t filter_bits(uint64_t hash) {
  return 1ULL << (hash >> 58) | 1ULL << (hash >> 52 & 63) | 1ULL << (hash >> 46 & 63);
}

}  // namespace

KeyFilter::KeyFilter(size_t most_bytes)
    : word_count_(std::bit_floor(std::max<size_t>(most_bytes / sizeof(uint64_t), 1))) {}

KeyFilter KeyFilter::of_all_keys() {
  KeyFilter all(0);
  all.words_ = {UINT64_MAX};
  return all;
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
  const uint64_t hash = hash_of(key);
  if (words_.empty()) return std::ranges::count(listed_, hash) > 0;
  return (words_[hash & (word_count_ - 1)] & filter_bits(hash)) == filter_bits(hash);
}

}  // namespace holdfast::node::sites
