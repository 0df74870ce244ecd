// The names of many cells of one key. Short names take a third of the memory that their metadata does.
#pragma once

#include <string>
#include <vector>

#include "node/sites/cell.h"

namespace holdfast::node::sites {

class CellList {
 public:
  struct Iterator {
    Cell operator*() const { return (*list)[index]; }
    void operator++() { ++index; }
    bool operator==(const Iterator&) const = default;

    const CellList* list;
    size_t index;
  };

  void add(Cell cell);
  // Orders the cells and removes duplicates.
  void sort();

  size_t size() const { return offsets_.size(); }
  // The name is valid until the list changes.
  Cell operator[](size_t index) const;
  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, size()}; }
  size_t memory() const { return bytes_.size() + offsets_.size() * sizeof(size_t); }

 private:
  Cell at_offset(size_t offset) const;

  std::string bytes_;
  std::vector<size_t> offsets_;
};

}  // namespace holdfast::node::sites
