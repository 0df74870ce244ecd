// A flat table: the few elements of a hash, set or sorted set in one block of bytes, with an index. It serves where
// Redis would use a hash table for a small value, because an element is long or has an expiry. It is about as small as
// a listpack, and as fast to search as a hash table. It exists only in memory.
//
//   records   for each element its name and its value, each after its length (1 byte below 128, or else 2). Integers
//             are text too, as in a hash table, because formatting them would slow down every read.
//   words     8 bytes for each ordered element: an expiry or a score
//   offsets   2 bytes for each element: where its record begins
//   tags      1 byte for each element, from a hash of its name
//   trailer   the number of elements (2 bytes), the number of ordered ones (2), and the owner's mark (1)
//
// An element is known by its index in the last three arrays. The ordered elements come first, in an order that the
// owner chooses; records do not move when that order changes. A search scans the tags, and reads only records whose
// tag matches. The memory is the table's own, or lent (packed.h). Not thread-safe; indexes and views are valid until a
// change.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/types/listpack.h"
#include "node/types/listpack_codec.h"
#include "node/types/packed.h"

namespace holdfast::node {

class FlatTable {
 public:
  // Adding or removing an element moves a part of the block. Within these limits, that costs about as much as the
  // allocations of a hash table.
  static constexpr size_t kMaxElements = 256, kMaxRecordBytes = 8192;
  static constexpr size_t kNone = SIZE_MAX;
  struct Bounds {
    size_t elements, record_bytes;
  };
  static constexpr Bounds kUsual = {kMaxElements, kMaxRecordBytes};
  // For a value that Redis keeps in a listpack, which is slower still. A hash table would take twice its memory.
  static constexpr Bounds kWide = {1024, UINT16_MAX};

  FlatTable();
  explicit FlatTable(const LentBytes& lent)
      : data_(lent.data),
        bytes_(static_cast<uint32_t>(lent.size)),
        capacity_(lent.capacity & kCapacityBits),
        lent_(true) {}
  ~FlatTable() {
    if (!lent_) std::free(data_);
  }
  FlatTable(FlatTable&& other) noexcept { *this = std::move(other); }
  FlatTable& operator=(FlatTable&& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(bytes_, other.bytes_);
    const uint32_t capacity = capacity_;
    const bool lent = lent_;
    capacity_ = other.capacity_, lent_ = other.lent_;
    other.capacity_ = capacity & kCapacityBits, other.lent_ = lent;
    return *this;
  }
  FlatTable(const FlatTable&) = delete;
  FlatTable& operator=(const FlatTable&) = delete;
  FlatTable clone() const;
  void own_bytes() {
    if (lent_) *this = clone();
  }

  // Converts a listpack of names and values in turn. Returns nothing if they exceed the limits.
  static std::optional<FlatTable> of_pairs(const Listpack& pairs, Bounds bounds = kUsual);

  std::string_view bytes() const { return {reinterpret_cast<const char*>(data_), bytes_}; }
  // Returns the block as a packed value, if it has at most `most` bytes.
  std::optional<Packed> as(ValueForm form, size_t most = Packed::kMaxBytes) const {
    if (bytes_ > most) return std::nullopt;
    return Packed{form, bytes()};
  }
  size_t memory_bytes() const { return capacity_; }
  // Prefetches the end of the block, where a search begins.
  void prefetch() const {
    const ptrdiff_t end = bytes_ > Listpack::kPrefetchedBytes ? bytes_ - ptrdiff_t{Listpack::kPrefetchedBytes} : 0;
    for (ptrdiff_t at = bytes_ - 1; at >= end; at -= 64) touch(data_ + at);
  }
  // Moves the block if it lies in a sparse slab.
  void compact(Compaction& work);

