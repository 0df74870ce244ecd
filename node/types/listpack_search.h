// A series of searches in one listpack, for a command that names many elements. It begins with linear searches, and
// builds a temporary hash index as soon as the remaining ones would cost more than that. Between two searches, the
// listpack may only grow at its end. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "node/types/listpack.h"

namespace holdfast::node {

class ListpackSearch {
 public:
  // `searches` is the expected number of calls of find(). It affects only the speed.
  explicit ListpackSearch(size_t searches) : left_(searches) {}

  // Returns the same as pack.find(pack.first(), value, step). All calls must pass the same listpack and step.
  Listpack::Position find(const Listpack& pack, std::string_view value, size_t step = 1) {
    if (indexed()) return find_indexed(pack, value, step);
    const bool few = left_ <= kIndexCost || pack.size_bytes() < kFewestBytes;
    return few ? pack.find(pack.first(), value, step) : find_counting(pack, value, step);
  }
  bool indexed() const { return !slots_.empty(); }

 private:
  // Building the index costs about as much as this many walks over the whole listpack.
  static constexpr size_t kIndexCost = 8;
  // A shorter listpack is searched as fast without an index.
  static constexpr size_t kFewestBytes = 160, kFewestElements = 16;

  Listpack::Position find_counting(const Listpack& pack, std::string_view value, size_t step);
  Listpack::Position find_indexed(const Listpack& pack, std::string_view value, size_t step);
  // Adds the elements that the index does not have yet.
  void catch_up(const Listpack& pack, size_t step);

  size_t left_;
  size_t done_ = 0, walked_bytes_ = 0;     // of the linear searches
  std::vector<Listpack::Position> slots_;  // open addressing, at most half full; kEnd marks a free slot
  size_t indexed_bytes_ = 0;               // the size of the listpack when it was last indexed
};

}  // namespace holdfast::node
