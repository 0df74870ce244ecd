// What a site remembers about recent writes to a key, and its bytes in memory, in files and in packets.
//
// A key has one header, and one entry for each recently written cell. They are stored separately, so that a write does
// not touch the other cells. A string's only cell is part of the header, so that SET stores a single short value.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/sites/encoding.h"
#include "node/sites/stamp.h"
#include "node/sites/tally.h"

namespace holdfast::node::sites {

// A put only moves down this list. The numbers are part of the stored format.
enum class Fate : uint8_t { current, evicted, removed };

// One writer's last write of a cell, which stands for its earlier ones too.
struct Put {
  Stamp stamp;
  Fate fate = Fate::current;
  bool removes = false;  // It leaves the cell without a value.
  // No client has named this cell. Either it is a restoration, which repeats a value whose eviction was cancelled and yields
  // to every client's write. Or it only shows that the cell was evicted.
  bool implied = false;

  bool restores() const { return implied && !removes; }
  // An implied put must not stand for its writer's earlier one, because that put's fate may still change.
  std::pair<WriterId, bool> id() const { return {stamp.writer, implied}; }
  bool operator==(const Put&) const = default;
};

struct CellMetadata {
  std::optional<Put> put;      // the current one
  std::vector<Tally> tallies;  // ordered by their IDs
  // The value last put, while has_increments(). At other times, that is the value in the keyspace.
  std::optional<std::string> base;
  std::vector<Put> ended;  // the other puts, ordered by their IDs
  // The last put of merge version 1, which replaces all puts with lower stamps without naming them. Its time may be 0.
  Stamp floor;
  // When the cell or key last changed here, if it had neither a value nor metadata at EditContext::prunable_since. Otherwise
  // it is 0 or an earlier time. It is not sent to peers. See pruning.h.
  HybridTime changed_at = 0;
  // A clear has covered this cell. It spares cells with puts, so the cell must be sent with it.
  bool cleared = false;

  bool has_puts() const { return put || !ended.empty(); }
  bool empty() const { return !has_puts() && tallies.empty() && floor.time == 0; }
  bool has_increments() const;
  // Returns a writer's tally, which is added if necessary.
  Tally& tally(Round round, WriterId writer);
  void cancel_increments();
  // Returns whether there is a put with this ID that is later, or is the same with at least this fate.
  bool covers(const Put& other) const;
  // Replaces any put with the same ID. If the new one is current, it also ends the current one.
  void add_put(const Put& added);
  void end_put(Fate fate);
  // Drops the puts and the floor if their stamps are lower.
  void drop_below(const Stamp& stamp);
  // Drops the parts up to the horizon, and adds their increments to the base. The cell's value stays the same.
  void drop_settled(Round horizon);
  bool operator==(const CellMetadata&) const = default;
};

// Removes the values that have no current put, which are those that every site has had for long.
struct Clear {
  HybridTime time = 0;  // In merge version 1, DEL also removes the puts up to this time.
  uint64_t repetition = 0;
  Round round = 0;
  auto operator<=>(const Clear&) const = default;
};

// A clear that a site cancels if it has a write that the evicting site had not seen.
struct EvictionStamp {
  HybridTime time = 0;
  Round round = 0;
  std::pair<HybridTime, WriterId> expiry_seen;  // from the key's expiry stamp at the evicting site, or zero
  auto operator<=>(const EvictionStamp&) const = default;
};

struct KeyHeader {
  std::optional<Clear> clear;
  std::optional<Stamp> expiry_stamp;
  // This outlives the key, because a concurrent write at another site may bring the key back with its old expiry.
  std::optional<WallTime> expiry;
  CellMetadata string;
  uint8_t types_written = 0;  // a bit for each type that was changed or evicted here since the clear; not sent to peers
  std::optional<EvictionStamp> eviction;

  bool empty() const { return !clear && !eviction && !expiry_stamp && string.empty(); }
  // Returns whether no clear has followed the eviction, so that a site may still cancel it.
  bool is_evicted() const { return eviction && (!clear || eviction->time > clear->repetition); }
  void drop_settled(Round horizon);
  bool operator==(const KeyHeader&) const = default;
};

void put_metadata(std::string& to, const CellMetadata& metadata);
void put_header(std::string& to, const KeyHeader& header);
// Leaves out the string and whatever is not sent to peers.
void put_sent_header(std::string& to, const KeyHeader& header);
CellMetadata read_metadata(Decoder& from, CellType type);
KeyHeader read_header(Decoder& from);
// These fill an empty object, which saves the request path a move.
void read_metadata(Decoder& from, CellType type, CellMetadata& metadata);
void read_header(Decoder& from, KeyHeader& header);

// These return the unsettled parts of bytes from the store, which may be empty.
CellMetadata load_metadata(std::string_view bytes, CellType type, Round horizon);
KeyHeader load_header(std::string_view bytes, Round horizon);
void load_header(std::string_view bytes, Round horizon, KeyHeader& empty_header);
// Returns whether load_header() would return an empty header, usually without decoding all of it.
bool is_settled_header(std::string_view bytes, Round horizon);

}  // namespace holdfast::node::sites
