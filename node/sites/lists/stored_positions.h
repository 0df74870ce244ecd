// The positions of one list's elements, as an entry of a positions table stores them.
//
// The entry lists the positions in order, except for one run of consecutive founding positions. If there is a run, the
// entry begins with a header: a zero word, which sorts before all positions, and three words with the index of the run's
// first element, its founding index, and the length. Pushes and pops therefore never visit the rest of an old list.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "node/engine/list_write.h"
#include "node/sites/lists/list_walk.h"
#include "node/sites/lists/splices.h"

namespace holdfast::node::sites {

class StoredPositions {
 public:
  // The list has `size` elements. They have founding positions if the entry is empty or describes another size.
  StoredPositions(const ListObject& entry, size_t size);

  ListObject::Bound find(std::string_view position, ListWalk& walk) const;
  // The ranges must ascend.
  void for_each(std::span<const ListRange> ranges, const std::function<void(std::string_view)>& visit) const;

  // Changes the entry of a list that had `size` elements. A change inside the run stores the run's shorter parts.
  static void splice(ListObject& entry, size_t size, Splices splices);

 private:
  struct Run {
    uint64_t index = 0, founding_index = 0, count = 0;
    uint64_t end() const { return index + count; }
    std::string position(size_t list_index) const;
    Run longest_part_between(const Splices& splices) const;
  };

  size_t headers() const { return run_.count > 0 ? 1 : 0; }

  const ListObject* entry_ = nullptr;  // null if it does not describe the list
  Run run_;
};

}  // namespace holdfast::node::sites
