// Reads and writes the metadata in a keyspace's site tables (node/keyspace/site_tables.h), one key at a time. The
// functions mean the same as those of sites::KeyStore and sites::SiteStore.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "node/collections/hash_object.h"
#include "node/keyspace/keyspace.h"
#include "node/sites/site_store.h"

namespace holdfast::node {

class MetadataTables {
 public:
  explicit MetadataTables(Keyspace& data) : data_(data) { recount(); }

  // Must follow any change that other code makes to the tables.
  void recount();
  size_t bytes() const { return bytes_; }
  // Returns what counts toward site-metadata-limit. A key's metadata may have to travel in one packet, which both sites
  // copy several times, so the part above 1 MB counts twice.
  size_t charged_bytes() const { return bytes_ + std::min(surcharge_, bytes_); }
  size_t key_count() const;
  // Returns how many keys and cells have been given an entry so far.
  uint64_t additions() const { return additions_; }
  uint64_t scan(uint64_t cursor, const sites::SiteStore::KeyVisitor& visit);
  // Visits the keys that a SCAN of the database passes from one cursor to a later one, which is 0 at the end.
  void for_each_between(int db, uint64_t from, uint64_t to, const sites::SiteStore::KeyVisitor& visit);

  // Selects the key for the following functions. It is looked up only once, so open it again after a compaction.
  void open(sites::Key key) {
    key_ = key;
    place_.reset();
    hash_ = {};
  }
  // Returns the key's hash if it has been computed. It is valid for the databases too.
  const KnownHash& known_hash() const { return hash_; }
  std::string_view header();
  void set_header(std::string_view bytes);
  std::string_view cell(sites::Cell cell);
  void set_cell(sites::Cell cell, std::string_view bytes);
  bool has_cells();
  uint64_t scan_cells(uint64_t cursor, const sites::KeyStore::CellVisitor& visit);
  // Returns the table of a key that has many cells, or null.
  const Dict* cell_table();
  // Returns a cell's name in that table.
  std::string_view field_of(sites::Cell cell);

 private:
  Dict& table();
  const Dict::Place& place();
  std::string_view header_of(const Entry& entry);
  void prepare_undo();
  void store(Value&& value);
  void store_header(std::string_view bytes);
  template <class Change>
  void change_fields(Change&& change);

  Keyspace& data_;
  sites::Key key_;
  std::optional<Dict::Place> place_;
  KnownHash hash_;
  size_t bytes_ = 0;
  size_t surcharge_ = 0;
  uint64_t additions_ = 0;
  unsigned scan_steps_ = 0, cell_scan_steps_ = 0;
  std::string field_;
  Value::Scratch string_scratch_;
  HashObject::Scratch hash_scratch_;
};

}  // namespace holdfast::node
