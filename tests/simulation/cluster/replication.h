// Both ends of a simulated node's replication, in place of PrimaryLink and ReplicaSender. The stream's IDs and offsets
// and the PSYNC decision are real. No bytes travel: a handshake takes no time, and step() copies the source's writes.
//
// A node with a RoleMachine consults it wherever the drivers do. A node without one behaves like Redis.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/role/role_machine.h"
#include "tests/simulation/cluster/data.h"
#include "tests/simulation/kit/simulation.h"

namespace holdfast::cluster_simulation {

class Member;

class Replication {
 public:
  Replication(Member& member, simulation::Simulation& simulation) : member_(member), simulation_(simulation) {}

  void begin_process();
  void end_process();
  node::ReplicationLog& stream() { return *stream_; }
  void write(uint64_t number);
  void record_position();  // in the data files

  // --- As a replica.
  void start_link(const Endpoint& primary);
  void stop_link();
  bool drop_connection();  // returns false if there is none
  // `source` is the running node that the primary's address reaches, if any. `own` is the address that it sees.
  void step(Member* source, const Endpoint& own);
  const std::optional<Endpoint>& primary() const { return primary_; }
  node::LinkState state() const;
  bool link_up() const { return state() == node::LinkState::connected; }
  bool receives_stream() const { return link_up() && !lent_; }
  const std::optional<Instant>& down_since() const { return down_since_; }
  bool synced() const { return synced_; }
  bool replacing_data() const { return full_sync_ && full_sync_->loading; }

  // --- As a source.
  std::vector<node::ReplicaRow> replicas() const;
  std::vector<uint64_t> replica_connections() const;
  void close(uint64_t connection);
  void disconnect_replicas();

 private:
  struct FullSync {
    Data data;
    Instant since;
    bool loading = false;
  };

  bool is_connected() const;
  bool greet(const node::RoleMachine::Requester& self);
  bool request_stream(const node::RoleMachine::Requester& self);
  void continue_full_sync();
  void begin_stream(bool full_sync);
  void read_stream();
  void identity_changed();

  Member& member_;
  simulation::Simulation& simulation_;
  std::optional<node::ReplicationLog> stream_;

  std::optional<Endpoint> primary_;
  Member* source_ = nullptr;  // null without a connection
  uint64_t connection_ = 0;   // as the source numbers it
  std::optional<FullSync> full_sync_;
  bool streaming_ = false, synced_ = false;
  bool lent_ = false;  // the source has replied +CONTINUE only in order to recover writes from this node
  std::optional<Instant> down_since_;
  Instant next_attempt_;
  Millis retry_pause_{0};

  std::map<uint64_t, node::ReplicaRow> connections_;  // a row has no state until PSYNC has attached the replica
  uint64_t last_connection_ = 0;
};

}  // namespace holdfast::cluster_simulation
