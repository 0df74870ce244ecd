#include "node/sites/metadata.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "common/base/text.h"

namespace holdfast::node::sites {

namespace {

// A cell's metadata and a header each begin with a number that says which parts follow.
enum Parts : uint8_t {
  kPut = 1,
  kTallies = 2,
  kEvicted = 4,  // only in a cell's own entry
  kCellParts = 7,
  kClear = 4,  // This and the following parts are only in a header.
  kExpiry = 8,
  kExpiryStamp = 16,
  kExpiryStampIsPut = 32,
};
constexpr int kTypesShift = 6;
constexpr uint64_t kHeaderParts = 0xfff;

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

void put_cell_parts(std::string& to, const CellMetadata& metadata, unsigned other_parts) {
  put_number(to, other_parts | (metadata.put ? kPut : 0) | (metadata.tallies.empty() ? 0 : kTallies));
  if (metadata.put) put_stamp(to, *metadata.put);
  if (metadata.tallies.empty()) return;
  put_number(to, metadata.tallies.size());
  for (const Tally& tally : metadata.tallies) {
    put_number(to, tally.round);
    put_word(to, tally.writer);
    put_increments(to, tally.made);
    put_increments(to, tally.cancelled);
  }
  if (metadata.has_increments()) put_optional(to, metadata.base);
}

CellMetadata read_cell_parts(Decoder& from, uint64_t parts) {
  constexpr uint64_t kUsualTallies = 64;
  CellMetadata metadata;
  if (parts & kPut) metadata.put = read_stamp(from);
  if (!(parts & kTallies)) return metadata;
  const uint64_t count = from.number();
  metadata.tallies.reserve(std::min(count, kUsualTallies));
  for (uint64_t i = 0; i < count && from.ok(); ++i) {
    const Tally tally{from.round(), from.word(), read_increments(from), read_increments(from)};
    from.require(tally.made.count > 0 && tally.cancelled.count <= tally.made.count);
    from.require(i == 0 || metadata.tallies.back().id() < tally.id());
    metadata.tallies.push_back(tally);
  }
  if (metadata.has_increments()) metadata.base = from.optional();
  return metadata;
}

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

void CellMetadata::drop_put() {
  put.reset();
  evicted = false;
}

void CellMetadata::drop_settled(Round horizon) {
  if (put && put->round <= horizon) drop_put();
  const auto unsettled = std::ranges::upper_bound(tallies, horizon, {}, &Tally::round);
  if (unsettled == tallies.begin()) return;
  base = total(base, {tallies.begin(), unsettled});
  tallies.erase(tallies.begin(), unsettled);
  if (!has_increments()) base.reset();
}

void KeyHeader::drop_settled(Round horizon) {
  drop_if_settled(clear, horizon);
  drop_if_settled(expiry_stamp, horizon);
  string.drop_settled(horizon);
}

void put_metadata(std::string& to, const CellMetadata& metadata) {
  put_cell_parts(to, metadata, metadata.evicted ? kEvicted : 0);
}

void put_header(std::string& to, const KeyHeader& header) {
  unsigned parts = (header.clear ? kClear : 0) | (header.expiry ? kExpiry : 0);
  if (header.expiry_stamp) parts |= header.expiry_stamp == header.string.put ? kExpiryStampIsPut : kExpiryStamp;
  put_cell_parts(to, header.string, parts | header.types_written << kTypesShift);
  if (header.clear) {
    put_number(to, header.clear->time);
    put_number(to, header.clear->repetition);
    put_number(to, header.clear->round);
  }
  if (header.expiry) put_word(to, to_unix_ms(*header.expiry));
  if (parts & kExpiryStamp) put_stamp(to, *header.expiry_stamp);
}

CellMetadata read_metadata(Decoder& from, CellType type) {
  const uint64_t parts = from.up_to(kCellParts);
  CellMetadata metadata = read_cell_parts(from, parts);
  metadata.evicted = (parts & kEvicted) != 0;
  from.require(!metadata.evicted || (metadata.put && type != CellType::string));
  from.require(!metadata.empty() && (metadata.tallies.empty() || can_be_incremented(type)));
  if (type == CellType::zset && metadata.base) from.require(parse_double(*metadata.base).has_value());
  return metadata;
}

KeyHeader read_header(Decoder& from) {
  const uint64_t parts = from.up_to(kHeaderParts);
  KeyHeader header{.string = read_cell_parts(from, parts), .types_written = static_cast<uint8_t>(parts >> kTypesShift)};
  if (parts & kClear) header.clear = Clear{from.number(), from.number(), from.round()};
  if (parts & kExpiry) {
    header.expiry = from_unix_ms(static_cast<int64_t>(from.word()));
    from.require(*header.expiry >= WallTime());
  }
  if (parts & kExpiryStamp) header.expiry_stamp = read_stamp(from);
  if (parts & kExpiryStampIsPut) header.expiry_stamp = header.string.put;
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
  const bool has_recent_put = (from.number() & kPut) && read_stamp(from).round > horizon;
  return !has_recent_put && load_header(bytes, horizon).empty();
}

KeyHeader load_header(std::string_view bytes, Round horizon) {
  Decoder from(bytes);
  KeyHeader header = read_header(from);
  header.drop_settled(horizon);
  return header;
}

}  // namespace holdfast::node::sites
