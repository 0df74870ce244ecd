#include "node/sites/clear_index.h"

#include <utility>

namespace holdfast::node::sites {

namespace {

// With more other cells, the index would take much memory, and visiting the spent ones adds only a constant factor.
bool is_worth_indexing(size_t spent, size_t others) { return others <= spent / 8 + 2; }

}  // namespace

void ClearIndex::add(Key key, const Cells& cells) {
  if (cells.spent < min_spent_cells_ || !is_worth_indexing(cells.spent, cells.others.size())) return;
  Indexed& indexed = keys_[OwnedKey(key)];
  indexed.spent = cells.spent;
  for (const Cell cell : cells.others) indexed.others.emplace(cell);
}

std::optional<ClearIndex::Cells> ClearIndex::take(Key key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return std::nullopt;
  Cells cells{found->second.spent};
  for (const OwnedCell& cell : found->second.others) cells.others.add(cell);
  keys_.erase(found);
  return cells;
}

void ClearIndex::changed(Key key, Cell cell) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  auto& [spent, others] = found->second;
  others.emplace(cell);
  if (!is_worth_indexing(spent, others.size())) keys_.erase(found);
}

void ClearIndex::set_horizon(Round horizon) {
  if (std::exchange(horizon_, horizon) != horizon) keys_.clear();
}

}  // namespace holdfast::node::sites
