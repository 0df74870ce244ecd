#include "node/sites/store/cell_reader.h"

#include <charconv>

#include "common/base/text.h"
#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/collections/zset_object.h"
#include "node/json/json_object.h"
#include "node/json/text.h"

namespace holdfast::node {

using sites::CellType;

std::optional<CellType> CellReader::type(const Entry* entry) {
  if (entry == nullptr) return std::nullopt;
  switch (entry->type()) {
    case ValueType::json:
      return CellType::json;
    case ValueType::set:
      return CellType::set;
    case ValueType::hash:
      return CellType::hash;
    case ValueType::zset:
      return CellType::zset;
    case ValueType::list:
      return CellType::list;
    case ValueType::string:
    case ValueType::stream:
    case ValueType::bloom:
      break;
  }
  return CellType::string;
}

size_t CellReader::size(const Entry* entry) {
  if (entry == nullptr) return 0;
  switch (entry->type()) {
    case ValueType::set:
      return Opened<SetObject>(*entry)->size();
    case ValueType::hash:
      return Opened<HashObject>(*entry)->size();
    case ValueType::zset:
      return Opened<ZsetObject>(*entry)->size();
    case ValueType::list:
      return Opened<ListObject>(*entry)->size();
    default:
      return 1;
  }
}

std::optional<std::string_view> CellReader::value(int db, const Entry* entry, sites::Cell cell) {
  if (entry == nullptr || type(entry) != cell.type) return std::nullopt;
  switch (cell.type) {
    case CellType::string:
      if (entry->is_string()) return entry->bytes(string_scratch_);
      break;
    case CellType::json:
      text_.clear();
      json::append_text(text_, Opened<JsonObject>(*entry)->root());
      return text_;
    case CellType::set:
      if (Opened<SetObject>(*entry)->contains(cell.name)) return "";
      break;
    case CellType::hash:
      return Opened<HashObject>(*entry)->get(cell.name, hash_scratch_);
    case CellType::zset:
      if (const auto score = Opened<ZsetObject>(*entry)->score(cell.name)) return score_text(*score);
      break;
    case CellType::list:
      return positions_.value({db, entry->key()}, cell.name, bookmark_ ? *bookmark_ : bookmark_.emplace());
  }
  return std::nullopt;
}

// The format of replies depends on an option, but all sites must add their increments to the same text.
std::string_view CellReader::score_text(double score) {
  char text[kDoubleChars];
  return text_.assign(text, std::to_chars(text, text + sizeof text, score).ptr);
}

std::vector<sites::OwnedCell> CellReader::cells(int db, const Entry* entry) const {
  std::vector<sites::OwnedCell> found;
  if (entry == nullptr) return found;
  const CellType stored = *type(entry);
  const auto add = [&](std::string_view name, auto...) { found.emplace_back(sites::Cell{stored, name}); };
  switch (stored) {
    case CellType::string:
    case CellType::json:
      add("");
      break;
    case CellType::set:
      Opened<SetObject>(*entry)->for_each(add);
      break;
    case CellType::hash:
      Opened<HashObject>(*entry)->for_each(add);
      break;
    case CellType::zset:
      Opened<ZsetObject>(*entry)->for_each(add);
      break;
    case CellType::list:
      return positions_.cells({db, entry->key()});
  }
  return found;
}

}  // namespace holdfast::node
