// Describes a command's change to one list, so that it can be recorded for other sites.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

namespace holdfast::node {

// Elements `start` to `start + count - 1`.
struct ListRange {
  size_t start = 0, count = 0;
};

// Indexes refer to the list before the change.
struct ListWrite {
  std::span<const ListRange> removed;  // in ascending order, without overlaps
  std::optional<size_t> replaced;
  size_t pushed = 0;
  bool at_head = false;  // where the elements are pushed
};

}  // namespace holdfast::node
