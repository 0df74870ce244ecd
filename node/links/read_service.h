// Decides whether this node can serve the clients of the proxy's read port, and when their requests wait. See
// docs/internals/proxy.md. Executor thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "common/link/node_status.h"
#include "common/link/wire.h"
#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/proxy/replica_shortage.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class Node;

bool serves_reads(Node& node, const ReplicationLog& stream);
link::NodeStatus status_for_proxies(Node& node, const ReplicationLog& stream, bool announced);

// The part of a LinkedClient that only a read-only link has.
class ReadOnlyLink {
 public:
  ReadOnlyLink(Node& node, const ReplicationLog& stream, const std::optional<link::Claim>& claim);

  // Returns the offset up to which a resumed client has seen this node's stream, unless it comes from an unknown history.
  const std::optional<int64_t>& seen() const { return seen_; }
  bool must_wait(server::Session& session, std::span<const std::string_view> args, Millis hold_time,
                 const ReplicaShortage& shortage);

  // Returns the tag of the request's cursor, if it continues a scan that another node has begun.
  std::optional<uint64_t> foreign_cursor(std::span<const std::string_view> args) const;
  enum class Move : uint8_t { ask, wait, stay };
  Move await_move();  // of the client to that node

 private:
  bool is_unconfirmed(server::Session& session, std::span<const std::string_view> args) const;

  Node& node_;
  const ReplicationLog& stream_;
  const Instant opened_;
  std::optional<int64_t> seen_;
  std::optional<Instant> refusing_since_, asked_to_move_;
};

}  // namespace holdfast::node
