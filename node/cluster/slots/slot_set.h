// A set of hash slots. Its bytes are the bitmap that the cluster's messages carry: slot s is bit s mod 8, from the lowest,
// of byte s / 8.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "node/cluster/slots/slot.h"

namespace holdfast::cluster {

class SlotSet {
 public:
  static constexpr size_t kBytes = kSlots / 8;

  static SlotSet all() {
    SlotSet set;
    set.words_.fill(~uint64_t{0});
    return set;
  }
  // `bytes` must have kBytes.
  static SlotSet from_bytes(std::string_view bytes) {
    SlotSet set;
    std::memcpy(set.words_.data(), bytes.data(), kBytes);
    return set;
  }
  std::string_view bytes() const { return {reinterpret_cast<const char*>(words_.data()), kBytes}; }

  bool has(unsigned slot) const { return (words_[slot / 64] >> slot % 64 & 1) != 0; }
  void add(unsigned slot) { words_[slot / 64] |= uint64_t{1} << slot % 64; }
  void remove(unsigned slot) { words_[slot / 64] &= ~(uint64_t{1} << slot % 64); }
  bool empty() const { return *this == SlotSet(); }
  size_t count() const {
    size_t sum = 0;
    for (const uint64_t word : words_) sum += static_cast<size_t>(std::popcount(word));
    return sum;
  }
  // Returns the first slot of the set from `from` on; kSlots if there is none.
  unsigned next(unsigned from) const {
    for (unsigned word = from / 64; word < words_.size(); ++word) {
      uint64_t bits = words_[word];
      if (word == from / 64) bits &= ~uint64_t{0} << from % 64;
      if (bits != 0) return word * 64 + static_cast<unsigned>(std::countr_zero(bits));
    }
    return kSlots;
  }
  // Calls visit(slot) for each slot of the set, in order.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (unsigned slot = next(0); slot < kSlots; slot = next(slot + 1)) visit(slot);
  }
  // Calls visit(first, last) for each unbroken range of the set, in order.
  template <class Visit>
  void for_each_range(Visit&& visit) const {
    for (unsigned first = next(0); first < kSlots;) {
      unsigned last = first;
      while (last + 1 < kSlots && has(last + 1)) ++last;
      visit(first, last);
      first = next(last + 1);
    }
  }
  // The slots that both have.
  friend SlotSet operator&(SlotSet one, const SlotSet& other) {
    for (size_t i = 0; i < one.words_.size(); ++i) one.words_[i] &= other.words_[i];
    return one;
  }
  // The slots that only the first has.
  friend SlotSet operator-(SlotSet one, const SlotSet& other) {
    for (size_t i = 0; i < one.words_.size(); ++i) one.words_[i] &= ~other.words_[i];
    return one;
  }
  bool operator==(const SlotSet&) const = default;

 private:
  std::array<uint64_t, kSlots / 64> words_{};
};
static_assert(std::endian::native == std::endian::little && sizeof(SlotSet) == SlotSet::kBytes);

}  // namespace holdfast::cluster
