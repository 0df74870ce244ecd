#include "node/sites/messages.h"

#include <algorithm>
#include <boost/endian/conversion.hpp>

#include "common/base/text.h"

namespace holdfast::node::sites {

namespace {

// These are in the order of Message's alternatives.
enum class MessageKind : uint8_t { greeting, refusal, status, packet, snapshot_piece, publications };
constexpr size_t kLengthBytes = 8;
constexpr size_t kMaxStatusBytes = kMaxControlBytes + TermEnds::kMaxBytes;

bool carries_value(const CellMetadata& metadata) { return metadata.put && !metadata.has_increments(); }

void put_body(std::string& to, const Greeting& greeting) {
  put_number(to, greeting.oldest_version);
  put_number(to, greeting.newest_version);
  put_string(to, greeting.site);
  put_number(to, greeting.databases);
  put_word(to, greeting.epoch);
  put_term(to, greeting.term);
  put_traits(to, greeting.traits);
}

void put_body(std::string& to, const Refusal& refusal) { put_string(to, refusal.reason); }

void put_body(std::string& to, const Status& status) {
  put_number(to, static_cast<uint64_t>(status.stance));
  put_word(to, status.dataset);
  put_number(to, status.incarnation);
  put_number(to, status.round);
  put_number(to, status.views.size());
  for (const View view : status.views) put_word(to, view);
  put_number(to, status.keys);
  put_standing(to, status.receiver);
  put_number(to, status.receiver_is_silent);
  status.term_ends.put(to);
}

void put_writes(std::string& to, const std::vector<Written>& writes) {
  put_number(to, writes.size());
  for (const Written& written : writes) {
    put_word(to, written.writer);
    put_number(to, written.time);
  }
}

void put_body(std::string& to, const Packet& packet) {
  put_number(to, packet.round);
  put_number(to, packet.highest_round - packet.round);
  put_number(to, packet.clock);
  put_number(to, packet.ends_batch);
  put_number(to, packet.is_probe);
  put_number(to, packet.acknowledges_probe);
  put_word(to, packet.epoch);
  put_reports(to, packet.reports);
  put_string(to, packet.keys);
  packet.term_ends.put(to);
  if (packet.term_ends.empty()) put_number(to, 0);
  put_number(to, packet.routing.mesh_is_steady);
  put_version_2_until(to, packet.highest_round);
  put_number(to, packet.routing.written);
  put_writes(to, packet.routing.after);
  put_number(to, packet.routing.wants_scan);
  put_number(to, packet.routing.relays);
  if (packet.confirmation == Confirmation() && packet.received.empty() && packet.flushes.empty()) return;
  put_word(to, packet.confirmation.circle);
  put_number(to, packet.confirmation.sent);
  put_number(to, packet.confirmation.confirmed);
  put_writes(to, packet.received);
  for (const auto& [db, flush] : packet.flushes) {
    put_number(to, db);
    put_number(to, flush.time);
    put_number(to, flush.round);
  }
}

void put_body(std::string& to, const SnapshotPiece& piece) {
  put_number(to, piece.last);
  put_string(to, piece.bytes);
}

void put_body(std::string& to, const Publications& publications) { to += publications.encoded; }

bool can_be_succeeded(const Standing& standing) {
  return standing.incarnation <= kLargestCount && standing.term.time <= kLargestCount;
}

Greeting read_greeting(Decoder& from) {
  Greeting greeting{from.number(), from.number(), read_site_name(from), from.number(), from.word(), read_term(from)};
  from.require(greeting.term.time <= kLargestCount);
  greeting.traits = parse_traits(from.bytes(from.rest().size()));
  return greeting;
}

Refusal read_refusal(Decoder& from) {
  const Refusal refusal{from.string()};
  from.require(std::ranges::all_of(refusal.reason, [](char c) { return c >= ' ' && c <= '~'; }));
  return refusal;
}

Status read_status(Decoder& from) {
  Status status{static_cast<Stance>(from.up_to(static_cast<uint64_t>(Stance::relaying))), from.word(), from.number(),
                from.round()};
  status.views.resize(from.up_to(kComparedViews));
  for (View& view : status.views) view = from.word();
  status.keys = from.number();
  status.receiver = read_standing(from);
  status.receiver_is_silent = from.flag();
  if (from.has_more()) status.term_ends = TermEnds::read(from);
  from.require(can_be_succeeded(status.receiver) && (status.dataset == 0) == (status.incarnation == 0));
  return status;
}

// A part from the sender's future would win over later writes, or would never be dropped.
template <class Part>
bool precedes(const Part& part, const Packet& packet) {
  return part.time <= packet.clock && part.round <= packet.highest_round;
}

template <class Part>
bool precedes(const std::optional<Part>& part, const Packet& packet) {
  return !part || precedes(*part, packet);
}

bool is_acceptable(const CellChange& change, const Packet& packet, const SiteStore& store) {
  const CellMetadata& metadata = change.metadata;
  if (!precedes(metadata.floor, packet)) return false;
  if (metadata.put && (metadata.put->stamp.time == 0 || !precedes(metadata.put->stamp, packet))) return false;
  for (const Put& put : metadata.ended) {
    if (!precedes(put.stamp, packet)) return false;
  }
  for (const Tally& tally : metadata.tallies) {
    if (tally.round > packet.highest_round || tally.made.count > kLargestCount) return false;
  }
  if (!change.value) return true;
  if (change.cell.type == CellType::json) return store.is_valid_json(*change.value);
  if (change.cell.type == CellType::zset) return parse_double(*change.value).has_value();
  return change.cell.type != CellType::set || change.value->empty();
}

std::vector<Written> read_writes(Decoder& from, size_t most) {
  std::vector<Written> writes(from.up_to(most));
  for (Written& written : writes) written = {from.word(), from.number()};
  return writes;
}

Routing read_routing(Decoder& from, const Packet& packet) {
  Routing routing{from.flag()};
  from.round();  // See put_version_2_until().
  routing.written = from.up_to(packet.clock);
  routing.after = read_writes(from, kMaxMembers);
  routing.wants_scan = from.flag();
  routing.relays = from.flag();
  return routing;
}

Packet read_packet(Decoder& from, const SiteStore& store) {
  Packet packet{from.round()};
  packet.highest_round = packet.round + static_cast<Round>(from.up_to(kRoundsKept - 2));
  packet.clock = from.up_to(kLargestCount);
  packet.ends_batch = from.flag();
  packet.is_probe = from.flag();
  packet.acknowledges_probe = from.flag();
  packet.epoch = from.word();
  packet.reports = read_reports(from);
  for (const auto& [site, report] : packet.reports) from.require(can_be_succeeded(report.standing));
  packet.keys = from.string();
  if (from.rest().starts_with('\0')) {
    from.number();
  } else if (from.has_more()) {
    packet.term_ends = TermEnds::read(from);
  }
  if (from.has_more()) packet.routing = read_routing(from, packet);
  if (from.has_more()) {
    packet.confirmation = {from.word(), from.up_to(packet.clock), from.up_to(kLargestCount)};
    packet.received = read_writes(from, kMaxReceived);
  }
  while (from.has_more()) {
    const auto db = static_cast<int>(from.up_to(store.databases() - 1));
    const Flush flush{from.number(), from.round()};
    from.require(precedes(flush, packet) && packet.flushes.emplace(db, flush).second);
  }

  Decoder keys(packet.keys);
  for (KeyChange change; read_key_change(keys, store.databases(), change);) {
    const KeyHeader& header = change.header;
    keys.require(precedes(header.clear, packet) && precedes(header.eviction, packet) &&
                 precedes(header.expiry_stamp, packet));
    keys.require(!header.clear || header.clear->repetition <= kLargestCount);
    change.for_each_cell([&](const CellChange& cell) { keys.require(is_acceptable(cell, packet, store)); });
  }
  from.require(keys.finished());
  return packet;
}

Publications read_publications(Decoder& from) {
  const Publications publications{from.rest()};
  while (from.has_more()) read_publication(from);
  return publications;
}

Message read_body(Decoder& from, MessageKind kind, const SiteStore& store) {
  if (kind == MessageKind::greeting) return read_greeting(from);
  if (kind == MessageKind::refusal) return read_refusal(from);
  if (kind == MessageKind::status) return read_status(from);
  if (kind == MessageKind::packet) return read_packet(from, store);
  if (kind == MessageKind::publications) return read_publications(from);
  return SnapshotPiece{from.flag(), from.string()};
}

}  // namespace

std::string encode_message(const Message& message) {
  constexpr size_t kUsualBytes = 256;
  std::string bytes;
  bytes.reserve(kUsualBytes);
  bytes.resize(kLengthBytes);
  put_number(bytes, message.index());
  std::visit([&](const auto& body) { put_body(bytes, body); }, message);
  boost::endian::store_little_u64(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size());
  return bytes;
}

bool is_refusal(std::string_view encoded) {
  return encoded.size() > kLengthBytes && static_cast<MessageKind>(encoded[kLengthBytes]) == MessageKind::refusal;
}

Result<size_t> complete_message_size(std::string_view input, size_t limit) {
  if (input.size() <= kLengthBytes) return 0;
  const uint64_t size = Decoder(input).word();
  const auto kind = static_cast<MessageKind>(input[kLengthBytes]);
  if (size <= kLengthBytes || kind > MessageKind::publications)
    return fail("the peer does not speak the site protocol");
  if (kind < MessageKind::status) limit = std::min(limit, kMaxControlBytes);
  if (kind == MessageKind::status) limit = std::min(limit, kMaxStatusBytes);
  if (size > limit) {
    return fail("the peer sent a message of {} bytes, but the limit is {}{}", size, limit,
                limit > kMaxStatusBytes ? "; raise client-query-buffer-limit here, or delete the large key there" : "");
  }
  return size <= input.size() ? size : 0;
}

Result<Message> parse_message(std::string_view bytes, const SiteStore& store) {
  const auto size = complete_message_size(bytes, SIZE_MAX);
  if (!size) return std::unexpected(size.error());
  if (*size == 0 || *size != bytes.size()) return fail("the peer sent a message with a wrong length");
  Decoder from(bytes.substr(kLengthBytes + 1));
  Message message = read_body(from, static_cast<MessageKind>(bytes[kLengthBytes]), store);
  if (!from.finished()) return fail("the peer sent a malformed message");
  return message;
}

void put_publication(std::string& to, const Publication& publication) {
  put_string(to, publication.channel);
  put_string(to, publication.text);
  put_number(to, static_cast<uint64_t>(publication.to_shard));
}

Publication read_publication(Decoder& from) { return {from.string(), from.string(), from.flag()}; }

[[gnu::flatten]] void begin_key_change(std::string& to, Key key, const KeyHeader& header) {
  put_key(to, key);
  put_sent_header(to, header);
}

[[gnu::flatten]] void put_cell_change(std::string& to, Cell cell, const CellMetadata& metadata, KeyStore& values) {
  if (metadata.empty()) return;
  put_number(to, 1);
  put_cell(to, cell);
  put_metadata(to, metadata);
  if (carries_value(metadata)) put_optional(to, values.value(cell));
}

void end_key_change(std::string& to) { put_number(to, 0); }

static void read_cell_change(Decoder& from, CellChange& empty) {
  empty.cell = from.cell();
  read_metadata(from, empty.cell.type, empty.metadata);
  if (carries_value(empty.metadata)) empty.value = from.optional();
}

CellChange read_cell_change(Decoder& from) {
  CellChange change;
  read_cell_change(from, change);
  return change;
}

bool read_key_change(Decoder& from, int databases, KeyChange& change) {
  constexpr size_t kMaxDecodedCells = 256;
  if (!from.has_more()) return false;
  change.key = from.key(databases);
  // A header with a string is refused, so there is none to reset.
  KeyHeader& header = change.header;
  header.clear.reset();
  header.eviction.reset();
  header.expiry_stamp.reset();
  header.expiry.reset();
  read_header(from, header);
  from.require(header.string.empty());
  std::vector<CellChange>& cells = change.first_cells;
  cells.clear();
  change.other_cells = {};
  for (Cell previous; from.flag();) {
    const bool is_first = cells.empty(), is_kept = cells.size() < kMaxDecodedCells;
    if (is_kept) read_cell_change(from, cells.emplace_back());
    const Cell cell = is_kept ? cells.back().cell : read_cell_change(from).cell;
    from.require(is_first || previous < cell);
    previous = cell;
    if (is_kept && cells.size() == kMaxDecodedCells) change.other_cells = from.rest();
  }
  return from.ok();
}

}  // namespace holdfast::node::sites
