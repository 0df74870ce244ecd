#include "node/sites/metadata.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "common/base/text.h"

namespace holdfast::node::sites {

namespace {

// A cell's metadata and a header each begin with a number that says which parts follow.
enum Parts : int {
  kPut = 1,
  kTallies = 2,
  kCleared = 4,  // only in a cell's own entry
  kClear = 4,    // This and the following parts are only in a header.
  kExpiry = 8,
  kExpiryStamp = 16,
  kExpiryStampIsPut = 32,
  kClearIsPut = 1 << 15,
  kEviction = 1 << 16,
};
constexpr int kTypesShift = 6;
constexpr uint64_t kTypeBits = 0x3f, kCellParts = 0x3f, kHeaderParts = 2 * kEviction - 1;

// Merge version 2 has added these parts of a cell, whose bits begin at different places in a cell's entry and in a header.
enum NewParts : uint8_t { kPutIsNotFloor = 1, kHasRareParts = 2, kPutRemoves = 4 };
constexpr int kShiftInCell = 3, kShiftInHeader = 12;
enum RareParts : uint8_t { kFloor = 1, kEnded = 2, kPutIsImplied = 4, kChangedAt = 8, kRareParts = 15 };
enum EndedParts : uint8_t { kWasEvicted = 1, kEndedRemoves = 2, kEndedIsImplied = 4, kEndedParts = 7 };

// The count of increments is followed by a number that says how their sum is written.
enum SumParts : uint8_t { kSmallInteger = 1, kLargeInteger = 2, kReal = 4, kSumParts = 7 };

// Every write encodes and decodes several stamps, and the time in each is a number of eight bytes. These two functions
// convert such a number as one word.
constexpr uint64_t kHighBits = 0x8080808080808080, kMoreFollows = kHighBits >> 8;

char* put_time(char* to, HybridTime time) {
  if (time >> 49 == 0 || time >> 56 != 0) return link::put_number(to, time);
  time = (time & 0x000000000fffffff) | (time & 0x00fffffff0000000) << 4;
  time = (time & 0x00003fff00003fff) | (time & 0x0fffc0000fffc000) << 2;
  time = (time & 0x007f007f007f007f) | (time & 0x3f803f803f803f80) << 1;
  boost::endian::store_little_u64(reinterpret_cast<unsigned char*>(to), time | kMoreFollows);
  return to + sizeof time;
}

HybridTime read_time(Decoder& from) {
  uint64_t time = Decoder(from.rest()).word();
  if ((time & kHighBits) != kMoreFollows) return from.number();
  from.bytes(sizeof time);
  time = (time & 0x007f007f007f007f) | (time & 0x7f007f007f007f00) >> 1;
  time = (time & 0x00003fff00003fff) | (time & 0x3fff00003fff0000) >> 2;
  return (time & 0x000000000fffffff) | (time & 0x0fffffff00000000) >> 4;
}

void put_stamp(std::string& to, const Stamp& stamp) {
  char bytes[3 * link::kMaxNumberBytes];
  char* writer = put_time(bytes, stamp.time);
  boost::endian::store_little_u64(reinterpret_cast<unsigned char*>(writer), stamp.writer);
  to.append(bytes, link::put_number(writer + sizeof stamp.writer, stamp.round) - bytes);
}

Stamp read_stamp(Decoder& from) { return {read_time(from), from.word(), from.round()}; }

void put_increments(std::string& to, const Increments& increments) {
  put_number(to, increments.count);
  if (increments.count == 0) return;
  const auto integer = static_cast<uint64_t>(increments.sum.integer);
  unsigned parts = increments.sum.real != 0 ? kReal : 0;
  if (integer != 0) parts |= integer < kLargestCount ? kSmallInteger : kLargeInteger;
  put_number(to, parts);
  if (parts & kSmallInteger) put_number(to, integer);
  if (parts & kLargeInteger) put_word(to, integer);
  if (parts & kReal) put_word(to, std::bit_cast<uint64_t>(increments.sum.real));
}

Increments read_increments(Decoder& from) {
  Increments increments{from.number()};
  if (increments.count == 0) return increments;
  const uint64_t parts = from.up_to(kSumParts);
  if (parts & kSmallInteger) increments.sum.integer = static_cast<int64_t>(from.number());
  if (parts & kLargeInteger) increments.sum.integer = static_cast<int64_t>(from.word());
  if (parts & kReal) increments.sum.real = std::bit_cast<double>(from.word());
  from.require(std::isfinite(increments.sum.real));
  return increments;
}

void put_tallies(std::string& to, const CellMetadata& metadata) {
  put_number(to, metadata.tallies.size());
  for (const Tally& tally : metadata.tallies) {
    put_number(to, tally.round);
    put_word(to, tally.writer);
    put_increments(to, tally.made);
    put_increments(to, tally.cancelled);
  }
  if (metadata.has_increments()) put_optional(to, metadata.base);
}

void read_tallies(Decoder& from, CellMetadata& metadata) {
  constexpr uint64_t kUsualTallies = 64;
  const uint64_t count = from.number();
  metadata.tallies.reserve(std::min(count, kUsualTallies));
  for (uint64_t i = 0; i < count && from.ok(); ++i) {
    const Tally tally{from.round(), from.word(), read_increments(from), read_increments(from)};
    from.require(tally.made.count > 0 && tally.cancelled.count <= tally.made.count);
    from.require(i == 0 || metadata.tallies.back().id() < tally.id());
    metadata.tallies.push_back(tally);
  }
  if (metadata.has_increments()) metadata.base = from.optional();
}

void put_rare_parts(std::string& to, const CellMetadata& metadata, unsigned parts) {
  put_number(to, parts);
  if (parts & kFloor) put_stamp(to, metadata.floor);
  if (parts & kChangedAt) put_number(to, metadata.changed_at);
  if (parts & kEnded) put_number(to, metadata.ended.size());
  for (const Put& put : metadata.ended) {
    put_number(to, (put.fate == Fate::evicted ? kWasEvicted : 0) | (put.removes ? kEndedRemoves : 0) |
                       (put.implied ? kEndedIsImplied : 0));
    put_stamp(to, put.stamp);
  }
}

void read_rare_parts(Decoder& from, CellMetadata& metadata) {
  const uint64_t parts = from.up_to(kRareParts);
  if (parts & kFloor) metadata.floor = read_stamp(from);
  if (parts & kChangedAt) metadata.changed_at = from.number();
  if (metadata.put) metadata.put->implied = (parts & kPutIsImplied) != 0;
  for (uint64_t left = parts & kEnded ? from.number() : 0; left > 0 && from.ok(); --left) {
    const uint64_t flags = from.up_to(kEndedParts);
    const Put put{read_stamp(from), flags & kWasEvicted ? Fate::evicted : Fate::removed, (flags & kEndedRemoves) != 0,
                  (flags & kEndedIsImplied) != 0};
    from.require(metadata.ended.empty() || metadata.ended.back().id() < put.id());
    from.require(!metadata.put || metadata.put->id() != put.id());
    metadata.ended.push_back(put);
  }
}

// A cell whose only put is its floor has the bytes of merge version 1.
void put_cell_parts(std::string& to, const CellMetadata& metadata, unsigned parts, int shift) {
  const std::optional<Put>& put = metadata.put;
  const bool put_is_floor = put && put->stamp == metadata.floor;
  const unsigned rare = (metadata.floor.time != 0 && !put_is_floor ? kFloor : 0) |
                        (metadata.ended.empty() ? 0 : kEnded) | (put && put->implied ? kPutIsImplied : 0) |
                        (metadata.changed_at != 0 ? kChangedAt : 0);
  if (put) parts |= kPut | ((put_is_floor ? 0 : kPutIsNotFloor) | (put->removes ? kPutRemoves : 0)) << shift;
  put_number(to, parts | (metadata.tallies.empty() ? 0 : kTallies) | (rare != 0 ? kHasRareParts << shift : 0));
  if (put) put_stamp(to, put->stamp);
  if (!metadata.tallies.empty()) put_tallies(to, metadata);
  if (rare != 0) put_rare_parts(to, metadata, rare);
}

void read_cell_parts(Decoder& from, uint64_t parts, int shift, CellMetadata& metadata) {
  const uint64_t added = parts >> shift;
  if (parts & kPut) {
    metadata.put = Put{.stamp = read_stamp(from), .removes = (added & kPutRemoves) != 0};
    if (!(added & kPutIsNotFloor)) metadata.floor = metadata.put->stamp;
  }
  if (parts & kTallies) read_tallies(from, metadata);
  if (added & kHasRareParts) read_rare_parts(from, metadata);
}

void put_key_parts(std::string& to, const KeyHeader& header, unsigned parts) {
  if (parts & kClear) {
    char bytes[3 * link::kMaxNumberBytes];
    char* end = put_time(link::put_number(bytes, header.clear->time), header.clear->repetition);
    to.append(bytes, link::put_number(end, header.clear->round) - bytes);
  }
  if (parts & kExpiry) put_word(to, to_unix_ms(*header.expiry));
  if (parts & kExpiryStamp) put_stamp(to, *header.expiry_stamp);
  if (!(parts & kEviction)) return;
  put_number(to, header.eviction->time);
  put_number(to, header.eviction->round);
  const auto [time, writer] = header.eviction->expiry_seen;
  put_number(to, time);
  if (time != 0) put_word(to, writer);
}

// The clear with which a string is created has the stamp of its put.
Clear clear_of(const Put& put) { return {0, put.stamp.time, put.stamp.round}; }

template <class Part>
void drop_if_settled(std::optional<Part>& part, Round horizon) {
  if (part && part->round <= horizon) part.reset();
}

}  // namespace

bool CellMetadata::has_increments() const { return std::ranges::any_of(tallies, &Tally::counts); }

Tally& CellMetadata::tally(Round round, WriterId writer) {
  const Tally wanted{round, writer};
  const auto at = std::ranges::lower_bound(tallies, wanted.id(), {}, &Tally::id);
  return at != tallies.end() && at->id() == wanted.id() ? *at : *tallies.insert(at, wanted);
}

void CellMetadata::cancel_increments() {
  for (Tally& tally : tallies) tally.cancelled = tally.made;
  base.reset();
}

bool CellMetadata::covers(const Put& other) const {
  const auto is_at_least = [&](const Put& own) {
    return own.id() == other.id() && std::pair(own.stamp.time, own.fate) >= std::pair(other.stamp.time, other.fate);
  };
  if (put && is_at_least(*put)) return true;
  const auto at = std::ranges::lower_bound(ended, other.id(), {}, &Put::id);
  return at != ended.end() && is_at_least(*at);
}

void CellMetadata::add_put(const Put& added) {
  if (put && put->id() == added.id()) put.reset();
  if (added.fate == Fate::current) {
    if (put) end_put(Fate::removed);
    put = added;
    if (ended.empty()) return;
  }
  auto at = std::ranges::lower_bound(ended, added.id(), {}, &Put::id);
  if (at != ended.end() && at->id() == added.id()) at = ended.erase(at);
  if (added.fate != Fate::current) ended.insert(at, added);
}

void CellMetadata::end_put(Fate fate) {
  put->fate = fate;
  ended.insert(std::ranges::lower_bound(ended, put->id(), {}, &Put::id), *put);
  put.reset();
}

void CellMetadata::drop_below(const Stamp& stamp) {
  if (put && put->stamp < stamp) put.reset();
  std::erase_if(ended, [&](const Put& each) { return each.stamp < stamp; });
  if (floor < stamp) floor = {};
}

void CellMetadata::drop_settled(Round horizon) {
  if (put && put->stamp.round <= horizon) put.reset();
  if (floor.round <= horizon) floor = {};
  if (!ended.empty()) std::erase_if(ended, [&](const Put& each) { return each.stamp.round <= horizon; });
  cleared = cleared && has_puts();
  if (tallies.empty()) return;
  const auto unsettled = std::ranges::upper_bound(tallies, horizon, {}, &Tally::round);
  if (unsettled == tallies.begin()) return;
  base = total(base, {tallies.begin(), unsettled});
  tallies.erase(tallies.begin(), unsettled);
  if (!has_increments()) base.reset();
}

void KeyHeader::drop_settled(Round horizon) {
  drop_if_settled(clear, horizon);
  drop_if_settled(eviction, horizon);
  drop_if_settled(expiry_stamp, horizon);
  string.drop_settled(horizon);
}

[[gnu::flatten]] void put_metadata(std::string& to, const CellMetadata& metadata) {
  put_cell_parts(to, metadata, metadata.cleared ? kCleared : 0, kShiftInCell);
}

[[gnu::flatten]] void put_header(std::string& to, const KeyHeader& header) {
  const std::optional<Put>& put = header.string.put;
  unsigned parts = (header.expiry ? kExpiry : 0) | (header.eviction ? kEviction : 0);
  if (header.clear) parts |= put && *header.clear == clear_of(*put) ? kClearIsPut : kClear;
  if (header.expiry_stamp) parts |= put && *header.expiry_stamp == put->stamp ? kExpiryStampIsPut : kExpiryStamp;
  put_cell_parts(to, header.string, parts | header.types_written << kTypesShift, kShiftInHeader);
  put_key_parts(to, header, parts);
}

[[gnu::flatten]] void put_sent_header(std::string& to, const KeyHeader& header) {
  unsigned parts = (header.clear ? kClear : 0) | (header.eviction ? kEviction : 0);
  if (header.expiry_stamp) parts |= kExpiryStamp | (header.expiry ? kExpiry : 0);
  put_number(to, parts);
  put_key_parts(to, header, parts);
}

void read_metadata(Decoder& from, CellType type, CellMetadata& metadata) {
  const uint64_t parts = from.up_to(kCellParts);
  read_cell_parts(from, parts, kShiftInCell, metadata);
  metadata.cleared = (parts & kCleared) != 0;
  from.require(!metadata.cleared || (metadata.has_puts() && type != CellType::string));
  from.require(!metadata.empty() && (metadata.tallies.empty() || can_be_incremented(type)));
  if (type == CellType::zset && metadata.base) from.require(parse_double(*metadata.base).has_value());
}

CellMetadata read_metadata(Decoder& from, CellType type) {
  CellMetadata metadata;
  read_metadata(from, type, metadata);
  return metadata;
}

void read_header(Decoder& from, KeyHeader& header) {
  const uint64_t parts = from.up_to(kHeaderParts);
  header.types_written = static_cast<uint8_t>(parts >> kTypesShift & kTypeBits);
  read_cell_parts(from, parts, kShiftInHeader, header.string);
  const std::optional<Put>& put = header.string.put;
  if (parts & kClear) header.clear = Clear{from.number(), read_time(from), from.round()};
  if ((parts & kClearIsPut) && put) header.clear = clear_of(*put);
  if (parts & kExpiry) {
    header.expiry = from_unix_ms(static_cast<int64_t>(from.word()));
    from.require(*header.expiry >= WallTime());
  }
  if (parts & kExpiryStamp) header.expiry_stamp = read_stamp(from);
  if ((parts & kExpiryStampIsPut) && put) header.expiry_stamp = put->stamp;
  if (!(parts & kEviction)) return;
  header.eviction = EvictionStamp{from.number(), from.round(), {from.number(), 0}};
  if (header.eviction->expiry_seen.first != 0) header.eviction->expiry_seen.second = from.word();
}

KeyHeader read_header(Decoder& from) {
  KeyHeader header;
  read_header(from, header);
  return header;
}

CellMetadata load_metadata(std::string_view bytes, CellType type, Round horizon) {
  Decoder from(bytes);
  CellMetadata metadata = read_metadata(from, type);
  metadata.drop_settled(horizon);
  return metadata;
}

bool is_settled_header(std::string_view bytes, Round horizon) {
  Decoder from(bytes);
  constexpr uint64_t kWithOtherRounds = kTallies | kClear | kExpiryStamp | kHasRareParts << kShiftInHeader | kEviction;
  const uint64_t parts = from.number();
  if ((parts & kPut) && read_stamp(from).round > horizon) return false;
  return !(parts & kWithOtherRounds) || load_header(bytes, horizon).empty();
}

[[gnu::flatten]] void load_header(std::string_view bytes, Round horizon, KeyHeader& empty_header) {
  Decoder from(bytes);
  read_header(from, empty_header);
  empty_header.drop_settled(horizon);
}

KeyHeader load_header(std::string_view bytes, Round horizon) {
  KeyHeader header;
  load_header(bytes, horizon, header);
  return header;
}

}  // namespace holdfast::node::sites
