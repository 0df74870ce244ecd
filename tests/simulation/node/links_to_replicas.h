// The connections of a simulated node's replicas. Like node/io/replication/replica_sender.h, it serves the handshake,
// PSYNC and the stream, and reports to the CommitListener, in the same order. It checks that:
// - A partial resync is granted only for a prefix of this node's history, and always if the backlog allows it.
// - A handover that is not forced loses no write.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/resp/request_parser.h"
#include "node/replication/commit_listener.h"
#include "node/replication/full_sync_scheduler.h"
#include "node/replication/psync.h"
#include "node/replication/replica_table.h"
#include "node/replication/voter_connections.h"
#include "tests/simulation/kit/sockets.h"

namespace holdfast::simulation {

class HoldfastNode;

class LinksToReplicas {
 public:
  explicit LinksToReplicas(HoldfastNode& node) : node_(node) {}

  std::vector<node::ReplicaRow> rows() const;
  std::vector<RunId> online_copies() const;
  std::vector<uint64_t> connections() const;
  std::optional<Nanos> silence_of(Connection connection) const;
  void disconnect(Connection connection);
  void disconnect_all();
  void disconnect_syncing();
  void answer_greetings();
  void each_second();
  void end_turn();  // sends what is new in the stream

  // Events of the connections.
  void accepted(Connection connection, HoldfastNode& from);
  void received(Connection connection, std::string_view bytes);
  void ended(Connection connection);

 private:
  struct Replica {
    Connection connection = 0;
    HoldfastNode* node = nullptr;
    Endpoint address;
    std::optional<node::CopyGreeting> greeting;
    std::optional<RunId> process{};
    bool greeting_answered = false;
    int64_t sent = 0;
    std::optional<node::StreamBacklog::HoldId> hold;  // keeps the stream from `sent` on
  };
  using Argv = std::span<const std::string_view>;
  using Phase = node::ReplicaPhase;

  Phase phase_of(const Replica& replica) const { return table_.find(replica.connection)->phase; }
  void send(const Replica& replica, std::string bytes);
  void greeted(Replica& replica, Argv argv);
  void answer_greeting(Replica& replica);
  void psync(Replica& replica, Argv argv);
  void check_takeover(const Replica& former_primary) const;
  node::PsyncDecision decide(std::string_view id, int64_t next_offset) const;
  void attach(Replica& replica, Phase phase, int64_t offset);
  void acknowledged(Replica& replica, Argv argv);
  void poll_full_syncs();
  void send_snapshot(Replica& replica, bool diskless);
  void go_online(Replica& replica);

  HoldfastNode& node_;
  resp::RequestParser parser_;
  std::map<Connection, Replica> replicas_;
  node::ReplicaTable table_;
  node::FullSyncScheduler scheduler_;
  node::VoterConnections voters_;
  Instant pinged_at_;
  Seconds alone_for_{0};
};

}  // namespace holdfast::simulation
