// A node's reply to PROXY STATUS, from which the proxy decides where to send the clients of its read port. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/run_id.h"
#include "common/resp/reply.h"

namespace holdfast::link {

// The key of a note whose text is the tag of another node's cursor, with which a read-only client wants to continue a scan.
// The same frame deletes the note again, so it is never replayed.
inline constexpr std::string_view kForeignCursorNote = "cursor";

struct NodeStatus {
  enum class State : uint8_t {
    primary,
    replica,      // it receives its primary's stream
    detached,     // a replica without that stream, or a primary that may have been replaced
    busy,         // a script has run for longer than busy-reply-threshold
    unavailable,  // it has no data that it may serve
    unannounced,  // a replica with `replica-announced no`
  };

  enum class Site : uint8_t { none, caught_up, behind };

  State state = State::unavailable;
  RunId id = {}, former_id = {};  // replication IDs; the former one may be zero
  int64_t offset = 0;
  std::string zone = {};
  uint64_t scan_tag = 0;  // that its SCAN cursors have
  Site site = Site::none;
};

std::string text_of(const NodeStatus& status);  // in RESP
std::optional<NodeStatus> parse_node_status(const resp::Reply& reply);

}  // namespace holdfast::link
