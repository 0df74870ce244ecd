// The messages between the primaries of two sites. Each has an eight-byte length, a kind and a body.
//
// The caller sends only a Greeting, as the argument of SITE HELLO. Everything else flows towards the caller, beginning
// with a Greeting or a Refusal. Parsed messages refer to the bytes that they were parsed from.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/result.h"
#include "node/sites/metadata.h"
#include "node/sites/publication.h"
#include "node/sites/site_state.h"
#include "node/sites/site_store.h"
#include "node/sites/traits.h"

namespace holdfast::node::sites {

inline constexpr uint64_t kProtocolVersion = 3;
inline constexpr size_t kMaxControlBytes = 1024;  // of a greeting, a refusal, or a status without its term ends
inline constexpr size_t kComparedViews = 3;

// Both sides speak the newest version that they share. Every version must begin its greeting with these fields, and may
// append others, which this version ignores.
struct Greeting {
  uint64_t oldest_version = kOldestProtocolVersion;
  uint64_t newest_version = kProtocolVersion;
  std::string site;
  uint64_t databases = 0;
  uint64_t epoch = 0;  // the Sentinel epoch, or 0 without a group ID
  Term term;
  Traits traits;
};

struct Refusal {
  std::string_view reason;  // printable ASCII
};

// What a primary wants from its peer.
enum class Stance : uint8_t {
  wait,
  unavailable,  // It has been superseded, or is receiving another site's data.
  diverged,
  link,
  found,  // The peer is to found the dataset.
  sync,
  join,      // a sync under a new incarnation
  relaying,  // It is linked, and catching up with a third site.
};

// Until two primaries are linked, each sends its status whenever that changes, and as a heartbeat.
struct Status {
  Stance stance = Stance::wait;
  uint64_t dataset = 0;
  uint64_t incarnation = 0;
  Round round = 0;
  std::vector<View> views;  // under which its last kComparedViews rounds began, newest first
  uint64_t keys = 0;        // when the site link was paired, or at the last heartbeat
  Standing receiver;        // what the sender knows about the receiver's site
  bool receiver_is_silent = false;
  TermEnds term_ends;
  bool operator==(const Status&) const = default;
};

// All of a writer's puts and increments up to a time.
struct Written {
  WriterId writer = 0;
  HybridTime time = 0;
};

// The part of a packet that decides who relays writes, and in which order they are merged.
struct Routing {
  bool mesh_is_steady = false;  // see mesh.h
  HybridTime written = 0;       // At the end of a batch, the sender's writes up to this time have been sent.
  std::vector<Written> after;   // what the sender has merged from other sites
  bool wants_scan = false;      // The sender runs 0.6.0, and has pruned a removal without sending it.
  bool relays = false;          // The sender also passes on those other writes, so there is no need to wait for them.
};

// The part of a packet that lets its receiver prune. It is empty unless the sender is in a stall. See pruning.h.
struct Confirmation {
  uint64_t circle = 0;  // It is 0 until the sender has sent everything that may also be outside its circle.
  // These two are set only at the end of a batch.
  HybridTime sent = 0;       // The sender's changes before this time have been sent.
  HybridTime confirmed = 0;  // the receiver's last `sent` up to which everything is durable at the sender's site
  bool operator==(const Confirmation&) const = default;
};

struct Packet {
  Round round = 0;
  Round highest_round = 0;
  HybridTime clock = 0;
  bool ends_batch = false;
  Reports reports;        // as of the batch's start; only at its end, and only if they have changed
  std::string_view keys;  // a sequence of key changes
  uint64_t epoch = 0;     // as in the greeting
  bool is_probe = false;  // see lag_meter.h
  bool acknowledges_probe = false;
  TermEnds term_ends;  // only if they have changed since the previous packet
  Routing routing;
  // The rest exists since version 3.
  Flushes flushes;  // like the reports
  Confirmation confirmation;
  std::vector<Written> received;  // SiteState::received, only if it has changed since the previous packet
};

struct SnapshotPiece {
  bool last = false;
  std::string_view bytes;
};

struct Publications {
  std::string_view encoded;  // a sequence of put_publication()
};

void put_publication(std::string& to, const Publication& publication);
Publication read_publication(Decoder& from);

using Message = std::variant<Greeting, Refusal, Status, Packet, SnapshotPiece, Publications>;

std::string encode_message(const Message& message);
bool is_refusal(std::string_view encoded);
// Returns the size of the message at the front of the input, or 0 if it is incomplete. Fails as soon as the first nine
// bytes show an unknown kind, or a size above `limit` or the limit of that kind.
Result<size_t> complete_message_size(std::string_view input, size_t limit);
// Checks the whole message, including that the store can hold each key of a packet. Time and memory are linear in its size.
Result<Message> parse_message(std::string_view bytes, const SiteStore& store);

struct CellChange {
  Cell cell;
  CellMetadata metadata;
  std::optional<std::string_view> value;  // only for a put without increments

  std::optional<std::string_view> value_put() const { return metadata.base ? *metadata.base : value; }
};

CellChange read_cell_change(Decoder& from);

struct KeyChange {
  // Visits the cells in order.
  void for_each_cell(const auto& visit) const {
    for (const CellChange& cell : first_cells) visit(cell);
    for (Decoder from(other_cells); from.has_more() && from.flag();) visit(read_cell_change(from));
  }

  Key key;
  KeyHeader header;  // without the string's cell
  std::vector<CellChange> first_cells;
  std::string_view other_cells;  // They stay encoded, because short ones would take six times the packet's memory.
};

// A key change is written as its beginning, its cells in order, and its end.
void begin_key_change(std::string& to, Key key, const KeyHeader& header);
void put_cell_change(std::string& to, Cell cell, const CellMetadata& metadata, KeyStore& values);
void end_key_change(std::string& to);
// Reads the next key change into `change`. Returns false at the end, or if the input is malformed.
bool read_key_change(Decoder& from, int databases, KeyChange& change);

}  // namespace holdfast::node::sites
