// Knows which reads a receipt may carry in place of their replies (common/link/reproduced_reads.h), and executes them.
// Executor thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/link/reproduced_reads.h"
#include "common/session/session.h"

namespace holdfast::node {

class Node;

// Returns the read that should give the reply of this command again, or an empty text if there is none.
std::string reproducing_request(const Node& node, const server::Session& session,
                                std::span<const std::string_view> args, bool in_exec);

// Estimates whether a write changes what one of the reads returns. A wrong estimate only makes the receipts larger.
bool may_change_reply(const Node& node, std::span<const std::string_view> write, std::span<const link::Read> reads);

// Executes such reads without affecting statistics, eviction, notifications, MONITOR or tracking. It ignores expiry, so that
// the reply depends only on the position in the replication stream, and not on the node's clock.
class ReadReproducer {
 public:
  explicit ReadReproducer(Node& node) : node_(node) {}
  std::string_view operator()(std::string_view text);  // a link::Reproduce

 private:
  Node& node_;
  server::Session session_{0};
};

}  // namespace holdfast::node
