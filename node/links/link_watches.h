// Sends the records of node/proxy/watch_mirror.h to the replicas, whenever the replication stream may move. Executor
// thread only.
#pragma once

#include <string>

#include "common/link/wire.h"
#include "node/proxy/watch_mirror.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class Node;
class ProxyLinks;

class LinkWatches {
 public:
  LinkWatches(ProxyLinks& links, Node& node, ReplicationLog& stream);

  WatchMirror& mirror() { return mirror_; }
  const WatchMirror& mirror() const { return mirror_; }

  // Returns false if the replicas could not be told, so that they may have an entry with other keys.
  bool add(link::LinkId link, uint64_t position, const Transaction& transaction, size_t first);
  void inherit(link::LinkId link, link::LinkId former_link);

  void hand_over();
  void replica_synced() { list_due_ = mirror_.has_been_used(); }  // Snapshots do not contain the mirror.
  bool end_turn(bool paused);                                     // returns whether it has withdrawn a handover
  void tick();

 private:
  bool is_between_transactions() const;
  bool may_send() const;
  bool send(const std::string& body);

  ProxyLinks& links_;
  Node& node_;
  ReplicationLog& stream_;
  WatchMirror mirror_;
  bool list_due_ = false;
};

}  // namespace holdfast::node
