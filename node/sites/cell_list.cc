#include "node/sites/cell_list.h"

#include <algorithm>

#include "node/sites/encoding.h"

namespace holdfast::node::sites {

void CellList::add(Cell cell) {
  offsets_.push_back(bytes_.size());
  put_cell(bytes_, cell);
}

void CellList::sort() {
  const auto cell = [this](size_t offset) { return at_offset(offset); };
  // A merge sort compares names that are close together in memory for most of its steps.
  std::ranges::stable_sort(offsets_, {}, cell);
  offsets_.erase(std::ranges::unique(offsets_, {}, cell).begin(), offsets_.end());
}

// Sorting spends most of its time here, so a length of one byte is read directly.
Cell CellList::at_offset(size_t offset) const {
  const char* cell = bytes_.data() + offset;
  if (const auto size = static_cast<uint8_t>(cell[1]); size < 0x80)
    return {static_cast<CellType>(cell[0]), {cell + 2, size}};
  Decoder from(std::string_view(bytes_).substr(offset));
  return {static_cast<CellType>(from.number()), from.string()};
}

}  // namespace holdfast::node::sites
