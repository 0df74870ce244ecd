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
  std::ranges::sort(offsets_, {}, cell);
  offsets_.erase(std::ranges::unique(offsets_, {}, cell).begin(), offsets_.end());
}

Cell CellList::at_offset(size_t offset) const {
  Decoder from(std::string_view(bytes_).substr(offset));
  return {static_cast<CellType>(from.number()), from.string()};
}

}  // namespace holdfast::node::sites
