// The names of keys and of their cells. A cell is the unit of merging: a whole string or JSON document, or one element.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/sites/stamp.h"

namespace holdfast::node::sites {

struct Key {
  int db = 0;
  std::string_view name;
  auto operator<=>(const Key&) const = default;
};

struct OwnedKey {
  explicit OwnedKey(Key key) : db(key.db), name(key.name) {}
  operator Key() const { return {db, name}; }
  auto operator<=>(const OwnedKey&) const = default;

  int db;
  std::string name;
};

// If a key gets cells of two types, the greater type stays. The numbers are part of the stored format.
enum class CellType : uint8_t {
  string = 0,  // The name is empty.
  json = 1,    // The name is empty, and the value is the document's text.
  set = 2,     // The name is the member, and the value is empty.
  hash = 3,    // The name is the field.
  zset = 4,    // The name is the member, and the value is a text that parses to exactly its score.
  list = 5,    // The name is a position.
};

// Sets of types have one bit for each.
constexpr unsigned bit_of(CellType type) { return 1U << static_cast<unsigned>(type); }
inline constexpr uint64_t kSupportedTypes = 2 * bit_of(CellType::list) - 1;

struct Cell {
  CellType type = CellType::string;
  std::string_view name;
  auto operator<=>(const Cell&) const = default;
};

struct OwnedCell {
  explicit OwnedCell(Cell cell) : type(cell.type), name(cell.name) {}
  operator Cell() const { return {type, name}; }
  auto operator<=>(const OwnedCell&) const = default;

  CellType type;
  std::string name;
};

inline constexpr Cell kStringCell;

// Returns whether the type exists and allows this name.
bool is_valid(Cell cell);
bool can_be_incremented(CellType type);

// A list's elements are ordered by their positions, compared as unsigned bytes.
inline constexpr size_t kPositionBytes = 16;
enum class ListEnd : uint8_t { head, tail };
std::string pushed_position(ListEnd end, HybridTime time, WriterId writer);
// Returns the position of an element that existed when the dataset was founded.
std::string founding_position(uint64_t index);

}  // namespace holdfast::node::sites