  // --- Reading ---
  size_t size() const { return listpack::load_word<uint16_t>(trailer()); }
  size_t ordered() const { return listpack::load_word<uint16_t>(trailer() + 2); }
  bool marked() const { return trailer()[4] != 0; }
  // Returns the index of the element with this name, or kNone.
  size_t find(std::string_view name) const;
  std::string_view name(size_t index) const { return text_at(record(index)); }
  std::string_view value(size_t index) const { return text_after(name(index)); }
  // The element must be ordered.
  int64_t word(size_t index) const { return listpack::load_word<int64_t>(words() + index * kWordBytes); }
  int64_t first_word_or(int64_t none) const { return ordered() == 0 ? none : word(0); }
  // Returns the first ordered element for which is_before(word, index) is false, or ordered() if there is none.
  template <class IsBefore>
  size_t partition_point(IsBefore&& is_before) const {
    const uint8_t* const all = words();
    size_t low = 0, high = ordered();
    while (low < high) {
      const size_t middle = (low + high) / 2;
      if (is_before(listpack::load_word<int64_t>(all + middle * kWordBytes), middle)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
  // Calls visit(name) for each element until it returns false. Returns whether it never did.
  template <class Visit>
  bool for_each_name_while(Visit&& visit) const {
    for (const uint8_t *at = offsets(), *end = tags(); at != end; at += kOffsetBytes) {
      if (!visit(text_at(data_ + listpack::load_word<uint16_t>(at)))) return false;
    }
    return true;
  }
  // Calls visit(name, value, index) for the elements from `first` on.
  template <class Visit>
  void for_each(size_t first, Visit&& visit) const {
    const uint8_t* const all = offsets();
    for (size_t index = first, count = size(); index < count; ++index) {
      const std::string_view name = text_at(data_ + listpack::load_word<uint16_t>(all + index * kOffsetBytes));
      visit(name, text_after(name), index);
    }
  }

  // --- Changing. Texts must not lie in the table ---
  // Adds an unordered element at the end. Its name must be absent. These two return false and change nothing if the
  // table would exceed its limits.
  bool append(std::string_view name, std::string_view value = {}, Bounds bounds = kUsual);
  bool set_value(size_t index, std::string_view value, Bounds bounds = kUsual);
  // Gives an element a word, and moves it in front of the element that now has the index `before`, which is at most
  // ordered().
  void order(size_t index, size_t before, int64_t word);
  // Takes an ordered element's word away.
  void unorder(size_t index);
  void erase(size_t index);
  // Removes up to `most` elements from the front while their words are below `limit`, and returns their names.
  std::vector<std::string> take_below(int64_t limit, size_t most);
  void mark() { trailer()[4] = 1; }

 private:
  static constexpr size_t kWordBytes = 8, kOffsetBytes = 2, kTrailerBytes = 5;
  static constexpr uint32_t kCapacityBits = (1 << 24) - 1;
  static constexpr uint8_t kLongText = 128;  // the least length that takes two bytes, and the flag in the first of them

  explicit FlatTable(size_t bytes);  // leaves the block uninitialised

  uint8_t* trailer() const { return data_ + bytes_ - kTrailerBytes; }
  uint8_t* tags() const { return trailer() - size(); }
  uint8_t* offsets() const { return tags() - size() * kOffsetBytes; }
  uint8_t* words() const { return offsets() - ordered() * kWordBytes; }
  size_t record_bytes() const { return static_cast<size_t>(words() - data_); }
  uint8_t* record(size_t index) const {
    return data_ + listpack::load_word<uint16_t>(offsets() + index * kOffsetBytes);
  }
  static std::string_view text_at(const uint8_t* at) {
    const auto* text = reinterpret_cast<const char*>(at);
    if (*at < kLongText) return {text + 1, *at};
    return {text + 2, static_cast<size_t>((*at - kLongText) << 8 | at[1])};
  }
  static const uint8_t* end_of(std::string_view text) {
    return reinterpret_cast<const uint8_t*>(text.data()) + text.size();
  }
  static std::string_view text_after(std::string_view text) { return text_at(end_of(text)); }
  static size_t stored_bytes(std::string_view text) { return (text.size() < kLongText ? 1 : 2) + text.size(); }
  // Stores a text with its length, and returns the end.
  static uint8_t* put_text(uint8_t* to, std::string_view text);
  // `added` is the part of `bytes` that is new. Limiting it keeps each text's length within its two bytes.
  static bool holds(Bounds bounds, size_t elements, size_t bytes, size_t added) {
    return elements <= bounds.elements && bytes <= bounds.record_bytes && added <= kMaxRecordBytes;
  }

  void set_counts(size_t size, size_t ordered);
  void reserve(size_t bytes);
  // Gives memory back if much of it is unused.
  void trim();
  // Replaces `removed` bytes at `at` by `added` undefined ones, and returns their address.
  uint8_t* splice(const uint8_t* at, size_t removed, size_t added);
  // Adds `change` to the offsets of the records that begin after `offset`.
  void shift_offsets(size_t offset, ptrdiff_t change);
  // Moves an element's offset and tag to another index.
  void move_index(size_t from, size_t to);

  uint8_t* data_ = nullptr;
  uint32_t bytes_ = 0;
  uint32_t capacity_ : 24 = 0;
  bool lent_ : 1 = false;
};

}  // namespace holdfast::node
