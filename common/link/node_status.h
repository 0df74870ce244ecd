// A node's reply to PROXY STATUS, from which the proxy decides where to send the clients of its read port. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/run_id.h"
#include "common/resp/reply.h"

namespace holdfast::link {

struct NodeStatus {
  enum class State : uint8_t {
    primary,
    replica,      // it receives its primary's stream
    detached,     // a replica without that stream, or a primary that may have been replaced
    busy,         // a script has run for longer than busy-reply-threshold
    unavailable,  // it has no data that it may serve
    unannounced,  // a replica with `replica-announced no`
  };

  State state = State::unavailable;
  RunId id = {}, former_id = {};  // replication IDs; the former one may be zero
  int64_t offset = 0;
  std::string zone = {};
};

std::string text_of(const NodeStatus& status);  // in RESP
std::optional<NodeStatus> parse_node_status(const resp::Reply& reply);

}  // namespace holdfast::link
