// The messages of a link, the connection that carries one client from the proxy to the primary. Pure.
//
// docs/internals/proxy.md explains the protocol. Frames, notes and receipts are also stored in files, so their layouts are
// in docs/formats/stream-records.md. The other messages are their struct's members in order, as numbers (encoding.h),
// except that a link ID is a word and a replication ID is 40 bytes.
//
// A link begins with a greeting: PROXY OPEN, RESUME or READ, which may end with certified users (certified_users.h). The
// node replies +LINKED, followed by any recorded frames and a welcome frame. Otherwise it replies -TRYAGAIN,
// -REFUSED <reason>, -DENIED if it does not trust the proxy's certified users, or -NOPROTO to make the proxy relay.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/link/encoding.h"

namespace holdfast::link {

inline constexpr std::string_view kVersion = "1";
inline constexpr std::string_view kLinked = "LINKED";  // the status with which a node accepts PROXY

// Random and secret: whoever knows it can resume the link.
using LinkId = uint64_t;

// --- From the node to the proxy.

struct Frame {
  enum Flag : uint8_t {
    kWrote = 1,        // its requests changed data
    kAcknowledge = 2,  // the node waits for an acknowledgement
    kPinned = 4,       // the client's state cannot be restored on another link
    kEnd = 8,          // the client is to be disconnected
    kWelcome = 16,     // the payload is a Welcome
    kCaughtUp = 32,    // the node has survived all input that was sent again
    kRaw = 64,         // the client has become a replica, and what follows is not framed
  };
  bool has(Flag flag) const { return (flags & flag) != 0; }

  uint8_t flags = 0;
  uint64_t number = 0;    // counts from 1 on each link; 0: the frame has only flags, a window and an offset
  uint64_t answered = 0;  // the client's input is executed and answered up to here
  uint64_t keep = 0;      // the proxy must keep the input from here on
  uint64_t window = 0;    // the proxy may send this many bytes of input on this link
  int64_t offset = 0;     // of the replication stream
  std::string_view notes = {};
  std::string_view payload = {};  // whole replies and pushes
};

// Inserts the frame's head and notes at `begin`, so that the rest of `output` becomes its payload. Ignores `payload`.
// The caller sends `absent_bytes` more of the payload from elsewhere.
void wrap_frame(std::string& output, size_t begin, const Frame& frame, size_t absent_bytes = 0);
// Takes the next frame from the front of `input`. Returns nothing if it is incomplete, and fails if it is malformed.
Result<std::optional<Frame>> take_frame(std::string_view& input);
// The same for a frame whose payload may be incomplete. Sets `missing_bytes` to the length of the payload's rest.
Result<std::optional<Frame>> take_frame_start(std::string_view& input, uint64_t& missing_bytes);

// A part of the connection's state, and the command that restores it. An empty command deletes the note. The proxy
// recognizes subscribers by keys that begin with "s", and clients that use CLIENT TRACKING by the key "j".
//
// These commands exist only in notes:
//   PROXY LOGIN <password> ...   replaces the default user's AUTH; one of up to three passwords must be right
//   PROXY CERTIFIED <user>       ends the link unless the greeting has named that user and it is enabled
//   PROXY EVENTS <bits>          the classes of keyspace notifications that a successor must have enabled
//   PROXY WATCHED                the client watches keys
struct Note {
  std::string_view key, command;
};
void put_note(std::string& notes, const Note& note);
std::optional<Note> take_note(std::string_view& notes);  // nothing: malformed

// In place of notes, its frame has the link's public tag (client_id.h) as a word.
// With `proxy-receipts no`, each hexadecimal digit d of the replication ID is replaced by 15 - d.
struct Welcome {
  LinkId link = 0;
  RunId history;  // the primary's replication ID
};
std::string text_of(const Welcome& welcome);
std::optional<Welcome> parse_welcome(std::string_view text);

// Why a node does not resume a link.
enum class Refusal : uint8_t { ended, unknown_history, write_lost, receipt_gone };
std::string error_of(Refusal refusal);  // "REFUSED <name>"
std::optional<Refusal> parse_refusal(std::string_view error);

// --- From the proxy to the node.

// The kind (1 byte), the length of the body (3 bytes, little-endian) and `acknowledged` (a word). The body follows.
struct ChunkHead {
  enum class Kind : uint8_t {
    input,
    setup,  // the body is a Setup
    last,   // the client sends no more input
    // The body is a word: for how many milliseconds a request may wait for a busy script. Only for a link with a tag.
    patience,
    // The body is a count and that many fingerprints of requests to reject, all as words. Only for a link with a tag.
    quarantine,
    // The body is a list of deliveries (delivery.h) on any of the proxy's links. Only for a link with a tag.
    deliveries = 6,
  };
  static constexpr size_t kBytes = 12;
  static constexpr size_t kMaxBody = 64 * 1024;
  static constexpr size_t kMaxQuarantined = 16;

  Kind kind = Kind::input;
  size_t body_bytes = 0;
  uint64_t acknowledged = 0;  // the number of the last frame that the proxy has received
};
std::array<char, ChunkHead::kBytes> bytes_of(const ChunkHead& head);
std::optional<ChunkHead> parse_chunk_head(std::string_view bytes);

// The first chunk after a resume. The input that follows is the notes, and then the client's own from `keep` on.
struct Setup {
  static constexpr size_t kMaxBytes = 5 * kMaxNumberBytes;

  uint64_t note_bytes = 0;
  uint64_t keep = 0, answered = 0;
  uint64_t sent = 0;       // earlier links have carried the input up to here
  uint64_t waited_ms = 0;  // how long the first unanswered request has waited
};
std::string text_of(const Setup& setup);
std::optional<Setup> parse_setup(std::string_view text);

// What the proxy knows of a link that it has lost: the last argument of PROXY RESUME.
struct Claim {
  LinkId link = 0;
  RunId history;
  uint64_t frames = 0;     // the number of the last frame
  int64_t offset = 0;      // of the last frame
  int64_t written = 0;     // the offset of the last frame that wrote
  bool in_flight = false;  // input was sent and not answered
  bool operator==(const Claim&) const = default;
};
std::string text_of(const Claim& claim);
std::optional<Claim> parse_claim(std::string_view text);

// --- In the replication stream and in files.

// Travels in the transaction of a link's writes, so that every copy of the data has both or neither.
struct Receipt {
  LinkId link = 0;
  uint64_t acknowledged = 0;
  uint64_t last = 0;        // the number of the frame that answers the writes
  int64_t offset = 0;       // of that frame
  std::string_view frames;  // consecutive frames that end with that one; empty if it could not be recorded
};
void put_receipt(std::string& to, const Receipt& receipt);
// Checks the frames too.
std::optional<Receipt> parse_receipt(std::string_view text);

// Returns whether the text is empty, or consists of consecutive, well-formed frames that end with this number.
bool are_frames_up_to(std::string_view text, uint64_t last);
// Returns the number of the first of these frames, or `otherwise` if there is none. They must be well-formed.
uint64_t first_number(std::string_view frames, uint64_t otherwise);
// Returns the rest of consecutive, well-formed frames after the one with this number.
std::string_view frames_after(std::string_view frames, uint64_t number);

}  // namespace holdfast::link
