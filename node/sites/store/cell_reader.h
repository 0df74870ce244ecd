// Reads the values in the keyspace as cells.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/keyspace/entry.h"
#include "node/sites/cell.h"
#include "node/sites/lists/list_positions.h"
#include "node/types/listpack.h"

namespace holdfast::node {

// In all functions, a null entry stands for a missing key.
class CellReader {
 public:
  explicit CellReader(ListPositions& positions) : positions_(positions) {}

  // A type that sites refuse counts as a string without a value, so any merged write replaces it.
  static std::optional<sites::CellType> type(const Entry* entry);
  static size_t size(const Entry* entry);
  // The result is valid until the next call, or until the key changes.
  std::optional<std::string_view> value(int db, const Entry* entry, sites::Cell cell);
  std::vector<sites::OwnedCell> cells(int db, const Entry* entry) const;

  // Must be called before reading another key, or one that has changed or moved.
  void rewind() { bookmark_.reset(); }
  // Frees the text of the last value, which may be a large document.
  void release() { std::string().swap(text_); }

 private:
  std::string_view score_text(double score);

  ListPositions& positions_;
  std::optional<ListPositions::Bookmark> bookmark_;
  Value::Scratch string_scratch_;
  Listpack::Scratch hash_scratch_;
  std::string text_;
};

}  // namespace holdfast::node
