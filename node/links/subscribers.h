// Lets the subscribers among a proxy's clients resume without a gap. It keeps the recent messages, and keeps each link's
// offset within the range for which a successor has them too. Executor thread only.
#pragma once

#include <memory>
#include <unordered_map>
#include <unordered_set>

#include "common/session/session.h"
#include "common/session/shared_message.h"
#include "node/proxy/heartbeat_pacer.h"
#include "node/proxy/quiet_period.h"
#include "node/proxy/recent_messages.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class LinkedClient;
class Node;
class ProxyLinks;

class Subscribers {
 public:
  Subscribers(ProxyLinks& links, Node& node, const ReplicationLog& stream)
      : links_(links), node_(node), stream_(stream) {}

  void add(LinkedClient& client);
  void remove(LinkedClient& client);
  size_t following_primary() const { return clients_.size() - read_only_; }  // the others may resume on any node
  const std::unordered_set<LinkedClient*>& clients() const { return clients_; }
  RecentMessages& messages() { return messages_; }
  const RecentMessages& messages() const { return messages_; }

  // Keeps a message that is about to enter the replication stream.
  void keep(RecentMessages::Kind kind, std::string_view channel, std::string_view text);
  // Returns whether a script that is still running has published messages, which have no offset yet.
  bool has_unplaced_messages() const;
  // Returns false if some of the messages are gone. `listener`: that includes keyspace notifications.
  bool send_missed_messages(server::Session& session, int64_t offset, bool listener);

  void send_heartbeats();
  void begin_quiet_period();
  void history_changed();
  void end_turn();
  void tick();

  std::string quiet_record() const;
  void apply_quiet_record(std::string_view body) { quiet_.load(body); }
  void data_replaced();

 private:
  std::shared_ptr<server::SharedMessage> share(std::string text);

  ProxyLinks& links_;
  Node& node_;
  const ReplicationLog& stream_;
  std::unordered_set<LinkedClient*> clients_;
  size_t read_only_ = 0;  // of those
  RecentMessages messages_;
  std::unordered_map<size_t, std::weak_ptr<server::SharedMessage>> resent_;  // large missed messages, by their hash
  HeartbeatPacer pacer_;
  QuietPeriod quiet_;
  Instant last_message_;
  bool unplaced_messages_ = false;  // a script or a transaction has published in this turn
};

}  // namespace holdfast::node
