// What a merge has made of one key so far, while the keyspace still has the old value.
//
// A merge may delete a key and then restore most of it. Staging its steps lets clients, replicas and the AOF see only
// the net result (merge_writer.h). The functions mean the same as those of sites::KeyStore.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/json/document.h"
#include "node/sites/store/cell_reader.h"

namespace holdfast::node {

class StagedKey {
 public:
  // The entry is null for a missing key. It must not change while this object is in use.
  StagedKey(CellReader& reader, int db, const Entry* stored);

  std::optional<sites::CellType> type() const { return size_ == 0 ? std::nullopt : std::optional(type_); }
  std::optional<std::string_view> value(sites::Cell cell) const;
  std::vector<sites::OwnedCell> cells() const;
  // A score or a document that does not parse removes the cell, as it does at every other site.
  void set_value(sites::Cell cell, std::string_view value);
  void remove_value(sites::Cell cell);
  void remove_key();
  std::optional<WallTime> expiry() const { return expiry_; }
  void set_expiry(std::optional<WallTime> expiry) { expiry_ = expiry; }
  void set_idle(Millis idle) { idle_ = idle; }

 private:
  friend class MergeWriter;

  struct Element {
    std::optional<std::string> value;
    bool stored = false;   // The keyspace has this element.
    bool differs = false;  // from what the keyspace has
  };

  static bool is_whole(sites::CellType type) { return type <= sites::CellType::json; }
  void stage(sites::Cell cell, std::optional<std::string_view> value);

  CellReader& reader_;
  const int db_;
  const Entry* const stored_;
  sites::CellType type_;
  size_t size_;
  std::optional<WallTime> expiry_;
  Millis idle_{0};
  bool cleared_ = false;  // Only the staged cells remain.
  std::optional<std::string> whole_;
  std::optional<json::Document> document_;
  std::map<std::string, Element, std::less<>> elements_;
};

}  // namespace holdfast::node
