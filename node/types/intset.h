// A set of 64-bit integers as one sorted array: the packed form of small sets of integers. It has the layout of Redis's
// RDB files, little endian: the width of an integer in bytes (4 bytes: 2, 4 or 8), the number of integers (4 bytes),
// then the integers in ascending order.
//
// All integers have the width that the widest one needs; the width never shrinks. Not thread-safe. Blocks from outside
// must pass validate(); all other functions require a valid block.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "node/types/packed.h"

namespace holdfast::node {

class Compaction;

class Intset {
 public:
  static constexpr std::string_view kEmptyBytes{"\2\0\0\0\0\0\0\0", 8};

  Intset() = default;
  explicit Intset(const LentBytes& lent) : data_(reinterpret_cast<char*>(lent.data)), capacity_(lent.capacity | 1) {}
  Intset(Intset&& other) noexcept { *this = std::move(other); }
  Intset& operator=(Intset&& other) noexcept;
  ~Intset();
  static Intset copy_of(std::string_view block);
  // Returns whether the sizes match and the integers are in ascending order.
  static bool validate(std::string_view block);
  std::string_view bytes() const { return {data_, kEmptyBytes.size() + size() * width()}; }
  // Returns the lent bytes, overwritten with `next`, if they have room for that. The set must not be used afterwards.
  std::optional<LentBytes> give_up(const Packed& next);
  void own_bytes() {
    if (lent()) *this = copy_of(bytes());
  }

  size_t size() const;
  size_t memory_bytes() const { return lent() ? 0 : capacity_; }
  bool contains(int64_t value) const { return find(value).found; }
  int64_t operator[](size_t index) const { return get(index, width()); }
  // Return whether the set has changed.
  bool insert(int64_t value);
  bool erase(int64_t value);
  // Moves the block if it lies in a sparse slab.
  void compact(Compaction& work);

 private:
  struct Found {
    bool found;
    size_t index;  // of the integer, or of the next greater one
  };
  size_t width() const;
  Found find(int64_t value) const;
  int64_t get(size_t index, size_t width) const;
  void put(size_t index, size_t width, int64_t value);
  void widen(size_t to);
  void set_header(size_t width, size_t size);
  bool lent() const { return (capacity_ & 1) != 0; }
  // Makes the block one of the allocator's, for `bytes`, which must not be fewer than it has in use.
  void reallocate(size_t bytes);
  void reserve(size_t bytes) {
    if (bytes > capacity_) reallocate(bytes);
  }

  char* data_ = const_cast<char*>(kEmptyBytes.data());  // never written: it has no capacity
  size_t capacity_ = 1;                                 // odd if the bytes are lent, as no size of the allocator is
};

}  // namespace holdfast::node
