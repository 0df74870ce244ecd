// The keyspace and the table of metadata, as the code in this directory sees them.
//
// Expired keys are visible here. Views and their texts are valid until the next call, and visitors do not call the store.
// Scans begin and end with cursor 0. Like SCAN, each call visits a few entries, and a whole scan visits every entry that
// exists throughout at least once.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "node/sites/cell_list.h"

namespace holdfast::node::sites {

// One key, which need not exist.
class KeyStore {
 public:
  virtual ~KeyStore() = default;

  // --- The value. Only merges change it through this interface; the store propagates and notifies those changes.
  virtual std::optional<CellType> type() = 0;
  // Returns nothing if the cell is missing or the key has another type.
  virtual std::optional<std::string_view> value(Cell cell) = 0;
  virtual std::vector<OwnedCell> cells() = 0;
  // Requires that the key is missing or has the cell's type.
  virtual void set_value(Cell cell, std::string_view value) = 0;
  // Requires that the key has the cell's type. The cell may be missing. Removing the last cell deletes the key.
  virtual void remove_value(Cell cell) = 0;
  virtual void remove_key() = 0;  // requires that the key exists
  virtual std::optional<WallTime> expiry() = 0;
  // Requires that the key exists. A time in the past does not delete it.
  virtual void set_expiry(std::optional<WallTime> expiry) = 0;
  // Tells the eviction policy how long ago a key was last used. Requires that this merge has created the key.
  virtual void set_idle(Millis) {}

  // --- The metadata, as opaque bytes. Empty bytes stand for a missing entry. These changes are not propagated.
  virtual std::string_view header() = 0;
  virtual void set_header(std::string_view bytes) = 0;
  virtual std::string_view cell_metadata(Cell cell) = 0;
  virtual void set_cell_metadata(Cell cell, std::string_view bytes) = 0;
  virtual bool has_cell_metadata() = 0;
  using CellVisitor = std::function<void(Cell cell, std::string_view bytes)>;
  virtual uint64_t scan_cell_metadata(uint64_t cursor, const CellVisitor& visit) = 0;

  // Returns the cells that have an entry, in order.
  CellList cells_with_metadata();
  // Returns a cell to a loop that looks up the metadata or values of all, and prefetches those of the following ones.
  Cell read_ahead(const CellList& cells, size_t index) {
    if (index % kPrefetchedCells == 0 && index + 1 < cells.size()) prefetch_cells(cells, index);
    return cells[index];
  }

 protected:
  static constexpr size_t kPrefetchedCells = 16;
  virtual void prefetch_cells(const CellList&, size_t /*first*/) {}
};

class SiteStore {
 public:
  virtual ~SiteStore() = default;

  // The result is used only until the next call of open(), and only while the key's name exists.
  virtual KeyStore& open(Key key) = 0;
  // Hints that these keys, at most kMaxPrefetched, are about to be opened.
  static constexpr size_t kMaxPrefetched = 16;
  virtual void prefetch(std::span<const Key>) {}

  virtual uint64_t scan_keys(int db, uint64_t cursor, const std::function<void(Key key)>& visit) = 0;
  using KeyVisitor = std::function<void(Key key, std::string_view header, bool has_cell_metadata)>;
  virtual uint64_t scan_metadata(uint64_t cursor, const KeyVisitor& visit) = 0;
  virtual size_t metadata_bytes() const = 0;  // as counted toward the limit; zero if no key has metadata
  // Drops all metadata, and gives the elements of lists their founding positions.
  virtual void reset_metadata() = 0;

  virtual int databases() const = 0;
  virtual uint64_t key_count() const = 0;
  // Returns whether an expired key is waiting for its removal. The store may notice that late.
  virtual bool has_expired_keys(WallTime now) const = 0;
  // Returns whether some value cannot be merged, such as a stream.
  virtual bool has_refused_types() const = 0;
  virtual bool is_valid_json(std::string_view text) const = 0;
};

}  // namespace holdfast::node::sites
