// Replicates the keyspace notifications that a proxy's clients may need after a failover. A replica's own
// notifications would not do: it reports an expired key as deleted, for example. A listener is a subscriber whose
// subscriptions may match notifications. Executor thread only.
#pragma once

#include <optional>
#include <string_view>

#include "node/replication/replication_log.h"

namespace holdfast::node {

class Node;
class ProxyLinks;

class KeyspaceEvents {
 public:
  KeyspaceEvents(ProxyLinks& links, Node& node, const ReplicationLog& stream)
      : links_(links), node_(node), stream_(stream) {}

  static bool may_match(std::string_view name, bool pattern);
  void add_listener() { ++listeners_; }
  void remove_listener(bool may_resume);
  void primary_changed();  // The listeners of the previous primary may resume here.

  // `received`: the notification has reached a subscriber of this node.
  void notified(std::string_view channel, std::string_view text, bool received);
  void apply_notification(std::string_view body);

  void end_turn();

 private:
  ProxyLinks& links_;
  Node& node_;
  const ReplicationLog& stream_;
  size_t listeners_ = 0;
  std::optional<int64_t> absent_since_;  // the offset at which a listener last lost its link
  uint32_t noted_classes_ = 0;           // the option's value in the listeners' notes
};

}  // namespace holdfast::node
