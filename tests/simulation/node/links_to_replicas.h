// The connections of a simulated node's replicas. Like node/io/replication/replica_sender.h, it serves the handshake,
// PSYNC and the stream, and reports to the CommitListener, in the same order.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/resp/request_parser.h"
#include "node/replication/commit_listener.h"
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
  enum class Phase : uint8_t { handshake, syncing, online };
  struct Replica {
    HoldfastNode* node = nullptr;
    Endpoint address;
    Instant heard;
    Phase phase = Phase::handshake;
    std::optional<node::CopyGreeting> greeting;
    std::optional<RunId> process{};
    bool greeting_answered = false;
    int64_t sent = 0, acked = 0;
  };
  using Argv = std::span<const std::string_view>;

  void greeted(Connection connection, Replica& replica, Argv argv);
  void answer_greeting(Connection connection, Replica& replica);
  void psync(Connection connection, Replica& replica, Argv argv);
  void acknowledged(Replica& replica, Argv argv);
  void send_snapshot(Connection connection);
  void go_online(Replica& replica);
  template <class Predicate>
  void disconnect_if(Predicate predicate);

  HoldfastNode& node_;
  resp::RequestParser parser_;
  std::map<Connection, Replica> replicas_;
  node::VoterConnections voters_;
  Instant pinged_at_;
};

}  // namespace holdfast::simulation
