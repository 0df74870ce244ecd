// The node's keyspace and site tables, as the store of node/sites.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "node/sites/site_state.h"
#include "node/sites/site_store.h"
#include "node/sites/store/metadata_tables.h"
#include "node/sites/store/staged_key.h"

namespace holdfast::node {

class Node;

class KeyspaceStore final : public sites::SiteStore, private sites::KeyStore {
 public:
  KeyspaceStore(Node& node, const sites::SiteState& state, ListPositions& positions);

  // Values may change only between these two calls. A key's changes reach the keyspace when the next key is opened.
  void begin_merge() { merging_ = true; }
  void end_merge();

  MetadataTables& metadata() { return metadata_; }
  // Makes has_expired_keys() true until this Unix time has settled.
  void await_expiry(int64_t expires_ms) { awaited_expiry_ms_ = std::max(awaited_expiry_ms_, expires_ms); }
  void release_buffers() { reader_.release(); }

  // --- SiteStore.
  sites::KeyStore& open(sites::Key key) override;
  void prefetch(std::span<const sites::Key> keys) override;
  uint64_t scan_keys(int db, uint64_t cursor, const std::function<void(sites::Key)>& visit) override;
  uint64_t scan_metadata(uint64_t cursor, const KeyVisitor& visit) override { return metadata_.scan(cursor, visit); }
  size_t metadata_bytes() const override { return metadata_.charged_bytes(); }
  void reset_metadata() override;
  int databases() const override { return keys_.database_count(); }
  uint64_t key_count() const override;
  bool has_expired_keys(WallTime now) const override;
  bool has_refused_types() const override;
  bool is_valid_json(std::string_view text) const override;

 private:
  // --- KeyStore.
  std::optional<sites::CellType> type() override;
  std::optional<std::string_view> value(sites::Cell cell) override;
  std::vector<sites::OwnedCell> cells() override;
  void set_value(sites::Cell cell, std::string_view value) override { staged().set_value(cell, value); }
  void remove_value(sites::Cell cell) override { staged().remove_value(cell); }
  void remove_key() override { staged().remove_key(); }
  std::optional<WallTime> expiry() override;
  void set_expiry(std::optional<WallTime> expiry) override { staged().set_expiry(expiry); }
  void set_idle(Millis idle) override { staged().set_idle(idle); }
  std::string_view header() override { return metadata_.header(); }
  void set_header(std::string_view bytes) override { metadata_.set_header(bytes); }
  std::string_view cell_metadata(sites::Cell cell) override { return metadata_.cell(cell); }
  void set_cell_metadata(sites::Cell cell, std::string_view bytes) override { metadata_.set_cell(cell, bytes); }
  bool has_cell_metadata() override { return metadata_.has_cells(); }
  uint64_t scan_cell_metadata(uint64_t cursor, const CellVisitor& visit) override {
    return metadata_.scan_cells(cursor, visit);
  }
  void prefetch_cells(const sites::CellList& cells, size_t first) override;

  // The entry is looked up only once, so a key must be opened again after a command has changed it.
  const Entry* entry() {
    if (!entry_) entry_ = find_entry();
    return *entry_;
  }
  void forget_entry() {
    entry_.reset();
    reader_.rewind();
  }
  const Entry* find_entry() const;
  StagedKey& staged();
  void write_staged();

  Node& node_;
  Keyspace& keys_;
  const sites::SiteState& state_;
  ListPositions& positions_;
  MetadataTables metadata_;
  CellReader reader_;
  sites::Key key_;
  std::optional<const Entry*> entry_;
  bool merging_ = false;
  std::optional<StagedKey> staged_;
  std::string staged_name_;  // The caller's name may be gone when the key is written.
  int64_t awaited_expiry_ms_ = INT64_MIN;
};

}  // namespace holdfast::node
