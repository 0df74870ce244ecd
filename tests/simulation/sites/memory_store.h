// A stand-in for the keyspace and its table of metadata. It asserts the preconditions in site_store.h.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/assert.h"
#include "node/sites/site_store.h"

namespace holdfast::simulation::sites {

using namespace node::sites;

struct StoredValue {
  CellType type = CellType::string;
  std::map<std::string, std::string, std::less<>> cells;
  std::optional<WallTime> expiry;

  bool is_expired(WallTime now) const { return expiry && now > *expiry; }
  bool operator==(const StoredValue&) const = default;
};

class MemoryStore final : public SiteStore, private KeyStore {
 public:
  std::map<OwnedKey, StoredValue, std::less<>> values;
  std::set<OwnedKey> changed;  // keys whose values have changed
  uint64_t cells_visited = 0;
  int database_count = 2;
  bool refused_types = false;

  StoredValue* find(Key key) {
    const auto found = values.find(key);
    return found == values.end() ? nullptr : &found->second;
  }

  KeyStore& open(Key key) override {
    key_ = key;
    position_ = position_of(key.name, key.db);
    return *this;
  }
  uint64_t scan_keys(int db, uint64_t cursor, const std::function<void(Key)>& visit) override {
    std::map<uint64_t, Key> keys;
    for (const auto& [key, value] : values) {
      if (key.db == db) keys.emplace(position_of(key.name, db), key);
    }
    return scan(keys, cursor, visit);
  }
  uint64_t scan_metadata(uint64_t cursor, const KeyVisitor& visit) override {
    return scan(metadata_, cursor, [&](const Entry& entry) { visit(entry.key, entry.header, !entry.cells.empty()); });
  }
  size_t metadata_bytes() const override { return bytes_; }
  void reset_metadata() override {
    metadata_.clear();
    bytes_ = 0;
    for (auto& [key, value] : values) {
      if (value.type != CellType::list) continue;
      for (const auto& [position, element] : std::exchange(value.cells, {})) {
        value.cells.emplace(founding_position(value.cells.size()), element);
      }
    }
  }
  int databases() const override { return database_count; }
  uint64_t key_count() const override { return values.size(); }
  bool has_expired_keys(WallTime now) const override {
    return std::ranges::any_of(values, [&](const auto& each) { return each.second.is_expired(now); });
  }
  bool has_refused_types() const override { return refused_types; }
  bool is_valid_json(std::string_view text) const override { return !text.empty(); }

 private:
  struct Entry {
    OwnedKey key;
    std::string header;
    std::map<uint64_t, std::pair<OwnedCell, std::string>> cells;
  };

  // Entries are in hash order, as in the keyspace, so that a cursor survives changes.
  static uint64_t position_of(std::string_view name, uint64_t kind) {
    return std::hash<std::string_view>()(name) + kind;
  }
  static uint64_t position_of(Cell cell) { return position_of(cell.name, static_cast<uint64_t>(cell.type)); }
  static uint64_t scan(const auto& table, uint64_t cursor, const auto& visit) {
    auto at = table.lower_bound(cursor);
    for (int left = 3; left > 0 && at != table.end(); --left) visit(at++->second);
    return at == table.end() ? 0 : at->first;
  }

  StoredValue& change_existing() {
    StoredValue* value = find(key_);
    HOLDFAST_ASSERT(value != nullptr);
    changed.emplace(key_);
    return *value;
  }
  Entry* entry() {
    const auto found = metadata_.find(position_);
    return found == metadata_.end() ? nullptr : &found->second;
  }
  void change_entry(const auto& change) {
    Entry& changing = metadata_.try_emplace(position_, Entry{OwnedKey(key_)}).first->second;
    change(changing);
    if (changing.header.empty() && changing.cells.empty()) metadata_.erase(position_);
  }
  void assign(std::string& to, std::string_view bytes) {
    bytes_ += bytes.size() - to.size();
    to = bytes;
  }

  std::optional<CellType> type() override {
    const StoredValue* value = find(key_);
    return value != nullptr ? std::optional(value->type) : std::nullopt;
  }
  std::optional<std::string_view> value(Cell cell) override {
    ++cells_visited;
    const StoredValue* value = find(key_);
    if (value == nullptr || value->type != cell.type) return std::nullopt;
    const auto found = value->cells.find(cell.name);
    if (found == value->cells.end()) return std::nullopt;
    return found->second;
  }
  std::vector<OwnedCell> cells() override {
    std::vector<OwnedCell> all;
    const StoredValue& value = values.at(OwnedKey(key_));
    for (const auto& [name, text] : value.cells) all.emplace_back(Cell{value.type, name});
    cells_visited += all.size();
    return all;
  }
  void set_value(Cell cell, std::string_view text) override {
    values.try_emplace(OwnedKey(key_), StoredValue{cell.type});
    StoredValue& value = change_existing();
    HOLDFAST_ASSERT(value.type == cell.type && is_valid(cell));
    value.cells[std::string(cell.name)] = text;
  }
  void remove_value(Cell cell) override {
    if (type() == cell.type && !find(key_)->cells.contains(cell.name)) return;
    StoredValue& value = change_existing();
    HOLDFAST_ASSERT(value.type == cell.type);
    value.cells.erase(std::string(cell.name));
    if (value.cells.empty()) remove_key();
  }
  void remove_key() override {
    change_existing();
    values.erase(OwnedKey(key_));
  }
  std::optional<WallTime> expiry() override {
    const StoredValue* value = find(key_);
    return value != nullptr ? value->expiry : std::nullopt;
  }
  void set_expiry(std::optional<WallTime> expiry) override { change_existing().expiry = expiry; }

  std::string_view header() override {
    const Entry* found = entry();
    return found != nullptr ? std::string_view(found->header) : std::string_view();
  }
  void set_header(std::string_view bytes) override {
    change_entry([&](Entry& entry) { assign(entry.header, bytes); });
  }
  std::string_view cell_metadata(Cell cell) override {
    ++cells_visited;
    const Entry* found = entry();
    if (found == nullptr) return {};
    const auto at = found->cells.find(position_of(cell));
    return at == found->cells.end() ? std::string_view() : std::string_view(at->second.second);
  }
  void set_cell_metadata(Cell cell, std::string_view bytes) override {
    change_entry([&](Entry& entry) {
      const auto at = entry.cells.try_emplace(position_of(cell), cell, "").first;
      assign(at->second.second, bytes);
      if (bytes.empty()) entry.cells.erase(at);
    });
  }
  bool has_cell_metadata() override {
    const Entry* found = entry();
    return found != nullptr && !found->cells.empty();
  }
  uint64_t scan_cell_metadata(uint64_t cursor, const CellVisitor& visit) override {
    const Entry* found = entry();
    if (found == nullptr) return 0;
    return scan(found->cells, cursor, [&](const auto& cell) {
      ++cells_visited;
      visit(cell.first, cell.second);
    });
  }

  std::map<uint64_t, Entry> metadata_;
  size_t bytes_ = 0;
  Key key_;
  uint64_t position_ = 0;
};

}  // namespace holdfast::simulation::sites
