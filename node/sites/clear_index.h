// Lets repeated clears of a key skip its spent cells, which have no value and only cancelled tallies. No clear changes
// such a cell, but its metadata stays for as long as a partition lasts.
//
// This is only a cache in the primary's memory. A clear of a key that is not in it visits all cells with metadata.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "node/sites/cell_list.h"

namespace holdfast::node::sites {

class ClearIndex {
 public:
  struct Cells {
    size_t spent = 0;  // when all were last visited
    CellList others;
  };

  explicit ClearIndex(size_t min_spent_cells) : min_spent_cells_(min_spent_cells) {}

  // Adds a key after a clear, if enough of its cells are spent.
  void add(Key key, const Cells& cells);
  // Removes a key, and returns its cells if it was in the index.
  std::optional<Cells> take(Key key);
  // Must follow each change of a cell's metadata.
  void changed(Key key, Cell cell);
  bool contains(Key key) const { return keys_.contains(key); }
  // Empties the index whenever metadata settles, so that it does not outlive the spent cells.
  void set_horizon(Round horizon);
  void forget_all() { keys_.clear(); }

 private:
  struct Indexed {
    size_t spent = 0;
    std::set<OwnedCell> others;
  };

  size_t min_spent_cells_;
  Round horizon_ = 0;
  std::map<OwnedKey, Indexed, std::less<>> keys_;
};

}  // namespace holdfast::node::sites
