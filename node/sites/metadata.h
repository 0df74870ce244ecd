// What a site remembers about recent writes to a key, and its bytes in memory, in files and in packets.
//
// A key has one header, and one entry for each recently written cell. They are stored separately, so that a write does
// not touch the other cells. A string's only cell is part of the header, so that SET stores a single short value.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <vector>

#include "node/sites/encoding.h"
#include "node/sites/stamp.h"
#include "node/sites/tally.h"

namespace holdfast::node::sites {

struct CellMetadata {
  std::optional<Stamp> put;    // the last put or removal
  std::vector<Tally> tallies;  // ordered by their IDs
  // The value last put, while has_increments(). At other times, that is the value in the keyspace.
  std::optional<std::string> base;
  // An eviction has covered this put or an earlier one. Its clear spares such puts, so the cell must be sent with it.
  bool evicted = false;

  bool empty() const { return !put && tallies.empty(); }
  bool has_increments() const;
  // Returns a writer's tally, which is added if necessary.
  Tally& tally(Round round, WriterId writer);
  void cancel_increments();
  void drop_put();
  // Drops the parts up to the horizon, and adds their increments to the base. The cell's value stays the same.
  void drop_settled(Round horizon);
  bool operator==(const CellMetadata&) const = default;
};

// Removes the puts up to `time`, and all cells without metadata.
struct Clear {
  HybridTime time = 0;
  uint64_t repetition = 0;
  Round round = 0;
  auto operator<=>(const Clear&) const = default;
};

struct KeyHeader {
  std::optional<Clear> clear;
  std::optional<Stamp> expiry_stamp;
  // This outlives the key, because a concurrent write at another site may bring the key back with its old expiry.
  std::optional<WallTime> expiry;
  CellMetadata string;
  uint8_t types_written = 0;  // a bit for each type of cell that has changed here since the clear; not sent to peers

  bool empty() const { return !clear && !expiry_stamp && string.empty(); }
  void drop_settled(Round horizon);
  bool operator==(const KeyHeader&) const = default;
};

void put_metadata(std::string& to, const CellMetadata& metadata);
void put_header(std::string& to, const KeyHeader& header);
CellMetadata read_metadata(Decoder& from, CellType type);
KeyHeader read_header(Decoder& from);

// These return the unsettled parts of bytes from the store, which may be empty.
CellMetadata load_metadata(std::string_view bytes, CellType type, Round horizon);
KeyHeader load_header(std::string_view bytes, Round horizon);
// Returns whether load_header() would return an empty header, usually without decoding all of it.
bool is_settled_header(std::string_view bytes, Round horizon);

}  // namespace holdfast::node::sites
